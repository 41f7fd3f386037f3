package webhook

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"
)

var errBusy = errors.New("timed out waiting for other reviews")

// reviewQueue is a cancelable lock that reviews get in the order of their arrival. The zero value is ready for use.
type reviewQueue struct {
	once    sync.Once
	held    chan struct{}
	waiting atomic.Int64
}

// lock waits for the earlier reviews. It fails if ctx ends, or has only a sixth of its time left. Under overload, each review would
// otherwise get the lock just before its deadline, and none would finish.
func (q *reviewQueue) lock(ctx context.Context) error {
	if deadline, hasDeadline := ctx.Deadline(); hasDeadline {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)*5/6)
		defer cancel()
	}
	q.once.Do(func() { q.held = make(chan struct{}, 1) })
	q.waiting.Add(1)
	defer q.waiting.Add(-1)
	select {
	case q.held <- struct{}{}:
	case <-ctx.Done():
		return errBusy
	}
	if ctx.Err() != nil {
		q.unlock()
		return errBusy
	}
	return nil
}

func (q *reviewQueue) unlock() { <-q.held }

// isShortOfTime reports whether other reviews wait, and the running one has used a quarter of its time. The reviews of a release
// arrive together, so the rest of that time must be enough for all their decisions.
func (q *reviewQueue) isShortOfTime(ctx context.Context, arrival time.Time) bool {
	deadline, hasDeadline := ctx.Deadline()
	return hasDeadline && q.waiting.Load() > 0 && time.Since(arrival) > deadline.Sub(arrival)/4
}

// warningDeadline ends the search for the warnings of a review that is decided.
type warningDeadline struct {
	ctx     context.Context
	queue   *reviewQueue
	arrival time.Time
	// passed is set once ShouldStop has returned true.
	passed bool
}

// ShouldStop implements access.Stopper. It leaves a third of the review's time for the step that is running, and for the response.
func (d *warningDeadline) ShouldStop() bool {
	deadline, hasDeadline := d.ctx.Deadline()
	isLate := hasDeadline && time.Until(deadline) < deadline.Sub(d.arrival)/3
	d.passed = d.passed || isLate || d.ctx.Err() != nil || d.queue.isShortOfTime(d.ctx, d.arrival)
	return d.passed
}
