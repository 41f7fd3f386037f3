package linker

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/tlssecret"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// pairCertificates lets shared claims to one name serve one certificate for each key type, such as RSA and ECDSA. The
// claims must come from one namespace and attach to the same listeners. It replaces the affected elements of hosts.
func pairCertificates(hosts []*ir.HostFragment, listeners []*ir.ListenerFragment) {
	type scope struct{ namespace, domain, listeners string }
	claims := map[scope][]int{}
	for i, h := range hosts {
		if !h.Shared || h.KeyType == "" || h.TLS == nil || h.Origin == nil {
			continue
		}
		key := scope{namespace: h.Origin.Namespace, domain: h.Domain}
		for _, lf := range listeners {
			if bindingSelects(lf.Hosts, h) {
				key.listeners += lf.Name + "\x00"
			}
		}
		claims[key] = append(claims[key], i)
	}
	for _, positions := range claims {
		if valid := filter(positions, func(i int) bool { return hasValidCertificate(hosts[i]) }); len(valid) > 0 {
			positions = valid
		}
		first := map[string]*ir.HostFragment{} // the oldest claim by key type
		for _, i := range positions {
			if h := hosts[i]; first[h.KeyType] == nil || older(h.Origin, first[h.KeyType].Origin) {
				first[h.KeyType] = h
			}
		}
		if len(first) < 2 {
			continue
		}
		var certificates []string
		for _, h := range first {
			certificates = append(certificates, h.TLS.Certificates...)
		}
		slices.Sort(certificates)
		for _, i := range positions {
			if h := *hosts[i]; slices.Equal(h.TLS.Certificates, first[h.KeyType].TLS.Certificates) {
				tls := *h.TLS
				tls.Certificates = certificates
				h.TLS, h.KeyType = &tls, ""
				hosts[i] = &h
			}
		}
	}
}

// hasValidCertificate reports whether the host is the claim of an Ingress whose certificate is valid now, and names the host.
func hasValidCertificate(h *ir.HostFragment) bool {
	return h.Shared && h.TLS != nil && tlssecret.Covers(h.ValidNames, h.SNI)
}

// validCertificates replaces the invalid certificate of an Ingress's claim with a valid one that an Ingress lists for the same host,
// or else for its wildcard.
type validCertificates struct {
	// claims have a valid certificate. They are grouped by domain.
	claims map[string][]*ir.HostFragment
	// copies is keyed by a claim and its supplier. The listeners for TCP and HTTP/3 compare their hosts by pointer.
	copies map[[2]*ir.HostFragment]*ir.HostFragment
}

// newValidCertificates indexes the active hosts, and after them the implied claims that have yielded to another one.
func (l *Linker) newValidCertificates(active []*ir.HostFragment) *validCertificates {
	v := &validCertificates{claims: map[string][]*ir.HostFragment{}, copies: map[[2]*ir.HostFragment]*ir.HostFragment{}}
	implied := filter(sortedFragments(l, func(f *ir.Fragments) []*ir.HostFragment { return f.Hosts }), func(h *ir.HostFragment) bool { return h.Implied })
	for _, h := range slices.Concat(active, implied) {
		if hasValidCertificate(h) && !l.lacksGrantFor(h, h.SNI) {
			v.claims[h.Domain] = append(v.claims[h.Domain], h)
		}
	}
	return v
}

// supplier returns the claim whose certificate the listener presents for the winner of a name. A Host keeps its Secret.
func (v *validCertificates) supplier(winner *ir.HostFragment, lf *ir.ListenerFragment) *ir.HostFragment {
	if !winner.Shared || winner.TLS == nil || hasValidCertificate(winner) {
		return winner
	}
	_, parent, _ := strings.Cut(winner.Domain, ".")
	for _, listed := range []string{winner.Domain, "*." + parent} {
		selected := filter(v.claims[listed], func(h *ir.HostFragment) bool { return bindingSelects(lf.Hosts, h) })
		if len(selected) > 0 {
			return selected[oldest(selected, func(h *ir.HostFragment) *snapshot.Object { return h.Origin })]
		}
	}
	return winner
}

// apply returns the listener's hosts with the certificates of their suppliers. They keep all other settings.
func (v *validCertificates) apply(hosts []*ir.HostFragment, lf *ir.ListenerFragment) []*ir.HostFragment {
	return ir.Replace(hosts, func(h *ir.HostFragment) *ir.HostFragment {
		supplier := v.supplier(h, lf)
		if supplier == h {
			return h
		}
		key := [2]*ir.HostFragment{h, supplier}
		if v.copies[key] == nil {
			v.copies[key] = withCertificatesOf(h, supplier)
		}
		return v.copies[key]
	})
}

func withCertificatesOf(h, supplier *ir.HostFragment) *ir.HostFragment {
	out := *h
	out.TLS = new(*h.TLS)
	out.TLS.Certificates = supplier.TLS.Certificates
	out.KeyType = supplier.KeyType
	out.ValidNames = supplier.ValidNames
	return &out
}

// sharesHost reports whether the claims of two Ingresses to one name differ at most in their certificates. An Ingress can name only
// a Secret of its own namespace, so each namespace has its own.
func sharesHost(a, b *ir.HostFragment) bool {
	if a.TLS != nil && b.TLS != nil {
		a = withCertificatesOf(a, b)
	}
	return sameClaim(a, b)
}

// resolveImplied removes each implied claim whose name another host already serves. Only a wider default host gives up a name, and
// only if it restricts no client.
func (l *Linker) resolveImplied(hosts []*ir.HostFragment) []*ir.HostFragment {
	if !slices.ContainsFunc(hosts, func(h *ir.HostFragment) bool { return h.Implied }) {
		return hosts
	}
	index := indexHosts(hosts)
	precedes := func(other, h *ir.HostFragment) bool {
		switch {
		case other == h || other.Fallback || l.lacksGrantFor(other, h.SNI):
			return false
		case other.SNI == h.SNI && other.Implied:
			return older(other.Origin, h.Origin)
		case other.SNI == h.SNI:
			return !other.Synthesized
		}
		isDefault := other.SNI == "*" || other.Synthesized || other.Implied
		return !isDefault || other.Insecure != ir.InsecureRoute || other.Demanding || other.Closed != ""
	}
	return filter(hosts, func(h *ir.HostFragment) bool {
		return !h.Implied || !slices.ContainsFunc(index.Covering(h.SNI), func(other *ir.HostFragment) bool { return precedes(other, h) })
	})
}

// lacksGrantFor reports whether the name is a tenant's, and the claim is that of an Ingress in a namespace without a Tenant.
func (l *Linker) lacksGrantFor(h *ir.HostFragment, name string) bool {
	return h.Shared && l.unassigned(h.Origin) && l.reserved(name)
}

// keepTLSSettings gives the TLS settings of each added host to the claims of other Ingresses that replace its implied one.
func (l *Linker) keepTLSSettings(t *topology, hosts []*ir.HostFragment) []*ir.HostFragment {
	added := filter(hosts, func(h *ir.HostFragment) bool { return h.KeepsTLSSettings && h.TLS != nil })
	if len(added) == 0 {
		return hosts
	}
	isListed := func(h *ir.HostFragment) bool { return h.Shared && !h.Implied && h.TLS != nil && h.SNI != "*" }
	byName, listed := indexHosts(added), indexHosts(filter(hosts, isListed))
	for _, h := range added {
		// The settings must not reach the other names of a wildcard.
		suppliers := filter(listed.Covering(h.SNI), func(other *ir.HostFragment) bool { return !l.lacksGrantFor(other, h.SNI) })
		if supplier := narrowest(indexHosts(suppliers), h.SNI); supplier != nil && supplier.SNI != h.SNI {
			hosts = append(hosts, renamed(supplier, h.SNI))
		}
	}
	return ir.Replace(hosts, func(h *ir.HostFragment) *ir.HostFragment {
		if own := narrowest(byName, h.SNI); own != nil && isListed(h) {
			return t.withTLSSettings(h, own)
		}
		return h
	})
}

// withTLSSettings returns the listed claim with the TLS parameters of the added host, and the client certificate checks of both.
func (t *topology) withTLSSettings(listed, added *ir.HostFragment) *ir.HostFragment {
	out, tls := *listed, *listed.TLS
	tls.Params = added.TLS.Params
	out.TLS, out.Demanding = &tls, listed.Demanding || added.Demanding
	switch {
	case added.TLS.RequireClientCertificate:
		out.TLS = withClientCheck(&tls, added.TLS)
	case tls.Validation == "":
		tls.Validation, tls.AcceptUntrusted = added.TLS.Validation, added.TLS.AcceptUntrusted
	}
	if out.TLS == nil {
		out.Closed = fmt.Sprintf("%q is closed, because %s adds that host with another CA for client certificates", added.SNI, nameOf(added.Origin))
		t.diagnostics = append(t.diagnostics, listed.Origin.About(snapshot.Warning, codeTLSConflict, listed.At, out.Closed, "remove the name from tls, or use the same CA"))
	}
	return &out
}
