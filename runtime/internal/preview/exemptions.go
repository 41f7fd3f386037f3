package preview

import (
	"cmp"
	"maps"
	"reflect"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file finds the edits that exempt a route from a guard that is kept elsewhere. Such an edit changes nothing in the compiled input.

// unknownBypasses returns the Mappings that start to bypass an AuthService that is not in the input.
func (c *Comparison) unknownBypasses() (gaps []input.Gap) {
	for _, change := range c.changes {
		if o := change.New; bypassesAuth(o) && !bypassesAuth(change.Old) && c.now.lacksAny(v3alpha1.KindAuthService, "") {
			gaps = append(gaps, c.now.gapOf(o, o.About(snapshot.Warning, codeUnserved, "spec.bypass_auth", "it sets bypass_auth, but the input has no AuthService",
				"pass the AuthService with --with PATH, or use --cluster")))
		}
	}
	return gaps
}

func bypassesAuth(o *snapshot.Object) bool {
	if o == nil {
		return false
	}
	m, ok := o.Spec.(*v3alpha1.MappingSpec)
	return ok && m.BypassAuth
}

// skip is an entry of a RoutePolicy's skipGuards that applies to a route.
type skip struct {
	route, policy snapshot.Ref
	guard         string
}

// unknownSkips returns the RoutePolicies with which a route starts to skip a guard that is not in the input.
func (c *Comparison) unknownSkips() (gaps []input.Gap) {
	if !c.now.Input.MayExist(refTo(v1alpha1.KindRoutePolicy, "", "")) {
		return nil
	}
	before := map[skip]bool{}
	maps.Copy(before, c.old.skipsWithoutGuard(c.old.Snapshot))
	maps.Copy(before, c.old.skipsWithoutGuard(c.old.Admitted)) // It has the generated policies, which the edit may convert.
	byRoute := map[snapshot.Ref][]skip{}
	for s := range before {
		byRoute[s.route] = append(byRoute[s.route], s)
	}
	for s := range c.now.skipsWithoutGuard(c.now.Snapshot) {
		isRenamed := func(old skip) bool {
			return old.guard == s.guard && nameSameTargets(c.old.writtenOrGenerated(old.policy), c.now.get(s.policy))
		}
		if before[s] || slices.ContainsFunc(byRoute[s.route], isRenamed) {
			continue
		}
		o := c.now.get(s.policy)
		message := s.route.String() + " starts to skip " + s.guard + ", but the input has no such guard for it"
		gaps = append(gaps, c.now.gapOf(o, o.About(snapshot.Warning, codeUnserved, "spec.skipGuards", message,
			"pass the RoutePolicy that sets the guard with --with PATH, or use --cluster")))
	}
	slices.SortFunc(gaps, func(a, b input.Gap) int { return a.Compare(b.Diagnostic) })
	return gaps
}

func (r *Result) writtenOrGenerated(ref snapshot.Ref) *snapshot.Object {
	return cmp.Or(r.get(ref), r.Admitted.Get(ref.GroupKind(), ref.Namespace, ref.Name))
}

// nameSameTargets reports whether two RoutePolicies have the same targetRefs. With other targets, a skip may cover more rules or guards.
func nameSameTargets(a, b *snapshot.Object) bool {
	refsOf := func(o *snapshot.Object) []v1alpha1.TargetRef { return o.Spec.(*v1alpha1.RoutePolicySpec).TargetRefs }
	return a.Namespace == b.Namespace && len(refsOf(a)) > 0 && reflect.DeepEqual(refsOf(a), refsOf(b))
}

// skipsWithoutGuard returns the skips of guards that no RoutePolicy of the route sets.
func (r *Result) skipsWithoutGuard(policies *snapshot.Snapshot) map[skip]bool {
	skipped := map[snapshot.Ref][]string{}
	for o := range policies.List(v1alpha1.KindRoutePolicy) {
		if spec, ok := o.Spec.(*v1alpha1.RoutePolicySpec); ok && len(spec.SkipGuards) > 0 {
			skipped[o.Ref] = spec.SkipGuards
		}
	}
	if len(skipped) == 0 {
		return nil
	}
	// Many routes share a policy, so its spec is decoded once.
	specs := map[snapshot.Ref]map[string]any{}
	sets := func(policy snapshot.Ref, guard string) bool {
		if specs[policy] == nil {
			specs[policy] = specOf(r.writtenOrGenerated(policy))
		}
		return specs[policy][guard] != nil
	}
	found := map[skip]bool{}
	for _, config := range r.Program.RouteConfigs {
		for _, host := range config.VirtualHosts {
			for _, route := range host.Routes {
				addSkipsWithoutGuard(found, route, skipped, sets)
			}
		}
	}
	return found
}

func addSkipsWithoutGuard(found map[skip]bool, route *ir.Route, skipped map[snapshot.Ref][]string, sets func(policy snapshot.Ref, guard string) bool) {
	for _, policy := range route.Policies {
		for _, guard := range skipped[policy] {
			setsGuard := func(other snapshot.Ref) bool { return other != policy && sets(other, guard) }
			if !slices.ContainsFunc(route.Policies, setsGuard) {
				found[skip{cmp.Or(route.Origins...), policy, guard}] = true
			}
		}
	}
}
