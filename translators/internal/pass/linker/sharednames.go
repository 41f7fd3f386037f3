package linker

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file adds and removes the names of routes on the listeners that a Gateway shares, and reports those that other objects take.

// updateSharedName replaces the virtual hosts of an exact name after one of its buckets has become empty or ceased to be.
func (l *Linker) updateSharedName(b *bucket) bool {
	t, name := &l.topology, b.pattern.value
	if t.sharing.hasPortDomain { // The name then also has domains with ports.
		return false
	}
	var configs []*sharedConfig
	for pattern := range hostname.Covering(name) {
		configs = append(configs, filter(t.sharing.configsOf[pattern], func(c *sharedConfig) bool {
			owner := c.ownerOf(name)
			return owner != nil && owner.host.Domain == pattern
		})...)
	}
	isNeeded := l.needsDomain(name)
	for _, c := range configs {
		var old *hostPlan
		if i := c.plan.position(name); i < len(c.plan.hosts) && c.plan.hosts[i].name() == name {
			old = c.plan.hosts[i]
			c.plan.remove(name)
		}
		if owner := c.ownerOf(name); isNeeded || owner.host.Domain == name {
			c.plan.insert(l.planSharedHost(t, owner, name, l.sharedHost(t, c, name)))
		}
		if old != nil {
			l.release(append(old.shared.sets(), old.set))
		}
	}
	if len(b.fragments) == 0 {
		l.routes.deleteBucket(b)
	}
	t.sharing.findHidden(name)
	return true
}

// needsDomain reports whether a section, one of its routes or a guard for a whole host has the name.
func (l *Linker) needsDomain(name string) bool {
	x := l.topology.sharing
	hasRoutes := func(s *ir.SectionFragment) bool { return len(l.routes.sectionRoutes(s.Name, name)) > 0 }
	return x.lasting[name] || slices.ContainsFunc(x.covering(name), hasRoutes)
}

// release undoes topology.keep for the sets, and drops those that are no longer used.
func (l *Linker) release(sets []*routeSet) {
	t := &l.topology
	for _, s := range sets {
		t.uses[s]--
		if t.uses[s] > 0 {
			continue
		}
		l.dropSet(s)
		name := s.host.SNI
		t.setsOfName[name] = slices.DeleteFunc(t.setsOfName[name], func(other *routeSet) bool { return other == s })
		if len(t.setsOfName[name]) == 0 {
			delete(t.setsOfName, name)
		}
	}
}

// finishSharing records the filter chains of a default listener, and the names that they keep from the sections.
func (p *httpPlan) finishSharing() {
	x := p.topology.sharing
	if !p.topology.shares(p.listener) || p.listener.UDP {
		return
	}
	own := &sharedListener{hosts: p.index, chains: map[string]*ir.FilterChain{}}
	for _, c := range p.out.Chains {
		isClearSide := p.listener.TLS && c.HTTP != nil && c.TLS == nil
		if !isClearSide {
			own.chains[cmp.Or(cmp.Or(c.Match.ServerNames...), "*")] = c
		}
	}
	x.listeners[p.listener.TLS] = own
	for _, name := range x.names.Covered("*") {
		x.findHidden(name)
	}
}

// findHidden records whether another object takes the requests for the name.
func (x *sharing) findHidden(name string) {
	for tls, listener := range x.listeners {
		var by ir.Origin
		chain := hostname.Lookup(listener.chains, name)
		switch {
		case chain != nil && chain.TCP != nil:
			by = chain.Origins[len(chain.Origins)-1]
		case chain != nil && x.configs[chain.HTTP.RouteConfig].ownerOf(name) != nil:
		default:
			if h := narrowest(listener.hosts, name); h != nil && h.Origin != nil {
				by = h.Origin.Ref
			}
		}
		if by != (ir.Origin{}) {
			x.hidden[sectionName{tls, name}] = by
		}
	}
}

// sharingProblems returns the diagnostics and refusals for the routes of sections on the default listeners.
func (l *Linker) sharingProblems() (diagnostics []snapshot.Diagnostic, refused []RouteRefusal) {
	x := l.topology.sharing
	if x == nil {
		return nil, nil
	}
	for _, p := range l.topology.plans {
		for _, h := range p.hosts {
			if h.shared != nil && h.shared.merged != nil {
				diagnostics = append(diagnostics, h.shared.merged.diagnostics...)
				refused = append(refused, h.shared.merged.refused...)
			}
		}
	}
	for at, by := range x.hidden {
		s := x.sections[at.tls].owner(at.hostname, at.tls)
		if s == nil || isClosed(s) { // A closed section has its own diagnostic.
			continue
		}
		for f := range l.routes.sectionRoutes(s.Name, at.hostname) {
			message := fmt.Sprintf("%s takes the requests for %q on port %d, so the route is not served there", by, at.hostname, s.Port)
			diagnostics = appendDiagnostic(diagnostics, f, snapshot.Warning, codeHiddenName, "spec.hostnames", message, codeHiddenName.Cure)
			refused = append(refused, RouteRefusal{Section: s, Object: f.Origin, Why: message, Shadowed: true})
		}
	}
	// A route can have several reasons on one section, and its status must not depend on the order of a map.
	slices.SortStableFunc(refused, func(a, b RouteRefusal) int { return cmp.Compare(a.Why, b.Why) })
	return diagnostics, refused
}
