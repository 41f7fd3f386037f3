package emissary

import (
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// CheckControlPort returns an error diagnostic if the cluster is a control plane port that the object may not call.
func (f *FrontEnd) CheckControlPort(o *snapshot.Object, path string, c *ir.Cluster) []snapshot.Diagnostic {
	l := &lowering{f: f, o: o, out: &ir.Fragments{}}
	l.checkControlPort(path, service{host: c.Host, port: c.Port})
	return l.out.Diagnostics
}

// UseEndpoints changes a cluster from the DNS name of its Service to the endpoints, and returns the request for them.
func UseEndpoints(c *ir.Cluster) ir.EndpointRequest {
	c.ClusterIP, c.DNSFamily = "", ""
	return useEndpoints(c, c.Port)
}

// HasInvalidProxies reports whether the trusted proxies of the Module resource have an error, so that a proxy may be taken for a client.
func (f *FrontEnd) HasInvalidProxies(v *snapshot.View) bool { return f.module(v).proxiesInvalid }
