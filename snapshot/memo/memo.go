// Package memo keeps the results of pure functions while a command compares two revisions. Most of their texts are equal, and a
// review reads each text several times: to find the environments, and once for each side.
//
// A result may be kept only if it follows from its key alone, and if no caller changes it. A position, a fallback, a policy
// decision or a failure does not qualify. Outside a scope nothing is kept, so a server's memory does not grow.
package memo

import (
	"slices"
	"sync"
)

// Table holds the results of one function, by the text of its argument. The zero value is ready for concurrent use.
type Table[V any] struct {
	// The address of id identifies the table. Empty structs could have the same address.
	id byte
}

type resultKey struct {
	table *byte
	text  string
}

// scope has the results that were stored while it was the newest.
type scope struct{ results map[resultKey]any }

// open has the scopes that have not ended, the oldest first.
var open struct {
	sync.Mutex
	scopes []*scope
	// pauses counts the calls of Pause that have not resumed.
	pauses int
}

// Begin starts a scope. end releases the results that were stored in it, and keeps those of the enclosing scopes.
func Begin() (end func()) {
	s := &scope{results: map[resultKey]any{}}
	open.Lock()
	defer open.Unlock()
	open.scopes = append(open.scopes, s)
	return func() {
		open.Lock()
		defer open.Unlock()
		open.scopes = slices.DeleteFunc(open.scopes, func(other *scope) bool { return other == s })
	}
}

// Pause keeps no further results until resume is called. It is for input that does not fit in memory.
func Pause() (resume func()) {
	add := func(count int) {
		open.Lock()
		defer open.Unlock()
		open.pauses += count
	}
	add(1)
	return func() { add(-1) }
}

// Load returns the result that was stored for a text.
func (t *Table[V]) Load(text []byte) (result V, isKnown bool) {
	open.Lock()
	defer open.Unlock()
	for _, s := range open.scopes {
		if stored, isKnown := s.results[resultKey{&t.id, string(text)}]; isKnown {
			return stored.(V), true
		}
	}
	return result, false
}

// Store keeps a result in the newest scope, if there is one. The result must not be a nil interface.
func (t *Table[V]) Store(text []byte, result V) {
	open.Lock()
	defer open.Unlock()
	if count := len(open.scopes); count > 0 && open.pauses == 0 {
		open.scopes[count-1].results[resultKey{&t.id, string(text)}] = result
	}
}

// Get returns the result for a text, and calls compute if it is not known.
func (t *Table[V]) Get(text []byte, compute func() V) V {
	result, isKnown := t.Load(text)
	if !isKnown {
		result = compute()
		t.Store(text, result)
	}
	return result
}

// Try is Get for a function that can fail. It keeps no failure.
func (t *Table[V]) Try(text []byte, compute func() (V, error)) (V, error) {
	if result, isKnown := t.Load(text); isKnown {
		return result, nil
	}
	result, err := compute()
	if err == nil {
		t.Store(text, result)
	}
	return result, err
}
