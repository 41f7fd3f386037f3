// Package counter counts the local rate limits of one Envoy that are longer than a second. Unlike Envoy's buckets, its counts are shared
// by all listeners and outlive every edit. translators/envoy/internal/guards/counter.go describes the calls.
package counter

import (
	"crypto/sha256"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"
)

const (
	// maxBuckets bounds the buckets of one tenant, which take about 150 bytes each. The least recently used is evicted.
	maxBuckets = 100_000
	// maxEarly bounds how long before its time a token can be taken.
	maxEarly = 250 * time.Millisecond
)

// bucketID is a hash, because clients choose the values of headers.
type bucketID [sha256.Size / 2]byte

// limit is one rate limit of a request.
type limit struct {
	tenant string
	bucket bucketID
	// The bucket holds up to burst tokens, and gains one in each step.
	burst int64
	step  time.Duration
}

// tolerance is how long before its time a token can be taken. Envoy's bucket gains each token slightly earlier, because it saw the first
// request earlier. Rejecting that request would waste the token, and halve the rate of a busy client.
func (l limit) tolerance() time.Duration { return min(l.step/10, maxEarly) }

// decision describes the limit of a request that has the fewest tokens left.
type decision struct {
	allowed          bool
	burst, remaining int64
	// wait is the time until the next token if none remains. Envoy's bucket can refill at another moment, so a client may have to
	// wait longer than Retry-After states, by up to the time for one token.
	wait time.Duration
}

func (d decision) isTighterThan(other decision) bool {
	switch {
	case d.allowed != other.allowed:
		return !d.allowed
	case d.remaining != other.remaining:
		return d.remaining < other.remaining
	}
	return d.wait > other.wait
}

// decide returns the decision for a bucket that needs the time debt to be full again.
func (l limit) decide(debt time.Duration) decision {
	credit := time.Duration(l.burst)*l.step - debt
	tokens := int64((credit + l.tolerance()) / l.step)
	switch tokens {
	case 0:
		return decision{burst: l.burst, wait: l.step - credit}
	case 1:
		return decision{allowed: true, burst: l.burst, wait: 2*l.step - credit}
	}
	return decision{allowed: true, burst: l.burst, remaining: tokens - 1}
}

// buckets has the time at which each bucket of a tenant is full again. A missing bucket is full.
type buckets = simplelru.LRU[bucketID, time.Duration]

// counter is safe for concurrent use.
type counter struct {
	// now is a monotonic clock.
	now      func() time.Duration
	capacity int

	mu      sync.Mutex
	tenants map[string]*buckets
}

func newCounter() *counter {
	start := time.Now()
	return &counter{now: func() time.Duration { return time.Since(start) }, capacity: maxBuckets, tenants: map[string]*buckets{}}
}

// take takes a token from all limits or from none, so that a client over its own limit cannot use up a common one.
func (c *counter) take(limits []limit) (tightest decision) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.now()
	debts := make([]time.Duration, len(limits))
	for i, l := range limits {
		full, _ := c.bucketsOf(l.tenant).Get(l.bucket)
		debts[i] = max(full-now, 0)
		if d := l.decide(debts[i]); i == 0 || d.isTighterThan(tightest) {
			tightest = d
		}
	}
	if tightest.allowed {
		for i, l := range limits {
			c.bucketsOf(l.tenant).Add(l.bucket, now+debts[i]+l.step)
		}
	}
	return tightest
}

func (c *counter) bucketsOf(tenant string) *buckets {
	if c.tenants[tenant] == nil {
		c.tenants[tenant], _ = simplelru.NewLRU[bucketID, time.Duration](c.capacity, nil) // fails only without capacity
	}
	return c.tenants[tenant]
}

// sweep frees the buckets that are full again. It releases the lock between tenants, because requests wait for it.
func (c *counter) sweep() {
	c.mu.Lock()
	names := slices.Collect(maps.Keys(c.tenants))
	c.mu.Unlock()
	for _, name := range names {
		c.sweepTenant(name)
	}
}

func (c *counter) sweepTenant(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now, all := c.now(), c.bucketsOf(name)
	for _, id := range all.Keys() {
		if full, _ := all.Peek(id); full <= now {
			all.Remove(id)
		}
	}
	if all.Len() == 0 {
		delete(c.tenants, name)
	}
}
