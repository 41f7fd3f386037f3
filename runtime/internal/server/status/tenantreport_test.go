package status

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/teamview"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/tenantreport"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
)

// teams is an installation in the namespace default.
type teams struct {
	*observer
	admitter *policies.Admitter
	builder  teamview.Builder
}

func newTeams(t *testing.T) *teams {
	c := &teams{observer: newObserver(t, platform...)}
	s := &settings.Settings{AmbassadorID: "default", Namespace: "default", Tenancy: "enforce", AdoptGatewayClasses: "adopted"}
	c.evaluator.Compiler = evaluate.Config{Settings: s, Point: "compile", Admitting: func(a *policies.Admitter) { c.admitter = a }}.NewCompiler()
	return c
}

func (c *teams) putManifest(text string) {
	c.snapshot = c.snapshot.Derive([]*snapshot.Object{objecttest.Decode(c.t, text)}, nil, nil)
}

func teamNamespace(name string) string {
	return fmt.Sprintf("{apiVersion: v1, kind: Namespace, metadata: {name: %s, labels: {team: %[1]s}}}", name)
}

func (c *teams) addTeam(name, grants string) {
	c.putManifest(teamNamespace(name))
	c.put(fmt.Sprintf("Tenant /%s owner: o, namespaces: [%[1]s], hosts: [%[1]s.example.com], %s", name, grants), "Service "+name+"/web ports: [{port: 80}]")
}

func application(team, name, path string) string {
	return fmt.Sprintf("HTTPRoute %s/%s parentRefs: [{name: g, namespace: default}], hostnames: [%[1]s.example.com], "+
		"rules: [{matches: [{path: {value: %[3]q}}], backendRefs: [{name: web, port: 80}]}]", team, name, path)
}

func forAllTeams(name, fields string) string {
	return "RoutePolicy default/" + name + " targetSelectors: [{namespaceSelector: {}}], " + fields
}

func (c *teams) observe() Observation {
	o := c.observer.observe()
	o.Policies = c.admitter.Set()
	o.Exceptions = c.admitter.Exceptions()
	return o
}

func (c *teams) reports() map[string]tenantreport.Report {
	o := c.observe()
	all := tenantreport.Build(o.Snapshot, o.grants(), tenantreport.Installation{Namespace: "default"}, "default")
	addresses, _ := newDeriver().gatewayAddresses(&o)
	c.builder.Complete(all, teamview.Input{ID: "default", Result: o.Result, Policies: o.Policies, Addresses: addresses,
		Findings: o.Findings, Exceptions: o.Exceptions})
	return all
}

func inheritedLines(r tenantreport.Report) (lines []string) {
	for _, s := range r.Inherited {
		lines = append(lines, strings.TrimSpace(s.From+" "+s.Field+" "+s.Value))
	}
	return lines
}

func expectLines(t *testing.T, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("got:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// Each name or value with "marker", "198.51.100" or "424242" must stay out of the report of shop.
func TestTenantReportHasNothingOfOtherTeamsAndNoSecretValues(t *testing.T) {
	t.Parallel()
	c := newTeams(t)
	c.addTeam("shop", "ports: [5432, 8090], paths: [{host: api.example.com, prefix: /shop}]")
	c.addTeam("marker", "ports: [6379]")
	c.putManifest(`{apiVersion: v1, kind: Secret, metadata: {name: marker, namespace: default},
 stringData: {htpasswd: "marker:{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g=", header-value: marker}}`)
	c.putManifest(`{apiVersion: v1, kind: ConfigMap, metadata: {name: client, namespace: default},
 data: {client.yaml: "trustedProxies: [198.51.100.0/24]\nclientAddressHeader: x-marker\nidleTimeout: 424242s"}}`)
	c.putManifest(`{apiVersion: v1, kind: ConfigMap, metadata: {name: chancery-defaults, namespace: default},
 data: {defaults.yaml: "serverName: marker\nbackends: {maxRequests: 700}"}}`)
	const open = ", " + allNamespaces + "}"
	const deny = `rego: "package chancery.%s\ndeny contains \"marker\" if input.origin.name == \"marker\""`
	c.put(`Gateway default/g gatewayClassName: c, infrastructure: {parametersRef: {group: "", kind: ConfigMap, name: client}}, listeners: [`+strings.Join([]string{
		"{name: wide, port: 8081, protocol: HTTP, hostname: '*.example.com'" + open,
		"{name: shared, port: 8082, protocol: HTTP, hostname: api.example.com" + open,
		"{name: db, port: 5432, protocol: TCP" + open,
		"{name: calls, port: 8089, protocol: HTTP, allowedRoutes: {namespaces: {from: All}, kinds: [{kind: GRPCRoute}]}}",
		"{name: marker-passthrough, port: 8091, protocol: TLS, tls: {mode: Passthrough}, hostname: api.example.com" + open,
		"{name: marker-host, port: 8081, protocol: HTTP, hostname: marker.example.com" + open,
		"{name: marker-port, port: 6379, protocol: TCP" + open,
		"{name: marker-invalid, port: 8083, protocol: example.com/other" + open,
		"{name: marker-selected, port: 8084, protocol: HTTP, allowedRoutes: {namespaces: {from: Selector, selector: {matchLabels: {team: marker}}}}}",
	}, ", ")+"]",
		"Gateway shop/own gatewayClassName: c, listeners: [{name: own, port: 8090, protocol: HTTP, hostname: shop.example.com}]",
		"Gateway marker/g gatewayClassName: c, listeners: [{name: all, port: 6379, protocol: HTTP"+open+"]",
		"Gateway stray/marker gatewayClassName: c, listeners: [{name: all, port: 8085, protocol: HTTP"+open+"]",
		"Gateway default/marker-same gatewayClassName: c, listeners: [{name: all, port: 8086, protocol: HTTP}]",
		"Gateway default/marker-foreign gatewayClassName: other, listeners: [{name: all, port: 8087, protocol: HTTP"+open+"]",
		"Gateway default/marker-adopted gatewayClassName: adopted, listeners: [{name: all, port: 8088, protocol: HTTP"+open+"]",
		"IngressClass /marker controller: example.com/other",
		application("shop", "web", "/"), application("marker", "web", "/marker"),
		"RoutePolicy shop/own targetSelectors: [{kinds: [HTTPRoute]}], timeouts: {idle: 9s}",
		"RoutePolicy marker/own targetSelectors: [{kinds: [HTTPRoute]}], timeouts: {idle: 424242s}",
		"RoutePolicy default/marker targetSelectors: [{tenants: [marker]}], ipAllow: [198.51.100.0/24]",
		"RoutePolicy default/addresses targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: g}], ipDeny: [198.51.100.0/24]",
		forAllTeams("login", "basicAuth: {realm: '424242', secretRef: {name: marker}}, skipAuthenticationFrom: [198.51.100.1/32]"),
		forAllTeams("defaults", "timeouts: {request: 15s}, retry: {attempts: 2}, localRateLimit: {requests: 100, unit: Minute}, "+
			"requestHeaders: {set: {x-token: marker}, fromSecret: [{name: x-key, secretRef: {name: marker}}]}, "+
			"responseHeaders: {set: {attempts: '424242'}}"),
		"Policy default/all "+fmt.Sprintf(deny, "route.a"),
		"Policy default/selected match: {kinds: [Ingress], namespaceSelector: {matchLabels: {team: shop}}}, "+fmt.Sprintf(deny, "route.b"),
		"Policy default/marker-tenant match: {tenants: [marker]}, "+fmt.Sprintf(deny, "route.c"),
		"Policy default/marker-excluded match: {excludedNamespaces: [shop]}, "+fmt.Sprintf(deny, "route.d"),
		"Policy default/marker-selected match: {namespaceSelector: {matchLabels: {team: marker}}}, "+fmt.Sprintf(deny, "route.e"),
		"Policy marker/own "+fmt.Sprintf(deny, "tenants.marker.own"))
	all := c.reports()
	markers := regexp.MustCompile(`marker|198\.51\.100|424242`)
	shop := all["shop"]
	if text := toJSON(shop); markers.MatchString(text) || !markers.MatchString(toJSON(all["marker"].View)) {
		t.Errorf("only the other team's report may have a marker: %s", text)
	}
	expectLines(t, []string{toJSON(shop.Gateways)}, `[{"name":"default/g","addresses":["192.0.2.1"],"listeners":[`+
		`{"name":"wide","port":8081,"protocol":"HTTP","hostname":"*.example.com"},`+
		`{"name":"shared","port":8082,"protocol":"HTTP","hostname":"api.example.com"},{"name":"db","port":5432,"protocol":"TCP"},`+
		`{"name":"calls","port":8089,"protocol":"HTTP","kinds":["GRPCRoute"]}]},`+
		`{"name":"shop/own","addresses":["192.0.2.1"],"listeners":[{"name":"own","port":8090,"protocol":"HTTP","hostname":"shop.example.com"}]}]`)
	expectLines(t, shop.IngressClasses, "c")
	expectLines(t, shop.Policies, "all", "selected")
	expectLines(t, inheritedLines(shop),
		"RoutePolicy/default/login basicAuth",
		"RoutePolicy/default/addresses ipDeny",
		"RoutePolicy/default/defaults localRateLimit.requests 100",
		"RoutePolicy/default/defaults localRateLimit.unit Minute",
		"ConfigMap/default/chancery-defaults circuitBreaker.maxRequests 700",
		"RoutePolicy/default/defaults retry.attempts 2",
		"RoutePolicy/default/defaults timeouts.request 15s",
		"RoutePolicy/default/defaults requestHeaders.set.x-token",
		"RoutePolicy/default/defaults responseHeaders.set.attempts",
		"RoutePolicy/default/defaults retry",
		"RoutePolicy/default/login skipAuthenticationFrom")
}

func TestTenantReportAndWarningNameOnlyGrantedGateways(t *testing.T) {
	t.Parallel()
	c := newTeams(t)
	c.addTeam("shop", "gateways: [default/internal]")
	c.addTeam("blog", "")
	lost := func(team string) string {
		return strings.Replace(application(team, "web", "/"), "name: g,", "name: typo,", 1)
	}
	c.put(lost("shop"), lost("blog"), forAllTeams("defaults", "timeouts: {request: 15s}"))
	warning := func(team string) string {
		route := snapshot.Ref{Group: gatewayGroup, Kind: "HTTPRoute", Namespace: team, Name: "web"}
		return newDeriver().refreshed(c.observe()).wanted[route].missingParents
	}
	if got := warning("shop"); !strings.Contains(got, "create it") {
		t.Errorf("without a usable Gateway, the warning is %q", got)
	}
	c.put("Gateway default/internal gatewayClassName: c, listeners: [{name: http, port: 8082, protocol: HTTP, " + allNamespaces + "}]")
	for team, want := range map[string]string{"shop": "default/internal", "blog": "default/g, default/internal"} {
		r := c.reports()[team]
		var names []string
		for _, g := range r.Gateways {
			names = append(names, g.Name)
		}
		expectLines(t, []string{strings.Join(names, ", ")}, want)
		if got := warning(team); !strings.Contains(got, "routes: "+want+")") {
			t.Errorf("the warning of %s is %q", team, got)
		}
		if hasClasses := len(r.IngressClasses) > 0; hasClasses != (team == "blog") || len(r.Inherited) > 0 {
			t.Errorf("%s has the classes %q, and inherits %v without a served route", team, r.IngressClasses, r.Inherited)
		}
	}
}

func TestWarningNamesFewGatewaysThatAcceptTheKind(t *testing.T) {
	t.Parallel()
	c := newTeams(t)
	c.addTeam("shop", "")
	c.put("Gateway default/a gatewayClassName: c, listeners: [{name: http, port: 8082, protocol: HTTP, allowedRoutes: {namespaces: {from: All}, kinds: [{kind: GRPCRoute}]}}]")
	for i, name := range []string{"b", "c", "d", "public"} {
		c.put(fmt.Sprintf("Gateway default/%s gatewayClassName: c, listeners: [{name: http, port: %d, protocol: HTTP, %s}]", name, 8083+i, allNamespaces))
	}
	c.put(strings.Replace(application("shop", "web", "/"), "name: g,", "name: pubilc,", 1))
	route := snapshot.Ref{Group: gatewayGroup, Kind: "HTTPRoute", Namespace: "shop", Name: "web"}
	got := newDeriver().refreshed(c.observe()).wanted[route].missingParents
	if !strings.Contains(got, "routes: default/public, default/b, default/c, others in the TenantReport)") {
		t.Errorf("the warning is %q", got)
	}
}

func TestInheritedSettingsFollowTheirSources(t *testing.T) {
	t.Parallel()
	c := newTeams(t)
	c.addTeam("shop", "ports: [5432]")
	c.put(application("shop", "web", "/"))
	for _, step := range []struct{ object, want string }{
		{forAllTeams("z", "backend: {connectTimeout: 1s}"), "RoutePolicy/default/z backend.connectTimeout 1s"},
		{forAllTeams("z", "backend: {connectTimeout: 2s}"), "RoutePolicy/default/z backend.connectTimeout 2s"},
		{"RoutePolicy shop/own targetSelectors: [{kinds: [HTTPRoute]}], backend: {connectTimeout: 2s}", ""},
		{forAllTeams("z", "cors: {allowOrigins: ['https://a.test']}"), "RoutePolicy/default/z cors"},
		{forAllTeams("z", "response: {status: 403}"), "RoutePolicy/default/z response"},
		{forAllTeams("z", "basicAuth: {secretRef: {name: missing}}"), ""},
		{forAllTeams("z", "timeouts: {request: 15s}"), "RoutePolicy/default/z timeouts.request 15s"},
	} {
		c.put(step.object)
		if got := strings.Join(inheritedLines(c.reports()["shop"]), "\n"); got != step.want {
			t.Errorf("after %s, got %q, want %q; %v", step.object, got, step.want, c.observe().Findings)
		}
	}

	var headers []string
	for i := range 15 {
		headers = append(headers, fmt.Sprintf("x-$%d: v", i))
	}
	for _, name := range []string{"a", "b", "c", "d"} {
		c.put(forAllTeams(name, "requestHeaders: {set: {"+strings.ReplaceAll(strings.Join(headers, ", "), "$", name)+"}}"))
	}
	c.put("Gateway default/db gatewayClassName: c, listeners: [{name: db, port: 5432, protocol: TCP, "+allNamespaces+"}]",
		"TCPRoute shop/db parentRefs: [{name: db, namespace: default}], rules: [{backendRefs: [{name: web, port: 80}]}]",
		"RoutePolicy default/db targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: db, sectionName: db}], ipAllow: [192.0.2.0/24]")
	if got := inheritedLines(c.reports()["shop"]); len(got) != 50 || got[0] != "RoutePolicy/default/db ipAllow" || !strings.HasSuffix(got[1], "15s") {
		t.Errorf("want 50 settings that start with the guard and the timeout, got %q", got)
	}
}

func TestPatternInLiteralPathGetsALastingEvent(t *testing.T) {
	t.Parallel()
	c := newTeams(t)
	c.addTeam("shop", "")
	c.put("Gateway default/old gatewayClassName: adopted, listeners: [{name: http, port: 8082, protocol: HTTP, "+allNamespaces+"}]",
		strings.Replace(application("shop", "adopted", "/a/*"), "name: g,", "name: old,", 1))
	c.put(application("shop", "star", "/a/*"), application("shop", "plain", "/a"), "Ingress shop/star ingressClassName: c, "+
		"rules: [{host: shop.example.com, http: {paths: [{path: '/i/*', pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]")
	var got []string
	for ref, outcome := range newDeriver().refreshed(c.observe()).wanted {
		if strings.Contains(outcome.ownWarnings, "/*") && needsWarning(ref, outcome) {
			got = append(got, ref.Kind+" "+ref.Name)
		}
	}
	slices.Sort(got)
	expectLines(t, got, "HTTPRoute star", "Ingress star")
}

// writeCounter counts the PATCH requests by namespace.
type writeCounter struct {
	http.RoundTripper
	mu     *sync.Mutex
	counts map[string]int
}

func (c writeCounter) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method == http.MethodPatch {
		c.mu.Lock()
		c.counts[strings.Split(r.URL.Path, "/")[5]]++
		c.mu.Unlock()
	}
	return c.RoundTripper.RoundTrip(r)
}

// take returns the counts since its last call.
func (c writeCounter) take() map[string]int {
	c.mu.Lock()
	defer c.mu.Unlock()
	defer clear(c.counts)
	return maps.Clone(c.counts)
}

func TestTenantReportWritesAmong3000Applications(t *testing.T) {
	t.Parallel()
	const teamCount, applications = 100, 30
	config := kubetest.Dedicated(t).Config() // The test counts all reports of the cluster.
	client := kubetest.NewClient(t, config)
	client.Apply(string(tenantreport.Definition))
	c := newTeams(t)
	onceEach := map[string]int{}
	for i := range teamCount {
		team := fmt.Sprint("team-", i)
		onceEach[team] = 1
		client.Apply(teamNamespace(team))
		c.addTeam(team, "")
		for j := range applications {
			c.put(application(team, fmt.Sprint("app-", j), fmt.Sprint("/", j)))
		}
	}
	writes := writeCounter{mu: &sync.Mutex{}, counts: map[string]int{}}
	config.Wrap(func(next http.RoundTripper) http.RoundTripper { return writeCounter{next, writes.mu, writes.counts} })
	w, err := New(Options{Config: config, ID: "default", Namespace: "default", PlatformNamespaces: []string{"default"}, Log: slog.New(slog.NewTextHandler(t.Output(), nil))})
	if err != nil {
		t.Fatal(err)
	}
	awaitReports := func(count int, text string) {
		t.Helper()
		testenv.Eventually(t, fmt.Sprint(count, " reports have ", text), func() bool {
			list, err := client.Resource(tenantreport.Resource).List(t.Context(), metav1.ListOptions{})
			return err == nil && strings.Count(toJSON(list.Items), text) == count
		})
	}

	t.Log("A round writes only the changed reports.")
	for _, want := range []int{teamCount, 0} {
		if err := syncReports(t.Context(), w, tenantreport.Kind, tenantreport.Resource, c.reports()); err != nil {
			t.Fatal(err)
		}
		requests := 0
		for _, n := range writes.take() {
			requests += n
		}
		if requests != want {
			t.Errorf("got %d requests, want %d", requests, want)
		}
	}
	awaitReports(teamCount, `"HTTPRoute":30`)

	t.Log("The writer's first round adds a platform's new setting.")
	c.put(forAllTeams("defaults", "timeouts: {request: 15s}"))
	c.reports()
	w.Observe(c.observe())
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { w.writeTenantReports(ctx) })
	defer running.Wait()
	defer cancel()
	awaitReports(teamCount, `"value":"15s"`)
	writes.take()

	t.Log("A path edit describes only its team's routes again.")
	before := c.builder.Described
	c.put(application("team-0", "app-0", "/edited"))
	c.reports()
	if got := c.builder.Described - before; got != applications {
		t.Errorf("%d routes were described, want %d", got, applications)
	}
	w.Observe(c.observe())

	t.Log("It writes no report. Another team's new route shows that the writer has seen it.")
	c.put(application("team-1", "new", "/new"))
	w.Observe(c.observe())
	awaitReports(1, `"HTTPRoute":31`)
	if got := writes.take(); !maps.Equal(got, map[string]int{"team-1": 1}) {
		t.Errorf("got the writes %v", got)
	}

	t.Log("A platform's edit writes each report once, although it changes several fields.")
	c.put(forAllTeams("defaults", "timeouts: {request: 20s}"), "Policy default/retries library: retries_bounded")
	w.Observe(c.observe())
	awaitReports(teamCount, `"value":"20s"`)
	awaitReports(teamCount, `"policies":["retries"]`)
	if got := writes.take(); !maps.Equal(got, onceEach) {
		t.Errorf("got the writes %v", got)
	}

	t.Log("A new address needs no observation.")
	w.setAddresses(`[{"ip":"192.0.2.7"}]`)
	awaitReports(teamCount, "192.0.2.7")
	if got := writes.take(); !maps.Equal(got, onceEach) {
		t.Errorf("got the writes %v", got)
	}
}
