package brake

import (
	"context"
	"errors"
	"slices"
	"time"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/snapshot"
)

// This file keeps the measurement of a Policy whose review has timed out, for the retry. In a large installation, no review
// would otherwise get a result.

// lateTime is how long such a measurement is used. It does not follow the edits of routes during that time.
const lateTime = 2 * time.Minute

// attempt is a running or finished measurement of a change of live.
type attempt struct {
	live *snapshot.Snapshot
	// done is closed once result and err are set. Both are nil for a change that the webhook cannot measure.
	done   chan struct{}
	result *measurement
	err    error
}

func (a *attempt) isDone() bool {
	select {
	case <-a.done:
		return true
	default:
		return false
	}
}

// keepIfLate keeps an attempt if its review reaches the deadline.
func (b *Brake) keepIfLate(review context.Context, id string, a *attempt) {
	context.AfterFunc(review, func() {
		if errors.Is(review.Err(), context.DeadlineExceeded) {
			b.late.Store(id, a)
			time.AfterFunc(lateTime, func() { b.late.CompareAndDelete(id, a) })
		}
	})
}

// lateAttempt returns the kept attempt for a change, or nil if there is none that applies to live.
func (b *Brake) lateAttempt(id string, live *snapshot.Snapshot) *attempt {
	kept, isKept := b.late.Load(id)
	if !isKept {
		return nil
	}
	a := kept.(*attempt)
	hasFailed := a.isDone() && a.err != nil
	if hasFailed || slices.ContainsFunc(live.Changes(a.live), changesRules) {
		return nil
	}
	return a
}

// changesRules reports whether an edit can change the routes that a Policy denies, as a new exception does.
func changesRules(c snapshot.Change) bool {
	switch c.Ref().GroupKind() {
	case policy.KindPolicy, policy.KindException, policy.KindTenant:
		return c.Old == nil || c.New == nil || c.Old.Hash != c.New.Hash
	}
	return false
}
