package confine

import (
	"net/netip"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/internal/irname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// CodeEndpoint reports an address that NeedsOf does not grant, such as that of a hostNetwork Pod.
var CodeEndpoint = codeEndpoint

// Needs are the grants that one object would need if its namespace were the only one of a Tenant. The lists can have duplicates.
type Needs struct {
	Object    snapshot.Ref
	HasRoutes bool
	// WholeHosts are those of its certificates, listeners and passthroughs. Like the hosts of Routes, they can have patterns that
	// no Tenant can list, such as "*".
	WholeHosts []string
	Routes     []RouteNeed
	// Ports are those whose connections the object takes as a whole. ListenerPorts need no grant if the platform listens there too.
	Ports, ListenerPorts []int
	Secrets, Backends    []string
	Infrastructure       tenancy.Infrastructure
}

// RouteNeed has the requests of an HTTP route. Host is "*" for a regular expression.
type RouteNeed struct {
	Host  string
	Match *ir.Match
}

// NeedsOf derives them from the fragments of an object, with the checks that Stage.Fragments makes.
func NeedsOf(o *snapshot.Object, f *ir.Fragments, objects *snapshot.Snapshot, clusterDomain string) Needs {
	tenant := &tenancy.Tenant{Name: o.Namespace, Namespaces: []string{o.Namespace}}
	grants := tenancy.New(tenancy.Enforce, nil, []*tenancy.Tenant{tenant})
	grants.ClusterDomain = clusterDomain
	r := referrer{grants, snapshot.NewView(objects), o.Ref, tenant}

	n := Needs{Object: o.Ref, HasRoutes: len(f.Routes)+len(f.TCPRoutes) > 0}
	n.addHostsAndPorts(o, f, r.view)
	for _, s := range f.Secrets {
		n.Secrets = append(n.Secrets, r.ungrantedSecrets(s)...)
	}
	for _, c := range f.Clusters {
		r.grantBackends(c)
		r.grantEndpoints(c, objects)
	}
	n.Backends = tenant.Backends
	if f.Status != nil && f.Status.Service != nil {
		n.Infrastructure.LoadBalancer = !f.Status.Service.Shared
		n.Infrastructure.Labels = metadataGrants(f.Status.Service.Labels)
		n.Infrastructure.Annotations = metadataGrants(f.Status.Service.Annotations)
	}
	return n
}

func (n *Needs) addHostsAndPorts(o *snapshot.Object, f *ir.Fragments, v *snapshot.View) {
	for _, h := range f.Hosts {
		n.WholeHosts = append(n.WholeHosts, h.SNI)
	}
	for _, r := range f.Routes {
		need := RouteNeed{Host: "*", Match: &r.Route.Match}
		if r.Hosts.Kind == ir.HostGlob {
			need.Host = r.Hosts.Value
		}
		n.Routes = append(n.Routes, need)
	}
	for _, r := range f.TCPRoutes {
		if r.SNI != "" {
			n.WholeHosts = append(n.WholeHosts, r.SNI)
		} else if r.Section != "" {
			n.Ports = append(n.Ports, sectionPort(v, r.Section))
		}
	}
	for _, s := range socketsOf(o) {
		n.WholeHosts = append(n.WholeHosts, s.host)
		n.ListenerPorts = append(n.ListenerPorts, s.port)
		if s.exclusive && o.GroupKind() == v3alpha1.KindTCPMapping {
			n.Ports = append(n.Ports, s.port)
		}
	}
}

// ungrantedSecrets returns the entries of spec.secrets without which checkSecret fails.
func (r referrer) ungrantedSecrets(s *ir.Secret) (entries []string) {
	if s.KeyFile != "" {
		namespace, name := irname.ParseFileSecret(s.Name)
		entries = append(entries, namespace+"/"+name)
	}
	for _, to := range s.Origins {
		if to.GroupKind() == snapshot.KindSecret && !r.allows(to, nil) {
			entries = append(entries, to.Namespace+"/"+to.Name)
		}
	}
	return entries
}

// grantBackends extends the tenant until it may use the cluster. checkBackend returns only the first destination that it may not.
func (r referrer) grantBackends(c *ir.Cluster) {
	for {
		to, v := r.checkBackend(c)
		if v == nil {
			return
		}
		entry := r.backendGrant(to)
		if slices.Contains(r.tenant.Backends, entry) {
			return // No entry allows it.
		}
		r.tenant.Backends = append(r.tenant.Backends, entry)
	}
}

// backendGrant returns the entry of spec.backends for a destination that checkDestination rejects.
func (r referrer) backendGrant(to backend) string {
	switch {
	case to.service.Name != "" && !r.allows(to.service, r.tenant.Backends):
		return to.service.Namespace + "/" + to.service.Name
	case to.IP.IsValid():
		return singleAddress(to.IP)
	case to.Loopback:
		return "127.0.0.1/32"
	}
	return to.Name
}

// grantEndpoints adds the addresses that the tenant has written into the EndpointSlices of its own Service. A Service with a
// selector gets none, because the addresses of its hostNetwork Pods change with the nodes.
func (r referrer) grantEndpoints(c *ir.Cluster, objects *snapshot.Snapshot) {
	resolve := resolver{r.grants, r.view}
	chain := resolve.follow(hostOf(c), false)
	to := chain[len(chain)-1]
	spec := resolve.service(to)
	if spec == nil || spec.HasSelector || to.service.Namespace != r.from.Namespace {
		return
	}
	// The filter gets a tenant without the added addresses, which it would search for each further one.
	filter := filterFor(r.grants, objects, Service{to.service.Namespace, to.service.Name})
	filter.tenant = &tenancy.Tenant{}
	for o := range objects.EndpointSlices(to.service.Namespace, to.service.Name) {
		slice, isRead := o.Spec.(*snapshot.EndpointSlice)
		if !isRead {
			continue
		}
		for _, e := range slice.Endpoints {
			for _, text := range e.Addresses {
				if address, err := netip.ParseAddr(text); err == nil && !filter.Keeps(address) {
					r.tenant.Backends = append(r.tenant.Backends, singleAddress(address.Unmap()))
				}
			}
		}
	}
}

// metadataGrants allows only the present values. The names for external-dns are left to the tenant's hosts.
func metadataGrants(entries map[string]string) (grants []string) {
	for key, value := range entries {
		if !listsDNSNames(key) {
			grants = append(grants, key+"="+value)
		}
	}
	return grants
}
