package wasm

import (
	"slices"
	"sync"

	"github.com/chancery-gateway/chancery/wasm/fault"
)

// writeChain has the writes of the modules that have run on a unit, from the last module to the first. nil is the empty chain.
//
// Cached results keep their links. If every module's result comes from the cache, the chain is therefore the same pointer as in
// the last compile, and an edit elsewhere neither compares nor copies its writes.
type writeChain struct {
	earlier *writeChain
	writes  []Write

	once   sync.Once
	cached []Write
}

// list returns the writes in the order of their modules. The caller must not modify them.
func (c *writeChain) list() []Write {
	var parts [][]Write
	for link := c; link != nil; link = link.earlier {
		parts = append(parts, link.writes)
	}
	if len(parts) == 1 {
		return slices.Clip(parts[0])
	}
	slices.Reverse(parts)
	return slices.Clip(slices.Concat(parts...))
}

// cachedList is list for a unit's last link. On each link, the cache would grow with the square of the number of modules.
func (c *writeChain) cachedList() []Write {
	if c == nil {
		return nil
	}
	c.once.Do(func() { c.cached = c.list() })
	return c.cached
}

func (a *unitResult) isCheckedAgainst(earlier *writeChain) bool {
	return a.checked != nil && a.checked.earlier == earlier
}

// writesAfter returns the chain with the result's writes added.
func (a *unitResult) writesAfter(earlier *writeChain) *writeChain {
	if a.isCheckedAgainst(earlier) {
		return a.checked
	}
	return &writeChain{earlier: earlier, writes: a.writes}
}

// reuse returns a cached result unless it conflicts with earlier writes. An equal input does not rule that out, because an
// earlier module can get another priority.
func (s *Set) reuse(m *module, k unitKey, a *unitResult, earlier *writeChain) (*unitResult, error) {
	changesNothing := a.after == nil && len(a.writes) == 0
	if changesNothing || a.isCheckedAgainst(earlier) {
		return a, nil
	}
	if err := conflicts(earlier.list(), a.writes); err != nil {
		return nil, err
	}
	if s.dryRun {
		return a, nil
	}
	linked := *a // Concurrent dry runs read the cached result.
	linked.checked = a.writesAfter(earlier)
	m.results.put(k, &linked)
	return &linked, nil
}

// conflicts returns an error if writes overlaps a field that an earlier module of equal priority wrote.
func conflicts(earlier, writes []Write) error {
	if len(earlier) == 0 || len(writes) == 0 {
		return nil
	}
	type place struct {
		item itemKey
		path string
	}
	written, above := map[place]*Write{}, map[place]*Write{} // above holds the ancestors of the written fields
	for i := range earlier {
		w := &earlier[i]
		if w.priority != writes[0].priority {
			continue
		}
		k := itemKey{w.Kind, w.Namespace, w.Name}
		written[place{k, w.path.String()}] = w
		for n := range w.path {
			above[place{k, w.path[:n].String()}] = w
		}
	}
	if len(written) == 0 {
		return nil
	}
	for i := range writes {
		w := &writes[i]
		k := itemKey{w.Kind, w.Namespace, w.Name}
		e := above[place{k, w.path.String()}]
		for n := 0; e == nil && n <= len(w.path); n++ {
			e = written[place{k, w.path[:n].String()}]
		}
		if e != nil {
			return fault.New(fault.Conflict, "%s%s was written by %s, which has priority %d too", k, atField(w.path), e.Module, e.priority)
		}
	}
	return nil
}
