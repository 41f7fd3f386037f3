// Package jsonpatch implements JSON pointers, the add, replace and remove steps of JSON Patch, and field-level comparison.
package jsonpatch

import (
	"encoding/json"
	"encoding/json/jsontext"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/wasm/internal/rawjson"
	"github.com/chancery-gateway/chancery/wasm/internal/safetext"
)

// Pointer is a JSON pointer (RFC 6901), split into unescaped segments.
type Pointer []string

// ParsePointer parses a JSON pointer. "" refers to the whole document.
func ParsePointer(s string) (Pointer, error) {
	if s == "" {
		return nil, nil
	}
	if s[0] != '/' {
		return nil, fmt.Errorf("%q is not a valid JSON pointer: it does not start with a slash", safetext.Escape(s, 200))
	}
	parts := strings.Split(s[1:], "/")
	if strings.Contains(s, "~") {
		for i, p := range parts {
			parts[i] = strings.ReplaceAll(strings.ReplaceAll(p, "~1", "/"), "~0", "~")
		}
	}
	return parts, nil
}

func (p Pointer) String() string {
	b := make([]byte, 0, 128)
	for _, s := range p {
		if strings.ContainsAny(s, "~/") {
			s = strings.ReplaceAll(strings.ReplaceAll(s, "~", "~0"), "/", "~1")
		}
		b = append(append(b, '/'), s...)
	}
	return string(b)
}

// Covers reports whether p matches the field o or one of its ancestors. In p, "*" matches any one segment.
func (p Pointer) Covers(o Pointer) bool {
	if len(p) > len(o) {
		return false
	}
	for i, s := range p {
		if s != "*" && s != o[i] {
			return false
		}
	}
	return true
}

// Object is a decoded JSON object, sorted by name. A map would take four times the memory for the few members that are typical.
type Object []member

type member struct {
	name  string
	value any
}

func (o Object) find(name string) (int, bool) {
	return slices.BinarySearchFunc(o, name, func(m member, name string) int { return strings.Compare(m.name, name) })
}

// Get returns the value of a member, and whether the object has it.
func (o Object) Get(name string) (any, bool) {
	if i, found := o.find(name); found {
		return o[i].value, true
	}
	return nil, false
}

// Decode decodes JSON, preserving the text of numbers. Objects have the type Object.
func Decode(text []byte) (any, error) {
	if !jsontext.Value(text).IsValid(jsontext.AllowDuplicateNames(true)) {
		if err := json.Unmarshal(text, new(json.RawMessage)); err != nil {
			return nil, err
		}
	}
	return readValue(&rawjson.Reader{Text: string(text)}), nil
}

func readValue(r *rawjson.Reader) any {
	if r.Enter('{') {
		members := make(Object, 0, 16)
		for r.More() {
			members = append(members, member{r.String(), readValue(r)})
		}
		slices.Reverse(members) // The last member with a name takes precedence.
		slices.SortStableFunc(members, func(a, b member) int { return strings.Compare(a.name, b.name) })
		return append(Object{}, slices.CompactFunc(members, func(a, b member) bool { return a.name == b.name })...)
	}
	if r.Enter('[') {
		elements := []any{}
		for r.More() {
			elements = append(elements, readValue(r))
		}
		return elements
	}
	if r.Peek() == '"' {
		return r.String()
	}
	switch text := r.Value(); text[0] {
	case 't', 'f':
		return text == "true"
	case 'n':
		return nil
	default:
		return json.Number(text)
	}
}

// Append encodes a result of Decode with sorted members.
func Append(b []byte, v any) []byte {
	switch v := v.(type) {
	case Object:
		b = append(b, '{')
		for _, m := range v {
			b = Append(append(rawjson.AppendString(rawjson.Separate(b), m.name), ':'), m.value)
		}
		return append(b, '}')
	case []any:
		b = append(b, '[')
		for _, element := range v {
			b = Append(rawjson.Separate(b), element)
		}
		return append(b, ']')
	case string:
		return rawjson.AppendString(b, v)
	case json.Number:
		return append(b, v...)
	case bool:
		return strconv.AppendBool(b, v)
	}
	return append(b, "null"...)
}

// Apply applies one step of a JSON Patch (RFC 6902, section 4) and returns the new document. It modifies the containers along the
// path in place, and replaces a final "-" in at with the index that it wrote.
func Apply(doc any, op string, at Pointer, value any) (_ any, err error) {
	if len(at) == 0 {
		if op == "remove" {
			return nil, fmt.Errorf("the whole document cannot be removed")
		}
		return value, nil
	}
	key, rest := at[0], at[1:]
	adding, removing := op == "add" && len(rest) == 0, op == "remove" && len(rest) == 0
	switch c := doc.(type) {
	case Object:
		switch i, exists := c.find(key); {
		case !exists && adding:
			return slices.Insert(c, i, member{key, value}), nil
		case !exists:
			return nil, fmt.Errorf("there is no member %q", safetext.Escape(key, 100))
		case removing:
			return slices.Delete(c, i, i+1), nil
		default:
			c[i].value, err = Apply(c[i].value, op, rest, value)
			return doc, err
		}
	case []any:
		switch i, err := arrayIndex(key, len(c), adding); {
		case err != nil:
			return nil, err
		case adding:
			at[0] = strconv.Itoa(i)
			return slices.Insert(c, i, value), nil
		case removing:
			return slices.Delete(c, i, i+1), nil
		default:
			c[i], err = Apply(c[i], op, rest, value)
			return doc, err
		}
	}
	return nil, fmt.Errorf("cannot descend into a value that is not an object or array, at %q", safetext.Escape(key, 100))
}

// arrayIndex parses an index into an array of n elements. n and "-" are valid only when adding.
func arrayIndex(key string, n int, adding bool) (int, error) {
	if adding && key == "-" {
		return n, nil
	}
	i, err := strconv.ParseUint(key, 10, 31)
	if err != nil || key != strconv.FormatUint(i, 10) {
		return 0, fmt.Errorf("%q is not a valid array index", safetext.Escape(key, 100))
	}
	if int(i) > n || int(i) == n && !adding {
		return 0, fmt.Errorf("index %d is beyond an array of %d", i, n)
	}
	return int(i), nil
}

// Differences returns the deepest fields in which two documents differ, in order.
func Differences(a, b any, at Pointer) []Pointer {
	switch x := a.(type) {
	case Object:
		if y, ok := b.(Object); ok {
			keys := make([]string, 0, len(x)+len(y))
			for _, m := range slices.Concat(x, y) {
				keys = append(keys, m.name)
			}
			slices.Sort(keys)
			var out []Pointer
			for _, k := range slices.Compact(keys) {
				l, inA := x.Get(k)
				r, inB := y.Get(k)
				below := append(slices.Clip(at), k)
				if inA && inB {
					out = append(out, Differences(l, r, below)...)
				} else {
					out = append(out, below)
				}
			}
			return out
		}
	case []any:
		if y, ok := b.([]any); ok && len(x) == len(y) {
			var out []Pointer
			for i := range x {
				out = append(out, Differences(x[i], y[i], append(slices.Clip(at), strconv.Itoa(i)))...)
			}
			return out
		}
	}
	if reflect.DeepEqual(a, b) {
		return nil
	}
	return []Pointer{slices.Clone(at)}
}

// Leaves returns the fields of a document that have no members. Arrays and empty objects are leaves.
func Leaves(v any, at Pointer) (out []Pointer) {
	members, _ := v.(Object)
	if len(members) == 0 {
		return []Pointer{slices.Clone(at)}
	}
	for _, m := range members {
		out = append(out, Leaves(m.value, append(slices.Clip(at), m.name))...)
	}
	return out
}
