package settings

func init() {
	register(flag("ignore-other-installations", "Ignore chancery.dev objects whose getambassador.io/ambassador-id annotation names another installation. Otherwise they apply here too. The guards of a RoutePolicy always apply.",
		func(s *Settings) *bool { return &s.IgnoreOtherInstallations }))
	register(text("webhook-configuration", "chancery", "Name of this installation's ValidatingWebhookConfiguration and MutatingWebhookConfiguration.",
		func(s *Settings) *string { return &s.WebhookConfiguration }))
}
