package linker

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// attachTCP adds the filter chains for the TCP routes on the listener's address and port. It reports whether one of them receives
// every connection, and which server names they use.
func (l *Linker) attachTCP(t *topology, lf *ir.ListenerFragment, out *ir.Listener, hosts hostIndex, tcp []*ir.TCPRouteFragment) (catchAll bool, names map[string]bool) {
	names = map[string]bool{}
	groups := map[string][]*ir.TCPRouteFragment{}
	for _, f := range tcp {
		if f.Section == "" && f.Port == lf.Port && (f.Address == "" || f.Address == lf.Address) {
			groups[f.SNI] = append(groups[f.SNI], f)
		}
	}
	for sni, group := range groups {
		if sni == "" && t.rejectTakeover(lf, group) {
			continue
		}
		tls := group[0].TLS
		if sni != "" {
			if h := tlsHost(hosts, sni); h != nil {
				tls = h.TLS
			}
			if tls == nil {
				for _, f := range group {
					if f.Origin != nil {
						t.diagnostics = append(t.diagnostics, f.Origin.About(snapshot.Error, codeNoTLSForTCP, "spec.host",
							fmt.Sprintf("no Host on listener %s and no TLSContext has a certificate for %q", lf.Name, sni),
							"create a Host with a tlsSecret that the Listener selects, or a TLSContext with that name in its hosts"))
					}
				}
				continue
			}
		}
		chain := &ir.FilterChain{Name: "tcp", TLS: tls, Origins: slices.Clone(out.Origins)}
		if sni != "" {
			chain.Name = "tcp/" + sni
			chain.Match = ir.ChainMatch{ServerNames: serverNames(sni), Transport: "tls"}
			out.TLSInspector = true
			names[sni] = true
		} else {
			catchAll = true
		}
		slices.SortStableFunc(group, func(a, b *ir.TCPRouteFragment) int {
			return cmp.Or(btoi(a.Weight == nil)-btoi(b.Weight == nil), compareOrigins(a.Origin, b.Origin))
		})
		chain.TCP = l.tcpChain(t, lf, group)
		for _, f := range group {
			if f.Origin != nil {
				chain.Origins = append(chain.Origins, f.Origin.Ref)
			}
		}
		for _, f := range group {
			t.proxied[f] = chain.TCP != nil
		}
		if chain.TCP != nil {
			out.Chains = append(out.Chains, chain)
		}
	}
	l.attachPassthrough(t, lf, out, hosts, tcp, names)
	return catchAll, names
}

func compareOrigins(a, b *snapshot.Object) int {
	if a == nil || b == nil {
		return btoi(a != nil) - btoi(b != nil)
	}
	return a.Ref.Compare(b.Ref)
}

// tlsHost returns the most specific host with TLS that covers the server name, or nil.
func tlsHost(hosts hostIndex, sni string) *ir.HostFragment {
	var best *ir.HostFragment
	for _, h := range hosts.Covering(sni) {
		if h.TLS == nil || h.Closed != "" {
			continue
		}
		if best == nil || len(strings.TrimSuffix(h.SNI, "*")) > len(strings.TrimSuffix(best.SNI, "*")) {
			best = h
		}
	}
	return best
}

func (l *Linker) tcpChain(t *topology, lf *ir.ListenerFragment, group []*ir.TCPRouteFragment) *ir.TCPChain {
	chain := &ir.TCPChain{StatPrefix: lf.TCPStatPrefix, IdleTimeoutMillis: group[0].IdleTimeoutMillis, AccessLogs: lf.TCPAccessLogs}
	weights := make([]*ir.RouteFragment, len(group))
	for i, f := range group {
		weights[i] = &ir.RouteFragment{Weight: f.Weight}
	}
	shares, reason := computeShares(weights)
	for i, f := range group {
		if reason != nil && f.Weight != nil && f.Origin != nil {
			t.diagnostics = append(t.diagnostics, f.Origin.About(snapshot.Warning, reason.code, "spec.weight", reason.message, reason.help))
		}
		if shares[i] > 0 {
			chain.Clusters = append(chain.Clusters, ir.WeightedCluster{Cluster: f.Cluster, Weight: uint32(shares[i])})
		}
	}
	if len(chain.Clusters) == 0 {
		return nil
	}
	return chain
}
