// Package tenancy records which namespaces, hosts, paths and ports belong to which tenant. The policy stage derives the grants
// from Tenant objects, and the compiler enforces them.
package tenancy

import (
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
)

// Mode selects how the compiler handles an object that exceeds its grant.
type Mode string

// The modes.
const (
	// Enforce rejects the object or confines it to the grant.
	Enforce Mode = "enforce"
	// Warn reports the object and compiles it unchanged.
	Warn Mode = "warn"
	// Strict is like Enforce. In addition, a namespace without a Tenant has no grants, and a load balancer needs a grant.
	Strict Mode = "strict"
)

// Path delegates a part of a shared host to a tenant. Without a Prefix, it stands for a whole host or wildcard.
type Path struct {
	// Host is an exact name.
	Host string `json:"host"`
	// Prefix matches whole segments: "/shop" covers "/shop" and "/shop/cart", but not "/shopping".
	Prefix string `json:"prefix"`
}

// Infrastructure is the grant for the Services of a tenant's Gateways.
type Infrastructure struct {
	// LoadBalancer allows a Gateway to have its own Service in the Strict mode.
	LoadBalancer bool `json:"loadBalancer,omitzero"`
	// Labels and Annotations are patterns for Lists.
	Labels      []string `json:"labels,omitzero"`
	Annotations []string `json:"annotations,omitzero"`
}

// Lists reports whether a label or annotation matches one of the patterns, which have the forms "key", "key=value" and "prefix*".
func Lists(patterns []string, key, value string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		if k, v, ok := strings.Cut(pattern, "="); ok {
			return k == key && v == value
		}
		prefix, wildcard := strings.CutSuffix(pattern, "*")
		return pattern == key || wildcard && strings.HasPrefix(key, prefix)
	})
}

// Tenant is the grant of one tenant. Its namespaces, hosts, paths and ports do not overlap with another tenant's.
type Tenant struct {
	// Name is "" for the empty grant that namespaces without a Tenant have in the Strict mode.
	Name       string
	Namespaces []string
	// Hosts are exact names or "*.suffix".
	Hosts []string
	// Paths have prefixes without a trailing slash.
	Paths []Path
	// Except are the parts of Hosts and Paths that the tenant does not have. Each is inside one of them, and equals none.
	Except []Path
	// HasRejectedHosts is set if Hosts or Paths lack an entry of the Tenant that has an error.
	HasRejectedHosts bool
	Ports            []int
	// Secrets and Backends name objects in other namespaces, as "namespace/name" or "namespace/*". Backends also holds CIDR ranges,
	// and DNS names that are exact or "*.suffix".
	Secrets, Backends []string
	// Gateways are the only Gateways that the tenant may use, as "namespace/name" or "namespace/*". nil means no restriction.
	Gateways []string
	// Limits are the maximum numbers of objects by kind.
	Limits         map[string]int
	Infrastructure Infrastructure
	// MaxRouteSize, if set and positive, limits the hosts times matches of one route object.
	MaxRouteSize *int
	// MaxBufferedBytes, if set and positive, limits the request body that a route's buffer or retries hold in Envoy's memory.
	MaxBufferedBytes *int64
	// MaxRouteHeapMiB limits the part of Envoy's heap that the tenant's routes need. RouteHeapMiB applies its default.
	MaxRouteHeapMiB *int
}

// String names the tenant in a message.
func (t *Tenant) String() string {
	if t.Name == "" {
		return "a namespace without a Tenant"
	}
	return "tenant " + t.Name
}

// AllowsAddress reports whether a CIDR range in Backends contains the address.
func (t *Tenant) AllowsAddress(address netip.Addr) bool {
	return slices.ContainsFunc(t.Backends, func(grant string) bool {
		granted, err := netip.ParsePrefix(grant)
		return err == nil && granted.Contains(address)
	})
}

// Owner is the authority of a namespace. The zero value is that of an unassigned namespace, except in the Strict mode.
type Owner struct {
	Platform bool
	Tenant   *Tenant
}

// Grants is an immutable set of tenants.
type Grants struct {
	Mode    Mode
	Tenants []*Tenant
	// Reserved lists the hosts that tenants own or share, sorted.
	Reserved []string
	// ClusterDomain is the DNS domain of the cluster's Services; "" means "cluster.local". Set it before the first use.
	ClusterDomain string

	owners   map[string]Owner
	hosts    map[string]*Tenant // nil for a shared host
	ports    map[int]*Tenant
	reserved hostIndex
	// excepted holds the hosts and wildcards that are exceptions, and divided the patterns of which a part is one.
	excepted, divided map[string]bool
	// inPaths holds the hosts of all Paths.
	inPaths map[string]bool
	// granted holds the namespaces of the Services in Backends.
	granted map[string]bool
	// unassigned is the owner of the namespaces that owners lacks.
	unassigned Owner
}

// New returns the grants of the tenants. A platform namespace keeps its authority even if a tenant lists it.
func New(mode Mode, platformNamespaces []string, tenants []*Tenant) *Grants {
	g := &Grants{Mode: mode, Tenants: tenants, owners: map[string]Owner{}, hosts: map[string]*Tenant{}, ports: map[int]*Tenant{}, granted: map[string]bool{},
		excepted: map[string]bool{}, divided: map[string]bool{}, inPaths: map[string]bool{}}
	for _, t := range tenants {
		for _, namespace := range t.Namespaces {
			g.owners[namespace] = Owner{Tenant: t}
		}
		for _, p := range t.Paths {
			g.hosts[p.Host] = nil
			g.inPaths[p.Host] = true
		}
		for _, host := range t.Hosts {
			g.hosts[host] = t
		}
		for _, e := range t.Except {
			g.addException(e)
		}
		for _, port := range t.Ports {
			g.ports[port] = t
		}
		for _, backend := range t.Backends {
			if namespace, _, ok := strings.Cut(backend, "/"); ok {
				g.granted[namespace] = true
			}
		}
	}
	for _, namespace := range append([]string{""}, platformNamespaces...) {
		g.owners[namespace] = Owner{Platform: true}
	}
	if mode == Strict {
		g.unassigned.Tenant = &Tenant{}
	}
	g.Reserved = slices.Sorted(maps.Keys(g.hosts))
	g.reserved = hostname.NewIndex(g.Reserved, func(host string) string { return host })
	return g
}

// Equal reports whether both have the same tenants, reservations and settings. Either may be nil.
func (g *Grants) Equal(other *Grants) bool {
	if g == nil || other == nil {
		return g == other
	}
	a, b := *g, *other
	a.reserved, b.reserved = nil, nil // The index follows from Reserved. It holds functions, which are never equal.
	return reflect.DeepEqual(a, b)
}

// Enforced reports whether there are tenants and they are isolated. g may be nil.
func (g *Grants) Enforced() bool { return g != nil && (g.Mode == Enforce || g.Mode == Strict) }

// Owner returns the authority of a namespace.
func (g *Grants) Owner(namespace string) Owner {
	if owner, ok := g.owners[namespace]; ok {
		return owner
	}
	return g.unassigned
}

// Mentions reports whether the namespace belongs to the platform or to a tenant, or has a Service that is granted to a tenant.
func (g *Grants) Mentions(namespace string) bool {
	return g.owners[namespace] != Owner{} || g.granted[namespace]
}

// Port returns the tenant that owns the port, or nil.
func (g *Grants) Port(port int) *Tenant { return g.ports[port] }

// Host reports whether every name of a lower-case host pattern is reserved, and returns its tenant. The tenant is nil for a
// host that tenants share by path, for a pattern that contains an exception, and for an exception that no tenant has.
func (g *Grants) Host(pattern string) (owner *Tenant, reserved bool) {
	pattern = strings.TrimSuffix(pattern, ".")
	for wider := range hostname.CoveringByLabel(pattern) {
		owner = g.hosts[wider]
		switch {
		case owner == nil && !g.excepted[wider]:
		case g.divided[pattern]:
			return nil, true
		default:
			return owner, true
		}
	}
	_, reserved = g.hosts[pattern]
	return nil, reserved
}

// IsInPaths reports whether a tenant has a path of the host. g may be nil.
func (g *Grants) IsInPaths(host string) bool { return g != nil && g.inPaths[host] }

// TenantOfDomains returns the name of the tenant that owns all domains of a virtual host, or "". g may be nil.
func (g *Grants) TenantOfDomains(domains []string) (name string) {
	if g == nil {
		return ""
	}
	for _, domain := range domains {
		owner, _ := g.Host(hostname.WithoutPort(domain))
		if owner == nil || name != "" && owner.Name != name {
			return ""
		}
		name = owner.Name
	}
	return name
}

// hostIndex is a *hostname.Index. The interface keeps its generic methods out of the packages that refer to Grants.
type hostIndex interface {
	Overlapping(pattern string) []string
}

// ReservedOverlapping returns the elements of Reserved that overlap a host pattern.
func (g *Grants) ReservedOverlapping(pattern string) []string { return g.reserved.Overlapping(pattern) }

// MayClaim reports whether the owner may configure a whole host, for example with a certificate.
func (g *Grants) MayClaim(o Owner, host string) bool {
	tenant, reserved := g.Host(host)
	if o.Tenant != nil {
		return tenant == o.Tenant
	}
	return o.Platform || !reserved
}

// Impersonates reports whether an object that is embedded in namespace parent would gain another identity in namespace.
func (g *Grants) Impersonates(parent, namespace string) bool {
	from := g.Owner(parent)
	return !from.Platform && from != g.Owner(namespace)
}

// GatewayWide reports whether objects of the kind configure all hosts of the gateway.
func GatewayWide(k snapshot.GroupKind) bool {
	switch k.Kind {
	case "Module", "AuthService", "RateLimitService", "LogService", "TracingService":
		return k.Group == snapshot.EmissaryGroup
	}
	return false
}
