package losttarget

import (
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/object"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/salvage"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// The lost target of a generated RoutePolicy belongs to the source object. A Wasm module may move the target to a policy with
// another name, and generates no policy while it fails.

// sourceOf returns the custom object that o, which may be nil, was generated from or stands in for. Otherwise it is zero.
func sourceOf(o *snapshot.Object) snapshot.Ref {
	if o == nil || o.Parent == nil || o.Parent.Spec != nil {
		return snapshot.Ref{}
	}
	return o.Parent.Ref
}

// successors returns the guarding policies that the round has in place of an earlier one: that with its name, and the others of
// its source.
func (in *Round) successors(policy, source snapshot.Ref) []*ir.RoutePolicy {
	var found []*ir.RoutePolicy
	if p := in.guardingPolicy(policy); p != nil {
		found = append(found, p)
	}
	if source == (snapshot.Ref{}) {
		return found
	}
	for _, p := range in.generatedPolicies()[source] {
		if !slices.Contains(found, p) {
			found = append(found, p)
		}
	}
	return found
}

// inheritedBindings returns the bindings that find gives for the successors of a policy of the baseline.
func (in *Round) inheritedBindings(policy snapshot.Ref, find func(*ir.RoutePolicy) []*record) (out []*record) {
	source := sourceOf(object.Get(in.Baseline.Admitted, policy))
	if !object.IsRoutePolicy(policy) {
		source = policy // A route records a stand-in under the name of its source.
	}
	for _, p := range in.successors(policy, source) {
		if in.addsUnmatched(p.Origin.Ref) {
			p = in.earlierPolicy(p.Origin.Ref) // Only that version shows how the former targets were bound.
		}
		for _, l := range find(p) {
			isInherited := l.Policy == policy || l.By == byReference
			isClaim := policy == source && sourceOf(object.Get(in.Baseline.Admitted, l.Target.Object)) == source // It was never guarded.
			if isInherited && !isClaim {
				out = append(out, in.withAwaited(l))
			}
		}
	}
	return out
}

// generatedPolicies returns the guarding policies of the round by source.
func (in *Round) generatedPolicies() map[snapshot.Ref][]*ir.RoutePolicy {
	if in.bySource != nil {
		return in.bySource
	}
	in.bySource = map[snapshot.Ref][]*ir.RoutePolicy{}
	withheld := in.Result.Intermediate.Compiler.WithheldPolicies()
	slices.SortFunc(withheld, func(a, b *snapshot.Object) int { return a.Compare(b.Ref) })
	for _, o := range slices.AppendSeq(withheld, in.Result.Admitted.List(v1alpha1.KindRoutePolicy)) {
		source := sourceOf(o)
		if source == (snapshot.Ref{}) {
			continue
		}
		if p := in.asGuardingPolicy(o); p != nil {
			in.bySource[source] = append(in.bySource[source], p)
		}
	}
	return in.bySource
}

// asGuardingPolicy also accepts the stand-in for another gateway's policy, which has no RoutePolicy in the compiler.
func (in *Round) asGuardingPolicy(o *snapshot.Object) *ir.RoutePolicy {
	if !api.IsForeignPolicy(o.GroupKind()) {
		return in.guardingPolicy(o.Ref)
	}
	closing := salvage.ApparentGuard(o, in.Result.Admitted)
	if closing == nil {
		return nil
	}
	closing.Parent = o.Parent
	return &ir.RoutePolicy{Origin: closing, Closed: true}
}

// mayInherit reports whether a policy can take over a binding. A route that named a removed policy does not name its siblings.
func mayInherit(policy *ir.RoutePolicy, l *record) bool {
	return policy.Origin.Ref == l.Policy || l.By == byReference || policy.Closed
}
