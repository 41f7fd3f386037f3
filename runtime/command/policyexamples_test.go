package command

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// exampleRoute returns an HTTPRoute for /admin on the Gateway of everyAPI.
func exampleRoute(name, annotations, timeout string) string {
	return yamlObject(gatewayV1, "HTTPRoute", "namespace: default, labels: {team: shop}, name: "+name+", annotations: {"+annotations+"}",
		"spec: {parentRefs: [{name: gw}], hostnames: [shop.test], rules: [{matches: [{path: {value: /admin}}], timeouts: {request: "+timeout+
			"}, backendRefs: [{name: web, port: 80}]}]}")
}

func TestManifestsAreTests(t *testing.T) {
	const deny, warn = "chancery.dev/expect-deny: ", "chancery.dev/expect-warn: "
	const slow = "package chancery.route.slow\ndeny contains \"too slow\" if input.route.timeout_ms > 9000\nwarn contains \"slow\" if input.route.timeout_ms == 9000"
	const names = "package chancery.admission.names\ndeny contains \"bad name\" if input.object.metadata.name in {\"bad\", \"gw\"}"
	good := exampleRoute("good", "", "1s")
	orphan := strings.Replace(exampleRoute("orphan", "", "1s"), "name: gw", "name: absent", 1)
	policy := func(spec string) string {
		return yamlObject("chancery.dev/v1alpha1", "Policy", "name: own, namespace: default", "spec: {"+spec+"}")
	}
	waivedTrial := policy("package: chancery.route.slow, enforcement: warn") + yamlObject("chancery.dev/v1alpha1", "PolicyException",
		"name: x, namespace: default",
		`spec: {policy: own, target: {kind: HTTPRoute, namespace: default, name: "*"}, owner: a, reason: b, expires: "2099-01-01T00:00:00Z"}`)
	for name, c := range map[string]struct {
		examples, flags string
		exit            int
		want            string
	}{
		"all met":             {good + exampleRoute("bad", deny+"'slow, names'", "1m") + exampleRoute("w", warn+"slow", "9s"), "--threshold 100", 0, "3 of 3 tests passed, 100.0 % of 3"},
		"never fired":         {good, "", 0, "policies that never fired: names, slow\n"},
		"coverage":            {good, "--threshold 1", 1, "below the threshold"},
		"does not fire":       {exampleRoute("a", deny+"slow", "1s"), "", 1, "in/a.yaml:2: fail manifests.HTTPRoute/default/a: policy slow did not deny"},
		"another fires":       {exampleRoute("bad", deny+"slow", "1m"), "--format junit", 1, "policy names was not expected to deny: bad name"},
		"only warns":          {exampleRoute("a", deny+"slow", "9s"), "--format github", 1, "policy slow did not deny"},
		"denies":              {exampleRoute("a", warn+"slow", "1m"), "--format tap", 1, "not ok 1"},
		"trial":               {policy("package: chancery.route.slow, enforcement: warn") + exampleRoute("a", deny+"own", "1m") + exampleRoute("b", warn+"own", "1m"), "", 0, "3 of 3"},
		"waived trial":        {waivedTrial + exampleRoute("a", deny+"own", "1m") + exampleRoute("b", warn+"own", "1m") + exampleRoute("c", "", "1m"), "", 0, "5 of 5"},
		"denied Gateway":      {good, "", 0, "supporting object, which fails no test: bad name"},
		"unknown policy":      {exampleRoute("a", deny+"slwo", "1s"), "", 1, `there is no policy "slwo"`},
		"unknown annotation":  {exampleRoute("a", "chancery.dev/expect-denied: slow", "1s"), "", 1, "unknown annotation"},
		"missing Gateway":     {orphan, "", 1, "orphan: not evaluated"},
		"accepted gap":        {good + orphan, "--allow-unchecked HTTPRoute/default/orphan", 0, "1 of 2 tests passed, 1 skipped"},
		"missing listener":    {strings.Replace(good, "name: gw", "name: gw, sectionName: absent", 1), "", 1, "good: not evaluated"},
		"other installation":  {yamlObject(emissaryV3, "Mapping", "name: m", "spec: {ambassador_id: [b], hostname: a, prefix: /, service: web}"), "", 1, "m: not evaluated"},
		"invalid object":      {exampleRoute("a", "", "soon"), "", 1, "a: not evaluated"},
		"invalid YAML":        {good + "---\n{a: [", "", 1, "not evaluated"},
		"failing policy":      {exampleRoute("a", deny+"own", "1s") + policy(`rego: "package chancery.route.f\ndeny contains \"x\" if to_number(input.origin.name)"`), "", 1, "policy own: to_number"},
		"invalid policy":      {good + policy("package: chancery.route.absent"), "", 3, "no Rego module"},
		"filter":              {good + orphan, "--run good", 0, "1 of 1"},
		"filter matches none": {good, "--run absent", 2, "no test ran"},
		"no objects":          {"", "", 2, ""},
	} {
		t.Run(name, func(t *testing.T) {
			enterRepository(t, "rules/slow.rego", slow, "rules/names.rego", names, "base.yaml", everyAPI, "in/a.yaml", c.examples)
			expectCommand(t, "", "policy test rules --from in --with base.yaml "+c.flags, c.exit, c.want)
		})
	}
}

func TestExplainShowsWhyARuleDidNotFire(t *testing.T) {
	const route = "package chancery.route.p\n"
	deny := func(lines ...string) string {
		return route + "deny contains \"x\" if {\n" + strings.Join(lines, "\n") + "\n}\n"
	}
	custom := func(fields string) string { return "# METADATA\n# custom: {" + fields + "}\n" + deny("true") }
	for name, c := range map[string]struct{ rego, line, value string }{
		"prefix for segments":  {deny("input.route.served", `input.route.match.type == "prefix"`), `deny stopped at p.rego:4: input.route.match.type == "prefix"`, `input.route.match.type = "segments"`},
		"label in the message": {route + `warn contains sprintf("ask %s", [input.origin.labels.owner]) if {` + "\ninput.route.served\n}", "warn stopped at p.rego:2:", "input.origin.labels.owner is undefined"},
		"label in a variable":  {deny(`m := concat("", ["ask ", input.origin.labels.owner])`, "m"), "p.rego:3: m := concat", `input.origin.labels = {"team": "shop"}`},
		"absent field":         {deny("input.route.retries.attempts < 1"), "p.rego:3: input.route.retries.attempts < 1", "input.route.retries is undefined"},
		"seconds":              {deny("input.route.timeout_ms < limit") + "limit := 5", "p.rego:3:", "limit = 5"},
		"empty list":           {deny("some g in input.route.guards", `g.type != "jwt"`), "p.rego:3: some g in", "input.route.guards = []"},
		"loop variable":        {deny("some b in input.route.backends", "b.port == 8080"), "p.rego:4:", "b.port = 80"},
		"wildcard":             {deny("input.route.backends[_].external"), "p.rego:3:", "input.route.backends[0].external = false"},
		"function":             {deny("is_admin(input.route.match.path)") + `is_admin(path) if startswith(path, "/admin/")`, "is_admin stopped at p.rego:5: startswith", `path = "/admin"`},
		"wide exemption":       {deny("not exempt") + "exempt if input.route.auth", "exempt holds at p.rego:5:", "input.route.auth = {"},
		"default and else":     {deny("open") + "default open := false\nopen if input.route.cors\nelse if input.route.grpc_web", "open stopped at p.rego:7:", "input.route.cors is undefined"},
		"comprehension":        {deny("bad := [h | some h in input.route.hosts", `h == "*.test"]`, "count(bad) > 0"), "the loop stopped at p.rego:4:", `h = "shop.test"`},
		"every":                {deny("every h in input.route.hosts {", `endswith(h, ".com")`, "}"), "the loop stopped at p.rego:4:", `h = "shop.test"`},
		"conftest":             {"package main\ndeny contains \"a\" if input.kind\ndeny contains \"b\" if input.spec.hostname", "deny stopped at p.rego:3:", "input.spec.hostname is undefined"},
		"match.namespaces":     {custom("match: {kinds: [HTTPRoute], namespaces: [defualt]}"), `skipped p: match.namespaces is ["defualt"]`, `found "default"`},
		"match.labels":         {custom("match: {labels: {team: Shop}}"), "skipped p: match.labels", `found {"team":"shop"}`},
		"points":               {custom("points: [webhook]"), "skipped p: points", `without "cli"`},
	} {
		t.Run(name, func(t *testing.T) {
			enterRepository(t, "p.rego", c.rego, "in.yaml", everyAPI+exampleRoute("a", "", "1s"))
			out := expectCommand(t, "", "policy explain p.rego --from in.yaml --object HTTPRoute/default/a", 0, c.line, c.value)
			if strings.Contains(out, "__") {
				t.Errorf("the output has a generated name:\n%s", out)
			}
		})
	}
}

func TestConstraintNeedsNamespaceOnlyForASelector(t *testing.T) {
	const rule = "package p\nviolation[{\"msg\": \"x\"}] { not input.review.object.metadata.labels.team }"
	template := yamlObject("templates.gatekeeper.sh/v1", "ConstraintTemplate", "name: team", fmt.Sprintf("spec: {crd: {spec: {names: {kind: Team}}}, targets: [{rego: %q}]}", rule))
	for match, c := range map[string]struct {
		exit      int
		explained string
	}{
		"namespaces: [default]":                    {0, `input.review.object.metadata.labels.team = "shop"`},
		"excludedNamespaces: [default]":            {0, `match.excludedNamespaces = ["default"]`},
		"namespaceSelector: {matchLabels: {a: b}}": {2, "match.namespaceSelector = "},
	} {
		t.Run(match, func(t *testing.T) {
			constraint := yamlObject("constraints.gatekeeper.sh/v1beta1", "Team", "name: c", "spec: {match: {kinds: [{kinds: [HTTPRoute]}], "+match+"}}")
			enterRepository(t, "rules/c.yaml", template+constraint, "in.yaml", everyAPI+exampleRoute("a", "", "1s"))
			expectCommand(t, "", "policy audit rules --from in.yaml", c.exit)
			expectCommand(t, "", "policy explain rules --from in.yaml --object HTTPRoute/default/a", 0, c.explained)
		})
	}
}

func TestPolicyCommandsFollowCustomObjects(t *testing.T) {
	const app, route = "App.example.com", "HTTPRoute.gateway.networking.k8s.io"
	m := wasmtest.Manifest()
	m.Phases, m.Reads, m.Writes = []abi.Phase{abi.Lower}, []string{app}, []abi.Scope{{Kind: route}}
	var reply wasmtest.Reply
	reply.Operations = []abi.Operation{{Op: abi.Add, Kind: route, Namespace: "default", Name: "made", Reason: "a test",
		Value: objecttest.Decode(t, exampleRoute("made", "", "1m")).Raw, Origin: &abi.Origin{Kind: app, Namespace: "default", Name: "a"}}}
	guest := wasmtest.Replying(m, reply)
	enterRepository(t, "modules/m.wasm", string(guest.Bytes()), "base.yaml", everyAPI,
		"p.rego", "# METADATA\n# custom: {match: {kinds: [App], sources: true}}\npackage chancery.route.p\ndeny contains \"no\"\nwarn contains \"w\" if input.route.cors",
		"app.yaml", yamlObject("example.com/v1", "App", "name: a, namespace: default, annotations: {chancery.dev/expect-deny: p}", "spec: {}"),
		"exception.yaml", yamlObject("chancery.dev/v1alpha1", "PolicyException", "name: e, namespace: default",
			"spec: {policy: p, target: {kind: App, namespace: default, name: a}, owner: o, reason: r, expires: '2099-01-01T00:00:00Z'}"))
	const input = " p.rego --modules modules --with base.yaml --from app.yaml"
	expectCommand(t, "", "policy test"+input, 0, "1 of 1 tests passed")
	expectCommand(t, "", "policy test"+input+",exception.yaml", 1, "App/default/a: policy p did not deny")
	expectCommand(t, "", "policy explain --object App/default/a"+input, 0, "generated HTTPRoute/default/made: denied", "input.route.cors is undefined")
	expectCommand(t, "", "policy audit --format json"+input+",exception.yaml", 0, `"state": "active"`)
}
