package attach

import (
	"cmp"

	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/ir/sessions"
)

// drainingCopy is the last result of withDraining, so that an unchanged one keeps its pointers.
type drainingCopy struct {
	source, cluster *ir.Cluster
	request         *ir.EndpointRequest
}

// withDraining moves a cluster to an endpoint set that also has the terminating pods, so that other routes do not see them.
// request is nil if the cluster uses a set of the linker, or none.
func (p *pass) withDraining(b *backend, c *ir.Cluster, request *ir.EndpointRequest) (*ir.Cluster, *ir.EndpointRequest) {
	original := cmp.Or(request, ir.Find(p.result.Requests, c.EndpointSet))
	if original == nil || original.Resolver != (ir.Origin{}) { // Only a Service has terminating pods.
		return c, request
	}
	renamed := *original
	renamed.Name = sessions.DrainingSet(original.Name)
	if b.draining.source != c || *b.draining.request != renamed {
		b.draining = drainingCopy{source: c, cluster: new(*c), request: &renamed}
		b.draining.cluster.EndpointSet = renamed.Name
	}
	return b.draining.cluster, b.draining.request
}
