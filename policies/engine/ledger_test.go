package engine

import (
	"fmt"
	"strconv"
	"testing"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/index"
	"github.com/chancery-gateway/chancery/snapshot"
	decoder "github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// roundOf enforces all policies of the set for the tenant shop.
func roundOf(s *Set, store *index.Store) Round {
	return Round{
		Set:      s,
		Store:    store,
		Policies: map[string][]*Policy{"shop": s.Policies},
		Enforced: func(*Policy) bool { return true },
		Input: func(s *Subject, _ *index.Document) InputFunc {
			return constantInput(`{"object": ` + string(s.JSON) + "}")
		},
		Parallel: func(n int, do func(int)) {
			for i := range n {
				do(i)
			}
		},
	}
}

// ledgerFixture has one policy of the tenant shop, which denies a Mapping unless its Service has the label ready: "true".
type ledgerFixture struct {
	*Ledger
	round   Round
	index   *index.Index
	objects *snapshot.Snapshot
}

func newLedgerFixture(t *testing.T) *ledgerFixture {
	t.Helper()
	const rule = `deny contains "not ready" if not data.chancery.index.services[input.object.spec.service].labels.ready == "true"`
	tenant := decodeObject(t, `{"apiVersion": "chancery.dev/v1alpha1", "kind": "Tenant", "metadata": {"name": "shop"}, "spec": {"owner": "o", "namespaces": ["shop"]}}`)
	f := &ledgerFixture{Ledger: NewLedger(false), objects: snapshot.Empty().Derive([]*snapshot.Object{tenant}, nil, nil)}
	f.index = index.New(api.NewTenancy(api.Read(f.objects).Tenants, f.objects))
	f.round = roundOf(loadValid(t, nil, policyIn("shop", "a", api.PolicySpec{Rego: shopHead + rule})), index.NewStore(f.index, nil))
	return f
}

func decodeObject(t *testing.T, text string) *snapshot.Object {
	t.Helper()
	o, diags := decoder.Decode([]byte(text), snapshot.Source{}, nil)
	if o == nil {
		t.Fatal(diags)
	}
	return o
}

func (f *ledgerFixture) submitMapping(name, service string) {
	text := fmt.Appendf(nil, `{"spec": {"service": "shop/%s"}}`, service)
	f.Submit(snapshot.Ref{Name: name}, []Subject{{JSON: text, Policies: f.round.Set.Policies}})
}

// setService deletes the Service if ready is "".
func (f *ledgerFixture) setService(t *testing.T, name, ready string) {
	t.Helper()
	const format = `{"apiVersion": "v1", "kind": "Service", "metadata": {"name": %q, "namespace": "shop", "labels": {"ready": %q}}, "spec": {}}`
	o, before := decodeObject(t, fmt.Sprintf(format, name, ready)), f.objects
	if ready == "" {
		f.objects = before.Derive(nil, []snapshot.Ref{o.Ref}, nil)
	} else {
		f.objects = before.Derive([]*snapshot.Object{o}, nil, nil)
	}
	f.Invalidate(f.index.Update(f.objects.Changes(before)))
}

// settle returns the objects whose answers may have changed, each with its results.
func (f *ledgerFixture) settle() (out []string) {
	for _, ref := range f.Settle(f.round) {
		out = append(out, fmt.Sprint(ref.Name, " ", outcomesOf(f.Answer(ref, 0))))
	}
	return out
}

func (f *ledgerFixture) chargedSteps() int64 {
	return f.accounts["shop"].usages[f.round.Set.Policies[0].Revision].steps
}

func TestLedgerEvaluatesOnlyTheReadersOfAChangedEntryAgain(t *testing.T) {
	t.Parallel()
	f := newLedgerFixture(t)
	f.submitMapping("a", "a")
	f.submitMapping("b", "b")
	testenv.EqualLines(t, f.settle(), `a ["not ready"]`, `b ["not ready"]`)
	for _, step := range []struct{ ready, want string }{{"true", "a []"}, {"false", `a ["not ready"]`}, {"true", "a []"}, {"", `a ["not ready"]`}} {
		f.setService(t, "a", step.ready)
		testenv.EqualLines(t, f.settle(), step.want)
	}
	f.submitMapping("c", "b")
	testenv.EqualLines(t, f.settle(), `c ["not ready"]`)
	f.round.Store = index.NewStore(f.index, nil)
	testenv.EqualLines(t, f.settle())
	// Two objects at first, and one for each edit of the Service. c shares the outcome of b.
	testenv.Same(t, "evaluations", f.round.Set.Policies[0].Stats.Evaluations.Load(), 6)
	testenv.EqualLines(t, outcomesOf(f.Answer(snapshot.Ref{Name: "a"}, 1)))
}

func TestFallbackStaysChargedOnceUntilTheNextEdit(t *testing.T) {
	t.Parallel()
	f := newLedgerFixture(t)
	f.submitMapping("a", "a")
	f.settle()
	written := f.chargedSteps()
	f.round.Repeated = true
	for _, service := range []string{"b", "a"} {
		f.submitMapping("a", service)
		f.settle()
		testenv.Same(t, "steps for both versions", f.chargedSteps(), 2*written)
	}
}

func TestOutcomeThatAFallbackInvalidatesStaysCharged(t *testing.T) {
	t.Parallel()
	charged := func(isRepeated bool) int64 {
		f := newLedgerFixture(t)
		f.submitMapping("a", "a")
		f.settle()
		f.round.Repeated = isRepeated
		f.setService(t, "a", "true")
		f.settle()
		return f.chargedSteps()
	}
	if fallback, edit := charged(true), charged(false); fallback <= edit {
		t.Errorf("%d steps after a fallback, want more than the %d after an edit", fallback, edit)
	}
}

func TestReplacedVersionCanBeInvalidatedTwice(t *testing.T) {
	t.Parallel()
	f := newLedgerFixture(t)
	f.submitMapping("a", "a")
	f.settle()
	f.round.Repeated = true
	f.submitMapping("a", "b")
	f.settle()
	f.setService(t, "a", "true")
	testenv.EqualLines(t, f.settle())
	f.setService(t, "b", "true")
	testenv.EqualLines(t, f.settle(), "a []")
}

func TestEvictionBoundsUnusedOutcomesAndIndexEntries(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ outcomes, entries, wantOutcomes, wantEntries int }{
		"few of both":   {10, 10, 10, 10},
		"many outcomes": {300, 10, 0, 0},
		"many entries":  {10, 300, 10, 0},
	} {
		t.Run(name, func(t *testing.T) {
			a, u := newAccount("shop", false), &policyUsage{outcomes: map[index.Print]*outcome{}}
			a.usages["revision"] = u
			for i := range c.outcomes {
				u.outcomes[index.Print{uint64(i)}] = &outcome{}
			}
			for i := range c.entries {
				a.visible[index.Key{Name: strconv.Itoa(i)}] = nil
			}
			a.evict()
			testenv.Same(t, "outcomes", len(u.outcomes), c.wantOutcomes)
			testenv.Same(t, "entries", len(a.visible), c.wantEntries)
		})
	}
}

func TestSubjectsWithoutFingerprintsShareNoOutcome(t *testing.T) {
	t.Parallel()
	u := &policyUsage{outcomes: map[index.Print]*outcome{}}
	if u.outcome(&Subject{JSON: []byte("1")}, nil) == u.outcome(&Subject{JSON: []byte("2")}, nil) {
		t.Error("different subjects share an outcome")
	}
}
