package translators

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/internal/pass/confine"
	"github.com/chancery-gateway/chancery/translators/internal/serviceport"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/ir/sessions"
)

// endpointTable caches the endpoint sets that the program's clusters request. A set depends on its request, the Service, the Service's
// slices and, for a tenant's Service, the addresses that the tenant may use.
type endpointTable struct {
	grants   *tenancy.Grants
	requests []*ir.EndpointRequest
	sets     map[string]*ir.EndpointSet
	// byService indexes requests.
	byService map[service][]*ir.EndpointRequest
	list      []*ir.EndpointSet
	stale     bool // list is older than sets
	rebuilt   int
	// unchecked holds the Services that ignoredDistributions has to read.
	unchecked   map[service]bool
	zoneRouting bool
}

type service = confine.Service

func newEndpointTable(zoneRouting bool) *endpointTable {
	return &endpointTable{
		sets: map[string]*ir.EndpointSet{}, byService: map[service][]*ir.EndpointRequest{}, unchecked: map[service]bool{}, zoneRouting: zoneRouting,
	}
}

// affectedServices returns the Services whose endpoints the changes may affect.
func affectedServices(changes []snapshot.Change) map[service]bool {
	out := map[service]bool{}
	for _, c := range changes {
		for _, o := range []*snapshot.Object{c.Old, c.New} {
			if o == nil {
				continue
			}
			switch spec := o.Spec.(type) {
			case *snapshot.Service:
				out[service{Namespace: o.Namespace, Name: o.Name}] = true
			case *snapshot.EndpointSlice:
				out[service{Namespace: o.Namespace, Name: spec.Service}] = true
			}
		}
	}
	return out
}

// update returns the current sets, sorted by name. It returns the same slice until something changes.
func (t *endpointTable) update(s *snapshot.Snapshot, requests []*ir.EndpointRequest, stale map[service]bool) []*ir.EndpointSet {
	t.rebuilt = 0
	t.setRequests(s, requests)
	t.refresh(s, stale)
	if t.stale {
		t.stale = false
		t.list = make([]*ir.EndpointSet, len(t.requests))
		for i, r := range t.requests {
			t.list[i] = t.sets[r.Name]
		}
	}
	return t.list
}

// setRequests replaces the requests, which are sorted by name, and builds the sets of new ones. An unchanged request needs only a
// pointer comparison.
func (t *endpointTable) setRequests(s *snapshot.Snapshot, requests []*ir.EndpointRequest) {
	var removed, added []*ir.EndpointRequest
	for old, now := t.requests, requests; len(old)+len(now) > 0; {
		switch {
		case len(old) > 0 && len(now) > 0 && old[0] == now[0]:
			old, now = old[1:], now[1:]
		case len(now) == 0 || len(old) > 0 && old[0].Name <= now[0].Name:
			removed, old = append(removed, old[0]), old[1:]
		default:
			added, now = append(added, now[0]), now[1:]
		}
	}
	if len(removed)+len(added) == 0 {
		return
	}
	t.stale, t.requests = true, requests
	previous := make(map[string]*ir.EndpointRequest, len(removed))
	for _, r := range removed {
		previous[r.Name] = r
		for _, k := range confine.ServicesOf(r) {
			if left := slices.DeleteFunc(t.byService[k], func(o *ir.EndpointRequest) bool { return o == r }); len(left) > 0 {
				t.byService[k] = left
			} else {
				delete(t.byService, k)
			}
		}
	}
	for _, r := range added {
		for _, k := range confine.ServicesOf(r) {
			t.byService[k] = append(t.byService[k], r)
		}
		if prev := previous[r.Name]; prev == nil || *prev != *r {
			t.sets[r.Name] = t.build(s, r)
		}
		delete(previous, r.Name)
	}
	for name := range previous {
		delete(t.sets, name)
	}
}

// refresh rebuilds the sets of the Services and returns those that changed.
func (t *endpointTable) refresh(s *snapshot.Snapshot, stale map[service]bool) []*ir.EndpointSet {
	if len(t.byService) == 0 {
		return nil
	}
	var changed []*ir.EndpointSet
	for k := range stale {
		for _, r := range t.byService[k] {
			prev := t.sets[r.Name]
			now := t.build(s, r)
			if prev != nil && sameEndpoints(prev, now) {
				continue
			}
			t.sets[r.Name], t.stale = now, true
			changed = append(changed, now)
		}
	}
	slices.SortFunc(changed, func(a, b *ir.EndpointSet) int { return cmp.Compare(a.Name, b.Name) })
	return changed
}

func sameEndpoints(a, b *ir.EndpointSet) bool {
	samePods := slices.Equal(a.Endpoints, b.Endpoints) && slices.Equal(a.Draining, b.Draining)
	return samePods && a.FromStandby == b.FromStandby && slices.Equal(a.Origins, b.Origins)
}

// addDraining adds terminating endpoints to a set that keeps their sessions. It leaves out those that take new requests, because
// no pod is ready or a new pod has the address.
func addDraining(set *ir.EndpointSet, terminating []ir.Endpoint) {
	if !sessions.IsDrainingSet(set.Name) {
		return
	}
	for _, e := range terminating {
		if !slices.ContainsFunc(set.Endpoints, func(other ir.Endpoint) bool { return sameAddress(e, other) }) {
			set.Draining = append(set.Draining, e)
		}
	}
	set.Draining = distinct(set.Draining)
}

func sameAddress(a, b ir.Endpoint) bool { return a.Address == b.Address && a.Port == b.Port }

func (t *endpointTable) build(s *snapshot.Snapshot, r *ir.EndpointRequest) *ir.EndpointSet {
	t.rebuilt++
	for _, k := range confine.ServicesOf(r) {
		t.unchecked[k] = true
	}
	return endpointSet(s, s, t.grants, r, t.zoneRouting)
}

// endpointSet resolves a request with the Service in services and the slices in s.
func endpointSet(services, s *snapshot.Snapshot, grants *tenancy.Grants, r *ir.EndpointRequest, zoneRouting bool) *ir.EndpointSet {
	set, isReady := ownEndpoints(services, s, grants, r, zoneRouting)
	if isReady || r.StandbyService == "" {
		return set
	}
	request := &ir.EndpointRequest{
		Name: r.Name, Namespace: r.Namespace, Service: r.StandbyService, Port: r.StandbyPort, Hostname: r.Hostname, AllZones: r.AllZones,
	}
	// A ready standby takes precedence over terminating endpoints, so that the switch is over before the last pod stops.
	standby, isReady := ownEndpoints(services, s, grants, request, zoneRouting)
	if !isReady {
		return set
	}
	standby.FromStandby = true
	addDraining(standby, set.Endpoints)
	return standby
}

// ownEndpoints is endpointSet without the standby. isReady is false if the set is empty, or has only terminating endpoints.
func ownEndpoints(services, s *snapshot.Snapshot, grants *tenancy.Grants, r *ir.EndpointRequest, zoneRouting bool) (set *ir.EndpointSet, isReady bool) {
	set = &ir.EndpointSet{Name: r.Name, Hostname: r.Hostname}
	filter := confine.NewEndpointFilter(grants, s, confine.ServiceOf(r))
	if r.Resolver != (ir.Origin{}) {
		set.Origins = []ir.Origin{r.Resolver}
		set.Endpoints = resolverEndpoints(s, r, filter)
		return set, len(set.Endpoints) > 0
	}
	o := services.Get(snapshot.KindService, r.Namespace, r.Service)
	if o == nil {
		return set, false
	}
	set.Origins = []ir.Origin{o.Ref}
	spec, ok := o.Spec.(*snapshot.Service)
	if !ok {
		return set, false
	}
	port, diagnostics := servicePort(spec, r)
	if !diagnostics && !r.PodPort {
		return set, false
	}
	slicesOnly := false
	for o := range s.EndpointSlices(r.Namespace, r.Service) {
		slicesOnly = slicesOnly || o.Kind == snapshot.KindEndpointSlice.Kind
	}
	var v4, v6 familyEndpoints
	for o := range s.EndpointSlices(r.Namespace, r.Service) {
		slice, ok := o.Spec.(*snapshot.EndpointSlice)
		if !ok || slice.AddressType == "FQDN" || slicesOnly && o.Kind != snapshot.KindEndpointSlice.Kind {
			continue
		}
		number := slicePort(slice, port)
		switch {
		case r.SlicePortFirst:
			number = cmp.Or(number, r.Port)
		case r.PodPort:
			number = r.Port
		}
		if number == 0 {
			continue
		}
		for _, e := range slice.Endpoints {
			for _, address := range e.Addresses {
				ip, err := netip.ParseAddr(address)
				if err != nil || r.Pod != "" && r.Pod != podLabel(e, address) || !filter.Keeps(ip) {
					continue
				}
				family := &v6
				if ip.Is4() {
					family = &v4
				}
				family.listed = true
				at := ir.Endpoint{Address: address, Port: number, Zone: e.Zone}
				switch {
				case e.Ready:
					if zoneRouting && !r.AllZones {
						at.ForZones = strings.Join(e.ForZones, ",")
					}
					family.ready = append(family.ready, at)
				case e.Serving && e.Terminating:
					family.terminating = append(family.terminating, at)
				}
			}
		}
	}
	for _, name := range ipFamilies(spec) {
		family := &v4
		if name == "IPv6" {
			family = &v6
		}
		if family.listed {
			set.Endpoints = family.usable()
			addDraining(set, family.terminating)
			return set, len(family.ready) > 0
		}
	}
	return set, false
}

var addressSeparators = strings.NewReplacer(".", "-", ":", "-")

// podLabel returns the label of an endpoint in its Service's DNS domain, as CoreDNS assigns it.
func podLabel(e snapshot.Endpoint, address string) string {
	return cmp.Or(e.Hostname, addressSeparators.Replace(address))
}

// familyEndpoints are a Service's endpoints of one IP family. Only one family is used, because a dual-stack pod appears in
// both and may listen on only one.
type familyEndpoints struct {
	listed             bool // there is an endpoint, ready or not
	ready, terminating []ir.Endpoint
}

// usable returns the ready endpoints or, as kube-proxy does, the terminating ones if none is ready.
func (f *familyEndpoints) usable() []ir.Endpoint {
	if len(f.ready) == 0 {
		return distinct(slices.Clone(f.terminating))
	}
	return withoutPartialHints(distinct(f.ready))
}

// ipFamilies returns a Service's IP families in order of preference.
func ipFamilies(s *snapshot.Service) []string {
	switch {
	case len(s.IPFamilies) > 0:
		return s.IPFamilies
	case strings.Contains(s.ClusterIP, ":"):
		return []string{"IPv6", "IPv4"}
	}
	return []string{"IPv4", "IPv6"}
}

// resolverEndpoints returns the ready endpoints for a request with a Resolver. Its slices belong to no Service.
func resolverEndpoints(s *snapshot.Snapshot, r *ir.EndpointRequest, filter confine.EndpointFilter) []ir.Endpoint {
	var all []ir.Endpoint
	for o := range s.EndpointSlices(r.Namespace, r.Service) {
		slice, ok := o.Spec.(*snapshot.EndpointSlice)
		if !ok {
			continue
		}
		for _, port := range slice.Ports {
			for _, e := range slice.Endpoints {
				for _, address := range e.Addresses {
					if ip, _ := netip.ParseAddr(address); e.Ready && filter.Keeps(ip) {
						all = append(all, ir.Endpoint{Address: address, Port: uint32(port.Port), Zone: e.Zone})
					}
				}
			}
		}
	}
	return distinct(all)
}

// distinct sorts endpoints and removes those with a duplicate address and port.
func distinct(all []ir.Endpoint) []ir.Endpoint {
	slices.SortFunc(all, func(a, b ir.Endpoint) int {
		return cmp.Or(cmp.Compare(a.Address, b.Address), cmp.Compare(a.Port, b.Port), cmp.Compare(a.Zone, b.Zone), cmp.Compare(a.ForZones, b.ForZones))
	})
	return slices.CompactFunc(all, sameAddress)
}

// servicePort finds the Service's port by number or by name, among those of the requested protocol.
func servicePort(s *snapshot.Service, r *ir.EndpointRequest) (snapshot.ServicePort, bool) {
	protocol := serviceport.TCP
	if r.UDP {
		protocol = serviceport.UDP
	}
	for _, p := range s.Ports {
		if cmp.Or(p.Protocol, serviceport.TCP) == protocol && p.Port == int32(r.Port) {
			return p, true
		}
	}
	return snapshot.ServicePort{}, false
}

// slicePort returns the slice's port number for a Service port, or 0. Ports are matched by name and protocol.
func slicePort(s *snapshot.EndpointSlice, p snapshot.ServicePort) uint32 {
	for _, have := range s.Ports {
		if have.Name == p.Name && cmp.Or(have.Protocol, serviceport.TCP) == cmp.Or(p.Protocol, serviceport.TCP) {
			return uint32(have.Port)
		}
	}
	return 0
}
