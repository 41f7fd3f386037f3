package translators_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv/shapes"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

// routeCounts returns the number of emitted routes, and the most that one virtual host has.
func routeCounts(t *testing.T, resources []*ir.Resource) (total, longest int) {
	t.Helper()
	for _, r := range resources {
		config := &routev3.RouteConfiguration{}
		if err := proto.Unmarshal(r.Value, config); err != nil {
			t.Fatal(err)
		}
		for _, v := range config.VirtualHosts {
			total, longest = total+len(v.Routes), max(longest, len(v.Routes))
		}
	}
	return total, longest
}

func compileText(t testing.TB, c *translators.Compiler, text string) *translators.Result {
	t.Helper()
	r := c.Compile(load(t, "input.yaml", text))
	if r.Errors() > 0 {
		t.Fatal(r.Diagnostics)
	}
	return r
}

// reloaded returns the route configurations that Envoy loads again.
func reloaded(before, after *translators.Result) []*ir.Resource {
	return slices.DeleteFunc(slices.Clone(after.Resources[ir.TypeRouteConfig]), func(r *ir.Resource) bool {
		old := ir.Find(before.Resources[ir.TypeRouteConfig], r.Name)
		return old != nil && old.Version == r.Version
	})
}

// Each host has its four routes and at most the three probes, once.
func TestEachHostHasItsOwnVirtualHost(t *testing.T) {
	const hosts, perHost = 30, 4 + 3
	for _, shape := range shapes.All() {
		if shape.Tenants || shape.Guards {
			continue
		}
		t.Run(shape.String(), func(t *testing.T) {
			c, others := newCompiler(), shape.Base(hosts)
			for i := 1; i < hosts; i++ {
				others += shape.HostRoutes(i, 4)
			}
			before := compileText(t, c, others+shape.HostRoutes(0, 4))
			if _, longest := routeCounts(t, before.Resources[ir.TypeRouteConfig]); longest > perHost {
				t.Errorf("a virtual host has %d routes, want at most %d", longest, perHost)
			}
			after := compileText(t, c, others+shape.HostRoutes(0, 5))
			limit := hosts*perHost + 20
			if shape.TLS == "own" && shape.API != "ingress" { // Ingresses serve clear text too
				limit = 20
			}
			if total, _ := routeCounts(t, reloaded(before, after)); total == 0 || total > limit {
				t.Errorf("a new route reloads %d routes, want 1 to %d", total, limit)
			}
			if !slices.Equal(before.Resources[ir.TypeListener], after.Resources[ir.TypeListener]) {
				t.Error("a new route changes a listener")
			}
		})
	}
}

func layoutMapping(name, hostname, prefix, more string) string {
	return fmt.Sprintf("---\n"+`{"apiVersion":"getambassador.io/v3alpha1","kind":"Mapping","metadata":{"name":%q,"namespace":"default"},`+
		`"spec":{"hostname":%q,"prefix":%q,"service":"web.example.net"%s}}`+"\n", name, hostname, prefix, more)
}

func TestRouteBelowAPrefixKeepsTheRedirects(t *testing.T) {
	for _, tls := range []string{"wildcard", "own"} {
		c, text := newCompiler(), shapes.Shape{API: "mapping", TLS: tls}.Manifests(3)
		before := compileText(t, c, text)
		after := compileText(t, c, text+layoutMapping("new", shapes.Hostname(1), "/p0/new", ""))
		if changed := reloaded(before, after); len(changed) != 1 || !strings.Contains(changed[0].Name, "/tls/") {
			t.Errorf("%s certificate: %d route configurations are reloaded, want only the TLS one", tls, len(changed))
		}
	}
}

func TestRoutesForAllHostsAreNotMultiplied(t *testing.T) {
	const hosts, wide = 200, 50
	for _, api := range []string{"mapping", "ingress", "httproute"} {
		text := shapes.Shape{API: api, TLS: "clear"}.Manifests(hosts)
		for i := range wide {
			if api != "httproute" {
				text += layoutMapping(fmt.Sprint("all-", i), "*", fmt.Sprintf("/all/%d/", i), "")
				continue
			}
			text += fmt.Sprintf("---\n"+`{"apiVersion":"gateway.networking.k8s.io/v1","kind":"HTTPRoute","metadata":{"name":"all-%d","namespace":"team-0"},`+
				`"spec":{"parentRefs":[{"name":"edge","namespace":"default"}],"rules":[{"matches":[{"path":{"value":"/all/%d"}}],"backendRefs":[{"name":"app-0","port":80}]}]}}`+"\n", i, i)
		}
		for _, name := range []string{`"app-$1.example.com"`, `"*.app-$1.example.com"`} {
			text := regexp.MustCompile(`"app-(\d+).example.com"`).ReplaceAllString(text, name)
			total, longest := routeCounts(t, compileText(t, newCompiler(), text).Resources[ir.TypeRouteConfig])
			if exact := name[1] != '*'; total > 3*(4*hosts+wide) || longest > 4*wide && (exact || api == "httproute") {
				t.Errorf("%s, %s: %d routes, and %d in one virtual host", api, name, total, longest)
			}
		}
	}
}

// The evaluator finds rejected routes by their pointers in the program, although Envoy gets copies.
func TestRejectedCopiesAreReportedAsTheirSources(t *testing.T) {
	c, text := newCompiler(), shapes.Shape{API: "ingress", TLS: "clear"}.Manifests(2)
	first, texts := compileText(t, c, text), map[*ir.Unit]string{}
	for _, u := range first.Changed {
		if u.Kind == ir.UnitRoute && u.Name == "team-0/app-1-0-0" {
			texts[u] = "rejected"
		}
	}
	c.Refuse(texts)
	p := c.Compile(first.Snapshot).Effective()
	for host, closed := range map[string]bool{"app-1.example.com": true, "app-1.example.com:8080": true, "app-0.example.com": false} {
		for _, port := range []uint32{8080, 8443} {
			trace := simulator.Simulate(p, simulator.Request{Method: "GET", Scheme: "http", Host: host, Port: port, Path: "/p0"})
			if (trace.Outcomes[0].Status == 503) != closed {
				t.Errorf("%s on port %d: want closed = %t\n%s", host, port, closed, trace.Text())
			}
		}
	}
}

// The simulator's package has a similar test on random IR, and one on a real Envoy.
func TestLayoutKeepsResponsesOfRandomObjects(t *testing.T) {
	routed := 0
	for seed := range uint64(24) {
		w, sharedConfigs := newGenerator(seed), int(seed/12)
		if sharedConfigs > 0 {
			w.addCertificates(t)
		}
		for range 150 {
			w.next(t)
		}
		p := newCompiler().Compile(snapshot.Empty().Derive(w.all(), nil, nil)).Program
		arranged := arrange(p, sharedConfigs)
		for i := 0; i < 400 && len(p.Listeners) > 0; i++ {
			l, name := one(w, p.Listeners...), one(w, "a.example.com", "A.example.com", "b.example.com", "x.example.com", "y.x.example.com", "c.example.org", "other")
			r := simulator.Request{Listener: l.Name, Port: l.Port, Method: "GET", Scheme: "http", Host: name + one(w, "", "", ".", ":8080", ":8443"),
				Path: one(w, "/", "/a", "/a/", "/a/b/", "/b/", "//a/", "/.well-known/acme-challenge/x")}
			if l.TLSInspector && one(w, true, false) {
				r.TLS, r.Scheme, r.SNI = true, "https", name
			}
			before, after := simulator.Simulate(p, r), simulator.Simulate(arranged, r)
			same := func(a, b simulator.Outcome) bool {
				return a.Kind == b.Kind && a.Share == b.Share && a.Status == b.Status && a.Route == b.Route && a.Location == b.Location && a.Path == b.Path
			}
			if !slices.EqualFunc(before.Outcomes, after.Outcomes, same) {
				t.Fatalf("seed %d: the layout changes the response\n%s\nto\n%s", seed, before.Text(), after.Text())
			}
			if before.Outcomes[0].Route != "" {
				routed++
			}
		}
	}
	if routed < 1000 {
		t.Errorf("only %d requests have a route", routed)
	}
}

// Each copy of a route in the IR costs memory and an encoding.
func TestHostsWithTheSamePoliciesShareTheirRoutes(t *testing.T) {
	const wide = 20
	const policy = "---\n" + `{"apiVersion":"chancery.dev/v1alpha1","kind":"RoutePolicy","metadata":{"name":%q,"namespace":"default"},"spec":{"targetRefs":[%s],%s}}` + "\n"
	target := func(kind, name string) string {
		return fmt.Sprintf(`{"group":"getambassador.io","kind":%q,"name":%q}`, kind, name)
	}
	for guard, shares := range map[string]bool{`"ipDeny":["192.0.2.0/24"]`: true, `"localRateLimit":{"requests":1,"unit":"Hour","perTarget":true}`: false} {
		text := customerDomains("mapping", 2, wide) + layoutMapping("root", "*", "/", "") +
			fmt.Sprintf(policy, "hosts", target("Host", "app-0")+","+target("Host", "app-1"), guard) +
			fmt.Sprintf(policy, "route", target("Mapping", "all-0"), `"ipDeny":["198.51.100.0/24"]`)
		distinct := map[*ir.Route]bool{}
		for r := range ir.AllRoutes(compileText(t, newCompiler(), text).Program.RouteConfigs) {
			if !r.Own && r.Match.Path == "/all/0/" || r.Name == ir.AmbiguousRouteName {
				distinct[r] = true
			}
		}
		if want := map[bool]int{true: 2, false: 4}[shares]; len(distinct) != want {
			t.Errorf("%s: two hosts have %d versions of a route and its rejection, want %d", guard, len(distinct), want)
		}
	}
}
