package engine

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// doublings returns 30 lines. In the format, %[1]s is a new variable, and %[2]s the previous one.
func doublings(format string) string {
	var lines []string
	for i := range 30 {
		lines = append(lines, fmt.Sprintf(format, fmt.Sprint("a", i+1), fmt.Sprint("a", i)))
	}
	return "\n" + strings.Join(lines, "\n") + "\n"
}

var (
	costlyRules = denyAll + "a0 := 1" + doublings("%s := [%s, %[2]s]")
	tenantCount atomic.Int64
)

// newTenant returns a name for which the process has no results, also with -count.
func newTenant() string { return fmt.Sprint("t", tenantCount.Add(1)) }

func tenantPolicy(tenant, name, rules string) *api.Policy {
	return policyIn(tenant, name, api.PolicySpec{Rego: "package chancery.tenants." + tenant + "." + name + "\nimport rego.v2\n" + rules})
}

// countingLoader counts its children. The programs replace the first ones.
func countingLoader(programs ...string) (l *Loader, children *int) {
	l = NewLoader()
	children = new(0)
	l.executable = func() (string, error) {
		*children++
		if *children <= len(programs) {
			return programs[*children-1], nil
		}
		return ownExecutable()
	}
	return l, children
}

// script must be called before t.Parallel, because a child that another test starts meanwhile keeps the file open for writing.
func script(t *testing.T, commands string) string {
	path := filepath.Join(t.TempDir(), "child")
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+commands+"\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	return path
}

func codesOf(s *Set) (codes []string) {
	for _, d := range s.Findings {
		codes = append(codes, d.Severity.String()+" "+d.Code.ID)
	}
	return codes
}

func TestEachExponentialStepIsStopped(t *testing.T) {
	t.Parallel()
	references := "# METADATA\n# custom:\n#   defaults: {a: 1}\n#   parameters:\n#     $ref: '#/definitions/a30'\n#     definitions:\n#       a0: {type: object}" +
		doublings("#       %s: {allOf: [{$ref: '#/definitions/%s'}, {$ref: '#/definitions/%[2]s'}]}")
	for name, c := range map[string]struct{ metadata, rules string }{
		"parser":              {rules: "deny contains " + strings.Repeat("{1 | ", 40) + "true" + strings.Repeat("}", 40)},
		"types of values":     {rules: costlyRules},
		"types of parameters": {rules: "a0([_, _]) if true" + doublings("%s([x, y]) if { %s(x); %[2]s(y) }") + "deny contains 1 if a30(input)"},
		"schema":              {metadata: references, rules: denyAll},
	} {
		t.Run(name, func(t *testing.T) {
			p := tenantPolicy(newTenant(), "p", c.rules)
			p.Spec.Rego = c.metadata + p.Spec.Rego
			l := NewLoader()
			l.cpuLimit = 300 * time.Millisecond / cpuSlowdown
			s := l.Load(sourcesOf(nil, p))
			testenv.EqualLines(t, codesOf(s), "error CH-POLICY-030")
			if !s.Policies[0].FailedCostCheck || len(l.parsed) > 0 {
				t.Errorf("the text was parsed: %v", s.Findings)
			}
		})
	}
}

func TestCostlyTenantFailsAloneAndInAChildOfItsOwn(t *testing.T) {
	testenv.Integration(t)
	t.Parallel()
	prefix := newTenant()
	in := sourcesOf(nil, tenantPolicy(prefix+"a", "p", denyAll), tenantPolicy(prefix+"b", "cheap", denyAll), tenantPolicy(prefix+"b", "costly", costlyRules),
		tenantPolicy(prefix+"c", "p", denyAll), tenantPolicy(prefix+"d", "p", denyAll))
	l, children := countingLoader()
	l.cpuLimit = reviewCPULimit
	s := l.Load(in)
	testenv.EqualLines(t, states(s), prefix+"a/p", prefix+"b/cheap (broken)", prefix+"b/costly (broken)", prefix+"c/p", prefix+"d/p")
	testenv.Same(t, "children: for a and b, for b alone, and for c and d", *children, 3)
}

func TestChildStartsOnlyForNewRegoOfATenant(t *testing.T) {
	t.Parallel()
	tenant := newTenant()
	libraries := func(used, unused int) []Module {
		return regoFiles("package chancery.lib.a\nlimit := data.chancery.lib.b.limit",
			fmt.Sprint("package chancery.lib.b\nlimit := ", used), fmt.Sprint("package chancery.lib.c\nlimit := ", unused))
	}
	p := tenantPolicy(tenant, "p", `deny contains "no" if data.chancery.lib.a.limit > 1`)
	narrowed := *p
	narrowed.Spec.Match.Namespaces = []string{"a"}
	for _, step := range []struct {
		name     string
		in       Input
		children int
	}{
		{"only the platform's Rego", sourcesOf(libraries(1, 1), policyIn("platform", "p", api.PolicySpec{Rego: admissionHead + denyAll})), 0},
		{"two new tenants", sourcesOf(libraries(1, 1), p, tenantPolicy(newTenant(), "p", denyAll)), 1},
		{"the same text", sourcesOf(libraries(1, 1), &narrowed), 0},
		{"an edit of a library that is not imported", sourcesOf(libraries(1, 2), p), 0},
		{"an edit of a library that is imported indirectly", sourcesOf(libraries(2, 1), p), 1},
		{"the revert of that edit", sourcesOf(libraries(1, 1), p), 0},
	} {
		l, children := countingLoader()
		testenv.EqualLines(t, codesOf(l.Load(step.in)))
		testenv.Same(t, "children for "+step.name, *children, step.children)
	}
}

func TestChildCompilesTheImportedRulesThatTheParentCompiles(t *testing.T) {
	t.Parallel()
	in := sourcesOf(regoFiles("package chancery.lib.l\npair := [1, 1]\nbroken := x"))
	parent := NewLoader().Load(in).sharedLibrary()
	child := parent.source.unit().library
	testenv.Same(t, "rules", len(child.rules), 2)
	for path, rules := range parent.rules {
		testenv.Same(t, path+" is broken", child.rules[path].broken != nil, rules.broken != nil)
	}
}

func TestKilledChildGivesNoResult(t *testing.T) {
	killed := script(t, "kill -KILL $$")
	missing := filepath.Join(t.TempDir(), "missing")
	for name, c := range map[string]struct {
		programs []string
		want     []string
	}{
		"once":                      {[]string{killed}, nil},
		"twice":                     {[]string{killed, killed}, []string{"error CH-POLICY-050"}},
		"and the next cannot start": {[]string{killed, missing}, []string{"error CH-POLICY-050"}},
	} {
		t.Run(name, func(t *testing.T) {
			in := sourcesOf(nil, tenantPolicy(newTenant(), "p", denyAll))
			l, _ := countingLoader(c.programs...)
			s := l.Load(in)
			testenv.EqualLines(t, codesOf(s), c.want...)
			testenv.Same(t, "provisional", s.Provisional, c.want != nil)
			testenv.Same(t, "broken", s.Policies[0].Broken != nil, c.want != nil)
			testenv.EqualLines(t, codesOf(l.Load(in)))
		})
	}
}

func TestRegoIsCompiledDirectlyIfNoChildCanStart(t *testing.T) {
	for name, program := range map[string]string{"no file": filepath.Join(t.TempDir(), "missing"), "an earlier init exits": script(t, "exit 3")} {
		t.Run(name, func(t *testing.T) {
			l, children := countingLoader(program)
			s := l.Load(sourcesOf(nil, tenantPolicy(newTenant(), "p", denyAll), tenantPolicy(newTenant(), "p", denyAll)))
			testenv.EqualLines(t, codesOf(s), "warning CH-POLICY-050")
			testenv.Same(t, "attempts", *children, 1)
			if len(s.Policies) != 2 || slices.ContainsFunc(s.Policies, func(p *Policy) bool { return p.Broken != nil }) {
				t.Errorf("got %q, want two valid policies", states(s))
			}
		})
	}
}

func regoForReview(p *api.Policy) *TenantRego {
	in := sourcesOf(nil, p)
	in.PlatformOnly = true
	return NewLoader().Load(in).TenantRego(p.Object.Namespace)
}

func TestLoadUsesThePassedReviewOnly(t *testing.T) {
	testenv.Integration(t)
	t.Parallel()
	cheap := tenantPolicy(newTenant(), "p", denyAll)
	if d := regoForReview(cheap).Review(t.Context(), cheap.Object); d != nil {
		t.Fatal(d)
	}
	l, children := countingLoader()
	testenv.EqualLines(t, codesOf(l.Load(sourcesOf(nil, cheap))))
	testenv.Same(t, "children", *children, 0)

	costly := tenantPolicy(newTenant(), "p", "deny contains "+strings.Repeat("{1 | ", 40)+"true"+strings.Repeat("}", 40))
	rego := regoForReview(costly)
	d := rego.Review(t.Context(), costly.Object)
	if d == nil || d.Code != codeTooBig || !strings.HasSuffix(d.Message, "takes more than 1s of CPU time") {
		t.Errorf("got %v", d)
	}
	_, isKnown := rego.knownCost()
	testenv.Same(t, "the result counts for the higher limit of a load", isKnown, false)
}

func TestReviewWithoutAResultIsRejected(t *testing.T) {
	t.Parallel()
	p := tenantPolicy(newTenant(), "p", denyAll)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if d := regoForReview(p).Review(ctx, p.Object); d == nil || d.Code != codeUnknownCost {
		t.Errorf("got %v", d)
	}
}

// It is not parallel, because the checks of other tests would end the idle children.
func TestReviewsShareChildrenThatHaveTheirLibrary(t *testing.T) {
	children := 0
	review := func(library string) {
		in := sourcesOf(regoFiles("package chancery.lib.l\nlimit := "+library), tenantPolicy(newTenant(), "p", denyAll))
		in.PlatformOnly = true
		c := &costChecker{limit: reviewCPULimit, sharesChild: true, executable: func() (string, error) {
			children++
			return ownExecutable()
		}}
		defer c.close()
		if err := c.check(t.Context(), NewLoader().Load(in).TenantRego(in.Policies[0].Object.Namespace)); err != nil {
			t.Fatal(err)
		}
	}
	for range 20 {
		review("1")
	}
	if children > cap(childSlots) {
		t.Errorf("20 reviews start %d children, want at most one for each slot", children)
	}
	children = 0
	review("2")
	testenv.Same(t, "children for another library", children, 1)
	testenv.Eventually(t, "the idle children have ended", func() bool { return len(childSlots) == 0 })
}

func TestAtMostTwoChildrenRun(t *testing.T) {
	t.Parallel()
	var running atomic.Int64
	var checks sync.WaitGroup
	for range 5 {
		rego := regoForReview(tenantPolicy(newTenant(), "p", denyAll))
		checks.Go(func() {
			c := &costChecker{limit: loadCPULimit, executable: func() (string, error) {
				if n := running.Add(1); n > 2 {
					t.Errorf("%d children run", n)
				}
				return ownExecutable()
			}}
			defer c.close()
			defer running.Add(-1)
			if err := c.check(t.Context(), rego); err != nil {
				t.Error(err)
			}
		})
	}
	checks.Wait()
}

// BenchmarkCostCheckOf200Tenants reports the CPU time of the cost check for a pod's start.
func BenchmarkCostCheckOf200Tenants(b *testing.B) {
	var children time.Duration
	for b.Loop() {
		c := &costChecker{limit: loadCPULimit, executable: ownExecutable}
		for range 200 {
			rules := `deny contains "no" if input.route.timeout_ms > 5` + "\n" + `warn contains "open" if not input.route.auth.required`
			if err := c.check(b.Context(), regoForReview(tenantPolicy(newTenant(), "p", rules))); err != nil {
				b.Fatal(err)
			}
		}
		command := c.child.command
		c.close()
		children += command.ProcessState.UserTime() + command.ProcessState.SystemTime()
	}
	b.ReportMetric(children.Seconds()/float64(b.N), "child-cpu-s/op")
}
