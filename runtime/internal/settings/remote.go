package settings

func init() {
	register(
		text("source-ca", "", "PEM `file` with additional CAs for the registries and HTTP servers of policies and Wasm modules.", func(s *Settings) *string { return &s.SourceCA }),
		text("policy-token-file", "", "Bearer token `file` for the HTTP sources in --policies. They must be on one host, and use https unless that is loopback.", func(s *Settings) *string { return &s.PolicyTokenFile }),
		text("policy-pull-secret-file", "", "The .dockerconfigjson `file` of a pull secret for the registries in --policies. If unset, the Docker configuration applies.", func(s *Settings) *string { return &s.PolicyPullSecretFile }),
	)
}
