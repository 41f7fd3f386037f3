package admission

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/snapshot"
)

// This file turns mutations into a JSON patch (RFC 6902). Policies read and edit the canonical object, which lacks kubectl's
// annotation, most metadata and unknown fields. The patch must fit the object that was sent, so it comes from a three-way merge.

type jsonObject = map[string]any

type patchOperation struct {
	Op   string `json:"op"`
	Path string `json:"path"`
	// Value is a pointer, because null is a value too.
	Value *any `json:"value,omitempty"`
}

// addPatch adds the patch that stores the changes of a decision.
func (a *Reviewer) addPatch(q *admissionRequest, v *policies.Verdict, r *admissionResponse) {
	read := v.Object.Raw
	if withDefaults := a.config().Stored; withDefaults != nil {
		read = withDefaults(v.Object)
	}
	sent := parseObject(q.Object)
	m := objectMerge{before: parseObject(read), after: parseObject(v.Mutated), removed: removedPaths(v.Changes)}
	var stored jsonObject
	if v.Object.Group == snapshot.EmissaryGroup {
		stored = m.intoEmissaryObject(sent, v.Object)
	} else {
		stored = m.into(sent)
	}
	if stored == nil {
		r.warn(v.Object.String() + ": the mutations are not stored, because " + v.Object.APIVersion +
			" cannot express their result (use apiVersion getambassador.io/v3alpha1)")
		return
	}
	if operations := appendPatch(nil, "", sent, stored); len(operations) > 0 {
		r.PatchType = "JSONPatch"
		r.Patch = base64.StdEncoding.EncodeToString(encode(operations))
	}
}

// parseObject returns nil unless the text is a JSON object. Numbers keep their spelling.
func parseObject(text []byte) (o jsonObject) {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	if d.Decode(&o) != nil {
		return nil
	}
	return o
}

func encode(value any) []byte {
	text, _ := json.Marshal(value) // Its parts were decoded from JSON.
	return text
}

var pointerEscapes = strings.NewReplacer("~", "~0", "/", "~1")

func childPointer(parent, step string) string { return parent + "/" + pointerEscapes.Replace(step) }

// removedPaths returns the JSON pointers of the removed fields and items.
func removedPaths(changes []policies.Change) map[string]bool {
	removed := map[string]bool{}
	for _, c := range changes {
		pointer := ""
		for _, step := range c.Steps {
			pointer = childPointer(pointer, step)
		}
		removed[pointer] = c.New == nil
	}
	return removed
}

// objectMerge applies the difference between two versions of an object to a third.
type objectMerge struct {
	before, after jsonObject
	removed       map[string]bool
}

// into returns a changed copy of the sent object.
func (m objectMerge) into(sent jsonObject) jsonObject { return m.members("", m.before, m.after, sent) }

func (m objectMerge) value(pointer string, before, after, sent any) any {
	if reflect.DeepEqual(before, after) {
		return sent
	}
	switch after := after.(type) {
	case jsonObject:
		read, _ := before.(jsonObject)
		if sent, isObject := sent.(jsonObject); isObject {
			return m.members(pointer, read, after, sent)
		}
	case []any:
		read, _ := before.([]any)
		if sent, isList := sent.([]any); isList {
			return m.items(pointer, read, after, sent)
		}
	}
	return after
}

func (m objectMerge) members(pointer string, before, after, sent jsonObject) jsonObject {
	merged := maps.Clone(sent)
	for key, old := range before {
		_, remains := after[key]
		switch child := childPointer(pointer, key); {
		case remains:
		case child == "/metadata/annotations": // Without its record, the next kubectl apply would delete no field.
			merged[key] = m.value(child, old, jsonObject{}, sent[key])
		default:
			delete(merged, key)
		}
	}
	for key, now := range after {
		if old, existed := before[key]; !existed || !reflect.DeepEqual(old, now) {
			merged[key] = m.value(childPointer(pointer, key), old, now, sent[key])
		}
	}
	return merged
}

func (m objectMerge) items(pointer string, before, after, sent []any) []any {
	merged := slices.Clone(after)
	if before == nil { // Policies have not seen the list, as with metadata.finalizers, so they only add to it.
		isSent := func(item any) bool {
			return slices.ContainsFunc(sent, func(other any) bool { return reflect.DeepEqual(item, other) })
		}
		return append(slices.Clip(sent), slices.DeleteFunc(merged, isSent)...)
	}
	if len(before) != len(sent) { // The conversion has split or joined items.
		return merged
	}
	next := 0
	for i := range before {
		child := childPointer(pointer, strconv.Itoa(i))
		if !m.removed[child] && next < len(after) {
			merged[next] = m.value(child, before[i], after[next], sent[i])
			next++
		}
	}
	return merged
}

// appendPatch appends the operations that turn one object into another. They replace a changed list as a whole.
func appendPatch(patch []patchOperation, pointer string, from, to jsonObject) []patchOperation {
	for _, key := range slices.Sorted(maps.Keys(from)) {
		if _, remains := to[key]; !remains {
			patch = append(patch, patchOperation{Op: "remove", Path: childPointer(pointer, key)})
		}
	}
	for _, key := range slices.Sorted(maps.Keys(to)) {
		old, existed := from[key]
		oldMembers, wasObject := old.(jsonObject)
		members, isObject := to[key].(jsonObject)
		switch child := childPointer(pointer, key); {
		case !existed:
			patch = append(patch, patchOperation{Op: "add", Path: child, Value: new(to[key])})
		case wasObject && isObject:
			patch = appendPatch(patch, child, oldMembers, members)
		case !reflect.DeepEqual(old, to[key]):
			patch = append(patch, patchOperation{Op: "replace", Path: child, Value: new(to[key])})
		}
	}
	return patch
}
