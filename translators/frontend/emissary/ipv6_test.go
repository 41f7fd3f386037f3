package emissary

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
)

func TestDNSFamilyOfAnIPv6OnlyPod(t *testing.T) {
	t.Parallel()
	const defaults = "{apiVersion: v1, kind: ConfigMap, metadata: {name: chancery-defaults, namespace: gw}, data: {defaults.yaml: "
	for _, c := range []struct {
		name, written, backend, guard string
		ipv6Only                      bool
	}{
		{"IPv4 or dual-stack", "", "v4", "v4_preferred", false},
		{"default", "", "auto", "auto", true},
		{"ipFamilies", defaults + "'backends: {ipFamilies: [IPv4]}'}}", "v4", "v4_preferred", true},
		{"Module resource", "{kind: Module, metadata: {name: ambassador, namespace: gw}, spec: {config: {enable_ipv4: false}}}", "v6", "v6", true},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newFixture(t, `
{kind: Mapping, metadata: {name: m}, spec: {prefix: /, service: web}}
---
{kind: TracingService, metadata: {name: t, namespace: gw}, spec: {service: traces, driver: zipkin}}
---
{kind: AuthService, metadata: {name: a, namespace: gw}, spec: {auth_service: login}}
---
{kind: RateLimitService, metadata: {name: r, namespace: gw}, spec: {service: limits, protocol_version: v3}}
---
`+c.written, func(o *Options) { o.IPv6Only = c.ipv6Only })
			for _, ref := range []string{"Mapping/m", "TracingService/gw/t", "AuthService/gw/a", "RateLimitService/gw/r"} {
				if got := w.translate(t, ref).Clusters[0].DNSFamily; got != c.backend {
					t.Errorf("%s: got %s, want %s", ref, got, c.backend)
				}
			}
			if got := w.GuardDNSFamily(snapshot.NewView(w.snapshot)); got != c.guard {
				t.Errorf("a guard: got %s, want %s", got, c.guard)
			}
		})
	}
}
