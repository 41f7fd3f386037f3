package endtoend

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

// A route that an ir-phase Wasm module adds belongs to its Host. A denial closes the route, and the Host keeps serving.
func TestRouteAddedByModule(t *testing.T) {
	const (
		closed       = "CH-POLICY-038 " + ownHost
		https, plain = "https://shop.test:8443", "http://shop.test:8080"
		// A listener that trusts x-forwarded-proto redirects each route separately.
		proxied  = "http://shop.test:8081"
		redirect = "{name: redirect, match: {pathKind: prefix, path: %s, headers: [{name: x-forwarded-proto, kind: exact, value: https, invert: true}]}, redirect: {https: true, code: 301}}"
	)
	f := newFixture(t)
	manifests := traits{minTLS: "1.2", timeout: 1000}.withDefaults().manifests("Mapping") +
		doc(emissaryV3, "Listener", "platform/proxied", "port: 8081, protocol: HTTP, l7Depth: 1, securityModel: XFP, hostBinding: {namespace: {from: ALL}}")
	before := f.evaluate(t, manifests, nil).Program
	for name, c := range map[string]struct {
		policy, origin string
		timeout        int
		// redirected is the prefix of a redirect that the Wasm module adds before its route.
		redirected, want string
		outcome          string
	}{
		"short timeout":              {"timeouts_bounded", https, 5000, "", "", "forward"},
		"long timeout":               {"timeouts_bounded", https, 90000, "", closed, "503"},
		"TLS":                        {"tls_floor", https, 5000, "", "", "forward"},
		"clear text":                 {"tls_floor", plain, 5000, "", closed, "503"},
		"clear text behind a proxy":  {"tls_floor", proxied, 5000, "", closed, "503"},
		"redirected":                 {"tls_floor", proxied, 5000, "/b/", "", "redirect"},
		"another path is redirected": {"tls_floor", proxied, 5000, "/c/", closed, "503"},
	} {
		t.Run(name, func(t *testing.T) {
			add := func(route string) abi.Step { return abi.Step{Op: abi.Add, Path: "/routes/-", Value: value(t, route)} }
			var steps []abi.Step
			if c.redirected != "" {
				steps = append(steps, add(fmt.Sprintf(redirect, c.redirected)))
			}
			steps = append(steps, add(fmt.Sprintf("{name: added, match: {pathKind: prefix, path: /b/}, forward: {timeoutMillis: %d, clusters: [{cluster: %q}]}}",
				c.timeout, forwards(before, "x")[0].Clusters[0].Cluster)))
			at := simulate(t, before, c.origin+"/b/").RouteConfig
			config := before.RouteConfigs[slices.IndexFunc(before.RouteConfigs, func(c *ir.RouteConfig) bool { return c.Name == at })]
			var p patches
			p.addToHost(config, &ir.VirtualHost{Name: "shop.test"}, steps)

			r := f.evaluate(t, shopPolicy("library: "+c.policy, "")+manifests, p.guest(t))
			if got := decisions(r); got != c.want || !reaches(t, r.Program, https+"/a/") {
				t.Errorf("got %q, want %q and the Mapping served\n%s", got, c.want, diagnostics(r))
			}
			if got := outcome(simulate(t, r.Program, c.origin+"/b/")); got != c.outcome {
				t.Errorf("the request gets %s, want %s", got, c.outcome)
			}
		})
	}
}

func TestModuleBypassesRedirect(t *testing.T) {
	const proxied = "http://shop.test:8081"
	f := newFixture(t)
	manifests := traits{minTLS: "1.2", timeout: 1000}.withDefaults().manifests("Mapping") +
		doc(emissaryV3, "Listener", "platform/proxied", "port: 8081, protocol: HTTP, l7Depth: 1, securityModel: XFP, hostBinding: {namespace: {from: ALL}}")
	before := f.evaluate(t, manifests, nil).Program
	at := simulate(t, before, proxied+"/a/").RouteConfig
	config := before.RouteConfigs[slices.IndexFunc(before.RouteConfigs, func(c *ir.RouteConfig) bool { return c.Name == at })]
	host := config.VirtualHosts[slices.IndexFunc(config.VirtualHosts, func(v *ir.VirtualHost) bool { return v.Name == "shop.test" })]
	redirect := slices.IndexFunc(host.Routes, func(r *ir.Route) bool { return r.Redirect != nil && from(r.Origins, "x") })
	route := slices.IndexFunc(host.Routes, func(r *ir.Route) bool { return r.Forward != nil && from(r.Origins, "x") })
	set := func(index int, field, text string) abi.Step {
		return abi.Step{Op: abi.Add, Path: fmt.Sprint("/routes/", index, field), Value: value(t, text)}
	}
	for name, c := range map[string]struct {
		step   abi.Step
		denied bool
	}{
		"timeout":           {set(route, "/forward/timeoutMillis", "2000"), false},
		"narrower match":    {set(route, "/match/path", "/a/b/"), false},
		"wider match":       {set(route, "/match/path", "/a"), true},
		"narrower redirect": {set(redirect, "/match/path", "/a/b/"), true},
		"removed redirect":  {abi.Step{Op: abi.Remove, Path: fmt.Sprint("/routes/", redirect)}, true},
	} {
		var p patches
		p.addToHost(config, host, []abi.Step{c.step}, named(host.Routes[route].Name))
		r := f.evaluate(t, shopPolicy("library: tls_floor", "")+manifests, p.guest(t))
		if got := decisions(r); strings.HasPrefix(got, "CH-POLICY-040 Mapping/shop/x") != c.denied || (got == "") == c.denied {
			t.Errorf("%s: got %q, want a denial: %t\n%s", name, got, c.denied, diagnostics(r))
		}
		for _, path := range []string{"/a", "/a/", "/a/b/"} {
			if got := outcome(simulate(t, r.Program, proxied+path)); got == "forward" {
				t.Errorf("%s: %s is forwarded in clear text", name, path)
			}
		}
	}
}

func outcome(trace simulator.Trace) string {
	o := trace.Outcomes[0]
	if o.Matched != nil && o.Matched.Direct != nil {
		return fmt.Sprint(o.Matched.Direct.Status)
	}
	return string(o.Kind)
}
