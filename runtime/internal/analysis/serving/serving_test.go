package serving

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/chancery-gateway/chancery/runtime/internal/cluster/installation"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/proof"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

func host(id, name, more string) string {
	return objecttest.Manifest("Host", id, fmt.Sprintf("hostname: %q, requestPolicy: {insecure: {action: Route}}, %s", name, more))
}

func mapping(id, name, prefix, more string) string {
	if !strings.Contains(more, "service:") {
		more += ", service: web"
	}
	return objecttest.Manifest("Mapping", id, fmt.Sprintf("hostname: %q, prefix: %s, %s", name, prefix, strings.TrimPrefix(more, ", ")))
}

func ingressFor(id, service string, hosts ...string) string {
	var rules []string
	for _, h := range hosts {
		rules = append(rules, fmt.Sprintf("{host: %s, http: {paths: [{path: /i, pathType: Prefix, backend: {service: {name: %s, port: {number: 80}}}}]}}", h, service))
	}
	return objecttest.Manifest("Ingress", id, "ingressClassName: c, rules: ["+strings.Join(rules, ", ")+"]")
}

func httpRoute(id, hosts string, paths ...string) string {
	var rules []string
	for _, p := range paths {
		rules = append(rules, "{matches: [{path: {value: "+p+"}}], backendRefs: [{name: web, port: 80}]}")
	}
	return objecttest.Manifest("HTTPRoute", id, "parentRefs: [{name: g, namespace: default}], hostnames: ["+hosts+"], rules: ["+strings.Join(rules, ", ")+"]")
}

func brokenPolicy(id, group, kind, name string) string {
	return objecttest.Manifest("RoutePolicy", id, fmt.Sprintf("targetRefs: [{group: %s, kind: %s, name: %s}], basicAuth: {secretRef: {name: absent}}", group, kind, name))
}

const emissaryGroup, gatewayGroup = "getambassador.io", "gateway.networking.k8s.io"

var base = objecttest.Manifest("Listener", "default/l", "port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}") +
	host("a", "a.test", "") + host("b", "b.test", "") + objecttest.Manifest("Service", "web", "ports: [{port: 80}]") +
	objecttest.Manifest("IngressClass", "/c", "controller: chancery.dev/ingress-controller") + objecttest.Manifest("GatewayClass", "/c", "controllerName: chancery.dev/gateway-controller") +
	objecttest.Manifest("Gateway", "default/g", "gatewayClassName: c, listeners: [{name: http, port: 8081, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]")

func load(t testing.TB, manifests string) *snapshot.Snapshot {
	t.Helper()
	s, err := files.Load([]string{"-"}, strings.NewReader(manifests))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func config(t testing.TB) evaluate.Config {
	t.Helper()
	flags := pflag.NewFlagSet("test", pflag.ContinueOnError)
	settings.AddFlags(flags)
	s, err := settings.Load(flags)
	if err != nil {
		t.Fatal(err)
	}
	return evaluate.Config{Settings: s}
}

func compile(t *testing.T, manifests string) *translators.Result {
	t.Helper()
	r, err := evaluate.NewOffline(t.Context(), config(t), "").Evaluate(t.Context(), load(t, base+manifests), false)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func routeObjects(s *snapshot.Snapshot) (objects []*snapshot.Object) {
	for _, k := range s.Kinds() {
		if (snapshot.Ref{Kind: k.Kind}).IsRoute() {
			objects = slices.AppendSeq(objects, s.List(k))
		}
	}
	return objects
}

func TestProblems(t *testing.T) {
	tcpListener := objecttest.Manifest("Listener", "default/tcp", "port: 9000, protocol: TCP, securityModel: INSECURE, hostBinding: {namespace: {from: ALL}}")
	tenants := objecttest.Manifest("Tenant", "/one", "owner: o, namespaces: [one], paths: [{host: api.test, prefix: /one}]") + host("default/api", "api.test", "") +
		objecttest.Manifest("Service", "one/web", "selector: {a: b}, ports: [{port: 80}]")
	for name, c := range map[string]struct {
		manifests string
		// want maps the name of each route with a problem to "REASON all|some|active TEXT".
		want map[string]string
	}{
		"served": {mapping("m", "a.test", "/m/", "") + ingressFor("i", "web", "a.test") + httpRoute("h", "a.test", "/") + tcpListener +
			objecttest.Manifest("TCPMapping", "t", "port: 9000, service: 'web:80'") + objecttest.Manifest("Ingress", "empty", "ingressClassName: c, rules: [{host: a.test}]"), nil},
		"canary without weight, and shadow": {mapping("m", "a.test", "/", "") + mapping("c", "a.test", "/", "weight: 0") + mapping("s", "a.test", "/", "shadow: true"), nil},
		"wildcard route yields on one host": {mapping("m", "*", "/x/", "") + mapping("n", "a.test", "/x/", "precedence: 1"), nil},
		"external names":                    {mapping("m", "a.test", "/m/", "service: example.com") + mapping("n", "a.test", "/n/", "service: 192.0.2.1"), nil},
		"no Host": {mapping("m", "x.test", "/", "") + ofEmissary(ingressFor("i", "web", "x.test")+ingressFor("j", "web", "a.test", "y.test")) + ingressFor("k", "web", "z.test"),
			map[string]string{"m": "NotAttached all CH-LINK-001", "i": "NotAttached all CH-LINK-001", "j": "NotAttached some y.test"}},
		"TCP route without a share": {objecttest.Manifest("TCPMapping", "t", "port: 9000, weight: 0, service: 'web:80'"), map[string]string{"t": "NotAttached all CH-LINK-009"}},
		"Host only redirects":       {objecttest.Manifest("Host", "r", "hostname: r.test") + mapping("m", "r.test", "/m/", ""), map[string]string{"m": "NotAttached all redirect"}},
		"closed Host": {host("x", "x.test", "tlsSecret: {name: absent}") + mapping("m", "x.test", "/", "") + ingressFor("i", "web", "a.test", "x.test"),
			map[string]string{"m": "Closed all Host/app/x", "i": "Closed some Host/app/x"}},
		"ACME challenge on a closed Host": {host("x", "x.test", "tlsSecret: {name: absent}") + mapping("m", "x.test", "/.well-known/acme-challenge/", "rewrite: ''"), nil},
		"shadowed": {mapping("wide", "a.test", "/", "precedence: 5") + mapping("m", "a.test", "/m/", "") + ingressFor("i", "web", "a.test", "b.test"),
			map[string]string{"m": "Shadowed all Mapping/app/wide", "i": "Shadowed some Mapping/app/wide"}},
		"same match": {httpRoute("a", "a.test", "/x") + httpRoute("b", "a.test", "/x") + httpRoute("c", "a.test", "/x", "/y") + httpRoute("d", "a.test, b.test", "/x"),
			map[string]string{"b": "Shadowed all HTTPRoute/app/a", "c": "Shadowed some HTTPRoute/app/a", "d": "Shadowed some HTTPRoute/app/a"}},
		"broken RoutePolicy": {mapping("m", "a.test", "/m/", "") + brokenPolicy("pm", emissaryGroup, "Mapping", "m") +
			httpRoute("h", "a.test", "/") + brokenPolicy("ph", gatewayGroup, "HTTPRoute", "h") +
			ingressFor("i", "web", "a.test") + brokenPolicy("pi", "networking.k8s.io", "Ingress", "i") +
			objecttest.Manifest("GRPCRoute", "g", "parentRefs: [{name: g, namespace: default}], hostnames: [g.test], rules: [{backendRefs: [{name: web, port: 80}]}]") + brokenPolicy("pg", gatewayGroup, "GRPCRoute", "g"),
			map[string]string{"m": "Closed all RoutePolicy/app/pm", "h": "Closed all RoutePolicy/app/ph", "i": "Closed all absent", "g": "Closed all RoutePolicy/app/pg"}},
		"broken RoutePolicy of one Host": {mapping("m", "*", "/", "") + brokenPolicy("p", emissaryGroup, "Host", "a"), map[string]string{"m": "Closed some RoutePolicy/app/p"}},
		"broken AuthService": {objecttest.Manifest("AuthService", "default/auth", "auth_service: 'a:99999', proto: http") + mapping("m", "a.test", "/m/", "") + mapping("open", "a.test", "/o/", "bypass_auth: true"),
			map[string]string{"m": "Closed all AuthService/default/auth"}},
		"closed for a rejected route": {mapping("wide", "a.test", "/", "bypass_auth: true") + mapping("admin", "a.test", "/admin/", "service: 'web:99999'") +
			objecttest.Manifest("AuthService", "default/auth", "auth_service: 'web.app:80', proto: http"),
			map[string]string{"wide": "Closed some Mapping/app/admin", "admin": "Invalid all spec.service"}},
		"missing backend": {mapping("m", "a.test", "/m/", "service: absent") + mapping("p", "a.test", "/p/", "service: 'web:81'") + ingressFor("i", "absent", "a.test") +
			tcpListener + objecttest.Manifest("TCPMapping", "t", "port: 9000, service: 'absent:80'"),
			map[string]string{"m": "BackendNotFound active app/absent", "p": "BackendNotFound active no port 81", "i": "BackendNotFound active app/absent", "t": "BackendNotFound active app/absent"}},
		"missing port with endpoints": {mapping("m", "a.test", "/m/", "resolver: endpoint, service: 'web:81'") + mapping("n", "a.test", "/n/", "resolver: endpoint") +
			strings.Replace(ingressFor("i", "web", "a.test"), "number: 80", "number: 81", 1),
			map[string]string{"m": "BackendNotFound active no port 81", "i": "BackendNotFound active no port 81"}},
		"missing backend in Gateway API": {strings.ReplaceAll(httpRoute("h", "a.test", "/h")+httpRoute("locked", "a.test", "/l"), "name: web", "name: absent") +
			brokenPolicy("p", gatewayGroup, "HTTPRoute", "locked") + strings.Replace(httpRoute("port", "a.test", "/x", "/y"), "port: 80", "port: 81", 1) +
			strings.Replace(httpRoute("denied", "a.test", "/d"), "name: web", "name: web, namespace: other", 1),
			map[string]string{"h": "BackendNotFound all app/absent", "port": "BackendNotFound active no port 81", "locked": "Closed all RoutePolicy/app/p", "denied": "Closed all ReferenceGrant"}},
		"outside the grant": {tenants + mapping("one/m", "a.test", "/", "") + mapping("one/n", "api.test", "/one/", "service: web.app"),
			map[string]string{"m": "Invalid all CH-TENANT-001", "n": "Closed all CH-TENANT-006"}},
		"shadowed by the platform": {tenants + mapping("one/m", "api.test", "/one/x/", "") + mapping("default/p", "api.test", "/one/x/", "precedence: 9, service: web.one"),
			map[string]string{"m": "Shadowed all Mapping/default/p"}},
	} {
		t.Run(name, func(t *testing.T) {
			r := compile(t, c.manifests)
			var tracker Tracker
			tracker.Update(r, r.Diagnostics)
			for _, o := range routeObjects(r.Snapshot) {
				p, extent := tracker.Problem(o), "active"
				if p.Inactive {
					extent = "all"
				} else if strings.HasPrefix(p.Message, "some requests") {
					extent = "some"
				}
				want := append(strings.SplitN(c.want[o.Name], " ", 3), "active", "")
				if p.Reason != want[0] || extent != want[1] || !strings.Contains(p.Message, want[2]) {
					t.Errorf("%s has %+v, want %q", o.Ref, p, c.want[o.Name])
				}
				t.Log(o.Ref, p)
			}
		})
	}
}

// In a cluster, a tenant's routes use endpoints instead of the cluster IP.
func TestTenantRouteReportsAMissingPort(t *testing.T) {
	manifests := objecttest.Manifest("Tenant", "/app", "owner: o, namespaces: [app], hosts: [a.test]") + mapping("m", "a.test", "/m/", "service: 'web:81'")
	r := config(t).NewCompiler().Compile(load(t, base+manifests).Derive([]*snapshot.Object{snapshot.PodList()}, nil, nil))
	var tracker Tracker
	tracker.Update(r, r.Diagnostics)
	if p := tracker.Problem(routeObjects(r.Snapshot)[0]); p.Reason != BackendNotFound || !strings.Contains(p.Message, "no port 81") {
		t.Errorf("the Mapping has %+v", p)
	}
}

func TestMessagesHideOtherTenants(t *testing.T) {
	r := compile(t, objecttest.Manifest("Tenant", "/one", "owner: o, namespaces: [one, one-test]")+objecttest.Manifest("Tenant", "/two", "owner: o, namespaces: [two]"))
	reader, code := snapshot.Ref{Kind: "Mapping", Namespace: "one", Name: "m"}, &snapshot.Code{ID: "CH-TEST-001", Title: "Title"}
	for namespace, named := range map[string]bool{"one": true, "one-test": true, "default": true, "two": false, "app": false} {
		other := snapshot.Ref{Kind: "Mapping", Namespace: namespace, Name: "secret-name"}
		var tracker Tracker
		tracker.Update(r, []snapshot.Diagnostic{
			{Severity: snapshot.Error, Code: code, Object: other, Message: "secret-text"},
			{Severity: snapshot.Error, Code: code, Object: reader, Message: other.String() + " is older"},
		})
		for _, c := range []cause{{reason: Shadowed, by: other}, {reason: Closed, by: other}, {reason: Closed}} {
			text := tracker.describe(reader, failure{cause: c})
			if strings.Contains(text, "secret-name") != named || strings.Contains(text, "secret-text") && namespace != "one" {
				t.Errorf("for a cause in namespace %s, the message is %q", namespace, text)
			}
		}
	}
}

func TestListenerThatCannotBind(t *testing.T) {
	r := compile(t, mapping("m", "a.test", "/", ""))
	l := r.Program.Listeners[slices.IndexFunc(r.Program.Listeners, func(l *ir.Listener) bool { return l.Port == 8080 })]
	var tracker Tracker
	for _, step := range [][2]string{{"cannot bind '0.0.0.0:8080': Address already in use", RefusedByEnvoy}, {"an invalid filter", ""}} {
		tracker.Update(r, proof.Diagnostics(proof.NotAccepted, "Error adding/updating listener(s) "+l.Name+": "+step[0], "", l.Origins, r.Snapshot))
		if p := tracker.Problem(routeObjects(r.Snapshot)[0]); p.Reason != step[1] {
			t.Errorf("%s: got %+v", step[0], p)
		}
	}
}

func TestResourcesThatAWasmModuleClosed(t *testing.T) {
	compiled := compile(t, mapping("m", "a.test", "/", ""))
	for _, typeURL := range []string{ir.TypeListener, ir.TypeRouteConfig, ir.TypeCluster} {
		r := *compiled
		r.Resources = maps.Clone(r.Resources)
		r.Resources[typeURL] = ir.Replace(r.Resources[typeURL], envoy.Closed)
		var tracker Tracker
		tracker.Update(&r, nil)
		if p := tracker.Problem(routeObjects(r.Snapshot)[0]); p.Reason != Closed {
			t.Errorf("%s: got %+v", typeURL, p)
		}
	}
}

func TestUnwatchedServiceIsNotMissing(t *testing.T) {
	r := compile(t, mapping("m", "a.test", "/", "service: hidden"))
	tracker := Tracker{Watched: func(string) bool { return false }}
	tracker.Update(r, r.Diagnostics)
	if p := tracker.Problem(routeObjects(r.Snapshot)[0]); p.Reason != "" {
		t.Errorf("got %+v", p)
	}
}

func TestExplainRequest(t *testing.T) {
	r := compile(t, mapping("locked", "a.test", "/locked/", "")+brokenPolicy("p", emissaryGroup, "Mapping", "locked")+
		mapping("absent", "a.test", "/absent/", "service: absent")+mapping("empty", "a.test", "/empty/", "")+
		mapping("eds", "a.test", "/eds/", "resolver: endpoint")+mapping("ready", "a.test", "/ready/", "service: up")+mapping("lost", "lost.test", "/", "")+
		objecttest.Manifest("Service", "up", "ports: [{port: 80}]")+host("x", "x.test", "tlsSecret: {name: none}")+`---
{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: up, namespace: app, labels: {kubernetes.io/service-name: up}},
 addressType: IPv4, ports: [{port: 80}], endpoints: [{addresses: [192.0.2.1]}]}
`)
	e := NewExplainer(r)
	for url, want := range map[string]string{
		"a.test:8080/locked/": "status 503 because of RoutePolicy/app/p: spec.basicAuth", "a.test:8080/absent/": "Service app/absent is not in the input",
		"a.test:8080/empty/": "Service app/web has no ready endpoints", "a.test:8080/eds/": "Service app/web has no ready endpoints", "a.test:8080/ready/": "",
		"lost.test:8080/": "Mapping/app/lost: no request is served", "x.test:8080/": "because of Host/app/x",
	} {
		request, err := simulator.ParseRequest("GET", "http://"+url, []string{"host: " + url[:strings.Index(url, ":")]})
		if err != nil {
			t.Fatal(err)
		}
		trace := simulator.Simulate(r.Effective(), request)
		if got := strings.Join(e.Request(&trace), "\n"); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", url, got, want)
		}
	}
	for _, o := range routeObjects(r.Snapshot) {
		if got := e.Object(o); len(got) != rank(o.Name != "ready") {
			t.Errorf("%s has the problems %q", o.Ref, got)
		}
	}
}

// ofEmissary gives Ingresses a class whose rules need a Host.
func ofEmissary(ingresses string) string {
	return objecttest.Manifest("IngressClass", "emissary", "controller: getambassador.io/ingress-controller") +
		strings.ReplaceAll(ingresses, "ingressClassName: c,", "ingressClassName: emissary,")
}

func explain(t *testing.T, r *translators.Result, url string, headers ...string) string {
	t.Helper()
	request, err := simulator.ParseRequest("GET", url, headers)
	if err != nil {
		t.Fatal(err)
	}
	trace := simulator.Simulate(r.Effective(), request)
	return strings.Join(NewExplainer(r).Request(&trace), "\n")
}

func TestNotFoundListsOnlyRoutesForThePath(t *testing.T) {
	r := compile(t, mapping("m", "x.test", "/m/", "")+mapping("re", "x.test", "'/r[0-9]+'", "prefix_regex: true")+ofEmissary(ingressFor("i", "web", "x.test"))+
		ingressFor("k", "web", "z.test")+
		strings.Replace(httpRoute("h", "x.test", "/h"), "name: g,", "name: absent,", 1))
	for path, want := range map[string]string{"/m/x?q": "Mapping/app/m", "/r12": "Mapping/app/re", "/i/x": "Ingress/app/i", "/h": "HTTPRoute/app/h", "/rx": "", "/": ""} {
		got := explain(t, r, "http://x.test"+path)
		if name, _, _ := strings.Cut(got, ":"); name != want || strings.Contains(got, "\n") {
			t.Errorf("%s: got %q, want only %q", path, got, want)
		}
	}
}

func TestNotFoundNamesTheListenerThatServes(t *testing.T) {
	r := compile(t, mapping("m", "a.test", "/m/", "service: example.com")+
		objecttest.Manifest("Gateway", "default/edge", "gatewayClassName: c, listeners: [{name: http, port: 80, protocol: HTTP}]"))
	got := explain(t, r, "http://a.test/m/")
	if !strings.Contains(got, "to Mapping/app/m; to trace that, use http://a.test:8080/m/ -H 'host: a.test'") {
		t.Errorf("got %q", got)
	}
	t.Log(got)
	for _, url := range []string{"http://a.test/other", "http://a.test:8081/m/", "http://a.test:8080/m/"} {
		if got := explain(t, r, url, "host: a.test"); got != "" {
			t.Errorf("%s: got %q", url, got)
		}
	}
}

func TestRouteNamesAPolicyOfAnotherInstallation(t *testing.T) {
	annotated := func(text, annotation string) string {
		return strings.Replace(text, "metadata: {", "metadata: {annotations: {"+annotation+"}, ", 1)
	}
	route := base + annotated(mapping("m", "a.test", "/", ""), "chancery.dev/route-policies: p")
	policy := annotated(objecttest.Manifest("RoutePolicy", "p", "timeouts: {request: 5s}"), installation.Annotation+": blue")
	without, compiler := load(t, route), config(t).NewCompiler()
	ignored := without.Derive(nil, nil, installation.Scope{IgnoreOthers: true}.Select(load(t, policy)).Findings())
	for i, s := range []*snapshot.Snapshot{without, ignored, without} {
		want := "RoutePolicy/app/p " + []string{"does not exist", "belongs to another installation"}[i%2]
		if got := explain(t, compiler.Compile(s), "http://a.test/"); !strings.Contains(got, want) {
			t.Errorf("step %d: got %q, want %q", i, got, want)
		}
	}
}

// A new leader must derive the statuses that the previous one wrote.
func TestUpdatesEqualAFreshTracker(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	compiler, s, reasons := config(t).NewCompiler(), load(t, base), map[string]bool{}
	var tracker Tracker
	for step := range 300 {
		name := fmt.Sprint("r", random.IntN(8))
		text := pick(
			mapping(name, pick("*", "a.test", "b.test", "x.test"), pick("/", "/a", "/A/", "/a/b", "/i"), pick("", "precedence: 1", "weight: 30", "method: GET", "case_sensitive: false")),
			httpRoute(name, pick("a.test", "a.test, b.test", "'*.test'"), pick("/", "/a"), pick("/a/b", "/b")),
			ingressFor(name, "web", pick("a.test", "x.test"), "b.test"),
			pick(brokenPolicy("p", emissaryGroup, "Mapping", name), brokenPolicy("p", emissaryGroup, "Host", "a"), host("x", "x.test", pick("", "tlsSecret: {name: none}"))))
		changed := load(t, text)
		o := slices.Collect(changed.List(changed.Kinds()[0]))[0]
		if random.IntN(4) == 0 {
			s = s.Derive(nil, []snapshot.Ref{o.Ref}, nil)
		} else {
			s = s.Derive([]*snapshot.Object{o}, nil, nil)
		}
		r := compiler.Compile(s)
		var fresh Tracker
		fresh.Update(r, r.Diagnostics)
		tracker.Update(r, r.Diagnostics)
		for _, o := range routeObjects(s) {
			got, want := tracker.Problem(o), fresh.Problem(o)
			if reasons[want.Reason] = true; got != want {
				t.Fatalf("step %d: %s has %+v, want %+v", step, o.Ref, got, want)
			}
		}
		if len(tracker.tables.routes) != len(fresh.tables.routes) || len(tracker.tables.objects) != len(fresh.tables.objects) {
			t.Fatalf("step %d: the tracker keeps routes that are gone", step)
		}
	}
	if !reasons[Shadowed] || !reasons[Closed] || !reasons[NotAttached] || !reasons[""] {
		t.Errorf("the steps reached only the reasons %v", reasons)
	}
}

func manyRoutes(t testing.TB, hosts, routes int) (before, after *translators.Result) {
	var text strings.Builder
	for i := range hosts {
		text.WriteString(host(fmt.Sprint("h", i), fmt.Sprintf("h%d.test", i), ""))
	}
	for i := range routes {
		text.WriteString(mapping(fmt.Sprint("m", i), fmt.Sprintf("h%d.test", i%hosts), fmt.Sprintf("/%05d/", i), ""))
	}
	compiler, s := config(t).NewCompiler(), load(t, base+text.String())
	before = compiler.Compile(s)
	return before, compiler.Compile(s.Derive(routeObjects(load(t, mapping("m0", "h0.test", "/edited/", ""))), nil, nil))
}

func TestUpdatesKeepNoEarlierReads(t *testing.T) {
	before, after := manyRoutes(t, 1, 2)
	var tracker Tracker
	readsAfter := func(edits int) int {
		for range edits {
			tracker.Update(before, nil)
			tracker.Update(after, nil)
		}
		return len(tracker.Reads())
	}
	if early, late := readsAfter(2), readsAfter(20); early == 0 || late != early {
		t.Errorf("the tracker holds %d reads after 2 edits, and %d after 20 more", early, late)
	}
}

func TestEditEvaluatesOnlyItsRoutes(t *testing.T) {
	for _, hosts := range []int{1, 100} {
		before, after := manyRoutes(t, hosts, 500)
		var tracker Tracker
		tracker.Update(before, nil)
		tracker.tables.evaluated = 0
		tracker.Update(after, nil)
		if n := tracker.tables.evaluated; n != 1 {
			t.Errorf("with %d hosts, an edit of one Mapping evaluates %d routes", hosts, n)
		}
	}
}
