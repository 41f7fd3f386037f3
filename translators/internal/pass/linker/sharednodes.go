package linker

import (
	"iter"
	"maps"
	"reflect"
	"slices"

	"github.com/tidwall/btree"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// sharedNodes holds the nodes of one type (clusters, secrets or endpoint requests) that several objects can define under one name.
// Those objects are the node's users and become its origins. A node exists while it has a user, and keeps its pointer until its
// content or its set of users changes.
type sharedNodes[T any] struct {
	kind   nodeKind[T]
	nodes  *btree.Map[string, *sharedNode[T]]
	all    []*T
	stale  bool
	unused map[snapshot.Ref]bool // the argument of the last call of list
}

// sharedNode is one node with each user's definition of it. The definitions move from few to many above maxFewUsers.
type sharedNode[T any] struct {
	few   []nodeUse[T]
	many  map[snapshot.Ref]*T
	node  *T
	dirty bool

	// These are used only with many. origins is the sorted result of the last relink, which the node shares, so it must not be
	// modified. added and removed are the changes since then.
	origins        []ir.Origin
	added, removed []snapshot.Ref
}

type nodeUse[T any] struct {
	user snapshot.Ref
	node *T
}

// maxFewUsers is the number of users up to which a slice is used instead of a map.
const maxFewUsers = 8

func (t *sharedNode[T]) get(by snapshot.Ref) *T {
	if t.many != nil {
		return t.many[by]
	}
	for i := range t.few {
		if t.few[i].user == by {
			return t.few[i].node
		}
	}
	return nil
}

func (t *sharedNode[T]) set(by snapshot.Ref, node *T) {
	if t.many == nil {
		for i := range t.few {
			if t.few[i].user == by {
				t.few[i].node = node
				return
			}
		}
		if len(t.few) < maxFewUsers {
			t.few = append(t.few, nodeUse[T]{by, node})
			return
		}
		t.many = make(map[snapshot.Ref]*T, 2*maxFewUsers)
		for _, u := range t.few {
			t.many[u.user] = u.node
		}
		t.few = nil
	}
	t.many[by] = node
}

func (t *sharedNode[T]) remove(by snapshot.Ref) {
	if t.many != nil {
		delete(t.many, by)
		return
	}
	t.few = slices.DeleteFunc(t.few, func(u nodeUse[T]) bool { return u.user == by })
}

// users yields the node's users in no particular order.
func (t *sharedNode[T]) users() iter.Seq[snapshot.Ref] {
	return func(yield func(snapshot.Ref) bool) {
		for by := range t.many {
			if !yield(by) {
				return
			}
		}
		for i := range t.few {
			if !yield(t.few[i].user) {
				return
			}
		}
	}
}

// nodeKind holds the operations that sharedNodes needs for a node type.
type nodeKind[T any] struct {
	name  func(*T) string
	equal func(a, b *T) bool
	// merge returns the node with the given origins. It may return its argument if that already has them.
	merge func(node *T, origins []ir.Origin) *T
	// prefers, unless nil, selects a user whose definition replaces that of the first user.
	prefers func(t *sharedNode[T], user ir.Origin) bool
}

// withOrigins returns the merge function for nodes with this field of origins.
func withOrigins[T any](field func(*T) *[]ir.Origin) func(*T, []ir.Origin) *T {
	return func(node *T, origins []ir.Origin) *T {
		if !slices.Equal(*field(node), origins) {
			node = new(*node)
			*field(node) = origins
		}
		return node
	}
}

var clusterNode = nodeKind[ir.Cluster]{
	name:  func(c *ir.Cluster) string { return c.Name },
	equal: func(a, b *ir.Cluster) bool { return reflect.DeepEqual(a, b) }, // the cluster of a TCP route keeps its name when it changes
	merge: withOrigins(func(c *ir.Cluster) *[]ir.Origin { return &c.Origins }),
	prefers: func(t *sharedNode[ir.Cluster], user ir.Origin) bool {
		return user.Kind != "Mapping" && t.get(user).TrafficDefaults // Testing the kind saves a lookup for each Mapping.
	},
}

var secretNode = nodeKind[ir.Secret]{
	name: func(s *ir.Secret) string { return s.Name },
	equal: func(a, b *ir.Secret) bool {
		if a == b {
			return true
		}
		return a.Fingerprint == b.Fingerprint && a.Fingerprint != ""
	},
	merge: withOrigins(func(s *ir.Secret) *[]ir.Origin { return &s.Origins }),
}

var requestNode = nodeKind[ir.EndpointRequest]{
	name:  func(r *ir.EndpointRequest) string { return r.Name },
	equal: func(a, b *ir.EndpointRequest) bool { return *a == *b },
	merge: func(r *ir.EndpointRequest, _ []ir.Origin) *ir.EndpointRequest { return r },
}

func newSharedNodes[T any](kind nodeKind[T]) sharedNodes[T] {
	return sharedNodes[T]{kind: kind, nodes: &btree.Map[string, *sharedNode[T]]{}}
}

// update replaces the nodes that one object defines.
func (j *sharedNodes[T]) update(user snapshot.Ref, old, now []*T) {
	for _, n := range now {
		name := j.kind.name(n)
		t, _ := j.nodes.Get(name)
		if t == nil {
			t = &sharedNode[T]{}
			j.nodes.Set(name, t)
		}
		had := t.get(user)
		if had == nil || !j.kind.equal(had, n) {
			t.dirty, j.stale = true, true
		}
		if had == nil && t.many != nil {
			t.added = append(t.added, user)
		}
		t.set(user, n)
	}
	for _, o := range old {
		name := j.kind.name(o)
		if slices.ContainsFunc(now, func(n *T) bool { return j.kind.name(n) == name }) {
			continue
		}
		t, _ := j.nodes.Get(name)
		if t == nil {
			continue
		}
		t.remove(user)
		if t.many != nil {
			t.removed = append(t.removed, user)
		}
		t.dirty, j.stale = true, true
		if len(t.few)+len(t.many) == 0 {
			j.nodes.Delete(name)
		}
	}
}

// list returns the nodes that have a user outside unused, sorted by name. It returns the same slice until something changes.
func (j *sharedNodes[T]) list(unused map[snapshot.Ref]bool) []*T {
	if !j.stale && maps.Equal(unused, j.unused) {
		return j.all
	}
	j.unused = unused
	j.all = make([]*T, 0, j.nodes.Len())
	j.nodes.Scan(func(_ string, t *sharedNode[T]) bool {
		if t.dirty {
			t.relink(j.kind)
		}
		if !t.allUnused(unused) {
			j.all = append(j.all, t.node)
		}
		return true
	})
	j.stale = false
	return j.all
}

func (t *sharedNode[T]) allUnused(unused map[snapshot.Ref]bool) bool {
	if len(unused) == 0 {
		return false
	}
	for r := range t.users() {
		if !unused[r] {
			return false
		}
	}
	return true
}

func (t *sharedNode[T]) relink(kind nodeKind[T]) {
	origins := t.sortedUsers()
	chosen := 0
	if kind.prefers != nil {
		chosen = max(0, slices.IndexFunc(origins, func(user ir.Origin) bool { return kind.prefers(t, user) }))
	}
	t.node = kind.merge(t.get(origins[chosen]), origins)
	t.dirty = false
	if t.many != nil {
		t.origins, t.added, t.removed = origins, nil, nil
	}
}

// sortedUsers returns the users in order. After few changes, it edits a copy of the last result instead of sorting again.
func (t *sharedNode[T]) sortedUsers() []ir.Origin {
	if n := len(t.added) + len(t.removed); len(t.origins) > 0 && n < maxFewUsers {
		if n == 0 {
			return t.origins
		}
		all := append(make([]ir.Origin, 0, len(t.origins)+len(t.added)), t.origins...)
		for _, r := range t.removed {
			if i, ok := slices.BinarySearchFunc(all, r, snapshot.Ref.Compare); ok {
				all = slices.Delete(all, i, i+1)
			}
		}
		for _, r := range t.added {
			if i, ok := slices.BinarySearchFunc(all, r, snapshot.Ref.Compare); !ok && t.many[r] != nil {
				all = slices.Insert(all, i, r)
			}
		}
		return all
	}
	all := make([]ir.Origin, 0, len(t.few)+len(t.many))
	for r := range t.users() {
		all = append(all, r)
	}
	slices.SortFunc(all, snapshot.Ref.Compare)
	return all
}
