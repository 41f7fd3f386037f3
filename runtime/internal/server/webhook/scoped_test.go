package webhook

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/runtime/internal/server/pipeline"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// testRoute is a route of any API. Unless they are set, it has its own host and Service, and the path "/".
type testRoute struct{ kind, name, host, path, service, annotations, secret string }

var routeGroups = map[string]string{"Ingress": "networking.k8s.io/v1", "HTTPRoute": "gateway.networking.k8s.io/v1", "Mapping": "getambassador.io/v3alpha1"}

func (r testRoute) String() string {
	host, path, service := cmp.Or(r.host, r.name+".test"), cmp.Or(r.path, "/"), cmp.Or(r.service, r.name)
	kind, spec := cmp.Or(r.kind, "Ingress"), ""
	switch kind {
	case "Mapping":
		spec = fmt.Sprintf("hostname: %q, prefix: %q, service: %q", host, path, service)
	case "HTTPRoute":
		spec = fmt.Sprintf("parentRefs: [{name: g, namespace: edge}], hostnames: [%q], rules: [{matches: [{path: {value: %q}}], "+
			"backendRefs: [{name: %s, port: 80}]}]", host, path, service)
	default:
		spec = fmt.Sprintf("ingressClassName: c, rules: [{host: %q, http: {paths: [{path: %q, pathType: Prefix, "+
			"backend: {service: {name: %s, port: {number: 80}}}}]}}]", host, path, service)
		if r.secret != "" {
			spec += fmt.Sprintf(", tls: [{hosts: [%q], secretName: %s}]", host, r.secret)
		}
	}
	return fmt.Sprintf("---\n{apiVersion: %s, kind: %s, metadata: {name: %s, namespace: app, annotations: {%s}}, spec: {%s}}\n",
		routeGroups[kind], kind, r.name, r.annotations, spec)
}

const office, namesOffice = "ipAllow: [192.0.2.0/24]", "chancery.dev/route-policies: office"

func guardOf(kind, route, settings string) string {
	group, _, _ := strings.Cut(routeGroups[kind], "/")
	return objecttest.Manifest("RoutePolicy", route, fmt.Sprintf("targetRefs: [{group: %s, kind: %s, name: %s}], %s", group, kind, route, settings))
}

func regoPolicy(id, options, rego string) string {
	return objecttest.Manifest("Policy", id, fmt.Sprintf("%s rego: %q", options, "package chancery."+rego))
}

// comparedCluster reviews each edit with and without a scope, next to a gateway's evaluator.
type comparedCluster struct {
	t             *testing.T
	objects       *snapshot.Snapshot
	gateway       *evaluate.Evaluator
	scoped, whole *Trial
	created       int64
}

func newComparedCluster(t *testing.T, x translators.Extender) *comparedCluster {
	s, err := settings.FromValues(map[string]string{"namespace": "edge", "default-listeners": "true"}, "test")
	if err != nil {
		t.Fatal(err)
	}
	config := evaluate.Config{Settings: s, Point: policy.PointCompile, Shared: &evaluate.Shared{}, Extender: x}
	fallback, _ := evaluate.NewFallback(evaluate.FallbackOptions{Shared: config.Shared})
	newTrial := func() *Trial {
		return &Trial{Gateway: func() *evaluate.Shared { return config.Shared }, NewCompiler: func() pipeline.Compiler {
			dryRun := config.ForDryRun()
			dryRun.RoutePoint = policy.PointWebhook
			return dryRun.NewCompiler()
		}}
	}
	c := &comparedCluster{t: t, objects: snapshot.Empty(), scoped: newTrial(), whole: newTrial()}
	c.gateway = &evaluate.Evaluator{Compiler: config.NewCompiler(), Fallback: fallback}
	c.scoped.scopes.MinObjects = 1

	text := objecttest.Manifest("IngressClass", "/c", "controller: chancery.dev/ingress-controller") +
		objecttest.Manifest("GatewayClass", "/c", "controllerName: chancery.dev/gateway-controller") +
		objecttest.Manifest("Gateway", "edge/g", "gatewayClassName: c, listeners: [{name: http, port: 8090, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]") +
		objecttest.Manifest("Host", "edge/all", "hostname: '*', requestPolicy: {insecure: {action: Route}}")
	cert, key := testenv.Certificate{Names: []string{"*.test"}}.Issue()
	for name := range strings.FieldsSeq("a b c d e f g h i j k l old1 old2") {
		text += objecttest.Manifest("Service", name, "selector: {app: "+name+"}, ports: [{port: 80}]")
		text += fmt.Sprintf("---\n{apiVersion: v1, kind: Secret, type: kubernetes.io/tls, metadata: {name: %s, namespace: app}, "+
			"stringData: {tls.crt: %q, tls.key: %q}}\n", name, cert, key)
	}
	// The oldest objects are in every scope, so these keep the others from being so.
	for _, name := range []string{"old1", "old2"} {
		for kind := range routeGroups {
			text += testRoute{kind: kind, name: name, path: "/" + kind}.String()
		}
		text += testRoute{name: name + "-tls", service: name, secret: name}.String() + guardOf("Ingress", name, office)
	}
	c.store(text)
	return c
}

func (c *comparedCluster) decode(text string) (objects []*snapshot.Object) {
	s, err := files.Load([]string{"-"}, strings.NewReader(text))
	if err != nil || len(s.Kinds()) == 0 {
		c.t.Fatal(err, s.Findings(), text)
	}
	for _, kind := range s.Kinds() {
		for o := range s.List(kind) {
			c.created++
			o.Created = time.Unix(c.created, 0)
			if stored := c.objects.Get(kind, o.Namespace, o.Name); stored != nil {
				o.Created = stored.Created
			}
			objects = append(objects, o)
		}
	}
	return objects
}

// deleted starts the text of an object that is to be deleted.
const deleted = "# deleted\n"

func (c *comparedCluster) store(text string) {
	if objects := c.decode(text); strings.HasPrefix(text, deleted) {
		c.objects = c.objects.Derive(nil, []snapshot.Ref{objects[0].Ref}, nil)
	} else {
		c.objects = c.objects.Derive(objects, nil, nil)
	}
	r, err := c.gateway.Evaluate(c.t.Context(), c.objects)
	if err != nil {
		c.t.Fatal(err)
	}
	c.scoped.Observe(r.Snapshot)
	c.whole.Observe(r.Snapshot)
}

// review returns the outcome that both reviews have, and whether a scope has sufficed.
func (c *comparedCluster) review(text string) (outcome string, isScoped bool) {
	c.t.Helper()
	o := c.decode(text)[0]
	e := Edit{Object: o, DryRun: true, Deletion: strings.HasPrefix(text, deleted)}
	e.Update = !e.Deletion && c.objects.Get(o.GroupKind(), o.Namespace, o.Name) != nil
	describe := func(trial *Trial) string {
		out, err := trial.DecideEdit(c.t.Context(), e, func(*Outcome) bool { return true })
		if err != nil {
			c.t.Fatal(err)
		}
		// The sentence about a takeover depends on the compiler's cache.
		effects := slices.DeleteFunc(out.Effects.Sentences, func(s string) bool { return strings.Contains(s, "takes over") })
		lines := slices.Concat(out.Access, out.Stopped, out.Removed, effects, []string{fmt.Sprint("extends: ", out.Extends)})
		for _, d := range slices.Concat(out.Own, out.Caused, out.Others) {
			lines = append(lines, fmt.Sprint(d.Severity, " ", Sentence(&d)))
		}
		return strings.Join(lines, "\n")
	}
	c.scoped.whole.baseSnapshot = nil
	got, want := describe(c.scoped), describe(c.whole)
	if got != want {
		c.t.Fatalf("the scoped review of\n%sgives\n%s\nbut the whole one\n%s", text, got, want)
	}
	return want, c.scoped.whole.baseSnapshot == nil
}

// editAtRandom reviews edits, and stores half of them whatever the outcome is.
func (c *comparedCluster) editAtRandom(rng *rand.Rand, steps int) {
	pick := func(values string) string {
		list := strings.Split(values, "|")
		return list[rng.IntN(len(list))]
	}
	const names = "a|b|c|d|e|f|g|h|i|j|k|l"
	for range steps {
		r := testRoute{kind: pick("Ingress|Ingress|HTTPRoute|Mapping"), name: pick(names[:11]), host: pick("|||www.") + pick(names[:13]) + ".test",
			path: pick("/|/|/admin|/api|/forbidden"), service: pick(names), secret: pick("||||a|b"), annotations: pick("|||" + namesOffice)}
		if r.kind == "Ingress" && rng.IntN(8) == 0 {
			r.path = "/invalid?"
		}
		text := r.String()
		if rng.IntN(4) == 0 {
			text = guardOf(r.kind, r.name, pick(office+"|ipDeny: [192.0.2.1]|ipAllow: [invalid]"))
		}
		if o := c.decode(text)[0]; c.objects.Get(o.GroupKind(), o.Namespace, o.Name) != nil && rng.IntN(2) == 0 {
			text = deleted + text
		}
		c.review(text)
		if rng.IntN(2) == 0 {
			c.store(text)
		}
	}
}

func startModule(t *testing.T, binary []byte) translators.Extender {
	dir := t.TempDir()
	for name, content := range map[string][]byte{"m.wasm": binary, "m.json": []byte(`{"grant": {"limits": {"milliseconds": 60000}}}`)} {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	m, err := modules.New(modules.Options{Folder: dir, Once: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { m.Close() })
	m.Take(snapshot.Empty())
	if err := m.Settle(t.Context()); err != nil || len(m.Findings()) > 0 {
		t.Fatal(err, m.Findings())
	}
	return m
}

// Each case has an edit whose outcome depends on one tie, or on one reason for a whole review. Random edits follow it.
//
//test:norace
func TestScopedReviewEqualsTheWholeOne(t *testing.T) {
	t.Parallel()
	type steps = []any
	a, b := testRoute{name: "a"}, testRoute{name: "b"}
	admin, guard := testRoute{name: "b", host: "a.test", path: "/admin"}, guardOf("Ingress", "b", office)
	everywhere := testRoute{kind: "Mapping", name: "b", host: "*", path: "/admin"}
	selected := func(name string) string {
		return strings.Replace(testRoute{name: name}.String(), "annotations: {}", "labels: {x: z}", 1)
	}
	// A mutated object has only the age that is in its text.
	dated := strings.Replace(b.String(), "annotations: {}", "creationTimestamp: '2020-01-01T00:00:00Z'", 1)
	rival := testRoute{name: "b", host: "a.test"}
	tenant := func(fields string) string {
		return objecttest.Manifest("Tenant", "/app", "owner: o, namespaces: [app], hosts: ['*.test'], "+fields)
	}
	movesB := regoPolicy("edge/move", "match: {kinds: [Ingress]}, writes: [spec.rules],", `admission.move
mutate contains {"op": "set", "path": "spec.rules.0.host", "value": "a.test"} if input.object.metadata.name == "b"`)
	deniesB := regoPolicy("edge/deny", "match: {kinds: [Ingress]},", "admission.deny\ndeny contains \"no\" if input.object.metadata.name == \"b\"")
	forbids := func(options string) string {
		return regoPolicy("edge/paths", options, "route.paths\ndeny contains \"forbidden\" if input.route.match.path == \"/forbidden\"")
	}
	inPhase := func(phase abi.Phase) []byte {
		g := wasmtest.Guest{Manifest: wasmtest.Manifest()}
		g.Manifest.Phases = []abi.Phase{phase}
		return g.Bytes()
	}
	nginx := wasmtest.Example(t, "../../ingressnginx", "1.0.0")
	const secondPath = "{path: /2, pathType: Prefix, backend: {service: {name: a, port: {number: 80}}}}, "
	origins := "cors: {allowOrigins: ["
	for i := range 400 {
		origins += fmt.Sprintf("'https://*.customer%d.example.net', ", i)
	}
	origins += "]}"
	const prefix = "nginx.ingress.kubernetes.io/"
	for name, c := range map[string]struct {
		stored  steps
		edit    any
		want    string
		isWhole bool
		module  []byte
		// related is an Ingress that must be in the scope, although this outcome does not show it.
		related string
	}{
		"first Ingress": {edit: a, want: "exposed", related: "old1"},
		"host":          {stored: steps{a, admin, guard, forbids("")}, edit: deleted + admin.String(), want: "would reach Ingress/app/a"},
		"target":        {stored: steps{b, guard, forbids("onDeny: report,")}, edit: deleted + guard, want: "weakened"},
		"named policy":  {stored: steps{testRoute{name: "a", annotations: namesOffice}, forbids("onDeny: keepLastGood,")}, edit: a, want: "weakened"},
		"backend":       {stored: steps{a, b, guard}, edit: testRoute{name: "a", service: "b"}, want: "Ingress/app/b"},
		"outside backend": {stored: steps{testRoute{kind: "Mapping", name: "b", service: "192.0.2.1"}, guardOf("Mapping", "b", office), testRoute{kind: "Mapping", name: "a"}},
			edit: testRoute{kind: "Mapping", name: "a", service: "192.0.2.1"}, want: "Mapping/app/b"},
		"backend of a wildcard": {stored: steps{a, b, guard, testRoute{kind: "Mapping", name: "c", host: "*.test", service: "b"}},
			edit: deleted + a.String(), want: "Ingress/app/b"},
		"ExternalName": {stored: steps{a, b, guard, objecttest.Manifest("Service", "alias", "type: ExternalName, externalName: b.app.svc.cluster.local")},
			edit: testRoute{name: "a", service: "alias"}, want: "Ingress/app/b", module: nginx},
		"enlarged neighbor": {stored: steps{tenant("maxRouteSize: 2"), strings.Replace(a.String(), "paths: [", "paths: ["+secondPath, 1)},
			edit: testRoute{name: "b", host: "a.test", path: "/b", annotations: prefix + "server-alias: c.test"}, want: "adds a violation", module: nginx},
		"Secret":                    {stored: steps{testRoute{name: "b", secret: "a"}}, edit: testRoute{name: "a", secret: "a"}, related: "b"},
		"lost target":               {stored: steps{a, admin, guard, deleted + admin.String()}, edit: deleted + guard, want: "/admin"},
		"host of a lost target":     {stored: steps{admin, guard, deleted + admin.String()}, edit: a, want: "CH-PROOF-017"},
		"previous version":          {stored: steps{a, admin, guard, testRoute{name: "b", path: "/invalid?"}}, edit: deleted + b.String(), want: "a.test/admin"},
		"unserved previous version": {stored: steps{forbids(""), admin, testRoute{name: "b", path: "/forbidden"}}, edit: a, related: "b"},
		"wildcard":                  {stored: steps{testRoute{name: "b", host: "*.test"}, guard}, edit: a, want: "weakened"},
		"alias":                     {stored: steps{testRoute{name: "b", annotations: prefix + "server-alias: a.test"}}, edit: a, want: "not added", module: nginx},
		"www": {stored: steps{testRoute{name: "b", host: "www.a.test", annotations: prefix + "from-to-www-redirect: 'true'"}}, edit: a, want: "not added",
			module: nginx},
		"limit": {stored: steps{b, tenant("limits: {Ingress: 5}")}, edit: a, want: "CH-TENANT-007"},
		"tenant's policy": {stored: steps{b, tenant(""), regoPolicy("app/own", "match: {kinds: [Ingress]},", `tenants.app.own
deny contains "crowded" if { input.object.metadata.name == "a"; data.chancery.index.counts.app.Ingress > 5 }`)}, edit: a, want: "crowded"},
		"moved neighbor": {stored: steps{movesB, dated}, edit: a, want: "Ingress/app/b"},

		"moved edit":            {stored: steps{movesB, a}, edit: b, want: "Ingress/app/a", isWhole: true},
		"moved denied neighbor": {stored: steps{movesB, deniesB, guard, testRoute{name: "b", path: "/admin"}}, edit: a, isWhole: true},
		"wildcard edit":         {stored: steps{rival}, edit: testRoute{kind: "Mapping", name: "a", host: "*", path: "/api"}, isWhole: true},
		"guard of a wildcard":   {stored: steps{a, testRoute{kind: "Mapping", name: "b", host: "*", path: "/api"}}, edit: guardOf("Mapping", "b", office), isWhole: true},
		"lost wildcard": {stored: steps{a, everywhere, guardOf("Mapping", "b", office), deleted + everywhere.String()},
			edit: deleted + guardOf("Mapping", "b", office), want: "/admin", isWhole: true},
		"quarantine": {stored: steps{regoPolicy("edge/slow", "deadline: 1ms, onFailure: open,", `route.slow
list := split("`+strings.Repeat("a,", 500)+`", ",")
deny contains "no" if { some x in list; some y in list; concat(x, [y]) == input.origin.name }`)}, edit: a, isWhole: true},
		"selector": {stored: steps{a, objecttest.Manifest("RoutePolicy", "all", "targetSelectors: [{kinds: [Ingress]}], "+office)},
			edit: guardOf("Ingress", "all", office), want: "a.test", isWhole: true},
		"inventory": {stored: steps{b, regoPolicy("edge/rule", "", `route.rule
deny contains "a exists" if { input.origin.name == "b"; data.inventory.namespace.app[_].Ingress.a }`)}, edit: a, want: "a exists", isWhole: true},
		"index": {stored: steps{b, regoPolicy("edge/rule", "", `route.rule
deny contains "claimed" if { input.origin.name == "b"; data.chancery.index.host_claims["a.test"] }`)}, edit: a, want: "claimed", isWhole: true},
		"hosts of a wildcard": {stored: steps{testRoute{kind: "HTTPRoute", name: "b"}, testRoute{kind: "HTTPRoute", name: "c", host: "*.test", path: "/c"},
			regoPolicy("edge/rule", "", "route.rule\ndeny contains \"both\" if { \"a.test\" in input.route.hosts; \"b.test\" in input.route.hosts }")},
			edit: testRoute{kind: "HTTPRoute", name: "a"}, want: "both", isWhole: true},
		"last selected route": {stored: steps{selected("a"), selected("b"), objecttest.Manifest("RoutePolicy", "all", "targetSelectors: [{matchLabels: {x: z}}], "+office)},
			edit: deleted + selected("a"), isWhole: true},
		"other gateway's policy": {stored: steps{"{apiVersion: gateway.envoyproxy.io/v1alpha1, kind: SecurityPolicy, metadata: {name: s, namespace: app}, " +
			"spec: {targetSelectors: [{kind: HTTPRoute}], basicAuth: {}}}"}, edit: a, isWhole: true},
		"heap of a tenant": {stored: steps{tenant("maxRouteHeapMiB: 1"), a, b, guardOf("Ingress", "b", origins)},
			edit: guardOf("Ingress", "a", origins), want: "CH-TENANT-020", isWhole: true},
		"phase lower": {edit: a, isWhole: true, module: inPhase(abi.Lower)},
		"phase ir":    {edit: a, isWhole: true, module: inPhase(abi.IR)},
		"phase xds":   {edit: a, isWhole: true, module: inPhase(abi.XDS)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var x translators.Extender
			if c.module != nil {
				x = startModule(t, c.module)
			}
			cluster := newComparedCluster(t, x)
			cluster.store(objecttest.Manifest("RoutePolicy", "office", office))
			for _, step := range c.stored {
				cluster.store(fmt.Sprint(step))
			}
			if outcome, isScoped := cluster.review(fmt.Sprint(c.edit)); isScoped == c.isWhole || !strings.Contains(outcome, c.want) {
				t.Errorf("the review is scoped: %t; its outcome should have %q:\n%s", isScoped, c.want, outcome)
			}
			if c.related != "" && cluster.scoped.scoped.baseSnapshot.Get(ingress.Kind, "app", c.related) == nil {
				t.Errorf("the scope lacks the Ingress %s", c.related)
			}
			cluster.editAtRandom(rand.New(rand.NewPCG(uint64(len(name)), uint64(name[0]))), testenv.Effort(10, 40, 300))
		})
	}
}

//test:norace
func TestScopedReviewCompilesTheSameObjectsInAnyCluster(t *testing.T) {
	t.Parallel()
	c := newComparedCluster(t, nil)
	var compiled []int
	for _, size := range []int{5, 100} {
		var routes strings.Builder
		for i := range size {
			routes.WriteString(testRoute{name: fmt.Sprint("r", i), service: "b"}.String())
		}
		c.store(routes.String())
		if _, isScoped := c.review(testRoute{name: "a"}.String()); !isScoped {
			t.Fatal("the review is not scoped")
		}
		compiled = append(compiled, c.scoped.scoped.base.Counts.Objects)
	}
	if compiled[0] != compiled[1] {
		t.Errorf("the reviews have compiled %v objects", compiled)
	}
}

func TestReviewIsScopedOnlyWhereThatIsCheaper(t *testing.T) {
	t.Parallel()
	c := newComparedCluster(t, nil)
	c.scoped.scopes.MinObjects = 0
	var routes strings.Builder
	for host, size := range map[string]int{"a": 200, "b": 200, "c": 60, "d": 60, "e": 1} {
		for i := range size {
			routes.WriteString(testRoute{kind: "HTTPRoute", name: fmt.Sprint(host, i), host: host + ".test", path: fmt.Sprint("/", i), service: host}.String())
		}
	}
	c.store(routes.String())
	// The steps depend on each other. Each letter is the host of an edit, and is a capital in want if its review is scoped.
	for _, step := range []struct{ name, hosts, want string }{
		{"the busy hosts need the whole snapshot", "aba", "aba"},
		{"a small host does not", "eae", "EaE"},
		{"a series stays on a medium host", "cccc", "CCCC"},
		{"alternating edits end the moves", "dcdcd", "DCdCd"},
	} {
		got := ""
		for host := range strings.SplitSeq(step.hosts, "") {
			if _, isScoped := c.review(testRoute{kind: "HTTPRoute", name: host + "0", host: host + ".test", path: "/new", service: host}.String()); isScoped {
				host = strings.ToUpper(host)
			}
			got += host
		}
		if got != step.want {
			t.Errorf("%s: got %s, want %s", step.name, got, step.want)
		}
	}
}
