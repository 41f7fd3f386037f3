package pipeline

import (
	"maps"
	"slices"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// tryFastPath publishes a snapshot in which only endpoints have changed, and returns false for any other. No compile may be
// running.
func (p *Pipeline) tryFastPath(s *snapshot.Snapshot) bool {
	start, published := time.Now(), p.Result()
	if published == nil || p.compiler == nil || p.options.Cold || !slices.Equal(p.sourceDiagnostics, s.Findings()) {
		return false
	}
	changed, ok := p.compiler.Endpoints(p.substitute(p.defaults.Apply(s, p.compiler)))
	if !ok {
		return false
	}
	if len(p.earlyEndpoints) > 0 { // the compiler diffs against its own state, which never included these updates
		changed = append(changed, p.endpointSource.EndpointResources(maps.Keys(p.earlyEndpoints))...)
		clear(p.earlyEndpoints)
	}
	s.Forget()
	p.last = s
	p.publishEndpoints(changed, start)
	return true
}

// publishEndpointsEarly publishes the endpoint changes of a snapshot that has to wait for a compile. It does not use the
// compiler.
func (p *Pipeline) publishEndpointsEarly(s, previous *snapshot.Snapshot) {
	start, published := time.Now(), p.Result()
	if published == nil || p.options.Cold {
		return
	}
	changed := published.EndpointUpdates(s, s.Changes(previous))
	for _, r := range changed {
		p.earlyEndpoints[r.Name] = true
	}
	if len(changed) > 0 {
		p.publishEndpoints(changed, start)
	}
}

func (p *Pipeline) publishEndpoints(changed []*ir.Resource, start time.Time) {
	o, at := p.options, time.Now()
	o.Metrics.Stage("endpoints", at.Sub(start))
	o.Publisher.PublishEndpoints(changed, nil)
	o.Metrics.Stage("publish", time.Since(at))
	o.Metrics.EndpointsUpdated()
	o.Log.Debug("endpoints published", "changed", len(changed), "took", time.Since(start))
	if o.Published != nil {
		o.Published(p.Result(), 0)
	}
}

// postpone makes d the next snapshot to compile, and publishes its endpoints now.
func (p *Pipeline) postpone(d delivery) {
	previous := p.last
	if p.pending != nil {
		previous, d.since = p.pending.snapshot, p.pending.since
	}
	p.pending = &d
	if previous == nil {
		return
	}
	p.publishEndpointsEarly(d.snapshot, previous)
	if slices.ContainsFunc(d.snapshot.Changes(previous), func(c snapshot.Change) bool {
		k := c.Ref().GroupKind()
		return k != snapshot.KindEndpointSlice && k != snapshot.KindEndpoints
	}) {
		p.coalesced++
	}
}

// receive publishes or postpones a delivery. No compile may be running.
func (p *Pipeline) receive(d delivery) {
	if p.pending != nil || !p.tryFastPath(d.snapshot) {
		p.postpone(d)
	}
}

// whileRunning runs work in another goroutine and handles deliveries until it returns.
func (p *Pipeline) whileRunning(work func(), handle func(delivery)) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		work()
	}()
	for {
		select {
		case <-done:
			return
		case d := <-p.next:
			handle(d)
		}
	}
}
