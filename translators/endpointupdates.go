package translators

import (
	"iter"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/internal/pass/confine"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Endpoints is the fast path for a snapshot in which only endpoints have changed. It updates the endpoint sets without translating or
// linking, and returns the changed endpoint resources. ok is false if a Compile is needed instead.
func (c *Compiler) Endpoints(s *snapshot.Snapshot) (changed []*ir.Resource, ok bool) {
	c.admitterMu.Lock()
	defer c.admitterMu.Unlock()
	if !c.fresh() || c.tenancy != nil && (s.PodsListed() != c.lastInput.PodsListed() || s.PodsRequested() != c.lastInput.PodsRequested()) {
		return nil, false
	}
	changes := s.Changes(c.lastInput)
	for _, ch := range changes {
		k := ch.Ref().GroupKind()
		if k != snapshot.KindEndpointSlice && k != snapshot.KindEndpoints || c.kindReaders[k] > 0 || c.readers[ch.Ref()] != nil {
			return nil, false
		}
		if slices.ContainsFunc(ch.Lookups(), func(r snapshot.Ref) bool { return c.readers[r] != nil }) {
			return nil, false
		}
	}
	e := &c.extensionState
	if len(e.objects) > 0 {
		put, removed := make([]*snapshot.Object, 0, len(changes)), []snapshot.Ref(nil)
		for _, ch := range changes {
			if ch.New != nil {
				put = append(put, ch.New)
			} else {
				removed = append(removed, ch.Ref())
			}
		}
		e.snapshot = e.snapshot.Derive(put, removed, s.Findings())
		defer e.snapshot.Forget()
	} else {
		e.snapshot = s
	}
	c.lastInput, s = s, e.snapshot
	s, _ = c.admitter.Admit(s)
	s = c.dropGeneratedFromDenied(s, &Lowered{})
	stale := affectedServices(changes)
	if c.tenancy != nil {
		if s, _ = c.tenancy.Objects(e.snapshot, s); c.tenancy.Endpoints(changes, stale) {
			return nil, false // only a compile reports diagnostics
		}
	}
	for _, set := range c.endpoints.refresh(s, stale) {
		changed = appendEndpoints(changed, set)
	}
	c.lastAdmitted = s
	return changed, true
}

// EndpointUpdates returns the endpoint resources of r's clusters that the changes affect, with the endpoints of a newer
// snapshot. It may run concurrently with a compile. It leaves these to the compile of s:
//   - a Service that has changed too, because its ports may no longer match its slices;
//   - slices that a stage added or rejected;
//   - a set that becomes empty, because s may also move its routes to another backend.
func (r *Result) EndpointUpdates(s *snapshot.Snapshot, changes []snapshot.Change) (updates []*ir.Resource) {
	services := affectedServices(changes)
	if len(services) == 0 {
		return nil
	}
	isAffected := func(k service) bool { return services[k] }
	needsCompile := func(k service) bool {
		namespace, name := k.Namespace, k.Name
		return s.Get(snapshot.KindService, namespace, name) != r.Snapshot.Get(snapshot.KindService, namespace, name) ||
			!slices.Equal(slices.Collect(r.Admitted.EndpointSlices(namespace, name)), slices.Collect(r.Snapshot.EndpointSlices(namespace, name)))
	}
	for _, request := range r.endpointRequests {
		read := confine.ServicesOf(request)
		if !slices.ContainsFunc(read, isAffected) || slices.ContainsFunc(read, needsCompile) {
			continue
		}
		if set := endpointSet(r.Admitted, s, r.Intermediate.Grants, request, r.zoneRouting); len(set.Endpoints) > 0 {
			updates = appendEndpoints(updates, set)
		}
	}
	return updates
}

// WithEndpoints returns r with the endpoints of a newer snapshot in Admitted and Program. The fast path produces no result, so a
// report about endpoints needs this. It may run concurrently with a compile.
func (r *Result) WithEndpoints(s *snapshot.Snapshot) *Result {
	var put []*snapshot.Object
	var removed []snapshot.Ref
	for _, change := range s.Changes(r.Snapshot) {
		switch k := change.Ref().GroupKind(); {
		case k != snapshot.KindEndpointSlice && k != snapshot.KindEndpoints:
		case change.New != nil:
			put = append(put, change.New)
		default:
			removed = append(removed, change.Ref())
		}
	}
	if len(put)+len(removed) == 0 {
		return r
	}
	current := *r
	current.Admitted = r.Admitted.Derive(put, removed, r.Admitted.Findings())
	current.Program = new(*r.Program)
	current.Program.EndpointSets = ir.Replace(r.Program.EndpointSets, func(set *ir.EndpointSet) *ir.EndpointSet {
		request := ir.Find(r.endpointRequests, set.Name)
		if request == nil { // a Wasm module added the set
			return set
		}
		return endpointSet(r.Admitted, current.Admitted, r.Intermediate.Grants, request, r.zoneRouting)
	})
	return &current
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
