package fuel

// SetRefillUnits sets the fuel that each refill grants, until the returned function is called.
func SetRefillUnits(units int64) (restore func()) {
	was := refillUnits
	refillUnits = units
	return func() { refillUnits = was }
}
