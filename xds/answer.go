package xds

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file handles the client's ACKs and NACKs, and reports them in the stream's status.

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
	clusters, endpoints := st.subs[ir.TypeCluster], st.subs[ir.TypeEndpoint]
	clustersAnswered := clusters != nil && len(clusters.unanswered) == 0
	if clustersAnswered && endpoints != nil {
		endpoints.lastResponse = map[string]uint64{} // it matters only for warming clusters
	}
	if q.nack {
		// The NACK is for the last response. Earlier ones that the client skipped count as accepted.
		last := len(responses) - 1
		st.handleNACK(sub, responses[last], q.errorText, now)
		responses = responses[:last]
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
		lacksOutdated := sub.adapted != nil && sub.lacking == nil // sub.lacks computes the list again
		lacksChanged = lacksChanged || lacksOutdated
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
