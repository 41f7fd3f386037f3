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

// memo holds the members of a unit of phase ir or xds, and the unit's last output.
type memo[T comparable] struct {
	members []T
	hash    snapshot.Hash
	tenant  string
	origins []snapshot.Ref
	seen    bool
	// failedClosed is set if a required module failed on a member. Such members never fall back to the unchanged resource.
	failedClosed bool
	output[T]
}

// output is what modules made of the unit whose outcome had the hash made.
type output[T comparable] struct {
	made    snapshot.Hash
	changed bool
	passed  bool // some compile did not block the unit
	result  []T
	writes  []translators.Written
	found   []snapshot.Diagnostic
	// program is the IR from which the result was made. outdated is set if a failure keeps the result of an earlier one.
	program  *ir.Program
	outdated bool
}

// memos holds the memos of one phase by unit key.
type memos[T comparable] map[string]*memo[T]

// get returns the memo of a unit. describe adds a member to the hash and returns its origins.
func (all *memos[T]) get(key string, members []T, describe func(T, *hasher) []snapshot.Ref) *memo[T] {
	m := (*all)[key]
	if m == nil || !slices.Equal(m.members, members) {
		last := m
		m = &memo[T]{members: members}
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
			*all = memos[T]{}
		}
		(*all)[key] = m
	}
	m.seen = true
	return m
}

// sweep evicts the memos that get has not returned since the last sweep.
func (all memos[T]) sweep() {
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

// memoUnit is a unit with its memo.
type memoUnit[T comparable] struct {
	unit wasm.Unit
	memo *memo[T]
	// config is the route configuration of a virtual host in phase ir, and "" for other units.
	config string
}

// phase runs modules on the nodes of the IR or on Envoy resources.
type phase[T comparable] struct {
	name abi.Phase
	// take decodes a changed unit into its memo.
	take func(m *memo[T], key string, o *wasm.Outcome)
	// closed returns the replacements for members that fail closed.
	closed func(...T) []T
}

// run updates the output of each unit, and applies the fallback for a blocked unit.
func (p phase[T]) run(r *run, program *ir.Program, units []memoUnit[T]) (found []snapshot.Diagnostic) {
	for i, o := range r.runUnits(p.name, plainUnits(units)) {
		key, m := units[i].unit.Key, units[i].memo
		kept := slices.ContainsFunc(o.Failures, func(f wasm.Failure) bool { return f.Action == wasm.OnFailureKeep })
		o.Blocked = o.Blocked || kept && !m.passed && !r.modules.aside // The input of that output is not known.
		m.outdated = (kept || o.Blocked) && m.passed
		if !m.outdated {
			m.program = program
		}
		m.passed = m.passed || !o.Blocked
		action := codeFailed.Class.Fallback(m.passed)
		found = append(found, r.findings(&o, key, blockedEffect(p.name, action), func() []snapshot.Ref { return m.origins })...)
		switch {
		case o.Blocked:
			if action == snapshot.FailClosed && m.result == nil {
				m.result, m.changed = p.closed(m.members...), true
			}
		case m.result != nil && m.made == o.Hash && o.Changed == m.changed && (o.Changed || slices.Equal(m.result, m.members)):
		case !o.Changed:
			m.made, m.changed, m.result, m.writes, m.found = o.Hash, false, m.members, nil, nil
		default:
			m.made, m.changed = o.Hash, true
			p.take(m, key, &o)
		}
		m.failedClosed = slices.ContainsFunc(o.Failures, failsClosed) || slices.ContainsFunc(o.Excluded, func(e wasm.Exclusion) bool { return failsClosed(e.Failure) })
		found = append(found, m.found...)
		r.wrote(m.writes)
	}
	return found
}

func plainUnits[T comparable](units []memoUnit[T]) []wasm.Unit {
	plain := make([]wasm.Unit, len(units))
	for i := range units {
		plain[i] = units[i].unit
	}
	return plain
}
