package gatewayapi

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/serviceport"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Services configures a Service for each Gateway. The target ports of these Services are the only record of the port mapping,
// so every replica binds the same ports.
type Services struct {
	// Template is the name of the installation's main Service.
	Template string
	// SharedPorts are the ports of Envoy that the main Service routes to.
	SharedPorts []int32
}

// nameFor returns the name of the Gateway's own Service, or "" if it has none.
func (s *Services) nameFor(o *snapshot.Object, spec *gw.GatewaySpec) string {
	if s == nil || s.shares(spec) {
		return ""
	}
	return s.ownName(o)
}

// ownName returns a Service name of at most 63 characters. The hash keeps it unique although the Gateway's name is shortened.
func (s *Services) ownName(o *snapshot.Object) string {
	sum := sha256.Sum256([]byte(s.Template + "/" + o.Namespace + "/" + o.Name))
	return fmt.Sprintf("gateway-%.42s-%x", strings.ReplaceAll(o.Namespace+"-"+o.Name, ".", "-"), sum[:6])
}

// shares reports whether a Gateway is written for the main Service. ListenerSets do not count, so that they cannot move a Gateway.
func (s *Services) shares(spec *gw.GatewaySpec) (shared bool) {
	if slices.ContainsFunc(spec.Addresses, needsLoadBalancer) {
		return false
	}
	for _, l := range spec.Listeners {
		if slices.Contains(s.SharedPorts, l.Port) {
			shared = true
		} else if isStandardPort(l.Port) {
			return false
		}
	}
	return shared
}

// needsLoadBalancer is false for an address that every pod can bind.
func needsLoadBalancer(a gw.GatewaySpecAddress) bool {
	ip, _ := netip.ParseAddr(a.Value)
	return a.Value != "" && !ip.IsUnspecified() && !ip.IsLoopback()
}

func isStandardPort(port int32) bool { return port == 80 || port == 443 }

// mapping returns the listener's port mapping, as the Gateway's own Service records it.
func (t *translation) mapping(g *gatewayPlan, listener *gw.Listener) ir.PortMapping {
	m := ir.PortMapping{Port: uint32(g.numbering().bound(listener.Port)), Protocol: serviceport.TCP}
	if listener.Protocol == gw.UDPProtocolType {
		m.Protocol = serviceport.UDP
	}
	if g.service == "" {
		return m
	}
	service := t.view.Service(t.frontEnd.options.Namespace, g.service)
	if service == nil || service.Parent != nil { // a Service in an annotation does not exist in the cluster
		return m
	}
	if port := serviceport.Find(service, listener.Port, m.Protocol); port != nil {
		if target, _ := strconv.Atoi(port.TargetPort); ir.IsBindPort(target) {
			m.BindPort = uint32(target)
		}
	}
	return m
}

// http3Mapping returns the mapping of the UDP port that has the number of an HTTPS listener.
func (t *translation) http3Mapping(g *gatewayPlan, listener *gw.Listener) ir.PortMapping {
	return t.mapping(g, &gw.Listener{Port: listener.Port, Protocol: gw.UDPProtocolType})
}

// exposes reports whether a Service routes to the port of a Gateway's listener.
func (s *Services) exposes(g *gatewayPlan, port int32) bool {
	return g.service != "" || slices.Contains(s.SharedPorts, g.numbering().bound(port))
}

// service describes the Service for the listeners of a Gateway and of its ListenerSets; nil if Services are not provisioned.
func (t *translation) service(g *gatewayPlan) *ir.GatewayService {
	services := g.services
	if services == nil {
		return nil
	}
	s := &ir.GatewayService{
		Name:      cmp.Or(g.service, services.Template),
		Shared:    g.service == "",
		Class:     string(g.spec.GatewayClassName),
		Pool:      g.pool,
		Addresses: g.requested,
	}
	s.IsRetiring = g.awaitsSharing
	if g.adopted {
		// The annotations that keep a load balancer private are ignored, so the Gateway must not get one. Without a class, the
		// Service is deleted as soon as the Gateway is not served.
		s.Internal, s.Class = true, ""
	}
	for _, p := range g.allListeners() {
		isValid := p.conflict.ok() && routeKindsByProtocol[p.spec.Protocol] != nil
		usable := g.accepted.ok() && isValid && services.exposes(g, p.spec.Port)
		mappings := []ir.PortMapping{t.mapping(g, p.spec)}
		if g.settingsOf(p).servesHTTP3() && p.spec.Protocol == gw.HTTPSProtocolType {
			mappings = append(mappings, t.http3Mapping(g, p.spec))
		}
		for _, m := range mappings {
			if usable && !slices.Contains(s.Ports, m) {
				s.Ports = append(s.Ports, m)
			}
		}
	}
	if infra := g.spec.Infrastructure; infra != nil && !s.Shared {
		s.Labels = serviceMetadata(t, "spec.infrastructure.labels", infra.Labels)
		s.Annotations = serviceMetadata(t, "spec.infrastructure.annotations", infra.Annotations)
	}
	return s
}

// serviceMetadata copies labels or annotations, except for those that Chancery or Helm would act on. The Service is in a platform
// namespace, where getambassador.io/config would have the platform's authority.
func serviceMetadata[K, V ~string](t *translation, path string, in map[K]V) map[string]string {
	out := make(map[string]string, len(in))
	for _, key := range slices.Sorted(maps.Keys(in)) {
		if isReservedMetadata(string(key), string(in[key])) {
			t.ignored(fmt.Sprintf("%s[%s]", path, key), "this entry is reserved and is not copied to the Gateway's Service", "remove it")
			continue
		}
		out[string(key)] = string(in[key])
	}
	return out
}

// isReservedMetadata reports whether Chancery or Helm would act on a label or annotation.
func isReservedMetadata(key, value string) bool {
	domain, _, _ := strings.Cut(key, "/")
	within := func(reserved string) bool { return strings.HasSuffix("."+domain, "."+reserved) }
	marksMainService := key == "app.kubernetes.io/component" && value == "ambassador-service"
	return marksMainService || within("getambassador.io") || within("chancery.dev") || within("helm.sh")
}

// allListeners returns the listeners of the Gateway and of its attached ListenerSets.
func (g *gatewayPlan) allListeners() []*listenerPlan {
	all := slices.Clone(g.listeners)
	for _, s := range g.sets {
		all = append(all, s.listeners...)
	}
	return all
}
