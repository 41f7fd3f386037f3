package confine

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/internal/irname"
	"github.com/chancery-gateway/chancery/translators/internal/serviceport"
)

// socketKinds are the kinds that open ports. They are checked as objects, because front ends settle their conflicts by age.
var socketKinds = []snapshot.GroupKind{v3alpha1.KindListener, v3alpha1.KindTCPMapping, api.KindGateway, api.KindListenerSet}

func definesListeners(k snapshot.GroupKind) bool {
	return k == v3alpha1.KindListener || api.HasListeners(k)
}

// socket is an object's claim to a port.
type socket struct {
	object *snapshot.Object
	// name is that of a Gateway API listener.
	name               string
	portPath, hostPath string
	// port is the written number, and bound the one that competes with other claims.
	port, bound int
	// host is the only host that the claim serves, or "*".
	host string
	// exclusive is set if the claim takes connections without looking at their host.
	exclusive bool
	// addressed is set if the object chooses its own IP address.
	addressed bool
	// tls is set if the claim reads the server name of TLS connections.
	tls bool
}

func socketsOf(o *snapshot.Object) (out []socket) {
	addressed := false
	switch spec := o.Spec.(type) {
	case *v3alpha1.ListenerSpec:
		return []socket{{object: o, portPath: "spec.port", port: int(spec.Port), host: "*", tls: readsTLS(spec)}}
	case *v3alpha1.TCPMappingSpec:
		host := cmp.Or(strings.ToLower(spec.Host), "*")
		return []socket{{object: o, portPath: "spec.port", hostPath: "spec.host", port: int(spec.Port), host: host, exclusive: host == "*", addressed: spec.Address != "", tls: host != "*"}}
	case *gw.GatewaySpec:
		addressed = len(spec.Addresses) > 0
	}
	for i, l := range api.Listeners(o) {
		at := fmt.Sprintf("spec.listeners[%d]", i)
		s := socket{object: o, name: string(l.Name), portPath: at + ".port", hostPath: at + ".hostname", port: int(l.Port), host: "*",
			addressed: addressed, exclusive: l.Protocol == gw.TCPProtocolType || l.Protocol == gw.UDPProtocolType,
			tls: l.Protocol == gw.HTTPSProtocolType || l.Protocol == gw.TLSProtocolType}
		if l.Hostname != nil && *l.Hostname != "" && !s.exclusive {
			s.host = strings.ToLower(string(*l.Hostname))
		}
		out = append(out, s)
	}
	return out
}

// boundSockets returns the claims of an object with the ports on which Envoy would serve them.
func (s *Stage) boundSockets(o *snapshot.Object) []socket {
	sockets := socketsOf(o)
	isShared := s.IsOnSharedAddress != nil && s.IsOnSharedAddress(s.in, o)
	for i, c := range sockets {
		sockets[i].bound = c.port
		if isShared {
			sockets[i].bound = int(serviceport.Target(int32(c.port)))
		}
	}
	return sockets
}

// sharedSockets indexes the valid claims of the namespaces without a Tenant. The zero value has none.
type sharedSockets struct {
	all []socket
	// Claims of one class differ only in their host. samples has the position of the first of each class by port, and named the
	// positions of all claims by host.
	samples map[int][]int
	named   map[string][]int
}

func (s *Stage) sharedSockets() sharedSockets {
	out := sharedSockets{samples: map[int][]int{}, named: map[string][]int{}}
	for _, k := range socketKinds {
		for o := range s.in.List(k) {
			if s.grants.Owner(o.Namespace).Tenant == nil && s.checkObject(s.in, o, sharedSockets{}) == nil && s.serves(s.in, o) {
				valid, _ := s.splitSockets(o)
				out.all = append(out.all, valid...)
			}
		}
	}
	for i, c := range out.all {
		if !slices.ContainsFunc(out.samples[c.bound], func(j int) bool { return c.sameClass(out.all[j]) }) {
			out.samples[c.bound] = append(out.samples[c.bound], i)
		}
		if c.host != "*" {
			out.named[c.host] = append(out.named[c.host], i)
		}
	}
	return out
}

// sameClass reports whether checkSocket treats two claims to a port alike, apart from their hosts.
func (c socket) sameClass(other socket) bool {
	return c.object.Kind == other.object.Kind && c.object.GroupKind() != v3alpha1.KindListener &&
		c.exclusive == other.exclusive && c.addressed == other.addressed && c.tls == other.tls
}

// joins reports whether the claim can add its own host to the port of other without changing the rest of that port.
func (c socket) joins(other socket) bool {
	if c.host == "*" || c.host == other.host || c.addressed || other.exclusive || isGatewayAPI(c.object) != isGatewayAPI(other.object) {
		return false
	}
	return !other.addressed || c.object.GroupKind() == api.KindListenerSet
}

func (s *Stage) checkSocket(owner tenancy.Owner, wanted socket, shared sharedSockets) *violation {
	if wanted.host != "*" && !s.grants.MayClaim(owner, wanted.host) {
		return s.hostViolation(owner, wanted.hostPath, wanted.host)
	}
	if owner.Tenant != nil && wanted.addressed && isGatewayAPI(wanted.object) {
		return &violation{codePort, "spec.addresses", fmt.Sprintf("%s cannot choose the addresses of a Gateway", owner.Tenant), "remove spec.addresses"}
	}
	// A grant of 443 is enough for the tenant's own hosts on 8443, but not for all connections of that port.
	hasWrittenPort := !wanted.exclusive && owner.Tenant != nil && s.grants.Port(wanted.port) == owner.Tenant
	granted, joined := hasWrittenPort || s.grants.Port(wanted.bound) == owner.Tenant, false
	for _, i := range slices.Sorted(slices.Values(slices.Concat(shared.samples[wanted.bound], shared.named[wanted.host]))) {
		other := shared.all[i]
		if other.bound != wanted.bound {
			continue
		}
		// A TCPMapping without a host replaces the clear-text hosts of a Listener, including those of tenants.
		spec, isListener := other.object.Spec.(*v3alpha1.ListenerSpec)
		attaches := isListener && wanted.object.GroupKind() == v3alpha1.KindTCPMapping
		switch {
		case attaches && granted && !wanted.addressed && !servesHTTP(spec):
		case owner.Tenant == nil && (!attaches || !wanted.exclusive || !servesHTTP(spec)):
		case wanted.joins(other):
			joined = joined || other.tls || !wanted.tls // the first TLS claim adds a listener filter, which drains the port
		default:
			return &violation{codePort, wanted.portPath, fmt.Sprintf("port %d belongs to %s", wanted.port, other.object.Ref), "attach routes to that listener, or use another port"}
		}
	}
	if granted {
		return nil
	}
	if joined && s.grants.Port(wanted.bound) == nil {
		return nil
	}
	return portViolation(owner, wanted.portPath, wanted.port)
}

func servesHTTP(spec *v3alpha1.ListenerSpec) bool {
	for _, layer := range spec.ProtocolStack {
		if layer == "HTTP" {
			return true
		}
	}
	return strings.HasPrefix(string(spec.Protocol), "HTTP")
}

func readsTLS(spec *v3alpha1.ListenerSpec) bool {
	return slices.Contains(spec.ProtocolStack, "TLS") || spec.Protocol == "TLS" || strings.HasPrefix(string(spec.Protocol), "HTTPS")
}

func portViolation(owner tenancy.Owner, path string, port int) *violation {
	if owner.Tenant == nil {
		return &violation{codePort, path, fmt.Sprintf("port %d belongs to a tenant, and this namespace has no Tenant", port), "use another port; " + assignHelp}
	}
	if owner.Tenant.Name == "" {
		return &violation{codePort, path, fmt.Sprintf("port %d is not granted: %s", port, noTenant), createHelp}
	}
	return &violation{codePort, path, fmt.Sprintf("port %d is not granted to tenant %s", port, owner.Tenant.Name), "add it to spec.ports of the Tenant"}
}

// sectionPort returns the port of the Gateway API listener with the section name, or 0.
func sectionPort(v *snapshot.View, section string) int {
	if owner, listener, ok := irname.ParseSection(section); ok {
		if o := v.Get(snapshot.GroupKind{Group: api.KindGateway.Group, Kind: owner.Kind}, owner.Namespace, owner.Name); o != nil {
			for _, s := range socketsOf(o) {
				if s.name == listener {
					return s.port
				}
			}
		}
	}
	return 0
}
