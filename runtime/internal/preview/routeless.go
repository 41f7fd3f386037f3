package preview

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/input/classify"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/runtime/internal/input/references"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
)

// This file finds the edits of guards whose routes are kept elsewhere, as in a platform's repository. Such an edit changes no
// route of the input, so the comparison shows nothing.

// guardsWithoutRoutes returns a gap for each edit that can weaken a guard that applies to no route of the input.
func (c *Comparison) guardsWithoutRoutes() (gaps []input.Gap) {
	if !c.now.Input.MayExist(refTo(api.KindHTTPRoute, "", "")) {
		return nil
	}
	var oldUsage, newUsage *routeUsage
	for _, change := range c.changes {
		guards := c.guardsOf(change)
		if len(guards) == 0 {
			continue
		}
		if oldUsage == nil {
			oldUsage, newUsage = usageOf(c.old.Result), usageOf(c.now.Result)
		}
		lacksRoutes := func(guard snapshot.Change) bool {
			return oldUsage.lacksRoutes(guard.Old) && newUsage.lacksRoutes(guard.New)
		}
		if slices.ContainsFunc(guards, lacksRoutes) {
			o := cmp.Or(change.New, change.Old)
			gaps = append(gaps, c.now.gapOf(o, o.About(snapshot.Warning, codeUnserved, "", "the edit is not checked, because the object applies to no route of the input",
				routelessHelp(o))))
		}
	}
	return gaps
}

// guardsOf returns the guards that an edit can weaken: the object itself, or the Gateways whose client settings it holds.
func (c *Comparison) guardsOf(change snapshot.Change) (guards []snapshot.Change) {
	if mayWeakenGuard(change) {
		return []snapshot.Change{change}
	}
	if clientSettingsOf(change.Old) == clientSettingsOf(change.New) {
		return nil
	}
	isParameters := func(to references.Reference) bool { return to.To == change.Ref() }
	for gateway := range c.now.Snapshot.List(api.KindGateway) {
		old := c.old.get(gateway.Ref)
		if old != nil && slices.ContainsFunc(references.Of(gateway), isParameters) {
			guards = append(guards, snapshot.Change{Old: old, New: gateway})
		}
	}
	return guards
}

// clientSettingsOf returns "" for an object that is nil or has none.
func clientSettingsOf(o *snapshot.Object) string {
	if o == nil {
		return ""
	}
	if config, ok := o.Spec.(*snapshot.ConfigMap); ok {
		return config.Data[api.KeyClientSettings]
	}
	return ""
}

// relabeledWithoutRoutes returns a gap for each Namespace without routes in the input whose new labels change the result of a selector.
func (c *Comparison) relabeledWithoutRoutes() (gaps []input.Gap) {
	if !c.now.Input.MayExist(refTo(api.KindHTTPRoute, "", "")) {
		return nil
	}
	usage := sync.OnceValue(func() *routeUsage { return usageOf(c.now.Result) })
	hasRoutes := map[string]bool{}
	for route := range c.now.coverage.checked {
		hasRoutes[route.Namespace] = true
	}
	for _, change := range c.changes {
		old, now := change.Old, change.New
		if old == nil || now == nil || now.GroupKind() != snapshot.KindNamespace {
			continue
		}
		differs := func(s *metav1.LabelSelector) bool { return matchesNamespace(s, old) != matchesNamespace(s, now) }
		reason := ""
		for gateway := range c.now.Snapshot.List(api.KindGateway) {
			// The namespace's own routes are no evidence, because those of a ListenerSet can be in any namespace.
			if differs(setSelectorOf(gateway)) && !usage().hasRoutedSet(gateway.Ref, now.Name) {
				reason = "a Gateway allows ListenerSets by the edited labels, but the namespace has no ListenerSet with a route in the input"
			}
		}
		if !hasRoutes[now.Name] && slices.ContainsFunc(c.now.namespaceSelectors(), differs) {
			reason = "a RoutePolicy or listener selects by the edited labels, but the namespace has no route in the input"
		}
		if reason != "" {
			gaps = append(gaps, c.now.gapOf(now, now.About(snapshot.Warning, codeUnserved, "metadata.labels", reason, routelessHelp(now))))
		}
	}
	return gaps
}

func routelessHelp(o *snapshot.Object) string {
	return "pass its routes with --with PATH, use --cluster, or review the edit and pass --allow-unchecked " + o.Ref.String()
}

func mayWeakenGuard(change snapshot.Change) bool {
	kind := change.Ref().GroupKind()
	opensPorts := classify.RoleOf(kind) == classify.ListenerRole
	switch {
	case kind == v1alpha1.KindRoutePolicy:
		hadGuards := api.HasGuard(change.Old) || len(policyFields(change.Old, v1alpha1.ClassStrictSetting)) > 0
		hasExemptions := len(policyFields(change.New, v1alpha1.ClassExemption)) > 0
		classes := []v1alpha1.FieldClass{v1alpha1.ClassTarget, v1alpha1.ClassGuard, v1alpha1.ClassExemption, v1alpha1.ClassStrictSetting}
		differs := plain.Digest(policyFields(change.Old, classes...)) != plain.Digest(policyFields(change.New, classes...))
		return differs && (hadGuards || hasExemptions)
	case change.Old == nil, change.New == nil && opensPorts:
		return false
	}
	isGuard := opensPorts || classify.RoleOf(kind) == classify.SharedGuardRole
	return isGuard && plain.Digest(specOf(change.Old)) != plain.Digest(specOf(change.New))
}

// specOf returns the fields of the spec of an object, which may be nil.
func specOf(o *snapshot.Object) map[string]any {
	doc := struct{ Spec map[string]any }{map[string]any{}}
	if o != nil {
		_ = json.Unmarshal(o.Raw, &doc) // the object is valid
	}
	return doc.Spec
}

func policyFields(o *snapshot.Object, classes ...v1alpha1.FieldClass) map[string]any {
	spec, names := specOf(o), v1alpha1.FieldNames(classes...)
	maps.DeleteFunc(spec, func(name string, _ any) bool { return !slices.Contains(names, name) })
	if o != nil && slices.Contains(classes, v1alpha1.ClassGuard) {
		if field, names := api.AllowListsOf(o); field != "" {
			spec[field] = names
		}
	}
	return spec
}

// routeUsage describes which objects the routes of one side use.
type routeUsage struct {
	*Result
	// parents are the Gateways and ListenerSets that routes attach to, and unbound the RoutePolicies that no route names or matches.
	parents, unbound map[snapshot.Ref]bool
	// unchecked has the namespaces with routes that are gaps or of another class. "" stands for any namespace.
	unchecked map[string]bool
	// hasEmissaryRoutes is set if a route is served by Listeners and Hosts.
	hasEmissaryRoutes bool
	isGap             map[snapshot.Ref]bool
}

func usageOf(r *Result) *routeUsage {
	u := &routeUsage{Result: r, parents: map[snapshot.Ref]bool{}, unbound: map[snapshot.Ref]bool{}, unchecked: map[string]bool{}, isGap: r.gapObjects()}
	for ref, checked := range r.coverage.checked {
		u.hasEmissaryRoutes = u.hasEmissaryRoutes || ref.Group != api.KindGateway.Group
		if !checked {
			u.unchecked[ref.Namespace] = true
		}
		u.addParents(r.get(ref))
	}
	for _, g := range r.Gaps {
		if g.Routes > 0 && !r.untranslated[g.Object] { // Only its own guards touch an untranslated route.
			u.unchecked[cmp.Or(g.Namespaces...)] = true
		}
	}
	for _, d := range r.Diagnostics {
		if problem.IsUnusedPolicy(d.Code) && d.Path == "" {
			u.unbound[d.Object] = true
		}
	}
	return u
}

// addParents records the parents of a route or ListenerSet, which may be nil, and their Gateways.
func (u *routeUsage) addParents(o *snapshot.Object) {
	if o == nil {
		return
	}
	for _, to := range references.Of(o) {
		if api.HasListeners(to.To.GroupKind()) && !u.parents[to.To] {
			u.parents[to.To] = true
			u.addParents(u.get(to.To))
		}
	}
}

// hasRoutedSet reports whether a route names a ListenerSet of the Gateway in a namespace.
func (u *routeUsage) hasRoutedSet(gateway snapshot.Ref, namespace string) bool {
	for ref := range u.parents {
		if parent, _ := api.GatewayOf(u.get(ref)); parent == gateway && ref.Namespace == namespace {
			return true
		}
	}
	return false
}

// lacksRoutes reports whether a guard of the installation, which may be nil, applies to no route. It is false if the guard is a gap, or if
// its routes may be unchecked ones, because Compare lists such an edit for that reason.
func (u *routeUsage) lacksRoutes(o *snapshot.Object) bool {
	if o == nil {
		return true
	}
	switch {
	case u.isGap[o.Ref], u.unchecked[""], u.unchecked[o.Namespace], len(u.unchecked) > 0 && isGatewayWide(o):
		return false
	case o.GroupKind() == v1alpha1.KindRoutePolicy:
		return u.unbound[o.Ref] || slices.ContainsFunc(references.Of(o), func(to references.Reference) bool {
			target := u.get(to.To)
			return overlaps(to.Path, "spec.targetRefs") && target != nil && !target.IsRoute() && u.servesNoRoute(target)
		})
	}
	return u.servesNoRoute(o)
}

// servesNoRoute reports whether a Gateway, ListenerSet or object of Emissary's API belongs to the installation, and has no route.
func (u *routeUsage) servesNoRoute(o *snapshot.Object) bool {
	if !api.HasListeners(o.GroupKind()) {
		return o.Group == snapshot.EmissaryGroup && u.coverage.emissary.Owns(o) && !u.hasEmissaryRoutes
	}
	return !u.parents[o.Ref] && slices.ContainsFunc(gatewayapi.Classes(o, u.coverage.view), func(class string) bool {
		return gatewayapi.ClassOwnership(class, &u.coverage.options, u.coverage.view) != gatewayapi.Foreign
	})
}
