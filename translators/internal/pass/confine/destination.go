package confine

import (
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/destination"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// backend is a backend's host as the cluster's DNS and kube-proxy interpret it.
type backend struct {
	destination.Destination
	// service is the Service that the host spells or has the cluster IP of, or zero.
	service snapshot.Ref
}

// local reports whether the backend is certain to be a Service of this cluster.
func (b backend) local() bool { return b.service.Name != "" && b.Form != destination.OtherDomain }

// short reports whether the host is a Service's name without "svc". If the Service is missing, public DNS answers for such a name.
func (b backend) short() bool { return b.service.Name != "" && b.Form == destination.Short }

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
	if namespace, service, _, ok := ir.ParseServiceSet(c.EndpointSet); ok {
		return service + "." + namespace + ".svc"
	}
	if service, ok := ir.ParseConsulSet(c.EndpointSet); ok {
		return service + ".service.consul."
	}
	if c.Service != "" && !strings.Contains(c.Host, ".") {
		return c.Service + "." + c.Namespace + ".svc"
	}
	return c.Host
}

func (r resolver) resolve(host string) backend {
	d := backend{Destination: destination.Parse(host, r.grants.ClusterDomain)}
	switch {
	case d.IP.IsValid():
		d.service = d.ServiceWithIP(r.view)
	case d.Form == destination.Qualified, d.Form == destination.OtherDomain, d.Form == destination.Short && r.isNamespace(d.Namespace, d.Service):
		// A name in another domain needs the grant for the Service too, in case the cluster's DNS also serves that domain.
		d.service = serviceRef(d.Namespace, d.Service)
	}
	return d
}

// isNamespace tells a name such as "cart.shop" from one such as "example.com".
func (r resolver) isNamespace(namespace, service string) bool {
	readOwner(r.grants, r.view, namespace) // Mentions depends on it.
	return r.grants.Mentions(namespace) || r.view.Get(snapshot.KindNamespace, "", namespace) != nil || r.view.Service(namespace, service) != nil
}

// isPublicName tells a name such as "shop.example.dev" from the pod "shop" of the Service "example" in a namespace "dev". A name
// with two labels counts as a Service even if that is missing, because a team's files seldom have the Services of other teams.
func (r resolver) isPublicName(d backend) bool {
	return d.short() && d.Pod != "" && r.service(d) == nil
}

// service returns the backend's Service, or nil.
func (r resolver) service(d backend) *snapshot.Service {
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

// follow resolves a host and then the target of each ExternalName Service of a tenant. With unassigned, it also follows those of
// the namespaces without a Tenant.
func (r resolver) follow(host string, unassigned bool) []backend {
	chain := []backend{r.resolve(host)}
	for len(chain) <= maxAliases {
		last := chain[len(chain)-1]
		owner := readOwner(r.grants, r.view, last.service.Namespace)
		followsUnassigned := unassigned && !owner.Platform
		isFollowed := owner.Tenant != nil || followsUnassigned
		if !isFollowed {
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
