package settings

func init() {
	register(flag("incremental-listeners",
		"Make a new or removed certificate cheap for Envoy 1.40, by sending each HTTPS filter chain's connection manager separately. Set it where Envoy runs.",
		func(s *Settings) *bool { return &s.IncrementalListeners }))
}
