package snapshot

import (
	"iter"
	"strings"
)

// Index finds objects by keys that are computed from their content. A stage that looks up a key depends only on the
// objects with that key, whereas View.List depends on the whole kind.
type Index struct {
	name string
	keys func(*Object) []string
}

// indexGroup is the group of the references that record the lookup of a key.
const indexGroup = "chancery.dev/index"

var indexes = map[GroupKind][]*Index{}

// NewIndex registers an index that every snapshot maintains for the given kinds. Call it from a package variable, with a
// unique name. keys must be a pure function; it runs whenever an object of these kinds changes.
func NewIndex(name string, keys func(*Object) []string, kinds ...GroupKind) *Index {
	index := &Index{name: name, keys: keys}
	for _, k := range kinds {
		indexes[k] = append(indexes[k], index)
	}
	return index
}

var slicesByService = NewIndex("slices", func(o *Object) []string {
	if s, ok := o.Spec.(*EndpointSlice); ok {
		return []string{o.Namespace + "/" + s.Service}
	}
	return nil
}, KindEndpointSlice, KindEndpoints)

// Lookup yields the objects with the key, sorted by kind, namespace and name, and records the read.
func (v *View) Lookup(index *Index, key string) iter.Seq[*Object] {
	v.refs = append(v.refs, index.ref(key))
	return func(yield func(*Object) bool) {
		for o := range v.snapshot.lookup(index, key) {
			if v.Visible(o.Ref) && !yield(o) {
				return
			}
		}
	}
}

// Lookups returns the references of the calls to View.Lookup and View.Service that the change affects.
func (c Change) Lookups() []Ref {
	var refs []Ref
	if ref := c.Ref(); ref.GroupKind() == KindService && !sameDecoded(c.Old, c.New) {
		refs = append(refs, decodedServiceRef(ref.Namespace, ref.Name))
	}
	for _, index := range indexes[c.Ref().GroupKind()] {
		for _, o := range [...]*Object{c.Old, c.New} {
			if o == nil {
				continue
			}
			for _, key := range index.keys(o) {
				refs = append(refs, index.ref(key))
			}
		}
	}
	return refs
}

func (x *Index) ref(key string) Ref { return Ref{Group: indexGroup, Kind: x.name, Name: key} }

// prefix starts the tree keys of all objects with the key. 0xff does not occur in UTF-8.
func (x *Index) prefix(key string) string { return x.name + "\xff" + key + "\xff" }

func (s *Snapshot) lookup(index *Index, key string) iter.Seq[*Object] {
	prefix := index.prefix(key)
	return func(yield func(*Object) bool) {
		s.indexed.Ascend(prefix, func(k string, o *Object) bool {
			return strings.HasPrefix(k, prefix) && yield(o)
		})
	}
}

// indexEntries returns the object's keys in Snapshot.indexed.
func indexEntries(o *Object) []string {
	var entries []string
	for _, index := range indexes[o.GroupKind()] {
		for _, k := range index.keys(o) {
			entries = append(entries, index.prefix(k)+o.Kind+"\x00"+key(o.Namespace, o.Name))
		}
	}
	return entries
}
