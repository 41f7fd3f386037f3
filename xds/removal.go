package xds

import (
	"maps"
	"slices"
	"time"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// pendingRemoval is a resource that the client holds and that is no longer published. It is removed one grace period after
// the client stopped referring to it.
type pendingRemoval struct {
	// referrers are the resources that the client holds and that refer to this one.
	referrers []*ir.Resource
	// searched is false while referrers are simply all route tables that were being replaced. Waiting for their ACK is cheaper
	// than searching them, and covers routes that choose a cluster by header.
	searched bool
	// due is the end of the grace period. It is zero while there are referrers.
	due time.Time
}

// maxSurplusClusters is the number by which the clusters in their grace period may exceed the served clusters.
const maxSurplusClusters = 1024

// removalWait describes the events before which another check of the pending removals would have the same result. Without it, each
// endpoint update would read all of them for as long as the client keeps its old routes after a NACK.
type removalWait struct {
	// until is the end of the first grace period, or zero if none has started.
	until time.Time
	// references is nil unless the client still refers to a pending removal.
	references *referenceState
}

// referenceState changes whenever the client may have stopped referring to a pending removal.
type referenceState struct {
	publication uint64
	pending     int
	replaced    outdated
}

func (a *referenceState) equal(b *referenceState) bool {
	return a.publication == b.publication && a.pending == b.pending && maps.Equal(a.replaced, b.replaced)
}

func (st *stream) referenceState() *referenceState {
	state := &referenceState{publication: st.goal.seq, replaced: outdated{}}
	for _, sub := range st.subs {
		state.pending += len(sub.removals)
		if !sub.refersToNothing() {
			st.addUnpublished(state.replaced, sub, sub.replacedVersions())
		}
	}
	return state
}

// removalsNeedCheck reports whether an event that removalWait describes has happened.
func (st *stream) removalsNeedCheck(now time.Time) bool {
	w := st.removalWait
	if w == nil {
		return true
	}
	graceEnded := !w.until.IsZero() && !now.Before(w.until)
	referencesChanged := w.references != nil && !w.references.equal(st.referenceState())
	return graceEnded || referencesChanged
}

// removeUnused removes the resources that are unused and past their grace period.
func (st *stream) removeUnused(now time.Time) error {
	switch {
	case !st.hasPendingRemovals():
		st.removalWait = nil // releases the replaced resources
		return nil
	case now.Before(st.resumeDeadline):
		st.wakeAt(st.resumeDeadline)
		return nil
	case st.removalsNeedCheck(now):
		if err := st.checkRemovals(now); err != nil {
			return err
		}
	}
	if until := st.removalWait.until; !until.IsZero() {
		st.wakeAt(until)
	}
	return nil
}

// checkRemovals starts and ends the grace periods of the pending removals, and sets removalWait.
func (st *stream) checkRemovals(now time.Time) error {
	held, cutoff := outdated{}, st.removalCutoff(now)
	used := false
	var next time.Time
	for _, sub := range st.referenceOrder() {
		// Referrers are searched before the grace period starts, and again when it ends.
		candidates, tables := map[string]*pendingRemoval{}, held.routeTables()
		for name, d := range sub.removals {
			if !d.searched && d.referrers == nil {
				d.referrers = tables
			}
			if !held.inUse(d) && !d.due.After(cutoff) {
				candidates[name], d.searched = d, true
			}
		}
		held.findReferrers(candidates)
		var expired []string
		for name, d := range sub.removals {
			if _, republished := sub.dirty[name]; republished || held.inUse(d) {
				d.due, used = time.Time{}, true
				continue
			}
			if d.due.IsZero() {
				d.due = now.Add(st.server.grace)
			}
			if !d.due.After(cutoff) {
				expired = append(expired, name)
			} else if next.IsZero() || d.due.Before(next) {
				next = d.due
			}
		}
		if err := st.remove(sub, expired); err != nil {
			return err
		}
		st.collectOutdated(held, sub)
	}
	if st.removalCutoff(now).After(now) {
		next = now
	}
	st.removalWait = &removalWait{until: next}
	if used {
		st.removalWait.references = st.referenceState()
	}
	return nil
}

func (st *stream) hasPendingRemovals() bool {
	for _, sub := range st.subs {
		if len(sub.removals) > 0 {
			return true
		}
	}
	return false
}

// removalCutoff returns the time up to which grace periods count as over: now, or later if too many clusters are in theirs.
func (st *stream) removalCutoff(now time.Time) time.Time {
	sub, limit := st.subs[ir.TypeCluster], maxSurplusClusters+len(st.goal.set[ir.TypeCluster])
	if sub == nil || len(sub.removals) <= limit {
		return now
	}
	var ends []time.Time
	for _, d := range sub.removals {
		if d.due.After(now) {
			ends = append(ends, d.due)
		}
	}
	if len(ends) <= limit {
		return now
	}
	slices.SortFunc(ends, time.Time.Compare)
	return ends[len(ends)-limit-1]
}

// remove drops resources from the subscription and sends their removal.
func (st *stream) remove(sub *subscription, names []string) error {
	for _, name := range names {
		sub.drop(name)
	}
	if len(names) == 0 || !st.canRemove(sub) {
		return nil
	}
	slices.Sort(names)
	return st.respond(sub, response{removed: names})
}
