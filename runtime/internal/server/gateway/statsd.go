package gateway

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/delay"
)

var codeStatsd = snapshot.Notice.Code("CH-RUN-002", "Cannot resolve the StatsD sink",
	"statsd is set, and the name in statsd-host (Emissary: STATSD_HOST) does not resolve.",
	"Use an IP address or a resolvable name, such as statsd-sink.monitoring. Chancery retries every 30 seconds.")

// statsdResolveInterval is the time between DNS lookups of the StatsD sink.
const statsdResolveInterval = 30 * time.Second

// statsdSink resolves the name of the StatsD sink, because Envoy requires an IP address.
type statsdSink struct {
	host   string
	lookUp func(ctx context.Context, host string) ([]netip.Addr, error)

	firstLookup chan struct{} // closed after the first lookup
	once        sync.Once
	mu          sync.Mutex
	current     netip.Addr
}

// newStatsdSink returns nil if StatsD is disabled or host is an IP address.
func newStatsdSink(host string, enabled bool) *statsdSink {
	if _, err := netip.ParseAddr(host); !enabled || err == nil {
		return nil
	}
	return &statsdSink{host: host, firstLookup: make(chan struct{}), lookUp: func(ctx context.Context, host string) ([]netip.Addr, error) {
		return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	}}
}

// address returns the sink's address, or the zero value while it is unknown.
func (r *statsdSink) address() netip.Addr {
	if r == nil {
		return netip.Addr{}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.current
}

// await waits for the first lookup.
func (r *statsdSink) await(ctx context.Context) {
	if r == nil {
		return
	}
	select {
	case <-ctx.Done():
	case <-r.firstLookup:
	}
}

// resolve looks up the name again. A new address restarts Envoy, so the current one is kept if it is among the results or the
// lookup fails. It returns an error only while no address is known.
func (r *statsdSink) resolve(ctx context.Context) (changed bool, err error) {
	bounded, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	all, err := r.lookUp(bounded, r.host)
	for i := range all {
		all[i] = all[i].Unmap()
	}
	slices.SortFunc(all, func(a, b netip.Addr) int { return cmp.Or(cmp.Compare(a.BitLen(), b.BitLen()), a.Compare(b)) }) // IPv4 first, as in Emissary
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case err == nil && len(all) > 0 && !slices.Contains(all, r.current):
		r.current, changed = all[0], true
	case r.current.IsValid():
		err = nil
	case err == nil && len(all) == 0:
		err = fmt.Errorf("%s has no address", r.host)
	}
	r.once.Do(func() { close(r.firstLookup) })
	return changed, err
}

// followStatsdSink resolves the StatsD sink until ctx ends, and triggers a new bootstrap when its address changes.
func (g *Gateway) followStatsdSink(ctx context.Context) error {
	for {
		changed, err := g.statsd.resolve(ctx)
		if ctx.Err() != nil {
			return nil
		}
		var found []snapshot.Diagnostic
		if err != nil {
			found = []snapshot.Diagnostic{{Severity: snapshot.Error, Code: codeStatsd, Help: codeStatsd.Cure,
				Message: fmt.Sprintf("statistics are not sent: cannot resolve statsd-host %q: %v", g.statsd.host, err)}}
		}
		g.pipeline.Add("statsd", found)
		if changed {
			g.log.Info("resolved the StatsD host", "host", g.statsd.host, "address", g.statsd.address())
			g.checkBootstrapSoon()
		}
		if !delay.Sleep(ctx, statsdResolveInterval) {
			return nil
		}
	}
}
