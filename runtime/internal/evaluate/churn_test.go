package evaluate

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/chancery-gateway/chancery/policies"
	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var routeKinds = []string{"HTTPRoute", "Ingress", "Mapping"}

// line returns an object as one line of YAML. id is "namespace/name", optionally followed by more metadata.
func line(kind, id, spec string) string {
	namespace, name, _ := strings.Cut(id, "/")
	version := map[string]string{"Namespace": "v1", "PolicyException": "chancery.dev/v1alpha1"}[kind]
	if version == "" {
		return strings.TrimPrefix(objecttest.Manifest(kind, id, spec), "---\n")
	}
	return fmt.Sprintf("{apiVersion: %s, kind: %s, metadata: {namespace: %q, name: %s}, spec: {%s}}\n", version, kind, namespace, name, spec)
}

func teamRoute(kind, id, host, path, service string) string {
	return line(kind, id, fmt.Sprintf(map[string]string{
		"HTTPRoute": "parentRefs: [{name: edge, namespace: default}], hostnames: [%s], rules: [{matches: [{path: {value: '%s'}}], backendRefs: [{name: %s, port: 80}]}]",
		"Ingress":   "ingressClassName: c, rules: [{host: %s, http: {paths: [{path: '%s', pathType: Prefix, backend: {service: {name: %s, port: {number: 80}}}}]}}]",
		"Mapping":   "hostname: %s, prefix: '%s', service: %s",
	}[kind], host, path, service))
}

func teamPolicy(kind, id, target, fields string) string {
	group := map[string]string{"HTTPRoute": "gateway.networking.k8s.io", "Ingress": "networking.k8s.io", "Mapping": "getambassador.io"}[kind]
	return line("RoutePolicy", id, fmt.Sprintf("targetRefs: [{group: %s, kind: %s, name: %s}], %s", group, kind, target, fields))
}

func teamException(policyID, kind, namespace, name string) string {
	return line("PolicyException", "default/"+policyID, fmt.Sprintf(
		"policy: %s, target: {kind: %s, namespace: %s, name: %s}, owner: o, reason: r, expires: '2999-01-01T00:00:00Z'", policyID, kind, namespace, name))
}

// withTLS gives an Ingress its own virtual host, with the certificate of tlsSecret.
func withTLS(route, host string) string {
	return strings.Replace(route, "ingressClassName: c,", "ingressClassName: c, tls: [{hosts: ["+host+"], secretName: s}],", 1)
}

func tlsSecret(namespace string) string {
	cert, key := testenv.Certificate{}.Issue()
	return fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: s, namespace: %s}, type: kubernetes.io/tls, stringData: {tls.crt: %q, tls.key: %q}}\n",
		namespace, cert, key)
}

const onePort = "ports: [{port: 80}]"

// sharedCluster is an evaluator with the objects of its cluster.
type sharedCluster struct {
	Evaluator
	t       testing.TB
	config  Config
	objects *snapshot.Snapshot
	counts  *policies.Counts
}

func defaultSettings(t testing.TB) *settings.Settings {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	settings.AddFlags(flags)
	s, err := settings.Load(flags)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func newEmptyCluster(t testing.TB, s *settings.Settings, withoutHistory bool) *sharedCluster {
	c := &sharedCluster{t: t, objects: snapshot.Empty().Derive([]*snapshot.Object{snapshot.PodList()}, nil, nil)}
	c.config = Config{Settings: s, Point: policy.PointCompile, Shared: &Shared{}, Admitting: func(a *policies.Admitter) { c.counts = a.Counts() }}
	c.Compiler, c.Fallback = c.config.NewCompiler(), resume(FallbackOptions{Shared: c.config.Shared, DryRun: withoutHistory})
	return c
}

func newSharedCluster(t testing.TB, withoutHistory bool) *sharedCluster {
	c := newEmptyCluster(t, defaultSettings(t), withoutHistory)
	c.put(line("GatewayClass", "/c", "controllerName: chancery.dev/gateway-controller") +
		line("Gateway", "default/edge", "gatewayClassName: c, listeners: [{name: http, port: 8081, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]") +
		line("IngressClass", "/c", "controller: chancery.dev/ingress-controller") +
		line("Listener", "default/l", "port: 8080, protocol: HTTP, securityModel: INSECURE, hostBinding: {namespace: {from: ALL}}") +
		line("Host", "default/h", "hostname: '*', requestPolicy: {insecure: {action: Route}}"))
	return c
}

func (c *sharedCluster) put(lines string) {
	var objects []*snapshot.Object
	for text := range strings.Lines(lines) {
		objects = append(objects, objecttest.Decode(c.t, "---\n"+text))
	}
	c.objects = c.objects.Derive(objects, nil, nil)
}

func (c *sharedCluster) evaluate() *translators.Result {
	r, err := c.Evaluate(c.t.Context(), c.objects)
	if err != nil {
		c.t.Fatal(err)
	}
	c.objects.Forget()
	return r
}

// addTeams adds Tenants with twenty applications each, and a guardrail that denies the route team0/r19.
func (c *sharedCluster) addTeams(kind string, teams int, onDeny string) {
	c.put(policyLine("paths", "route", "onDeny: "+onDeny, `deny contains "no" if contains(json.marshal(input.route.match), "/forbidden")`))
	for n := range teams {
		team := fmt.Sprint("team", n)
		lines := line("Namespace", "/"+team, "") + line("Tenant", "/"+team,
			fmt.Sprintf("owner: o, namespaces: [%s, %[1]s-next], namespaceSelector: {team: %[1]s}, hosts: ['*.%[1]s.test']", team))
		var pods []*snapshot.Object
		for i := range 20 {
			name, address := fmt.Sprint("r", i), netip.AddrFrom4([4]byte{10, 1, byte(n), byte(i)})
			lines += line("Service", team+"/"+name, onePort) + teamRoute(kind, team+"/"+name, name+"."+team+".test", "/api", name)
			lines += fmt.Sprintf("{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: %s, namespace: %s, labels: {kubernetes.io/service-name: %[1]s}}, "+
				"addressType: IPv4, ports: [{port: 80}], endpoints: [{addresses: [%[3]s]}]}\n", name, team, address)
			pods = append(pods, snapshot.PodAddress(team, address))
			if i%10 == 0 {
				lines += teamPolicy(kind, team+"/"+name, name, "ipDeny: [198.18.0.1]")
			}
		}
		c.put(lines)
		c.objects = c.objects.Derive(pods, nil, nil)
	}
	c.evaluate()
	c.put(teamRoute(kind, "team0/r19", "r19.team0.test", "/forbidden", "missing"))
	if r := c.evaluate(); len(c.Fallback.rejections) != 1 {
		c.t.Fatalf("want one rejection: %v", r.Diagnostics)
	}
}

func TestEventsCostOnlyWhatTheyChange(t *testing.T) {
	t.Parallel()
	for _, kind := range routeKinds {
		for _, onDeny := range []string{"remove", "keepLastGood"} {
			t.Run(kind+" "+onDeny, func(t *testing.T) {
				c := newSharedCluster(t, false)
				c.put(policyLine("all", "admission", "match: {kinds: ["+kind+"]}", `warn contains "old" if input.namespace.labels.old`))
				c.addTeams(kind, 3, onDeny)
				const labeled = "team1/r0, labels: {version: v2}"
				for _, step := range []struct {
					event, lines string
					// translated is a limit. It includes the global configuration of front ends, and attached RoutePolicies.
					translated     int
					evaluated      int64
					retried, emits bool
				}{
					{event: "an unrelated namespace", lines: line("Namespace", "/other", "")},
					{event: "a namespace that a Tenant lists", lines: line("Namespace", "/team1-next", "")},
					{event: "a team's namespace labels", lines: line("Namespace", "/team1, labels: {a: b}", ""), evaluated: 40},
					{event: "an unused Service", lines: line("Service", "team1/unused", onePort)},
					{event: "an unused Service next to the denied route", lines: line("Service", "team0/unused", onePort)},
					{event: "a Service's labels", lines: line("Service", labeled, onePort), translated: 1},
					{event: "a route's labels", lines: teamRoute(kind, labeled, "r0.team1.test", "/api", "r0"), translated: 4, evaluated: 2},
					{event: "a path", lines: teamRoute(kind, "team1/r1", "r1.team1.test", "/v2", "r1"), translated: 3, evaluated: 2, emits: true},
					{event: "another team's RoutePolicy", lines: teamPolicy(kind, "team1/r0", "r0", "ipDeny: [198.18.0.2]"), translated: 1, evaluated: 1, emits: true},
					{event: "a PolicyException", lines: teamException("paths", kind, "team2", "r1"), retried: true},
					{event: "the denied route's Service", lines: line("Service", "team0/missing", onePort), retried: true},
				} {
					evaluations := func() int64 { return c.counts.Evaluated.Load() + c.counts.Routes.Load() }
					rounds, before := c.Rounds, evaluations()
					c.put(step.lines)
					r := c.evaluate()
					evaluated, retried := evaluations()-before, c.Rounds > rounds+1
					if retried {
						evaluated = max(0, evaluated-5) // Both policies may evaluate the denied version and its fallback.
					}
					emits := r.Counts.Emitted > 0
					if r.Counts.Lowered > step.translated || evaluated != step.evaluated || retried != step.retried || emits != step.emits {
						t.Errorf("%s: %d evaluations, %d rounds, %+v", step.event, evaluated, c.Rounds-rounds, r.Counts)
					}
				}
			})
		}
	}
}

func TestDeniedRouteReturnsWhenItsDependencyChanges(t *testing.T) {
	t.Parallel()
	const unguarded = `not contains(json.marshal(input.route), "192.0.2.")`
	const denyIf, guard = `deny contains "no" if { input.origin.name == "x"; %s }`, "ipAllow: [192.0.2.0/24]"
	gate, labeled := line("Service", "b/gate", onePort), line("Namespace", "/a, labels: {zone: internal}", "")
	byZone := line("RoutePolicy", "default/zone", "targetSelectors: [{namespaceSelector: {matchLabels: {zone: internal}}}], "+guard)
	tenant := line("Tenant", "/t", "owner: o, hosts: [a.test], namespaces: [a, b]")
	ownPolicy := line("Policy", "a/own", fmt.Sprintf("rego: %q", "package chancery.tenants.t.own\n"+
		fmt.Sprintf(denyIf, `input.route.hosts; not data.chancery.index.services["b/gate"]`)))
	for name, c := range map[string]struct{ condition, before, fix string }{
		"a missing Service in the index": {`not data.chancery.index.services["b/gate"]`, "", gate},
		"a tenant's policy":              {"input.route.timeout_ms == 1", tenant + ownPolicy, gate},
		"the inventory":                  {"not data.inventory.namespace.b", "", gate},
		"another namespace's route":      {`not data.chancery.index.host_claims["b.test"]`, "", teamRoute("Ingress", "b/other", "b.test", "/", "web")},
		"its namespace":                  {"count(input.namespace.labels) == 0", "", labeled},
		"its tenant":                     {`input.tenant.name == ""`, line("Tenant", "/t", "owner: o, hosts: [t.test], namespaceSelector: {zone: internal}"), labeled},
		"its RoutePolicy":                {unguarded, "", teamPolicy("Mapping", "a/g", "x", guard)},
		"a RoutePolicy of the platform":  {unguarded, labeled, byZone},
		"a selected namespace":           {unguarded, byZone, labeled},
		"the target of an ExternalName": {"input.route.backends[_].external", line("Service", "a/web", "type: ExternalName, externalName: gate.b.svc.cluster.local") +
			line("Service", "b/gate", "type: ExternalName, externalName: example.com"), gate},
		"an unusable standby": {"count(input.route.backends) < 2", teamPolicy("Mapping", "a/g", "x", "backend: {standby: {name: spare, port: 80}}") +
			line("Service", "a/spare", "ports: [{port: 81}]"), line("Service", "a/spare", onePort)},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := newSharedCluster(t, false)
			cluster.put(line("Namespace", "/a", "") + line("Service", "a/web", onePort) + teamRoute("Mapping", "a/x", "a.test", "/x", "web"))
			cluster.put(c.before + policyLine("p", "route", "", fmt.Sprintf(denyIf, c.condition)))
			if r := cluster.evaluate(); len(*cluster.Fallback.substitutions.Load()) != 1 {
				t.Fatalf("the route is not dropped: %v", r.Diagnostics)
			}
			rounds := cluster.Rounds
			cluster.put(line("Service", "a/unused", onePort))
			cluster.evaluate()
			if cluster.Rounds != rounds+1 {
				t.Error("an unused Service caused a retry")
			}
			cluster.put(c.fix)
			if r := cluster.evaluate(); len(cluster.Fallback.rejections) != 0 {
				t.Errorf("the route is still rejected: %v", r.Diagnostics)
			}
		})
	}
}

// outcomeOf lists the resources, statuses and diagnostics.
func outcomeOf(r *translators.Result) (lines []string) {
	for _, typeURL := range slices.Sorted(maps.Keys(r.Resources)) {
		for _, resource := range r.Resources[typeURL] {
			lines = append(lines, resource.Name+" "+resource.Version)
		}
	}
	for _, s := range r.Statuses {
		lines = append(lines, fmt.Sprint(*s))
	}
	for _, d := range r.Diagnostics {
		lines = append(lines, fmt.Sprint(d.Severity, " ", d.Code.ID, " ", d.Object, " ", d.Message))
	}
	for route := range ir.AllRoutes(r.Program.RouteConfigs) {
		lines = append(lines, fmt.Sprint("route ", route.Name, route.Origins, route.Policies, route.Forward != nil))
	}
	return lines
}

// readingPolicies read Namespaces, Tenants, Services, host names and labels in each way that a policy can.
func readingPolicies(onDeny string) string {
	onDeny = "onDeny: " + onDeny
	const routes = "match: {kinds: [HTTPRoute, Ingress, Mapping]}, "
	return policyLine("scope", "route", onDeny, `deny contains "frozen" if { contains(json.marshal(input.namespace), "frozen"); input.origin.name == "x" }`) +
		policyLine("selected", "route", "match: {namespaceSelector: {matchLabels: {stage: prod}}}, "+onDeny, `deny contains "open" if not contains(json.marshal(input.route), "192.0.2.")`) +
		policyLine("lookup", "route", onDeny, `deny contains "gate" if { input.origin.labels.version == "v2"; not data.chancery.index.services["c/gate"] }`) +
		policyLine("external", "route", onDeny, `deny contains "external" if input.route.backends[_].external`) +
		policyLine("names", "route", onDeny, `deny contains host if { some host in input.route.hosts; startswith(host, "admin."); input.origin.name != "x" }`) +
		policyLine("neighbor", "admission", routes+onDeny, `deny contains "neighbor" if { input.object.metadata.name == "z"; data.chancery.index.namespaces.c.labels.stage == "frozen" }`) +
		policyLine("guards", "admission", "match: {kinds: [RoutePolicy]}, "+onDeny, `deny contains "guard" if data.chancery.index.services["c/gate"].labels.version == "v2"`) +
		policyLine("echo", "admission", routes+onDeny, `warn contains json.marshal([input.namespace, input.tenant]) if true`)
}

func randomEvent(rng *rand.Rand, kind string) string {
	pick := func(values ...string) string { return values[rng.IntN(len(values))] }
	team, name := pick("a", "a", "b"), pick("x", "x", "z")
	labels := pick("", ", labels: {version: v1}", ", labels: {version: v2}")
	namespace := line("Namespace", "/"+pick(team, "c")+", labels: {stage: "+pick("dev", "prod", "frozen")+pick("", ", team: a")+"}", "")
	service := line("Service", pick(team+"/web", team+"/alias", "c/gate")+labels, pick(onePort, onePort, "type: ExternalName, externalName: example.com, "+onePort))
	backend := pick("web", "web", "alias")
	if kind == "Mapping" {
		backend = pick(backend, backend, "gate.c", "web, priority: urgent")
	}
	wildcard := teamRoute(kind, "default/"+pick("wide", "wider"), pick("'*.a.test'", "'*.b.test'"), pick("/", "/wide"), "web")
	host := pick("", "admin.") + team + ".test"
	route := withTLS(teamRoute(kind, team+"/"+name+labels, host, "/"+name+pick("", "", "", "/v2", "//"), backend), host)
	return pick(namespace, namespace, namespace, service, service, service, route, route, route, route, wildcard,
		line("Tenant", "/"+team, "owner: o, hosts: ["+team+".test, admin."+team+".test], namespaces: ["+team+"]"+pick("", ", namespaceSelector: {team: "+team+"}", ", backends: [example.com, 'c/*']")),
		teamException(pick("scope", "selected", "lookup"), kind, team, name),
		teamPolicy(kind, team+"/guard", name, "ipAllow: ["+pick("192.0.2.0/24", "192.0.2.0/24", "198.18.0.0/24")+"]"),
		line("RoutePolicy", team+"/versions", "targetSelectors: [{matchLabels: {version: v1}}], ipAllow: [192.0.2.0/25]"))
}

// The reference has a new compiler for each step, and retries every rejected version.
//
//test:norace
func TestEventsEqualAFreshCompile(t *testing.T) {
	t.Parallel()
	for seed := range uint64(testenv.Effort(6, 6, 24)) {
		kind, withoutHistory := routeKinds[seed%3], seed%2 == 0
		t.Run(fmt.Sprint(kind, " ", seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 1))
			warm, fresh := newSharedCluster(t, withoutHistory), newSharedCluster(t, withoutHistory)
			warm.put(readingPolicies([]string{"keepLastGood", "remove"}[seed/3%2]) + teamRoute(kind, "a/root", "a.test", "/", "web"))
			warm.put(tlsSecret("a") + tlsSecret("b") + line("Service", "default/web", onePort) + teamRoute(kind, "default/wide", "'*.a.test'", "/", "web"))
			for range 30 {
				warm.put(randomEvent(rng, kind))
			}
			skipped, retried := 0, 0
			for step := range testenv.Effort(30, 40, 200) {
				event := randomEvent(rng, kind)
				if rng.IntN(6) == 0 {
					warm.objects = warm.objects.Derive(nil, []snapshot.Ref{objecttest.Decode(t, "---\n"+event).Ref}, nil)
					event = "delete " + event
				} else {
					warm.put(event)
				}
				if withoutHistory {
					fresh = newSharedCluster(t, true)
				}
				fresh.Compiler, fresh.objects = fresh.config.NewCompiler(), warm.objects
				fresh.Fallback.Reopen()
				rounds, hadSubstitutions := warm.Rounds, len(*warm.Fallback.substitutions.Load()) > 0
				got, want := outcomeOf(warm.evaluate()), outcomeOf(fresh.evaluate())
				if !slices.Equal(got, want) {
					t.Fatalf("step %d: %sonly incremental: %q\nonly fresh: %q", step, event, linesNotIn(want, got), linesNotIn(got, want))
				}
				if hadSubstitutions && warm.Rounds == rounds+1 {
					skipped++
				} else if hadSubstitutions {
					retried++
				}
			}
			if skipped == 0 || retried == 0 {
				t.Errorf("%d steps skipped a retry and %d had one; the test needs both", skipped, retried)
			}
		})
	}
}

// A retry is due once the admission stage has no version to retain, even if the next event is unrelated.
func TestDroppingARetainedVersionCausesOneRetry(t *testing.T) {
	t.Parallel()
	route := func(name string) string {
		return teamRoute("Mapping", "a/"+name+", labels: {version: v1}", "a.test", "/"+name, "web")
	}
	guard := func(allowed string) string {
		return line("RoutePolicy", "a/guard", "targetSelectors: [{matchLabels: {version: v1}}], ipAllow: ["+allowed+"]")
	}
	keep := func(kind string) string {
		return policyLine("keep", "admission", "match: {kinds: ["+kind+"]}, onDeny: keepLastGood", `deny contains "kept" if true`)
	}
	remove := policyLine("remove", "route", "", `deny contains "removed" if { input.origin.name == "x"; input.route.backends[_] }`)
	for name, change := range map[string]string{
		"a guardrail denies the retained route":         keep("Mapping") + remove,
		"a withdrawn RoutePolicy closes a denied route": keep("RoutePolicy") + remove + guard("192.0.2.0/25"),
	} {
		t.Run(name, func(t *testing.T) {
			c := newSharedCluster(t, false)
			c.put(line("Service", "a/web", onePort) + route("x") + route("z") + guard("192.0.2.0/24"))
			c.evaluate()
			c.put(change)
			c.evaluate()
			c.put(line("Namespace", "/other", ""))
			got, rounds := outcomeOf(c.evaluate()), c.Rounds
			c.put(line("Namespace", "/another", ""))
			c.evaluate()
			if c.Rounds != rounds+1 {
				t.Error("a second unrelated event caused a retry")
			}
			c.Fallback.Reopen()
			if want := outcomeOf(c.evaluate()); !slices.Equal(got, want) {
				t.Errorf("only before a full retry: %q\nonly after it: %q", linesNotIn(want, got), linesNotIn(got, want))
			}
		})
	}
}

func linesNotIn(known, lines []string) []string {
	return slices.DeleteFunc(slices.Clone(lines), func(l string) bool { return slices.Contains(known, l) })
}

// BenchmarkEvents measures the evaluator among 3,000 applications, one of which is denied.
func BenchmarkEvents(b *testing.B) {
	for _, kind := range routeKinds {
		b.Run(kind, func(b *testing.B) {
			c, n := newSharedCluster(b, false), 0
			c.addTeams(kind, 150, "remove")
			for _, event := range [][2]string{
				{"namespace", line("Namespace", "/other#", "")},
				{"preview", line("Namespace", "/preview#, labels: {team: team1}", "")},
				{"service", line("Service", "team1/unused#", onePort)},
				{"labels", teamRoute(kind, "team1/r1, labels: {version: v#}", "r1.team1.test", "/api", "r1")},
				{"path", teamRoute(kind, "team1/r2", "r2.team1.test", "/v#", "r2")},
				{"host", teamRoute(kind, "team1/new#", "new#.team1.test", "/api", "r3")},
				{"exception", teamException("paths", kind, "team2", "r#")},
			} {
				b.Run(event[0], func(b *testing.B) {
					b.ReportAllocs()
					for b.Loop() {
						n++
						c.put(strings.ReplaceAll(event[1], "#", fmt.Sprint(n)))
						c.evaluate()
					}
				})
			}
		})
	}
}
