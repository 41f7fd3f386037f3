package confine

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// destination is a backend's host as the cluster's DNS and kube-proxy interpret it.
type destination struct {
	// name is in lower case and has no trailing dot. address is valid if name is an IP address.
	name    string
	address netip.Addr
	// service is the Service that the host refers to, or zero. pod is the label in front of the Service's name, if any.
	service snapshot.Ref
	pod     string
	// short is set for a Service's name without "svc". If the Service is missing, public DNS answers for such a name.
	short bool
	// otherDomain is set for a Service's name outside clusterDomain, for which another DNS server can answer.
	otherDomain bool
}

const clusterDomain = "cluster.local"

// local reports whether the destination is certain to be a Service of this cluster.
func (d destination) local() bool { return d.service.Name != "" && !d.otherDomain }

// servicesByIP leaves out the Services of Wasm modules, because only the API server guarantees that a cluster IP is unique.
var servicesByIP = snapshot.NewIndex("confine/clusterIP", func(o *snapshot.Object) []string {
	if spec, ok := o.Spec.(*snapshot.Service); ok && o.Parent == nil && spec.ClusterIP != "" && spec.ClusterIP != "None" {
		return []string{spec.ClusterIP}
	}
	return nil
}, snapshot.KindService)

func serviceRef(namespace, name string) snapshot.Ref {
	return snapshot.Ref{Kind: snapshot.KindService.Kind, Namespace: namespace, Name: name}
}

// resolver interprets hosts without DNS queries.
type resolver struct {
	grants *tenancy.Grants
	view   *snapshot.View
}

// hostOf returns the host that a cluster's first target has, or that its endpoint set stands for.
func hostOf(c *ir.Cluster) string {
	switch set := strings.Split(c.EndpointSet, "/"); {
	case len(set) > 2 && set[0] == "k8s":
		return set[2] + "." + set[1] + ".svc"
	case len(set) > 3 && set[0] == "consul":
		return set[3] + ".service.consul."
	case c.Service != "" && !strings.Contains(c.Host, "."):
		return c.Service + "." + c.Namespace + ".svc"
	}
	return c.Host
}

func (r resolver) resolve(host string) destination {
	name, absolute := strings.CutSuffix(strings.ToLower(host), ".")
	d := destination{name: name}
	if ip, err := netip.ParseAddr(name); err == nil {
		if d.address = ip.Unmap(); !d.address.IsLoopback() {
			for o := range r.view.Lookup(servicesByIP, d.address.String()) {
				d.service = o.Ref
				break
			}
		}
		return d
	}
	// The forms are [pod.]service.namespace and [pod.|_port._protocol.]service.namespace.svc[.domain].
	labels := strings.Split(name, ".")
	n := len(labels)
	if i := slices.Index(labels[min(n, 2):], "svc"); i >= 0 && i <= 2 {
		n = i + 2
		domain := strings.Join(labels[n+1:], ".")
		d.otherDomain = domain != clusterDomain && (domain != "" || absolute)
	} else if d.short = (n == 2 || n == 3) && !absolute && r.isNamespace(labels[n-1], labels[n-2]); !d.short {
		return d
	}
	d.service, d.pod = serviceRef(labels[n-1], labels[n-2]), strings.Join(labels[:n-2], ".")
	return d
}

// isNamespace tells a name such as "cart.shop" from one such as "example.com".
func (r resolver) isNamespace(namespace, service string) bool {
	return r.grants.Mentions(namespace) || r.view.Get(snapshot.KindNamespace, "", namespace) != nil || r.view.Service(namespace, service) != nil
}

// service returns the destination's Service, or nil.
func (r resolver) service(d destination) *snapshot.Service {
	if !d.local() {
		return nil
	}
	o := r.view.Service(d.service.Namespace, d.service.Name)
	if o == nil {
		return nil
	}
	spec, _ := o.Spec.(*snapshot.Service)
	return spec
}

// maxAliases bounds a chain of ExternalName Services. DNS servers follow fewer.
const maxAliases = 16

// follow resolves a host and then the target of each ExternalName Service of a tenant.
func (r resolver) follow(host string) []destination {
	chain := []destination{r.resolve(host)}
	for len(chain) <= maxAliases {
		last := chain[len(chain)-1]
		if r.grants.Owner(last.service.Namespace).Tenant == nil {
			break
		}
		spec := r.service(last)
		if spec == nil || spec.Type != "ExternalName" {
			break
		}
		chain = append(chain, r.resolve(spec.ExternalName))
	}
	return chain
}
