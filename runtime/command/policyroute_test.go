package command

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/open-policy-agent/opa/v1/ast"
	"github.com/open-policy-agent/opa/v1/loader"
	"github.com/open-policy-agent/opa/v1/tester"

	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

const slowRoutes = "package chancery.route.slow\n\ndeny contains {\"msg\": \"too slow\"} if input.route.timeout_ms > 30000\n"

const everyAPI = `
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: l, namespace: default}, spec: {port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Module, metadata: {name: ambassador, namespace: default}, spec: {config: {cluster_request_timeout_ms: 40000}}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: default}, spec: {ports: [{port: 80}]}}
---
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: c}, spec: {controller: chancery.dev/ingress-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: c}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: gw, namespace: default}, spec: {gatewayClassName: c, listeners: [{name: h, port: 9080, protocol: HTTP}]}}
`

func TestRoutePolicyAtEveryEntryPoint(t *testing.T) {
	quiet(t)
	base, rules := writeFile(t, "base.yaml", everyAPI), writeFile(t, "slow.rego", slowRoutes)
	dryRun := writeFile(t, "slow.rego", "# METADATA\n# custom: {enforcement: dryrun}\n"+slowRoutes)
	for _, c := range []struct{ version, kind, spec, field string }{
		{"getambassador.io/v3alpha1", "Mapping", `"hostname": "*", "prefix": "/slow", "service": "web"`, "spec.timeout_ms"},
		{"networking.k8s.io/v1", "Ingress", `"ingressClassName": "c", "rules": [{"http": {"paths": [{"path": "/slow", "pathType": "Prefix",
			"backend": {"service": {"name": "web", "port": {"number": 80}}}}]}}]`, "spec.rules[0].http.paths[0]"},
		{"gateway.networking.k8s.io/v1", "HTTPRoute", `"parentRefs": [{"name": "gw"}], "rules": [{"matches": [{"path": {"value": "/slow"}}],
			"timeouts": {"request": "40s"}, "backendRefs": [{"name": "web", "port": 80}]}]`, "spec.rules[0].timeouts.request"},
	} {
		object := fmt.Sprintf(`{"apiVersion": %q, "kind": %q, "metadata": {"name": "x", "namespace": "default"}, "spec": {%s}}`, c.version, c.kind, c.spec)
		review := `{"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": {"uid": "u", "operation": "CREATE", "object": ` + object + `}}`
		file, ref := writeFile(t, "x.json", object), c.kind+"/default/x"
		from := "--from=" + base + "," + file
		run := func(code int, want string, args ...string) string {
			t.Helper()
			got, out, errs := call(t, review, append(args, "--envoy", "none")...)
			if got != code || !strings.Contains(out, want) {
				t.Errorf("%s, %v: exit code %d, want %d and %q\n%s%s", c.kind, args, got, code, want, out, errs)
			}
			return out
		}
		run(exitErrors, ref+" "+c.field, "check", "--policies", rules, base, file)
		run(exitErrors, ref+" "+c.field, "policy", "check", rules, from)
		run(exitErrors, ref+": admitted -> denied", "policy", "diff", dryRun, rules, from)
		run(exitOK, ref+": denied\n  evaluated slow", "policy", "explain", rules, from, "--object", ref)
		run(exitOK, `"timeout_ms": 40000`, "policy", "explain", rules, from, "--object", ref, "--format", "json")
		run(exitOK, " 1 evaluation,", "policy", "bench", rules, from, "--rounds", "1")
		admission := exitOK // A RoutePolicy can still lower an inherited timeout, so the webhook only warns.
		if c.kind == "HTTPRoute" {
			admission = exitErrors
		}
		run(admission, "(policy slow", "check", "--policies", rules, "--admission-review", "-", base)
		for point, code := range map[string]int{"webhook": exitErrors, "compile": exitOK} {
			scoped := writeFile(t, "slow.rego", "# METADATA\n# custom: {points: ["+point+"]}\n"+slowRoutes)
			run(code, "allowed", "check", "--policies", scoped, "--admission-review", "-", base)
		}
		if out := run(exitErrors, "", "compile", "--policies", rules, base, file); strings.Contains(out, "/slow") {
			t.Errorf("the denied %s is served", c.kind)
		}
		if run(exitOK, "/slow", "compile", "--policies", dryRun, base, file) != run(exitOK, "/slow", "compile", base, file) {
			t.Errorf("a dry run changes the configuration of a %s", c.kind)
		}
	}
}

func TestRoutePolicyOnWasmOutput(t *testing.T) {
	quiet(t)
	module := writeFile(t, "lower.wasm", string(wasmtest.Example(t, "lower", "1.0.0")))
	rules := writeFile(t, "p.rego", "package chancery.route.p\ndeny contains \"not here\" if input.route.match.path in {\"/closed/\", \"/old/\"}\n")
	code, out, errs := call(t, pageManifests, "compile", "-", "--emit", "ir", "--envoy", "none", "--modules", filepath.Dir(module), "--policies", rules, "--state-dir", t.TempDir())
	if code != exitErrors || strings.Contains(out, "Back at noon") || strings.Contains(out, "/new") || !strings.Contains(out, "/fine/") ||
		!strings.Contains(errs, "MaintenancePage/default/noon") || !strings.Contains(errs, "RedirectList/default/moved") {
		t.Errorf("exit code %d\n%s%s", code, out, errs)
	}
}

//test:race
func TestRoutePolicyKeepsPreviousVersion(t *testing.T) {
	policy := func(fields string) string {
		return fmt.Sprintf("{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: slow}, spec: {%s, rego: %q}}", fields, slowRoutes)
	}
	const host = "shop.localhost"
	one, two := backend(t, "one"), backend(t, "two")
	s := start(t, map[string]string{"base.yaml": listeners, "policy.yaml": policy("onDeny: keepLastGood"), "m.yaml": mapping("m", host, "/m/", one)})
	responds := func(status int, body string) func() bool {
		return func() bool { code, got := s.get(host, "/m/"); return code == status && strings.HasPrefix(got, body) }
	}
	denied := func() bool {
		return slices.ContainsFunc(s.diagnostics(), func(f report.Finding) bool { return f.Code == "CH-POLICY-040" })
	}
	restart := func() { s.stop(context.Canceled); s.run() }
	s.args = append(s.args, "--state-dir", t.TempDir(), "--shutdown-grace", "1s")
	restart()
	testenv.Eventually(t, "the first version is served", responds(200, "one"))
	s.write("m.yaml", mapping("m", host, "/m/", two)+"  timeout_ms: 40000\n")
	testenv.Eventually(t, "the second version is denied", denied)
	restart()
	testenv.Eventually(t, "it is denied after a restart", denied)
	testenv.Eventually(t, "the first version is still served", responds(200, "one"))
	s.write("policy.yaml", policy("onDeny: remove"))
	testenv.Eventually(t, "the route is removed", responds(404, ""))
	s.write("policy.yaml", policy("enforcement: warn"))
	testenv.Eventually(t, "the second version is served", responds(200, "two"))
}

// The exported files are read with the packages behind `opa check` and `opa test`.
//
//test:race
func TestPolicyExport(t *testing.T) {
	quiet(t)
	dir := t.TempDir()
	if code, _, errs := call(t, "", "policy", "export", dir); code != exitOK {
		t.Fatal(errs)
	}
	capabilities, err := ast.LoadCapabilitiesFile(filepath.Join(dir, "capabilities.json"))
	if err != nil {
		t.Fatal(err)
	}
	schemas, err := loader.Schemas(filepath.Join(dir, "schemas", "route.json"))
	if err != nil {
		t.Fatal(err)
	}
	for expression, valid := range map[string]bool{"input.route.timeout_ms": true, "input.route.timeout": false, "time.now_ns()": false} {
		c := ast.NewCompiler().WithCapabilities(capabilities).WithSchemas(schemas)
		if c.Compile(map[string]*ast.Module{"p": ast.MustParseModule("package p\nx := " + expression)}); c.Failed() == valid {
			t.Errorf("%s: %v", expression, c.Errors)
		}
	}
	results, err := tester.Run(t.Context(), filepath.Join(dir, "library"))
	if err != nil || len(results) < 60 || slices.ContainsFunc(results, func(r *tester.Result) bool { return !r.Pass() }) {
		t.Errorf("library tests: %v, %v", results, err)
	}
}

// Each denial uncovers the next Ingress, and there are more of them than the evaluator has rounds.
func TestRoutePolicyDenialsCascade(t *testing.T) {
	quiet(t)
	manifest := everyAPI + "---\n{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: p}, spec: {library: require_auth}}\n" +
		"---\n" + mapping("public", "'*'", "/healthz", 9000) + "  prefix_exact: true\n"
	for i := range 60 {
		manifest += fmt.Sprintf("---\n{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: i%d, namespace: default}, spec: {ingressClassName: c, "+
			"rules: [{http: {paths: [{path: /a, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}\n", i)
	}
	code, out, errs := call(t, manifest, "compile", "-", "--emit", "ir", "--envoy", "none")
	var p ir.Program
	if err := json.Unmarshal([]byte(out), &p); err != nil || code != exitErrors || !strings.Contains(out, "/healthz") {
		t.Fatalf("exit code %d, %v\n%s", code, err, errs)
	}
	for _, config := range p.RouteConfigs {
		for _, host := range config.VirtualHosts {
			if slices.ContainsFunc(host.Routes, func(r *ir.Route) bool { return r.Forward != nil && r.Match.Path == "/a" }) {
				t.Errorf("a denied Ingress is served by %s", config.Name)
			}
		}
	}
}

// Policies see a tenant's routes after built-in tenancy has confined them.
func TestRoutePolicyAfterTenancy(t *testing.T) {
	quiet(t)
	manifest := everyAPI + `---
{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: shop}, spec: {owner: a, namespaces: [shop], hosts: [shop.test, "*.shop.test"], paths: [{host: api.test, prefix: /shop}]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: p}, spec: {library: host_owner}}
`
	rules := writeFile(t, "p.rego", "package chancery.route.hosts\nwarn contains concat(\" \", input.route.hosts)\n")
	for _, c := range []struct {
		host, want string
		code       int
	}{{"'*'", "*.shop.test", exitOK}, {"api.test", "warning: api.test [", exitOK}, {"bank.test", "CH-TENANT-001", exitErrors}} {
		route := object("Mapping", "shop", "m", "2024", "prefix: /shop/, service: web, hostname: "+c.host)
		if code, out, errs := call(t, manifest+route, "policy", "check", rules, "--from", "-"); code != c.code || !strings.Contains(out, c.want) {
			t.Errorf("%s: exit code %d\n%s%s", c.host, code, out, errs)
		}
	}
}

func TestHostPolicyDoesNotUncoverDefaultHost(t *testing.T) {
	quiet(t)
	manifest := everyAPI + "---\n{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: p}, spec: {library: tls_floor}}\n" +
		object("Host", "default", "h", "2024", "hostname: a.test, requestPolicy: {insecure: {action: Route}}") + "---\n" + mapping("m", "a.test", "/clear/", 9000)
	if code, out, errs := call(t, manifest, "compile", "-", "--envoy", "none"); code != exitErrors || strings.Contains(out, "/clear/") || !strings.Contains(errs, "CH-POLICY-040") {
		t.Errorf("exit code %d, or the route is served\n%s", code, errs)
	}
}

// The steps of "Roll out a policy" in docs/guides/guardrails.md, with a route that violates the policy throughout.
//
//test:race
func TestPolicyRollout(t *testing.T) {
	testenv.Integration(t)
	rules := func(fields string) string {
		return "# METADATA\n# custom: {match: {kinds: [Mapping]}, " + fields + "}\npackage chancery.admission.owner\n\ndeny contains \"no owner\" if not input.object.metadata.labels.owner\n"
	}
	const host = "shop.localhost"
	s := start(t, map[string]string{"base.yaml": listeners, "m.yaml": mapping("m", host, "/m/", backend(t, "one"))})
	source, decisions := &served{t: t, dir: t.TempDir()}, filepath.Join(t.TempDir(), "decisions")
	reports := func(severity string) func() bool {
		return func() bool {
			return slices.ContainsFunc(s.diagnostics(), func(f report.Finding) bool { return f.Code == "CH-POLICY-040" && f.Severity == severity })
		}
	}
	expect := func(step, severity string, status int) {
		t.Helper()
		testenv.Eventually(t, step+": the diagnostic", reports(severity))
		testenv.Eventually(t, step+": the response", func() bool { got, _ := s.get(host, "/m/"); return got == status })
	}
	restart := func() { s.stop(context.Canceled); s.run() }

	source.write("p.rego", rules("onDeny: report"))
	if code, out, errs := call(t, "", "check", s.dir, "--envoy", "none", "--policies", source.dir); code != exitErrors || !strings.Contains(out, "error: no owner [CH-POLICY-040]") {
		t.Errorf("check: exit code %d\n%s%s", code, out, errs)
	}
	s.args = append(s.args, "--policies", source.dir, "--policy-log", decisions, "--state-dir", t.TempDir(), "--shutdown-grace", "1s")
	restart()
	expect("report", "warning", 200)
	if _, metrics := (&served{t: t, clear: s.health}).get("127.0.0.1", "/metrics"); !strings.Contains(metrics, `chancery_policy_reported_objects{policy="owner"} 1`) {
		t.Error("the metrics lack the violation")
	}
	testenv.Eventually(t, "the decision is logged", func() bool {
		text, _ := os.ReadFile(decisions)
		return strings.Contains(string(text), "CH-POLICY-040")
	})

	source.write("p.rego", rules("onDeny: keepLastGood"))
	expect("keepLastGood", "error", 200)
	restart()
	expect("after a restart", "error", 200)
	if _, metrics := (&served{t: t, clear: s.health}).get("127.0.0.1", "/metrics"); strings.Contains(metrics, "chancery_policy_reported_objects{") {
		t.Error("the metrics still have the violation")
	}
	source.write("p.rego", rules("onDeny: remove"))
	expect("remove", "error", 404)
}

//test:race
func TestPolicyDiffFailsWhenADenialStartsToRemove(t *testing.T) {
	quiet(t)
	from := "--from=" + writeFile(t, "all.yaml", everyAPI+
		"---\n{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: x, namespace: default}, spec: {hostname: '*', prefix: /slow, service: web}}\n")
	remove := writeFile(t, "slow.rego", slowRoutes)
	for _, onDeny := range []string{"report", "keepLastGood"} {
		lenient := writeFile(t, "slow.rego", "# METADATA\n# custom: {onDeny: "+onDeny+"}\n"+slowRoutes)
		if code, out, errs := call(t, "", "policy", "diff", lenient, remove, from, "--envoy", "none"); code != exitErrors || !strings.Contains(out, "stops serving") {
			t.Errorf("from %s to remove: exit code %d\n%s%s", onDeny, code, out, errs)
		}
		if code, out, errs := call(t, "", "policy", "diff", remove, lenient, from, "--envoy", "none"); code != exitOK {
			t.Errorf("from remove to %s: exit code %d\n%s%s", onDeny, code, out, errs)
		}
	}
}
