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
	// longReplayPause replaces it after longReplay, because a kind with steady edits never pauses that long. A backlog has no gaps.
	longReplayPause, longReplay = 25 * time.Millisecond, time.Second
	// outageMargin allows for watches that end before their outage is noticed. A watch that ended earlier fails on its own.
	outageMargin = 5 * time.Second
	// resumePoll is the interval at which Run checks for the end of the wait.
	resumePoll = 50 * time.Millisecond
)

// resumption is the state of the wait after an outage. Its zero value delays nothing. clusterState.mu guards it.
type resumption struct {
	// since is the start of the outage.
	since time.Time
	// deadline is the end of the wait, and resumedAt the last time that a watch resumed. Both are zero until one has.
	deadline, resumedAt time.Time
	// quietAt is the end of the replay, unless another event arrives.
	quietAt time.Time
}

// begin starts the wait for the watches that have ended since the given time, or that end before the wait does.
func (r *resumption) begin(since time.Time) {
	if r.since.IsZero() || since.Before(r.since) {
		r.since = since
	}
}

// recordResumed records that a kind has been listed, or has resumed its watch.
func (r *resumption) recordResumed() {
	if r.since.IsZero() {
		return
	}
	r.resumedAt = time.Now()
	r.expectEventsFor(replayPause)
	if r.deadline.IsZero() {
		r.deadline = r.resumedAt.Add(resumeLimit)
	}
}

// recordEvent prolongs the replay.
func (r *resumption) recordEvent(kind *Resource) {
	// In a large cluster, these never stop changing. The Secrets that are in use are awaited while they are read.
	isBusy := kind == pods || kind.metadataOnly || isEndpointKind(kind.GroupKind())
	switch {
	case r.resumedAt.IsZero(): // The watch has stayed open.
		r.recordResumed()
	case isBusy:
	case time.Since(r.resumedAt) < longReplay:
		r.expectEventsFor(replayPause)
	default:
		r.expectEventsFor(longReplayPause)
	}
}

func (r *resumption) expectEventsFor(d time.Duration) {
	if end := time.Now().Add(d); end.After(r.quietAt) {
		r.quietAt = end
	}
}

func isEndpointKind(k snapshot.GroupKind) bool {
	return k == snapshot.KindEndpointSlice || k == snapshot.KindEndpoints
}

// recordLateProbe expects a burst of events: a connection that drops packets for a while ends no watch.
func (s *Source) recordLateProbe() {
	if !s.started.Load() {
		return // The first lists slow down the probe, and the first snapshot waits for them anyway.
	}
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	s.state.resumption.begin(time.Now())
}

// recordFailedProbe starts the wait for an outage that began at the given time. If the outage has returned, so does the limit.
func (cs *clusterState) recordFailedProbe(since time.Time) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	r := &cs.resumption
	r.begin(since.Add(-outageMargin))
	if !r.deadline.IsZero() && !cs.followsAnyKind() {
		r.deadline = time.Now().Add(resumeLimit)
	}
}

// recordProbeResponse lets the wait end once the events that may arrive together with the response have been read.
func (s *Source) recordProbeResponse() {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	if r := &s.state.resumption; !r.since.IsZero() {
		r.expectEventsFor(replayPause)
		s.notify()
	}
}

// markFollowing records that the query has been listed or has resumed its watch. The caller holds clusterState.mu.
func (q *query) markFollowing() {
	if q.failsToReadGuards() {
		q.source.state.resumption.begin(time.Now()) // The waiting routes must not overtake the events that the watch has missed.
	}
	q.following, q.interruptedAt, q.failure = true, time.Time{}, nil
	q.isBlind = false
	q.source.state.resumption.recordResumed()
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
	if !cs.followsAnyKind() {
		cs.resumption.begin(time.Now().Add(-outageMargin))
	}
}

func (cs *clusterState) followsAnyKind() bool {
	for q := range cs.queries {
		if q.following && q.cancel != nil {
			return true
		}
	}
	return false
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
	if !isOverdue && (isReplaying || cs.lacksMissedChanges()) {
		return true
	}
	cs.resumption = resumption{}
	return false
}

// lacksMissedChanges reports whether an interrupted watch has not resumed, or a Secret that changed meanwhile has not been read.
func (cs *clusterState) lacksMissedChanges() bool {
	r := cs.resumption
	for q := range cs.queries {
		if q.cancel != nil && q.interruptedAt.After(r.since) {
			return true
		}
	}
	for _, started := range cs.mentions.reading {
		if started.After(r.since) && started.Before(r.resumedAt.Add(replayPause)) {
			return true
		}
	}
	return false
}
