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
		covering := index.Covering(f.Domain)
		switch {
		case !bindingSelects(lf.Hosts, f) || added[f.Domain]:
		case len(covering) == 0:
			hosts, added[f.Domain] = append(hosts, f), true
		case len(covering) == 1 && isLimitedDefault(covering[0]):
			// That host lacks the Mappings for challenges. A copy without TLS has them, and adds no filter chain.
			h := renamed(covering[0], f.Domain)
			h.TLS, h.Shared, h.Fallback = nil, true, true
			hosts, added[f.Domain] = append(hosts, h), true
		}
	}
	return hosts
}
