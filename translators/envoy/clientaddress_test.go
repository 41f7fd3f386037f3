package envoy

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestForwardedAddressesInOtherForms(t *testing.T) {
	const deny = `{"addresses": {"deny": [{"prefix": "192.0.2.7", "bits": 32}, {"prefix": "2001:db8::7", "bits": 128}]}}`
	chains := map[string]ir.HTTPChain{
		"ranges.test": {TrustedProxies: ir.TrustedProxies{Ranges: "127.0.0.0/8,10.0.0.0/8"}},
		"header.test": {TrustedProxies: ir.TrustedProxies{Ranges: "127.0.0.0/8", Header: "x-real-ip"}},
		"hops.test":   {TrustedHops: 2, Settings: &ir.HTTPSettings{UseRemoteAddress: true}},
		"last.test":   {TrustedHops: 1, Settings: &ir.HTTPSettings{}},
	}
	onBothEnvoys(t, func(t *testing.T, binary, version string) {
		prog := withServerNames(featureProgram(featureRoute(t, "deny", deny)), slices.Sorted(maps.Keys(chains))...)
		for _, c := range prog.Listeners[0].Chains {
			settings := chains[c.Match.ServerNames[0]]
			settings.StatPrefix, settings.RouteConfig = c.HTTP.StatPrefix, c.HTTP.RouteConfig
			c.HTTP = &settings
		}
		port := serveFeatures(t, binary, prog, func() ir.ResourceSet { return clean(t, NewEmitter(Options{Version: version}).Emit(prog)).Resources })
		for name := range chains {
			for client, want := range map[string]int{
				"192.0.2.7": 403, "192.0.2.7:5555": 403, "::ffff:192.0.2.7": 403, "[::FFFF:192.0.2.7]:5555": 403, "2001:db8::7": 403, "[2001:db8::7]:5555": 403,
				"[2001:db8::7]": 403, "192.0.2.8:7": 200, "2001:db8::8": 200, "[2001:db8::8]:7": 200,
			} {
				header := "x-forwarded-for: 192.0.2.7:1, " + client + ",10.0.0.1:80|x-real-ip: " + client
				if got := status(t, port, name, "https://a.test/deny", header); got != want {
					t.Errorf("%s, %s: %d, want %d", name, client, got, want)
				}
			}
		}
		for proxies := range 6 {
			header := "x-forwarded-for: 192.0.2.7:1" + strings.Repeat(", 10.0.0.1:80", proxies)
			if got := status(t, port, "ranges.test", "https://a.test/deny", header); got != 403 {
				t.Errorf("behind %d proxies with ports: %d, want 403", proxies, got)
			}
		}
	})
}
