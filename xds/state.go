package xds

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// publishedSet is the immutable result of one call to Publish. Each list in set is sorted by name.
type publishedSet struct {
	seq uint64
	// given has the resources that were passed to Publish. In set, route configurations are named after their chains' guards.
	given, set ir.ResourceSet
	// allRoutes has the route configurations of both.
	allRoutes []*ir.Resource
	// listeners and routes hold the renaming of each resource of given, for the next publication.
	listeners map[*ir.Resource]guardedListener
	routes    map[guardedRoutes]*ir.Resource
	at        time.Time
}

func (s *publishedSet) find(typeURL, name string) *ir.Resource { return ir.Find(s.set[typeURL], name) }

func byName(a, b *ir.Resource) int { return strings.Compare(a.Name, b.Name) }

// sortedSet returns the set with each list sorted by name and free of nils and duplicates. Lists that already are so are
// shared. old must be such a set. Resources that are shared with it by pointer need no name comparison, which keeps large
// sets cheap.
func sortedSet(set, old ir.ResourceSet) ir.ResourceSet {
	out := make(ir.ResourceSet, len(set))
	for t, list := range set {
		if !isSortedUnique(list, old[t]) {
			list = slices.DeleteFunc(slices.Clone(list), func(r *ir.Resource) bool { return r == nil })
			slices.SortStableFunc(list, byName)
			list = slices.CompactFunc(list, func(a, b *ir.Resource) bool { return a.Name == b.Name })
		}
		out[t] = list
	}
	return out
}

func isSortedUnique(list, old []*ir.Resource) bool {
	if ir.SameNodes(list, old) {
		return true
	}
	i, known := 0, false // known: the previous element of list came from old[:i]
	for j, r := range list {
		for i < len(old) && old[i] != r && r != nil && old[i].Name < r.Name {
			i++
		}
		if i < len(old) && old[i] == r {
			if !known && j > 0 && list[j-1].Name >= r.Name {
				return false
			}
			i, known = i+1, true
			continue
		}
		if r == nil || j > 0 && list[j-1].Name >= r.Name {
			return false
		}
		known = false
	}
	return true
}

// diffSorted calls changed, in order, for each name at which two sorted lists differ. Resources with the same pointer or
// version are equal. A nil argument means that the name is not in that list.
func diffSorted(old, new []*ir.Resource, changed func(old, new *ir.Resource)) {
	for a, b := range ir.Changes(old, new) {
		switch {
		case a == nil, b == nil, a.Version != b.Version:
			changed(a, b)
		case b.Type == ir.TypeCluster && !slices.Equal(a.Origins, b.Origins): // The origins decide whether it is restricted.
			changed(a, b)
		}
	}
}

// digest returns the version of a group of resources and removed names. It is a content hash, so every replica and every
// restart computes the same version.
func digest(resources []*ir.Resource, removed []string) string {
	h := sha256.New()
	var line []byte
	for _, r := range resources {
		line = append(append(append(append(line[:0], r.Name...), 0), r.Version...), '\n')
		h.Write(line)
	}
	for _, name := range removed {
		h.Write(append(append(line[:0], name...), '\n'))
	}
	return hex.EncodeToString(h.Sum(nil)[:16])
}
