package confine

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Service identifies a group of EndpointSlices: those of a Kubernetes Service, or of a Consul service of one resolver.
type Service struct{ Namespace, Name string }

// ServiceOf returns the group that a request reads.
func ServiceOf(r *ir.EndpointRequest) Service { return Service{r.Namespace, r.Service} }

// ServicesOf is like ServiceOf, and includes the standby.
func ServicesOf(r *ir.EndpointRequest) []Service {
	if r.StandbyService == "" {
		return []Service{ServiceOf(r)}
	}
	return []Service{ServiceOf(r), {r.Namespace, r.StandbyService}}
}

// EndpointFilter selects the addresses that a Service may list. The zero value keeps all.
type EndpointFilter struct {
	snapshot *snapshot.Snapshot
	service  Service
	tenant   *tenancy.Tenant
	// podsListed is set if the snapshot shows which namespace has each Pod address.
	podsListed bool
	// hasSelector is set only without podsListed.
	hasSelector bool
}

// NewEndpointFilter returns the filter for a Service. grants may be nil.
func NewEndpointFilter(grants *tenancy.Grants, s *snapshot.Snapshot, service Service) EndpointFilter {
	if !grants.Enforced() {
		return EndpointFilter{}
	}
	return filterFor(grants, s, service)
}

func filterFor(grants *tenancy.Grants, s *snapshot.Snapshot, service Service) EndpointFilter {
	f := EndpointFilter{snapshot: s, service: service, tenant: grants.Owner(service.Namespace).Tenant, podsListed: s.PodsListed()}
	if f.podsListed {
		return f
	}
	if o := s.Get(snapshot.KindService, service.Namespace, service.Name); o != nil {
		spec, _ := o.Spec.(*snapshot.Service)
		f.hasSelector = spec != nil && spec.HasSelector
	}
	return f
}

// Keeps reports whether an address may receive traffic. A tenant's slice may list granted addresses, and Pods of the
// tenant or of a namespace that is granted as a whole.
//
// Files do not show the Pods. There, the slices of a Service with a selector count as written by Kubernetes, and loopback
// addresses as local backends.
func (f EndpointFilter) Keeps(address netip.Addr) bool {
	if f.tenant == nil {
		return true
	}
	address = address.Unmap()
	if !f.podsListed {
		return f.hasSelector || address.IsLoopback() || f.tenant.AllowsAddress(address)
	}
	hasPod := func(namespace string) bool { return f.snapshot.HasPod(namespace, address) }
	return hasPod(f.service.Namespace) || f.tenant.AllowsAddress(address) || slices.ContainsFunc(f.tenant.Namespaces, hasPod) ||
		slices.ContainsFunc(f.tenant.Backends, func(grant string) bool {
			namespace, whole := strings.CutSuffix(grant, "/*")
			return whole && hasPod(namespace)
		})
}

// audit tracks the endpoints of the tenants' Services that clusters use, in either mode.
type audit struct {
	// addresses holds the addresses that each Service lists, and listing is its inverse.
	addresses map[Service][]netip.Addr
	listing   map[netip.Addr][]Service
	// violations holds the Services that list a forbidden address.
	violations map[Service]violation
	// pending holds the Services that the next call of Endpoints must check.
	pending map[Service]bool
}

func newAudit() audit {
	return audit{map[Service][]netip.Addr{}, map[netip.Addr][]Service{}, map[Service]violation{}, map[Service]bool{}}
}

// watch replaces the tracked Services with those of the requests. With all set, it checks the known ones again too.
func (a *audit) watch(s *Stage, requests []*ir.EndpointRequest, all bool) {
	wanted := make(map[Service]bool, len(a.addresses))
	for _, r := range requests {
		if s.grants.Owner(r.Namespace).Tenant == nil {
			continue
		}
		for _, service := range ServicesOf(r) {
			wanted[service] = true
			if _, known := a.addresses[service]; all || !known {
				a.pending[service] = true
			}
		}
	}
	for service := range a.addresses {
		if !wanted[service] {
			a.remove(service)
			delete(a.pending, service)
		}
	}
}

func (a *audit) remove(service Service) {
	for _, address := range a.addresses[service] {
		a.listing[address] = slices.DeleteFunc(a.listing[address], func(s Service) bool { return s == service })
		if len(a.listing[address]) == 0 {
			delete(a.listing, address)
		}
	}
	delete(a.addresses, service)
	delete(a.violations, service)
}

// Endpoints checks the tracked Services that the changes affect, and reports whether the result of BackendWarnings changes.
// stale holds the Services whose own objects changed. Endpoints adds those that are affected in another way.
func (s *Stage) Endpoints(changes []snapshot.Change, stale map[Service]bool) (changed bool) {
	a := &s.audit
	for _, c := range changes {
		for _, o := range [...]*snapshot.Object{c.Old, c.New} {
			if address, ok := o.PodRecord(); ok {
				for _, service := range a.listing[address] {
					stale[service] = true
				}
			}
		}
	}
	for service := range a.pending {
		stale[service] = true
	}
	for service := range stale {
		if _, known := a.addresses[service]; known || a.pending[service] {
			before := a.violations[service]
			a.check(filterFor(s.grants, s.visible(), service))
			changed = changed || a.violations[service] != before
		}
	}
	// The caller may abandon this snapshot for a compile, whose changes would then not cover these Services.
	a.pending = map[Service]bool{}
	if changed {
		for service := range stale {
			if _, known := a.addresses[service]; known {
				a.pending[service] = true
			}
		}
	}
	return changed
}

// check records the addresses of the filter's Service, and its violation if it has one.
func (a *audit) check(f EndpointFilter) {
	a.remove(f.service)
	var addresses []netip.Addr
	for o := range f.snapshot.EndpointSlices(f.service.Namespace, f.service.Name) {
		slice, ok := o.Spec.(*snapshot.EndpointSlice)
		if !ok {
			continue
		}
		for _, e := range slice.Endpoints {
			for _, text := range e.Addresses {
				address, err := netip.ParseAddr(text)
				usable := e.Ready || e.Serving
				if err != nil || !usable {
					continue
				}
				address = address.Unmap()
				addresses, a.listing[address] = append(addresses, address), append(a.listing[address], f.service)
				// A terminating endpoint often outlasts its Pod by a moment.
				if _, found := a.violations[f.service]; !found && !e.Terminating && !f.Keeps(address) {
					a.violations[f.service] = f.violation(o, address)
				}
			}
		}
	}
	a.addresses[f.service] = addresses
}

func (f EndpointFilter) violation(slice *snapshot.Object, address netip.Addr) violation {
	source := slice.Ref.String()
	if strings.HasPrefix(f.service.Name, "consul:") {
		source = "the tenant's ConsulResolver"
	}
	return violation{code: codeEndpoint,
		message: fmt.Sprintf("endpoint %s from %s receives no traffic: it is not granted to %s, and is not known to be one of its Pods", address, source, f.tenant),
		help: fmt.Sprintf("remove the endpoint, or extend spec.backends of the Tenant: with NAMESPACE/* for another namespace's Pod, "+
			"or with %q for a hostNetwork Pod or a server outside the cluster", singleAddress(address))}
}

// BackendWarnings returns the warnings about the Services and endpoints of the last calls of Clusters and Endpoints.
func (s *Stage) BackendWarnings() []snapshot.Diagnostic {
	out := slices.Clone(s.pins.missing)
	if cause := s.in.PodsError(); cause != nil {
		for _, t := range s.grants.Tenants {
			out = append(out, snapshot.Diagnostic{Severity: snapshot.Warning, Code: codeUnchecked, Object: snapshot.Ref{Group: "chancery.dev", Kind: "Tenant", Name: t.Name},
				Message: "isolation is incomplete: Chancery cannot list Pods, so it does not check the endpoints of Services that have a selector", Help: cause.Help})
		}
	}
	if len(s.audit.violations) == 0 {
		return out
	}
	bySet := map[string][]violation{}
	for _, r := range s.pins.requests {
		for _, service := range ServicesOf(r) {
			if v, ok := s.audit.violations[service]; ok {
				bySet[r.Name] = append(bySet[r.Name], v)
			}
		}
	}
	for _, c := range s.pins.clusters {
		for _, v := range bySet[c.EndpointSet] {
			out = s.warnUsers(out, c, v)
		}
	}
	return out
}

// warnUsers appends a warning for each object that uses the cluster.
func (s *Stage) warnUsers(out []snapshot.Diagnostic, c *ir.Cluster, v violation) []snapshot.Diagnostic {
	for _, origin := range c.Origins {
		out = append(out, s.inMode(snapshot.Diagnostic{Severity: snapshot.Warning, Code: v.code, Object: origin, Message: v.message, Help: v.help}))
	}
	return out
}
