// Package part lets the Rego inputs of many routes share a large value, such as a list of addresses. The JSON of an input has a
// placeholder with the value's digest, so every comparison and cache key that covers the JSON also covers the value.
package part

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"weak"

	"github.com/open-policy-agent/opa/v1/ast"
)

// suffix ends each name. It is random, so that the text of an object cannot imitate a placeholder.
var suffix = " " + rand.Text()

// Part is a shared string, list or map. Its placeholder has the same JSON type: "NAME", ["NAME"] or {"NAME":""}. A placeholder is
// valid while its Part is reachable.
type Part struct {
	Name string
	text []byte
	term func() (*ast.Term, error)
}

// live maps each name to a weak.Pointer[Part], so that equal values are held once.
var live sync.Map

// Of returns the part with a JSON text.
func Of(text []byte) *Part {
	name := fmt.Sprintf("%x%s", sha256.Sum256(text), suffix)
	p := &Part{Name: name, text: text, term: sync.OnceValues(func() (*ast.Term, error) {
		value, err := ast.ValueFromReader(bytes.NewReader(text))
		return &ast.Term{Value: value, Location: &ast.Location{File: name}}, err // see AppendKey
	})}
	pointer := weak.Make(p)
	for {
		stored, exists := live.LoadOrStore(name, pointer)
		if !exists {
			runtime.AddCleanup(p, func(name string) { live.CompareAndDelete(name, pointer) }, name)
			return p
		}
		if earlier := stored.(weak.Pointer[Part]).Value(); earlier != nil {
			return earlier
		}
		live.CompareAndDelete(name, stored)
	}
}

func named(name string) *Part {
	stored, _ := live.Load(name)
	pointer, _ := stored.(weak.Pointer[Part])
	return pointer.Value()
}

// In reports whether a JSON text has a placeholder.
func In(text []byte) bool { return bytes.Contains(text, []byte(suffix)) }

var placeholder = regexp.MustCompile(fmt.Sprintf(`\[%[1]s]|\{%[1]s:""}|%[1]s`, `"[0-9a-f]{64}`+suffix+`"`))

// ExpandJSON replaces the placeholders in a JSON text.
func ExpandJSON(text []byte) []byte {
	if !In(text) {
		return text
	}
	return placeholder.ReplaceAllFunc(text, func(match []byte) []byte {
		if p := named(string(bytes.Trim(match, `[]{}":`))); p != nil {
			return p.text
		}
		return match
	})
}

// Expand returns a term with the values of its placeholders. It copies only the terms that have one.
func Expand(t *ast.Term) (*ast.Term, error) {
	if !hasPlaceholder(t) {
		return t, nil
	}
	if name, isPlaceholder := nameIn(t.Value); isPlaceholder {
		if p := named(name); p != nil {
			return p.term()
		}
		return nil, errors.New("a shared part of the input is missing")
	}
	switch value := t.Value.(type) {
	case ast.Object:
		members, err := value.Map(func(key, member *ast.Term) (*ast.Term, *ast.Term, error) {
			expanded, err := Expand(member)
			return key, expanded, err
		})
		return ast.NewTerm(members), err
	case *ast.Array:
		items := make([]*ast.Term, value.Len())
		for i := range items {
			item, err := Expand(value.Elem(i))
			if err != nil {
				return nil, err
			}
			items[i] = item
		}
		return ast.ArrayTerm(items...), nil
	}
	return t, nil
}

func hasPlaceholder(t *ast.Term) bool {
	switch value := t.Value.(type) {
	case ast.Object:
		return value.Until(func(key, member *ast.Term) bool { return hasPlaceholder(key) || hasPlaceholder(member) })
	case *ast.Array:
		return value.Until(hasPlaceholder)
	case ast.String:
		return strings.HasSuffix(string(value), suffix)
	}
	return false
}

func nameIn(value ast.Value) (name string, isPlaceholder bool) {
	switch collection := value.(type) {
	case ast.Object:
		if collection.Len() == 1 {
			value = collection.Keys()[0].Value
		}
	case *ast.Array:
		if collection.Len() == 1 {
			value = collection.Elem(0).Value
		}
	}
	text, _ := value.(ast.String)
	return string(text), strings.HasSuffix(string(text), suffix)
}

// AppendKey appends a text that identifies the value of a term. It has the names of the expanded parts in place of their content.
func AppendKey(key []byte, t *ast.Term) []byte {
	if t.Location != nil && strings.HasSuffix(t.Location.File, suffix) {
		return append(key, t.Location.File...)
	}
	switch value := t.Value.(type) {
	case ast.Object:
		key = append(key, '{')
		for _, name := range value.Keys() {
			key = append(AppendKey(key, name), ':')
			key = append(AppendKey(key, value.Get(name)), ',')
		}
		return append(key, '}')
	case *ast.Array:
		key = append(key, '[')
		for i := range value.Len() {
			key = append(AppendKey(key, value.Elem(i)), ',')
		}
		return append(key, ']')
	}
	key, _ = t.AppendText(key) // never fails for JSON values
	return key
}
