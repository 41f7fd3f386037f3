package patch

import (
	"encoding/json"
	"reflect"
	"slices"
	"strconv"
)

// Draft is a document that rules edit in rounds. All rules of a round read the same version, so an index must not depend on the
// round's other operations. A removed item therefore leaves a placeholder, and every item keeps its original index.
type Draft struct {
	// read is the document at the start of the round.
	original, read, edited any
	// appends are those of this round.
	appends     []Operation
	hasRemovals bool
}

// removedItem is the placeholder of a removed list item.
type removedItem struct{}

func isRemoved(item any) bool {
	_, removed := item.(removedItem)
	return removed
}

// NewDraft starts the first round on well-formed JSON.
func NewDraft(text []byte) *Draft {
	doc := Decode(text)
	return &Draft{original: doc, read: doc, edited: doc}
}

// Place is the part of a Draft that an operation has changed.
type Place struct {
	// Path has the indexes of the original document. Appended items follow the original ones, including those that were removed.
	Path []string
	// InList is set if Path has an index.
	InList bool
}

// Apply performs an operation of the current round, and reports whether it changed the document.
func (d *Draft) Apply(o Operation) (at Place, changed bool, err error) {
	at, err = d.locate(o)
	if err != nil {
		return at, false, err
	}
	o.Path = at.Path
	isSame := func(other Operation) bool { return reflect.DeepEqual(o, other) }
	if o.IsAppend() && slices.ContainsFunc(d.appends, isSame) {
		return at, false, nil // Two rules have found the same item missing.
	}
	next, changed, err := descend(d.edited, o.Path, o)
	if err != nil || !changed {
		return at, false, err
	}
	d.edited = next
	d.hasRemovals = d.hasRemovals || o.Op == "remove"

	parentPath := slices.Clip(o.Path[:len(o.Path)-1])
	parent, _ := FieldAt(next, parentPath)
	if list, isList := parent.([]any); isList && o.IsAppend() {
		d.appends = append(d.appends, o)
		at = Place{Path: append(parentPath, strconv.Itoa(len(list)-1)), InList: true}
	}
	return at, true, nil
}

// locate translates the indexes of an operation, which do not count the items that earlier rounds have removed.
func (d *Draft) locate(o Operation) (Place, error) {
	at := Place{Path: slices.Clone(o.Path)}
	steps := o.Path
	if o.IsAppend() {
		steps = steps[:len(steps)-1]
	}
	node := d.read
	for depth, step := range steps {
		if list, isList := node.([]any); isList {
			i, err := originalIndex(list, step)
			if err != nil {
				return at, err
			}
			at.Path[depth] = strconv.Itoa(i)
			at.InList = true
		}
		node, _ = FieldAt(node, at.Path[depth:depth+1])
	}
	return at, nil
}

func originalIndex(list []any, step string) (int, error) {
	wanted, err := strconv.Atoi(step)
	visible := 0
	for i, item := range list {
		if isRemoved(item) {
			continue
		}
		if err == nil && visible == wanted {
			return i, nil
		}
		visible++
	}
	return 0, indexError(step, visible)
}

// EndRound returns the JSON that the rules of the next round read.
func (d *Draft) EndRound() ([]byte, error) {
	d.read = d.edited
	d.appends = nil
	if !d.hasRemovals {
		return json.Marshal(d.edited)
	}
	return json.Marshal(withoutRemoved(d.edited))
}

// Change returns the original and the current JSON at a place, or nil for an absent value. If the original lacks a parent of the
// place, that parent is new as a whole, and path leads to it.
func (d *Draft) Change(at Place) (path []string, old, now json.RawMessage) {
	path = at.Path
	for len(path) > 1 {
		parent := path[:len(path)-1]
		if _, existed := FieldAt(d.original, parent); existed {
			break
		}
		path = parent
	}
	return path, Lookup(d.original, path), Lookup(d.edited, path)
}

// withoutRemoved returns a copy of a value without placeholders.
func withoutRemoved(value any) any {
	switch node := value.(type) {
	case map[string]any:
		members := make(map[string]any, len(node))
		for key, member := range node {
			members[key] = withoutRemoved(member)
		}
		return members
	case []any:
		items := make([]any, 0, len(node))
		for _, item := range node {
			if !isRemoved(item) {
				items = append(items, withoutRemoved(item))
			}
		}
		return items
	}
	return value
}
