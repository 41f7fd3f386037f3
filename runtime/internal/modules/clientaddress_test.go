package modules

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/frontend/routepolicy"
)

func TestAddressGuardsCloseBehindAnUntrustedProxy(t *testing.T) {
	t.Parallel()
	m := start(t, patching(t, step("/behindProxy", `"use-forwarded-headers"`)))
	compiler := func(x translators.Extender) *translators.Compiler {
		f := emissary.New(emissary.Options{Namespace: "shop", DefaultListeners: true})
		return translators.New(translators.Options{FrontEnds: []translators.FrontEnd{f, ingress.New(f), routepolicy.New(f)}, Extender: x})
	}
	// The Wasm module does not handle the Ingress root, which must stay open with the same guards.
	guard := func(fields string) string {
		const targets = "targetRefs: [{group: networking.k8s.io, kind: Ingress, name: i}, {group: networking.k8s.io, kind: Ingress, name: root}], "
		return inShop("chancery.dev/v1alpha1", "RoutePolicy", "p", targets+fields)
	}
	global := func(config string) string {
		return inShop("getambassador.io/v3alpha1", "Module", "ambassador", "config: {"+config+"}")
	}
	defaults := func(client string) string {
		return "\n---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: chancery-defaults, namespace: shop}, data: {client.yaml: '" + client + "'}}\n"
	}
	const login = "externalAuth: {http: {url: 'http://auth.test'}}"
	office := guard("ipAllow: [10.0.0.0/8]")
	incremental := compiler(m)
	for _, c := range []struct{ name, protocol, objects, want string }{
		{"no guard", "HTTPS", "", "i"},
		{"allow list", "HTTPS", office, "503"},
		{"trusted proxies", "HTTPS", office + global("trusted_proxies: [10.0.0.0/24]"), "i"},
		{"deny list", "HTTPS", guard("ipDeny: [192.0.2.0/24]"), "503"},
		{"trusted hops", "HTTPS, l7Depth: 1", office, "i"},
		{"PROXY protocol", "HTTPSPROXY", office, "i"},
		{"default listeners", "", office + defaults("mergeSlashes: true"), "503"},
		{"default listeners with trusted proxies", "", office + defaults("trustedProxies: [10.0.0.0/24]"), "i"},
		{"default listeners with the PROXY protocol", "", office + defaults("proxyProtocol: true"), "i"},
		{"office skips the login", "HTTPS", guard(login + ", skipAuthenticationFrom: [10.0.0.0/8]"), "503"},
		{"login", "HTTPS", guard(login), "i"},
		{"global list", "HTTPS", global("ip_deny: [{remote: 192.0.2.0/24}]"), "503"},
		{"list of all addresses", "HTTPS", guard("ipAllow: [0.0.0.0/0]"), "i"},
		{"rate limit", "HTTPS", guard("localRateLimit: {requests: 1, unit: Second, perClientAddress: true}"), "i"},
	} {
		t.Run(c.name, func(t *testing.T) {
			site := strings.Replace(ingressSite, "HTTPS", c.protocol, 1)
			if c.protocol == "" {
				_, site, _ = strings.Cut(site, "---") // without the Listener
			}
			s := snapshotOf(t, site+ingressOf("i", "x: x", "/i", "")+c.objects)
			r := incremental.Compile(s)
			if got, other := destination(r, "/i"), destination(r, "/"); got != c.want || other != "root" {
				t.Errorf("got %s and %s, want %s and root", got, other, c.want)
			}
			// Only the ranges of a default listener are more exact than the module's declaration.
			protects := r.Program.Listeners[0].Chains[0].HTTP.ProtectForwardingHeaders
			if want := strings.Contains(c.objects, "trustedProxies"); protects != want {
				t.Errorf("ProtectForwardingHeaders is %v, want %v", protects, want)
			}
			var want []string
			if c.want == "503" {
				want = []string{"CH-EXTEND-020"}
			}
			if !slices.Equal(errorCodes(r), want) {
				t.Errorf("got %v, want the errors %v", r.Diagnostics, want)
			}
			if !maps.Equal(everything(t, r), everything(t, compiler(m.fork()).Compile(s))) {
				t.Error("a compile from scratch differs")
			}
		})
	}
}
