// Package mutation converts the results of a Rego rule mutate to the steps of a JSON Patch.
//
// The results are a set, so they have no order, and every index refers to the document that the rules have read.
package mutation

import (
	"cmp"
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/internal/jsonpatch"
)

const opSet, opDefault, opRemove, opInsert = "set", "default", "remove", "insert"

// end is the last segment of a path that appends to a list.
const end = "-"

// mutation is one result.
type mutation struct {
	Op    string          `json:"op"`
	Path  string          `json:"path"`
	Value json.RawMessage `json:"value"`

	at jsonpatch.Pointer
	// values are the elements of an insertion, or else the one value.
	values []json.RawMessage
	// existing is the number of leading segments of at that the document has, and old the value that they lead to.
	existing int
	old      any
	// index is the position in a list whose length the mutation changes, or -1. An append has the greatest.
	index int
}

func (m *mutation) isAppend() bool { return m.Op == opSet && m.at[len(m.at)-1] == end }

// addsElements reports whether the mutation extends a list, and leaves its elements as they are.
func (m *mutation) addsElements() bool { return m.Op == opInsert || m.isAppend() }

// Steps returns the patch that applies the results to a document. It leaves out those that change nothing. See CreatesParent.
func Steps(document []byte, results []json.RawMessage) ([]abi.Step, error) {
	root, err := jsonpatch.Decode(document)
	if err != nil {
		return nil, err
	}
	var all []*mutation
	for _, result := range results {
		m, err := parse(result)
		if err != nil {
			return nil, err
		}
		if err := m.locate(root); err != nil {
			return nil, fmt.Errorf("%s %s: %w", m.Op, m.Path, err)
		}
		all = append(all, m)
	}
	if err := checkOverlaps(all); err != nil {
		return nil, err
	}
	slices.SortStableFunc(all, keepingIndexes)
	var steps []abi.Step
	created := map[string]bool{}
	for _, m := range all {
		if !m.changesNothing() {
			steps = append(steps, m.steps(created)...)
		}
	}
	return steps, nil
}

// CreatesParent reports whether a step of a result of Steps only adds the empty parent that the next step needs.
func CreatesParent(steps []abi.Step, i int) bool {
	isEmpty := string(steps[i].Value) == "{}" || string(steps[i].Value) == "[]"
	return isEmpty && i+1 < len(steps) && strings.HasPrefix(steps[i+1].Path, steps[i].Path+"/")
}

func parse(result json.RawMessage) (*mutation, error) {
	m := &mutation{index: -1}
	if jsonv2.Unmarshal(result, m, jsonv2.RejectUnknownMembers(true)) != nil {
		return nil, fmt.Errorf("a result must be {op, path, value}, found %.200s", result)
	}
	var err error
	m.at, err = jsonpatch.ParsePointer(m.Path)
	m.values = []json.RawMessage{m.Value}
	switch {
	case m.Op == "add": // In JSON Patch it inserts into a list, but in a policy it overwrites the element.
		return nil, errors.New(`op "add" is ambiguous; use insert to put a list of values before an index, or set to write a field`)
	case !slices.Contains([]string{opSet, opDefault, opRemove, opInsert}, m.Op):
		return nil, fmt.Errorf("op %q must be set, default, remove or insert", m.Op)
	case err != nil, len(m.at) == 0, slices.Contains(m.at, ""):
		return nil, fmt.Errorf("path %q must be a JSON pointer, such as /filterChains/0/name", m.Path)
	case m.Op == opRemove && m.Value != nil:
		return nil, fmt.Errorf("remove %s: value is not allowed", m.Path)
	case m.Op != opRemove && m.Value == nil:
		return nil, fmt.Errorf("%s %s: value is required", m.Op, m.Path)
	case m.Op != opInsert:
		return m, nil
	}
	m.values = nil
	if json.Unmarshal(m.Value, &m.values) != nil || m.values == nil {
		return nil, fmt.Errorf("insert %s: value must be a list of the elements to insert", m.Path)
	}
	return m, nil
}

// locate follows the path through the document, and checks its indexes.
func (m *mutation) locate(root any) error {
	m.old = root
	for ; m.existing < len(m.at); m.existing++ {
		isLast := m.existing == len(m.at)-1
		if isLast && m.addsElements() {
			return m.locateInsertion(m.old)
		}
		child, err := childOf(m.old, m.at[m.existing])
		if err != nil {
			return err
		}
		if child == nil {
			break
		}
		if _, inList := m.old.([]any); inList && isLast && m.Op == opRemove {
			m.index, _ = strconv.Atoi(m.at[m.existing]) // childOf has parsed it
		}
		m.old = child
	}
	if m.addsElements() {
		return m.locateInsertion([]any{})
	}
	return nil
}

// childOf returns a member or an element, or nil for an absent member.
func childOf(parent any, segment string) (any, error) {
	switch parent := parent.(type) {
	case jsonpatch.Object:
		child, _ := parent.Get(segment)
		return child, nil
	case []any:
		i, isIndex := parseIndex(segment)
		if !isIndex || i >= len(parent) {
			return nil, indexError(segment, parent)
		}
		return parent[i], nil
	}
	return nil, fmt.Errorf("cannot access field %q of a value that is not an object", segment)
}

func (m *mutation) locateInsertion(parent any) error {
	list, isList := parent.([]any)
	segment := m.at[len(m.at)-1]
	i, isIndex := parseIndex(segment)
	switch {
	case !isList:
		return errors.New("the path must end with an index of a list, or with - for its end")
	case m.isAppend():
		m.index = math.MaxInt
	case segment == end:
		m.index = len(list)
	case isIndex && i <= len(list):
		m.index = i
	default:
		return indexError(segment, list)
	}
	return nil
}

// parseIndex accepts one spelling for each index, so that equal places have equal paths.
func parseIndex(segment string) (int, bool) {
	i, err := strconv.Atoi(segment)
	return i, err == nil && i >= 0 && strconv.Itoa(i) == segment
}

func indexError(segment string, list []any) error {
	return fmt.Errorf("%q is not a valid index for a list of length %d", segment, len(list))
}

// checkOverlaps rejects mutations whose result would depend on their order. Appends follow the order of their values.
func checkOverlaps(all []*mutation) error {
	conflict := func(a, b *mutation) error {
		return fmt.Errorf("%s %s and %s %s give two values for one path", a.Op, a.Path, b.Op, b.Path)
	}
	written, inserted := map[string]*mutation{}, map[string]*mutation{}
	for _, m := range all {
		places, place := written, m.at.String()
		if m.Op == opInsert {
			places, place = inserted, m.element(0)
		}
		if other := places[place]; other != nil {
			return conflict(other, m)
		}
		if !m.isAppend() {
			places[place] = m
		}
	}
	for _, m := range all {
		for n := 1; n < len(m.at); n++ {
			if other := written[m.at[:n].String()]; other != nil {
				return conflict(other, m)
			}
		}
	}
	return nil
}

// keepingIndexes orders mutations so that none moves the place of a later one: first those that keep the length of all lists, then
// inner lists before outer ones, each from its end.
func keepingIndexes(a, b *mutation) int {
	if a.index < 0 || b.index < 0 {
		return cmp.Compare(a.index, b.index)
	}
	// At one index, the removal must precede the insertion.
	return cmp.Or(cmp.Compare(len(b.at), len(a.at)), cmp.Compare(b.index, a.index), strings.Compare(b.Op, a.Op))
}

func (m *mutation) changesNothing() bool {
	exists := m.existing == len(m.at)
	switch m.Op {
	case opRemove:
		return !exists
	case opDefault:
		return exists
	case opInsert:
		return len(m.values) == 0
	}
	value, err := jsonpatch.Decode(m.Value)
	return exists && err == nil && reflect.DeepEqual(value, m.old)
}

// element returns the path of the nth value of an insertion.
func (m *mutation) element(n int) string {
	return m.at[:len(m.at)-1].String() + "/" + strconv.Itoa(m.index+n)
}

// steps returns the steps of one mutation. created has the parents that earlier steps have added.
func (m *mutation) steps(created map[string]bool) (steps []abi.Step) {
	for n := m.existing + 1; n < len(m.at); n++ {
		parent := abi.Step{Op: abi.Add, Path: m.at[:n].String(), Value: []byte("{}")}
		if n == len(m.at)-1 && m.addsElements() {
			parent.Value = []byte("[]")
		}
		if !created[parent.Path] {
			created[parent.Path] = true
			steps = append(steps, parent)
		}
	}
	for n, value := range m.values {
		step := abi.Step{Op: abi.Add, Path: m.Path, Value: value}
		switch {
		case m.Op == opInsert:
			step.Path = m.element(n)
		case m.Op == opRemove:
			step.Op = abi.Remove
		case m.existing == len(m.at):
			step.Op = abi.Replace
		}
		steps = append(steps, step)
	}
	return steps
}
