package translators

import (
	"iter"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// EndpointUpdates returns the endpoint resources of r's clusters that the changes affect, with the endpoints of a newer
// snapshot. It may run concurrently with a compile. It leaves these to the compile of s:
//   - a Service that has changed too, because its ports may no longer match its slices;
//   - slices that a stage added or rejected;
//   - a set that becomes empty, because s may also move its routes to another backend.
func (r *Result) EndpointUpdates(s *snapshot.Snapshot, changes []snapshot.Change) (updates []*ir.Resource) {
	services := touched(changes)
	if len(services) == 0 {
		return nil
	}
	for _, request := range r.endpointRequests {
		namespace, name := request.Namespace, request.Service
		if !services[service{Namespace: namespace, Name: name}] ||
			s.Get(snapshot.KindService, namespace, name) != r.Snapshot.Get(snapshot.KindService, namespace, name) ||
			!slices.Equal(slices.Collect(r.Admitted.EndpointSlices(namespace, name)), slices.Collect(r.Snapshot.EndpointSlices(namespace, name))) {
			continue
		}
		if set := endpointSet(r.Admitted, s, r.Intermediate.Grants, request); len(set.Endpoints) > 0 {
			updates = appendEndpoints(updates, set)
		}
	}
	return updates
}

// EndpointResources returns the current state of the named endpoint sets. It omits unknown names.
func (c *Compiler) EndpointResources(names iter.Seq[string]) (resources []*ir.Resource) {
	for name := range names {
		if set := c.endpoints.sets[name]; set != nil {
			resources = appendEndpoints(resources, set)
		}
	}
	return resources
}

func appendEndpoints(list []*ir.Resource, set *ir.EndpointSet) []*ir.Resource {
	if r, _ := envoy.EndpointResource(set); r != nil { // a compile reports the diagnostics
		return append(list, r)
	}
	return list
}
