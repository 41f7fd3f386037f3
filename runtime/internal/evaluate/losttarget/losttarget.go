// Package losttarget keeps the guards of a RoutePolicy effective after the loss of a target.
//
// Suppose that a policy requires a login on the route for /admin, and that the route for / has the same backend. If the first
// route is renamed, deleted or detached from its Gateway, every object is still valid, but GET /admin passes without a login.
// Only a comparison with the last served configuration shows that. [Tracker.Update] works in four steps:
//
//  1. It finds the guarded routes of the [Baseline] that have changed, and how each was bound to its policy (changes.go).
//  2. It keeps the bindings that the policy still asks for (isBound), and whose routes have not just moved (isLost).
//  3. It records the requests of those routes as areas, which outlive the routes and the process (record.go).
//  4. It returns the requests in all areas that now reach a backend without the policy's guards. The evaluator closes them.
//
// TCP and TLS routes are simpler, and take the first three steps in streams.go. unmatched.go covers a typo in the policy itself,
// and tenants.go the loss of the Tenant by which it selects routes.
//
// In this package, a parent is a Host, Gateway, ListenerSet or listener: a target whose policies apply to all of its routes.
package losttarget

import (
	"cmp"
	"maps"
	"sync"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/object"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Baseline is the last served configuration. It is immutable.
type Baseline struct {
	// Admitted holds the objects that the admission stage passed on.
	Admitted *snapshot.Snapshot
	// Program is compiled from Admitted, and has no closures. It is nil after a restart.
	Program *ir.Program
	// Grants are the tenants of Program, or nil.
	Grants *tenancy.Grants
	Lost   Set
}

// Round is one compile of the evaluator.
type Round struct {
	// Given is the source's snapshot, which includes rejected objects.
	Given  *snapshot.Snapshot
	Result *translators.Result
	// Served is the program of Result as Envoy would run it without closures.
	Served   *ir.Program
	Baseline *Baseline
	// Shared are the lost targets that other replicas have recorded.
	Shared Set
	// MayClose reports whether a policy has the authority to close these requests.
	MayClose func(policy snapshot.Ref, w *access.Widening) bool

	// bySource caches generatedPolicies.
	bySource map[snapshot.Ref][]*ir.RoutePolicy
	// selections caches selectionOf.
	selections map[snapshot.Ref]*selection
	// tenantChanges caches tenants.
	tenantChanges *tenantChanges
}

// Tracker finds lost targets. Each update starts again from the baseline, so a round that is not served leaves no trace. The zero
// value is ready for use.
type Tracker struct {
	lost Set
	// closed has an example of the requests that each lost target closes.
	closed map[binding]string

	// recompiled caches the program of a baseline that has only its objects.
	baseline   *Baseline
	recompiled *ir.Program
	// tables caches the searches of the last update. It is nil if there were none.
	tables *access.Tables
}

// Lost returns the lost targets of the last update. If that round is served, they belong in the next Baseline.
func (t *Tracker) Lost() Set { return t.lost }

// Update finds the lost targets of a round, and returns their requests that would reach a backend without their guards.
func (t *Tracker) Update(in *Round) (closing []access.Widening) {
	t.lost = in.findLost(t.baselineProgram(in))
	t.closed = map[binding]string{}
	if len(t.lost) == 0 {
		t.tables = nil
		return nil
	}
	tables := access.NewTables(in.Served)
	tables.Inherit(t.tables)
	t.tables = tables
	for b, l := range t.lost {
		for _, policy := range in.boundPolicies(l) {
			closing = append(closing, t.unguardedRequests(in, l, policy)...)
		}
		// Many routes come and go under one policy, so a deleted one is recorded only while it closes requests.
		isDeletedRoute := l.By != byReference && in.existing(b.Target.Object) == nil
		if isDeletedRoute && t.closed[b] == "" {
			delete(t.lost, b)
		}
	}
	return closing
}

// unguardedRequests returns the requests to close for one lost target, and notes an example.
func (t *Tracker) unguardedRequests(in *Round, l *record, policy *ir.RoutePolicy) (closing []access.Widening) {
	for i := range l.Areas {
		for _, w := range t.tables.Unguarded(&l.Areas[i].Area, policy) {
			if !in.MayClose(l.Policy, &w) || in.isOffboarded(l, &w) {
				continue
			}
			w.Cause = l.Policy
			closing = append(closing, w)
			if t.closed[l.binding] == "" && len(w.Origins) > 0 {
				t.closed[l.binding] = describeRequest(&w) + " would reach " + w.Origins[0].String()
			}
		}
	}
	return closing
}

// findLost returns the recorded targets that are still lost, and those that the round loses. before may be nil.
func (in *Round) findLost(before *ir.Program) Set {
	known := Set{}
	maps.Copy(known, in.Shared)
	maps.Copy(known, in.Baseline.Lost)
	changed := in.changedBindings(before)
	lost := in.newlyLostStreams(before)
	if len(known)+len(changed) == 0 {
		return lost
	}
	if lost == nil {
		lost = Set{}
	}
	p := in.place(in.routesOf(known, changed))
	for _, l := range known {
		if source := sourceOf(in.admitted(l.Policy)); source != l.Source && l.Source == (snapshot.Ref{}) {
			l = new(*l)
			l.Source = source // 0.6.0 did not store it.
		}
		l = in.withAwaited(l)
		if in.isBound(l) {
			lost.add(l, p.remainingAreas(l))
		}
	}
	tablesBefore := sync.OnceValue(func() *access.Tables { return access.NewTables(before) })
	for _, c := range changed {
		if in.isBound(c.record) {
			lost.add(c.record, p.newAreas(c, tablesBefore))
		}
	}
	return lost
}

// baselineProgram returns the program of the baseline, or nil if it cannot have a target that is now lost.
func (t *Tracker) baselineProgram(in *Round) *ir.Program {
	if t.baseline != in.Baseline {
		t.baseline, t.recompiled = in.Baseline, nil
	}
	if in.Baseline.Program != nil {
		return in.Baseline.Program
	}
	if t.recompiled == nil {
		t.recompiled = in.recompileBaseline()
	}
	return t.recompiled
}

// recompileBaseline compiles the stored objects, because a target can be deleted while Chancery is not running. It returns nil if
// they have no RoutePolicy or are unchanged.
func (in *Round) recompileBaseline() *ir.Program {
	stored := in.Baseline.Admitted
	if stored.Len(v1alpha1.KindRoutePolicy) == 0 {
		return nil
	}
	var secrets []*snapshot.Object // Most of their content is not stored, so the current versions are used.
	edited := false
	for _, c := range in.Result.Admitted.Changes(stored) {
		if c.New != nil && c.New.GroupKind() == snapshot.KindSecret {
			secrets = append(secrets, c.New)
		} else if c.Old != nil && c.Old.Hash != object.Hash(c.New) {
			edited = true
		}
	}
	if !edited {
		return nil
	}
	objects := stored.Derive(secrets, nil, nil)
	objects.Forget()
	compiler := in.Result.Intermediate.Compiler.Preview(nil)
	compiler.AssumeTenants(in.tenants().removed())
	return compiler.Compile(objects).Program
}

func (in *Round) admitted(ref snapshot.Ref) *snapshot.Object {
	return object.Get(in.Result.Admitted, ref)
}

// existing returns an object even if it is rejected or generated, or nil.
func (in *Round) existing(ref snapshot.Ref) *snapshot.Object {
	return cmp.Or(in.admitted(ref), object.Get(in.Given, ref))
}
