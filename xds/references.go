package xds

import (
	"slices"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// outdated holds the resource versions that a client may still use although they are no longer published. A publication
// contains everything that it refers to, so only these can refer to a removed resource.
type outdated map[*ir.Resource]outdatedState

type outdatedState struct {
	// expiring is set during the resource's own grace period, and nacked if the client rejected its replacement.
	expiring, nacked bool
}

// referenceOrder returns the subscriptions in an order in which a resource refers only to later types.
func (st *stream) referenceOrder() (subs []*subscription) {
	for _, t := range slices.Concat([]string{ir.TypeListener, ir.TypeRouteConfig, ir.TypeExtension}, st.otherTypes, dependencyTypes) {
		if sub := st.subs[t]; sub != nil {
			subs = append(subs, sub)
		}
	}
	return subs
}

// versions appends the versions of a resource that the client may hold.
func (s *subscription) versions(list []*ir.Resource, name string) []*ir.Resource {
	sent, acked := s.sent[name], s.acked[name]
	if sent != nil {
		list = append(list, sent)
	}
	if acked != nil && acked != sent {
		list = append(list, acked)
	}
	return list
}

// collectOutdated adds the versions that are being replaced, and those that await removal.
func (st *stream) collectOutdated(held outdated, sub *subscription) {
	if sub.refersToNothing() {
		return
	}
	list := sub.replacedVersions()
	for name := range sub.removals {
		list = sub.versions(list, name)
	}
	st.addUnpublished(held, sub, list)
}

func (s *subscription) refersToNothing() bool {
	return s.typeURL == ir.TypeEndpoint || s.typeURL == ir.TypeSecret
}

// replacedVersions returns the versions whose replacement is unsent, unanswered or NACKed.
func (s *subscription) replacedVersions() (list []*ir.Resource) {
	for name := range s.dirty {
		list = s.versions(list, name)
	}
	for name := range s.rejected {
		list = s.versions(list, name)
	}
	for name := range s.updates {
		list = s.versions(list, name)
	}
	for i := range s.unanswered {
		if r := &s.unanswered[i]; !r.overdue {
			list = append(list, r.replaced...)
		}
	}
	return list
}

// addUnpublished adds the versions in list that differ from the published ones.
func (st *stream) addUnpublished(held outdated, sub *subscription, list []*ir.Resource) {
	for _, r := range list {
		if published := st.served(sub.typeURL, r.Name); published == nil || published.Version != r.Version {
			d := sub.removals[r.Name]
			_, nacked := sub.rejected[r.Name]
			held[r] = outdatedState{expiring: d != nil && !d.due.IsZero(), nacked: nacked}
		}
	}
}

// routeTables returns the route configurations.
func (held outdated) routeTables() (tables []*ir.Resource) {
	for r := range held {
		if r.Type == ir.TypeRouteConfig {
			tables = append(tables, r)
		}
	}
	return tables
}

// findReferrers records which held resources refer to each of the removals.
func (held outdated) findReferrers(removals map[string]*pendingRemoval) {
	if len(removals) == 0 {
		return
	}
	var unknown *ir.Resource
	for r, state := range held {
		if r.Value == nil {
			if unknown == nil || !state.expiring {
				unknown = r
			}
			continue
		}
		record := func(name []byte) bool {
			if d := removals[string(name)]; d != nil && !slices.Contains(d.referrers, r) {
				d.referrers = append(d.referrers, r)
			}
			return false
		}
		record([]byte(r.EndpointSet))
		refers(r.Value, record)
	}
	if unknown != nil { // a reconnecting client reported only its name and version, so it may refer to anything
		for _, d := range removals {
			d.referrers = append(d.referrers, unknown)
		}
	}
}

// inUse reports whether the client holds a resource that refers to d. An expiring referrer does not delay the start of d's
// grace period, which ends later than its own.
func (held outdated) inUse(d *pendingRemoval) bool {
	for ; len(d.referrers) > 0; d.referrers = d.referrers[1:] {
		state, holds := held[d.referrers[0]]
		expiresFirst := state.expiring && d.due.IsZero()
		// After a NACK no ACK will come, so the route table counts only if a search finds the name in it.
		needsSearch := state.nacked && !d.searched
		if holds && !expiresFirst && !needsSearch {
			return true
		}
	}
	d.referrers = nil
	return false
}
