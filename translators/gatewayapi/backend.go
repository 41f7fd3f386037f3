package gatewayapi

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"
	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/destination"
	"github.com/chancery-gateway/chancery/translators/emissary"
	"github.com/chancery-gateway/chancery/translators/internal/serviceport"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// protocol is the protocol between Envoy and a route's backends.
type protocol uint8

const (
	protocolHTTP protocol = iota
	protocolGRPC
	protocolTCP
	protocolTLS // the client's TLS connection is passed through to the backend
	protocolUDP
)

// backend returns the cluster name of a backend, or "" if the backend is unusable. Its share of the requests then fails.
func (l *translation) backend(g *snapshot.Object, path string, ref *gw.BackendObjectReference, proto protocol) string {
	reject := func(reason gw.RouteConditionReason, message, help string) string {
		l.resolved.fail(string(reason), message)
		severity := snapshot.Error
		if reason == gw.RouteReasonBackendNotFound {
			severity = snapshot.Warning // the Service may be created later
		}
		l.report(severity, codeBackend, path, message, help)
		return ""
	}
	kind := snapshot.GroupKind{Group: string(value(ref.Group, "")), Kind: string(value(ref.Kind, "Service"))}
	if kind != snapshot.KindService {
		return reject(gw.RouteReasonInvalidKind, fmt.Sprintf("backends of kind %s are not supported", kind), "refer to a Service")
	}
	to := snapshot.Ref{Kind: "Service", Namespace: string(value(ref.Namespace, gw.Namespace(l.o.Namespace))), Name: string(ref.Name)}
	if !granted(l.v, l.o, to) {
		return reject(gw.RouteReasonRefNotPermitted, fmt.Sprintf("no ReferenceGrant in namespace %s allows %ss in namespace %s to refer to Service %s", to.Namespace, l.o.Kind, l.o.Namespace, to.Name), referenceGrantHelp(l.o, to))
	}
	o := l.v.Service(to.Namespace, to.Name)
	if o == nil {
		return reject(gw.RouteReasonBackendNotFound, fmt.Sprintf("there is no Service %s/%s", to.Namespace, to.Name), "create it, or correct name and namespace; requests to it fail until then")
	}
	s, ok := o.Spec.(*snapshot.Service)
	if !ok {
		return reject(gw.RouteReasonBackendNotFound, fmt.Sprintf("Service %s/%s cannot be read", to.Namespace, to.Name), "correct the Service")
	}
	external := s.Type == "ExternalName"
	if external && !l.f.externalNames {
		return reject(gw.RouteReasonInvalidKind, fmt.Sprintf("Service %s/%s has type ExternalName, which is disabled", to.Namespace, to.Name), "refer to a Service with endpoints, or set --external-name-backends")
	}
	if ref.Port == nil {
		return reject(gw.RouteReasonBackendNotFound, "the port of the Service is missing", "it has "+portsOf(s))
	}
	transport := serviceport.TCP
	if proto == protocolUDP {
		transport = serviceport.UDP
	}
	port := serviceport.Find(o, *ref.Port, transport)
	if external {
		if !l.checkExternalName(path, s.ExternalName, *ref.Port) {
			return ""
		}
		// Such a Service is only an alias in DNS, so it need not list its ports.
		port = cmp.Or(port, &snapshot.ServicePort{Port: *ref.Port, Protocol: transport})
	}
	if port == nil {
		if slices.ContainsFunc(s.Ports, func(p snapshot.ServicePort) bool { return p.Port == *ref.Port }) {
			return reject(gw.RouteReasonUnsupportedProtocol, fmt.Sprintf("port %d of Service %s/%s does not support %s", *ref.Port, to.Namespace, to.Name, transport), "it has "+portsOf(s))
		}
		return reject(gw.RouteReasonBackendNotFound, fmt.Sprintf("Service %s/%s has no port %d", to.Namespace, to.Name, *ref.Port), "it has "+portsOf(s)+"; requests to it fail")
	}
	if proto == protocolGRPC && serviceport.WebSocket(port) {
		return reject(gw.RouteReasonUnsupportedProtocol, fmt.Sprintf("port %d of Service %s/%s uses protocol %s", *ref.Port, to.Namespace, to.Name, port.AppProtocol), "use another port, or correct the Service's appProtocol")
	}
	var tls *ir.UpstreamTLS
	if proto != protocolTLS && proto != protocolUDP { // passthrough traffic is not wrapped in TLS again
		var closed bool
		if tls, closed = l.backendTLS(g, path, o, port); closed {
			return ""
		}
	}
	if tls == nil && serviceport.TLS(port) && (proto == protocolHTTP || proto == protocolGRPC) {
		const help = "create a BackendTLSPolicy for the Service"
		message := fmt.Sprintf("port %d of Service %s/%s has appProtocol %s, but no BackendTLSPolicy", port.Port, to.Namespace, to.Name, port.AppProtocol)
		if serviceport.WebSocket(port) {
			return reject(gw.RouteReasonUnsupportedProtocol, message, help)
		}
		l.warn(codeBackend, path, message+"; requests are sent in clear text", help)
	}
	if message, help := serviceport.IgnoredEndpoints(l.v, o); message != "" && !external {
		l.warn(codeBackend, path, message, help)
	}
	return l.cluster(o, port, tls, proto)
}

// checkExternalName reports whether the route may connect to the target of an ExternalName Service. Tenancy checks its grants later.
func (l *translation) checkExternalName(path, target string, port int32) bool {
	to := destination.Parse(target, l.f.options.ClusterDomain)
	validHost := to.IP.IsValid() || len(validation.IsDNS1123Subdomain(to.Name)) == 0
	if !validHost || port < 1 || port > math.MaxUint16 {
		message := fmt.Sprintf("externalName %q with port %d is not a valid address", target, port)
		l.resolved.fail(string(gw.RouteReasonBackendNotFound), message)
		l.fail(codeBackend, path, message, "use a DNS name without a scheme, and a port from 1 to 65535")
		return false
	}
	denials := l.f.emissary.CheckControlPort(l.o, path, &ir.Cluster{Host: target, Port: uint32(port)})
	for _, d := range denials {
		l.resolved.fail(string(gw.RouteReasonRefNotPermitted), d.Message)
		l.fail(d.Code, path, d.Message, d.Help)
	}
	return len(denials) == 0
}

// portsOf lists the Service ports that a backendRef can use. Target ports are not among them.
func portsOf(s *snapshot.Service) string {
	if len(s.Ports) == 0 {
		return "no ports"
	}
	var out []string
	for _, p := range s.Ports {
		text := strconv.Itoa(int(p.Port))
		if p.Protocol != "" && p.Protocol != "TCP" {
			text += "/" + p.Protocol
		}
		out = append(out, text)
	}
	return strings.Join(out, ", ")
}

// cluster adds the cluster of a Service's port and returns its name.
func (l *translation) cluster(service *snapshot.Object, port *snapshot.ServicePort, tls *ir.UpstreamTLS, proto protocol) string {
	declaresHTTP2 := proto == protocolHTTP && serviceport.HTTP2(port)
	b := emissary.Backend{
		Namespace: service.Namespace, Service: service.Name, Port: uint32(port.Port), ExternalName: serviceport.ExternalName(service),
		TLS: tls, HTTP2: proto == protocolGRPC || declaresHTTP2, UDP: proto == protocolUDP,
	}
	c, request := l.f.emissary.Backend(l.o, b, l.v)
	if proto == protocolTCP || proto == protocolTLS {
		c.Name = emissary.StreamClusterName(c, l.o.Ref, "")
	}
	if !slices.ContainsFunc(l.out.Clusters, func(o *ir.Cluster) bool { return o.Name == c.Name }) {
		l.out.Clusters = append(l.out.Clusters, c)
	}
	if b.ExternalName == "" && !slices.Contains(l.out.EndpointSets, request) {
		l.out.EndpointSets = append(l.out.EndpointSets, request)
	}
	return c.Name
}

// closedCluster adds a cluster without endpoints and returns its name. Envoy closes the connections that are routed to it.
func (l *translation) closedCluster() string {
	const set = "gateway/nowhere"
	c := &ir.Cluster{Discovery: ir.DiscoveryEDS, EndpointSet: set, ConnectTimeoutMillis: emissary.DefaultConnectTimeout, LoadBalancer: "round_robin", Origins: l.refs}
	c.Name = emissary.ClusterName(c)
	if !slices.ContainsFunc(l.out.Clusters, func(o *ir.Cluster) bool { return o.Name == c.Name }) {
		l.out.Clusters = append(l.out.Clusters, c)
		l.out.EndpointSets = append(l.out.EndpointSets, ir.EndpointRequest{Name: set})
	}
	return c.Name
}
