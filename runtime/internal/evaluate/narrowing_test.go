package evaluate

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/losttarget"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const (
	gatewayGroup = "gateway.networking.k8s.io"
	// classesAndServices are the objects of a randomCluster that never change. All routes share the two Services.
	classesAndServices = `{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: c}, spec: {controllerName: chancery.dev/gateway-controller}}
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: c}, spec: {controller: chancery.dev/ingress-controller}}
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: default}, spec: {ports: [{port: 80}]}}
{apiVersion: v1, kind: Service, metadata: {name: api, namespace: default}, spec: {ports: [{port: 80}]}}
`
)

// randomCluster holds one manifest line for each kind and name.
type randomCluster struct {
	*rand.Rand
	objects map[string]string
}

func (c randomCluster) pick(values ...string) string { return values[c.IntN(len(values))] }

func (c randomCluster) lines() string {
	return classesAndServices + strings.Join(slices.Sorted(maps.Values(c.objects)), "")
}

// put replaces an object, and returns its manifest.
func (c randomCluster) put(apiVersion, kind, name, format string, args ...any) string {
	c.objects[kind+" "+name] = fmt.Sprintf("{apiVersion: %s, kind: %s, metadata: {name: %s, namespace: default, labels: {tier: %s}}, %s}\n",
		apiVersion, kind, name, c.pick("public", "private"), fmt.Sprintf(format, args...))
	return c.objects[kind+" "+name]
}

func (c randomCluster) editRoute() string {
	host := func() string {
		return c.pick("a.test", "a.test", "b.test", "b.test", "c.test", "c.test", "d.example", "d.example", "*.test", "*")
	}
	path := func() string { return c.pick("/", "/a", "/a/b", "/c") }
	name, service := c.pick("r0", "r1", "r2", "r3"), c.pick("web", "api")
	switch c.IntN(3) {
	case 0:
		fields := c.pick("", "rewrite: ''", "precedence: 1", "method: POST", "weight: 30", "bypass_auth: true", "regex_rewrite: {pattern: 'x+', substitution: z}")
		return c.put("getambassador.io/v3alpha1", "Mapping", name, "spec: {hostname: %q, prefix: %s, service: %s, %s}", host(), path(), service, fields)
	case 1:
		rule := func() string {
			return fmt.Sprintf("{host: %q, http: {paths: [{path: %s, pathType: Prefix, backend: {service: {name: %s, port: {number: 80}}}}]}}",
				strings.TrimSuffix(host(), "*"), path(), service)
		}
		return c.put("networking.k8s.io/v1", "Ingress", name, "spec: {ingressClassName: c, rules: [%s, %s]}", rule(), c.pick("", rule()))
	}
	hostnames := strings.Replace(fmt.Sprintf("%q", host()), `"*"`, "", 1)
	return c.put(gatewayGroup+"/v1", "HTTPRoute", name,
		"spec: {parentRefs: [{name: edge}], hostnames: [%s], rules: [{name: %s, matches: [{path: {value: %s}}], backendRefs: [{name: %s, port: 80}]}]}",
		hostnames, c.pick("main", "renamed"), path(), service)
}

func (c randomCluster) editPolicy() string {
	ref := func(group, kind, name string) string {
		return fmt.Sprintf("targetRefs: [{group: %s, kind: %s, name: %s}]", group, kind, name)
	}
	route := c.pick("r0", "r1", "r2", "r3")
	target := c.pick(ref("getambassador.io", "Mapping", route), ref("networking.k8s.io", "Ingress", route), ref(gatewayGroup, "HTTPRoute", route),
		ref(gatewayGroup, "HTTPRoute", route+", sectionName: main"), ref("getambassador.io", "Host", c.pick("h", "named")),
		ref(gatewayGroup, "Gateway", c.pick("edge", "edge, sectionName: http")), "targetSelectors: [{matchLabels: {tier: private}}]")
	const login = "basicAuth: {secretRef: {name: users}}"
	fields := c.pick("ipAllow: [192.0.2.0/24]", "ipAllow: [192.0.0.0/8]", login, login, login+", response: {status: 200, body: page}")
	return c.put("chancery.dev/v1alpha1", "RoutePolicy", c.pick("p0", "p1", "p2", "p3"), "spec: {%s, %s}", target, fields)
}

const platformKinds = 6

func (c randomCluster) editPlatform(kind int) string {
	const emissary = "getambassador.io/v3alpha1"
	switch kind {
	case 0:
		return c.put("v1", "Secret", "users", "stringData: {htpasswd: '%s:{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g='}", c.pick("ann", "bob", "eve"))
	case 1:
		return c.put(gatewayGroup+"/v1", "Gateway", "edge", "spec: {gatewayClassName: c, listeners: [{name: %s, port: 8081, protocol: HTTP, %s}]}",
			c.pick("http", "http", "renamed"), c.pick("", "hostname: '*.test'"))
	case 2:
		return c.put(emissary, "Listener", "second", "spec: {port: 8082, protocol: %s, securityModel: XFP, l7Depth: %d, hostBinding: {namespace: {from: ALL}}}",
			c.pick("HTTP", "HTTPPROXY"), c.IntN(2))
	case 3:
		return c.put(emissary, "Host", "named", "spec: {hostname: %q, requestPolicy: {insecure: {action: %s}}}", c.pick("a.test", "*.test", "e.example"), c.pick("Route", "Redirect"))
	case 4:
		return c.put(emissary, "AuthService", c.pick("auth", "more"), "spec: {auth_service: %s, failure_mode_allow: %s}", c.pick("web", "api"), c.pick("true", "false"))
	}
	return c.put(emissary, "Module", "ambassador", "spec: {config: {%s}}", c.pick("", "merge_slashes: true", "strip_matching_host_port: true", "ip_allow: [{remote: 192.0.2.0/25}]"))
}

// edit changes one object, and describes the change.
func (c randomCluster) edit() string {
	existing := c.pick(slices.Sorted(maps.Keys(c.objects))...)
	switch c.IntN(10) {
	case 0, 1:
		delete(c.objects, existing)
		return "the deletion of " + existing
	case 2:
		c.objects[existing] = strings.NewReplacer("labels: {tier: public", "labels: {tier: private", "labels: {tier: private", "labels: {tier: public").Replace(c.objects[existing])
		return "a new label on " + existing
	case 3, 4:
		return c.editPlatform(c.IntN(platformKinds))
	case 5:
		return c.editPolicy()
	}
	return c.editRoute()
}

// withCopiedRoutes returns an equal program that shares no route with any other, so that nothing counts as unchanged.
func withCopiedRoutes(p *ir.Program) *ir.Program {
	return new(ir.Rewriter[struct{}]).Routes(p, func(t *ir.RouteTable[struct{}]) {
		t.Routes = ir.Replace(t.Routes, func(r *ir.Route) *ir.Route { return new(*r) })
	})
}

func withCopiedObjects(s *snapshot.Snapshot) *snapshot.Snapshot {
	var copies []*snapshot.Object
	for _, kind := range s.Kinds() {
		for o := range s.List(kind) {
			copies = append(copies, new(*o))
		}
	}
	return snapshot.Empty().Derive(copies, nil, nil)
}

// comparers compare two results as the evaluator, the webhook and `diff --access` do.
type comparers struct{ evaluator, webhook access.Comparer }

func (c *comparers) findings(before, after *translators.Result) map[string]any {
	c.evaluator.IgnoreServerName, c.evaluator.PolicyChanges = true, true
	noTenant := func(string) string { return "" }
	warnings, _ := c.webhook.DiffWithin(before, after, noTenant, 0)
	removals, _ := access.Removed(before, after, 0, nil)
	return map[string]any{
		"widenings": c.evaluator.Compare(before.Program, after.Program),
		"warnings":  warnings,
		"removals":  removals,
		"changes":   (&access.Comparer{AllowNewRoutes: true}).Diff(before, after, noTenant).Changes,
	}
}

func lostTargets(given *snapshot.Snapshot, r *translators.Result, baseline *losttarget.Baseline) (records []string) {
	var tracker losttarget.Tracker
	tracker.Update(&losttarget.Round{Given: given, Result: r, Served: r.Intermediate.Unrestricted, Baseline: baseline,
		MayClose: func(snapshot.Ref, *access.Widening) bool { return true }})
	for _, record := range tracker.Lost().Encode() {
		records = append(records, string(record.Data))
	}
	return records
}

// TestNarrowedWorkEqualsFullWork checks the steps that skip unchanged routes: attaching policies, comparing access, and the search
// for lost targets.
//
//test:norace
func TestNarrowedWorkEqualsFullWork(t *testing.T) {
	t.Parallel()
	for seed := range testenv.Effort[uint64](2, 6, 200) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			c := randomCluster{rand.New(rand.NewPCG(seed, 7)), map[string]string{}}
			for kind := range platformKinds {
				c.editPlatform(kind)
				c.editPolicy()
			}
			for range 20 {
				c.editRoute()
			}
			checkEdits(t, c, 40, c.edit)
		})
	}
}

// TestNarrowedWorkAfterRareEdits has the edits that a few seeds do not produce.
//
//test:norace
func TestNarrowedWorkAfterRareEdits(t *testing.T) {
	t.Parallel()
	route := func(namespace, path string) string {
		return fmt.Sprintf(`{apiVersion: v1, kind: Namespace, metadata: {name: %[1]s, labels: {team: %[1]s}}}
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: r, namespace: %[1]s}, spec: {parentRefs: [{name: edge, namespace: default}], `+
			"rules: [{name: main, matches: [{path: {value: %s}}], backendRefs: [{name: web, port: 80}]}]}}\n", namespace, path)
	}
	policy := func(name, target, denied string) string {
		return fmt.Sprintf("{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: %s, namespace: default}, "+
			"spec: {targetRefs: [{group: %s}], ipDeny: [%s]}}\n", name, target, denied)
	}
	objects := "{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: edge, namespace: default}, spec: {gatewayClassName: c, listeners: [" +
		"{name: http, port: 8081, protocol: HTTP, allowedRoutes: {namespaces: {from: Selector, selector: {matchExpressions: [{key: team, operator: Exists}]}}}}]}}\n" +
		route("default", "/admin") + route("other", "/") +
		policy("route", gatewayGroup+", kind: HTTPRoute, name: r", "192.0.2.1") +
		policy("rule", gatewayGroup+", kind: HTTPRoute, name: r, sectionName: main", "192.0.2.2") +
		mappingLine("stable", "a.test", "/", "") + emissaryLine("Mapping", "canary", "hostname: a.test, prefix: /, service: api, weight: 30") +
		policy("stable", "getambassador.io, kind: Mapping, name: stable", "192.0.2.3") +
		emissaryLine("Listener", "second", "port: 8082, protocol: HTTPPROXY, securityModel: INSECURE, hostBinding: {namespace: {from: ALL}}")
	for name, edit := range map[string]struct{ from, to string }{
		"a rule loses one of two policies":     {"{name: main", "{name: renamed"},
		"a Namespace label detaches a route":   {"team: default", ""},
		"the policy of a canary group changes": {"192.0.2.3", "192.0.2.4"},
		"a Listener drops the PROXY protocol":  {"HTTPPROXY", "HTTP"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := randomCluster{objects: map[string]string{"all": objects}}
			checkEdits(t, c, 1, func() string {
				c.objects["all"] = strings.ReplaceAll(objects, edit.from, edit.to)
				return name
			})
		})
	}
}

func asJSON(value any) json.RawMessage {
	text, _ := json.Marshal(value) // The values are plain data.
	return text
}

// routeConfigsOf returns the route configurations with nil for each empty list of routes. The linker keeps an unchanged virtual host,
// so one without routes can have either value, and reflect.DeepEqual would distinguish them.
func routeConfigsOf(r *translators.Result) []*ir.RouteConfig {
	return ir.Replace(r.Program.RouteConfigs, func(config *ir.RouteConfig) *ir.RouteConfig {
		config = new(*config)
		config.VirtualHosts = ir.Replace(config.VirtualHosts, func(v *ir.VirtualHost) *ir.VirtualHost {
			if len(v.Routes) == 0 {
				v = new(*v)
				v.Routes = nil
			}
			return v
		})
		return config
	})
}

func checkEdits(t *testing.T, c randomCluster, steps int, nextEdit func() string) {
	config := Config{Settings: &settings.Settings{AmbassadorID: "default", Namespace: "default"}}
	gateway, dryRun, warm := newTestReplica(t, nil), config.NewCompiler(), &comparers{}
	gateway.evaluator.Compiler = config.NewCompiler()
	before, findings := gateway.evaluate(c.lines()), 0
	dryRun.Compile(gateway.evaluator.Fallback.last)
	for step := range steps {
		edit, baseline := nextEdit(), gateway.evaluator.Fallback.baseline()
		expectEqual := func(subject string, got, want any) {
			t.Helper()
			if !reflect.DeepEqual(got, want) {
				t.Fatalf("step %d: the %s differ after %s\ngot  %s\nwant %s\n%s", step, subject, edit, asJSON(got), asJSON(want), c.lines())
			}
		}
		after := gateway.evaluate(c.lines())
		given := gateway.evaluator.Fallback.last

		incremental, fresh := dryRun.Compile(given), config.NewCompiler().Compile(given)
		expectEqual("programs", asJSON(incremental.Program), asJSON(fresh.Program))
		expectEqual("routes", routeConfigsOf(incremental), routeConfigsOf(fresh)) // JSON omits their policies.
		expectEqual("resources", envoy.Version(incremental.Resources), envoy.Version(fresh.Resources))
		expectEqual("diagnostics", fmt.Sprint(incremental.Diagnostics), fmt.Sprint(fresh.Diagnostics))

		copied := *before
		copied.Program = withCopiedRoutes(before.Program)
		narrowed := warm.findings(before, after)
		for subject, full := range new(comparers).findings(&copied, after) {
			expectEqual(subject, narrowed[subject], full)
			findings += reflect.ValueOf(full).Len()
		}

		unshared := &losttarget.Baseline{Admitted: withCopiedObjects(baseline.Admitted), Program: withCopiedRoutes(baseline.Program), Lost: baseline.Lost}
		expectEqual("lost targets", lostTargets(given, after, baseline), lostTargets(given, after, unshared))
		expectEqual("lost targets of a dry run", lostTargets(given, incremental, baseline), lostTargets(given, incremental, unshared))
		before = after
	}
	if findings == 0 {
		t.Error("no edit changes access")
	}
}
