package xds

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// target returns the resource that the client should hold under a name: the published one, the fallback for it, or nil.
func (st *stream) target(sub *subscription, name string) *ir.Resource {
	want := st.desired(sub, name)
	if f := sub.rejected[name]; f.fallback != nil && want != nil && f.version == want.Version {
		return f.fallback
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
		return st.adaptCached(typeURL, name, st.goal.find(typeURL, name))
	}
	st.server.mu.RLock()
	defer st.server.mu.RUnlock()
	return st.server.endpoints(name)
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

// send sends the dirty resources that differ from the client's. Unpublished resources are left to removeUnused, except that
// these are removed at once:
//   - Unknown names that the client has just subscribed to.
//   - Listeners, because one that takes over an address must arrive together with the removal of the old one.
//   - Resources subscribed by name that are known only from a reconnecting client's report. Extension configurations are not, because
//     Envoy would fail the requests of the listeners that still use them.
func (st *stream) send(sub *subscription, now time.Time) error {
	if st.goal == nil || len(sub.dirty) == 0 && (sub.responded || !sub.wildcard) {
		return nil
	}
	if !slices.Contains(dependencyTypes, sub.typeURL) && st.awaitsResubscription(sub, now) {
		st.wakeAt(st.resumeDeadline)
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
	var changed, replaced []*ir.Resource
	var removed, compared []string
	unknown := false
	for name := range sub.dirty {
		want, have := st.target(sub, name), sub.sent[name]
		_, forced := sub.forced[name]
		keepDirty := false
		switch {
		case want != nil:
			delete(sub.removals, name)
			if forced || have == nil || have.Version != want.Version {
				next := st.sendable(sub, want, have, now)
				if next == nil {
					continue
				}
				changed = append(changed, next)
				keepDirty = next != want
			} else if have.Value == nil && !slices.Contains(dependencyTypes, sub.typeURL) {
				sub.sent[name] = want // the content of the version that a reconnecting client reported
			}
			if !keepDirty {
				sub.clearRejection(st.desired(sub, name))
			}
		case st.endpointsPending(sub, name):
			if have == nil {
				break // nothing to send until the set is published
			}
			continue // the client keeps its version until the set is published or no cluster uses it
		case forced:
			unknown = true
			removed = append(removed, name)
		case have == nil:
		case sub.typeURL == ir.TypeListener, sub.onlyReported(have) && sub.typeURL != ir.TypeExtension:
			removed = append(removed, name)
		case sub.removals[name] == nil:
			sub.removals[name], st.nextRemoval = &pendingRemoval{}, time.Time{}
		}
		delete(sub.forced, name)
		if !keepDirty {
			delete(sub.dirty, name)
			compared = append(compared, name)
		}
	}
	if sub.typeURL == ir.TypeEndpoint && st.goal != st.server.newest() {
		// These endpoints may come from a publication that the stream will skip. The next one that it adopts may revert them
		// and so show no difference from st.goal. Keep the names dirty to compare them again.
		for _, name := range compared {
			sub.markDirty(name, false)
		}
	}
	sub.dirty, sub.forced = shrunk(sub.dirty), shrunk(sub.forced)
	slices.SortFunc(changed, byName)
	slices.Sort(removed)
	added := st.newClusters(sub, changed)
	sent := Sent{Type: sub.typeURL}
	for _, r := range changed {
		if have := sub.sent[r.Name]; have != nil && have.Version != r.Version || have == nil && sub.wildcard && sub.nonce != "" {
			sent.Changed++
			sent.Waited = max(sent.Waited, now.Sub(st.publishedAt(sub.typeURL, r.Name)))
		}
		if sub.sent[r.Name] == nil {
			sub.initial[r.Name] = struct{}{}
		} else if _, initial := sub.initial[r.Name]; !initial && sub.acked[r.Name] == nil && !slices.Contains(dependencyTypes, sub.typeURL) {
			sub.acked[r.Name] = sub.sent[r.Name] // accepted on an earlier stream
		}
		replaced = sub.versions(replaced, r.Name)
		sub.sent[r.Name] = r
	}
	for _, name := range removed {
		replaced = sub.versions(replaced, name)
		sub.drop(name)
	}
	needed := len(changed) > 0 || len(removed) > 0 && (st.wire.delta() || sub.wildcard || unknown) || sub.wildcard && !sub.responded
	if !needed {
		return nil
	}
	sub.responded = true
	if (sub.typeURL == ir.TypeSecret || sub.separately) && !(sub.wildcard && !st.wire.delta()) {
		// One resource per response, because Envoy's NACK does not name the invalid one.
		for len(changed) > 1 {
			if err := st.respond(sub, response{resources: changed[:1:1]}); err != nil {
				return err
			}
			changed = changed[1:]
		}
	}
	if err := st.respond(sub, response{resources: changed, removed: removed, replaced: replaced, newClusters: added}); err != nil {
		return err
	}
	if sent.Changed > 0 && st.server.onSent != nil {
		sent.Node, sent.Waited = st.node(), sent.Waited+time.Since(now)
		st.server.onSent(sent)
	}
	if sub.typeURL == ir.TypeCluster {
		return st.resendEndpoints(changed, now)
	}
	return nil
}

const (
	// endpointWindow is how many endpoint responses may be unanswered before further changes are coalesced until the next ACK.
	endpointWindow = 4
	// endpointWindowTimeout bounds that wait for a client that does not answer.
	endpointWindowTimeout = time.Second
)

// congested returns the time until which endpoint changes wait for an ACK. Endpoints that a cluster needs to warm never wait.
// Extension configurations wait too, because Envoy subscribes to each in a request of its own.
func (s *subscription) congested() time.Time {
	coalesced := s.typeURL == ir.TypeExtension || s.typeURL == ir.TypeEndpoint && len(s.forced) == 0
	if !coalesced || len(s.unanswered) < endpointWindow {
		return time.Time{}
	}
	return s.unanswered[len(s.unanswered)-endpointWindow].at.Add(endpointWindowTimeout)
}

// respond assigns a nonce and version to a response, records it as unanswered, and sends it.
func (st *stream) respond(sub *subscription, content response) error {
	changed, removed := content.resources, content.removed
	out := &reply{typeURL: sub.typeURL, nonce: st.nextNonce(), resources: changed, removed: removed}
	if sub.wildcard && !st.wire.delta() {
		// A state-of-the-world wildcard response removes every resource that it omits.
		out.resources = slices.SortedFunc(maps.Values(sub.sent), byName)
		out.version = digest(out.resources, nil)
	} else if len(changed) == 1 && len(removed) == 0 {
		out.version = changed[0].Version
	} else {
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
	err := st.wire.send(out)
	// Sending blocks while the client does not read, so the ACK timeout starts now.
	sub.unanswered[len(sub.unanswered)-1].at = st.server.timing.now()
	return err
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
		case st.endpointsToResend != nil:
			st.endpointsToResend[c.EndpointSet] = struct{}{}
		}
	}
	if sub == nil {
		return nil
	}
	return st.send(sub, now)
}

// handleAnswer records an ACK or NACK. It ignores a nonce that no response is waiting for.
func (st *stream) handleAnswer(sub *subscription, q *request, now time.Time) {
	responses := sub.takeAnswered(q.nonce, !st.wire.delta())
	if len(responses) == 0 {
		return
	}
	if sub.typeURL == ir.TypeCluster {
		st.coldStale = true
		for i := range responses {
			st.warmPoll.dropAnswered(&responses[i])
		}
	}
	if clusters, endpoints := st.subs[ir.TypeCluster], st.subs[ir.TypeEndpoint]; clusters != nil && endpoints != nil && len(clusters.unanswered) == 0 {
		endpoints.lastResponse = map[string]uint64{} // it matters only for warming clusters
	}
	r := responses[len(responses)-1]
	if q.nack {
		st.handleNACK(sub, r, q.errorText, now)
		responses = responses[:len(responses)-1]
	}
	for _, r := range responses {
		sub.ackedVersion, sub.ackedAt = r.version, now
		st.recordAccepted(sub, r.resources)
		st.server.counters.count(sub.typeURL, func(c *TypeCounters) { c.ACKs++ })
		if st.server.onACK != nil {
			st.server.onACK(ACK{Node: st.node(), Type: sub.typeURL, Version: r.version, Resources: len(r.resources), Took: now.Sub(r.at)})
		}
	}
}

func (st *stream) handleNACK(sub *subscription, r response, text string, now time.Time) {
	n := NACK{Node: st.node(), Type: sub.typeURL, Version: r.version, Text: text, At: now}
	suspects := suspectsOf(r.resources, text)
	for _, res := range suspects {
		n.Names = append(n.Names, res.Name)
		n.Origins = append(n.Origins, res.Origins...)
	}
	slices.SortFunc(n.Origins, ir.Origin.Compare)
	n.Origins = slices.Compact(n.Origins)
	if !sub.retrySeparately(r) {
		st.recordRejected(sub, r, suspects, &n)
	}
	st.server.counters.count(sub.typeURL, func(c *TypeCounters) { c.NACKs++ })
	st.server.log.Error("Envoy rejected a response", "node", n.Node, "type", shortType(n.Type), "names", strings.Join(n.Names, ","), "error", n.Text)
	if st.server.onNACK != nil {
		st.server.onNACK(n)
	}
}

// clearRejection drops the NACK of a resource whose version has changed since.
func (s *subscription) clearRejection(current *ir.Resource) {
	if current == nil {
		return
	}
	if f, ok := s.rejected[current.Name]; ok && f.version != current.Version {
		delete(s.rejected, current.Name)
	}
}

// onlyReported reports whether a resource is subscribed by name and known only from a reconnecting client's report.
func (s *subscription) onlyReported(have *ir.Resource) bool { return have.Value == nil && !s.wildcard }

// activeNACKs lists the NACKs that still apply, without duplicates.
func (s *subscription) activeNACKs() []NACK {
	var all []NACK
	for _, name := range slices.Sorted(maps.Keys(s.rejected)) {
		n := s.rejected[name].nack
		if !slices.ContainsFunc(all, func(m NACK) bool { return sameNACK(m, n) }) {
			all = append(all, n)
		}
	}
	return all
}

// updateStatus copies the stream's state to nodeStatus, and calls OnStatus if the NACKs or omitted features may have changed.
func (st *stream) updateStatus() {
	types := make([]TypeStatus, 0, len(st.subs))
	lacksChanged := false
	for _, t := range st.types() {
		sub := st.subs[t]
		lacksChanged = lacksChanged || sub.adapted != nil && sub.lacking == nil
		types = append(types, TypeStatus{
			Type: t, SentVersion: sub.sentVersion, Sent: len(sub.sent), SentAt: sub.sentAt,
			AckedVersion: sub.ackedVersion, AckedAt: sub.ackedAt, Unanswered: len(sub.unanswered), Refused: sub.activeNACKs(), Lacks: sub.lacks(),
		})
	}
	st.mu.Lock()
	nacksChanged := !slices.EqualFunc(nacksOf(st.nodeStatus.Types), nacksOf(types), sameNACK)
	st.nodeStatus.Types, st.nodeStatus.Publication = types, st.answeredSeq
	st.mu.Unlock()
	changed := lacksChanged || nacksChanged
	if changed && st.server.onStatus != nil {
		st.server.onStatus()
	}
}

func nacksOf(types []TypeStatus) (all []NACK) {
	for _, t := range types {
		all = append(all, t.Refused...)
	}
	return all
}

func sameNACK(a, b NACK) bool {
	return a.At.Equal(b.At) && a.Version == b.Version && a.Text == b.Text
}

func (st *stream) status() NodeStatus {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.nodeStatus
}
