package translators_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/shapes"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/internal/layout"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// customerDomains returns hosts with a certificate each, and routes for all of them, in one namespace.
func customerDomains(api string, hosts, wide int) string {
	var out strings.Builder
	shape := shapes.Shape{API: api, TLS: "own", Routes: 1}
	text := shape.Manifests(hosts)
	if api == "ingress" { // Rules without a host do not apply to the hosts of other rules.
		text = shape.Base(hosts)
	}
	out.WriteString(regexp.MustCompile(`team-\d+`).ReplaceAllString(text, "default"))
	const object = "---\n" + `{"apiVersion":"%s","kind":"%s","metadata":{"name":"all-%d","namespace":"default"},"spec":{%s}}` + "\n"
	list := func(from, to int, format string) string {
		var items []string
		for i := from; i < to; i++ {
			items = append(items, fmt.Sprintf(format, i))
		}
		return strings.Join(items, ",")
	}
	for i := 0; i < wide; i += 10 {
		switch api {
		case "mapping":
			for j := i; j < i+10; j++ {
				out.WriteString(layoutMapping(fmt.Sprint("all-", j), "*", fmt.Sprintf("/all/%d/", j), ""))
			}
		case "ingress":
			paths := list(i, i+10, `{"path":"/all/%d","pathType":"Prefix","backend":{"service":{"name":"app-0","port":{"number":80}}}}`)
			tls := ""
			if i == 0 {
				tls = list(0, hosts, `{"hosts":["app-%d.example.com"],"secretName":"app-%[1]d"}`)
			}
			fmt.Fprintf(&out, object, "networking.k8s.io/v1", "Ingress", i, `"ingressClassName":"chancery","tls":[`+tls+`],"rules":[{"http":{"paths":[`+paths+`]}}]`)
		default:
			rules := list(i, i+10, `{"matches":[{"path":{"value":"/all/%d"}}],"backendRefs":[{"name":"app-0","port":80}]}`)
			for first := 0; first < hosts; first += 32 { // the limit of parentRefs
				parents := list(first, min(first+32, hosts), `{"kind":"ListenerSet","name":"app-%d"}`)
				fmt.Fprintf(&out, object, "gateway.networking.k8s.io/v1", "HTTPRoute", i*hosts+first, `"parentRefs":[`+parents+`],"rules":[`+rules+`]`)
			}
		}
	}
	return out.String()
}

func tlsRoutes(t *testing.T, r *translators.Result) int {
	total, _ := routeCounts(t, slices.DeleteFunc(slices.Clone(r.Resources[ir.TypeRouteConfig]), func(c *ir.Resource) bool { return !strings.Contains(c.Name, "/tls/") }))
	return total
}

func reportsCopies(r *translators.Result) bool {
	return slices.ContainsFunc(r.Diagnostics, func(d snapshot.Diagnostic) bool { return d.Code.ID == "CH-ENVOY-025" })
}

func TestRoutesForAllHostsAreNotCopiedForEachCertificate(t *testing.T) {
	testenv.Integration(t)
	const wide = 350
	for _, api := range []string{"mapping", "ingress", "httproute"} {
		for _, hosts := range []int{64, 128} {
			limit := 8*hosts + 4*wide
			if api == "httproute" { // An HTTPRoute has at most 32 parents, so the input repeats the routes.
				limit += hosts / 32 * wide
			}
			r := compileText(t, newCompiler(), customerDomains(api, hosts, wide))
			if total := tlsRoutes(t, r); total < wide || total > limit || reportsCopies(r) {
				t.Errorf("%s, %d hosts: %d routes, want at most %d and no warning: %v", api, hosts, total, limit, r.Diagnostics)
			}
		}
	}
}

func TestEditsKeepSharedRouteConfigs(t *testing.T) {
	const hosts, wide = 70, 300
	const policy = "---\n" + `{"apiVersion":"chancery.dev/v1alpha1","kind":"RoutePolicy","metadata":{"name":%q,"namespace":"default"},` +
		`"spec":{"targetRefs":[{"group":"getambassador.io","kind":%q,"name":%[1]q}],"ipDeny":["192.0.2.0/24"]}}` + "\n"
	c, text := newCompiler(), customerDomains("mapping", hosts, wide)
	c.KeepGuardState()
	first := compileText(t, c, text)
	for _, edit := range []struct {
		name, text string
		more       int
		historic   bool
	}{
		{"a policy on the first Host", text + fmt.Sprintf(policy, "app-0", "Host"), wide + 10, true},
		{"a policy on a route for all hosts", text + fmt.Sprintf(policy, "all-0", "Mapping"), 10, false},
		{"a route with a port", text + layoutMapping("port", shapes.Hostname(1)+":8443", "/port/", ""), 10, false},
		{"no routes for all hosts", customerDomains("mapping", hosts, 0), hosts * 3, true},
	} {
		r := compileText(t, c, edit.text)
		if r.Resources[ir.TypeListener][1].Version != first.Resources[ir.TypeListener][1].Version {
			t.Errorf("%s changes the listener", edit.name)
		}
		if before, after := tlsRoutes(t, first), tlsRoutes(t, r); after > before+edit.more {
			t.Errorf("%s: %d routes instead of %d", edit.name, after, before)
		}
		if r.Intermediate.HistoricLayout != edit.historic {
			t.Errorf("%s: HistoricLayout is %t", edit.name, r.Intermediate.HistoricLayout)
		}
	}
}

func TestServedCertificatesShareOnlyAboveALimit(t *testing.T) {
	const hosts = 100
	c := newCompiler()
	c.KeepGuardState()
	first := compileText(t, c, customerDomains("mapping", hosts, 0))
	moved := func(a, b *translators.Result) bool {
		return a.Resources[ir.TypeListener][1].Version != b.Resources[ir.TypeListener][1].Version
	}
	if r := compileText(t, c, customerDomains("mapping", hosts, 410)); moved(first, r) || reportsCopies(first) || !reportsCopies(r) {
		t.Errorf("41,000 copies must not change the listener, and must be reported: %v", r.Diagnostics)
	}
	shared := compileText(t, c, customerDomains("mapping", hosts, 810))
	if total := tlsRoutes(t, shared); total > 2000 || reportsCopies(shared) || shared.Intermediate.HistoricLayout {
		t.Errorf("81,000 copies must be removed, but there are %d routes and %v", total, shared.Diagnostics)
	}
	if r := compileText(t, c, customerDomains("mapping", hosts, 0)); moved(shared, r) {
		t.Error("the removal of the routes changes the listener again")
	}
}

func TestHostsOfEveryFormShareRoutes(t *testing.T) {
	testenv.Integration(t)
	const hosts, wide = 70, 300
	const policy = "---\n" + `{"apiVersion":"chancery.dev/v1alpha1","kind":"RoutePolicy","metadata":{"name":"p-%[1]d","namespace":"default"},` +
		`"spec":{"targetRefs":[{"group":"getambassador.io","kind":"Host","name":"app-%[1]d"}],"ipDeny":["192.0.2.%[1]d/32"]}}` + "\n"
	text := customerDomains("mapping", hosts, wide)
	replace := func(pattern, with string) string { return regexp.MustCompile(pattern).ReplaceAllString(text, with) }
	const name, secret = `"hostname":"(app-\d+.example.com)"`, `"tlsSecret":{"name":"(app-\d+)"}`
	inGroups := text
	for i := range hosts {
		if i%10 == 0 {
			var targets []string
			for j := i; j < i+10; j++ {
				targets = append(targets, fmt.Sprintf(`{"group":"getambassador.io","kind":"Host","name":"app-%d"}`, j))
			}
			inGroups += regexp.MustCompile(`"targetRefs":\[.*?\]`).ReplaceAllString(fmt.Sprintf(policy, i), `"targetRefs":[`+strings.Join(targets, ",")+`]`)
		}
	}
	// Each group needs a copy.
	for form, text := range map[string]string{
		"a policy for every ten":    inGroups,
		"a client CA for every ten": replace(`"tlsSecret":{"name":"app-\d*(\d)"}`, `$0,"tls":{"ca_secret":"app-$1"}`),
	} {
		if total := tlsRoutes(t, compileText(t, newCompiler(), text)); total > 10*hosts+10*wide {
			t.Errorf("hosts with %s have %d routes", form, total)
		}
	}
	for form, text := range map[string]string{
		"a wildcard":    replace(name, `"hostname":"*.$1"`),
		"a port":        replace(name, `"hostname":"$1:8443"`),
		"both":          replace(name, `"hostname":"*.$1:8443"`),
		"one client CA": replace(secret, `$0,"tls":{"ca_secret":"app-0","cert_required":true}`),
	} {
		r := compileText(t, newCompiler(), text)
		if total, _ := routeCounts(t, r.Resources[ir.TypeRouteConfig]); total > 10*hosts+4*wide {
			t.Errorf("hosts with %s have %d routes", form, total)
		}
	}
	// These hosts must not share, and the copies are reported.
	text = customerDomains("mapping", hosts, 2*wide)
	withPolicies := text
	for i := range hosts {
		withPolicies += fmt.Sprintf(policy, i)
	}
	for form, text := range map[string]string{"client CAs": replace(secret, `$0,"tls":{"ca_secret":"$1"}`), "policies": withPolicies} {
		r := compileText(t, newCompiler(), text)
		if total := tlsRoutes(t, r); total < hosts*2*wide || !reportsCopies(r) {
			t.Errorf("hosts with their own %s have %d routes, and %v", form, total, r.Diagnostics)
		}
	}
}

func TestNamesBelowWildcardsCountAsCopies(t *testing.T) {
	const hosts, wide = 70, 100
	text := strings.ReplaceAll(customerDomains("mapping", hosts, wide), `"hostname":"app-`, `"hostname":"*.app-`)
	for i := range 3 * hosts {
		text += layoutMapping(fmt.Sprint("below-", i), fmt.Sprintf("n%d.%s", i%3, shapes.Hostname(i/3)), "/below/", "")
	}
	if total := tlsRoutes(t, compileText(t, newCompiler(), text)); total > 10*hosts+4*wide {
		t.Errorf("%d routes", total)
	}
}

// A route that closes a host's own route looks like that of the other hosts, but must not keep them from sharing the rest.
func TestSimilarRoutesDoNotPreventSharing(t *testing.T) {
	const hosts, wide = 70, 300
	p := new(ir.Rewriter[struct{}]).Routes(compileText(t, newCompiler(), customerDomains("mapping", hosts, wide)).Program, func(table *ir.RouteTable[struct{}]) {
		if len(table.Routes) > wide {
			closing := (&ir.Route{Name: "closed", Match: ir.Match{PathKind: ir.PathPrefix, Path: "/lost"}}).Closed(503, true)
			closing.Direct.Replaces = &ir.Route{Name: table.Host.Name}
			table.Routes = slices.Concat([]*ir.Route{closing}, table.Routes)
			for i := range uint32(30) { // These differ only in a field that no hash covers.
				share := ir.Match{PathKind: ir.PathPrefix, Path: "/split", Fraction: &ir.Fraction{Numerator: i + 1, Denominator: 100}}
				table.Routes = append(table.Routes, &ir.Route{Name: "split", Match: share, Direct: &ir.DirectResponse{Status: 204}})
			}
		}
	})
	if total := len(slices.Collect(ir.AllRoutes(new(layout.Layout).Apply(p).RouteConfigs))); total > 10*hosts+7*wide {
		t.Errorf("%d routes", total)
	}
}

func TestHostsWithAndWithoutAClientCADoNotShare(t *testing.T) {
	text := regexp.MustCompile(`"tlsSecret":{"name":"app-\d*[02468]"}`).ReplaceAllString(customerDomains("mapping", 70, 300), `$0,"tls":{"ca_secret":"app-0"}`)
	configs := map[string]string{}
	for _, c := range new(layout.Layout).Apply(compileText(t, newCompiler(), text).Program).Listeners[1].Chains {
		if c.TLS == nil {
			continue
		}
		if ca, seen := configs[c.HTTP.RouteConfig]; seen && ca != c.TLS.Validation {
			t.Fatalf("%s serves the client CAs %q and %q", c.HTTP.RouteConfig, ca, c.TLS.Validation)
		}
		configs[c.HTTP.RouteConfig] = c.TLS.Validation
	}
	if len(configs) != 2 {
		t.Errorf("want a route configuration for each half of the hosts: %v", configs)
	}
}

// A draining connection is served for as long as its route configuration has its host under its label.
func TestAnotherSecretKeepsTheSharedRouteConfig(t *testing.T) {
	const secret = `"tlsSecret":{"name":"app-%d"}`
	const spare = "---\n" + `{"apiVersion":"v1","kind":"Secret","metadata":{"name":"spare","namespace":"default"},"type":"kubernetes.io/tls","data":{"tls.crt":"$CERT","tls.key":"$KEY"}}`
	text, arranger := customerDomains("mapping", 70, 300)+spare, new(layout.Layout)
	arranger.KeepState()
	// chains returns the route configuration and the label of two hosts if the first has the Secret.
	chains := func(secretOfFirst string) (first, second [2]string) {
		p := arranger.Apply(compileText(t, newCompiler(), strings.Replace(text, fmt.Sprintf(secret, 0), secretOfFirst, 1)).Program)
		of := func(host int) [2]string {
			all := p.Listeners[1].Chains
			c := all[slices.IndexFunc(all, func(c *ir.FilterChain) bool { return c.Name == "tls/"+shapes.Hostname(host) })].HTTP
			return [2]string{c.RouteConfig, c.Label}
		}
		return of(0), of(1)
	}
	// The first host starts on the certificate of the second, and names their label.
	first, second := chains(fmt.Sprintf(secret, 1))
	own, kept := chains(fmt.Sprintf(secret, 0))
	if first != second || kept != second || own[1] == "" || own[1] == kept[1] {
		t.Errorf("two hosts had %q and %q, and have %q and %q with separate certificates", first, second, own, kept)
	}
	arranger = new(layout.Layout)
	arranger.KeepState()
	before, _ := chains(fmt.Sprintf(secret, 0))
	if after, _ := chains(`"tlsSecret":{"name":"spare"}`); after != before || after[1] == "" {
		t.Errorf("another Secret changes %q to %q", before, after)
	}
}
