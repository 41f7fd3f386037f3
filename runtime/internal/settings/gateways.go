package settings

import (
	"errors"
	"strconv"
	"strings"
)

func init() {
	register(text("adopt-gateway-classes", "", "Comma-separated `list` of other controllers' GatewayClasses to serve too. Their parameters and addresses are ignored, and no status is written.",
		func(s *Settings) *string { return &s.AdoptGatewayClasses }))
	register(text("gateway-service-template", "", "Name of the main Service in Chancery's namespace. If set, each Gateway gets a Service modeled on it. Ignored with gateway-addresses or without update-status.",
		func(s *Settings) *string { return &s.GatewayServiceTemplate }))
	register(text("gateway-service-annotations", "", "Comma-separated `list` of further annotations that the Service of a Gateway inherits from the main Service. A key may end in *.",
		func(s *Settings) *string { return &s.GatewayServiceAnnotations }))
	register(&Definition{Name: "gateway-shared-ports", Default: "8080,8443", Want: "comma-separated ports such as 8080,8443, or none",
		Usage: "Comma-separated `list` of the main Service's target ports, or none. Gateways on these ports use its address.",
		read: func(s *Settings, v string) error {
			s.GatewaySharedPorts = nil
			if v == "none" {
				return nil
			}
			for field := range strings.FieldsSeq(strings.ReplaceAll(v, ",", " ")) {
				port, err := strconv.ParseUint(field, 10, 16)
				if err != nil || port == 0 {
					return errors.New("is not a valid list of ports")
				}
				s.GatewaySharedPorts = append(s.GatewaySharedPorts, int32(port))
			}
			return nil
		}})
	register(text("pool", "", "Pool of the Envoy that the proxy command runs. The Gateways of a pool become Programmed once one of its Envoys is connected.",
		func(s *Settings) *string { return &s.Pool }))
	register(flag("external-name-backends", "Let Gateway API routes use ExternalName Services and backends of custom kinds. These can point at other namespaces without a ReferenceGrant (CVE-2021-25740).",
		func(s *Settings) *bool { return &s.ExternalNameBackends }))
	register(flag("default-listeners", "Listen on 8080 and 8443 while there is an Ingress to serve, unless the input declares its own listener for Ingresses on either port.",
		func(s *Settings) *bool { return &s.DefaultListeners }))
}

// ProvisionsServices reports whether Gateways get their own Services. The replica that writes statuses creates them.
func (s *Settings) ProvisionsServices() bool {
	return s.GatewayServiceTemplate != "" && s.UpdateStatus && !s.GatewayAddresses.IsValid()
}
