package kube

import (
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
)

// After an outage, each kind's watch resumes after its own backoff. A snapshot from that period could have a new route without the
// RoutePolicy that was stored before it, so snapshots wait for all watches that the outage has interrupted.
const (
	// resumeLimit ends the wait, counted from the first watch that resumes. It exceeds the longest backoff of a list.
	resumeLimit = 20 * time.Second
	// replayPause is the time without events after which the missed ones count as delivered. A watch does not mark their end.
	replayPause = 300 * time.Millisecond
	// outageMargin allows for watches that end before their outage is noticed. A watch that ended earlier fails on its own.
	outageMargin = 5 * time.Second
	// resumePoll is the interval at which Run checks for the end of the wait.
	resumePoll = 50 * time.Millisecond
)

// resumption is the state of the wait after an outage. Its zero value delays nothing. clusterState.mu guards it.
type resumption struct {
	// since is the start of the outage.
	since time.Time
	// deadline is the end of the wait, and quietAt the end of the replay. Both are zero until a watch has resumed.
	deadline, quietAt time.Time
}

// begin starts the wait for the watches that have ended since the given time, or that end before the wait does.
func (r *resumption) begin(since time.Time) {
	if r.since.IsZero() || since.Before(r.since) {
		r.since = since
	}
}

// recordActivity records that a kind has been listed, has resumed its watch or has delivered an event.
func (r *resumption) recordActivity(kind *Resource) {
	if r.since.IsZero() {
		return
	}
	isFirst := r.deadline.IsZero()
	if isFirst {
		r.deadline = time.Now().Add(resumeLimit)
	}
	// In a large cluster, the addresses of Pods never stop changing.
	if isFirst || !hasPodAddresses(kind) {
		r.quietAt = time.Now().Add(replayPause)
	}
}

func hasPodAddresses(kind *Resource) bool { return kind == pods || isEndpointKind(kind.GroupKind()) }

func isEndpointKind(k snapshot.GroupKind) bool {
	return k == snapshot.KindEndpointSlice || k == snapshot.KindEndpoints
}

// recordLateProbe expects a burst of events: a connection that drops packets for a while ends no watch.
func (cs *clusterState) recordLateProbe() {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.resumption.begin(time.Now())
}

// recordFailedProbe starts or prolongs the wait, because the outage that began at the given time is not over.
func (cs *clusterState) recordFailedProbe(since time.Time) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	r := &cs.resumption
	r.begin(since.Add(-outageMargin))
	if !r.deadline.IsZero() {
		r.deadline = time.Now().Add(resumeLimit)
	}
}

// recordProbeResponse lets the wait end once the events that may arrive together with the response have been read.
func (s *Source) recordProbeResponse() {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	if r := &s.state.resumption; !r.since.IsZero() {
		r.quietAt = time.Now().Add(replayPause)
		s.notify()
	}
}

// markFollowing records that the query has been listed or has resumed its watch. The caller holds clusterState.mu.
func (q *query) markFollowing() {
	q.following, q.interruptedAt, q.failure = true, time.Time{}, nil
	q.source.state.resumption.recordActivity(q.kind)
	q.source.notify()
}

// recordInterrupted records that the query's watch has ended or could not start. The end of the last watch is an outage, even if
// that is too short for the probe to notice.
func (q *query) recordInterrupted() {
	cs := q.source.state
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if !q.following {
		return
	}
	q.following, q.interruptedAt = false, time.Now()
	for other := range cs.queries {
		if other.following && other.cancel != nil {
			return
		}
	}
	cs.resumption.begin(time.Now().Add(-outageMargin))
}

// isResuming reports whether snapshots must wait, because some kinds may lack changes from an outage that others have. It ends
// the wait otherwise.
func (cs *clusterState) isResuming() bool {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	r := cs.resumption
	if r.since.IsZero() {
		return false
	}
	isOverdue := !r.deadline.IsZero() && time.Now().After(r.deadline)
	isReplaying := time.Now().Before(r.quietAt)
	if !isOverdue && (isReplaying || cs.lacksChangesSince(r.since)) {
		return true
	}
	cs.resumption = resumption{}
	return false
}

// lacksChangesSince reports whether a watch that has ended, or a Secret that has changed, since that time is still outstanding.
func (cs *clusterState) lacksChangesSince(t time.Time) bool {
	for q := range cs.queries {
		if q.cancel != nil && q.interruptedAt.After(t) {
			return true
		}
	}
	for _, started := range cs.mentions.reading {
		if started.After(t) {
			return true
		}
	}
	return false
}
