package snapshot

import (
	"sync"

	"github.com/tidwall/btree"
)

// objectTree holds objects in the order of their keys. It is an interface because nearly all packages refer to Snapshot, and each
// would compile the generic B-tree's methods again.
type objectTree interface {
	Len() int
	Set(key string, o *Object) (previous *Object, replaced bool)
	Delete(key string) (previous *Object, deleted bool)
	GetAt(index int) (key string, o *Object, exists bool)
	Ascend(from string, yield func(key string, o *Object) bool)
	Values() []*Object
	// named returns the object of a kind's tree, or nil.
	named(namespace, name string) *Object
	// clone returns a tree that shares its nodes with this one until either is written.
	clone() objectTree
}

// noObjects must be cloned before a write.
var noObjects objectTree = objectBTree{&btree.Map[string, *Object]{}}

type objectBTree struct{ *btree.Map[string, *Object] }

// named builds the key itself, because a key that is passed through the interface would be allocated on the heap.
func (t objectBTree) named(namespace, name string) *Object {
	o, _ := t.Get(key(namespace, name))
	return o
}

// cloning guards the mark that a tree's copy leaves on the tree itself: several may derive from one snapshot at a time.
var cloning sync.Mutex

func (t objectBTree) clone() objectTree {
	cloning.Lock()
	defer cloning.Unlock()
	return objectBTree{t.Copy()}
}

// key orders as Ref.Compare does: nothing sorts before the separator.
func key(namespace, name string) string { return namespace + "\x00" + name }
