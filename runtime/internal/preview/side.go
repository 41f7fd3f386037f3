package preview

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"github.com/chancery-gateway/chancery/runtime/internal/input/classify"
	"github.com/chancery-gateway/chancery/runtime/internal/input/references"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// side is one revision of a Comparison. It knows which fields its compile has read, and which routes depend on an object.
type side struct {
	*Result
	// compared is the result whose access is compared. It differs from the revision's own if there are partial routes.
	compared *translators.Result
	// The following cache the methods whose names start with "find". Call them only when compared is final.
	unapplied func() map[snapshot.Ref][]string
	effective func() map[snapshot.Ref]bool
	routes    func() map[snapshot.Ref][]*ir.Route
	users     func() map[snapshot.Ref][]snapshot.Ref
}

func newSide(r *Result) *side {
	s := &side{Result: r, compared: new(*r.Result)}
	s.compared.Diagnostics = r.compilerDiagnostics
	s.unapplied, s.effective, s.users = sync.OnceValue(s.findUnapplied), sync.OnceValue(s.findEffective), sync.OnceValue(s.findUsers)
	s.routes = sync.OnceValue(s.findRoutes)
	return s
}

func (s *side) findUnapplied() map[snapshot.Ref][]string {
	return unappliedFields(s.compared.Diagnostics)
}

// unappliedFields returns the fields that the compiler or a Wasm module has reported, because it does not apply them as written.
func unappliedFields(diagnostics []snapshot.Diagnostic) map[snapshot.Ref][]string {
	paths := map[snapshot.Ref][]string{}
	for _, d := range diagnostics {
		isAboutLookedUp := problem.IsFromWasmModule(d.Code) && d.Related != snapshot.Ref{}
		if isAboutLookedUp && d.Severity != snapshot.Info {
			paths[d.Related] = append(paths[d.Related], d.Detail)
		}
		isAboutOthers := d.Policy != "" || d.Code.Class == snapshot.Unresolved || d.Code.Class == snapshot.Conflict
		namesField := strings.Contains(d.Path, ".") && d.Path+"." != annotationPath
		switch {
		case d.Severity == snapshot.Error && d.Policy == "" && isCustom(d.Object.GroupKind()):
			paths[d.Object] = append(paths[d.Object], wholeObject)
		case d.Severity != snapshot.Info && namesField && !isAboutOthers:
			paths[d.Object] = append(paths[d.Object], d.Path)
		}
	}
	return paths
}

func isWithinAny(e classify.Edit, paths []string) bool {
	return slices.ContainsFunc(paths, func(path string) bool { return path == wholeObject || overlaps(e.Path, path) })
}

// findEffective returns the objects from which a Wasm module has generated an object, and those that a route or its guard comes from.
func (s *side) findEffective() map[snapshot.Ref]bool {
	effective := map[snapshot.Ref]bool{}
	for _, kind := range s.compared.Admitted.Kinds() {
		for o := range s.compared.Admitted.List(kind) {
			if o.Parent != nil && !o.Withheld {
				effective[o.Root().Ref] = true
			}
		}
	}
	s.eachRoute(func(route *ir.Route) {
		origins := slices.Concat(route.Origins, route.Policies)
		for _, f := range route.Features {
			if f.Custom == nil || f.Custom.Config != nil { // An unknown guard has no configuration.
				origins = append(origins, f.Origins...)
			}
		}
		for _, origin := range origins {
			effective[origin] = true
		}
	})
	return effective
}

func (s *side) findRoutes() map[snapshot.Ref][]*ir.Route {
	routes := map[snapshot.Ref][]*ir.Route{}
	s.eachRoute(func(route *ir.Route) {
		ref := cmp.Or(route.Origins...)
		routes[ref] = append(routes[ref], route)
	})
	return routes
}

func (s *side) eachRoute(visit func(*ir.Route)) {
	for _, config := range s.compared.Program.RouteConfigs {
		for _, host := range config.VirtualHosts {
			for _, route := range host.Routes {
				visit(route)
			}
		}
	}
}

// appliesCustom reports whether the compared program shows the effect of an object of a custom kind.
func (s *side) appliesCustom(o *snapshot.Object) bool {
	if !slices.Contains(s.moduleKinds, o.GroupKind()) {
		return false
	}
	if !classify.IsProductKind(o.GroupKind()) {
		return true
	}
	// A module can read a kind only to warn about it, and a policy for a Gateway without routes changes no request of the input.
	w := s.written()
	lacksRoutes := func(a ir.Attachment) bool { return len(s.users()[a.Target]) == 0 }
	isUsed := func(n naming) bool {
		kind := n.by.GroupKind()
		isCustomRoute := isCustom(kind) && classify.IsNamedLikeRoute(kind) // See includedObjects.
		return s.effective()[n.by.Ref] && !api.HasListeners(kind) && !isCustomRoute
	}
	hasEffect := s.effective()[o.Ref] || s.included()[o.Ref] || slices.ContainsFunc(w.namedBy[keyOf(o.Ref)], isUsed)
	return hasEffect && !slices.ContainsFunc(w.targets[o.Ref], lacksRoutes)
}

// appliesAnnotation reports whether the compile applies an annotation of a product, unless it has reported that annotation.
func appliesAnnotation(o *snapshot.Object, key string) bool {
	if o.GroupKind() != ingress.Kind {
		return key == "ingressclass.kubernetes.io/is-default-class"
	}
	isSilenced := strings.Contains(o.Annotations["chancery.dev/ignore-annotations"], key)
	isReportedOtherwise := strings.HasPrefix(key, nginxPrefix) && !isSilenced
	return isReportedOtherwise || key == "kubernetes.io/ingress.class"
}

// findUsers returns the routes that depend on each object, by its keyOf. A route depends on itself.
func (s *side) findUsers() map[snapshot.Ref][]snapshot.Ref {
	w, users, seen := s.written(), map[snapshot.Ref][]snapshot.Ref{}, map[[2]snapshot.Ref]bool{}
	var add func(route, to snapshot.Ref)
	add = func(route, to snapshot.Ref) {
		key := keyOf(to)
		if seen[[2]snapshot.Ref{route, key}] {
			return
		}
		seen[[2]snapshot.Ref{route, key}], users[key] = true, append(users[key], route)
		for _, policy := range w.policies[key] {
			add(route, policy.Ref)
		}
		for _, named := range w.names[key] {
			add(route, named)
		}
	}
	for _, ref := range append(s.otherKinds(), sortedRefs(s.coverage.checked)...) {
		if route := s.get(ref); route != nil {
			for _, to := range append(w.attachmentPoints(route), s.permissionsOf(route)...) {
				add(ref, to)
			}
		}
	}
	s.eachRoute(func(route *ir.Route) {
		for _, policy := range route.Policies {
			add(cmp.Or(route.Origins...), policy)
		}
	})
	return users
}

// permissionsOf returns the Namespace by whose labels a listener may admit a route, and the ReferenceGrants for its backends.
func (s *side) permissionsOf(route *snapshot.Object) (refs []snapshot.Ref) {
	if route.Group != api.KindGateway.Group {
		return nil
	}
	for _, to := range references.Of(route) {
		if to.To.Namespace != route.Namespace && !api.HasListeners(to.To.GroupKind()) {
			for grant := range s.coverage.view.ListIn(api.KindReferenceGrant, to.To.Namespace) {
				refs = append(refs, grant.Ref)
			}
		}
	}
	return append(refs, refTo(snapshot.KindNamespace, "", route.Namespace))
}
