package gatewayapi

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"
	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/destination"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/internal/clustername"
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
func (t *translation) backend(gateway *snapshot.Object, path string, ref *gw.BackendObjectReference, proto protocol) string {
	to := backendTarget(ref, t.object)
	if to.GroupKind() != snapshot.KindService {
		return t.customBackend(gateway, path, to, ref.Port, proto)
	}
	service := t.backendService(path, to)
	if service == nil {
		return ""
	}
	t.checkAnnotations(service, path)
	b := t.connection(gateway, path, to, service, ref.Port, proto)
	if b == nil {
		return ""
	}
	return t.cluster(*b, proto)
}

func backendTarget(ref *gw.BackendObjectReference, route *snapshot.Object) snapshot.Ref {
	return snapshot.Ref{
		Group: string(value(ref.Group, "")), Kind: string(value(ref.Kind, "Service")), Namespace: namespaceOf(ref.Namespace, route), Name: string(ref.Name),
	}
}

// connection returns the settings for a port of a Service, or nil if that is unusable. to is the Service or its source object.
func (t *translation) connection(gateway *snapshot.Object, path string, to snapshot.Ref, service *snapshot.Object,
	number *gw.PortNumber, proto protocol) *emissary.Backend {
	port := t.backendPort(path, service, number, proto)
	if port == nil {
		return nil
	}
	b := &emissary.Backend{
		Namespace:    service.Namespace,
		Service:      service.Name,
		Port:         uint32(port.Port),
		ExternalName: serviceport.ExternalName(service),
		HTTP2:        proto == protocolGRPC,
		UDP:          proto == protocolUDP,
	}
	if proto != protocolTLS && proto != protocolUDP { // passthrough traffic is not wrapped in TLS again
		if closed := t.backendTLS(gateway, path, to, service, port, b); closed {
			return nil
		}
	}
	isHTTP := proto == protocolHTTP || proto == protocolGRPC
	if isHTTP && b.TLS == nil && serviceport.TLS(port) {
		help := "create a BackendTLSPolicy for the " + to.Kind
		message := fmt.Sprintf("port %d of %s %s/%s has appProtocol %s, but no BackendTLSPolicy",
			port.Port, to.Kind, to.Namespace, to.Name, port.AppProtocol)
		if serviceport.WebSocket(port) {
			t.rejectBackend(path, gw.RouteReasonUnsupportedProtocol, message, help)
			return nil
		}
		if t.isAdopted(gateway) { // The other controller may send clear text, and a mesh may add TLS.
			t.warn(codeBackend, path, message+"; requests are sent in clear text", help)
		} else {
			b.TLS = &ir.UpstreamTLS{SNI: serviceport.ExternalServerName(service)}
			b.Sources = b.Sources.With(ir.Source{Field: "backend.tls", Object: service.Ref, At: serviceport.Field})
			t.warn(codeUnverifiedBackend, path, message+"; requests use TLS, but nothing verifies the certificate unless a RoutePolicy sets backend.tls", help)
		}
	}
	if message, help := serviceport.IgnoredEndpoints(t.view, service); message != "" && !isExternalName(service) {
		t.warn(codeBackend, path, message, help)
	}
	if proto == protocolHTTP && serviceport.HTTP2(port) {
		b.HTTP2 = true
		b.Sources = b.Sources.With(ir.Source{Field: "backend.httpVersion", Object: service.Ref, At: serviceport.Field})
	}
	return b
}

// rejectBackend reports an unusable backend, and fails the route's ResolvedRefs condition.
func (t *translation) rejectBackend(path string, reason gw.RouteConditionReason, message, help string) {
	t.resolved.fail(string(reason), message)
	severity := snapshot.Error
	if reason == gw.RouteReasonBackendNotFound {
		severity = snapshot.Warning // the Service may be created later
	}
	t.report(severity, codeBackend, path, message, help)
}

// backendService returns the Service that a backendRef names. If the route cannot use it, it reports why and returns nil.
func (t *translation) backendService(path string, to snapshot.Ref) *snapshot.Object {
	reject := func(reason gw.RouteConditionReason, message, help string) *snapshot.Object {
		t.rejectBackend(path, reason, message, help)
		return nil
	}
	if !granted(t.view, t.object, to) {
		return reject(gw.RouteReasonRefNotPermitted, notGranted(t.object, to.Namespace, "Service "+to.Name), referenceGrantHelp(t.object, to))
	}
	name := "Service " + to.Namespace + "/" + to.Name
	service := t.view.Service(to.Namespace, to.Name)
	if service == nil || isOnlyForSource(service) {
		return reject(gw.RouteReasonBackendNotFound, "there is no "+name,
			"create it, or correct name and namespace; requests to it fail until then")
	}
	if _, ok := service.Spec.(*snapshot.Service); !ok {
		return reject(gw.RouteReasonBackendNotFound, name+" cannot be read", "correct the Service")
	}
	if isExternalName(service) && !t.frontEnd.externalNames {
		return reject(gw.RouteReasonInvalidKind, name+" has type ExternalName, which is disabled",
			"refer to a Service with endpoints, or set --external-name-backends")
	}
	return service
}

func isExternalName(service *snapshot.Object) bool {
	return service.Spec.(*snapshot.Service).Type == "ExternalName"
}

// backendPort returns the port of a Service that a backendRef names. If the route cannot use it, it reports why and returns nil.
func (t *translation) backendPort(path string, service *snapshot.Object, number *gw.PortNumber, proto protocol) *snapshot.ServicePort {
	reject := func(reason gw.RouteConditionReason, message, help string) *snapshot.ServicePort {
		t.rejectBackend(path, reason, message, help)
		return nil
	}
	spec := service.Spec.(*snapshot.Service)
	if number == nil {
		return reject(gw.RouteReasonBackendNotFound, "the port of the Service is missing", "it has "+portsOf(spec))
	}
	transport := serviceport.TCP
	if proto == protocolUDP {
		transport = serviceport.UDP
	}
	port := serviceport.Find(service, *number, transport)
	if isExternalName(service) {
		if !t.checkExternalName(path, spec.ExternalName, *number) {
			return nil
		}
		// Such a Service is only an alias in DNS, so it need not list its ports.
		port = cmp.Or(port, &snapshot.ServicePort{Port: *number, Protocol: transport})
	}
	hasNumber := func(p snapshot.ServicePort) bool { return p.Port == *number }
	switch {
	case port == nil && slices.ContainsFunc(spec.Ports, hasNumber):
		message := fmt.Sprintf("port %d of Service %s/%s does not support %s", *number, service.Namespace, service.Name, transport)
		return reject(gw.RouteReasonUnsupportedProtocol, message, "it has "+portsOf(spec))
	case port == nil:
		message := fmt.Sprintf("Service %s/%s has no port %d", service.Namespace, service.Name, *number)
		return reject(gw.RouteReasonBackendNotFound, message, "it has "+portsOf(spec)+"; requests to it fail")
	case proto == protocolGRPC && serviceport.WebSocket(port):
		message := fmt.Sprintf("port %d of Service %s/%s uses protocol %s", *number, service.Namespace, service.Name, port.AppProtocol)
		return reject(gw.RouteReasonUnsupportedProtocol, message, "use another port, or correct the Service's appProtocol")
	}
	return port
}

// checkExternalName reports whether the route may connect to the target of an ExternalName Service. Tenancy checks its grants later.
func (t *translation) checkExternalName(path, target string, port int32) bool {
	to := destination.Parse(target, t.frontEnd.options.ClusterDomain)
	validHost := to.IP.IsValid() || len(validation.IsDNS1123Subdomain(to.Name)) == 0
	if !validHost || !isValidPort(port) {
		message := fmt.Sprintf("externalName %q with port %d is not a valid address", target, port)
		t.resolved.fail(string(gw.RouteReasonBackendNotFound), message)
		t.fail(codeBackend, path, message, "use a DNS name without a scheme, and a port from 1 to 65535")
		return false
	}
	denials := t.frontEnd.emissary.CheckControlPort(t.object, path, &ir.Cluster{Host: target, Port: uint32(port)})
	for _, d := range denials {
		t.resolved.fail(string(gw.RouteReasonRefNotPermitted), d.Message)
		t.fail(d.Code, path, d.Message, d.Help)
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
func (t *translation) cluster(b emissary.Backend, proto protocol) string {
	c, request := t.frontEnd.emissary.Backend(t.object, b, t.view)
	if proto == protocolTCP || proto == protocolTLS {
		c.UseStreamDefaults()
		c.Name = clustername.OfStream(c, t.object.Ref, "")
	}
	if !t.hasCluster(c.Name) {
		t.out.Clusters = append(t.out.Clusters, c)
	}
	if b.ExternalName == "" && !slices.Contains(t.out.EndpointSets, request) {
		t.out.EndpointSets = append(t.out.EndpointSets, request)
	}
	return c.Name
}

func (t *translation) hasCluster(name string) bool {
	return slices.ContainsFunc(t.out.Clusters, func(c *ir.Cluster) bool { return c.Name == name })
}

// closedCluster adds a cluster without endpoints and returns its name. Envoy closes the connections that are routed to it.
func (t *translation) closedCluster() string {
	const set = "gateway/nowhere"
	c := &ir.Cluster{
		Discovery:            ir.DiscoveryEDS,
		EndpointSet:          set,
		ConnectTimeoutMillis: ir.DefaultConnectTimeout,
		LoadBalancer:         "round_robin",
		Origins:              t.origins,
	}
	c.Name = clustername.Of(c)
	if !t.hasCluster(c.Name) {
		t.out.Clusters = append(t.out.Clusters, c)
		t.out.EndpointSets = append(t.out.EndpointSets, ir.EndpointRequest{Name: set})
	}
	return c.Name
}
