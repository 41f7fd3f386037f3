package xds

import (
	"maps"
	"slices"
	"time"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file decides which resources a stream sends, and when. Start at send.

// target returns the resource that the client should hold under a name: the published one, the fallback for it, or nil.
func (st *stream) target(sub *subscription, name string) *ir.Resource {
	want := st.desired(sub, name)
	rejected := sub.rejected[name]
	stillRejected := want != nil && want.Version == rejected.version
	if stillRejected && rejected.fallback != nil {
		return rejected.fallback
	}
	return want
}

// served returns the published resource, adapted to the client, or nil. Endpoint sets come from the server, not from
// st.goal, so they are always the newest.
func (st *stream) served(typeURL, name string) *ir.Resource {
	if st.goal == nil {
		return nil
	}
	if typeURL != ir.TypeEndpoint {
		return st.adaptCached(typeURL, name, ir.Find(st.published(typeURL), name))
	}
	st.server.mu.RLock()
	set := st.server.endpoints(name)
	st.server.mu.RUnlock()
	return st.adaptCached(typeURL, name, set)
}

// publishedAt returns an upper bound for the time at which the current version of a resource was published.
func (st *stream) publishedAt(typeURL, name string) time.Time {
	if typeURL == ir.TypeEndpoint {
		st.server.mu.RLock()
		defer st.server.mu.RUnlock()
		if m, ok := st.server.overrides[name]; ok {
			return m.at
		}
	}
	return st.goal.at
}

// endpointsPending reports whether a published cluster uses the endpoint set. If such a set does not exist yet, it is not
// reported as missing, so that Envoy keeps warming the cluster and routes to it keep waiting.
func (st *stream) endpointsPending(sub *subscription, name string) bool {
	if sub.typeURL != ir.TypeEndpoint {
		return false
	}
	st.server.mu.RLock()
	defer st.server.mu.RUnlock()
	return st.server.endpointSetRefs[name] > 0
}

// send sends the dirty resources that differ from the client's. Those that must wait stay dirty for a later call.
func (st *stream) send(sub *subscription, now time.Time) error {
	hasWork := len(sub.dirty) > 0 || sub.awaitsFirstResponse()
	if st.goal == nil || !hasWork {
		return nil
	}
	// A reconnecting Envoy may ask for routes before clusters. A route that arrived before its new cluster would fail its requests.
	if !sub.isDependency() && st.awaitsResubscription(sub, now) {
		st.wakeAt(st.resumeDeadline)
		return nil
	}
	if st.managers.delays(sub.typeURL) {
		return nil
	}
	if until := sub.congested(); now.Before(until) {
		st.wakeAt(until)
		return nil
	}
	switch sub.typeURL {
	case ir.TypeRouteConfig:
		st.updatePendingEntries()
	case ir.TypeExtension:
		st.expireEntries(sub, now)
	}

	changes := st.collectChanges(sub, now)
	// newClusters and measureChanges read the client's old state, which recordSent overwrites.
	content := response{resources: changes.updated, removed: changes.removed, newClusters: st.newClusters(sub, changes.updated)}
	sent := st.measureChanges(sub, changes.updated, now)
	content.replaced = sub.recordSent(changes)
	if !st.needsResponse(sub, changes) {
		return nil
	}

	sub.responded = true
	for st.sendsSeparately(sub) && len(content.resources) > 1 {
		if err := st.respond(sub, response{resources: content.resources[:1:1]}); err != nil {
			return err
		}
		content.resources = content.resources[1:]
	}
	if err := st.respond(sub, content); err != nil {
		return err
	}
	if sent.Changed > 0 && st.server.onSent != nil {
		sent.Node = st.node()
		sent.Waited += time.Since(now)
		st.server.onSent(sent)
	}
	if sub.typeURL == ir.TypeCluster {
		return st.resendEndpoints(content.resources, now)
	}
	return nil
}

// isDependency reports whether the subscription is for clusters, endpoints or secrets, which precede routes and listeners.
func (s *subscription) isDependency() bool { return slices.Contains(dependencyTypes, s.typeURL) }

// awaitsFirstResponse reports whether a new wildcard subscription is unanswered. A starting Envoy waits for its list of listeners,
// even if that is empty.
func (s *subscription) awaitsFirstResponse() bool { return s.wildcard && !s.responded }

// resourceChanges are the differences that one call of send delivers.
type resourceChanges struct {
	updated []*ir.Resource
	removed []string
	// hasUnknownName means that removed has a name that the client has just asked for, and that is not published.
	hasUnknownName bool
}

// collectChanges compares the dirty names with the client's state. The result is sorted by name.
func (st *stream) collectChanges(sub *subscription, now time.Time) resourceChanges {
	var changes resourceChanges
	var settled []string
	for name := range sub.dirty {
		var done bool
		if want := st.target(sub, name); want != nil {
			done = st.collectPublished(&changes, sub, name, want, now)
		} else {
			done = st.collectUnpublished(&changes, sub, name)
		}
		if done {
			delete(sub.forced, name)
			delete(sub.dirty, name)
			settled = append(settled, name)
		}
	}
	if sub.typeURL == ir.TypeEndpoint && st.goal != st.server.newest() {
		// These endpoints may come from a publication that the stream will skip. The next one that it adopts may revert them
		// and so show no difference from st.goal. Keep the names dirty to compare them again.
		for _, name := range settled {
			sub.markDirty(name, false)
		}
	}
	sub.dirty, sub.forced = shrunk(sub.dirty), shrunk(sub.forced)
	slices.SortFunc(changes.updated, byName)
	slices.Sort(changes.removed)
	return changes
}

// collectPublished adds as much of want as can be sent now. It reports whether the client will then hold want.
func (st *stream) collectPublished(changes *resourceChanges, sub *subscription, name string, want *ir.Resource, now time.Time) (done bool) {
	delete(sub.removals, name) // It may have been deleted and published again.
	have := sub.sent[name]
	_, forced := sub.forced[name]
	upToDate := have != nil && have.Version == want.Version
	switch {
	case forced || !upToDate:
		next := st.sendable(sub, want, have, now)
		if next == nil {
			return false
		}
		changes.updated = append(changes.updated, next)
		if next != want {
			// For example, a new guard on /admin is sent now, while the route for /shop waits for its cluster to warm.
			delete(sub.forced, name)
			return false
		}
	case have.Value == nil && !sub.isDependency():
		// A reconnecting client reported only the version. The content shows which clusters and secrets it still uses.
		sub.sent[name] = want
	}
	sub.clearRejection(st.desired(sub, name))
	return true
}

// collectUnpublished handles a name without a published resource. It returns false if the name must be compared again.
func (st *stream) collectUnpublished(changes *resourceChanges, sub *subscription, name string) (done bool) {
	have := sub.sent[name]
	_, forced := sub.forced[name]
	switch {
	case st.endpointsPending(sub, name):
		// There is nothing to send. A client that has a version keeps it until the set is published or no cluster uses it.
		return have == nil
	case forced:
		// The client has just subscribed to the name, and would wait for it.
		changes.hasUnknownName = true
		changes.removed = append(changes.removed, name)
	case have == nil:
		// The client has nothing to remove.
	case sub.removesAtOnce(have):
		changes.removed = append(changes.removed, name)
	case sub.removals[name] == nil:
		// The client's old route for /shop may still use this cluster, so the removal is left to removeUnused.
		sub.removals[name] = &pendingRemoval{}
		st.removalWait = nil
	default:
		// The name was published and deleted again before anything was sent. While it was dirty, it counted as used.
		st.removalWait = nil
	}
	return true
}

// removesAtOnce reports whether an unpublished resource is removed without waiting until the client no longer uses it.
func (s *subscription) removesAtOnce(have *ir.Resource) bool {
	switch s.typeURL {
	case ir.TypeListener:
		// A listener that takes over port 8080 must arrive together with the removal of the old listener on that port.
		return true
	case ir.TypeExtension:
		// Envoy would fail the requests of the listeners that still use the extension configuration.
		return false
	}
	return s.onlyReported(have)
}

// measureChanges counts the resources that are sent because the configuration changed, and finds the longest wait among them.
// The resources that answer a new subscription do not count, because they may have been published hours ago.
func (st *stream) measureChanges(sub *subscription, updated []*ir.Resource, now time.Time) Sent {
	sent := Sent{Type: sub.typeURL}
	hasInitialList := sub.wildcard && sub.nonce != ""
	for _, r := range updated {
		have := sub.sent[r.Name]
		isEdited := have != nil && have.Version != r.Version
		isAdded := have == nil && hasInitialList
		if isEdited || isAdded {
			sent.Changed++
			sent.Waited = max(sent.Waited, now.Sub(st.publishedAt(sub.typeURL, r.Name)))
		}
	}
	return sent
}

// recordSent applies the changes to s.sent. It returns the versions that the client uses until it has applied them too.
func (s *subscription) recordSent(changes resourceChanges) (replaced []*ir.Resource) {
	for _, r := range changes.updated {
		switch have := s.sent[r.Name]; {
		case have == nil:
			s.initial[r.Name] = struct{}{}
		case s.acceptedOnEarlierStream(r.Name):
			s.acked[r.Name] = have // The client keeps this version if it NACKs r.
		}
		replaced = s.versions(replaced, r.Name)
		s.sent[r.Name] = r
	}
	for _, name := range changes.removed {
		replaced = s.versions(replaced, name)
		s.drop(name)
	}
	return replaced
}

// acceptedOnEarlierStream reports whether the client holds a route, listener or other dependent resource from before it reconnected.
func (s *subscription) acceptedOnEarlierStream(name string) bool {
	_, neverAccepted := s.initial[name]
	return !neverAccepted && s.acked[name] == nil && !s.isDependency()
}

// needsResponse reports whether a response would have any effect on the client.
func (st *stream) needsResponse(sub *subscription, changes resourceChanges) bool {
	if len(changes.updated) > 0 || changes.hasUnknownName || sub.awaitsFirstResponse() {
		return true
	}
	return st.canRemove(sub) && len(changes.removed) > 0
}

// canRemove is false for the resources that a state-of-the-world client subscribes to by name, such as route configurations.
func (st *stream) canRemove(sub *subscription) bool { return st.wire.delta() || sub.wildcard }

// sendsFullState reports whether each response must list all resources. A state-of-the-world wildcard response removes every
// resource that it omits.
func (st *stream) sendsFullState(sub *subscription) bool { return sub.wildcard && !st.wire.delta() }

// sendsSeparately reports whether each resource gets its own response. Envoy's NACK does not name an invalid secret, so a broken
// certificate for a.test would otherwise count against that of b.test too.
func (st *stream) sendsSeparately(sub *subscription) bool {
	if st.sendsFullState(sub) {
		return false
	}
	return sub.typeURL == ir.TypeSecret || sub.separately
}

const (
	// endpointWindow is how many endpoint responses may be unanswered before further changes are coalesced until the next ACK.
	endpointWindow = 4
	// endpointWindowTimeout bounds that wait for a client that does not answer.
	endpointWindowTimeout = time.Second
)

// congested returns the time until which changes wait for an ACK, or the zero time.
func (s *subscription) congested() time.Time {
	if !s.coalescesChanges() || len(s.unanswered) < endpointWindow {
		return time.Time{}
	}
	return s.unanswered[len(s.unanswered)-endpointWindow].at.Add(endpointWindowTimeout)
}

// coalescesChanges reports whether changes come in bursts and can wait for a slow client.
func (s *subscription) coalescesChanges() bool {
	switch s.typeURL {
	case ir.TypeExtension:
		return true // Envoy subscribes to each in a request of its own.
	case ir.TypeEndpoint:
		return len(s.forced) == 0 // Endpoints that a cluster needs to warm never wait.
	}
	return false
}

// respond assigns a nonce and version to a response, records it as unanswered, and sends it.
func (st *stream) respond(sub *subscription, content response) error {
	changed, removed := content.resources, content.removed
	out := &reply{typeURL: sub.typeURL, nonce: st.nextNonce(), resources: changed, removed: removed}
	switch {
	case st.sendsFullState(sub):
		out.resources = slices.SortedFunc(maps.Values(sub.sent), byName)
		out.version = digest(out.resources, nil)
	case len(changed) == 1 && len(removed) == 0:
		out.version = changed[0].Version
	default:
		out.version = digest(changed, removed)
	}
	now := st.server.timing.now()
	if len(sub.unanswered) >= maxUnanswered {
		sub.clearInFlight(sub.unanswered[0])
		sub.unanswered = slices.Delete(sub.unanswered, 0, 1)
	}
	content.number, content.nonce, content.version, content.at = st.nonces, out.nonce, out.version, now
	sub.unanswered = append(sub.unanswered, content)
	sub.nonce, sub.sentVersion, sub.sentAt = out.nonce, out.version, now
	switch sub.typeURL {
	case ir.TypeEndpoint:
		for _, r := range changed {
			sub.lastResponse[r.Name] = st.nonces
		}
		st.coldStale = true
	case ir.TypeCluster:
		st.coldStale = true
	case ir.TypeSecret:
	default:
		// sendable holds back the next version of these resources until the client has answered.
		for _, r := range changed {
			sub.inFlight[r.Name] = st.nonces
		}
	}
	st.server.counters.count(sub.typeURL, func(c *TypeCounters) {
		c.Responses++
		c.Resources += uint64(len(out.resources))
		c.Removed += uint64(len(removed))
		for _, r := range out.resources {
			c.Bytes += uint64(len(r.Value))
		}
	})
	err := st.transmit(out)
	// Sending blocks while the client does not read, so the ACK timeout starts now.
	sub.unanswered[len(sub.unanswered)-1].at = st.server.timing.now()
	return err
}

// transmit writes a response to the wire. Listeners are split only here, so all other state has them whole.
func (st *stream) transmit(r *reply) error {
	if r.typeURL == ir.TypeListener && st.managers != nil {
		return st.managers.sendListeners(r)
	}
	return st.wire.send(r)
}

// resendEndpoints sends the endpoints of changed clusters directly after them. Envoy needs a later EDS response to warm a
// changed cluster, but does not request one.
func (st *stream) resendEndpoints(clusters []*ir.Resource, now time.Time) error {
	sub := st.subs[ir.TypeEndpoint]
	for _, c := range clusters {
		switch {
		case c.EndpointSet == "":
		case sub != nil:
			sub.markDirty(c.EndpointSet, true)
		case st.endpointsToResend != nil: // The client has yet to subscribe to endpoints.
			st.endpointsToResend[c.EndpointSet] = struct{}{}
		}
	}
	if sub == nil {
		return nil
	}
	return st.send(sub, now)
}

// onlyReported reports whether a resource is subscribed by name and known only from a reconnecting client's report.
func (s *subscription) onlyReported(have *ir.Resource) bool { return have.Value == nil && !s.wildcard }
