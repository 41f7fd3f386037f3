package xds

import (
	"maps"
	"time"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// Routes enable ECDS filters by name and select entries in them, but Envoy cannot update a filter and its routes together.
// An update therefore has up to three steps, each after the ACK of the one before:
//
//  1. The filter with both its old and its new entries.
//  2. The routes.
//  3. The filter with only its new entries.

// mergedExtension is an extension configuration that keeps its old entries for outdated routes.
type mergedExtension struct {
	// published is the version that was merged into resource.
	published string
	resource  *ir.Resource
}

// desired returns the resource that the client should hold unless it rejects it.
func (st *stream) desired(sub *subscription, name string) *ir.Resource {
	want := st.served(sub.typeURL, name)
	if sub.typeURL != ir.TypeExtension || st.server.merge == nil {
		return want
	}
	have := sub.applied(name)
	if want == nil || have == nil || have.Value == nil || have.Version == want.Version || !st.outdatedRoutesUse(name) {
		delete(sub.merged, name)
		return want
	}
	m, cached := sub.merged[name]
	if !cached || m.published != want.Version {
		m = mergedExtension{want.Version, st.server.merge(have, want)}
		sub.merged[name] = m
	}
	return m.resource
}

// applied returns the version of a resource that the client is known to use, or nil.
func (s *subscription) applied(name string) *ir.Resource {
	if _, initial := s.initial[name]; initial || s.acked[name] != nil {
		return s.acked[name]
	}
	return s.sent[name] // accepted on an earlier stream
}

// outdatedRoutesUse reports whether the client may use an outdated route configuration that refers to the name.
func (st *stream) outdatedRoutesUse(name string) bool {
	routes := st.subs[ir.TypeRouteConfig]
	if routes == nil {
		return false
	}
	held, names := outdated{}, map[string]struct{}{name: {}}
	st.collectOutdated(held, routes)
	for r, state := range held {
		if !state.expiring && (r.Value == nil || refersToAny(r.Value, names)) {
			return true
		}
	}
	return false
}

// pruneExtensions sends the published version of each merged extension configuration whose old entries are no longer used.
func (st *stream) pruneExtensions(now time.Time) error {
	sub := st.subs[ir.TypeExtension]
	if sub == nil || len(sub.merged) == 0 {
		return nil
	}
	for name := range sub.merged {
		sub.touch(name, false)
	}
	return st.send(sub, now)
}

// updatePendingExtensions lists the extension configurations that routes must wait for: unsent, unanswered or NACKed.
func (st *stream) updatePendingExtensions() {
	sub := st.subs[ir.TypeExtension]
	if sub == nil {
		return
	}
	pending := maps.Clone(sub.dirty)
	for name := range sub.flying {
		pending[name] = struct{}{}
	}
	for name := range sub.refused {
		pending[name] = struct{}{}
	}
	if !maps.Equal(pending, st.pendingExtensions) {
		st.pendingExtensions = pending
		st.warmth++
	}
}

// rejectsExtension reports whether the client has NACKed the current version of an extension configuration.
func (st *stream) rejectsExtension() bool {
	sub := st.subs[ir.TypeExtension]
	return sub != nil && len(sub.refused) > 0
}
