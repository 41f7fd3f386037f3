package server

import (
	"context"
	"sync/atomic"

	"github.com/chancery-gateway/chancery/runtime/internal/server/gateway"
	"github.com/chancery-gateway/chancery/snapshot"
)

// startHold keeps a new process unready: it drops snapshots until its condition lets the first one pass.
type startHold struct {
	gateway.Source
	condition startCondition
}

type startCondition interface {
	// holds is called for every snapshot. It may return true only while the process is starting.
	holds(s *snapshot.Snapshot, starting bool) bool
}

// Run runs the source until ctx ends.
func (h startHold) Run(ctx context.Context, deliver func(*snapshot.Snapshot)) error {
	var started atomic.Bool
	return h.Source.Run(ctx, func(s *snapshot.Snapshot) {
		if h.condition.holds(s, !started.Load()) {
			return
		}
		started.Store(true)
		deliver(s)
	})
}
