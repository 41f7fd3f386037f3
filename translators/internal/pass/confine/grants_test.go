package confine

import (
	"slices"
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

func decoded(t *testing.T, kind, id, spec string) *snapshot.Object {
	t.Helper()
	return objecttest.Decode(t, objecttest.Manifest(kind, id, spec))
}

// places returns the number and the field of each diagnostic, such as "001@spec.hostname".
func places(found []snapshot.Diagnostic) string {
	return describe(found, func(d snapshot.Diagnostic) string { return strings.TrimPrefix(d.Code.ID, "CH-TENANT-") + "@" + d.Path })
}

func routesOn(hosts ...string) *ir.Fragments {
	f := &ir.Fragments{}
	for _, host := range hosts {
		f.Routes = append(f.Routes, onHost(host, forward("a", "c")))
	}
	return f
}

func TestNewStageIsNilWithoutGrants(t *testing.T) {
	t.Parallel()
	if s := New(nil, nil); s != nil {
		t.Errorf("got %+v", s)
	}
}

func TestDiagnosticsOfFragmentsNameTheField(t *testing.T) {
	t.Parallel()
	route := func(hostnames ...gw.Hostname) *snapshot.Object {
		return objecttest.WithSpec(api.KindHTTPRoute, "a/x", &gw.HTTPRouteSpec{Hostnames: hostnames})
	}
	host := func(id, spec string) *snapshot.Object { return decoded(t, "Host", id, spec) }
	olderMapping := mappingIn("a")
	olderMapping.APIVersion = "getambassador.io/v2"
	beside := routesOn("api.test")
	beside.Routes[0].Route.Match = ir.Match{PathKind: ir.PathSegments, Path: "/sh"}
	beside.Routes[0].Route.Rule = 2
	external := routesOn("a.test")
	external.Clusters = []*ir.Cluster{{Name: "c", Host: "web.a", DNSName: "www.example.org"}}
	foreignCA := &ir.Fragments{
		Hosts:   []*ir.HostFragment{{SNI: "a.test", TLS: &ir.DownstreamTLS{Validation: "ca"}}},
		Secrets: []*ir.Secret{{Name: "ca", Origins: []ir.Origin{{Kind: "Secret", Namespace: "b", Name: "ca"}}}},
	}
	wildcard := func(synthesized bool) *ir.Fragments {
		return &ir.Fragments{Hosts: []*ir.HostFragment{{SNI: "*", Synthesized: synthesized, Insecure: ir.InsecureRoute}}}
	}
	policyIn := func(namespace string) []*snapshot.Object {
		return []*snapshot.Object{objecttest.WithSpec(v1alpha1.KindRoutePolicy, namespace+"/p", nil)}
	}
	for _, c := range []struct {
		name      string
		object    *snapshot.Object
		fragments *ir.Fragments
		others    []*snapshot.Object
		want      string
	}{
		{"host of a v2 Mapping", olderMapping, routesOn("b.test"), nil, "001@spec.host"},
		{"path that resembles the grant", route("api.test"), beside, nil, "601@spec.rules[1].matches"},
		{"wildcard that covers another tenant's listener", route("*.test"), routesOn("a.test", "b.test"), nil, "002@spec.hostnames"},
		{"target of an ExternalName Service", route("a.test"), external, nil, "006@"},
		{"CA of a TLSContext", host("a/x", "tlsSecret: {name: own}, tlsContext: {name: c}"), foreignCA, nil, "006@spec.tlsContext"},
		{"wildcard Host without settings", host("free/x", ""), wildcard(false), policyIn("other"), ""},
		{"wildcard Host with a RoutePolicy", host("free/x", ""), wildcard(false), policyIn("free"), "002@spec.hostname"},
		{"synthesized wildcard host", host("free/x", ""), wildcard(true), policyIn("free"), ""},
		{"RoutePolicy without a Tenant", policyIn("free")[0], &ir.Fragments{Policy: &ir.RoutePolicy{}}, nil, ""},
		{
			"CA from a ConfigMap", mappingIn("a"),
			&ir.Fragments{
				Hosts:   foreignCA.Hosts,
				Secrets: []*ir.Secret{{Name: "ca", Origins: []ir.Origin{{Kind: "ConfigMap", Namespace: "platform", Name: "ca"}}}},
			},
			nil, "",
		},
		{"Gateway of another controller", decoded(t, "Gateway", "free/x", "gatewayClassName: c, listeners: [{name: l, port: 80, protocol: HTTP, hostname: a.test}]"), &ir.Fragments{}, nil, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := newStage(tenancy.Enforce)
			s.grants.Tenants[0].Paths[0].Prefix = "/shop"
			if got := places(s.Fragments(c.object, c.fragments, snapshot.NewView(snapshotOf(c.others...))).Diagnostics); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestListenerForATenantsHostIsClosedAlone(t *testing.T) {
	t.Parallel()
	gateway := decoded(t, "Gateway", "free/x", "gatewayClassName: c, listeners: [{name: l, port: 80, protocol: HTTP, hostname: a.test}]")
	expectObject(t, gateway, "")
	found := confine(t, gateway, &ir.Fragments{Status: &ir.Status{}}).Diagnostics
	const help = "if the platform team owns this namespace, add free to the setting --platform-namespaces; otherwise use another host; " + assignHelp
	if len(found) != 1 || found[0].Help != help {
		t.Errorf("got %v", found)
	}
}

func TestViolationOfATenantWithoutHostsNamesTheCause(t *testing.T) {
	t.Parallel()
	got := newStage(tenancy.Enforce).hostViolation(tenancy.Owner{Tenant: &tenancy.Tenant{Name: "db"}}, "", "c.test").message
	if want := `host "c.test" is not granted: tenant db has no hosts or paths, so it serves no HTTP routes`; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRegionsThatAHostExpressionMayMatch(t *testing.T) {
	t.Parallel()
	for expression, want := range map[string]string{`x\.a\.test`: "*.a.test", `a\.test:8080`: "*.a.test a.test"} {
		regions := matching([]region{{host: "*.a.test"}, {host: "a.test"}}, expression)
		if got := describe(regions, func(r region) string { return r.host }); got != want {
			t.Errorf("%s: got %q, want %q", expression, got, want)
		}
	}
}

func TestNarrowedRouteKeepsAStricterHostCondition(t *testing.T) {
	t.Parallel()
	own := ir.ValueMatch{Name: ir.HostHeader, Kind: ir.ValueRegex, Value: "own"}
	for _, c := range []struct {
		name, section string
		hosts         ir.HostPattern
		keeps         bool
		authority     ir.ValueMatch
	}{
		{"wider wildcard", "", ir.HostPattern{Kind: ir.HostGlob, Value: "*.test"}, false, anyPortCondition("*.a.test")},
		{"port", "", ir.HostPattern{Kind: ir.HostGlob, Value: "*.test", Port: "8080"}, true, anyPortCondition("*.a.test")},
		{"overlapping wildcard", "", ir.HostPattern{Kind: ir.HostGlob, Value: "api.*"}, true, anyPortCondition("*.a.test")},
		{"listener of a Gateway", "Gateway/platform/edge/http", ir.HostPattern{Kind: ir.HostGlob, Value: "*.test"}, false, own},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			out := narrow(&ir.RouteFragment{Section: c.section, Hosts: c.hosts, Authority: &own, Route: forward("a", "c")}, region{host: "*.a.test"})
			if keeps := slices.Contains(out.Route.Match.Headers, own); keeps != c.keeps || *out.Authority != c.authority {
				t.Errorf("got the conditions %+v and %+v", out.Route.Match.Headers, *out.Authority)
			}
		})
	}
}

func TestRemainingRouteKeepsTheSecretsOfItsBackend(t *testing.T) {
	t.Parallel()
	f := routesOn("a.test", "b.test")
	f.Clusters = []*ir.Cluster{{Name: "c", Host: "web.a", TLS: &ir.UpstreamTLS{Validation: "ca"}}}
	f.Secrets = []*ir.Secret{{Name: "ca"}, {Name: "unused"}}
	if got := describe(confine(t, mappingIn("a"), f).Secrets, func(s *ir.Secret) string { return s.Name }); got != "ca" {
		t.Errorf("got the Secrets %q, want ca", got)
	}
}

func TestTenantThatIsLimitedToGateways(t *testing.T) {
	t.Parallel()
	var gateways []*snapshot.Object
	for _, name := range []string{"internal", "public", "down", "theirs"} {
		gateways = append(gateways, objecttest.WithSpec(api.KindGateway, "a/"+name, &gw.GatewaySpec{}))
	}
	run := func(o *snapshot.Object, f *ir.Fragments) *ir.Fragments {
		s := newStage(tenancy.Enforce)
		s.grants.Tenants[0].Gateways = []string{"a/internal"}
		return s.Fragments(o, f, snapshot.NewView(snapshotOf(gateways...)))
	}
	if out := run(mappingIn("a"), routesOn("a.test")); len(out.Routes) > 0 || places(out.Diagnostics) != "030@kind" {
		t.Errorf("a Mapping has %d routes with %v", len(out.Routes), out.Diagnostics)
	}
	if out := run(objecttest.WithSpec(v1alpha1.KindRoutePolicy, "a/p", nil), &ir.Fragments{}); len(out.Diagnostics) > 0 {
		t.Errorf("an object without routes gets %v", out.Diagnostics)
	}

	route := decoded(t, "HTTPRoute", "a/x", "parentRefs: [{name: internal}, {name: public}, {name: down}, {name: theirs}, {name: missing}]")
	f := routesOn("a.test")
	if got, want := places(run(route, f).Diagnostics), "030@spec.parentRefs[1] 030@spec.parentRefs[2] 030@spec.parentRefs[3]"; got != want {
		t.Errorf("without a status, got %q, want %q", got, want)
	}
	parent := func(name, reason string) ir.ParentStatus {
		return ir.ParentStatus{
			Parent:     ir.ParentRef{Group: gw.GroupName, Kind: "Gateway", Namespace: "a", Name: name},
			Conditions: []ir.Condition{{Type: "Accepted", True: reason == "Accepted", Reason: reason}},
		}
	}
	f.Status = &ir.Status{Parents: []ir.ParentStatus{parent("internal", "Accepted"), parent("public", "Accepted"), parent("down", "NoMatchingParent")}}
	out := run(route, f)
	if got, want := places(out.Diagnostics), "030@spec.parentRefs[1] 030@spec.parentRefs[2]"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	reasons := describe(out.Status.Parents, func(p ir.ParentStatus) string { return p.Conditions[0].Reason })
	if want := "Accepted NotAllowedByListeners NoMatchingParent"; reasons != want {
		t.Errorf("got the reasons %q, want %q", reasons, want)
	}
}

func TestRouteSizeLimit(t *testing.T) {
	t.Parallel()
	route := decoded(t, "HTTPRoute", "a/x", "hostnames: [a.test, x.a.test]")
	for _, c := range []struct {
		name       string
		limit      int
		keepExcess bool
		fragments  *ir.Fragments
		want       string
	}{
		{"above", 1, false, routesOn("a.test"), "014"},
		{"equal", 2, false, routesOn("a.test"), ""},
		{"invalid limit", 0, false, routesOn("a.test"), ""},
		{"preview", 1, true, routesOn("a.test"), ""},
		{"not attached", 1, false, routesOn(), ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := newStage(tenancy.Enforce)
			s.grants.Tenants[0].MaxRouteSize = &c.limit
			s.KeepExcess = c.keepExcess
			if got := codes(s.Fragments(route, c.fragments, snapshot.NewView(snapshot.Empty())).Diagnostics); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestOnlyTheDefaultHostIsCopiedForTenants(t *testing.T) {
	t.Parallel()
	origin := objecttest.WithSpec(v3alpha1.KindHost, "platform/default-host", nil)
	global := func(f *ir.Fragments, objects ...*snapshot.Object) *ir.Fragments {
		return newStage(tenancy.Enforce, objects...).Fragments(nil, f, snapshot.NewView(snapshotOf(objects...)))
	}
	for name, host := range map[string]*ir.HostFragment{
		"written":       {Domain: "*"},
		"named":         {Domain: "c.test", Synthesized: true},
		"for Ingresses": {Domain: "*", Synthesized: true, IngressRulesOnly: true},
	} {
		if out := global(&ir.Fragments{Hosts: []*ir.HostFragment{host}}); len(out.Hosts) != 1 {
			t.Errorf("%s: got %d hosts, want 1", name, len(out.Hosts))
		}
	}

	note := snapshot.Diagnostic{Severity: snapshot.Info, Object: origin.Ref}
	others := []snapshot.Diagnostic{{Severity: snapshot.Warning, Object: origin.Ref}, {Severity: snapshot.Info, Object: mappingIn("a").Ref}}
	out := global(&ir.Fragments{
		Hosts:       []*ir.HostFragment{{Origin: origin, Domain: "*", Synthesized: true, ServeWithoutSNI: true}},
		Diagnostics: append([]snapshot.Diagnostic{note}, others...),
	}, decoded(t, "Host", "a/x", "hostname: a.test"))
	if got := describe(out.Hosts, func(h *ir.HostFragment) string { return h.Domain }); got != "api.test b.test" {
		t.Errorf("with a Host of the tenant a, got the hosts %q", got)
	}
	if !slices.Equal(out.Diagnostics, others) {
		t.Errorf("got %d diagnostics, want all except the note about the default host", len(out.Diagnostics))
	}
}

func TestTenantSeesOnlyHostsThatMayServeIt(t *testing.T) {
	t.Parallel()
	hosts := []*snapshot.Object{
		decoded(t, "Host", "free/rejected", "hostname: a.test"), decoded(t, "Host", "free/unrelated", "hostname: c.test"),
		decoded(t, "Host", "free/wildcard", "hostname: '*'"), objecttest.WithSpec(v3alpha1.KindHost, "free/unreadable", nil),
	}
	v := snapshot.NewView(snapshotOf(hosts...))
	newStage(tenancy.Enforce, hosts...).Restrict(v, mappingIn("a"))
	if got := describe(slices.Collect(v.List(v3alpha1.KindHost)), func(o *snapshot.Object) string { return o.Name }); got != "unreadable wildcard" {
		t.Errorf("got %q, want unreadable and wildcard", got)
	}
}

func TestUnreadableGuardOfATenantClosesItsRoutesOnce(t *testing.T) {
	t.Parallel()
	finding := func(severity snapshot.Severity, class snapshot.Class, kind snapshot.GroupKind, name string) snapshot.Diagnostic {
		return snapshot.Diagnostic{Severity: severity, Code: &snapshot.Code{Class: class}, Object: objecttest.WithSpec(kind, "a/"+name, nil).Ref}
	}
	unreadable := func(name string) snapshot.Diagnostic {
		return finding(snapshot.Error, snapshot.Unreadable, v3alpha1.KindAuthService, name)
	}
	onlyTCP := &ir.Program{Listeners: []*ir.Listener{{Chains: []*ir.FilterChain{{TCP: &ir.TCPChain{}}}}}}
	for _, c := range []struct {
		name     string
		findings []snapshot.Diagnostic
		want     int
	}{
		{"two AuthServices", []snapshot.Diagnostic{unreadable("x"), unreadable("y")}, 1},
		{"its installation is unknown", []snapshot.Diagnostic{unreadable("foreign")}, 1},
		{"warning", []snapshot.Diagnostic{finding(snapshot.Warning, snapshot.Unreadable, v3alpha1.KindAuthService, "x")}, 0},
		{"readable", []snapshot.Diagnostic{finding(snapshot.Error, snapshot.Invalid, v3alpha1.KindAuthService, "x")}, 0},
		{"another kind", []snapshot.Diagnostic{finding(snapshot.Error, snapshot.Unreadable, v3alpha1.KindMapping, "ambassador")}, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			if closures, _ := newStage(tenancy.Enforce).IgnoredGuards(snapshot.Empty().Derive(nil, nil, c.findings), onlyTCP); len(closures) != c.want {
				t.Errorf("got %+v, want %d closures", closures, c.want)
			}
		})
	}
}

func TestSyntaxErrorBelongsToTheNamespaceInItsText(t *testing.T) {
	t.Parallel()
	all := snapshot.Empty().Derive(nil, nil, []snapshot.Diagnostic{{Severity: snapshot.Error, Document: "metadata: {name: x, namespace: a}\nspec: ["}})
	if out, _ := newStage(tenancy.Enforce).Objects(all, all); out.Findings()[0].Object.Namespace != "a" {
		t.Errorf("got %+v", out.Findings()[0].Object)
	}
}

func TestGatewayOfAnotherControllerNeedsNoGrant(t *testing.T) {
	t.Parallel()
	s := newStage(tenancy.Enforce)
	s.grants.Tenants[0].Gateways = []string{"platform/internal"}
	all := snapshotOf(objecttest.WithSpec(api.KindGateway, "a/foreign", &gw.GatewaySpec{}), objecttest.WithSpec(api.KindGateway, "a/own", &gw.GatewaySpec{}))
	if _, found := s.Objects(all, all); len(found) != 1 || found[0].Object.Name != "own" {
		t.Errorf("got %v, want an error for own", found)
	}
}

func TestObjectsOverALimit(t *testing.T) {
	t.Parallel()
	app := snapshot.GroupKind{Group: "example.com", Kind: "App"}
	aged := func(year int, kind snapshot.GroupKind, id string) *snapshot.Object {
		return createdIn(year, objecttest.WithSpec(kind, id, nil))
	}
	pair := func(uid, file string) []*snapshot.Object {
		old := aged(2000, app, "a/old")
		old.UID = uid
		old.Source.Position.File = file
		return []*snapshot.Object{old, aged(2001, app, "a/served")}
	}
	generated := aged(2001, v3alpha1.KindMapping, "a/output")
	generated.Parent = aged(2001, app, "a/new")
	listener := func(year int, id string, port int32) *snapshot.Object {
		return createdIn(year, objecttest.WithSpec(v3alpha1.KindListener, id, &v3alpha1.ListenerSpec{Port: port}))
	}
	embedded := aged(2001, v3alpha1.KindMapping, "a/embedded")
	embedded.Parent = listener(2001, "a/granted", 7001)
	for _, c := range []struct {
		name    string
		objects []*snapshot.Object
		want    string
	}{
		{"in files, the served object stays", pair("", ""), "old"},
		{"in files with UIDs too", pair("1", "export.yaml"), "old"},
		{"in a cluster, the oldest stays", pair("1", ""), "served"},
		{"output of a rejected object", []*snapshot.Object{aged(2000, app, "a/old"), generated.Parent, generated}, "new output"},
		{"a rejected object does not count", []*snapshot.Object{listener(2000, "a/forbidden", 7002), embedded.Parent, embedded}, ""},
		{"Endpoints have no limit", []*snapshot.Object{aged(2000, snapshot.KindEndpoints, "a/x"), aged(2001, snapshot.KindEndpoints, "a/y")}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := newStage(tenancy.Enforce)
			s.grants.Tenants[0].Limits = map[string]int{"App": 1, "Listener": 1, "Endpoints": 1}
			s.WasServed = func(r snapshot.Ref) bool { return r.Name == "served" }
			all := snapshotOf(c.objects...)
			s.Objects(all, all)
			over := slices.SortedFunc(slices.Values(s.OverLimit()), func(a, b snapshot.Ref) int { return strings.Compare(a.Name, b.Name) })
			if got := describe(over, func(r snapshot.Ref) string { return r.Name }); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestClaimsToSharedPorts(t *testing.T) {
	t.Parallel()
	gateway := func(id, listener, fields string) *snapshot.Object {
		return decoded(t, "Gateway", id, "gatewayClassName: c, listeners: [{name: l, "+listener+"}], "+fields)
	}
	listener := func(id, spec string) *snapshot.Object {
		return decoded(t, "Listener", id, "securityModel: XFP, hostBinding: {namespace: {from: ALL}}, "+spec)
	}
	tcp := func(id, spec string) *snapshot.Object { return decoded(t, "TCPMapping", id, "service: db, "+spec) }
	const http = "port: 80, protocol: HTTP"
	const own = http + ", hostname: a.test"
	set := objecttest.WithSpec(api.KindListenerSet, "a/x", &gw.ListenerSetSpec{
		Listeners: []gw.ListenerEntry{{Name: "l", Port: 80, Protocol: "HTTP", Hostname: new(gw.Hostname("a.test"))}},
	})
	const addresses = "addresses: [{value: 192.0.2.1}]"
	for _, c := range []struct {
		name   string
		object *snapshot.Object
		shared []*snapshot.Object
		want   string
	}{
		{"a port of another controller is not open", gateway("a/x", own, ""), []*snapshot.Object{gateway("platform/foreign", http, "")}, "003"},
		{"a second Gateway takes all connections", gateway("a/x", own, ""),
			[]*snapshot.Object{gateway("platform/first", http, ""), gateway("platform/second", "port: 80, protocol: TCP", "")}, "003"},
		{"a second Gateway has an address", gateway("a/x", own, ""),
			[]*snapshot.Object{gateway("platform/first", http, ""), gateway("platform/second", http, addresses)}, "003"},
		{"a second Gateway has TLS", gateway("a/x", "port: 80, protocol: HTTPS, hostname: a.test", ""),
			[]*snapshot.Object{gateway("platform/first", http, ""), gateway("platform/second", "port: 80, protocol: HTTPS", "")}, ""},
		{"a ListenerSet joins a Gateway with an address", set,
			[]*snapshot.Object{gateway("platform/edge", http, addresses)}, ""},
		{"the port is granted to another tenant", gateway("a/x", "port: 7002, protocol: HTTP, hostname: a.test", ""),
			[]*snapshot.Object{gateway("platform/edge", "port: 7002, protocol: HTTP", "")}, "003"},
		{"a second Listener serves HTTP", tcp("a/x", "port: 7001"),
			[]*snapshot.Object{listener("platform/first", "port: 7001, protocol: TCP"), listener("platform/second", "port: 7001, protocolStack: [HTTP, TCP]")}, "003"},
		{"an address on a granted port", tcp("a/x", "port: 7001, address: 192.0.2.1"), []*snapshot.Object{listener("platform/first", "port: 7001, protocol: TCP")}, "003"},
		{"without a Tenant, on a TCP Listener", tcp("free/x", "port: 80, address: 192.0.2.1"), []*snapshot.Object{listener("platform/first", "port: 80, protocol: TCP")}, ""},
		{"protocol TLS", tcp("a/x", "port: 443, host: a.test"), []*snapshot.Object{listener("platform/first", "port: 443, protocol: TLS")}, ""},
		{"TLS in the stack", tcp("a/x", "port: 443, host: a.test"), []*snapshot.Object{listener("platform/first", "port: 443, protocolStack: [TLS, TCP]")}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			expectObject(t, c.object, c.want, c.shared...)
		})
	}
}
