package envoy

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// cachedResource is the result of emitting one top-level IR node. resource is nil if the node is omitted.
type cachedResource[S any] struct {
	name        string
	src         *S
	resource    *ir.Resource
	diagnostics []snapshot.Diagnostic
	// refs holds the generations that the node's references were checked against.
	refs generations
	// id is the ID of the validation unit.
	id uint64
}

// generations identifies the state that references were resolved in: the sets of usable names, the scopes and Envoy's rejections.
// Equal values mean equal state.
type generations struct{ secrets, endpoints, clusters, routes, scopes, rejections uint64 }

// nameSet holds the names of the usable resources of one type. Its generation increases with each change.
type nameSet struct {
	names      map[string]struct{}
	generation uint64
	// recent is a ring buffer, indexed by generation, of the hashes of the last names that were added or removed.
	recent [32]uint64
}

func (w *nameSet) has(name string) bool { _, ok := w.names[name]; return ok }

// update adds or removes a name.
func (w *nameSet) update(name string, present bool) {
	if present == w.has(name) {
		return
	}
	if present {
		w.names[name] = struct{}{}
	} else {
		delete(w.names, name)
	}
	w.recent[w.generation%uint64(len(w.recent))] = wire.Hash([]byte(name))
	w.generation++
}

// resourceCache holds the emitted resources of one type, sorted by name, between calls of Emit.
type resourceCache[S any] struct {
	name    func(*S) string
	origins func(*S) []ir.Origin
	// onRemove is called with the name of each removed node. It may be nil.
	onRemove  func(name string)
	kind      string
	entries   []*cachedResource[S]
	resources []*ir.Resource
	// diagnostics are those of all entries.
	diagnostics []snapshot.Diagnostic
	usable      nameSet
	// nodes and refs are those of the last update.
	nodes []*S
	refs  generations
}

// update makes the cache match the program's nodes. It reuses an entry if the node pointer and refs are unchanged. Otherwise it calls
// build with the previous entry of that name, or nil.
func (s *resourceCache[S]) update(nodes []*S, refs generations, build func(n *S, old *cachedResource[S]) *cachedResource[S]) {
	if s.entries != nil && refs == s.refs && ir.SameNodes(nodes, s.nodes) {
		s.nodes = nodes // The next comparison with this slice takes constant time.
		return
	}
	s.nodes, s.refs = nodes, refs
	if s.usable.names == nil {
		s.usable.names = make(map[string]struct{}, len(nodes))
	}
	byName := func(a, b *S) int { return strings.Compare(s.name(a), s.name(b)) }
	if !slices.IsSortedFunc(nodes, byName) {
		nodes = slices.Clone(nodes)
		slices.SortStableFunc(nodes, byName)
	}
	units := make([]*cachedResource[S], 0, len(nodes))
	changed := false
	prev := s.entries
	for _, n := range nodes {
		if len(prev) > 0 && prev[0].src == n && prev[0].refs == refs && prev[0].name != "" {
			units, prev = append(units, prev[0]), prev[1:] // unchanged
			continue
		}
		name := s.name(n)
		for len(prev) > 0 && prev[0].name < name {
			s.remove(prev[0])
			prev, changed = prev[1:], true
		}
		var old *cachedResource[S]
		if len(prev) > 0 && prev[0].name == name {
			old, prev = prev[0], prev[1:]
		}
		if last := len(units) - 1; last >= 0 && units[last].name == name {
			if units[last].src != n {
				units[last] = s.duplicate(units[last], n)
				changed = true
			}
			continue
		}
		u := old
		if u == nil || u.src != n || u.refs != refs || u.name == "" {
			u = build(n, old)
			u.name, u.src, u.refs = name, n, refs
			keepResource(u, old)
			changed = true
			s.usable.update(name, u.resource != nil)
		}
		units = append(units, u)
	}
	for _, u := range prev {
		s.remove(u)
		changed = true
	}
	if !changed && s.entries != nil {
		return
	}
	s.entries, s.diagnostics = units, nil
	for _, u := range units {
		if len(u.diagnostics) > 0 {
			s.diagnostics = append(s.diagnostics, u.diagnostics...)
		}
	}
	resources := make([]*ir.Resource, 0, len(units))
	for _, u := range units {
		if u.resource != nil {
			resources = append(resources, u.resource)
		}
	}
	if !slices.Equal(resources, s.resources) {
		s.resources = resources
	}
}

func (s *resourceCache[S]) remove(u *cachedResource[S]) {
	s.usable.update(u.name, false)
	if s.onRemove != nil {
		s.onRemove(u.name)
	}
}

// duplicate returns a copy of the entry with a diagnostic for a later node of the same name. The copy has no src, so that the next
// update checks it again.
func (s *resourceCache[S]) duplicate(u *cachedResource[S], later *S) *cachedResource[S] {
	c := *u
	c.src = nil
	f := checks.Errors{}
	f.Add(checks.CodeDuplicate, "name", "another resource with this name takes precedence")
	c.diagnostics = append(slices.Clone(u.diagnostics), f.Diagnostics(checks.UnitName(s.kind, u.name), checks.EffectOmitted, s.origins(later))...)
	return &c
}

// keepResource reuses the previous *ir.Resource if the new one is equal, so that later stages can compare pointers.
func keepResource[S any](u, old *cachedResource[S]) {
	if old == nil || old.resource == nil || u.resource == nil || old.resource == u.resource {
		return
	}
	o, n := old.resource, u.resource
	if o.Version == n.Version && len(o.Value) == len(n.Value) && o.EndpointSet == n.EndpointSet && slices.Equal(o.Origins, n.Origins) {
		u.resource = o
	}
}
