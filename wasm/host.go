// Package wasm hosts Wasm modules that translate custom kinds and modify the IR or Envoy resources, within the scope that they were
// granted. Modules are loaded, replaced and removed while the process runs. A failing candidate never affects the live set.
//
// A Host turns each Spec into a live module in stages: fetch, verify, inspect, compile, self-test, shadow run and promotion. If a
// stage fails, the live version keeps running. A compile calls Host.Acquire to get the current Set, uses it throughout, and then
// releases it.
package wasm

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/fault"
	"github.com/chancery-gateway/chancery/wasm/internal/machinecode"
	"github.com/chancery-gateway/chancery/wasm/internal/safetext"
	"github.com/chancery-gateway/chancery/wasm/trust"
)

// Config configures a Host. The zero value is usable.
type Config struct {
	Logger *slog.Logger
	// Trust verifies signatures. If it is nil, no key is trusted and no signature is required.
	Trust *trust.Root
	// CacheDir holds compiled code and fetched modules across restarts. It must be private to the current user (mode 0700), and is
	// created if it does not exist. "" disables the cache.
	CacheDir string
	// Durable also stores each module's accepted version and rejections in CacheDir, and restores them at the start.
	Durable bool
	// Workers is the number of concurrent compilations (default 1; each uses two threads). CompileTime is the timeout for one
	// compilation (default 1 min).
	Workers     int
	CompileTime time.Duration
	// Keep is the number of earlier versions of each module that stay compiled for a rollback (default 2).
	Keep int
	// Poll is the interval at which sources are checked for changes. With 0, only Apply and Look trigger a check.
	Poll time.Duration
	// Watch configures automatic rollback after a promotion.
	Watch Watch
	// Validate checks a unit that a module changed. u is the module's input and items is the result. If Validate is nil, every
	// result is accepted.
	Validate func(ctx context.Context, p abi.Phase, u *Unit, items []abi.Item) error
	// Review is the last check before a promotion; an error rejects the candidate. It may be nil.
	Review func(context.Context, Promotion) error
	// ShareLive also keeps the live versions of local sources in the state of Exchange, so that a new replica reviews a candidate
	// against them.
	ShareLive bool
	// Sample returns units of the current configuration for the shadow run of new modules. It may be nil.
	Sample func(p abi.Phase) []Unit
	// SampleFor replaces Sample. It returns the units that a compile would give this module.
	SampleFor func(Handle, abi.Phase) []Unit
	// Rego compiles the specs with source.rego. If it is nil, they are rejected.
	Rego RegoCompiler
	// Shared, if set, has the work of other hosts.
	Shared *Shared
	// Changed is called after the set of modules changed.
	Changed func()
	// Now is the clock; nil is time.Now.
	Now func() time.Time

	// backoff is the delay after the first temporary failure. Tests shorten it.
	backoff time.Duration
	// since measures a call in tests. If it is nil, the thread's CPU time is used.
	since func(start time.Time) time.Duration
}

// Watch configures the automatic rollback of a newly promoted version.
type Watch struct {
	// Time is how long the version is watched (default 10 min). A negative value disables automatic rollback.
	Time time.Duration
	// Failures is the number of failed calls that causes a rollback (default 3).
	Failures int
	// Slowdown is the factor by which the mean fuel or time of a call may exceed the previous version's (default 10). It is checked
	// from the 20th call on.
	Slowdown float64
}

const (
	minWatchedCalls = 20
	maxBackoff      = 5 * time.Minute
	maxRejections   = 100
	// maxBackoffMissing limits the delay while readiness or routes depend on the next attempt.
	maxBackoffMissing = 30 * time.Second
)

// Host manages the lifecycle of modules. Each configured module has one goroutine that loads its versions.
type Host struct {
	config       Config
	log          *slog.Logger
	ctx          context.Context
	cancel       context.CancelFunc
	group        sync.WaitGroup
	compileSlots chan struct{}
	cache        *cache
	shipped      machinecode.Store
	changes      chan struct{}

	// mu guards the fields below, every moduleHistory, cache.accepted, and the reference counts of sets, modules and code. It is not
	// held while a module is fetched, compiled or run. The mutexes of the cache and of a module's pool, result cache, breakers and
	// stats may be taken while it is held, never the other way around.
	mu        sync.Mutex
	histories map[string]*moduleHistory
	codes     map[codeKey]*codeEntry
	set       *Set
}

// NewHost returns a host without modules. It fails if the cache directory is unusable.
func NewHost(config Config) (*Host, error) {
	config.Workers = cmp.Or(config.Workers, 1)
	config.CompileTime = cmp.Or(config.CompileTime, time.Minute)
	config.Keep = cmp.Or(config.Keep, 2)
	config.Watch.Time = cmp.Or(config.Watch.Time, 10*time.Minute)
	config.Watch.Failures = cmp.Or(config.Watch.Failures, 3)
	config.Watch.Slowdown = cmp.Or(config.Watch.Slowdown, 10)
	config.backoff = cmp.Or(config.backoff, time.Second)
	if config.Now == nil {
		config.Now = time.Now
	}
	if config.Logger == nil {
		config.Logger = slog.New(slog.DiscardHandler)
	}
	if config.Trust == nil {
		config.Trust = &trust.Root{}
	}
	c, err := openCache(config)
	if err != nil {
		return nil, err
	}
	h := &Host{
		config:       config,
		log:          config.Logger,
		compileSlots: make(chan struct{}, config.Workers),
		cache:        c,
		shipped:      machinecode.Shipped(),
		changes:      make(chan struct{}, 1),
		histories:    map[string]*moduleHistory{},
		codes:        map[codeKey]*codeEntry{},
	}
	h.ctx, h.cancel = context.WithCancel(context.Background())
	h.set = &Set{host: h, refs: 1}
	h.group.Go(h.notifyChanges)
	return h, nil
}

// notifyChanges calls Config.Changed after the set changes, one call at a time and without Host.mu.
func (h *Host) notifyChanges() {
	for {
		select {
		case <-h.changes:
			if h.config.Changed != nil {
				h.config.Changed()
			}
		case <-h.ctx.Done():
			return
		}
	}
}

// Apply makes the specs the desired state: it loads new modules, replaces changed ones and removes those that are not listed. It
// returns the validation errors by spec name. An invalid spec leaves the earlier spec of that name in effect. Loading continues in
// the background; see Status and Settle.
func (h *Host) Apply(specs []Spec) map[string]error {
	errs := map[string]error{}
	h.mu.Lock()
	defer h.mu.Unlock()
	defer h.removeUnreachable() // runs after the deferred drops
	named := map[string]bool{}
	for _, s := range specs {
		err := s.check()
		if err == nil && named[s.Name] {
			err = fault.New(fault.Spec, "name: %s is configured twice", safetext.Escape(s.Name, 100))
		}
		named[s.Name] = true
		if err != nil {
			errs[s.Name] = err
		}
		mh := h.histories[s.Name]
		if mh == nil {
			mh = newModuleHistory(h, s)
			h.histories[s.Name] = mh
			mh.start()
		}
		if err == nil {
			mh.update(s)
		} else if !mh.configured {
			mh.spec = s
		}
		mh.optional = s.Failure == OnFailureSkip
		mh.specErr = err
	}
	removed := false
	for name, mh := range h.histories {
		if !named[name] {
			mh.cancel()
			delete(h.histories, name)
			removed = removed || mh.live != nil
			defer h.drop(mh.takeModules()...)
		}
	}
	stored := len(h.cache.accepted)
	maps.DeleteFunc(h.cache.accepted, func(name string, _ acceptedVersion) bool { return !named[name] })
	if len(h.cache.accepted) < stored {
		h.cache.saveAcceptedState()
	}
	if removed || !reflect.DeepEqual(h.missing(), h.set.missing) {
		h.publishSet()
	}
	return errs
}

// Look triggers an immediate check of the named modules' sources, or of all sources if names is empty.
func (h *Host) Look(names ...string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for name, mh := range h.histories {
		if len(names) == 0 || slices.Contains(names, name) {
			mh.wake()
		}
	}
}

// Acquire returns the current set. The caller must call Release when its compile is done.
func (h *Host) Acquire() *Set {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.set.refs++
	return h.set
}

// Retain returns the set with another reference, which the caller must release.
func (s *Set) Retain() *Set {
	s.host.mu.Lock()
	defer s.host.mu.Unlock()
	s.refs++
	return s
}

// Release drops the reference from Acquire. A module is closed once neither a set nor the host refers to it.
func (s *Set) Release() {
	s.host.mu.Lock()
	defer s.host.mu.Unlock()
	s.host.unref(s)
}

func (h *Host) unref(s *Set) {
	if s.refs--; s.refs == 0 {
		h.drop(s.modules...)
	}
}

// missing returns the value for Set.Missing. It requires Host.mu.
func (h *Host) missing() map[string][]string {
	var scopes map[string][]string
	for name, mh := range h.histories {
		if mh.live != nil || mh.optional {
			continue
		}
		if scopes == nil {
			scopes = map[string][]string{}
		}
		if scopes[name] = mh.spec.Grant.Namespaces; mh.specErr != nil || len(scopes[name]) == 0 {
			scopes[name] = []string{"*"}
		}
	}
	return scopes
}

// publishSet replaces the current set with the live modules. It requires Host.mu.
func (h *Host) publishSet() {
	next := &Set{host: h, refs: 1, missing: h.missing()}
	for _, mh := range h.histories {
		if mh.live != nil {
			mh.live.refs++
			next.modules = append(next.modules, mh.live)
		}
	}
	slices.SortFunc(next.modules, func(a, b *module) int { return strings.Compare(a.spec.Name, b.spec.Name) })
	old := h.set
	h.set = next
	h.unref(old)
	select {
	case h.changes <- struct{}{}:
	default:
	}
}

// drop releases one reference to each module. It closes unreferenced modules and their unreferenced code. It requires Host.mu;
// closing does not block, because an unreferenced module has no call in flight.
func (h *Host) drop(modules ...*module) {
	for _, m := range modules {
		m.refs--
		switch m.refs {
		case 0:
			m.close()
			h.releaseCode(m.code)
		case 1: // The history and the current set both hold a live version, so this one is replaced. A rollback needs only its code.
			m.pool.closeIdle()
		}
	}
}

// Close stops the host and frees its modules. Acquired sets stay usable until they are released.
func (h *Host) Close() {
	h.cancel()
	h.group.Wait()
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, mh := range h.histories {
		defer h.drop(mh.takeModules()...)
	}
	h.histories = map[string]*moduleHistory{}
	h.publishSet()
}
