package preview

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/hostnames"
	"github.com/chancery-gateway/chancery/runtime/internal/input/classify"
	"github.com/chancery-gateway/chancery/runtime/internal/input/references"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/frontend/routepolicy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file describes the routes of other gateways as they are written, so that an edit shows even if the program stays the same.

// writtenRoutes indexes one side of a comparison. Its keys have no API group, because references often omit that.
type writtenRoutes struct {
	*Result
	objects map[snapshot.Ref]*snapshot.Object
	// targets has the targets of each policy of a custom kind, and policies is its inverse.
	targets  map[snapshot.Ref][]ir.Attachment
	policies map[snapshot.Ref][]*snapshot.Object
	// names has the objects that each object names, and namedBy is its inverse. isIndexed has the objects that were searched for names.
	names     map[snapshot.Ref][]snapshot.Ref
	namedBy   map[snapshot.Ref][]naming
	isIndexed map[snapshot.Ref]bool
	// compiled has the routes of each object in the program.
	compiled map[snapshot.Ref]map[*ir.Route]bool
	// byHost has the routes for each host name. Those with a wildcard are under "*".
	byHost map[string][]*snapshot.Object
}

func keyOf(ref snapshot.Ref) snapshot.Ref {
	return snapshot.Ref{Kind: ref.Kind, Namespace: ref.Namespace, Name: ref.Name}
}

func (r *Result) indexWritten() *writtenRoutes {
	w := &writtenRoutes{Result: r, objects: map[snapshot.Ref]*snapshot.Object{}, targets: map[snapshot.Ref][]ir.Attachment{},
		policies: map[snapshot.Ref][]*snapshot.Object{}, compiled: map[snapshot.Ref]map[*ir.Route]bool{},
		names: map[snapshot.Ref][]snapshot.Ref{}, namedBy: map[snapshot.Ref][]naming{}, isIndexed: map[snapshot.Ref]bool{}}
	front := routepolicy.New(r.coverage.emissary)
	var routing []*snapshot.Object
	for _, kind := range r.Snapshot.Kinds() {
		custom, isProducts := isCustom(kind), classify.IsProductKind(kind)
		for o := range r.Snapshot.List(kind) {
			if !custom || w.objects[keyOf(o.Ref)] == nil { // Istio has a Gateway too.
				w.objects[keyOf(o.Ref)] = o
			}
			if strings.HasPrefix(kind.Group, "traefik.") { // the form in which annotations name a Middleware
				w.objects[snapshot.Ref{Kind: kind.Kind, Name: cmp.Or(o.Namespace, "default") + "-" + o.Name + "@kubernetescrd"}] = o
			}
			if custom {
				w.targets[o.Ref] = front.ForeignTargets(o, r.coverage.view)
			}
			for _, a := range w.targets[o.Ref] {
				w.policies[a.Target] = append(w.policies[a.Target], o)
			}
			isRouting := isProducts || isClass(kind) || kind == snapshot.KindService || slices.ContainsFunc(w.targets[o.Ref], isRoutingTarget)
			// In a known kind, only an annotation or a reference with a kind can name an object that the compiler does not resolve.
			mayName := custom || len(o.Annotations) > 0 || bytes.Count(o.Raw, []byte(`"kind"`)) > 1
			if isRouting && mayName {
				routing = append(routing, o)
			}
		}
	}
	for _, o := range routing {
		w.addNames(o)
	}
	for _, config := range r.Program.RouteConfigs {
		for _, host := range config.VirtualHosts {
			w.addRoutes(host)
		}
	}
	w.indexHosts()
	return w
}

func (w *writtenRoutes) indexHosts() {
	w.byHost = map[string][]*snapshot.Object{}
	for ref := range w.coverage.checked {
		route := w.get(ref)
		if route == nil {
			continue
		}
		for _, host := range hostsOf(route) {
			if hostname.IsWildcard(host) {
				host = "*"
			}
			w.byHost[host] = append(w.byHost[host], route)
		}
	}
}

// sharingHosts returns the routes that may receive requests for one of the host patterns, in a stable order.
func (w *writtenRoutes) sharingHosts(hosts ...string) (routes []*snapshot.Object) {
	keys := append([]string{"*"}, hosts...)
	if slices.ContainsFunc(hosts, hostname.IsWildcard) {
		keys = slices.Collect(maps.Keys(w.byHost))
	}
	for _, key := range keys {
		routes = append(routes, w.byHost[key]...)
	}
	routes = slices.DeleteFunc(routes, func(o *snapshot.Object) bool { return !hostnames.Overlap(hosts, hostnames.Of(o)) })
	slices.SortFunc(routes, func(a, b *snapshot.Object) int { return a.Ref.Compare(b.Ref) })
	return slices.Compact(routes)
}

func (w *writtenRoutes) addRoutes(host *ir.VirtualHost) {
	for _, route := range host.Routes {
		ref := cmp.Or(route.Origins...)
		if w.compiled[ref] == nil {
			w.compiled[ref] = map[*ir.Route]bool{}
		}
		w.compiled[ref][route] = true
	}
}

// isCustom reports whether only a Wasm module can translate a kind. It is false for the kinds of Kubernetes and Chancery.
func isCustom(kind snapshot.GroupKind) bool {
	if api.Known(kind) {
		return api.IsForeignPolicy(kind) || kind == snapshot.KindFilterPolicy || kind == snapshot.KindGatewayFilterPolicy
	}
	isBuiltIn := !strings.Contains(kind.Group, ".") || strings.HasSuffix(kind.Group, ".k8s.io") || kind.Group == v1alpha1.KindRoutePolicy.Group
	return !isBuiltIn || classify.IsProductKind(kind)
}

// contentOf returns the fields of an object other than its metadata and status.
func contentOf(o *snapshot.Object) map[string]any {
	if secret, ok := o.Spec.(*snapshot.Secret); ok {
		return map[string]any{"type": secret.Type, "data": secret.Data}
	}
	var doc map[string]any
	_ = json.Unmarshal(o.Raw, &doc) // the object is valid
	maps.DeleteFunc(doc, func(name string, _ any) bool { return name == "apiVersion" || name == "metadata" || name == "status" })
	return doc
}

// attachmentPoints returns everything through which a policy can apply to a route: itself, its backends, parents and classes.
func (w *writtenRoutes) attachmentPoints(route *snapshot.Object) []snapshot.Ref {
	points := []snapshot.Ref{keyOf(route.Ref)}
	for _, to := range references.Of(route) {
		switch parent := w.get(to.To); {
		case parent != nil && api.HasListeners(parent.GroupKind()) && parent.Kind != route.Kind:
			points = append(points, w.attachmentPoints(parent)...)
		case strings.HasSuffix(to.To.Kind, "Class"):
			points = append(points, snapshot.Ref{Kind: to.To.Kind, Name: to.To.Name})
		case route.IsRoute() && to.To.GroupKind() != snapshot.KindSecret:
			points = append(points, keyOf(to.To))
		}
	}
	return points
}

// policiesOf returns the objects of custom kinds that target a route, or that it inherits.
func (w *writtenRoutes) policiesOf(route *snapshot.Object) (policies []*snapshot.Object) {
	for _, point := range w.attachmentPoints(route) {
		policies = append(policies, w.policies[point]...)
	}
	slices.SortFunc(policies, func(a, b *snapshot.Object) int { return a.Ref.Compare(b.Ref) })
	return slices.Compact(policies)
}
