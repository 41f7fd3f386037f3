package settings

func init() {
	register(
		flag("control-plane-only", "Use the local Envoy only for validation. Remote proxies on --fleet-address serve the traffic.",
			func(s *Settings) *bool { return &s.ControlPlaneOnly }),
		text("fleet-service", "", "NAMESPACE/NAME of the Service for --fleet-address. If set, entrypoint issues the fleet's certificates into the Secrets NAME-ca and NAME-client.",
			func(s *Settings) *string { return &s.FleetService }),
	)
}
