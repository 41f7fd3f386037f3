package wasm

import (
	"sync"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

// maxCachedResults limits the number of cached units per module.
const maxCachedResults = 200_000

type unitKey struct {
	phase   abi.Phase
	key     string
	preview bool
}

// unitResult is a module's result for one unit. It is a pure function of the module's digest, its settings, the unit's content
// and the answers to its look-ups.
type unitResult struct {
	// in and out are the unit's hashes before and after the module ran. They are equal if nothing changed.
	in, out snapshot.Hash
	// origins is the Origins.Hash that a Rego translator received.
	origins snapshot.Hash
	// after is the unit with the module's operations applied; nil when nothing changed.
	after []abi.Item
	// before is the unchanged unit. It is set only if after is nil.
	before      []abi.Item
	writes      []Write
	diagnostics []abi.Diagnostic
	lookups     []recordedLookup
	// checked links the writes to those of earlier modules that they do not conflict with. It is nil before the first reuse.
	checked *writeChain
	// settled is set on the result of a unit's first module.
	settled *settledUnit
	// excluded are the members that the module failed on. division is set if the unit was translated in parts.
	excluded []Exclusion
	division *division
	// stale marks a result from an earlier version of the module. It can be a fallback, but never a cache hit.
	stale bool
	// sources are those of the unit.
	sources []snapshot.Ref
}

// resultCache is an LRU cache of the last successful result for each unit.
type resultCache struct {
	mu      sync.Mutex
	results simplelru.LRUCache[unitKey, *cachedResult]
}

// cachedResult repeats the key and the result's sources, because each compile passes those of all results to drop.
type cachedResult struct {
	key     unitKey
	sources []snapshot.Ref
	result  *unitResult
}

func newResultCache(limit int) *resultCache {
	results, _ := simplelru.NewLRU[unitKey, *cachedResult](limit, nil) // fails only without capacity
	return &resultCache{results: results}
}

// get returns the last successful result for the unit, or nil. The caller must compare its input hash.
func (m *resultCache) get(k unitKey) *unitResult {
	m.mu.Lock()
	defer m.mu.Unlock()
	if cached, found := m.results.Get(k); found {
		return cached.result
	}
	return nil
}

func (m *resultCache) put(k unitKey, a *unitResult) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.results.Add(k, &cachedResult{key: k, sources: a.sources, result: a})
}

// copyFrom imports the results of the previous version, marked as stale. If the first calls of the new version fail, the units keep
// the previous version's output. If phase lower has other units now, its results would never be replaced, so they are left out.
func (m *resultCache) copyFrom(o *resultCache, withLower bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, old := range o.results.Values() { // the least recently used first
		if old.key.phase == abi.Lower && !withLower {
			continue
		}
		a := *old.result
		a.stale = true
		m.put(old.key, &a)
	}
}

// DropResults removes the obsolete units' results from the live and the kept versions of all modules, and the circuit breakers that are
// not in use. It returns the number of remaining results. isObsolete receives the Key and the Sources of a unit, and must not call the
// host. Only dry runs may be in progress.
func (h *Host) DropResults(isObsolete func(p abi.Phase, key string, sources []snapshot.Ref) bool) (remaining int) {
	var versions []*module
	h.mu.Lock()
	for _, mh := range h.histories {
		versions = append(versions, mh.previous...)
		if mh.live != nil {
			versions = append(versions, mh.live)
		}
	}
	h.mu.Unlock()
	for _, m := range versions {
		remaining += m.results.drop(isObsolete)
		m.breakers.dropIdle()
	}
	return remaining
}

func (m *resultCache) drop(isObsolete func(abi.Phase, string, []snapshot.Ref) bool) (remaining int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, cached := range m.results.Values() {
		if isObsolete(cached.key.phase, cached.key.key, cached.sources) {
			m.results.Remove(cached.key)
		}
	}
	return m.results.Len()
}
