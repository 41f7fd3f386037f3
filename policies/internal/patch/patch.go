// Package patch parses the operations that mutate rules return, and applies them to decoded JSON.
package patch

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// Operation sets, defaults or removes one field.
type Operation struct {
	// Op is "set", "default" or "remove".
	Op    string
	Path  []string
	Value any
}

// Parse decodes and validates a mutate result. The string describes an error.
func Parse(result []byte) (Operation, string) {
	var body struct {
		Op    string `json:"op"`
		Path  string `json:"path"`
		Value any    `json:"value"`
	}
	d := json.NewDecoder(bytes.NewReader(result))
	d.UseNumber()
	d.DisallowUnknownFields()
	if err := d.Decode(&body); err != nil {
		return Operation{}, fmt.Sprintf("a mutation must be {op, path, value}, found %s", result)
	}
	o := Operation{Op: body.Op, Value: body.Value}
	switch body.Op {
	case "set", "add", "replace":
		o.Op = "set"
	case "default", "remove":
	default:
		return o, fmt.Sprintf("op %q must be set, default or remove", body.Op)
	}
	if o.Path = splitPath(body.Path); slices.Contains(o.Path, "") {
		return o, fmt.Sprintf("path %q is not a valid field path; use the form spec.timeout_ms or /spec/timeout_ms", body.Path)
	}
	return o, ""
}

// DottedPath returns the path for messages. It is ambiguous if a key contains dots.
func (o Operation) DottedPath() string { return strings.Join(o.Path, ".") }

// IsAppend reports whether the operation adds an item to the end of a list.
func (o Operation) IsAppend() bool { return o.Op == "set" && o.Path[len(o.Path)-1] == "-" }

// Conflicts reports whether two operations overlap and are not identical.
func Conflicts(a, b Operation) bool {
	n := min(len(a.Path), len(b.Path))
	if !slices.Equal(a.Path[:n], b.Path[:n]) {
		return false
	}
	return len(a.Path) != len(b.Path) || a.Op != b.Op || !reflect.DeepEqual(a.Value, b.Value)
}

// descend performs an operation below a node, and reports whether that changed it. It copies the nodes on the path, so at is
// unchanged.
func descend(at any, path []string, o Operation) (any, bool, error) {
	step, last := path[0], len(path) == 1
	switch node := at.(type) {
	case map[string]any:
		child, exists := node[step]
		switch {
		case last && o.Op == "remove":
			if !exists {
				return at, false, nil
			}
			next := copied(node)
			delete(next, step)
			return next, true, nil
		case last && (o.Op == "default" && exists || exists && reflect.DeepEqual(child, o.Value)):
			return at, false, nil
		case last:
			next := copied(node)
			next[step] = o.Value
			return next, true, nil
		case !exists && o.Op == "remove":
			return at, false, nil
		case child == nil && len(path) == 2 && o.IsAppend():
			child = []any{}
		case child == nil:
			child = map[string]any{}
		}
		changed, modified, err := descend(child, path[1:], o)
		if err != nil || !modified {
			return at, false, err
		}
		next := copied(node)
		next[step] = changed
		return next, true, nil
	case []any:
		i, err := strconv.Atoi(step)
		if last && o.IsAppend() {
			return append(slices.Clip(node), o.Value), true, nil
		}
		if err != nil || i < 0 || i >= len(node) {
			return at, false, indexError(step, len(node))
		}
		next := slices.Clone(node)
		if last {
			if o.Op == "remove" {
				next[i] = removedItem{}
				return next, !isRemoved(node[i]), nil
			}
			if o.Op == "default" || reflect.DeepEqual(node[i], o.Value) {
				return at, false, nil
			}
			next[i] = o.Value
			return next, true, nil
		}
		changed, modified, err := descend(node[i], path[1:], o)
		next[i] = changed
		return next, modified, err
	}
	return at, false, fmt.Errorf("cannot access field %q of a value that is not an object", step)
}

func indexError(step string, length int) error {
	return fmt.Errorf("%q is not a valid index for a list of length %d", step, length)
}

func copied(m map[string]any) map[string]any {
	out := make(map[string]any, len(m)+1)
	for k, v := range m {
		out[k] = v
	}
	return out
}

// Decode parses well-formed JSON, with numbers as json.Number.
func Decode(raw []byte) any {
	var doc any
	d := json.NewDecoder(bytes.NewReader(raw))
	d.UseNumber()
	_ = d.Decode(&doc)
	return doc
}

// FieldAt returns the value at a path, and whether it exists.
func FieldAt(at any, path []string) (value any, found bool) {
	for _, step := range path {
		switch node := at.(type) {
		case map[string]any:
			next, ok := node[step]
			if !ok {
				return nil, false
			}
			at = next
		case []any:
			i, err := strconv.Atoi(step)
			if err != nil || i < 0 || i >= len(node) {
				return nil, false
			}
			at = node[i]
		default:
			return nil, false
		}
	}
	return at, true
}

// Lookup returns the JSON of a field, or nil if it is absent.
func Lookup(doc any, path []string) json.RawMessage {
	at, found := FieldAt(doc, path)
	if !found || isRemoved(at) {
		return nil
	}
	text, err := json.Marshal(withoutRemoved(at))
	if err != nil {
		return nil
	}
	return text
}
