package emissary

import (
	"github.com/chancery-gateway/chancery/snapshot"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/destination"
	"github.com/chancery-gateway/chancery/translators/internal/clustername"
	"github.com/chancery-gateway/chancery/translators/internal/serviceport"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// CheckControlPort returns an error diagnostic if the cluster is a control plane port that the object may not call.
func (f *FrontEnd) CheckControlPort(o *snapshot.Object, path string, c *ir.Cluster) []snapshot.Diagnostic {
	l := &translation{f: f, o: o, out: &ir.Fragments{}}
	l.checkControlPort(path, service{host: c.Host, port: c.Port})
	return l.out.Diagnostics
}

// Server builds the cluster for a server that a guard of the object calls, as for the service of a Mapping. target has the server's
// address and protocol. The result has one cluster, and the request for its endpoints if it needs one. An error
// among its diagnostics means that the guard cannot be applied.
func (f *FrontEnd) Server(o *snapshot.Object, target *ir.Cluster, v *snapshot.View) *ir.Fragments {
	l := &translation{f: f, o: o, v: v, set: f.module(v), out: &ir.Fragments{}}
	svc := service{host: target.Host, port: target.Port, ip: target.Discovery == ir.DiscoveryStatic}
	c := l.newCluster(target.TLS, target.HTTP2)
	c.Host, c.Port, c.ForwardAuth, c.Origins = svc.host, svc.port, target.ForwardAuth, target.Origins

	// A URL cannot select a resolver, so the default resolver applies only to a Service that has endpoints for the port.
	kind := api.KindKubernetesServiceResolver.Kind
	if to := destination.Parse(svc.host, f.options.ClusterDomain); to.Namespace != "" && to.Form != destination.OtherDomain {
		if standard, _ := l.resolver(l.set.resolver); standard == api.KindKubernetesEndpointResolver.Kind && hasEndpoints(v.Service(to.Namespace, to.Service), svc.port) {
			kind = standard
		}
	}
	l.discover(c, upstream{ofGuard: true}, kind, svc)
	if c.TLS == nil {
		l.applyTLSPolicy(c, svc.port, "")
	}
	// The name differs between namespaces, so that they cannot trip each other's circuit breakers.
	c.StatName = "guard_" + string(clustername.AppendMangled(nil, o.Namespace)) + "__" + statName("", svc)
	c.Name = ClusterName(c)
	c.RaiseRetryLimit() // This follows the name, so that the cluster keeps the name that earlier releases gave it.
	return &ir.Fragments{Clusters: []*ir.Cluster{c}, EndpointSets: l.out.EndpointSets, Secrets: l.out.Secrets, Diagnostics: l.out.Diagnostics}
}

// GuardDNSFamily returns the ir.Cluster.DNSFamily that Server gives to a DNS name.
func (f *FrontEnd) GuardDNSFamily(v *snapshot.View) string {
	return (&translation{f: f, v: v, set: f.module(v)}).dnsFamily(upstream{ofGuard: true})
}

// hasEndpoints reports whether the Service, which may be nil, has a TCP port that routes to endpoints.
func hasEndpoints(o *snapshot.Object, port uint32) bool {
	if o == nil {
		return false
	}
	s, ok := o.Spec.(*snapshot.Service)
	return ok && s.Type != "ExternalName" && serviceport.Find(o, int32(port), serviceport.TCP) != nil
}

// UseEndpoints changes a cluster from the DNS name of its Service to the endpoints, and returns the request for them.
func UseEndpoints(c *ir.Cluster) ir.EndpointRequest {
	c.ClusterIP, c.DNSFamily = "", ""
	return useEndpoints(c, c.Port)
}

// HasInvalidProxies reports whether the trusted proxies of the Module resource have an error, so that a proxy may be taken for a client.
func (f *FrontEnd) HasInvalidProxies(v *snapshot.View) bool { return f.module(v).proxiesInvalid }
