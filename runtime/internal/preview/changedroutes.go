package preview

import (
	"cmp"
	"maps"
	"reflect"
	"slices"

	networking "k8s.io/api/networking/v1"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/compare"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/hostnames"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/matchtext"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/plan"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/trace"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// RouteChange is a route object that is edited, or that is served differently.
type RouteChange struct {
	// Change is compare.Added, compare.Removed or compare.Changed.
	Change string       `json:"change"`
	Object snapshot.Ref `json:"object"`
	// Source is the object from which a Wasm module or an annotation has generated Object.
	Source snapshot.Ref `json:"source,omitzero"`
	Hosts  []string     `json:"hosts,omitempty"`
	// Lost are the hosts and matches that a changed object no longer serves.
	Lost []string `json:"lost,omitempty"`
	// DeletedClass is a GatewayClass or IngressClass that the object still needs, although the edit deletes it.
	DeletedClass snapshot.Ref `json:"deletedClass,omitzero"`
	// HasSameSpec is set for a changed object whose spec is not edited.
	HasSameSpec bool `json:"-"`
}

// ChangedRoutes returns the removed route objects, then the changed ones, and then the added ones.
func (c *Comparison) ChangedRoutes() []RouteChange {
	all := maps.Clone(c.old.coverage.checked)
	maps.Copy(all, c.now.coverage.checked)
	deletedClasses := c.deletedClasses()
	hasSameSettings := plan.SameSettings(c.old.Result.Result, c.now.Result.Result)
	var removed, changed, added []RouteChange
	for _, ref := range slices.SortedFunc(maps.Keys(all), snapshot.Ref.Compare) {
		was, is := c.old.writtenOrGenerated(ref), c.now.writtenOrGenerated(ref)
		before, after := c.old.written().compiled[ref], c.now.written().compiled[ref]
		deletedClass := c.now.firstNeededClass(is, deletedClasses)
		switch {
		case was == nil && is == nil, c.now.Input.Unrendered[ref]: // unreadable
		case is == nil:
			removed = append(removed, RouteChange{Change: compare.Removed, Object: ref, Hosts: hostnames.Of(was)})
		case was == nil:
			added = append(added, RouteChange{Change: compare.Added, Object: ref, Hosts: hostnames.Of(is), DeletedClass: deletedClass})
		case deletedClass.Name != "" || !hasSameSpec(was, is) || !behaveAlike(before, after, &c.routes, hasSameSettings):
			lost := lostHosts(was, is)
			if !c.partial[ref] { // Its own gateway may still serve the matches.
				lost = append(lost, lostMatches(before, after)...)
			}
			changed = append(changed, RouteChange{Change: compare.Changed, Object: ref, Hosts: hostnames.Of(is), Lost: lost,
				DeletedClass: deletedClass, HasSameSpec: hasSameSpec(was, is)})
		}
	}
	changes := slices.Concat(removed, changed, added)
	for i, change := range changes {
		if o := cmp.Or(c.now.writtenOrGenerated(change.Object), c.old.writtenOrGenerated(change.Object)); o.Parent != nil {
			changes[i].Source = o.Root().Ref
		}
	}
	return changes
}

// deletedClasses returns the classes that only the old side has. Their routes can compile as before, because a missing class is
// assumed or adopted.
func (c *Comparison) deletedClasses() (classes []*snapshot.Object) {
	for _, change := range c.changes {
		isGone := change.New == nil || change.New.Assumed
		if isGone && isClass(change.Ref().GroupKind()) && !c.now.Input.Unrendered[change.Ref()] {
			classes = append(classes, change.Old)
		}
	}
	return classes
}

// firstNeededClass returns a zero Ref if the route is nil, or needs none of the classes.
func (r *Result) firstNeededClass(route *snapshot.Object, classes []*snapshot.Object) snapshot.Ref {
	for _, class := range classes {
		if route != nil && r.needsClass(route, class) {
			return class.Ref
		}
	}
	return snapshot.Ref{}
}

func (r *Result) needsClass(route, class *snapshot.Object) bool {
	if class.GroupKind() == api.KindGatewayClass {
		return slices.Contains(gatewayapi.Classes(route, r.coverage.view), class.Name)
	}
	if route.GroupKind() != ingress.Kind {
		return false
	}
	if ingress.ClassOf(route) == "" {
		return class.Annotations[networking.AnnotationIsDefaultIngressClass] == "true" || class.Annotations["chancery.dev/adopt-classless"] == "true"
	}
	if name := ingress.Spec(route).IngressClassName; name != nil {
		return *name == class.Name
	}
	annotated := ingress.ClassOf(route)
	return annotated == class.Name && annotated != "ambassador" // Emissary's annotation needs no IngressClass.
}

// hasSameSpec ignores labels and annotations. If they have an effect, the compiled routes differ.
func hasSameSpec(a, b *snapshot.Object) bool {
	return a.Hash == b.Hash || reflect.DeepEqual(contentOf(a), contentOf(b))
}

// behaveAlike ignores where the settings of the routes come from, as when their RoutePolicy gets another name.
func behaveAlike(before, after map[*ir.Route]bool, comparer *ir.RouteComparer, hasSameSettings func(was, is *ir.Route) bool) bool {
	// Describing the settings is slow, and would be wasted on the other copies of an unchanged route.
	if includesRoutes(before, after, comparer.Equal) && includesRoutes(after, before, comparer.Equal) {
		return true
	}
	isAlike := func(was, is *ir.Route) bool { return comparer.Equal(was, is) || hasSameSettings(was, is) }
	return includesRoutes(before, after, isAlike) && includesRoutes(after, before, func(is, was *ir.Route) bool { return isAlike(was, is) })
}

// includesRoutes ignores how often a route occurs, because each new virtual host gets a copy of the routes for all hosts.
func includesRoutes(all, some map[*ir.Route]bool, isAlike func(ofAll, ofSome *ir.Route) bool) bool {
	byName := map[string][]*ir.Route{}
	for route := range all {
		byName[route.Name] = append(byName[route.Name], route)
	}
	for route := range some {
		if !slices.ContainsFunc(byName[route.Name], func(other *ir.Route) bool { return isAlike(other, route) }) {
			return false
		}
	}
	return true
}

func lostHosts(was, is *snapshot.Object) []string {
	remaining := hostnames.Of(is)
	if remaining == nil { // It has all hosts of its listeners.
		return nil
	}
	return slices.DeleteFunc(hostnames.Of(was), hostnames.NewSet(remaining).Covers)
}

// lostMatches describes the old matches that no new one contains.
func lostMatches(before, after map[*ir.Route]bool) (lost []string) {
	remaining := matchesOf(after)
	candidates := access.NewMatchSet(slices.Collect(maps.Values(remaining)))
	for text, match := range matchesOf(before) {
		if remaining[text] == nil && !candidates.Contains(match) {
			lost = append(lost, trace.Match(new(matchtext.ReplaceValues(*match, matchtext.Mask))))
		}
	}
	slices.Sort(lost)
	return slices.Compact(lost)
}

// matchesOf returns copies of the matches, by their text.
func matchesOf(routes map[*ir.Route]bool) map[string]*ir.Match {
	matches := map[string]*ir.Match{}
	for route := range routes {
		if !route.Own {
			match := route.Match
			match.Fraction = nil // a new weight loses no match
			matches[trace.Match(&match)] = &match
		}
	}
	return matches
}

func without(list, others []string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(item string) bool { return slices.Contains(others, item) })
}
