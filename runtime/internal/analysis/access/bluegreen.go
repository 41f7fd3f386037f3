package access

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/listutil"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

// A route can switch between the Services of a group without widening access, as from web-blue to web-green. The approval moves to
// the edits that define a group: marking a Service, and changing where a marked Service leads.

// BlueGreenAnnotation marks the Services of one namespace that run the same application. Its value names their group.
const BlueGreenAnnotation = "chancery.dev/blue-green"

// groupOf returns the group of a Service, which may be nil. It is "" unless the input has the Service with a mark.
func groupOf(service *snapshot.Object) string {
	if service == nil || service.Assumed {
		return ""
	}
	return service.Annotations[BlueGreenAnnotation]
}

// ServicePort is a port of a Service, by its name or number.
type ServicePort struct{ Namespace, Service, Port string }

// AreBlueAndGreen reports whether both revisions have the ports in one group, with one target port.
func AreBlueAndGreen(old, now *snapshot.Snapshot, ports ...ServicePort) bool {
	type member struct{ namespace, group, targetPort string }
	members := map[member]bool{}
	for _, objects := range []*snapshot.Snapshot{old, now} {
		for _, p := range ports {
			o, spec := serviceOf(&ir.Cluster{Namespace: p.Namespace, Service: p.Service}, objects)
			if groupOf(o) == "" {
				return false
			}
			members[member{p.Namespace, groupOf(o), targetPort(spec, p.Port)}] = true
		}
	}
	return len(members) == 1
}

// switchesColor reports whether each new backend of a rerouted widening is in the group of an old one, and gets the same paths.
func (d *differ) switchesColor(w *Widening) bool {
	if w.Route != nil && !sameRewrite(w.Baseline, w.Route) {
		return false
	}
	conn := w.site.conn
	was := conn.base.clusters(w.Baseline)
	return listutil.Every(conn.next.clusters(w.Route), func(now ir.WeightedCluster) bool {
		backends := conn.next.backends([]ir.WeightedCluster{now})
		if slices.ContainsFunc(was, func(old ir.WeightedCluster) bool { return d.isOtherColor(old.Cluster, now.Cluster) }) {
			backends = backends[1:] // A standby is compared like any other backend.
		}
		return listutil.Subset(backends, conn.base.backends(was))
	})
}

// isOtherColor compares a cluster of the baseline with one of the next program.
func (d *differ) isOtherColor(was, now string) bool {
	old, current := d.causes.old, d.causes.now
	// The programs of the comparison have the targets of ExternalName Services in place of those Services.
	from, _ := side{program: old.Program}.cluster(was).SplitStandby()
	to, _ := side{program: current.Program}.cluster(now).SplitStandby()
	if from.Service == to.Service || strength.OfUpstream(to.TLS) < strength.OfUpstream(from.TLS) {
		return false
	}
	ports := []ServicePort{{from.Namespace, from.Service, servicePort(from)}, {to.Namespace, to.Service, servicePort(to)}}
	if !AreBlueAndGreen(old.Admitted, current.Admitted, ports...) {
		return false
	}
	return d.comparer.LosesServiceGuard == nil || !d.comparer.LosesServiceGuard(from, to)
}

// groupChanges returns a change for each Service that joins a group, or that is in one and leads to a further destination.
// It needs no route, because a later switch to that Service passes.
func (d *differ) groupChanges() (changes []Change) {
	old, now := d.causes.old, d.causes.now
	for o := range now.Admitted.List(snapshot.KindService) {
		if groupOf(o) == "" {
			continue
		}
		var effect string
		switch {
		case groupOf(o) != groupOf(old.Admitted.Get(snapshot.KindService, o.Namespace, o.Name)):
			effect = "joins the group " + strconv.Quote(groupOf(o))
		case !listutil.Subset(destinationsOf(o, now), destinationsOf(o, old)):
			effect = "leads elsewhere, and is in the group " + strconv.Quote(groupOf(o))
		default:
			continue
		}
		changes = append(changes, Change{Kind: Exposed, Responsible: []snapshot.Ref{o.Ref}, Edits: d.causes.edits([]snapshot.Ref{o.Ref}),
			Message: o.Ref.String() + " " + effect + " of " + BlueGreenAnnotation + ", so routes can switch to it without an approval"})
	}
	return changes
}

// destinationsOf lists where the ports of a Service lead in one revision.
func destinationsOf(service *snapshot.Object, r *translators.Result) []string {
	c := followAliases(&ir.Cluster{Namespace: service.Namespace, Service: service.Name}, r.Admitted)
	o, spec := serviceOf(c, r.Admitted)
	found := map[string]bool{c.Host: true}
	for _, p := range spec.Ports {
		port := strconv.Itoa(int(p.Port))
		found[port+" to "+describePods(o, spec, port)] = true
	}
	if o != nil && !spec.HasSelector {
		for slice := range r.Admitted.EndpointSlices(o.Namespace, o.Name) {
			endpoints, isValid := slice.Spec.(*snapshot.EndpointSlice)
			if !isValid {
				continue
			}
			for _, e := range endpoints.Endpoints {
				found[fmt.Sprint(e.Addresses, endpoints.Ports)] = true
			}
		}
	}
	return slices.Collect(maps.Keys(found))
}
