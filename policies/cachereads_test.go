package policies_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/policies/api"
)

// mappingPolicy returns a policy for Mappings. In its rules, SPEC and META abbreviate parts of the object.
func mappingPolicy(name, custom, body string) string {
	body = strings.NewReplacer("SPEC", "input.object.spec", "META", "input.object.metadata").Replace(body)
	return fmt.Sprintf("# METADATA\n# custom: {match: {kinds: [Mapping]}, %s}\npackage chancery.admission.%s\n%s\n", custom, name, body)
}

// inputUses are rule bodies that set v, each followed by the rules that it needs. Each becomes a policy of its own, so that
// the reads of another rule cannot hide a missed read.
var inputUses = [][2]string{
	{`v := SPEC.weight`},
	{`not SPEC.retry_policy; v := 1`},
	{`not SPEC.retry_policy.num_retries; v := 1`},
	{`unused := SPEC.retry_policy; v := 1`},
	{`s := SPEC; s.bypass_auth; r := s.retry_policy; v := r.num_retries`},
	{`i := input; v := i.object.spec.weight`},
	{`s := SPEC.retry_policy; s.retry_on; v := count(s)`},
	{`s := SPEC.retry_policy; copied := s; v := copied.num_retries`},
	{`s := META.labels; v := [k | s[k]]`},
	{`s := META.labels; every x in s { x == "a" }; v := 1`},
	{`s := META.labels; every x in ["a"] { s.tier == x }; v := 1`},
	{`s := META.labels; v := $"{s} {s.tier}"`},
	{`s := META.labels; v := {"tier": "a"} == s`},
	{`s := META.labels; v := s in {{"tier": "a"}}`},
	{`s := META.labels; v := [s][0].tier`},
	{`{"tier": v} = META.labels`},
	{`s = META.labels; s = input.old.metadata.labels; v := 1`},
	{`s = {"tier": "a"}; not s = META.labels; v := 1`},
	{`v := [[1 | s = SPEC.retry_policy; s.num_retries], [1 | s = META.labels; s.tier]]`},
	{`some k in ["weight", "retry_policy"]; v := SPEC[k]`},
	{`v := object.get(SPEC, "retry_policy", SPEC.weight)`},
	{`v := object.get(META, ["labels", "tier"], 0)`},
	{`v := object.get(META.labels, [], 0)`},
	{`s := META.labels; v := object.get(s, "owner", s)`},
	{`v := object.get(SPEC.retry_policy, "x", 0)`},
	{`walk(META.labels, v)`},
	{`v := to_number(SPEC.rewrite); SPEC.service == "a"`},
	{`v := f({"tier": "a"})`, `f(s) if s = META.labels`},
	{`v := f(SPEC)`, `f(s) := s.weight`},
	{`v := p`, `p[s].x.y := 1 if s := META.labels`},
	{`v := p.tier`, `p := s if s := META.labels`},
	{`v := p`, `p := 1 if SPEC.bypass_auth else := SPEC.weight`},
	{`v := p`, "p := 1 if SPEC.bypass_auth\np := 2 if SPEC.weight"},
	{`v := p`, "p contains 1 if startswith(SPEC.service, \"e\")\np contains 2 if endswith(SPEC.service, \"l\")\np contains 3 if SPEC.weight in {3, 4}"},
	{`v := data.chancery.lib.shared.tier with input as META`},
	{`some k in ["weight", "tier"]; v := data.chancery.lib.shared[k]`},
	{`data.chancery.index.services[concat("/", [META.namespace, SPEC.service])]; v := 1`},
	{`v := [input.tenant.namespaces, input.parameters]`},
	{`v := input.namespace.name`},
	{`v := input.operation`},
	{`not input.old; v := 1`},
	{`v := input.old.spec.weight != SPEC.weight`},
	{`v := SPEC.timeout_ms`, `mutate contains {"op": "default", "path": "spec.timeout_ms", "value": input.old.spec.weight}`},
}

func TestCachedDecisionsEqualUncachedDecisions(t *testing.T) {
	t.Parallel()
	files := []string{
		"shared.rego", "package chancery.lib.shared\nweight := input.object.spec.weight\ntier := input.labels.tier",
		"evil.rego", mappingPolicy("evil", "", `deny contains "evil" if SPEC.service == "evil"`),
	}
	for i, use := range inputUses {
		name := fmt.Sprint("p", i)
		body := fmt.Sprintf("warn contains json.marshal(v) if { %s }\n%s", use[0], use[1])
		files = append(files, name+".rego", mappingPolicy(name, "writes: [spec.timeout_ms]", body))
	}
	supply := rules(files...)
	build := func(uncached bool) *policies.Admitter {
		return policies.New(policies.Options{Point: api.PointCLI, Forgetful: uncached, Namespaces: []string{"platform"},
			Supply: func() *policies.Supply { return supply }, Now: func() time.Time { return time.Unix(0, 0) }})
	}
	exceptions := ""
	for i := range 30 {
		exceptions += strings.Replace(exception("platform", "evil", fmt.Sprint("m", i), "2027-01-01T00:00:00Z"), "namespace: x", "namespace: free", 1)
	}
	rng := rand.New(rand.NewPCG(7, 8))
	s := snapshotOf(t, lookalikes(rng, 60)+exceptions)
	cached, uncached := build(false), build(true)
	render := func(v *policies.Verdict) string { return fmt.Sprint(v.Denied, v.Changes, lines(v.Findings)) }
	var all strings.Builder
	compare := func(got, want string) {
		t.Helper()
		if got != want {
			t.Fatalf("cached\n%s\nuncached\n%s", got, want)
		}
		all.WriteString(got)
	}
	compare(otherNamespaces(cached.Admit(s)), otherNamespaces(uncached.Admit(s)))
	objects := parse(t, "requests.yaml", lookalikes(rng, 200))
	for _, o := range objects {
		if o.Kind != "Mapping" {
			continue
		}
		old, operation := objects[rng.IntN(len(objects))], "UPDATE"
		if rng.IntN(3) == 0 {
			old, operation = nil, "CREATE"
		}
		compare(render(cached.Review(s, o, old, operation)), render(uncached.Review(s, o, old, operation)))
	}
	if !strings.Contains(all.String(), "waived until") {
		t.Error("no exception applied")
	}
	var hits, mutations int64
	for _, p := range cached.Policies() {
		if p.Stats.Warnings.Load()+p.Stats.Denials.Load()+p.Stats.Errors.Load() == 0 {
			t.Errorf("policy %s had no effect: %v", p.ID, p.Broken)
		}
		hits += p.Stats.Remembered.Load()
		mutations += p.Stats.Mutations.Load()
	}
	if hits < 5000 || mutations == 0 {
		t.Errorf("%d cache hits and %d mutations are too few", hits, mutations)
	}
}

func TestEvaluationsDependOnTheFieldsRead(t *testing.T) {
	t.Parallel()
	const loop = "d := [0, 1, 2, 3, 4, 5, 6, 7, 8, 9]; count([1 | some a in d; some b in d; some c in d; some e in d]) > 0"
	table := strings.Repeat("deny contains \"x\" if SPEC.timeout_ms == 4\n", 101)
	for name, c := range map[string]struct {
		custom, rule         string
		evaluations, denials int64
	}{
		"name in the message":        {"", `deny contains META.name if SPEC.timeout_ms > 9`, 5, 0},
		"name in a denial":           {"", `deny contains META.name if SPEC.timeout_ms == 4`, 8, 4},
		"alias":                      {"", `deny contains META.name if { s := SPEC; s.bypass_auth; s.prefix == "/" }`, 1, 0},
		"object.get":                 {"", `deny contains META.name if object.get(SPEC, "weight", 0) > 0`, 1, 0},
		"whole value":                {"", `deny contains "x" if count(SPEC) == 0`, 20, 0},
		"many rules":                 {"", strings.Replace(table, "== 4", "== 9", 100), 5, 4},
		"many steps":                 {"", `deny contains "x" if { ` + loop + `; SPEC.timeout_ms > 3 }`, 5, 4},
		"fits only with the index":   {"deadline: 10us", `deny contains "x" if { ` + loop + `; SPEC.timeout_ms == 9 }`, 5, 0},
		"error that the index skips": {"", `deny contains "x" if { to_number(SPEC.hostname); SPEC.timeout_ms == 9 }`, 20, 0},
	} {
		a, s := admitter(rules("p.rego", mappingPolicy("p", c.custom, c.rule))), snapshotOf(t, "")
		for i := range 20 { // one at a time, because concurrent evaluations can both miss
			s = s.Derive(parse(t, "m.yaml", mapping("x", fmt.Sprint("m", i), fmt.Sprint(", timeout_ms: ", i%5))), nil, nil)
			a.Admit(s)
		}
		n := a.Policies()[0].Stats
		got := [...]int64{n.Evaluations.Load(), n.Remembered.Load(), n.Denials.Load(), n.Errors.Load(), a.Counts().Converted.Load()}
		if want := [...]int64{c.evaluations, 20 - c.evaluations, c.denials, 0, 20}; got != want {
			t.Errorf("%s: evaluations, hits, denials, errors and decodes are %v, want %v", name, got, want)
		}
	}
}

func TestLibraryAuthPoliciesShareOneEvaluation(t *testing.T) {
	t.Parallel()
	supply := rules()
	for _, m := range fullLibrary().Modules {
		if strings.HasSuffix(m.File, "_auth.rego") {
			supply.Modules = append(supply.Modules, m)
		}
	}
	a := admitter(supply)
	c, s := compiler(a), snapshotOf(t, platform()+doc(emissaryV3, "AuthService", "platform/auth", "auth_service: auth")+mapping("x", "first", ""))
	c.Compile(s)
	c.Compile(s.Derive(parse(t, "m.yaml", manyMappings(50)), nil, nil))
	got := map[string][2]int64{}
	for _, p := range a.Policies() {
		got[p.ID] = [2]int64{p.Stats.Evaluations.Load(), p.Stats.Remembered.Load()}
	}
	if want := "map[no_bypass_auth:[1 50] require_auth:[1 50]]"; fmt.Sprint(got) != want {
		t.Errorf("evaluations and hits are %v, want %s", got, want)
	}
}
