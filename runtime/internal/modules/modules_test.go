package modules

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm"
)

func all(t testing.TB) []wasm.Spec {
	return []wasm.Spec{spec(t, "lower", ""), spec(t, "header", `{"label":"team","header":"x-team"}`), spec(t, "cluster", `{"limit":77}`)}
}

func everything(t testing.TB, r *translators.Result) map[string]string {
	t.Helper()
	out := map[string]string{}
	for url, rs := range r.Resources {
		for _, x := range rs {
			out[url+" "+x.Name] = x.Version + string(x.Value)
		}
	}
	var program bytes.Buffer
	if err := r.Program.WriteJSON(&program); err != nil {
		t.Fatal(err)
	}
	out["program"] = program.String()
	for i, d := range r.Diagnostics {
		out[fmt.Sprintf("diagnostic %d", i)] = d.String()
	}
	out["written"] = fmt.Sprint(r.Written)
	return out
}

// calls returns the number of units that modules processed, and the number served from the cache.
func calls(m *Modules) (called, cached int64) {
	for _, s := range m.Host().Status() {
		called, cached = called+s.Counts.Calls, cached+s.Counts.Remembered
	}
	return called, cached
}

// TestExamples runs the SDK's three examples through the compiler. Unchanged input causes no call, and a change causes one.
func TestExamples(t *testing.T) {
	m := start(t, all(t)...)
	c := newCompiler(m)
	s := snapshotOf(t, base)
	r := c.Compile(s)
	for _, d := range r.Diagnostics {
		if d.Severity != snapshot.Info && !strings.Contains(d.Message, "Service") {
			t.Errorf("%v", d)
		}
	}
	program := everything(t, r)["program"]
	contains(t, "the program", program, `"direct":{"status":503,"body":"Back at noon."}`, `"path":"/new"`, `{"name":"x-team","value":"red"}`,
		`"kind":"MaintenancePage"`, `"name":"redirect-moved-0"`)
	if n := strings.Count(program, "x-team"); n != 1 {
		t.Errorf("the header is set on %d routes, not on the one of the labelled Mapping", n)
	}
	limited := 0
	for _, x := range r.Resources[ir.TypeCluster] {
		text, err := envoy.Text(x)
		if err != nil {
			t.Fatal(err)
		}
		limited += strings.Count(string(text), `"maxRequestsPerConnection":77`)
	}
	if limited != 1 {
		t.Errorf("%d clusters have the option; the one with an idle timeout should", limited)
	}
	phases := map[string]bool{}
	for _, w := range slices.Concat(r.Written...) {
		phases[w.Phase] = true
		if w.Reason == "" || len(w.Objects) == 0 || w.Digest == "" {
			t.Errorf("%+v lacks its origin or reason", w)
		}
	}
	if len(phases) != 3 {
		t.Errorf("phases %v wrote", phases)
	}

	called, cacheHits := calls(m)
	again := c.Compile(s)
	if n, k := calls(m); n != called || k <= cacheHits {
		t.Errorf("an unchanged snapshot called the Wasm module %d times (%d results were cached)", n-called, k-cacheHits)
	}
	if again.Counts.Emitted != 0 || len(again.Changed) != 0 {
		t.Errorf("an unchanged snapshot emitted %d units, %d to validate", again.Counts.Emitted, len(again.Changed))
	}
	edited := s.Derive(parse(t, strings.ReplaceAll(`
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: "n", namespace: shop, labels: {team: blue}}
spec: {hostname: "shop.example.com", prefix: /n/, service: "other:8000"}
`, "\t", "")), nil, nil)
	r = c.Compile(edited)
	if n, _ := calls(m); n != called+1 {
		t.Errorf("one label called the Wasm module %d times", n-called)
	}
	contains(t, "the program", everything(t, r)["program"], `{"name":"x-team","value":"blue"}`)
}

// TestNoOpModulesKeepTheOutput checks that the output keeps every byte and pointer if there are no modules or they change nothing.
func TestNoOpModulesKeepTheOutput(t *testing.T) {
	s := snapshotOf(t, base)
	plain := newCompiler(nil).Compile(s)
	for name, m := range map[string]*Modules{"none": start(t), "idle": start(t, spec(t, "header", `{"label":"nobody","header":"x-nobody"}`))} {
		c := newCompiler(m)
		r := c.Compile(s)
		if !maps.Equal(everything(t, plain), everything(t, r)) {
			t.Errorf("%s: the result differs", name)
		}
		before := r.Program.RouteConfigs
		if r = c.Compile(s); len(before) > 0 && &before[0] != &r.Program.RouteConfigs[0] {
			t.Errorf("%s: the list of route configurations is another one", name)
		}
	}
}

// TestWarmEqualsCold applies random edits, and compares each incremental compile with a compile from scratch.
func TestWarmEqualsCold(t *testing.T) {
	steps := 60
	if testing.Short() {
		steps = 15
	}
	m, other := start(t, all(t)...), start(t, all(t)...)
	random := rand.New(rand.NewPCG(1, 2))
	warm, s := newCompiler(m), snapshotOf(t, base)
	one := func(of ...string) string { return of[random.IntN(len(of))] }
	for step := range steps {
		name := one("a", "b", "m")
		var text string
		switch random.IntN(4) {
		case 0:
			text = fmt.Sprintf("apiVersion: pages.example.com/v1\nkind: MaintenancePage\nmetadata: {name: %s, namespace: %s}\nspec: {hostname: %s, prefix: %s, status: %s}",
				name, one("shop", "red"), one(`"*"`, "shop.example.com", "else.example.com"), one("/", "/m/", "bad"), one("503", "200", "17"))
		case 1:
			text = fmt.Sprintf("apiVersion: pages.example.com/v1\nkind: RedirectList\nmetadata: {name: %s, namespace: shop}\nspec: {hostname: shop.example.com, redirects: [{from: %s, to: %q}]}",
				name, one("/m/", "/x/"), one("https://one.example.com/a", "https://two.example.com/", "nonsense"))
		case 2:
			text = fmt.Sprintf("apiVersion: getambassador.io/v3alpha1\nkind: Mapping\nmetadata: {name: %s, namespace: shop, labels: {team: %s}}\nspec: {hostname: %s, prefix: %s, service: %s}",
				one("m", "redirect-a-0", `"n"`), one("red", "blue"), one(`"*"`, "shop.example.com"), one("/m/", "/n/"), one("one", "two:8000"))
		default:
			text = fmt.Sprintf("apiVersion: getambassador.io/v3alpha1\nkind: Host\nmetadata: {name: %s, namespace: gw}\nspec: {hostname: %s, requestPolicy: {insecure: {action: Route}}}", one("h", "g"), one("shop.example.com", `"*"`))
		}
		o := parse(t, text)
		var gone []snapshot.Ref
		if random.IntN(4) == 0 {
			gone, o = []snapshot.Ref{o[0].Ref}, nil
		}
		s = s.Derive(o, gone, nil)
		got := everything(t, warm.Compile(s))
		var objects []*snapshot.Object
		for _, k := range s.Kinds() {
			objects = slices.AppendSeq(objects, s.List(k))
		}
		random.Shuffle(len(objects), func(i, j int) { objects[i], objects[j] = objects[j], objects[i] })
		want := everything(t, newCompiler(other).Compile(snapshot.Empty().Derive(objects, nil, nil)))
		for _, k := range slices.Sorted(maps.Keys(want)) {
			if got[k] != want[k] {
				t.Fatalf("step %d (%s): %s\n got %q\nwant %q", step, text, k, got[k], want[k])
			}
		}
		if len(got) != len(want) {
			t.Fatalf("step %d (%s): %d parts, want %d", step, text, len(got), len(want))
		}
	}
	if called, cacheHits := calls(m); cacheHits < called {
		t.Errorf("%d units called the Wasm module, %d were cached", called, cacheHits)
	}
}

// TestInvalidResult checks that a module's output is validated like other input. The failure names the module and affects only its
// unit.
func TestInvalidResult(t *testing.T) {
	m := start(t, spec(t, "lower", ""))
	c := newCompiler(m)
	c.Compile(snapshotOf(t, base))
	bad := strings.Replace(base, `to: "https://www.example.com/new"`, `to: "https://www.example.com/new", code: 999`, 1)
	r := c.Compile(snapshotOf(t, bad))
	i := slices.IndexFunc(r.Diagnostics, func(d snapshot.Diagnostic) bool { return d.Code == codeFailed })
	if i < 0 || !strings.Contains(r.Diagnostics[i].Message, "translator lower") || r.Diagnostics[i].Object.Kind != "RedirectList" {
		t.Fatalf("the diagnostic is missing: %v", r.Diagnostics)
	}
	fresh := newCompiler(start(t, spec(t, "lower", ""))).Compile(snapshotOf(t, bad))
	program := everything(t, fresh)["program"]
	if everything(t, r)["program"] != program {
		t.Error("the result depends on the previous compile; only the evaluator may keep an object's previous version")
	}
	contains(t, "the program", program, "Back at noon.")
	if strings.Contains(program, "redirect-moved") {
		t.Error("an invalid object is served")
	}
}

// TestNameTaken checks that a source object takes precedence over a generated object of the same name.
func TestNameTaken(t *testing.T) {
	m := start(t, spec(t, "lower", ""))
	mine := "\n---\napiVersion: getambassador.io/v3alpha1\nkind: Mapping\nmetadata: {name: redirect-moved-0, namespace: shop}\nspec: {hostname: shop.example.com, prefix: /mine/, service: mine}\n"
	r := newCompiler(m).Compile(snapshotOf(t, base+mine))
	contains(t, "the program", everything(t, r)["program"], "/mine/")
	if !slices.ContainsFunc(r.Diagnostics, func(d snapshot.Diagnostic) bool {
		return d.Object.Kind == "RedirectList" && strings.Contains(d.Message, "takes precedence")
	}) {
		t.Errorf("the diagnostic is missing: %v", r.Diagnostics)
	}
}

// TestTranslator loads a module with the grant and settings of a Translator, and checks that errors are reported on that object.
func TestTranslator(t *testing.T) {
	path := example(t, "header")
	translator := func(name, namespace, more string) string {
		return fmt.Sprintf(`
apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: %s, namespace: %s}
spec:
  source: {file: %s}
  grant: {phases: [ir], reads: ["*"], writes: [{kind: ir/VirtualHost}], namespaces: ["*"], limits: {milliseconds: 60000}}
  %s
`, name, namespace, path, more)
	}
	for _, c := range []struct{ name, text, want string }{
		{"good", translator("t", "gateways", `settings: {label: team, header: x-team}`), ""},
		{"no namespace", translator("t", `""`, `settings: {label: team, header: x-team}`), "metadata.namespace is required"},
		{"wrong namespace", translator("t", "shop", `settings: {label: team, header: x-team}`), "is not a platform namespace"},
		{"wrong settings", translator("t", "gateways", `settings: {label: ""}`), "settings"},
		{"unknown field", translator("t", "gateways", `sittings: {}`), "sittings"},
		{"wrong digest", translator("t", "gateways", `sha256: "`+strings.Repeat("ab", 32)+`"`), "the configuration requires sha256:abab"},
		{"no grant", strings.Replace(translator("t", "gateways", `settings: {label: team, header: x-team}`), "writes: [{kind: ir/VirtualHost}]", "writes: []", 1), "grant.writes"},
	} {
		t.Run(c.name, func(t *testing.T) {
			m, err := New(Options{Namespaces: []string{"gateways"}, CacheDir: cacheDir})
			if err != nil {
				t.Fatal(err)
			}
			defer m.Close()
			s := snapshotOf(t, base+"---"+c.text)
			m.Take(s)
			if err := m.Settle(t.Context()); err != nil {
				t.Fatal(err)
			}
			found := m.Findings()
			if c.want != "" {
				if len(found) != 1 || !strings.Contains(found[0].Message, c.want) || found[0].Object.Kind != "Translator" {
					t.Errorf("found %v, want %q", found, c.want)
				}
				return
			}
			if len(found) > 0 {
				t.Fatal(found)
			}
			contains(t, "the program", everything(t, newCompiler(m).Compile(s))["program"], `{"name":"x-team","value":"red"}`)
		})
	}
}

// TestRejectedByEnvoy checks that a resource is served unchanged if Envoy rejects an optional module's change to it.
func TestRejectedByEnvoy(t *testing.T) {
	optional := spec(t, "cluster", `{"limit":77}`)
	optional.Failure = wasm.OnFailureSkip
	m := start(t, optional)
	c, s := newCompiler(m), snapshotOf(t, base)
	plain := everything(t, newCompiler(nil).Compile(s))
	refused := map[*ir.Unit]string{}
	for _, u := range c.Compile(s).Changed {
		if u.Kind == ir.UnitCluster && strings.Contains(u.Name, "backend") {
			refused[u] = "Envoy's own words"
		}
	}
	if len(refused) != 2 { // the back end's version and the module's
		t.Fatalf("%d units of the cluster are to be validated", len(refused))
	}
	for u := range refused {
		if r, err := envoy.Text(&ir.Resource{Type: ir.TypeCluster, Value: u.Value}); err == nil && !strings.Contains(string(r), "maxRequestsPerConnection") {
			delete(refused, u)
		}
	}
	c.Refuse(refused)
	r := c.Compile(s)
	for k, v := range everything(t, r) {
		if strings.HasPrefix(k, ir.TypeCluster) && v != plain[k] {
			t.Errorf("%s differs from the output without the module", k)
		}
	}
	if !slices.ContainsFunc(r.Diagnostics, func(d snapshot.Diagnostic) bool {
		return d.Code == codeRejected && strings.Contains(d.Message, "(cluster)") && strings.Contains(d.Message, "Envoy's own words") && d.Object.Name == "m"
	}) {
		t.Errorf("the diagnostic is missing: %v", r.Diagnostics)
	}
	if len(r.Written) != 0 {
		t.Errorf("the write is still reported: %v", r.Written)
	}
}
