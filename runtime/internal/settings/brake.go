package settings

func init() {
	percent := number("max-withdrawn-percent", "off",
		"Hold an unconfirmed change of policies or translators that would stop more than this `percent` of the served routes. 0 allows no route to stop.",
		0, 100, func(s *Settings) *int {
			s.MaxWithdrawnPercent = new(int)
			return s.MaxWithdrawnPercent
		})
	readNumber := percent.read
	percent.Want += `, or "off"`
	percent.read = func(s *Settings, text string) error {
		if text == "off" || text == "" {
			s.MaxWithdrawnPercent = nil
			return nil
		}
		return readNumber(s, text)
	}
	register(percent)
}
