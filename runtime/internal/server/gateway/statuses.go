package gateway

import (
	"context"
	"errors"

	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// statusQueue holds back the Gateway API statuses of a publication until Envoy has responded to it. Gateway.mu guards it.
type statusQueue struct {
	// published are the publications that are not fully ACKed or NACKed yet, oldest first.
	published []publishedStatuses
	// answered are the statuses of the last publication that is.
	answered []*ir.Status
}

type publishedStatuses struct {
	publication uint64
	statuses    []*ir.Status
}

// maxQueuedStatuses limits the queue. When it is full, a publication replaces the last entry.
const maxQueuedStatuses = 64

// queueStatuses queues the statuses of a publication.
func (g *Gateway) queueStatuses(r *translators.Result, publication uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	p := publishedStatuses{publication, r.Statuses}
	if n := len(g.statuses.published); n == maxQueuedStatuses {
		g.statuses.published[n-1] = p
	} else {
		g.statuses.published = append(g.statuses.published, p)
	}
	sendLatest(g.lastQueued, publication)
}

// sendLatest sends a value to a channel of capacity 1, replacing a value that has not been received.
func sendLatest(c chan uint64, value uint64) {
	select {
	case <-c:
	default:
	}
	select {
	case c <- value:
	default: // another sender was faster
	}
}

// followPublications wakes followACKs when a publication is complete. A publication that changes nothing for Envoy causes no ACK
// that would do so.
func (g *Gateway) followPublications(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case publication := <-g.lastQueued:
			_ = g.server.Acknowledged(ctx, publication) // a NACK completes it too
			g.onACKChange(0)
		}
	}
}

// advanceStatuses dequeues the publications that Envoy has fully responded to, and notifies the observer. The caller has already
// turned NACKs into diagnostics.
func (g *Gateway) advanceStatuses(ctx context.Context) {
	poll, cancel := context.WithCancel(ctx)
	cancel() // poll without waiting
	// All proxies may be connected to other replicas. Statuses then rely on the validator, and on the connected pools.
	waits := !g.settings.ControlPlaneOnly || g.server.Counters().Streams > 0
	g.mu.Lock()
	before := g.statuses.answered
	for p := &g.statuses.published; len(*p) > 0; *p = (*p)[1:] {
		if err := g.server.Acknowledged(poll, (*p)[0].publication); waits && errors.Is(err, context.Canceled) {
			break
		}
		g.statuses.answered = (*p)[0].statuses
	}
	changed := !ir.SameNodes(before, g.statuses.answered)
	g.mu.Unlock()
	if changed {
		g.observe()
	}
}
