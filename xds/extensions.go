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
//  3. The filter with only its new entries, once the old ones have expired (retention.go).

// extensionUpdate is an unfinished change of an extension configuration.
type extensionUpdate struct {
	// from is the version that the client uses, and to the published one.
	from, to *ir.Resource
	// next is the version to send, and added are its entries that from lacks.
	next  *ir.Resource
	added []string
	// retired has the time at which each entry that only from has expires. It is zero while routes select the entry.
	retired map[string]time.Time
	// dropped is the number of retired entries that next lacks.
	dropped int
}

// newExtensionUpdate returns the update between two versions. previous may be nil.
func (s *Server) newExtensionUpdate(have, want *ir.Resource, previous *extensionUpdate) *extensionUpdate {
	u := &extensionUpdate{from: have, to: want, retired: map[string]time.Time{}}
	u.next, u.added = s.mergeExtension(have, want)
	if u.next == want {
		return u
	}
	var ends map[string]time.Time
	if previous != nil {
		ends = previous.retired // A further edit does not prolong them.
	}
	_, retired := s.merge(want, u.next)
	for _, entry := range retired {
		u.retired[entry] = ends[entry]
	}
	return u
}

// desired returns the resource that the client should hold unless it rejects it.
func (st *stream) desired(sub *subscription, name string) *ir.Resource {
	want := st.served(sub.typeURL, name)
	if sub.typeURL != ir.TypeExtension || st.server.merge == nil {
		return want
	}
	// Without any version, the listener is still warming and there is nothing to order.
	have := sub.applied(name)
	if want == nil || have == nil || have.Version == want.Version {
		delete(sub.updates, name)
		return want
	}
	u := sub.updates[name]
	if u == nil || u.from.Version != have.Version || u.to.Version != want.Version {
		u = st.server.newExtensionUpdate(have, want, u)
		sub.updates[name] = u
	}
	return u.next
}

// applied returns the version of a resource that the client is known to use, or nil.
func (s *subscription) applied(name string) *ir.Resource {
	if _, initial := s.initial[name]; initial || s.acked[name] != nil {
		return s.acked[name]
	}
	return s.sent[name] // accepted on an earlier stream
}

// recoverReportedExtensions supplies the content of the versions that a reconnecting client reports, if they are the last accepted
// ones. After a restart, the first compile can precede the reconnect. The next filter would then lack the entries that the
// client's routes still select.
func (st *stream) recoverReportedExtensions(sub *subscription) {
	for name, reported := range sub.sent {
		if held := st.lastAccepted(sub.typeURL, name); held != nil && held.Version == reported.Version {
			sub.sent[name] = held
		}
	}
}

// continueExtensionUpdates sends the next step of each unfinished update, if it is due.
func (st *stream) continueExtensionUpdates(now time.Time) error {
	sub := st.subs[ir.TypeExtension]
	if sub == nil || len(sub.updates) == 0 {
		return nil
	}
	for name := range sub.updates {
		sub.markDirty(name, false)
	}
	return st.send(sub, now)
}

// updatePendingEntries lists the filter entries that routes must wait for, because the client has not ACKed them.
func (st *stream) updatePendingEntries() {
	pending := map[string]struct{}{}
	if sub := st.subs[ir.TypeExtension]; sub != nil {
		for name := range sub.dirty {
			st.desired(sub, name) // records the update if the subscription is congested
		}
		for name, u := range sub.updates {
			if !sub.outstanding(name) {
				continue // the wait for the ACK has timed out
			}
			for _, entry := range u.added {
				pending[entry] = struct{}{}
			}
		}
	}
	if !maps.Equal(pending, st.pendingEntries) {
		st.pendingEntries = pending
		st.waitGeneration++
	}
}

// outstanding reports whether a resource is unsent, awaits its ACK, or was NACKed.
func (s *subscription) outstanding(name string) bool {
	_, unsent := s.dirty[name]
	_, unanswered := s.inFlight[name]
	_, rejected := s.rejected[name]
	return unsent || unanswered || rejected
}

// rejectsExtension reports whether the client has NACKed the current version of an extension configuration.
func (st *stream) rejectsExtension() bool {
	sub := st.subs[ir.TypeExtension]
	return sub != nil && len(sub.rejected) > 0
}
