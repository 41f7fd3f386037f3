package linker

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file keeps the wildcards of namespaces without a Tenant off the hosts that tenants own or share.

// unassigned reports whether tenants are isolated and the object belongs neither to one of them nor to the platform.
func (l *Linker) unassigned(o *snapshot.Object) bool {
	return o != nil && l.grants.Enforced() && l.grants.Owner(o.Namespace) == tenancy.Owner{}
}

// reserved reports whether tenants are isolated and own or share every name of the host pattern.
func (l *Linker) reserved(pattern string) bool {
	if !l.grants.Enforced() {
		return false
	}
	_, reserved := l.grants.Host(pattern)
	return reserved
}

// unassignedHost is like unassigned. Synthesized hosts are the platform's.
func (l *Linker) unassignedHost(h *ir.HostFragment) bool {
	return !h.Synthesized && l.unassigned(h.Origin)
}

// reservedHosts returns a host for each reserved name that an unassigned host of the listener would otherwise receive. resolved are
// the listener's hosts. Those in tlsOnly are for names whose own host has no TLS and uses the certificate of a wider one.
func (l *Linker) reservedHosts(t *topology, lf *ir.ListenerFragment, hosts, resolved []*ir.HostFragment) (all, tlsOnly []*ir.HostFragment) {
	wildcards := filter(resolved, func(h *ir.HostFragment) bool { return l.unassignedHost(h) && strings.Contains(h.SNI, "*") })
	if len(wildcards) == 0 {
		return nil, nil
	}
	candidates := filter(hosts, func(h *ir.HostFragment) bool {
		guardsPort := t.hasGuards(h) && t.portSelects(lf, h)
		return !l.unassignedHost(h) && (guardsPort || bindingSelects(lf.Hosts, h))
	})
	trusted, tlsTrusted := indexHosts(candidates), indexHosts(filter(candidates, func(h *ir.HostFragment) bool { return h.TLS != nil }))
	tlsWildcards := indexHosts(filter(wildcards, func(h *ir.HostFragment) bool {
		return !t.borrowsTLS(h) || slices.ContainsFunc(tlsTrusted.Covering(h.SNI), func(evicted *ir.HostFragment) bool { return evicted.Domain == h.Domain })
	}))
	allWildcards, served := indexHosts(wildcards), map[string]bool{}
	for _, h := range resolved {
		served[h.Domain] = true
	}
	for _, name := range l.grants.Reserved {
		owner, rivals := ownerAndRivals(trusted, allWildcards, name)
		if owner != nil && owner.IngressRulesOnly && slices.ContainsFunc(rivals, isHostResource) {
			owner = nil // it serves no name that a Host covers
		}
		if len(rivals) > 0 && !served[name] {
			fallback := &ir.HostFragment{Insecure: ir.InsecureRoute}
			if slices.ContainsFunc(rivals, func(h *ir.HostFragment) bool { return h.Restricts() || t.targeted.guarded(h) }) {
				// The name must not lose guards that its tenant may rely on.
				fallback.Closed = "only a namespace without a Tenant has a Host for the name"
			}
			all = append(all, renamed(cmp.Or(owner, fallback), name))
		}
		if owner != nil && t.borrowsTLS(owner) {
			if wider, rivals := ownerAndRivals(tlsTrusted, tlsWildcards, name); wider != nil && len(rivals) > 0 {
				tlsOnly = append(tlsOnly, renamed(wider, name))
			}
		}
	}
	return all, tlsOnly
}

// narrowest returns the host that takes precedence among those that cover the name, or nil.
func narrowest(hosts hostIndex, name string) (owner *ir.HostFragment) {
	for _, h := range hosts.Covering(name) {
		if owner == nil || takesPrecedence(h, owner) {
			owner = h
		}
	}
	return owner
}

// takesPrecedence reports whether h has a narrower name than other, or has the same name and is older.
func takesPrecedence(h, other *ir.HostFragment) bool {
	if h.SNI == other.SNI {
		return older(h.Origin, other.Origin)
	}
	return hostname.Covers(other.SNI, h.SNI)
}

// ownerAndRivals returns the narrowest trusted host that covers the name, or nil, and the wildcards that would take precedence over it.
func ownerAndRivals(trusted, wildcards hostIndex, name string) (owner *ir.HostFragment, rivals []*ir.HostFragment) {
	owner = narrowest(trusted, name)
	return owner, filter(wildcards.Overlapping(name), func(h *ir.HostFragment) bool { return owner == nil || displaces(h.SNI, owner.SNI) })
}

func filter[T any](list []T, keep func(T) bool) (out []T) {
	for _, item := range list {
		if keep(item) {
			out = append(out, item)
		}
	}
	return out
}

func renamed(h *ir.HostFragment, name string) *ir.HostFragment {
	out := *h
	out.Domain, out.SNI = name, name
	return &out
}

// displaces reports whether a wildcard can take precedence over a pattern for the names that both match.
func displaces(wildcard, pattern string) bool {
	return wildcard == pattern || !hostname.Covers(wildcard, pattern)
}

// rejectUnassigned removes the sections of unassigned namespaces that would receive a reserved name in place of another section.
func (p *sectionPlan) rejectUnassigned(sections []*ir.SectionFragment) []*ir.SectionFragment {
	l := p.linker
	if !slices.ContainsFunc(sections, func(s *ir.SectionFragment) bool { return l.unassigned(s.Origin) }) {
		return sections
	}
	trusted := &sectionPlan{named: map[sectionName]*ir.SectionFragment{}}
	for _, s := range sections {
		if !l.unassigned(s.Origin) {
			trusted.named[sectionName{s.ReadTLS, s.Hostname}] = s
		}
	}
	return slices.DeleteFunc(slices.Clone(sections), func(s *ir.SectionFragment) bool {
		if !l.unassigned(s.Origin) {
			return false
		}
		for _, name := range l.grants.ReservedOverlapping(s.Hostname) {
			if owner := trusted.owner(name, s.ReadTLS); owner != nil && owner.Hostname != name && displaces(s.Hostname, owner.Hostname) {
				reason := fmt.Sprintf("%s serves the tenant host %q on port %d, and this namespace has no Tenant", nameOf(owner.Origin), name, s.Port)
				p.topology.rejectSection(s, reason, helpOtherPort)
				return true
			}
		}
		return false
	})
}

func isForbidden(s *ir.SectionFragment) bool { return s.Origin.ForbiddenHosts[s.Hostname] }

// forbiddenSections returns the sections of unassigned namespaces that have a tenant's host. Those of other tenants do not count,
// because a tenant must not be able to close another's host.
func (l *Linker) forbiddenSections() []*ir.SectionFragment {
	if !l.grants.Enforced() {
		return nil
	}
	rejected := sortedFragments(l, func(f *ir.Fragments) []*ir.SectionFragment { return f.RejectedSections })
	return filter(rejected, func(s *ir.SectionFragment) bool { return l.unassigned(s.Origin) && isForbidden(s) })
}

// keepNames closes the hostnames of forbidden sections where the wildcard of an unassigned namespace would serve them without
// their guards. A section of the tenant or the platform takes precedence.
func (p *sectionPlan) keepNames(forbidden []*ir.SectionFragment) {
	for _, s := range forbidden {
		isOnPort := s.Port == p.out.Port && s.Service == p.out.Service && !p.out.UDP && slices.Contains(s.Addresses, p.out.Address)
		next := p.owner(s.Hostname, s.ReadTLS)
		if !isOnPort || next == nil || next.Hostname == s.Hostname || !p.linker.unassigned(next.Origin) {
			continue
		}
		if isPlainTCP := !next.ReadTLS && next.HTTP == nil; isPlainTCP {
			continue
		}
		kept := *s
		kept.Closed = "its hostname belongs to a tenant"
		p.sections, p.named[sectionName{s.ReadTLS, s.Hostname}] = append(p.sections, &kept), &kept
	}
}
