package linker

import (
	"slices"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// quicObstacle returns why a host cannot be served over HTTP/3, or "" if it can. A client must not be able to bypass the host's TLS
// requirements by switching protocols.
func quicObstacle(t *ir.DownstreamTLS) string {
	switch {
	case t == nil:
		return "it has no TLS"
	case t.RequireClientCertificate || t.Validation != "":
		return "Envoy does not request client certificates over QUIC"
	case t.Params.MaxVersion != "" && t.Params.MaxVersion != "1.3":
		return "its maximum TLS version is below 1.3"
	}
	return ""
}

// quicTLS adapts TLS settings for QUIC, which has its own ALPN protocol.
func quicTLS(t *ir.DownstreamTLS) *ir.DownstreamTLS {
	q := *t
	q.Params.ALPN, q.Params.CipherSuites = []string{"h3"}, nil // the configured suites do not apply to TLS 1.3
	return &q
}

// tcpListenerOf returns the position in claims of the HTTP listener that has a UDP listener's address and port over TCP, or -1.
func (t *topology) tcpListenerOf(lf *ir.ListenerFragment) int {
	if !lf.UDP {
		return -1
	}
	return slices.IndexFunc(t.claims, func(o *ir.ListenerFragment) bool {
		return o.HTTP && !o.UDP && o.Address == lf.Address && o.Port == lf.Port
	})
}

// portSelects reports whether the host's guards count on the listener. Those of a port's TCP listener also count over HTTP/3.
func (t *topology) portSelects(lf *ir.ListenerFragment, h *ir.HostFragment) bool {
	if bindingSelects(lf.Hosts, h) {
		return true
	}
	tcp := t.tcpListenerOf(lf)
	return tcp >= 0 && bindingSelects(t.claims[tcp].Hosts, h)
}

// hasGuards reports whether the host rejects some clients, or all of them because it fails closed.
func (t *topology) hasGuards(h *ir.HostFragment) bool {
	return h.Demanding || h.Closed != "" || t.targeted.guarded(h)
}

// planQUIC records which hosts are served over HTTP/3 on each address and port, and which have guards there over TCP.
func (t *topology) planQUIC(listeners []*ir.ListenerFragment, resolved, tlsOnly [][]*ir.HostFragment) {
	t.quic = map[port]map[*ir.HostFragment]bool{}
	t.guardedOverTCP = map[*ir.ListenerFragment][]*ir.HostFragment{}
	for i, lf := range listeners {
		if !lf.UDP {
			continue
		}
		if tcp := t.tcpListenerOf(lf); tcp >= 0 {
			t.guardedOverTCP[lf] = filter(resolved[tcp], t.hasGuards)
		}
		served := map[*ir.HostFragment]bool{}
		for _, h := range slices.Concat(resolved[i], tlsOnly[i]) {
			if h.Closed == "" && quicObstacle(h.TLS) == "" {
				served[h] = true
			}
		}
		t.quic[port{lf.Address, lf.Port}] = served
	}
}

// altSvcPort returns the port to advertise in Alt-Svc, or 0 if no UDP Listener with the same address and port serves the host. By
// convention, a port such as 8443 is exposed as 443.
func (p *httpPlan) altSvcPort(h *ir.HostFragment) uint32 {
	lf := p.listener
	switch {
	case lf.UDP || !p.topology.quic[port{lf.Address, lf.Port}][h]:
		return 0
	case lf.Port%1000 == 443:
		return 443
	}
	return lf.Port
}
