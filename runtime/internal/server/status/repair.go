package status

import (
	"cmp"
	"context"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/chancery-gateway/chancery/snapshot"
)

// This file restores statuses that another writer has changed, as a previous Ingress controller does when it shuts down.

const (
	// repairInterval is how often the leader looks at the reported changes. Each repair of an object doubles the pause before its
	// next one. maxRepairPause is short, because DNS records can depend on the repair that follows the other writer's last change.
	repairInterval = time.Second
	maxRepairPause = 20 * time.Second
	// An object is contested after contestedRepairs, until it has needed no repair for repairMemory.
	contestedRepairs = 3
	repairMemory     = 5 * time.Minute
	// contestedPerInterval limits the load on the API server if the other writer changes thousands of objects.
	contestedPerInterval = 10

	reasonContested  = "StatusOverwritten"
	contestedMessage = "another writer keeps changing the status, so Chancery restores it less often; " +
		"find the writer in metadata.managedFields, and turn off its status updates"
)

// repairState is what the leader knows about other writers of one status.
type repairState struct {
	// version is the resourceVersion at which the leader last found or left the status correct.
	version string
	// due means that the next round reads the object again.
	due bool
	// count is the number of recent repairs, and last the time of the newest.
	count int
	last  time.Time
}

func (s repairState) recentRepairs(now time.Time) int {
	if now.Sub(s.last) > repairMemory {
		return 0
	}
	return s.count
}

func (s repairState) isPaused(now time.Time) bool {
	const maxDoublings = 10 // prevents an overflow
	pause := repairInterval << min(s.count, maxDoublings)
	return now.Sub(s.last) < min(pause, maxRepairPause)
}

// StatusChanged makes the leader check an object's status, unless the resourceVersion results from its own write. It does not block.
func (w *Writer) StatusChanged(object snapshot.Ref, resourceVersion string) {
	if o := cmp.Or(w.latest.Load(), &Observation{}); o.hasOutcomes(object.GroupKind()) && w.Leading() {
		w.statusChanges.Store(object, resourceVersion)
	}
}

// queueRepairs adds the objects whose status another writer has changed to the next round, and reports whether there are any.
// It runs between rounds, because the watch event of the leader's own write can arrive before the response.
func (w *Writer) queueRepairs(now time.Time) (queued bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var contested []snapshot.Ref
	queue := func(r snapshot.Ref) {
		w.statusChanges.Delete(r) // The round reads the object later, and so also covers a change that has just been reported.
		state := w.repairs[r]
		state.due = true
		w.repairs[r], w.pending[r], queued = state, true, true
	}
	for key, version := range w.statusChanges.Range {
		r := key.(snapshot.Ref)
		stored, known := w.stored[r]
		switch state := w.repairs[r]; {
		case !known, stored.Foreign, version == state.version:
			w.statusChanges.CompareAndDelete(r, version)
		case state.isPaused(now):
		case state.recentRepairs(now) >= contestedRepairs:
			contested = append(contested, r)
		default:
			queue(r)
		}
	}
	slices.SortFunc(contested, func(a, b snapshot.Ref) int { return w.repairs[a].last.Compare(w.repairs[b].last) })
	for _, r := range contested[:min(len(contested), contestedPerInterval)] {
		queue(r)
	}
	return queued
}

// recordRepair counts a repair, and warns when the object becomes contested.
func (w *Writer) recordRepair(ctx context.Context, r snapshot.Ref, o *unstructured.Unstructured) {
	w.mu.Lock()
	state, now := w.repairs[r], time.Now()
	state.count, state.last = state.recentRepairs(now)+1, now
	w.repairs[r] = state
	w.mu.Unlock()
	if state.count == contestedRepairs {
		w.options.Log.Warn(contestedMessage, "object", r.String())
		w.event(ctx, o, notice{reasonContested, contestedMessage})
	}
}

// recordStored records that an object reports an outcome at a resourceVersion. The caller holds w.mu.
func (w *Writer) recordStored(r snapshot.Ref, outcome Outcome, version string) {
	state := w.repairs[r]
	state.version, state.due = version, false
	w.stored[r], w.repairs[r] = outcome, state
	delete(w.held, r)
	delete(w.stray, r)
}

// isStored reports whether an object is known to report an outcome. The caller holds w.mu.
func (w *Writer) isStored(r snapshot.Ref, outcome Outcome) bool {
	stored, known := w.stored[r]
	return known && stored == outcome && !w.repairs[r].due
}
