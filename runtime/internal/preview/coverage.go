package preview

import (
	"cmp"
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/inventory"
	"github.com/chancery-gateway/chancery/runtime/internal/input/classify"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/frontend/knative"
)

// coverageCounter finds the routes of a result that the installation translated, and the classes that it did not serve.
type coverageCounter struct {
	emissary *emissary.FrontEnd
	ingress  *ingress.FrontEnd
	options  emissary.Options
	knative  bool
	view     *snapshot.View
	// checked has an entry for each route object. routed has those with an HTTP route in the program.
	checked, routed map[snapshot.Ref]bool
	// skipped counts the routes of each skipped class.
	skipped map[snapshot.Ref]int
	// otherIDs are the ambassador_ids of skipped routes of Emissary's API.
	otherIDs map[string]bool
}

func newCoverageCounter(r *translators.Result, o Options) *coverageCounter {
	c := &coverageCounter{emissary: o.FrontEnd, ingress: ingress.New(o.FrontEnd), options: o.FrontEnd.Options(), knative: o.Knative, view: snapshot.NewView(r.Snapshot),
		checked: map[snapshot.Ref]bool{}, routed: map[snapshot.Ref]bool{}, skipped: map[snapshot.Ref]int{}, otherIDs: map[string]bool{}}
	for _, kind := range r.Snapshot.Kinds() {
		if isRouteKind(kind) || kind == api.KindGateway {
			for o := range r.Snapshot.List(kind) {
				c.count(o)
			}
		}
	}
	c.countRouted(r)
	return c
}

// summary returns how much of its input a result has checked.
func (c *coverageCounter) summary(r *translators.Result, read *snapshot.Snapshot) *report.Coverage {
	out := &report.Coverage{SkippedClasses: []report.SkippedClass{}, SkippedIDs: slices.Sorted(maps.Keys(c.otherIDs))}
	for _, kind := range r.Snapshot.Kinds() {
		for o := range r.Snapshot.List(kind) {
			original := cmp.Or(read.Get(kind, o.Namespace, o.Name), o) // a placeholder can replace an unusable Secret
			if !original.Assumed {
				out.Objects++
			}
		}
	}
	// An unreadable route is not in the snapshot. Without an error, it has a variable that was not substituted.
	for _, d := range r.Diagnostics {
		if ref := d.Object; ref.Name != "" && isRouteKind(ref.GroupKind()) && r.Snapshot.Get(ref.GroupKind(), ref.Namespace, ref.Name) == nil {
			c.checked[ref] = c.checked[ref] || d.Severity == snapshot.Error
		}
	}
	for _, checked := range c.checked {
		if checked {
			out.RoutesChecked++
		} else {
			out.RoutesSkipped++
		}
	}
	for _, class := range slices.SortedFunc(maps.Keys(c.skipped), snapshot.Ref.Compare) {
		out.SkippedClasses = append(out.SkippedClasses, report.SkippedClass{Kind: class.Kind, Name: class.Name, Routes: c.skipped[class]})
	}
	return out
}

func isRouteKind(k snapshot.GroupKind) bool { return classify.RoleOf(k) == classify.RouteRole }

// count records a route or a Gateway.
func (c *coverageCounter) count(o *snapshot.Object) {
	routes, served := 1, false
	switch {
	case o.Group == api.KindGateway.Group:
		if o.GroupKind() == api.KindGateway {
			routes = 0
		}
		for _, name := range gatewayapi.Classes(o, c.view) {
			if gatewayapi.ClassOwnership(name, &c.options, c.view) != gatewayapi.Foreign {
				served = true
			} else {
				c.skipped[snapshot.Ref{Kind: api.KindGatewayClass.Kind, Name: name}] += routes
			}
		}
	case o.GroupKind() == ingress.Kind:
		served = c.ingress.Serves(o, c.view)
		if name := ingress.ClassOf(o); !served && name != "" {
			c.skipped[snapshot.Ref{Kind: ingress.KindClass.Kind, Name: name}]++
		}
	case o.GroupKind() == snapshot.KindKnativeIngress:
		served = c.knative && knative.Ours(o, c.options.AmbassadorID)
	default:
		served = c.emissary.Owns(o)
		if id := ambassadorIDOf(o); !id.Matches(c.options.AmbassadorID) {
			c.otherIDs[cmp.Or(cmp.Or(id...), "default")] = true
		}
	}
	if routes > 0 {
		c.checked[o.Ref] = served && (!c.options.SingleNamespace || o.Namespace == c.options.Namespace)
	}
}

func ambassadorIDOf(route *snapshot.Object) v3alpha1.AmbassadorID {
	switch spec := route.Spec.(type) {
	case *v3alpha1.MappingSpec:
		return spec.AmbassadorID
	case *v3alpha1.TCPMappingSpec:
		return spec.AmbassadorID
	}
	return nil
}

// countRouted records the objects that have routes in the program, including those that Wasm modules translated.
func (c *coverageCounter) countRouted(r *translators.Result) {
	for _, config := range r.Program.RouteConfigs {
		for _, host := range config.VirtualHosts {
			for _, route := range host.Routes {
				ref := cmp.Or(route.Origins...)
				c.routed[ref] = true
				if _, counted := c.checked[ref]; counted {
					continue
				}
				custom := !api.Known(ref.GroupKind()) && r.Snapshot.Get(ref.GroupKind(), ref.Namespace, ref.Name) != nil
				admittedRoute := ref.IsRoute() && r.Admitted.Get(ref.GroupKind(), ref.Namespace, ref.Name) != nil
				if custom || admittedRoute {
					c.checked[ref] = true
				}
			}
		}
	}
}

// translatedObjects returns the objects from which a Wasm module has generated a route or RoutePolicy.
func (r *Result) translatedObjects() map[snapshot.Ref]bool {
	sources := map[snapshot.Ref]bool{}
	for _, kind := range r.Admitted.Kinds() {
		for o := range r.Admitted.List(kind) {
			if o.Parent != nil && classify.RoleOf(kind) != classify.NoRole {
				sources[o.Root().Ref] = true
			}
		}
	}
	return sources
}

// otherKinds returns the routes whose kinds neither Chancery nor a Wasm module translates.
func (r *Result) otherKinds() (routes []snapshot.Ref) {
	for _, kind := range r.Snapshot.Kinds() {
		if !classify.IsNamedLikeRoute(kind) || isRouteKind(kind) {
			continue
		}
		for o := range r.Snapshot.List(kind) {
			if !r.Checked(o.Ref) && !r.translated()[o.Ref] && !r.included()[o.Ref] {
				routes = append(routes, o.Ref)
			}
		}
	}
	return routes
}

// UncheckedRoutes returns the routes that are gaps, or whose kinds nothing translates.
func (r *Result) UncheckedRoutes() map[snapshot.Ref]bool {
	routes := r.gapObjects()
	maps.DeleteFunc(routes, func(ref snapshot.Ref, _ bool) bool { return !ref.IsRoute() && !r.Checked(ref) })
	for _, ref := range r.otherKinds() {
		routes[ref] = true
	}
	return routes
}

// Inventory returns the input for the list of routes.
func (r *Result) Inventory() inventory.Input {
	in := inventory.Input{Result: r.withoutOwnRedirects(r.Result, r.Admitted), Admitter: r.Admitter, Installed: r.coverage.checked, Unchecked: r.UncheckedRoutes()}
	for _, g := range r.Gaps {
		in.Gaps = append(in.Gaps, g.Diagnostic)
	}
	return in
}

func (r *Result) countOtherKinds() {
	r.Summary.SkippedKinds = map[string]int{}
	hasError := map[snapshot.Ref]bool{}
	for _, d := range r.Diagnostics {
		hasError[d.Object] = hasError[d.Object] || d.Severity == snapshot.Error
	}
	for _, route := range r.otherKinds() {
		switch {
		case !slices.Contains(r.moduleKinds, route.GroupKind()):
			r.Summary.SkippedKinds[route.Kind]++
			r.Summary.RoutesSkipped++
		case hasError[route]: // It is denied, or its Wasm module has failed on it.
			r.Summary.RoutesChecked++
		default:
			r.Summary.RoutesSkipped++
		}
	}
}

// RouteCounts divides the routes of the new side by how much of them is compared.
type RouteCounts struct {
	Compared int `json:"compared"`
	// Partly counts the routes with an unknown guard or an assumed parent.
	Partly      int `json:"partlyCompared"`
	NotCompared int `json:"notCompared"`
}

// RouteCounts includes the estimated routes of unrendered releases.
func (c *Comparison) RouteCounts() RouteCounts {
	counts := RouteCounts{NotCompared: len(c.now.otherKinds())}
	isGap := map[snapshot.Ref]bool{}
	for _, g := range c.now.Gaps {
		isGap[g.Object] = isGap[g.Object] || g.Policy == "" // An undecided guardrail does not limit the comparison.
		if _, isRoute := c.now.coverage.checked[g.Object]; !isRoute {
			counts.NotCompared += g.Routes
		}
	}
	for _, d := range c.now.Diagnostics {
		if d.Code == files.Duplicate && d.Object.IsRoute() {
			counts.NotCompared++
		}
	}
	for ref, isChecked := range c.now.coverage.checked {
		switch {
		case c.served[ref] && c.now.get(ref) != nil:
			counts.Partly++
		case isChecked && !isGap[ref] && !c.partial[ref]:
			counts.Compared++
		default:
			counts.NotCompared++
		}
	}
	return counts
}
