package settings

func init() {
	register(choice("tenancy", "enforce", "Tenant isolation mode. With warn, objects that exceed their grant are reported and still served. With strict, a namespace without a Tenant has no grants, and a load balancer needs a grant.",
		[]string{"enforce", "warn", "strict"}, func(s *Settings) *string { return &s.Tenancy }))
	register(text("contact", "", "How teams reach the platform team, such as a chat channel. It appears in TenantReports, and in the webhook's denials by a platform policy.",
		func(s *Settings) *string { return &s.Contact }))
}
