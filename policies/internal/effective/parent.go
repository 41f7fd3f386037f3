package effective

import (
	"cmp"
	"slices"
	"strings"

	kinds "github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// listenerResource returns the Listener resource that a listener comes from, or the zero value.
func listenerResource(l *ir.Listener) ir.Origin {
	for _, ref := range l.Origins {
		if ref.GroupKind() == v3alpha1.KindListener {
			return ref
		}
	}
	return ir.Origin{}
}

// isOnlyOfGateway reports whether the virtual host is on a Gateway's own port, as opposed to one that it shares with Ingresses.
func (h *virtualHost) isOnlyOfGateway() bool {
	isOfListener := func(at binding) bool { return at.listener != (ir.Origin{}) }
	return h.node.Listener != "" && !slices.ContainsFunc(h.config.bindings, isOfListener)
}

// listenerParent returns a Listener resource as a parent, or nothing for the zero value.
func listenerParent(ref ir.Origin, port uint32) []Parent {
	if ref == (ir.Origin{}) {
		return nil
	}
	return []Parent{{Kind: ref.Kind, Namespace: ref.Namespace, Name: ref.Name, Listener: ref.Name, Port: port}}
}

// gatewayParent returns a listener of a Gateway or ListenerSet as a parent.
func (b *builder) gatewayParent(ref ir.Origin, listener string, port uint32) Parent {
	p := Parent{Kind: ref.Kind, Namespace: ref.Namespace, Name: ref.Name, Listener: listener, Port: port, Gateway: ref.Namespace + "/" + ref.Name}
	if ref.Kind != "ListenerSet" {
		return p
	}
	if sections := b.sections(ref); len(sections) > 0 {
		if gateway, ok := kinds.GatewayOf(sections[0].Origin); ok {
			p.Gateway = gateway.Namespace + "/" + gateway.Name
		}
	}
	return p
}

func (b *builder) sections(ref ir.Origin) []*ir.SectionFragment {
	b.reads = append(b.reads, Dependency{"sections", ref.String()})
	if f := b.fragments[ref]; f != nil {
		return f.Sections
	}
	return nil
}

func (b *builder) httpParents(v *ir.VirtualHost, at *binding) []Parent {
	// An Ingress keeps its Listener if a Gateway shares it, so that creating the Gateway changes no decision about the Ingress.
	keepsListener := at.listener != (ir.Origin{}) && b.object.Group != gatewayGroup
	if v.Listener != "" && len(v.Origins) > 0 && !keepsListener {
		return []Parent{b.gatewayParent(v.Origins[0], v.Listener, at.port)}
	}
	return listenerParent(at.listener, at.port)
}

// streamParents returns the listener that serves a TCP filter chain. The chain's origins include every Gateway on its port, so the
// most specific host name selects the listener, as in the linker.
func (b *builder) streamParents(e exposure) []Parent {
	var best *ir.SectionFragment
	for _, ref := range e.stream.Origins {
		if ref.Group != gatewayGroup || ref.IsRoute() {
			continue
		}
		for _, s := range b.sections(ref) {
			onPort := s.Port == e.port && s.HTTP == nil && s.UDP == (b.object.Kind == "UDPRoute") && s.ReadTLS == (e.match.Transport == "tls")
			if !onPort {
				continue
			}
			if s.ReadTLS && !hostname.Covers(s.Hostname, serverNames(e.match)[0]) {
				continue
			}
			attached := len(b.own.TCPRoutes) == 0 || slices.ContainsFunc(b.own.TCPRoutes, func(f *ir.TCPRouteFragment) bool { return f.Section == s.Name })
			if attached && s.Origin != nil && (best == nil || hostname.Covers(best.Hostname, s.Hostname)) {
				best = s
			}
		}
	}
	if best == nil {
		return listenerParent(e.listener, e.port)
	}
	return []Parent{b.gatewayParent(best.Origin.Ref, best.Listener, e.port)}
}

func sortedParents(list []Parent) []Parent {
	slices.SortFunc(list, func(x, y Parent) int {
		return cmp.Or(strings.Compare(x.Kind, y.Kind), strings.Compare(x.Namespace, y.Namespace), strings.Compare(x.Name, y.Name),
			strings.Compare(x.Listener, y.Listener), cmp.Compare(x.Port, y.Port))
	})
	return slices.Compact(list)
}
