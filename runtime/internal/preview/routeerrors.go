package preview

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/hostnames"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/input/classify"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/runtime/internal/input/references"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// RouteErrors returns, by route, the errors that keep policies from evaluating it as it is meant: its own, and those of its
// listeners and guards. It leaves out a policy's decisions, the errors that a placeholder has fixed, and a route's own gaps.
func (r *Result) RouteErrors() map[snapshot.Ref][]snapshot.Diagnostic {
	remains, isGap := r.remainingErrors(), r.gapObjects()
	for _, g := range r.Gaps {
		if g.Object.IsRoute() {
			delete(remains, gapKeyOf(g.Diagnostic))
		}
	}
	byObject := map[snapshot.Ref][]snapshot.Diagnostic{}
	var shared []snapshot.Diagnostic
	for _, d := range r.Diagnostics {
		if d.Severity != snapshot.Error || !remains[gapKeyOf(d)] {
			continue
		}
		byObject[d.Object] = append(byObject[d.Object], d)
		if !d.Object.IsRoute() {
			shared = append(shared, d)
		}
	}
	tracker := &serving.Tracker{}
	if len(shared) > 0 {
		tracker.Update(r.Result, r.compilerDiagnostics)
	}
	found := map[snapshot.Ref][]snapshot.Diagnostic{}
	for ref, isChecked := range r.coverage.checked {
		route := cmp.Or(r.Admitted.Get(ref.GroupKind(), ref.Namespace, ref.Name), r.get(ref))
		if route == nil || !isChecked {
			continue
		}
		errs := slices.Clone(byObject[ref])
		for _, named := range gatewayapi.ParentRefs(route.Spec) {
			parent := gatewayapi.Parent(route, &named)
			for _, d := range byObject[parent.Ref()] {
				if !r.isOfOtherListener(d, parent, route) {
					errs = append(errs, d)
				}
			}
		}
		if len(shared) > 0 && !isServed(tracker, route) {
			// A guard that lacks an object has made the route a gap.
			isClosed := tracker.Problem(route).Reason == serving.Closed && !isGap[ref]
			for _, d := range shared {
				if r.mayStop(d.Object, route, isClosed) {
					errs = append(errs, d)
				}
			}
		}
		if len(errs) > 0 {
			found[ref] = errs
		}
	}
	return found
}

// remainingErrors returns the errors that no placeholder has fixed, apart from those of policies.
func (r *Result) remainingErrors() map[gapKey]bool {
	remains := map[gapKey]bool{}
	for _, d := range r.compilerDiagnostics {
		if d.Severity == snapshot.Error && !problem.InFamily(d.Code, "POLICY") {
			remains[gapKeyOf(d)] = true
		}
	}
	return remains
}

// mayStop reports whether an invalid object, which a route need not name, can be the reason why that route is not served.
func (r *Result) mayStop(invalid snapshot.Ref, route *snapshot.Object, isClosed bool) bool {
	switch kind, o := invalid.GroupKind(), r.get(invalid); {
	case kind == v3alpha1.KindListener, kind == v3alpha1.KindHost:
		return route.Group != api.KindGateway.Group && hostnames.Overlap(hostnames.Of(o), hostnames.Of(route))
	case kind == v1alpha1.KindRoutePolicy:
		return isClosed && !targetsOnlyOtherRoutes(o, route.Ref)
	default:
		return isClosed && classify.RoleOf(kind) == classify.SharedGuardRole
	}
}

// targetsOnlyOtherRoutes is false for an unreadable RoutePolicy, which is nil.
func targetsOnlyOtherRoutes(policy *snapshot.Object, route snapshot.Ref) bool {
	if policy == nil {
		return false
	}
	targets := slices.DeleteFunc(references.Of(policy), func(to references.Reference) bool { return !overlaps(to.Path, "spec.targetRefs") })
	mayCover := func(to references.Reference) bool { return to.To == route || !to.To.IsRoute() }
	return len(targets) > 0 && !slices.ContainsFunc(targets, mayCover)
}

// isOfOtherListener reports whether a parent's error is about a listener to which the route would not attach.
func (r *Result) isOfOtherListener(d snapshot.Diagnostic, parent ir.ParentRef, route *snapshot.Object) bool {
	for i, l := range api.Listeners(r.get(d.Object)) {
		if !plain.IsWithin(d.Path, fmt.Sprintf("spec.listeners[%d]", i)) {
			continue
		}
		hasOtherName := parent.SectionName != "" && parent.SectionName != string(l.Name)
		hasOtherPort := parent.Port != 0 && parent.Port != l.Port
		hasOtherHost := l.Hostname != nil && !hostnames.Overlap([]string{string(*l.Hostname)}, hostnames.Of(route))
		isHTTPRoute := route.GroupKind() == api.KindHTTPRoute || route.GroupKind() == api.KindGRPCRoute
		return hasOtherName || hasOtherPort || hasOtherHost || isHTTPRoute == api.IsStreamListener(l)
	}
	return false
}

// IsAboutMutation reports whether a diagnostic is about a field that a policy has set, or has tried to set.
func (r *Result) IsAboutMutation(d snapshot.Diagnostic) bool {
	isChanged := func(c policies.Change) bool { return overlaps(d.Path, c.Path) }
	return problem.IsIneffectiveMutation(d.Code) || slices.ContainsFunc(r.Admitter.Changes(d.Object), isChanged)
}

// IsGapError reports whether a diagnostic is a route's error, and also a gap that is not accepted.
func (r *Result) IsGapError(d snapshot.Diagnostic) bool {
	isItsGap := func(g input.Gap) bool { return !g.Accepted && gapKeyOf(g.Diagnostic) == gapKeyOf(d) }
	return d.Severity == snapshot.Error && d.Object.IsRoute() && slices.ContainsFunc(r.Gaps, isItsGap)
}
