package policies

import (
	"iter"
	"maps"

	"github.com/chancery-gateway/chancery/snapshot"
)

// dependents maps a key to the objects that depend on it.
type dependents[K comparable] map[K]map[snapshot.Ref]bool

// replace changes the keys that an object depends on.
func (d dependents[K]) replace(ref snapshot.Ref, before, after []K) {
	for _, k := range before {
		delete(d[k], ref)
		if len(d[k]) == 0 {
			delete(d, k)
		}
	}
	for _, k := range after {
		if d[k] == nil {
			d[k] = map[snapshot.Ref]bool{}
		}
		d[k][ref] = true
	}
}

// mark adds the objects that depend on any of the keys to a set.
func (d dependents[K]) mark(keys iter.Seq[K], set map[snapshot.Ref]bool) {
	for k := range keys {
		maps.Copy(set, d[k])
	}
}
