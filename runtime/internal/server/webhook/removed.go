package webhook

import (
	"fmt"
	"net/http"
	"slices"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/compare"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/abbreviate"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// A review examines at most maxRemovedRoutes, and names at most maxRemovedObjects.
const (
	maxRemovedRoutes  = 100
	maxRemovedObjects = 10
)

// describeRemoved adds the removed routes to Outcome.Stopped and Outcome.Removed. The edit of an exception has no other effect, so
// these lines replace a denial and the sentences of its outcome.
func describeRemoved(before, after *translators.Result, e Edit, out *Outcome, adopted adoptedViolators, stop access.Stopper) {
	removals, more := access.Removed(before, after, maxRemovedRoutes, stop)
	isAdopted := map[string]bool{}
	for ref := range adopted {
		isAdopted[ref.String()] = true
	}
	var stopped, broken, rerouted []access.Removal
	for _, r := range removals {
		if r.HasNoEffect {
			continue
		}
		out.Effects.CountRemoval(r)
		switch {
		case isAdopted[r.Object]:
		case e.deletesRoutes() && writtenName(before, r.Object) == e.Object.Ref.String():
		case !e.Deletion && hasRouteWithoutBackend(after, r): // as after a typo in a backend's port
			broken = append(broken, r)
		case r.Stops():
			stopped = append(stopped, r)
		default:
			rerouted = append(rerouted, r)
		}
	}
	describe := func(verb, prefix string, group []access.Removal) []string {
		if group == nil {
			return nil
		}
		return []string{verb + summarizeRemovals(before, group, prefix) + takeDenial(e, out, writtenName(before, group[0].Object))}
	}
	out.Stopped = append(out.Stopped, describe("removes ", "a route of ", stopped)...)
	out.Stopped = append(out.Stopped, describe("breaks the backend reference of ", "", broken)...)
	out.Removed = append(out.Removed, describe("removes ", "a route of ", rerouted)...)
	if more && !e.deletesRoutes() {
		out.Removed = append(out.Removed, "may remove more routes than are counted here; see `chancery diff` and `chancery policy diff`")
	}
}

// deletesRoutes reports whether the edit is meant to remove the object's own routes, which then need no warning.
func (e Edit) deletesRoutes() bool {
	mayDefineRoutes := e.Object.IsRoute() || !api.Known(e.Object.GroupKind())
	return e.Deletion && !e.DryRun && mayDefineRoutes
}

// summarizeRemovals counts the routes, and describes the first removal. A single route follows the prefix instead.
func summarizeRemovals(before *translators.Result, removals []access.Removal, prefix string) string {
	routes := map[access.RouteID]bool{}
	var objects []string
	for _, r := range removals {
		for _, id := range r.Routes {
			routes[id] = true
		}
		if name := writtenName(before, r.Object); !slices.Contains(objects, name) {
			objects = append(objects, name)
		}
	}
	example := removals[0]
	example.Object = objects[0]
	if len(routes) == 1 {
		return prefix + example.String()
	}
	return fmt.Sprintf("%d routes of %s; for example, %s", len(routes), abbreviate.List(objects, ", ", maxRemovedObjects), example)
}

// takeDenial removes the denial of an object from the outcome of an exception's edit, and returns it as the end of a line.
func takeDenial(e Edit, out *Outcome, object string) string {
	i := slices.IndexFunc(out.Others, func(d snapshot.Diagnostic) bool { return isDenial(&d) && d.Object.String() == object })
	if e.Object.GroupKind() != policy.KindException || i < 0 {
		return ""
	}
	cause := ", because of " + Sentence(&out.Others[i])
	out.Others = slices.Delete(out.Others, i, i+1)
	out.Effects.Sentences = nil
	return cause
}

// hasRouteWithoutBackend reports whether the object of a removal still has a route, which gives that status for lack of a backend.
func hasRouteWithoutBackend(after *translators.Result, removal access.Removal) bool {
	if removal.Status < http.StatusInternalServerError {
		return false
	}
	isRemoved := func(origin ir.Origin) bool { return origin.String() == removal.Object }
	for r := range ir.AllRoutes(after.Program.RouteConfigs) {
		if lacksBackend(r) && r.Direct.Status == removal.Status && slices.ContainsFunc(r.Origins, isRemoved) {
			return true
		}
	}
	return false
}

// adviseReporting returns a line if the denials of an edited Policy stop served routes.
func adviseReporting(before, after *translators.Result, e Edit, effects *compare.Effects, adopted adoptedViolators) []string {
	if e.Deletion || e.Object.GroupKind() != policy.KindPolicy || effects.Removed+effects.Changed == 0 {
		return nil
	}
	// A step from report to remove adds no diagnostic, so Outcome.Others cannot show it.
	stopped := stoppedObjects(before, isDenial)
	for ref := range stoppedObjects(after, isDenial) {
		if !stopped[ref] && !adopted[ref] {
			return []string{e.Object.String() + ": the gateway stops serving the routes that this policy denies; " +
				"to keep them and reject only new violations, set onDeny: report"}
		}
	}
	return nil
}

// stoppedObjects returns the objects that one of the selected errors takes out of service, as a denial under onDeny: remove does.
func stoppedObjects(r *translators.Result, selects func(*snapshot.Diagnostic) bool) map[snapshot.Ref]bool {
	stopped := map[snapshot.Ref]bool{}
	for i := range r.Diagnostics {
		if d := &r.Diagnostics[i]; selects(d) && !d.KeepServing && !d.KeepPrevious {
			stopped[d.Object] = true
		}
	}
	return stopped
}

// writtenName replaces the name of a generated route with that of its custom object.
func writtenName(r *translators.Result, route string) string {
	for _, o := range r.Intermediate.Generated {
		if o.String() == route && r.Snapshot.Get(o.GroupKind(), o.Namespace, o.Name) == nil {
			return o.Root().String()
		}
	}
	return route
}
