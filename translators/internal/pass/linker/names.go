package linker

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file updates the topology in place when routes begin or cease to name an exact host. Each function returns false if the
// topology must be rebuilt. It may have made changes by then, which the rebuild accepts.

// sectionUse is a section's part of one route configuration.
type sectionUse struct {
	port    *sectionPlan
	section *ir.SectionFragment
	config  *configPlan
	// own is the virtual host for the section's hostname, which is the model for the others.
	own *hostPlan
}

// maxNameChanges is the number of changed names above which a rebuild is cheaper, because each change moves long lists.
const maxNameChanges = 64

// updateNames applies the buckets that have become empty or ceased to be.
func (l *Linker) updateNames(buckets []*bucket) bool {
	if len(buckets) > maxNameChanges {
		return false
	}
	for _, b := range buckets {
		isExact := !hostname.IsWildcard(b.pattern.value)
		switch {
		case isExact && b.pattern.kind == sectionKind && l.updateSectionName(b):
		case isExact && b.pattern.kind == ir.HostGlob && l.updateHostName(b):
		default:
			return false
		}
	}
	return true
}

// updateSectionName adds or removes the virtual host of a name. Its route set has the name's own bucket, so no other name shares it.
func (l *Linker) updateSectionName(b *bucket) bool {
	t, name := &l.topology, b.pattern.value
	if t.sharing != nil && t.sharing.byName[b.section] != nil {
		return l.updateSharedName(b)
	}
	uses := filter(t.sectionUses[b.section], func(u sectionUse) bool { return u.port.owner(name, u.section.ReadTLS) == u.section })
	if slices.ContainsFunc(uses, func(u sectionUse) bool { return u.section.Hostname == name }) {
		return false // the virtual host exists without routes too
	}
	if len(b.fragments) == 0 {
		for _, u := range uses {
			u.config.remove(name)
		}
		l.dropSectionName(b)
		return true
	}
	if len(uses) == 0 {
		return true
	}
	set := l.routes.sectionSet(b.section, name)
	t.sets = append(t.sets, set)
	for _, u := range uses {
		h := *u.own
		h.domains, h.set, h.built = []string{name}, set, nil
		u.config.insert(&h)
	}
	return true
}

func (l *Linker) dropSectionName(b *bucket) {
	for _, s := range slices.Clone(b.sets) {
		l.dropSet(s)
	}
	l.routes.deleteBucket(b)
}

// dropSet removes a set between rebuilds of the topology.
func (l *Linker) dropSet(s *routeSet) {
	l.routes.drop(s)
	for _, watched := range s.buckets {
		watched.unwatch(s)
	}
	delete(l.topology.uses, s)
	l.topology.sets = slices.DeleteFunc(l.topology.sets, func(other *routeSet) bool { return other == s })
}

// position returns where the virtual host of that name is or belongs. The plan must have been built, which sorts it.
func (p *configPlan) position(name string) int {
	i, _ := slices.BinarySearchFunc(p.hosts, name, func(h *hostPlan, name string) int { return strings.Compare(h.name(), name) })
	return i
}

func (p *configPlan) insert(h *hostPlan) {
	p.hosts, p.resized = slices.Insert(p.hosts, p.position(h.name()), h), true
}

func (p *configPlan) remove(name string) {
	i := p.position(name)
	p.hosts, p.resized = slices.Delete(p.hosts, i, i+1), true
}

// updateHostName adds a name's bucket to the route sets of the hosts that cover it, or removes it. Hosts with equal buckets share a
// set and a virtual host, so that must stay as it is.
func (l *Linker) updateHostName(b *bucket) bool {
	for sni := range hostname.Covering(b.pattern.value) {
		for _, s := range l.topology.setsOfName[sni] {
			hasSelector := s.host.Select != nil
			if hasSelector && !s.findsByName() {
				continue
			}
			canBeRegrouped := sni == b.pattern.value || l.topology.sharedSets[s]
			if !hasSelector && canBeRegrouped {
				return false
			}
			other := s.otherName(b)
			l.routes.follow(s, b)
			if !hasSelector && (other == nil || other.hasSetLike(s)) {
				return false
			}
		}
	}
	if len(b.fragments) == 0 {
		l.routes.deleteBucket(b)
	}
	return true
}

// otherName returns a bucket of the set for an exact name other than that of b, or nil. Only a wider or narrower wildcard can then
// have the same buckets.
func (s *routeSet) otherName(b *bucket) *bucket {
	for _, other := range s.buckets {
		isName := other.pattern.kind == ir.HostGlob && !hostname.IsWildcard(other.pattern.value)
		if isName && other != b && len(other.fragments) > 0 {
			return other
		}
	}
	return nil
}

// hasSetLike reports whether another set that watches the bucket may have the same buckets as s.
func (b *bucket) hasSetLike(s *routeSet) bool {
	return slices.ContainsFunc(b.sets, func(other *routeSet) bool {
		return other != s && other.host.Select == nil && len(other.buckets) == len(s.buckets)
	})
}

// follow makes a set watch a new bucket, or stop watching an empty one.
func (t *routeTable) follow(s *routeSet, b *bucket) {
	if s.host.Select == nil { // The key lists the buckets. The next rebuild finds the set through its host, and computes the key again.
		delete(t.sets, s.key)
		s.key = "outdated\x00" + s.host.SNI
		t.sets[s.key] = s
	}
	if len(b.fragments) == 0 {
		s.buckets = slices.DeleteFunc(s.buckets, func(other *bucket) bool { return other == b })
		b.unwatch(s)
		return
	}
	if slices.Contains(b.sets, s) { // The set is as new as the bucket.
		return
	}
	s.buckets, b.sets = append(s.buckets, b), append(b.sets, s)
	for f := range b.fragments {
		t.offer(s, f)
	}
}
