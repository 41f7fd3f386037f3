package settings

func init() {
	register(number("shared-route-configs", "0",
		"Number of route configurations that the certificates of a listener share. 0 gives each its own. CH-ENVOY-025 recommends a value.",
		0, 64, func(s *Settings) *int { return &s.SharedRouteConfigs }))
}
