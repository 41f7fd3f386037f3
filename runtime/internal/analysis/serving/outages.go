package serving

import (
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Served reports for each route object whether it serves any request. A custom object stands for the routes that it generates.
// The routes of other controllers are included, because a route whose class is mistyped looks like one of them.
func (t *Tracker) Served() map[snapshot.Ref]bool {
	served := map[snapshot.Ref]bool{}
	for _, d := range t.diagnostics {
		isCustom := d.Object.Namespace != "" && d.Object.Group != "chancery.dev" && !api.Known(d.Object.GroupKind())
		mayHaveRoutes := d.Object.IsRoute() || isCustom
		if d.Severity == snapshot.Error && mayHaveRoutes { // A rejected object may be in no snapshot.
			served[d.Object] = false
		}
	}
	for _, s := range slices.Compact([]*snapshot.Snapshot{t.result.Snapshot, t.result.Admitted}) {
		for kind := range s.AllKinds() {
			isRoute := snapshot.Ref{Kind: kind.Kind}.IsRoute()
			if !isRoute && api.Known(kind) {
				continue
			}
			for o := range s.List(kind) {
				if source := api.SourceOf(o).Ref; isRoute || t.Routed(o.Ref) {
					served[source] = served[source] || t.usage(o).served
				}
			}
		}
	}
	return served
}

// StillServes reports whether an update has left an earlier result of Served as it is. It visits only the changed objects, and so
// returns false if one of them is a route that is not served both before and after.
func (t *Tracker) StillServes(served map[snapshot.Ref]bool, c Changes) bool {
	if c.All {
		return false
	}
	for _, refs := range []map[snapshot.Ref]bool{c.Routes, c.Objects} {
		for ref := range refs {
			if !ref.IsRoute() && api.Known(ref.GroupKind()) {
				continue
			}
			o := t.result.Admitted.Get(ref.GroupKind(), ref.Namespace, ref.Name)
			if o == nil || !served[ref] || !t.usage(o).served {
				return false
			}
		}
	}
	return true
}

// GatewayPools returns the pool of each Gateway that this installation controls. The main pool is "".
func GatewayPools(statuses []*ir.Status) map[snapshot.Ref]string {
	pools := map[snapshot.Ref]string{}
	for _, s := range statuses {
		switch {
		case s.Object.GroupKind() != api.KindGateway || s.Adopted:
		case s.Service == nil:
			pools[s.Object] = ""
		default:
			pools[s.Object] = s.Service.Pool
		}
	}
	return pools
}
