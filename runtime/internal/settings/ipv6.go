package settings

import (
	"net/netip"
	"strings"
)

func init() {
	register(flag("ipv6-only", "Bind :: and prefer IPv6 in DNS by default. It is true if POD_IPS, the pod's status.podIPs, has only IPv6 addresses.",
		func(s *Settings) *bool { return &s.IPv6Only }, Variable{"POD_IPS", onlyIPv6}))
}

// onlyIPv6 translates the comma-separated addresses of a pod.
func onlyIPv6(addresses string) (value string, keep bool) {
	for text := range strings.SplitSeq(addresses, ",") {
		if ip, err := netip.ParseAddr(strings.TrimSpace(text)); err != nil || ip.Unmap().Is4() {
			return "false", true
		}
	}
	return "true", true
}

// applyIPv6Defaults changes only the address of Envoy's listeners. Go's listeners on 0.0.0.0, such as that of the probes, also
// accept IPv6.
func (s *Settings) applyIPv6Defaults() {
	const name = "bind-address"
	if s.IPv6Only && !s.IsSet(name) {
		s.BindAddress = "::"
		s.origins[name] = Origin{Name: name, Value: s.BindAddress, Source: "default"}
	}
}
