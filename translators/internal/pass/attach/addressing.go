package attach

import (
	"cmp"
	"fmt"
	"net/netip"
	"reflect"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/internal/serviceport"
	"github.com/chancery-gateway/chancery/translators/internal/traffic"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var codeStandby = snapshot.Notice.Code("CH-ATTACH-051", "A standby cannot take a backend's requests",
	"Envoy connects to the endpoints of backend.standby with the settings of the backend. One of the two Services is missing or has no such endpoints, "+
		"or their protocols or TLS settings differ. After an error, the route is served without the standby. "+
		"A missing standby is a warning, and an ExternalName Service or a missing port is an error. If the backend's own "+
		"Service is missing, an Ingress with a port number or a Mapping uses the standby, and a Gateway API route returns "+
		"500.",
	"Name an existing port of a Service, with the same appProtocol and BackendTLSPolicy as the backend.")

// addressing holds the backend.standby, backend.routing and sessionPersistence.drain of one backend. byClusterIP excludes the others.
type addressing struct {
	standby     *ir.Standby
	byClusterIP bool
	drains      bool
}

// key is a part of the cluster's name. It is empty for the zero value.
func (a addressing) key() string {
	switch {
	case a.drains:
		return addressing{standby: a.standby}.key() + " drains"
	case a.standby != nil:
		return fmt.Sprint(" standby ", *a.standby)
	case a.byClusterIP:
		return " cluster IP"
	}
	return ""
}

// requestOf returns the request for the backend's own endpoints, or nil if it uses none.
func (p *pass) requestOf(b *backend) *ir.EndpointRequest {
	return cmp.Or(b.request, ir.Find(p.result.Requests, b.cluster.EndpointSet))
}

// checkStandby reports whether the backend gets its standby. It does so without the Services too, so that policies and the
// comparison of access see the standby in incomplete input.
func (p *pass) checkStandby(b *backend) bool {
	request, policy := p.requestOf(b), p.get(b.standby.Policy)
	if request == nil || policy == nil {
		return false
	}
	if request.Service == b.standby.Service && request.Port == b.standby.Port {
		return false // The policy also covers a route to the standby itself.
	}
	usable := true
	report := func(severity snapshot.Severity, message, help string) {
		if severity == snapshot.Error {
			usable, message = false, fmt.Sprintf("%s, so %s is served without the standby", message, b.source)
		}
		p.result.Diagnostics = append(p.result.Diagnostics, policy.About(severity, codeStandby, "spec.backend.standby", message, help))
	}
	find := func(name string, number uint32, needsPort bool) (*snapshot.Object, *snapshot.ServicePort) {
		o := p.snapshot.Get(snapshot.KindService, request.Namespace, name)
		port := serviceport.Find(o, int32(number), serviceport.TCP)
		switch {
		case o == nil:
			report(snapshot.Warning, fmt.Sprintf("there is no Service %s/%s, so it gets no requests", request.Namespace, name), "create it, or correct the name")
		case o.Assumed: // Its ports are not known.
		case serviceport.ExternalName(o) != "":
			report(snapshot.Error, o.Ref.String()+" has type ExternalName", "use Services with endpoints")
		case port == nil && needsPort:
			report(snapshot.Error, fmt.Sprintf("%s has no TCP port %d", o.Ref, number), "use a port of the Service, not a targetPort")
		default:
			return o, port
		}
		return o, nil
	}
	own, ownPort := find(request.Service, request.Port, !request.PodPort)
	other, otherPort := find(b.standby.Service, b.standby.Port, true)
	switch {
	case ownPort == nil || otherPort == nil:
	case serviceport.HTTP2(ownPort) != serviceport.HTTP2(otherPort), serviceport.TLS(ownPort) != serviceport.TLS(otherPort):
		report(snapshot.Error, fmt.Sprintf("the protocols of %s and %s differ", own.Ref, other.Ref), "give both ports the same appProtocol")
	case !gatewayapi.SameBackendTLS(snapshot.NewView(p.snapshot), own.Ref, ownPort.Name, other.Ref, otherPort.Name):
		report(snapshot.Error, fmt.Sprintf("the TLS settings of %s and %s differ", own.Ref, other.Ref), "list both Services in one BackendTLSPolicy")
	}
	return usable
}

func (p *pass) withStandby(b *backend) (*ir.Cluster, *ir.EndpointRequest) {
	request := p.requestOf(b).WithStandby(b.standby.Service, b.standby.Port)
	if b.adaptedRequest == nil || *b.adaptedRequest != request {
		b.adapted, b.adaptedRequest = new(*cmp.Or(b.byEndpoints, b.cluster)), &request
		b.adapted.EndpointSet = request.Name
	}
	return b.adapted, b.adaptedRequest
}

// checkClusterIP reports whether the backend changes from endpoints to its Service's cluster IP.
func (p *pass) checkClusterIP(b *backend) bool {
	c := b.cluster
	var obstacle string
	switch service := p.serviceOf(c); {
	case service == nil, service.Type == "ExternalName":
		return false
	case service.ClusterIP == "None":
		obstacle = "is headless"
	case p.Grants.Enforced() && p.Grants.Owner(c.Namespace).Tenant != nil:
		obstacle = "belongs to a tenant" // kube-proxy would follow an EndpointSlice that Chancery rejects.
	default:
		request := p.requestOf(b)
		return request != nil && p.hasEndpoints(request)
	}
	reason := fmt.Sprintf("Service %s/%s %s, so Envoy connects to its endpoints", c.Namespace, c.Service, obstacle)
	p.result.Diagnostics = append(p.result.Diagnostics, traffic.Ineffective(p.get(b.source), "backend.routing", reason, "use routing: Endpoints for this route"))
	return false
}

func (p *pass) withClusterIP(b *backend) *ir.Cluster {
	c := new(*b.cluster)
	c.Discovery, c.EndpointSet, c.DNSFamily = ir.DiscoveryStrictDNS, "", "v4_preferred"
	c.Host, c.Port = c.Service+"."+c.Namespace+".svc", p.requestOf(b).Port
	// A Service in a file usually has no cluster IP, and Envoy then resolves its name.
	if ip, err := netip.ParseAddr(p.serviceOf(c).ClusterIP); err == nil {
		c.ClusterIP = ip.String()
	}
	if !reflect.DeepEqual(b.adapted, c) {
		b.adapted = c
	}
	return b.adapted
}

// serviceOf returns the Service of a cluster, or nil.
func (p *pass) serviceOf(c *ir.Cluster) *snapshot.Service {
	o := cmp.Or(p.snapshot.Get(snapshot.KindService, c.Namespace, c.Service), &snapshot.Object{})
	service, _ := o.Spec.(*snapshot.Service)
	return service
}
