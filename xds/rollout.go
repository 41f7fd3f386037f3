package xds

import (
	"slices"
	"time"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// dependencyTypes are the types that routes and listeners depend on, and are sent before dependentTypes. Both lists are in
// the order of sending.
var (
	dependencyTypes = []string{ir.TypeCluster, ir.TypeEndpoint, ir.TypeSecret}
	dependentTypes  = []string{ir.TypeExtension, ir.TypeListener, ir.TypeRouteConfig}
)

// advance sends everything that is due. It returns the time at which it must run again, or zero if only an event can create
// work.
func (st *stream) advance(now time.Time) (time.Time, error) {
	st.nextWake = time.Time{}
	newest := st.server.newest()
	if newest == nil {
		st.updateStatus()
		return time.Time{}, nil
	}
	st.collectWarm()
	st.adopt(newest)
	st.markChangedEndpoints(newest)
	st.followNodeZone()
	st.expire(now)
	if err := st.managers.advance(now); err != nil {
		return time.Time{}, err
	}
	for _, t := range st.types() {
		if err := st.send(st.subs[t], now); err != nil {
			return time.Time{}, err
		}
	}
	if err := st.removeUnused(now); err != nil {
		return time.Time{}, err
	}
	if err := st.continueExtensionUpdates(now); err != nil {
		return time.Time{}, err
	}
	st.expire(now) // schedules the timeouts of the responses just sent
	st.pollWarm(now)
	st.reportProgress(now)
	return st.nextWake, nil
}

// adopt makes a publication the goal and marks its changes. It does not wait for the responses of the previous goal.
func (st *stream) adopt(newest *publishedSet) {
	if st.goal == newest {
		return
	}
	st.goal = newest
	for _, t := range st.types() {
		st.subs[t].markChanges(st.published(t))
	}
}

// markChangedEndpoints marks the endpoint sets that notify has queued.
func (st *stream) markChangedEndpoints(newest *publishedSet) {
	st.mu.Lock()
	changed, overflowed := st.changedEndpoints, st.overflowed
	st.changedEndpoints, st.overflowed = nil, false
	st.mu.Unlock()
	sub := st.subs[ir.TypeEndpoint]
	if sub == nil {
		return
	}
	for name := range changed {
		sub.markDirty(name, false)
	}
	if overflowed {
		sub.markAll()
		for name := range sub.names {
			sub.markDirty(name, false)
		}
		sub.markChanges(newest.set[ir.TypeEndpoint])
	}
}

// wakeAt schedules the next advance for t at the latest.
func (st *stream) wakeAt(t time.Time) {
	if st.nextWake.IsZero() || t.Before(st.nextWake) {
		st.nextWake = t
	}
}

// expire marks the responses whose ACK has timed out, and counts each once. A cluster response behind one that is still
// warming gets a third of the timeout: its ACK is delayed by the earlier clusters, and its own are usually warm long before.
func (st *stream) expire(now time.Time) {
	for t, sub := range st.subs {
		if t != ir.TypeCluster && slices.Contains(dependencyTypes, t) {
			continue // nothing waits for these
		}
		limit := st.server.ackTimeout
		for i := range sub.unanswered {
			r := &sub.unanswered[i]
			if r.overdue && t == ir.TypeCluster {
				limit = st.server.ackTimeout / 3
			}
			if r.overdue || t == ir.TypeCluster && len(r.newClusters) == 0 {
				continue
			}
			if until := r.at.Add(limit); now.Before(until) {
				st.wakeAt(until)
				if t == ir.TypeCluster {
					limit = st.server.ackTimeout / 3 // this response delays the ACKs of later ones
				}
				continue
			}
			r.overdue = true
			sub.clearInFlight(*r)
			st.coldStale = true
			st.server.counters.mu.Lock()
			st.server.counters.Timeouts++
			st.server.counters.mu.Unlock()
			st.server.log.Warn("timed out waiting for Envoy's ACK; continuing", "node", st.node(), "type", shortType(t), "version", r.version, "limit", limit)
		}
	}
}

// reportProgress updates the stream's status, and wakes the callers of Acknowledged if the client has just completed the goal.
func (st *stream) reportProgress(now time.Time) {
	completed := st.answeredSeq < st.goal.seq && st.hasAnsweredGoal(now)
	if completed {
		st.answeredSeq = st.goal.seq
	}
	st.updateStatus() // This comes first, because a caller of Acknowledged may read Status next.
	if completed {
		st.server.acknowledged.record(st.answeredSeq, nacksOf(st.status().Types))
	}
}

// hasAnsweredGoal reports whether the client has ACKed or NACKed all of the goal. It does not wait for removal grace periods.
func (st *stream) hasAnsweredGoal(now time.Time) bool {
	for _, t := range []string{ir.TypeCluster, ir.TypeListener} {
		if st.subs[t] == nil && len(st.goal.set[t]) > 0 {
			return false
		}
	}
	if st.server.grace == 0 && now.Before(st.resumeDeadline) && st.hasPendingRemovals() {
		return false
	}
	for _, t := range st.types() {
		sub := st.subs[t]
		unsent := !slices.Contains(dependencyTypes, t) && len(sub.dirty) > 0
		if t == ir.TypeRouteConfig && st.rejectsExtension() {
			unsent = false // the routes wait until the extension configuration changes
		}
		if len(sub.unanswered) > 0 || unsent {
			return false
		}
	}
	return true
}
