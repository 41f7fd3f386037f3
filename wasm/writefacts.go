package wasm

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/internal/jsonpatch"
)

// This file computes the fields of Write that the comparison of two configurations needs.

// settingsDigest returns Write.Settings. The spec's fingerprint would also change with Shadow or the source's URL, which affect no output.
func settingsDigest(s *Spec) string {
	text := []byte(s.Settings)
	if doc, err := jsonpatch.Decode(text); err == nil { // The order of keys and the indentation do not count.
		text = jsonpatch.Append(nil, doc)
	}
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%d %s", s.Priority, text)))
}

// valueChange holds the values of a write, and its landmarks.
type valueChange struct {
	before, after json.RawMessage
	landmarks     []json.RawMessage
}

// identifyingMembers tell apart the elements of Envoy's lists, and the types in its fields of the type Any.
var identifyingMembers = []string{"name", "match", "header", "@type"}

func isEnvoyResource(kind string) bool { return strings.HasPrefix(kind, "xds/") }

func (s *scope) recordsValues(k itemKey) bool { return s.keepsValues || isEnvoyResource(k.kind) }

// changeOf returns the values that a step is about to overwrite and to write.
func (s *scope) changeOf(k itemKey, doc any, step abi.Step, at jsonpatch.Pointer, value any) (c valueChange) {
	if !s.recordsValues(k) {
		return c
	}
	c.before = jsonpatch.Overwritten(doc, string(step.Op), at)
	c.landmarks = jsonpatch.Landmarks(doc, at, identifyingMembers)
	if step.Op != abi.Remove {
		c.after = jsonpatch.Append(nil, value)
	}
	return c
}

// changesBetween is changeOf for the fields in which a replacement differs from its item.
func (s *scope) changesBetween(k itemKey, before, after any, fields []jsonpatch.Pointer) (changes []valueChange) {
	if !s.recordsValues(k) {
		return nil
	}
	for _, f := range fields {
		changes = append(changes, valueChange{jsonpatch.ValueAt(before, f), jsonpatch.ValueAt(after, f), jsonpatch.Landmarks(before, f, identifyingMembers)})
	}
	return changes
}

func (s *scope) recordChange(w *Write, c valueChange) {
	if s.keepsValues && w.Op != abi.Add {
		w.Old = c.before
		w.New = c.after
	}
	if isEnvoyResource(w.Kind) {
		w.Before = c.before
		w.After = c.after
		w.Landmarks = c.landmarks
	}
}

// createdFields has Write.Created by path, for one operation.
type createdFields map[string][]string

// record must run before value is written to the field of doc.
func (c createdFields) record(k itemKey, doc any, field jsonpatch.Pointer, value any) {
	_, isObject := value.(jsonpatch.Object)
	if !isObject || !isEnvoyResource(k.kind) || !jsonpatch.LacksMember(doc, field) {
		return
	}
	path := field.String()
	for _, leaf := range jsonpatch.Leaves(value, field) {
		c[path] = append(c[path], leaf.String())
	}
}

// take returns the leaves for the first write of a path. A second write overwrites the object.
func (c createdFields) take(path string) []string {
	leaves := c[path]
	delete(c, path)
	return leaves
}
