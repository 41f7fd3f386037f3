package settings

import (
	"net/netip"
	"slices"
	"strings"
)

func init() {
	register(text("envoy-environment", "", "Comma-separated `list` of additional environment variables that Envoy inherits. Any route author can read them.",
		func(s *Settings) *string { return &s.EnvoyEnvironment }))
	register(flag("publish-diagnostics", "Serve the diagnostics page to other machines, on the health port and on every host outside Gateways. With Emissary's Module resource, its key diagnostics takes precedence.",
		func(s *Settings) *bool { return &s.PublishDiagnostics }))
}

// EnvoyVariables returns the names in --envoy-environment.
func (s *Settings) EnvoyVariables() []string {
	return strings.Fields(strings.ReplaceAll(s.EnvoyEnvironment, ",", " "))
}

// ControlPorts returns the ports of Envoy's admin interface and ready listener, and of Chancery's own servers.
func (s *Settings) ControlPorts() []uint32 {
	ports := []uint32{uint32(s.AdminPort), uint32(s.ReadyPort), uint32(s.HealthPort)}
	for _, address := range []string{s.ADSAddress, s.FleetAddress, s.WebhookAddress, s.ApiextAddress, s.SnapshotAddress, s.SnapshotExternalAddress} {
		if at, err := netip.ParseAddrPort(address); err == nil {
			ports = append(ports, uint32(at.Port()))
		}
	}
	return slices.DeleteFunc(ports, func(port uint32) bool { return port == 0 })
}
