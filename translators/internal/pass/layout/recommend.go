package layout

import (
	"fmt"
	"math/bits"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const (
	// maxCopies is the number of copies on one listener above which shards are recommended.
	maxCopies = 20_000
	// Up to maxShards are recommended, with at least minShardSize certificates that have the same routes in each.
	maxShards, minShardSize = 16, 64
	// maxSample bounds the routes of a certificate that are counted after an edit.
	maxSample = 1024
	// defaultRoutes are the three probes and a default backend. They alone are no reason to share.
	defaultRoutes = 4
)

// copyEstimate estimates the copies of routes among the certificates of one listener. It affects only the diagnostic.
type copyEstimate struct {
	routes int
	// If counting is set, linked counts the samples' routes without regard to policies, and shareable those that a shard could join.
	counting          bool
	linked, shareable routeUses
}

// add adds a certificate if delta is 1, and removes it if delta is -1.
func (e *copyEstimate) add(c *certificate, delta int) {
	sample := c.sample()
	if sample == nil {
		return
	}
	size := 0
	for _, v := range c.source.VirtualHosts {
		size += splitSize(v)
	}
	e.routes += delta * min(size, minSharing*len(sample)) // join bounds the copies within one route configuration
	if e.counting {
		clients := xxhash.Sum64String(c.clients)
		e.linked.count(sample, delta, minSharing, linkedHash)
		e.shareable.count(sample, delta, 2, func(r *ir.Route) uint64 { return withPolicies(linkedHash(r), r) ^ clients })
	}
}

// startCounting hashes the routes once there are enough for a recommendation. Smaller listeners do not pay for that.
func (e *copyEstimate) startCounting(all []*certificate) {
	if e.counting || e.routes <= maxCopies {
		return
	}
	*e = copyEstimate{counting: true}
	for _, c := range all {
		e.add(c, 1)
	}
}

// sample returns the routes of one virtual host, which include those for all hosts.
func (c *certificate) sample() []*ir.Route {
	if c.source == nil {
		return nil
	}
	for _, v := range c.source.VirtualHosts {
		if len(v.Routes) >= minRoutes {
			return v.Routes[max(0, len(v.Routes)-maxSample):]
		}
	}
	return nil
}

// shardCount returns the recommended number of shards, or 0.
func (e *copyEstimate) shardCount() int {
	tooManyCopies := e.linked.mostlyCopies() && e.routes*e.linked.copies > maxCopies*e.linked.total
	if !tooManyCopies || e.shareable.frequent <= defaultRoutes {
		return 0
	}
	certificatesPerRoute := e.shareable.copies / e.shareable.frequent
	count := min(max(certificatesPerRoute/minShardSize, 1), maxShards)
	return 1 << (bits.Len(uint(count)) - 1) // With a power of two, few edits change the diagnostic.
}

// RecommendSharing returns a warning if ShareRouteConfigs would remove many copies from the last result, or nil.
func (l *Layout) RecommendSharing() []snapshot.Diagnostic {
	var largest *tlsPort
	for _, listener := range l.certificates.listeners {
		port := l.certificates.ports[listener.Name]
		isLarger := largest == nil || port.estimate.routes > largest.estimate.routes
		if isLarger && port.estimate.shardCount() > 0 {
			largest = port
		}
	}
	if largest == nil {
		return nil
	}
	return []snapshot.Diagnostic{{
		Severity: snapshot.Warning, Code: codeCopies, Object: largest.example(),
		Message: "many certificates each have a copy of the routes for many hosts, such as this object's",
		Help: fmt.Sprintf("set --shared-route-configs=%d or CHANCERY_SHARED_ROUTE_CONFIGS=%[1]d; that drains the HTTPS connections once",
			largest.estimate.shardCount()),
	}}
}

// example returns the object of the first route with many copies.
func (p *tlsPort) example() ir.Origin {
	isCopied := func(r *ir.Route) bool { return isUserRoute(r) && p.estimate.linked.byHash[linkedHash(r)] >= minSharing }
	for _, c := range p.certificates {
		sample := c.sample()
		if i := slices.IndexFunc(sample, isCopied); i >= 0 {
			return sample[i].Origins[0]
		}
	}
	return ir.Origin{}
}
