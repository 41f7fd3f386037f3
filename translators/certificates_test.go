package translators_test

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/shapes"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/internal/pass/layout"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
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

// recommendedSetting returns the value of --shared-route-configs in the diagnostics, or "".
func recommendedSetting(r *translators.Result) string {
	for _, d := range r.Diagnostics {
		if m := regexp.MustCompile(`--shared-route-configs=(\d+)`).FindStringSubmatch(d.Help); m != nil {
			return m[1]
		}
	}
	return ""
}

func sharingCompiler(configs int) *translators.Compiler {
	return translators.New(translators.Options{FrontEnds: frontEnds(), Locate: locate, SharedRouteConfigs: configs})
}

func arrange(p *ir.Program, sharedConfigs int) *ir.Program {
	var l layout.Layout
	l.ShareRouteConfigs(sharedConfigs)
	return l.Apply(p)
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
			r := compileAsRecommended(t, customerDomains(api, hosts, wide))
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
	c, text := sharingCompiler(1), customerDomains("mapping", hosts, wide)
	first := compileText(t, c, text)
	for _, edit := range []struct {
		name, text string
		more       int
	}{
		{"a policy on the first Host", text + fmt.Sprintf(policy, "app-0", "Host"), wide + 10},
		{"a policy on a route for all hosts", text + fmt.Sprintf(policy, "all-0", "Mapping"), 10},
		{"a route with a port", text + layoutMapping("port", shapes.Hostname(1)+":8443", "/port/", ""), 10},
		{"no routes for all hosts", customerDomains("mapping", hosts, 0), hosts * 3},
	} {
		r := compileText(t, c, edit.text)
		if r.Resources[ir.TypeListener][1].Version != first.Resources[ir.TypeListener][1].Version {
			t.Errorf("%s changes the listener", edit.name)
		}
		if before, after := tlsRoutes(t, first), tlsRoutes(t, r); after > before+edit.more {
			t.Errorf("%s: %d routes instead of %d", edit.name, after, before)
		}
		if d := differences(bytesOf(t, sharingCompiler(1).Compile(r.Snapshot)), bytesOf(t, r)); d != "" {
			t.Errorf("%s: warm differs from cold:\n%s", edit.name, d)
		}
	}
}

func TestCopiesAreReportedWithoutTheSetting(t *testing.T) {
	testenv.Integration(t)
	const hosts = 130
	c := newCompiler()
	first := compileText(t, c, customerDomains("mapping", hosts, 0))
	for _, step := range []struct {
		wide int
		want string
	}{{140, ""}, {160, "2"}, {630, "2"}, {140, ""}} {
		r := compileText(t, c, customerDomains("mapping", hosts, step.wide))
		if got := recommendedSetting(r); got != step.want || reportsCopies(r) != (got != "") {
			t.Errorf("%d routes: want the recommendation %q, got %v", step.wide, step.want, r.Diagnostics)
		}
		if r.Resources[ir.TypeListener][1].Version != first.Resources[ir.TypeListener][1].Version {
			t.Errorf("%d routes change the listener", step.wide)
		}
		if d := differences(bytesOf(t, newCompiler().Compile(r.Snapshot)), bytesOf(t, r)); d != "" {
			t.Errorf("%d routes: warm differs from cold:\n%s", step.wide, d)
		}
	}
}

// compileAsRecommended compiles with the value of --shared-route-configs that a compile without it recommends, if any.
func compileAsRecommended(t *testing.T, text string) *translators.Result {
	t.Helper()
	configs, _ := strconv.Atoi(recommendedSetting(compileText(t, newCompiler(), text)))
	return compileText(t, sharingCompiler(configs), text)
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
		if total := tlsRoutes(t, compileAsRecommended(t, text)); total > 10*hosts+10*wide {
			t.Errorf("hosts with %s have %d routes", form, total)
		}
	}
	for form, text := range map[string]string{
		"a wildcard":    replace(name, `"hostname":"*.$1"`),
		"a port":        replace(name, `"hostname":"$1:8443"`),
		"both":          replace(name, `"hostname":"*.$1:8443"`),
		"one client CA": replace(secret, `$0,"tls":{"ca_secret":"app-0","cert_required":true}`),
	} {
		r := compileAsRecommended(t, text)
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
		for configs := range 2 {
			r := compileText(t, sharingCompiler(configs), text)
			if total := tlsRoutes(t, r); total < hosts*2*wide || !reportsCopies(r) || recommendedSetting(r) != "" {
				t.Errorf("setting %d: hosts with their own %s have %d routes, and %v", configs, form, total, r.Diagnostics)
			}
		}
	}
}

func TestNamesBelowWildcardsCountAsCopies(t *testing.T) {
	const hosts, wide = 70, 100
	text := strings.ReplaceAll(customerDomains("mapping", hosts, wide), `"hostname":"app-`, `"hostname":"*.app-`)
	for i := range 3 * hosts {
		text += layoutMapping(fmt.Sprint("below-", i), fmt.Sprintf("n%d.%s", i%3, shapes.Hostname(i/3)), "/below/", "")
	}
	if total := tlsRoutes(t, compileAsRecommended(t, text)); total > 10*hosts+4*wide {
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
	if total := len(slices.Collect(ir.AllRoutes(arrange(p, 1).RouteConfigs))); total > 10*hosts+7*wide {
		t.Errorf("%d routes", total)
	}
}

func TestHostsWithAndWithoutAClientCADoNotShare(t *testing.T) {
	text := regexp.MustCompile(`"tlsSecret":{"name":"app-\d*[02468]"}`).ReplaceAllString(customerDomains("mapping", 70, 300), `$0,"tls":{"ca_secret":"app-0"}`)
	configs := map[string]string{}
	for _, c := range arrange(compileText(t, newCompiler(), text).Program, 1).Listeners[1].Chains {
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

// placement is the part of a filter chain that the layout sets. The chain drains if it changes.
type placement struct{ config, label string }

// placements returns the placement of each HTTPS chain by its name.
func placements(p *ir.Program) map[string]placement {
	out := map[string]placement{}
	for _, l := range p.Listeners {
		for _, c := range l.Chains {
			if c.TLS != nil {
				out[c.Name] = placement{c.HTTP.RouteConfig, c.HTTP.Label}
			}
		}
	}
	return out
}

func httpsOutcome(p *ir.Program, serverName, host string) simulator.Outcome {
	return simulator.Simulate(p, simulator.Request{Method: "GET", Scheme: "https", TLS: true, SNI: serverName, Host: host, Port: 8443, Path: "/p0"}).Outcomes[0]
}

// The linker writes a Gateway's 421 responses differently for one listener, for up to 16, and for more.
func TestNewCertificatesMoveNoChain(t *testing.T) {
	for _, api := range []string{"mapping", "ingress", "httproute"} {
		var before map[string]placement
		for _, hosts := range []int{1, 2, 16, 17, 40} {
			r := compileText(t, sharingCompiler(4), shapes.Shape{API: api, TLS: "own"}.Manifests(hosts))
			arranged := arrange(r.Program, 4)
			after := placements(arranged)
			for name, old := range before {
				if after[name] != old || old.label == "" {
					t.Errorf("%s, %d hosts: %s moves from %v to %v", api, hosts, name, old, after[name])
				}
			}
			before = after
			for i := range hosts + 1 {
				own, host := shapes.Hostname(0), shapes.Hostname(i)
				want, got := httpsOutcome(r.Program, own, host), httpsOutcome(arranged, own, host)
				if got.Status != want.Status || got.Route != want.Route {
					t.Errorf("%s, %d hosts: %s gets %+v, want %+v", api, hosts, host, got, want)
				}
			}
		}
	}
}

// withSecrets returns an arranged program in which host i has the Secret of host secrets[i].
func withSecrets(t *testing.T, sharedConfigs int, secrets ...int) *ir.Program {
	const secret = `"tlsSecret":{"name":"app-%d"}`
	var replacements []string
	for i, other := range secrets {
		replacements = append(replacements, fmt.Sprintf(secret, i), fmt.Sprintf(secret, other))
	}
	text := strings.NewReplacer(replacements...).Replace(customerDomains("mapping", len(secrets), 20))
	return arrange(compileText(t, newCompiler(), text).Program, sharedConfigs)
}

func TestHostsOfASecretDoNotMoveEachOther(t *testing.T) {
	first, second := "tls/"+shapes.Hostname(0), "tls/"+shapes.Hostname(1)
	together, apart := placements(withSecrets(t, 4, 1, 1)), placements(withSecrets(t, 4, 0, 1))
	if together[first] != together[second] || apart[second] != together[second] || apart[first].label == apart[second].label {
		t.Errorf("two hosts have %v with one Secret, and %v with two", together, apart)
	}
}

func TestDrainingChainGetsNoRoutesOfOtherCertificates(t *testing.T) {
	// The first host moves to the Secret of the second. Its old chain meets the new route configuration.
	draining := withSecrets(t, 1, 1, 1, 2)
	draining.Listeners = withSecrets(t, 1, 0, 1, 2).Listeners
	for i := range 3 {
		if got := httpsOutcome(draining, shapes.Hostname(0), shapes.Hostname(i)); got.Status != 421 {
			t.Errorf("host %d: got %+v, want 421", i, got)
		}
	}
}

// A draining chain keeps its last routes if no new route configuration has the same name.
func TestAnotherSettingReusesNoRouteConfig(t *testing.T) {
	after := withSecrets(t, 2, 0, 1, 2, 3, 4, 5)
	for _, old := range placements(withSecrets(t, 1, 0, 1, 2, 3, 4, 5)) {
		if ir.Find(after.RouteConfigs, old.config) != nil {
			t.Errorf("both settings have %s", old.config)
		}
	}
}

// A certificate that stopped sharing would drain its connections.
func TestRandomObjectsKeepCertificatesShared(t *testing.T) {
	shared := 0
	for seed := range uint64(40) {
		generator := newGenerator(seed)
		generator.addCertificates(t)
		for range 150 {
			generator.next(t)
		}
		p := arrange(newCompiler().Compile(snapshot.Empty().Derive(generator.all(), nil, nil)).Program, 1)
		for _, l := range p.Listeners {
			for _, c := range l.Chains {
				isFallback := func(other *ir.FilterChain) bool {
					return other.Name == "tls/*" && other.HTTP.RouteConfig == c.HTTP.RouteConfig
				}
				switch {
				case c.TLS == nil || c.HTTP == nil:
				case c.HTTP.Label != "":
					shared++
				case !slices.ContainsFunc(l.Chains, isFallback):
					t.Errorf("seed %d: %s keeps %s", seed, c.Name, c.HTTP.RouteConfig)
				}
			}
		}
	}
	if shared == 0 {
		t.Error("no certificate shares")
	}
}

// BenchmarkSharedEdit changes a route of one host, among hosts that share route configurations and routes for all hosts.
func BenchmarkSharedEdit(b *testing.B) {
	c := sharingCompiler(2)
	s := compileText(b, c, customerDomains("mapping", 1000, 200)).Snapshot
	for i := 0; b.Loop(); i++ {
		edit := layoutMapping("edited", shapes.Hostname(500), fmt.Sprintf("/edit/%d/", i), "")
		s = s.Derive(decodeAll(b, []string{strings.TrimPrefix(edit, "---\n")}), nil, nil)
		c.Compile(s)
		s.Forget()
	}
}
