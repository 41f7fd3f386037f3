package linker

import (
	"fmt"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var codePassthrough = snapshot.Notice.Code("CH-LINK-035", "TLS passthrough conflicts with another object",
	"Another object serves the server name, or requires client certificates for it. TLS is not passed through.",
	"Remove one of the two claims.")

// attachPassthrough adds a chain for each passthrough route that the listener selects, and records its server name in taken.
func (l *Linker) attachPassthrough(t *topology, lf *ir.ListenerFragment, out *ir.Listener, hosts hostIndex, tcp []*ir.TCPRouteFragment, taken map[string]bool) {
	routes := slices.DeleteFunc(slices.Clone(tcp), func(f *ir.TCPRouteFragment) bool {
		return !f.Passthrough || !lf.TLS || !lf.HTTP || !bindingSelects(lf.Hosts, &ir.HostFragment{Origin: f.Origin})
	})
	slices.SortStableFunc(routes, func(a, b *ir.TCPRouteFragment) int { return a.Origin.Created.Compare(b.Origin.Created) })
	for _, f := range routes {
		conflicts := func(h *ir.HostFragment) bool {
			if h.Demanding {
				return true
			}
			return h.SNI == f.SNI && h.Origin != nil && !h.Synthesized && h.Origin.Namespace != f.Origin.Namespace
		}
		if taken[f.SNI] || t.hasOlderSection(lf, f) || slices.ContainsFunc(hosts.Covering(f.SNI), conflicts) {
			t.diagnostics = append(t.diagnostics, f.Origin.About(snapshot.Warning, codePassthrough, "spec.rules",
				fmt.Sprintf("another object serves %q on listener %s, so TLS is not passed through", f.SNI, lf.Name), "remove one of the two claims"))
			continue
		}
		taken[f.SNI], t.proxied[f] = true, true
		out.Chains = append(out.Chains, &ir.FilterChain{
			Name: "tcp/" + f.SNI, Match: ir.ChainMatch{ServerNames: serverNames(f.SNI), Transport: "tls"},
			TCP: l.tcpChain(t, lf, []*ir.TCPRouteFragment{f}), Origins: append(slices.Clone(out.Origins), f.Origin.Ref),
		})
	}
}
