package settings

func init() {
	register(text("policy-key-scope", "", "Scope claim that a policy bundle's signature must have, as with OPA's --scope",
		func(s *Settings) *string { return &s.PolicyKeyScope }))
}
