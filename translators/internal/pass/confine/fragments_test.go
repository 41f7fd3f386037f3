package confine

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// confine returns the enforced result, and checks that the warn-only mode reports the same without changing the fragments.
func confine(t *testing.T, o *snapshot.Object, f *ir.Fragments, objects ...*snapshot.Object) *ir.Fragments {
	t.Helper()
	run := func(mode tenancy.Mode) *ir.Fragments {
		return newStage(mode, objects...).Fragments(o, f, snapshot.NewView(snapshotOf(objects...)))
	}
	enforced, warned := run(tenancy.Enforce), run(tenancy.Warn)
	if codes(warned.Diagnostics) != codes(enforced.Diagnostics) || !slices.Equal(warned.Routes, f.Routes) || !slices.Equal(warned.Hosts, f.Hosts) || !slices.Equal(warned.TCPRoutes, f.TCPRoutes) {
		t.Errorf("the warn-only mode returns %+v for %+v", warned, f)
	}
	return enforced
}

func onHost(host string, r *ir.Route) *ir.RouteFragment {
	return &ir.RouteFragment{Hosts: ir.HostPattern{Kind: ir.HostGlob, Value: host}, Route: r}
}

func describe[T any](list []T, name func(T) string) string {
	var out []string
	for _, item := range list {
		out = append(out, name(item))
	}
	return strings.Join(out, " ")
}

func TestRouteHosts(t *testing.T) {
	route := func(hostnames ...gw.Hostname) *snapshot.Object {
		return objecttest.WithSpec(api.KindHTTPRoute, "a/x", &gw.HTTPRouteSpec{Hostnames: hostnames})
	}
	for _, c := range []struct {
		object             *snapshot.Object
		hosts, want, codes string
	}{
		{mappingIn("a"), "a.test", "a.test", ""},
		{mappingIn("a2"), "*.x.a.test", "*.x.a.test", ""},
		{mappingIn("a"), "*", "*.a.test a.test api.test", "002"},
		{mappingIn("a"), "api.test", "api.test", "002"},
		{mappingIn("a"), "b.test", "", "001"},
		{mappingIn("a"), "c.test", "", "001"},
		{mappingIn("platform"), "a.test", "a.test", ""},
		{mappingIn("free"), "c.test", "c.test", ""},
		{mappingIn("free"), "*", "*", "002"},
		{mappingIn("free"), "a.test.", "", "001"},
		{mappingIn("free"), "api.test", "", "001"},
		{route("a.test", "b.test"), "a.test b.test", "a.test", "001"},
		{route(), "a.test b.test", "a.test", "002"}, // the hosts are those of its listeners
		{route(), "b.test", "", "001"},
	} {
		f := &ir.Fragments{}
		for host := range strings.FieldsSeq(c.hosts) {
			f.Routes = append(f.Routes, onHost(host, forward(c.object.Namespace, "c")))
		}
		out := confine(t, c.object, f)
		if got := describe(out.Routes, func(r *ir.RouteFragment) string { return r.Hosts.Value }); got != c.want || codes(out.Diagnostics) != c.codes {
			t.Errorf("%s on %s: got %q with %q, want %q with %q", c.object.Ref, c.hosts, got, codes(out.Diagnostics), c.want, c.codes)
		}
	}
}

func TestNarrowedRouteServesOnlyTheGrant(t *testing.T) {
	const expression = `(b|api|c)\.example|(b|api)\.test`
	byRegex := &ir.RouteFragment{Hosts: ir.HostPattern{Kind: ir.HostRegex, Value: expression}, Route: forward("b", "c"),
		Authority: &ir.ValueMatch{Name: ":authority", Kind: ir.ValueRegex, Value: expression}}
	bySelector := &ir.RouteFragment{Hosts: ir.HostPattern{Kind: ir.HostNone}, Route: forward("b", "c")}
	for _, f := range []*ir.RouteFragment{onHost("*", forward("b", "c")), byRegex, bySelector} {
		out := confine(t, mappingIn("b"), &ir.Fragments{Routes: []*ir.RouteFragment{f}})
		for request, want := range map[string]bool{"b.test/": true, "api.test/b/1": true, "api.test/a": false, "api.test/bank": false, "a.test/b": false, "c.example/": false} {
			host, path, _ := strings.Cut(request, "/")
			served := slices.ContainsFunc(out.Routes, func(r *ir.RouteFragment) bool {
				return holds(*r.Authority, host) && !slices.ContainsFunc(r.Route.Match.Headers, func(c ir.ValueMatch) bool {
					return !holds(c, map[string]string{":authority": host, ":path": "/" + path}[c.Name])
				})
			})
			if served != want {
				t.Errorf("%+v serves %s: %t", f.Hosts, request, served)
			}
		}
	}
}

// Routes of one group split or mirror each other's traffic.
func TestConfinedRouteLeavesItsGroup(t *testing.T) {
	for namespace, want := range map[string]bool{"platform": true, "a": false, "free": false} {
		for _, r := range confine(t, mappingIn(namespace), &ir.Fragments{Routes: []*ir.RouteFragment{onHost("*", forward(namespace, "c"))}}).Routes {
			if (r.Group == "") != want {
				t.Errorf("%s: group %q", namespace, r.Group)
			}
		}
	}
}

func TestForbiddenBackendClosesItsRoute(t *testing.T) {
	httpRoute := objecttest.WithSpec(api.KindHTTPRoute, "a/x", &gw.HTTPRouteSpec{})
	for _, c := range []struct {
		name           string
		object         *snapshot.Object
		cluster        ir.Cluster
		shadow, module bool
		want           string
	}{
		{name: "own Service", object: mappingIn("a"), cluster: ir.Cluster{Host: "web.a"}, want: "forward"},
		{name: "another tenant's", object: mappingIn("a"), cluster: ir.Cluster{Host: "web.b"}, want: "503"},
		{name: "mirror", object: mappingIn("a"), cluster: ir.Cluster{Host: "web.b"}, shadow: true},
		{name: "client certificate", object: mappingIn("a"), cluster: ir.Cluster{Host: "web.a", TLS: &ir.UpstreamTLS{Certificate: "b/cert"}}, want: "503"},
		{name: "CA", object: mappingIn("a"), cluster: ir.Cluster{Host: "web.a", TLS: &ir.UpstreamTLS{Validation: "b/cert"}}, want: "503"},
		{name: "Gateway API checks ReferenceGrants itself", object: httpRoute, cluster: ir.Cluster{Host: "web.b"}, want: "forward"},
		{name: "a Wasm module does not", object: httpRoute, cluster: ir.Cluster{Host: "web.b"}, module: true, want: "503"},
	} {
		c.cluster.Name = "c"
		f := &ir.Fragments{Routes: []*ir.RouteFragment{onHost("a.test", forward("a", "c"))}, Clusters: []*ir.Cluster{&c.cluster}, Secrets: []*ir.Secret{secretFrom("b/cert")}}
		f.Routes[0].Shadow = c.shadow
		if c.module {
			f.ModuleClusters = []string{"c"}
		}
		out := confine(t, c.object, f)
		got := describe(out.Routes, func(r *ir.RouteFragment) string { return action(r.Route) })
		if rejected := c.want != "forward"; got != c.want || (codes(out.Diagnostics) == "006") != rejected || (len(out.Clusters)+len(out.Secrets) == 0) != rejected {
			t.Errorf("%s: got %q with %v, %d clusters and %d Secrets", c.name, got, out.Diagnostics, len(out.Clusters), len(out.Secrets))
		}
	}
}

func action(r *ir.Route) string {
	if r.Forward != nil {
		return "forward"
	}
	return strconv.Itoa(int(r.Direct.Status))
}

func TestHosts(t *testing.T) {
	older := createdIn(2000, objecttest.WithSpec(v3alpha1.KindHost, "a2/older", nil))
	for _, c := range []struct {
		namespace, domain, secret string
		others                    []*snapshot.Object
		want, codes               string
	}{
		{"a", "x.a.test", "a/cert", nil, "x.a.test", ""},
		{"a", "a.test:8443", "platform/shared", nil, "a.test", ""}, // a port would change how other hosts match
		{"a", "a.test", "b/cert", nil, "closed a.test", "006"},
		{"a", "a.test", "a/cert", []*snapshot.Object{older}, "closed a.test", "007"},
		{"b", "b.test", "b/cert", []*snapshot.Object{older}, "b.test", ""},
		{"a", "b.test", "a/cert", nil, "", "001"},
		{"a", "api.test", "a/cert", nil, "", "001"},
		{"a", "*", "a/cert", nil, "", "001"},
		{"free", "c.test:8443", "platform/shared", nil, "c.test:8443", ""},
		{"free", "c.test", "b/cert", nil, "closed c.test", "006"},
		{"free", "*", "free/cert", nil, "*", "002"},
		{"free", "x.a.test", "free/cert", nil, "", "001"},
	} {
		o := createdIn(2020, objecttest.WithSpec(v3alpha1.KindHost, c.namespace+"/x", &v3alpha1.HostSpec{}))
		h := &ir.HostFragment{Domain: c.domain, SNI: strings.TrimSuffix(c.domain, ":8443"), TLS: &ir.DownstreamTLS{Certificates: []string{c.secret}}}
		out := confine(t, o, &ir.Fragments{Hosts: []*ir.HostFragment{h}, Secrets: []*ir.Secret{secretFrom(c.secret)}}, append(c.others, o)...)
		got := describe(out.Hosts, func(h *ir.HostFragment) string {
			if h.Closed != "" && h.TLS == nil && len(out.Secrets) == 0 {
				return "closed " + h.Domain
			}
			return h.Domain
		})
		if got != c.want || codes(out.Diagnostics) != c.codes {
			t.Errorf("%s in %s with %s: got %q with %q, want %q with %q", c.domain, c.namespace, c.secret, got, codes(out.Diagnostics), c.want, c.codes)
		}
	}
}

func TestTCPRoutes(t *testing.T) {
	gateway := objecttest.WithSpec(api.KindGateway, "platform/g", &gw.GatewaySpec{Listeners: []gw.Listener{{Name: "a", Port: 7001}, {Name: "b", Port: 7002}, {Name: "none", Port: 7003}}})
	for _, c := range []struct{ namespace, sni, listener, backend, want, codes string }{
		{"a", "a.test", "", "web.a", "[a.test]", ""},
		{"a", "*.test", "", "web.a", "[*.a.test] [a.test]", "002"},
		{"a", "b.test", "", "web.a", "", "001"},
		{"a", "api.test", "", "web.a", "", "001"},
		{"a", "a.test", "", "web.b", "", "006"},
		{"free", "c.test", "", "web.platform", "[c.test]", ""},
		{"free", "c.test", "", "web.b", "", "006"},
		{"free", "*.test", "", "web.free", "", "001"},
		{"a", "", "a", "web.a", "[]", ""},
		{"a", "", "b", "web.a", "", "003"},
		{"a", "", "none", "web.a", "", "003"},
		{"free", "", "none", "web.free", "[]", ""},
		{"free", "", "a", "web.free", "", "003"},
	} {
		r := &ir.TCPRouteFragment{SNI: c.sni, Cluster: "c"}
		if c.listener != "" {
			r.Section = "Gateway/platform/g/" + c.listener
		}
		f := &ir.Fragments{TCPRoutes: []*ir.TCPRouteFragment{r}, Clusters: []*ir.Cluster{{Name: "c", Host: c.backend}}}
		out := confine(t, objecttest.WithSpec(v3alpha1.KindTCPMapping, c.namespace+"/x", nil), f, gateway)
		if got := describe(out.TCPRoutes, func(r *ir.TCPRouteFragment) string { return "[" + r.SNI + "]" }); got != c.want || codes(out.Diagnostics) != c.codes {
			t.Errorf("%+v: got %q with %q", c, got, codes(out.Diagnostics))
		}
	}
}

func TestListenerOfTenantBindsOnlyItsHosts(t *testing.T) {
	out := confine(t, objecttest.WithSpec(v3alpha1.KindListener, "a/x", nil), &ir.Fragments{Listeners: []*ir.ListenerFragment{{Port: 7001}, {Port: 443}}})
	if len(out.Listeners) != 1 || out.Listeners[0].Port != 7001 || !slices.Equal(out.Listeners[0].Hosts.Within, []string{"a", "a2"}) {
		t.Errorf("got %+v", out.Listeners)
	}
}

func TestRoutePolicyServers(t *testing.T) {
	for host, closed := range map[string]bool{"auth.a": false, "auth.platform": false, "auth.b": true, "auth.example.org": true} {
		guard := ir.PolicyGuard{Feature: &ir.Feature{ExternalAuth: &ir.ExternalAuth{Service: ir.Service{Cluster: "c"}}}}
		f := &ir.Fragments{Clusters: []*ir.Cluster{{Name: "c", Host: host}}, Attachments: []ir.Attachment{{Policy: &ir.RoutePolicy{Guards: []ir.PolicyGuard{guard}}}}}
		p := confine(t, objecttest.WithSpec(v1alpha1.KindRoutePolicy, "a/x", nil), f).Attachments[0].Policy
		if p.Closed != closed || (len(p.Guards) == 0) != closed || !closed && !slices.Equal(p.Namespaces, []string{"a", "a2"}) {
			t.Errorf("%s: got %+v", host, p)
		}
	}
}

func TestClosures(t *testing.T) {
	for _, c := range []struct{ namespace, host, want string }{
		{"platform", "*", "*:0"},
		{"b", "*", "b.test:0 api.test:1"},
		{"b", "a.test", ""},
		{"free", "*", "*:4"},
		{"free", "c.test", "c.test:0"},
		{"free", "api.test", ""},
	} {
		closures := newStage(tenancy.Enforce).closures([]ir.Closure{ir.CloseHost(mappingIn(c.namespace).Ref, c.host)}, snapshot.NewView(snapshot.Empty()))
		if got := describe(closures, func(c ir.Closure) string { return c.Host + ":" + strconv.Itoa(len(c.Match.Headers)) }); got != c.want {
			t.Errorf("%s closes %s: got hosts and numbers of conditions %q, want %q", c.namespace, c.host, got, c.want)
		}
	}
}

func TestDefaultHostOfEachTenant(t *testing.T) {
	fallback := &ir.HostFragment{Origin: mappingIn("platform"), Domain: "*", SNI: "*", Synthesized: true}
	for id, want := range map[string]string{
		"a/foreign": "* *.a.test a.test api.test b.test",
		"a/own":     "api.test b.test",
		"b/own":     "*.a.test a.test api.test",
		"free/own":  "*.a.test a.test api.test b.test",
	} {
		out := confine(t, nil, &ir.Fragments{Hosts: []*ir.HostFragment{fallback}}, objecttest.WithSpec(v3alpha1.KindHost, id, &v3alpha1.HostSpec{}))
		if got := describe(out.Hosts, func(h *ir.HostFragment) string { return h.Domain }); got != want {
			t.Errorf("with Host %s: got %q, want %q", id, got, want)
		}
	}
}

func TestUnrelatedHost(t *testing.T) {
	for _, c := range []struct {
		namespace, hostname string
		want                bool
	}{
		{"free", "c.test", true}, {"free", "*.example:80", true},
		{"free", "", false}, {"free", "*.test", false}, {"free", "A.test:80", false}, {"platform", "c.test", false}, {"a", "c.test", false},
	} {
		o := objecttest.WithSpec(v3alpha1.KindHost, c.namespace+"/x", &v3alpha1.HostSpec{Hostname: c.hostname})
		if newStage(tenancy.Enforce, o).unrelatedHost(o.Ref) != c.want {
			t.Errorf("%+v: got the opposite", c)
		}
	}
}
