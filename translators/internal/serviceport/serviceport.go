// Package serviceport interprets the ports of Kubernetes Services in the same way for every front end.
package serviceport

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
)

// Transport protocols.
const (
	TCP = "TCP"
	UDP = "UDP"
)

// Field is the path in the source of a setting that follows from a port's appProtocol.
const Field = "spec.ports"

// Find returns the port with the number and protocol, or nil. service may be nil.
func Find(service *snapshot.Object, number int32, protocol string) *snapshot.ServicePort {
	if service == nil {
		return nil
	}
	if spec, ok := service.Spec.(*snapshot.Service); ok {
		for i := range spec.Ports {
			if p := &spec.Ports[i]; p.Port == number && cmp.Or(p.Protocol, TCP) == protocol {
				return p
			}
		}
	}
	return nil
}

// ExternalName returns the target of an ExternalName Service, or "" for any other. service may be nil.
func ExternalName(service *snapshot.Object) string {
	if service == nil {
		return ""
	}
	if spec, ok := service.Spec.(*snapshot.Service); ok && spec.Type == "ExternalName" {
		return spec.ExternalName
	}
	return ""
}

// HTTP2 reports whether the port's appProtocol requires HTTP/2. p may be nil.
func HTTP2(p *snapshot.ServicePort) bool { return declares(p, "kubernetes.io/h2c", "h2c", "grpc") }

// TLS reports whether the port's appProtocol requires TLS. p may be nil.
func TLS(p *snapshot.ServicePort) bool { return declares(p, "kubernetes.io/wss", "https") }

// WebSocket reports whether the port's appProtocol is WebSocket, with or without TLS. p may be nil.
func WebSocket(p *snapshot.ServicePort) bool {
	return declares(p, "kubernetes.io/ws", "kubernetes.io/wss")
}

func declares(p *snapshot.ServicePort, names ...string) bool {
	for _, name := range names {
		if p != nil && strings.EqualFold(p.AppProtocol, name) {
			return true
		}
	}
	return false
}

// fqdnSlices leaves out the slices with IP addresses, so that their changes stay on the endpoint fast path.
var fqdnSlices = snapshot.NewIndex("serviceport/fqdn", func(o *snapshot.Object) []string {
	if s, ok := o.Spec.(*snapshot.EndpointSlice); ok && s.AddressType == "FQDN" {
		return []string{o.Namespace + "/" + s.Service}
	}
	return nil
}, snapshot.KindEndpointSlice)

// IgnoredEndpoints describes the targets of a Service that cannot be endpoints. The message is empty if there are none.
func IgnoredEndpoints(v *snapshot.View, service *snapshot.Object) (message, help string) {
	help = "list IP addresses in an EndpointSlice"
	if spec, ok := service.Spec.(*snapshot.Service); ok && spec.Type == "ExternalName" {
		return fmt.Sprintf("%s has type ExternalName and therefore no endpoints", service.Ref), help
	}
	for slice := range v.Lookup(fqdnSlices, service.Namespace+"/"+service.Name) {
		return fmt.Sprintf("%s has address type FQDN and is ignored", slice.Ref), help
	}
	return "", ""
}

// ExternalServerName returns the TLS server name for an ExternalName Service. It returns "" for another Service or nil, and for an
// IP address, which is not a valid server name.
func ExternalServerName(service *snapshot.Object) string {
	name := strings.TrimSuffix(ExternalName(service), ".")
	if _, err := netip.ParseAddr(name); err == nil {
		return ""
	}
	return name
}

// Has reports whether the Service has a port with the name.
func Has(service *snapshot.Object, name string) bool {
	s, ok := service.Spec.(*snapshot.Service)
	return ok && slices.ContainsFunc(s.Ports, func(p snapshot.ServicePort) bool { return p.Name == name })
}

// Target returns the port of Envoy to which the main Service forwards 80 or 443. Any other port is its own target.
func Target(port int32) int32 {
	switch port {
	case 80:
		return 8080
	case 443:
		return 8443
	}
	return port
}
