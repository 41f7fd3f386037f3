package modules

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/modules/wasmroutes"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

// lookupSource has the objects that look-ups can find. The zero value has none.
type lookupSource struct {
	snapshot *snapshot.Snapshot
	hidden   map[snapshot.Ref]bool
}

// find returns the objects that a normalized query selects, sorted by name.
func (from lookupSource) find(q abi.Query) (found []*snapshot.Object) {
	if from.snapshot == nil {
		return nil
	}
	kind, namespaces := wasmroutes.Kind(q.Kind), []string{q.Namespace}
	if q.Namespace == "default" {
		namespaces = append(namespaces, "")
	}
	for _, namespace := range namespaces {
		if q.Name == "" {
			found = slices.AppendSeq(found, snapshot.NewView(from.snapshot).ListIn(kind, namespace))
		} else if o := from.snapshot.Get(kind, namespace, q.Name); o != nil {
			found = append(found, o)
		}
	}
	slices.SortStableFunc(found, func(a, b *snapshot.Object) int { return cmp.Compare(a.Name, b.Name) })
	return slices.DeleteFunc(found, func(o *snapshot.Object) bool { return from.hidden[o.Ref] || !exposable(o) })
}

// recording returns a wasm.Unit.Lookup that appends its queries to a list.
func (from lookupSource) recording(queries *[]abi.Query) func(abi.Query) []abi.Item {
	return func(q abi.Query) (items []abi.Item) {
		q = normalized(q)
		*queries = append(*queries, q)
		for _, o := range from.find(q) {
			items = append(items, objectItem(o, true))
		}
		return items
	}
}

// version identifies the answers to the queries.
func (from lookupSource) version(queries []abi.Query) snapshot.Hash {
	var h hasher
	for _, q := range queries {
		for _, o := range from.find(q) {
			h.add(o.Hash)
		}
	}
	return h.hash()
}

// normalized treats no namespace as "default". A custom object in a file can lack one, whether or not its kind is cluster-scoped.
func normalized(q abi.Query) abi.Query {
	q.Namespace = cmp.Or(q.Namespace, "default")
	return q
}

func distinctQueries(queries []abi.Query) []abi.Query {
	slices.SortFunc(queries, func(a, b abi.Query) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	})
	return slices.Compact(queries)
}

// queryIndex has some objects under each query that selects them.
type queryIndex map[abi.Query][]snapshot.Ref

func (x queryIndex) add(ref snapshot.Ref) {
	for _, name := range []string{ref.Name, ""} {
		q := normalized(abi.Query{Kind: ref.GroupKind().String(), Namespace: ref.Namespace, Name: name})
		x[q] = append(x[q], ref)
	}
}

func (x queryIndex) selectedBy(queries []abi.Query) (refs []snapshot.Ref) {
	for _, q := range queries {
		refs = append(refs, x[q]...)
	}
	return refs
}

// changedObjects returns the objects that appeared, changed or disappeared since the last compile.
func (l *lowering) changedObjects() queryIndex {
	changed := queryIndex{}
	if last := l.modules.lowered.snapshot; last != nil {
		for _, c := range l.snapshot.Changes(last) {
			changed.add(c.Ref())
		}
	}
	return changed
}

// guardQueries returns the queries of a unit that can find a guard: those for custom kinds and ConfigMaps.
func (l *lowering) guardQueries(k *loweredUnit) (queries []abi.Query) {
	for _, q := range k.queries {
		if len(k.input.members) > 1 {
			q.Name = "" // Each member stores the list, so it must not grow with their number.
		}
		if q.Kind == "ConfigMap" || !isBuiltIn(l.inputs.known, wasmroutes.Kind(q.Kind)) {
			queries = append(queries, q)
		}
	}
	return distinctQueries(queries)
}

// lookupVersion is the part of lastgood.Output.Inputs that covers look-ups, as " HASH QUERIES". It has the queries, because a
// call that fails later may not get as far as asking them.
func (l *lowering) lookupVersion(queries []abi.Query) string {
	return " " + lookupSource{snapshot: l.snapshot}.version(queries).String() + " " + string(encode(queries))
}

// hasSameInputs reports whether the inputs of an object's last good output are unchanged.
func (l *lowering) hasSameInputs(k *loweredUnit, s *sourceObject) bool {
	parts := strings.SplitN(s.last.Inputs, " ", 3)
	var queries []abi.Query
	if len(parts) < 3 || json.Unmarshal([]byte(parts[2]), &queries) != nil {
		return s.last.Inputs == s.inputs
	}
	return s.last.Inputs == k.inputVersions[s.Namespace]+l.lookupVersion(queries)
}

// LookedUp returns the objects that each custom object's unit found by name in the last compile.
func (m *Modules) LookedUp() map[snapshot.Ref][]snapshot.Ref {
	from, byReader := lookupSource{snapshot: m.lowered.snapshot}, map[snapshot.Ref][]snapshot.Ref{}
	for _, k := range m.lowered.units {
		var found []snapshot.Ref
		for _, q := range k.queries {
			if q.Name == "" {
				continue
			}
			for _, o := range from.find(q) {
				found = append(found, o.Ref)
			}
		}
		for _, member := range k.input.members {
			byReader[member.Ref] = found
		}
	}
	return byReader
}
