package linker

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// competes reports whether a listener would receive the connections for one of a section's addresses.
func competes(lf *ir.ListenerFragment, s *ir.SectionFragment, address string) bool {
	if s.Service != "" || lf.Port != s.Port || lf.UDP != s.UDP {
		return false
	}
	ip, _ := netip.ParseAddr(lf.Address)
	coversAddress := ip.IsUnspecified() && !s.Apart
	return lf.Address == address || coversAddress
}

// listenerClaims returns the listeners, without those whose port belongs to an older Gateway or ListenerSet.
func (l *Linker) listenerClaims(t *topology) []*ir.ListenerFragment {
	claims := sortedFragments(l, func(f *ir.Fragments) []*ir.ListenerFragment { return f.Listeners })
	for _, s := range sortedFragments(l, func(f *ir.Fragments) []*ir.SectionFragment { return f.Sections }) {
		rival := func(lf *ir.ListenerFragment) bool {
			return slices.ContainsFunc(s.Addresses, func(address string) bool { return competes(lf, s, address) })
		}
		if slices.ContainsFunc(claims, func(lf *ir.ListenerFragment) bool {
			// Files have no creation times, and a default listener must not displace a port that the user has written.
			yields := createdBefore(s.Origin, lf.Origin) || isUndatedDefault(lf)
			isShared := s.WithIngresses && lf.Default
			return rival(lf) && (s.Adopted || isShared || !yields)
		}) {
			continue
		}
		for _, lf := range claims {
			if rival(lf) && !lf.Default {
				t.diagnostics = append(t.diagnostics, lf.Origin.About(snapshot.Error, codeAddressTaken, "spec.port",
					fmt.Sprintf("port %d belongs to the older %s", lf.Port, nameOf(s.Origin)), "use another port, or move the Gateway's listener to another port"))
			}
		}
		claims = slices.DeleteFunc(claims, rival)
	}
	return claims
}

func isUndatedDefault(lf *ir.ListenerFragment) bool { return lf.Default && lf.Origin.Created.IsZero() }

// rejectTakeover rejects TCP routes without a host that would take the connections of an older HTTP listener, and reports whether
// it did. A newer route can still join one that has the port already.
func (t *topology) rejectTakeover(lf *ir.ListenerFragment, routes []*ir.TCPRouteFragment) bool {
	if !lf.HTTP || slices.ContainsFunc(routes, func(f *ir.TCPRouteFragment) bool { return !createdBefore(lf.Origin, f.Origin) }) {
		return false
	}
	for _, f := range routes {
		t.diagnostics = append(t.diagnostics, f.Origin.About(snapshot.Error, codeAddressTaken, "spec.port",
			fmt.Sprintf("the older %s serves HTTP on port %d", nameOf(lf.Origin), lf.Port), "use another port, set host, or give the Listener protocol TCP"))
	}
	return true
}

// createdBefore is false unless both objects have a creation time.
func createdBefore(a, b *snapshot.Object) bool {
	return a != nil && b != nil && !a.Created.IsZero() && a.Created.Before(b.Created)
}
