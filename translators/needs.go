package translators

import (
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/pass/confine"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// CodeEndpointNotGranted is the warning that an endpoint of a tenant receives no traffic.
var CodeEndpointNotGranted = confine.CodeEndpoint

// Needs are the grants that one object would need if its namespace were the only one of a Tenant.
type Needs = confine.Needs

// Needs returns those of each object that the last compile has translated for this installation, followed by those of
// the routes that Wasm modules have made.
func (c *Compiler) Needs(clusterDomain string) (all []Needs) {
	objects := c.lastAdmitted
	add := func(ref snapshot.Ref, f *ir.Fragments) {
		o := objects.Get(ref.GroupKind(), ref.Namespace, ref.Name)
		if o == nil || f == nil {
			return
		}
		needs := confine.NeedsOf(o, f, objects, clusterDomain)
		// Ports are read from the object, which can be another controller's Gateway.
		if len(needs.ListenerPorts) > 0 && !c.serves(objects, o) {
			return
		}
		all = append(all, needs)
	}
	for _, ref := range slices.SortedFunc(maps.Keys(c.translations), snapshot.Ref.Compare) {
		add(ref, c.translations[ref].fragments)
	}
	for _, ref := range slices.SortedFunc(maps.Keys(c.extensionState.fragments), snapshot.Ref.Compare) {
		add(ref, c.extensionState.fragments[ref])
	}
	return all
}
