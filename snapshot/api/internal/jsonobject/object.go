// Package jsonobject edits JSON objects as text: members can be read, replaced, renamed and removed, and all else stays
// as it was written, in its order.
package jsonobject

import (
	"bytes"
	"encoding/json/jsontext"
	"iter"

	"github.com/chancery-gateway/chancery/snapshot/internal/jsonscan"
)

// Object is a JSON object as a list of members in source order.
type Object []Member

// Member is one member of an object.
type Member struct {
	Name  string
	Value jsontext.Value
}

// Parse splits an object into its members. Values are parts of v's own text, which must not change afterwards and must be
// well formed. It reports false for anything but an object.
func Parse(v jsontext.Value) (Object, bool) { return ParseInto(make(Object, 0, 8), v) }

// ParseInto is like Parse, but reuses the memory of o.
func ParseInto(o Object, v jsontext.Value) (Object, bool) {
	if v.Kind() != '{' {
		return nil, false
	}
	o = o[:0]
	for name, value := range Members(v) {
		o = append(o, Member{nameOf(name), value})
	}
	return o, true
}

// nameOf converts a name to a string. It does not allocate for the most frequent names.
func nameOf(name []byte) string {
	for _, n := range frequent {
		if string(name) == n {
			return n
		}
	}
	return string(name)
}

var frequent = []string{"apiVersion", "kind", "metadata", "spec", "addressType", "endpoints", "ports", "data", "type", "status"}

// ParseList splits a JSON array into its items, with the same requirements as Parse. It reports false for other values.
func ParseList(v jsontext.Value) ([]jsontext.Value, bool) {
	if v.Kind() != '[' {
		return nil, false
	}
	items := []jsontext.Value{}
	jsonscan.Each(v, func(_ []byte, start, end int) bool {
		items = append(items, v[start:end:end])
		return true
	})
	return items, true
}

// Members yields the names and values of an object, which must be well formed. It yields nothing for other JSON values.
func Members(v jsontext.Value) iter.Seq2[[]byte, jsontext.Value] {
	return func(yield func([]byte, jsontext.Value) bool) {
		if v.Kind() == '{' {
			jsonscan.Each(v, func(name []byte, start, end int) bool { return yield(unquoted(name), v[start:end:end]) })
		}
	}
}

// unquoted returns the text of a quoted name.
func unquoted(quoted []byte) []byte {
	if len(quoted) < 2 || bytes.IndexByte(quoted, '\\') >= 0 {
		text, _ := jsontext.AppendUnquote(nil, quoted)
		return text
	}
	return quoted[1 : len(quoted)-1]
}

// Get returns the member's value, or nil when there is none.
func (o Object) Get(name string) jsontext.Value {
	for i := range o {
		if o[i].Name == name {
			return o[i].Value
		}
	}
	return nil
}

// Has reports whether the object has the member.
func (o Object) Has(name string) bool { return o.Get(name) != nil }

// Set replaces the member's value, or adds the member at the end.
func (o *Object) Set(name string, value jsontext.Value) {
	for i := range *o {
		if (*o)[i].Name == name {
			(*o)[i].Value = value
			return
		}
	}
	*o = append(*o, Member{name, value})
}

// Delete removes the member and returns its value, or nil when there was none.
func (o *Object) Delete(name string) jsontext.Value {
	for i := range *o {
		if (*o)[i].Name == name {
			v := (*o)[i].Value
			*o = append((*o)[:i], (*o)[i+1:]...)
			return v
		}
	}
	return nil
}

// Rename gives a member another name. A member that has that name already is lost.
func (o *Object) Rename(from, to string) {
	if !o.Has(from) {
		return
	}
	o.Delete(to)
	for i := range *o {
		if (*o)[i].Name == from {
			(*o)[i].Name = to
		}
	}
}

// Encode writes the object.
func (o Object) Encode() jsontext.Value {
	b := []byte{'{'}
	for i, m := range o {
		if i > 0 {
			b = append(b, ',')
		}
		b, _ = jsontext.AppendQuote(b, m.Name) // invalid UTF-8 becomes U+FFFD, the text stays valid
		b = append(b, ':')
		b = append(b, m.Value...)
	}
	return append(b, '}')
}

// EncodeList writes a JSON array.
func EncodeList(items []jsontext.Value) jsontext.Value {
	b := []byte{'['}
	for i, v := range items {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(b, v...)
	}
	return append(b, ']')
}

// Text returns the text of a JSON string; it reports false for anything else.
func Text(v jsontext.Value) (string, bool) { return TextLike(v, "") }

// TextLike is like Text, but avoids an allocation by returning like if the text equals it.
func TextLike(v jsontext.Value, like string) (string, bool) {
	if v.Kind() != '"' {
		return "", false
	}
	text := unquoted(bytes.TrimSpace(v))
	if string(text) == like {
		return like, true
	}
	return string(text), true
}

// Quote returns a JSON string.
func Quote(s string) jsontext.Value {
	b, _ := jsontext.AppendQuote(nil, s)
	return b
}
