package pipeline

import (
	"context"
	"sync"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/system/wakeup"
)

const (
	// ackWaitFactor times the recent ACK latency bounds the wait for an ACK, which one slow DNS name can delay by seconds.
	ackWaitFactor = 4
	// maxIntervalFactor bounds the interval between publications during a burst of changes, as a multiple of the cost of
	// one.
	maxIntervalFactor = 5
)

// pacer decides when the next compile may start. A change that follows Envoy's ACK of the previous one does not wait.
type pacer struct {
	maxDelay time.Duration
	wake     chan struct{} // signals an ACK or NACK

	// mu guards the fields below, which the goroutines of Run and followACKs share.
	mu             sync.Mutex
	last, previous batch
	answered       uint64 // the last publication that an Envoy has ACKed or NACKed
	// latency is the recent maximum of the time from a publication to its ACK. It decays to 0 without an Envoy.
	latency time.Duration
}

// batch describes one publication.
type batch struct {
	publication uint64
	// changes counts the coalesced snapshots, except those that changed only endpoints.
	changes                      int
	received, started, published time.Time
}

func (p *pacer) published(b batch) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.answered < p.last.publication {
		p.latency /= 2
	}
	p.previous, p.last = p.last, b
}

func (p *pacer) acknowledged(b batch) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.answered, p.latency = b.publication, min(max(time.Since(b.published), p.latency/2), p.maxDelay)
	wakeup.Signal(p.wake)
}

// delay returns the time until the next compile may start.
func (p *pacer) delay() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	var wait time.Duration
	if p.answered < p.last.publication {
		wait = ackWaitFactor * p.latency
	}
	// Two coalesced batches in a row mean that changes arrive faster than they are applied.
	if n := min(p.last.changes, p.previous.changes); n > 1 {
		cost := p.last.published.Sub(p.last.started) + p.latency
		wait = max(wait, time.Duration(min(n, maxIntervalFactor))*cost)
	}
	return time.Until(p.last.published.Add(min(wait, p.maxDelay)))
}

// followACKs reports Envoy's response to each publication to the pacer and the metrics.
func (p *Pipeline) followACKs(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case b := <-p.awaitingACK:
			err := p.options.Acknowledged(ctx, b.publication)
			p.pacer.acknowledged(b)
			if err == nil {
				p.options.Metrics.Stage("apply", time.Since(b.received))
			}
		}
	}
}
