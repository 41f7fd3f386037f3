package linker

import (
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// challengePair indexes ACME challenge routes among the label pairs. Every route set that finds its routes by label watches it.
const challengePair = "\x00challenge"

func isChallenge(f *ir.RouteFragment) bool { return f.Always }

// bypassesSelector reports whether a challenge route attaches by name alone. A solver Ingress is generated without a Host's
// labels, and the selector of an Ingress's own host is generated too. Between a Mapping and a Host, the selector applies.
func bypassesSelector(h *ir.HostFragment, f *ir.RouteFragment) bool {
	return isChallenge(f) && f.Hosts.Kind == ir.HostGlob && (h.Shared || f.Sole) && hostname.Overlaps(h.SNI, f.Hosts.Value)
}

// hasChallenge reports whether a challenge route attaches to the host.
func (t *topology) hasChallenge(h *ir.HostFragment) bool { return t.setOf[hostID(h)].challenges > 0 }

// withFallbacks adds the fallback hosts whose names no host of the listener covers.
func withFallbacks(hosts, fallbacks []*ir.HostFragment, lf *ir.ListenerFragment) []*ir.HostFragment {
	tlsOnly := lf.TLS && lf.Security == ir.SecuritySecure
	if lf.UDP || tlsOnly {
		return hosts // no clear text
	}
	if len(fallbacks) == 0 {
		return hosts
	}
	index, added := hostname.NewIndex(hosts, func(h *ir.HostFragment) string { return h.Domain }), map[string]bool{}
	for _, f := range fallbacks { // their names are exact
		if bindingSelects(lf.Hosts, f) && !added[f.Domain] && len(index.Covering(f.Domain)) == 0 {
			hosts, added[f.Domain] = append(hosts, f), true
		}
	}
	return hosts
}
