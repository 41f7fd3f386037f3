package modules

import (
	"fmt"
	"hash/fnv"
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

// unitCache holds the members of a unit of phase ir or xds, and the unit's last output.
type unitCache[T comparable] struct {
	members []T
	hash    snapshot.Hash
	tenant  string
	origins []snapshot.Ref
	seen    bool
	// items returns the members as JSON, which it encodes only once. It is set in phase xds.
	items func() []abi.Item
	// regoOrigins is filled once a Rego translator receives the unit.
	regoOrigins originCache
	// failedClosed is set if a required module failed on a member. Such members never fall back to the unchanged resource.
	failedClosed bool
	output[T]
}

// output is the decoded result of a unit. outcomeHash identifies the outcome that it was decoded from.
type output[T comparable] struct {
	outcomeHash snapshot.Hash
	changed     bool
	passed      bool // some compile did not block the unit
	result      []T
	writes      []translators.Written
	diagnostics []snapshot.Diagnostic
	// program is the IR from which the result was made. outdated is set if a failure keeps the result of an earlier one.
	program  *ir.Program
	outdated bool
}

// unitCaches holds the caches of one phase by unit key.
type unitCaches[T comparable] map[string]*unitCache[T]

// get returns the cache of a unit. describe adds a member to the hash and returns its origins.
func (all *unitCaches[T]) get(key string, members []T, describe func(T, *hasher) []snapshot.Ref) *unitCache[T] {
	m := (*all)[key]
	if m == nil || !slices.Equal(m.members, members) {
		last := m
		m = &unitCache[T]{members: members}
		if last != nil && last.passed { // Otherwise the output closes other members.
			m.output = last.output
		}
		var h hasher
		for _, x := range members {
			m.origins = append(m.origins, describe(x, &h)...)
		}
		slices.SortFunc(m.origins, snapshot.Ref.Compare)
		m.origins = slices.Compact(m.origins)
		m.hash, m.tenant = h.hash(), tenant(m.origins)
		if *all == nil {
			*all = unitCaches[T]{}
		}
		(*all)[key] = m
	}
	m.seen = true
	return m
}

// sweep evicts the caches that get has not returned since the last sweep.
func (all unitCaches[T]) sweep() {
	for key, m := range all {
		if !m.seen {
			delete(all, key)
		}
		m.seen = false
	}
}

// buckets is the number of sets into which the clusters of one tenant are split by name, so that a unit stays small and a
// change of one cluster affects few others.
const buckets = 64

// addBuckets calls add for each set of clusters, in the order of their keys.
func addBuckets[T any](clusters []T, identify func(T) (string, []ir.Origin), add func(key string, members []T)) {
	sets := map[string][]T{}
	for _, c := range clusters {
		name, origins := identify(c)
		h := fnv.New32a()
		h.Write([]byte(name))
		key := fmt.Sprintf("clusters %s %02d", tenant(origins), h.Sum32()%buckets)
		sets[key] = append(sets[key], c)
	}
	for _, key := range slices.Sorted(maps.Keys(sets)) {
		add(key, sets[key])
	}
}

// cachedUnit is a unit with its cache.
type cachedUnit[T comparable] struct {
	unit  wasm.Unit
	cache *unitCache[T]
	// config is the route configuration of a virtual host in phase ir, and "" for other units.
	config string
}

// phase runs modules on the nodes of the IR or on Envoy resources.
type phase[T comparable] struct {
	name abi.Phase
	// decode decodes a changed unit into its cache.
	decode func(m *unitCache[T], key string, o *wasm.Outcome)
	// closed returns the replacements for members that fail closed.
	closed func(...T) []T
}

// run updates the output of each unit, and applies the fallback for a blocked unit.
func (p phase[T]) run(r *run, program *ir.Program, units []cachedUnit[T]) (found []snapshot.Diagnostic) {
	for i := range units {
		var sources []snapshot.Ref // The results of all modules share it. Those of one unit run one after the other.
		units[i].unit.Sources = func() []snapshot.Ref {
			if sources == nil {
				sources = sourcesOf(r.inputs.snapshot, units[i].cache.origins)
			}
			return sources
		}
	}
	for i, o := range r.runUnits(p.name, plainUnits(units)) {
		key, m := units[i].unit.Key, units[i].cache
		kept := slices.ContainsFunc(o.Failures, func(f wasm.Failure) bool { return f.Action == wasm.OnFailureKeep })
		o.Blocked = o.Blocked || kept && !m.passed && !r.modules.isDryRun // The input of that output is not known.
		m.outdated = (kept || o.Blocked) && m.passed
		if !m.outdated {
			m.program = program
		}
		m.passed = m.passed || !o.Blocked
		action := codeFailed.Class.Fallback(m.passed)
		found = append(found, r.diagnostics(&o, key, blockedEffect(p.name, action), func() []snapshot.Ref { return m.origins })...)
		switch {
		case o.Blocked:
			if action == snapshot.FailClosed && m.result == nil {
				m.result, m.changed = p.closed(m.members...), true
			}
		case m.result != nil && m.outcomeHash == o.Hash && o.Changed == m.changed && (o.Changed || slices.Equal(m.result, m.members)):
		case !o.Changed:
			m.outcomeHash, m.changed, m.result, m.writes, m.diagnostics = o.Hash, false, m.members, nil, nil
		default:
			m.outcomeHash, m.changed = o.Hash, true
			p.decode(m, key, &o)
		}
		m.failedClosed = slices.ContainsFunc(o.Failures, failsClosed) || slices.ContainsFunc(o.Excluded, func(e wasm.Exclusion) bool { return failsClosed(e.Failure) })
		found = append(found, m.diagnostics...)
		r.recordWrites(m.writes)
	}
	return found
}

func plainUnits[T comparable](units []cachedUnit[T]) []wasm.Unit {
	plain := make([]wasm.Unit, len(units))
	for i := range units {
		plain[i] = units[i].unit
	}
	return plain
}
