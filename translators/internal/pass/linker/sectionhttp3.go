package linker

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// http3Section is an HTTPS section with the filter chain and the route configuration that it has over TCP.
type http3Section struct {
	*ir.SectionFragment
	chain  *ir.FilterChain
	config *configPlan
}

// planHTTP3 adds the QUIC listener of a port. Its chains use the route configurations of the TCP chains, so both have the same guards,
// and a host without HTTP/3 gets 421 from a wildcard's chain.
func (p *sectionPlan) planHTTP3(all []*sectionPlan) {
	if len(p.http3) == 0 {
		return
	}
	t, tcp := p.topology, p.out
	out := &ir.Listener{Name: tcp.Name + "-quic", Address: tcp.Address, Port: tcp.Port, Service: tcp.Service, UDP: true, BufferLimit: tcp.BufferLimit}
	taken := p.udpConflict(all)
	for _, s := range p.http3 {
		if reason := cmp.Or(taken, quicObstacle(s.TLS), p.tenantObstacle(s)); reason != "" {
			t.diagnostics = append(t.diagnostics, s.Origin.About(snapshot.Warning, codeNotOverQUIC, s.At,
				fmt.Sprintf("listener %s is not served over HTTP/3: %s", s.Listener, reason), "clients use TCP instead"))
			continue
		}
		if s.Service != "" && s.HTTP3.BindPort == 0 {
			continue // the Service does not have the UDP port yet
		}
		chain := *s.chain
		chain.Match.Transport, chain.TLS = "quic", quicTLS(s.TLS)
		out.Chains, out.BindPort = append(out.Chains, &chain), s.HTTP3.BindPort
		out.Origins = append(out.Origins, s.Origin.Ref)
		for _, host := range s.config.hosts {
			if host.fixed == nil {
				host.http3 = s.HTTP3.Port
			}
		}
	}
	if len(out.Chains) > 0 {
		out.Origins = slices.Compact(out.Origins)
		slices.SortFunc(out.Chains, func(a, b *ir.FilterChain) int { return strings.Compare(a.Name, b.Name) })
		t.listeners = append(t.listeners, out)
	}
}

// udpConflict describes the listener that has the UDP port, or returns "". HTTP/3 always yields, because its clients can use TCP.
func (p *sectionPlan) udpConflict(all []*sectionPlan) string {
	wanted := *p.http3[0].SectionFragment
	wanted.UDP = true
	for _, lf := range p.topology.claims {
		if competes(lf, &wanted, p.out.Address) {
			return nameOf(lf.Origin) + " uses the UDP port"
		}
	}
	for _, other := range all {
		l := other.out
		if !l.UDP || l.Port != p.out.Port || l.Service != p.out.Service {
			continue
		}
		if l.Service != "" || competes(&ir.ListenerFragment{Address: l.Address, Port: l.Port, UDP: true}, &wanted, p.out.Address) {
			return nameOf(other.settingsOwner.Origin) + " uses the UDP port"
		}
	}
	return ""
}

// tenantObstacle keeps a tenant that has only joined a TCP port from opening the UDP port.
func (p *sectionPlan) tenantObstacle(s http3Section) string {
	owner, tenant := p.settingsOwner, p.linker.tenantOf(s.Origin)
	if tenant == nil || tenant == p.linker.tenantOf(owner.Origin) || s.Gateway == owner.Gateway || owner.HTTP3 != nil {
		return ""
	}
	return nameOf(owner.Origin) + " owns the port and does not enable HTTP/3"
}
