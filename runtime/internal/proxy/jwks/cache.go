// Package jwks fetches, checks and stores the remote keys of JWT and OIDC guards, so that Envoy receives them with its configuration.
// It does the same for the discovery documents of their issuers, which the compiler reads.
package jwks

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"log/slog"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
	"golang.org/x/time/rate"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/chancery-gateway/chancery/runtime/internal/system/wakeup"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/delay"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const (
	// minInterval is the shortest time between two fetches of a key set. After failures, it doubles up to maxBackoff.
	minInterval = time.Second
	maxBackoff  = 30 * time.Second
	// failureGrace is how long fetches may fail without a warning, if there are earlier keys.
	failureGrace = 2 * time.Minute
	// parallelFetches is a limit for each owner. Owners share no limit, so a slow server delays only its owner.
	parallelFetches = 8
	// After rotationBurst compiles, the rotations of one owner cause one in each rotationInterval.
	rotationBurst    = 3
	rotationInterval = 10 * time.Second
	// batchPause is the shortest time between two compiles or reports for the keys of all owners.
	batchPause = 500 * time.Millisecond
	// retention is how long unused keys are kept, for a guard that returns after a broken edit.
	retention = 10 * time.Minute
)

// Options configure a Cache.
type Options struct {
	// Dir stores the keys across restarts; "" stores nothing.
	Dir string
	Log *slog.Logger
	// Served returns the published resources.
	Served func() ir.ResourceSet
	// Validate checks new keys after this package's own checks. Its error must not quote them.
	Validate func(ctx context.Context, keys *ir.Unit) error
	// Changed requests a compile. Report receives all current diagnostics.
	Changed func()
	Report  func([]snapshot.Diagnostic)
	// Proxy selects the forward proxy for each server.
	Proxy Proxy
}

// Cache holds the last valid keys of each source. It is safe for concurrent use.
type Cache struct {
	options    Options
	published  atomic.Pointer[translators.Result]
	wake       chan struct{}
	compileDue atomic.Bool
	unsaved    atomic.Bool
	// Only Run uses quotas and refreshers.
	quotas     map[string]*quota
	refreshers sync.WaitGroup

	// Only Exchange uses imported.
	imported map[string]importedEntry

	// mu guards sets and their fields.
	mu   sync.Mutex
	sets map[string]*keySet
}

// keySet is the state of the sources with one setID.
type keySet struct {
	storedKeys
	// borrowed means that the keys come from another replica. ownFetch means that this process has fetched them.
	borrowed, ownFetch bool
	// offer is what this replica shares with the others.
	offer storedKeys
	// failure is the error of the last fetch, and failingSince the time of the first in that series of failures.
	failure      error
	failingSince time.Time
	// namespaces is the number of owners that fetch from the same location. It is not part of request, so that a further
	// namespace does not make all others fetch at once.
	namespaces int
	// stop ends the goroutine that repeats request. It is nil while no guard uses the set.
	request request
	stop    context.CancelFunc
	// expiry is the time after which an unused set is evicted.
	expiry time.Time
}

// quota limits the work that one owner causes.
type quota struct {
	fetches   *semaphore.Weighted
	rotations *rate.Limiter
	// waiting is set while a compile waits for rotations.
	waiting atomic.Bool
}

// New returns a cache with the keys that an earlier run has stored.
func New(o Options) *Cache {
	c := &Cache{options: o, wake: make(chan struct{}, 1), sets: map[string]*keySet{}}
	c.load()
	return c
}

// setID is equal for sources that share keys. It is stored in the state file.
func setID(s envoy.KeySource) string {
	c := s.Cluster
	// The cluster's name would also change with its timeouts, or when the issuer's Service is deleted.
	server := c.ObservedName()
	text, _ := json.Marshal([]any{cmp.Or(s.Owner, c.Name), cmp.Or(s.Issuer, s.URL), server, c.TLS}) // cannot fail for plain data
	id := fmt.Sprintf("%x", sha256.Sum256(text))
	if s.Issuer != "" {
		return documentPrefix + id
	}
	return id
}

// Keys returns the last valid keys of a source, or nil. It is the argument of translators.Compiler.UseKeys.
func (c *Cache) Keys(p *ir.Program, s envoy.KeySource) []byte {
	if _, err := newRequest(p, s); err != nil {
		return nil // Earlier keys would never be refreshed.
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if set := c.sets[setID(s)]; set != nil {
		return set.Keys
	}
	return nil
}

// Follow makes Run fetch the sources of a published result, and no others. It does not block.
func (c *Cache) Follow(r *translators.Result) {
	c.published.Store(r)
	wakeup.Signal(c.wake)
}

// Run refreshes the keys until ctx ends.
func (c *Cache) Run(ctx context.Context) error {
	defer c.save()
	defer c.refreshers.Wait()
	minutes := time.Tick(time.Minute)
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-c.wake:
		case <-minutes:
			c.save() // for the times of the last fetches
		}
		if r := c.published.Load(); r != nil {
			c.reconcile(ctx, r)
			c.options.Report(c.diagnostics(r))
		}
		if c.compileDue.Swap(false) {
			c.save()
			c.updateOffers()
			c.options.Changed()
		}
		delay.Sleep(ctx, batchPause)
	}
}

// reconcile keeps one goroutine running for each key set that the result uses.
func (c *Cache) reconcile(ctx context.Context, r *translators.Result) {
	wanted, quotas := c.wantedRequests(r), map[string]*quota{}
	owners := ownersByLocation(wanted)
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, set := range c.sets {
		want, used := wanted[id]
		if set.stop != nil && !reflect.DeepEqual(set.request, want) {
			set.stop()
			set.stop = nil
		}
		switch {
		case used:
			set.expiry = time.Time{}
		case set.expiry.IsZero():
			set.expiry, set.failure = time.Now().Add(retention), nil
		case time.Now().After(set.expiry):
			delete(c.sets, id)
			c.unsaved.Store(true)
		}
	}
	for id, want := range wanted {
		q := cmp.Or(quotas[want.owner], c.quotas[want.owner])
		if q == nil {
			q = &quota{fetches: semaphore.NewWeighted(parallelFetches), rotations: rate.NewLimiter(rate.Every(rotationInterval), rotationBurst)}
		}
		quotas[want.owner] = q
		if c.sets[id] == nil {
			c.sets[id] = &keySet{}
		}
		set := c.sets[id]
		set.namespaces = owners[want.location()].Len()
		if set.stop == nil {
			ctx, stop := context.WithCancel(ctx)
			set.request, set.stop = want, stop
			c.refreshers.Go(func() { c.keepFresh(ctx, set, &want, q) })
		}
	}
	c.quotas = quotas
}

// wantedRequests returns one request for each setID, with the combined schedule and the longest timeout of its sources.
func (c *Cache) wantedRequests(r *translators.Result) map[string]request {
	wanted := map[string]request{}
	for _, s := range r.Intermediate.KeySources {
		want, err := newRequest(r.Program, s)
		if err != nil {
			continue
		}
		want.proxy = c.options.Proxy.routeTo(s.Cluster, r.Snapshot)
		id := setID(s)
		other := wanted[id]
		want.schedule, want.timeout = other.schedule.with(s.Lifetime), max(want.timeout, other.timeout)
		want.members = sets.List(sets.New(other.members...).Insert(s.Members...))
		wanted[id] = want
	}
	return wanted
}

// keepFresh fetches a key set now, and then repeatedly until ctx ends.
func (c *Cache) keepFresh(ctx context.Context, set *keySet, r *request, q *quota) {
	backoff := minInterval
	for q.fetches.Acquire(ctx, 1) == nil {
		err := c.refresh(ctx, set, r, q)
		q.fetches.Release(1)
		if err == nil {
			backoff = minInterval
			delay.Sleep(ctx, r.schedule.pause(c.namespacesOf(set)))
		} else {
			delay.Sleep(ctx, wait.Jitter(backoff, 0.2))
			backoff = min(2*backoff, maxBackoff)
		}
	}
}

func (c *Cache) namespacesOf(set *keySet) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return set.namespaces
}

// refresh fetches a key set once, and records the outcome.
func (c *Cache) refresh(ctx context.Context, set *keySet, r *request, q *quota) error {
	c.mu.Lock()
	previous := set.Keys
	c.mu.Unlock()
	keys, err := r.fetch(ctx, c.options.Served)
	switch {
	case err != nil, bytes.Equal(keys, previous):
	case r.issuer != "":
		err = r.checkSuccessor(previous, keys)
	default:
		// Compiles use the same validator, so a policy edit must not interrupt it.
		err = c.options.Validate(context.WithoutCancel(ctx), validationUnit(keys))
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if ctx.Err() != nil {
		return ctx.Err() // Another goroutine may own the set by now.
	}
	c.recordFailure(set, err)
	if err != nil {
		return err
	}
	previous = set.Keys // Exchange may have replaced them during the fetch.
	changed := !bytes.Equal(keys, previous)
	set.storedKeys = storedKeys{Keys: keys, Fetched: time.Now()}
	set.borrowed, set.ownFetch = false, true
	c.unsaved.Store(true)
	switch {
	case previous == nil:
		c.requestCompile()
	case changed && !q.waiting.Load():
		q.waiting.Store(true)
		time.AfterFunc(q.rotations.Reserve().Delay(), func() {
			q.waiting.Store(false)
			c.requestCompile()
		})
	}
	return nil
}

// recordFailure stores the error of a fetch, or nil, and wakes Run when the diagnostics change.
func (c *Cache) recordFailure(set *keySet, err error) {
	if fmt.Sprint(err) != fmt.Sprint(set.failure) {
		wakeup.Signal(c.wake)
	}
	if err != nil && set.failure == nil {
		set.failingSince = time.Now()
		time.AfterFunc(failureGrace, func() { wakeup.Signal(c.wake) })
		if set.Keys != nil && !set.ownFetch {
			// Stored keys would otherwise hide a mistake in a rollout, such as a wrong proxy password, until the warning.
			message := "the first fetch of a JWKS failed; serving stored keys"
			if set.request.issuer != "" {
				message = "the first fetch of a discovery document failed; serving the stored document"
			}
			c.options.Log.Info(message, "namespace", set.request.owner, "url", withoutQuery(set.request.url), "error", err)
		}
	}
	set.failure = err
}

func (c *Cache) requestCompile() {
	c.compileDue.Store(true)
	wakeup.Signal(c.wake)
}
