package linker

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file serves the certificates of the sections on the default listeners. The narrower name wins. A host keeps an equal name,
// unless the section is older and in another namespace. A section supplies only the certificate: its name keeps the routes, the TLS
// settings and the client certificate check of the host that had it.

// certifiedHost identifies a host with the certificate of the section for a name.
type certifiedHost struct {
	host *ir.HostFragment
	name string
}

// addCertificates returns the hosts of a default listener with the sections' certificates. own are the hosts without those for reserved
// names, and all also has the hosts that lost their names.
func (l *Linker) addCertificates(t *topology, hosts, tlsOnly, own, all []*ir.HostFragment) (_, _ []*ir.HostFragment) {
	x := t.sharing
	names := map[string]bool{}
	for _, s := range x.sections[true].sections {
		names[s.Hostname] = true
	}
	// The wildcard of an unassigned namespace must not decide on the certificate of a tenant's host.
	for _, h := range own {
		if l.unassignedHost(h) && strings.Contains(h.SNI, "*") {
			for _, name := range l.grants.ReservedOverlapping(h.SNI) {
				names[name] = true
			}
		}
	}
	ofAnyone := t.newCertificateHosts(own)
	trusted := t.newCertificateHosts(append(filter(all, func(h *ir.HostFragment) bool { return !l.unassignedHost(h) }), hostWithoutRoutes))
	certified := map[string]*ir.HostFragment{}
	for name := range names {
		s := x.sections[true].owner(name, true)
		if s == nil || s.TLS == nil || s.Demanding { // Ingresses can depend on the certificate of a closed section.
			continue
		}
		candidates := ofAnyone
		if l.reserved(name) {
			candidates = trusted
		}
		if h := candidates.yieldingTo(t, s, name); h != nil {
			certified[name] = x.withCertificate(h, name, s)
			x.suppliers[name] = s
		}
	}
	added := maps.Clone(certified)
	replace := func(h *ir.HostFragment) *ir.HostFragment {
		if h.TLS == nil || certified[h.SNI] == nil {
			return h
		}
		delete(added, h.SNI)
		return x.withCertificate(h, h.SNI, x.suppliers[h.SNI])
	}
	hosts = ir.Replace(hosts, replace)
	tlsOnly = ir.Replace(tlsOnly, replace)
	for _, name := range slices.Sorted(maps.Keys(added)) {
		tlsOnly = append(tlsOnly, added[name])
	}
	return hosts, tlsOnly
}

// certificateHosts finds the host from which a section takes a name. secured omits the hosts that use a wider host's certificate.
type certificateHosts struct{ all, secured hostIndex }

func (t *topology) newCertificateHosts(hosts []*ir.HostFragment) certificateHosts {
	return certificateHosts{indexHosts(hosts), indexHosts(filter(hosts, func(h *ir.HostFragment) bool { return !t.borrowsTLS(h) }))}
}

// yieldingTo returns the host that gets the section's certificate for the name, or nil if a host keeps the name.
func (c certificateHosts) yieldingTo(t *topology, s *ir.SectionFragment, name string) *ir.HostFragment {
	h := narrowest(c.secured, name)
	switch {
	case h == nil:
		return narrowest(c.all, name)
	case h.TLS == nil || h.Closed != "":
		return nil
	case len(strings.TrimPrefix(h.SNI, "*")) != len(strings.TrimPrefix(s.Hostname, "*")):
		if displaces(s.Hostname, h.SNI) {
			return h
		}
		return nil
	}
	winner, loser := h.Origin, s.Origin
	at := s.At
	var result *ir.HostFragment
	if isOlderElsewhere(s.Origin, h.Origin) {
		winner, loser = loser, winner
		at = h.At
		result = h
	}
	if loser != nil && name == s.Hostname && !slices.Equal(h.TLS.Certificates, s.TLS.Certificates) {
		message := fmt.Sprintf("%q is served with the certificate of %s", name, nameOf(winner))
		t.diagnostics = append(t.diagnostics, loser.About(snapshot.Info, codeHostTaken, at, message, ""))
	}
	return result
}

// isOlderElsewhere reports whether an object of Gateway API keeps a path or certificate that an Ingress also claims. Within one
// namespace the Ingress keeps it, so that its removal is the step that moves the traffic.
func isOlderElsewhere(o, ingress *snapshot.Object) bool {
	return createdBefore(o, ingress) && o.Namespace != ingress.Namespace
}

// withCertificate returns the host for the name, with the section's certificate.
func (x *sharing) withCertificate(h *ir.HostFragment, name string, s *ir.SectionFragment) *ir.HostFragment {
	key := certifiedHost{h, name}
	if x.certified[key] == nil {
		out := new(*h)
		if h.SNI != name || h.TLS == nil {
			out = below(h, name)
			out.Fallback = false
		}
		// The default protocols equal those of an Ingress, so a takeover with the same Secret closes no connection.
		out.TLS = new(*cmp.Or(h.TLS, &ir.DownstreamTLS{Params: ir.TLSParams{ALPN: []string{"h2", "http/1.1"}}}))
		out.TLS.Certificates = s.TLS.Certificates
		x.certified[key] = out
	}
	return x.certified[key]
}

// hasOlderSection reports whether a section keeps the server name of a passthrough route.
func (t *topology) hasOlderSection(lf *ir.ListenerFragment, f *ir.TCPRouteFragment) bool {
	if !t.shares(lf) {
		return false
	}
	s := t.sharing.sections[true].named[sectionName{true, f.SNI}]
	return s != nil && isOlderElsewhere(s.Origin, f.Origin)
}
