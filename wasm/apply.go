package wasm

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/fault"
	"github.com/chancery-gateway/chancery/wasm/internal/jsonpatch"
	"github.com/chancery-gateway/chancery/wasm/internal/mutation"
	"github.com/chancery-gateway/chancery/wasm/internal/safetext"
)

// Write records one field that a module wrote. The explain command shows it.
type Write struct {
	// Module and Digest identify the module that wrote the field.
	Module string
	Digest Digest
	Kind   string
	// Namespace and Name identify the item.
	Namespace, Name string
	// Path is the field as a JSON pointer; "" for a whole item that was added or removed.
	Path   string
	Op     abi.Op
	Reason string
	// Origin is the item that an added item was generated from.
	Origin *abi.Origin
	// Old and New are the field's values, or nil if it is absent. Only Spec.KeepValues sets them, and not for a whole item.
	Old, New json.RawMessage
	// Settings is a digest of the module's settings and priority.
	Settings string
	// Created lists the leaves of the value as JSON pointers, if it is an object that an Envoy resource lacked. A list is a leaf.
	Created []string
	// NewParent is the outermost parent of the field that a Rego translator created for it, or "".
	NewParent string
	// Before and After are the field's values in an Envoy resource, or nil if it is absent. They can hold credentials.
	Before, After json.RawMessage
	// Landmarks identify the value at each segment of Path in such a resource, as it was before the write: an object with its name,
	// match, header and type, null for the end of a list, or nil.
	Landmarks []json.RawMessage

	path     jsonpatch.Pointer
	priority int
}

// maxWrites limits the number of fields that one response writes.
const maxWrites = 100_000

type itemKey struct{ kind, namespace, name string }

func keyOf(i *abi.Item) itemKey { return itemKey{i.Kind, i.Namespace, i.Name} }

func (k itemKey) String() string {
	if k.namespace == "" {
		return safetext.Escape(k.kind+" "+k.name, maxText)
	}
	return safetext.Escape(k.kind+" "+k.namespace+"/"+k.name, maxText)
}

// scope is the set of fields that a module may write: the intersection of its manifest and its grant.
type scope struct {
	manifest, grant []mask
	namespaces      []string
	// createsParents lets a patch add the absent parents of a field that it may write.
	createsParents bool
	// isRego is set if the grant is also the manifest.
	isRego bool
	// keepsValues is Spec.KeepValues.
	keepsValues bool
}

// mask is an abi.Scope with parsed field pointers.
type mask struct {
	abi.Scope
	fields []jsonpatch.Pointer
}

func masks(scopes []abi.Scope) []mask {
	out := make([]mask, len(scopes))
	for i, s := range scopes {
		out[i].Scope = s
		for _, f := range s.Fields {
			p, _ := jsonpatch.ParsePointer(f) // manifest and grant were checked
			out[i].fields = append(out[i].fields, p)
		}
	}
	return out
}

func (m *mask) allows(op abi.Op, k itemKey, field jsonpatch.Pointer) bool {
	return (m.Kind == k.kind || m.Kind == "*") &&
		(len(m.Operations) == 0 || slices.Contains(m.Operations, op)) &&
		strings.HasPrefix(k.name, m.NamePrefix) &&
		(len(m.fields) == 0 || slices.ContainsFunc(m.fields, func(f jsonpatch.Pointer) bool { return f.Covers(field) }))
}

func namespaceGranted(namespaces []string, namespace string) bool {
	return namespace == "" || slices.Contains(namespaces, "*") || slices.Contains(namespaces, namespace)
}

// check returns nil when the field of the item may be written.
func (s *scope) check(op abi.Op, k itemKey, field jsonpatch.Pointer) error {
	allows := func(m mask) bool { return m.allows(op, k, field) }
	switch {
	case !namespaceGranted(s.namespaces, k.namespace):
		return fault.New(fault.Scope, "%s %s: the namespace was not granted", op, k)
	case s.isRego && !slices.ContainsFunc(s.grant, allows):
		return fault.New(codeRegoScope, "%s %s%s: grant.writes does not allow it; check grant.writes[].fields", op, k, atField(field))
	case !slices.ContainsFunc(s.manifest, allows):
		return fault.New(fault.Scope, "%s %s%s: the manifest does not list it in writes", op, k, atField(field))
	case !slices.ContainsFunc(s.grant, allows):
		return fault.New(fault.Scope, "%s %s%s: the operator did not grant it", op, k, atField(field))
	case strings.HasPrefix(k.kind, "ir/") && slices.Contains(field, "origins"):
		return fault.New(fault.Scope, "%s %s%s: origins are read-only", op, k, atField(field))
	}
	return nil
}

func atField(field jsonpatch.Pointer) string {
	if len(field) == 0 {
		return ""
	}
	return " field " + safetext.Escape(field.String(), maxText)
}

// apply applies all operations or none. It returns the resulting items, sorted by kind, namespace and name, and every write. It does
// not modify the input, and shares untouched items with it.
//
// The module may not change the items for which hidden returns true.
//
// A small response can request a lot of work, so apply fails if ctx ends first.
func apply(ctx context.Context, items []abi.Item, operations []abi.Operation, s *scope, hidden func(*abi.Item) bool) ([]abi.Item, []Write, error) {
	if len(operations) == 0 {
		return items, nil, nil
	}
	current := make(map[itemKey]abi.Item, len(items)+len(operations))
	for _, i := range items {
		current[keyOf(&i)] = i
	}
	documents := map[itemKey]any{} // of patched items
	var writes []Write
	added := map[itemKey]int{} // estimated growth of each item, in bytes
	for n := range operations {
		o := &operations[n]
		k := itemKey{o.Kind, o.Namespace, o.Name}
		item, exists := current[k]
		fail := func(format string, args ...any) error {
			e := fault.New(fault.Operation, format, args...)
			e.Message = "operation " + string(o.Op) + " on " + k.String() + ": " + e.Message
			return e
		}
		switch {
		case o.Op == abi.Add && exists:
			return nil, nil, fail("it already exists")
		case o.Op != abi.Add && !exists:
			return nil, nil, fail("it does not exist")
		case exists && hidden(&item):
			return nil, nil, fault.New(fault.Scope, "%s %s: the module may not read it", o.Op, k)
		case exists && item.ReadOnly:
			return nil, nil, fault.New(fault.Scope, "%s %s: it is read-only", o.Op, k)
		}
		var fields []jsonpatch.Pointer
		created := createdFields{}
		newParents := map[int]string{}
		var changes []valueChange // like newParents, by the index in fields
		switch o.Op {
		case abi.Remove:
			fields = []jsonpatch.Pointer{nil}
			delete(current, k)
			delete(documents, k)
		case abi.Add, abi.Replace:
			doc, err := jsonpatch.Decode(o.Value)
			if err != nil {
				return nil, nil, fail("value: %s", safetext.Escape(err.Error(), maxText))
			}
			if err := checkIdentity(k, doc); err != "" {
				return nil, nil, fail("value: %s", err)
			}
			if o.Op == abi.Add {
				if _, known := current[itemKey{o.Origin.Kind, o.Origin.Namespace, o.Origin.Name}]; !known {
					return nil, nil, fail("origin: the unit has no %s", itemKey{o.Origin.Kind, o.Origin.Namespace, o.Origin.Name})
				}
				fields = jsonpatch.Leaves(doc, nil)
				changes = []valueChange{{after: o.Value}}
			} else {
				before, err := jsonpatch.Decode(item.Value)
				if err != nil {
					return nil, nil, fail("the old value: %s", safetext.Escape(err.Error(), maxText))
				}
				if d, ok := documents[k]; ok {
					before = d
				}
				fields = jsonpatch.Differences(before, doc, nil)
				for _, f := range fields {
					created.record(k, before, f, jsonpatch.At(doc, f))
				}
				changes = s.changesBetween(k, before, doc, fields)
			}
			documents[k] = doc
			current[k] = abi.Item{Kind: o.Kind, Namespace: o.Namespace, Name: o.Name}
		case abi.Patch:
			doc, decoded := documents[k]
			if !decoded {
				var err error
				if doc, err = jsonpatch.Decode(item.Value); err != nil {
					return nil, nil, fail("the old value: %s", safetext.Escape(err.Error(), maxText))
				}
			}
			for i, step := range o.Patch {
				if ctx.Err() != nil {
					return nil, nil, applyTimeout()
				}
				at, err := jsonpatch.ParsePointer(step.Path)
				var value any
				if err == nil && step.Value != nil {
					value, err = jsonpatch.Decode(step.Value)
				}
				change := s.changeOf(k, doc, step, at, value)
				if err == nil {
					created.record(k, doc, at, value)
					doc, err = jsonpatch.Apply(doc, string(step.Op), at, value)
				}
				if err != nil {
					return nil, nil, fail("patch[%d] %s: %s", i, safetext.Escape(step.Path, maxText), err)
				}
				if s.createsParents && mutation.CreatesParent(o.Patch, i) {
					newParents[len(fields)] = cmp.Or(newParents[len(fields)], step.Path)
				} else {
					fields = append(fields, at)
					changes = append(changes, change)
				}
				added[k] += len(step.Value) + 24
			}
			if err := checkIdentity(k, doc); err != "" {
				return nil, nil, fail("patch: %s", err)
			}
			documents[k] = doc
		}
		for _, f := range fields {
			if ctx.Err() != nil {
				return nil, nil, applyTimeout()
			}
			if err := s.check(o.Op, k, f); err != nil {
				return nil, nil, err
			}
		}
		if o.Op == abi.Add {
			fields = []jsonpatch.Pointer{nil} // the item as a whole
		}
		if len(writes)+len(fields) > maxWrites {
			return nil, nil, fail("more than %d fields are written", maxWrites)
		}
		writes = slices.Grow(writes, len(fields))
		for i, f := range fields {
			w := Write{Kind: o.Kind, Namespace: o.Namespace, Name: o.Name, Path: f.String(), Op: o.Op, Reason: o.Reason, Origin: o.Origin, path: f}
			if i < len(changes) {
				s.recordChange(&w, changes[i])
			}
			w.Created = created.take(w.Path)
			w.NewParent = newParents[i]
			writes = append(writes, w)
		}
	}
	out := make([]abi.Item, 0, len(current))
	for k, i := range current {
		if doc, changed := documents[k]; changed {
			i.Value = jsonpatch.Append(make([]byte, 0, len(i.Value)+added[k]), doc)
		}
		out = append(out, i)
	}
	sortItems(out)
	return out, writes, nil
}

func applyTimeout() error {
	return fault.New(fault.Deadline, "the operations took too long to apply")
}

func sortItems(items []abi.Item) {
	slices.SortFunc(items, func(a, b abi.Item) int {
		return cmp.Or(strings.Compare(a.Kind, b.Kind), strings.Compare(a.Namespace, b.Namespace), strings.Compare(a.Name, b.Name))
	})
}

// checkIdentity returns a message if the name inside a document differs from its item's key, and "" otherwise. An operation must not
// be authorized under one name and take effect under another.
func checkIdentity(k itemKey, doc any) string {
	m, ok := doc.(jsonpatch.Object)
	if !ok {
		return "it is not a JSON object"
	}
	differs := func(field, want string, got any, present bool) string {
		if s, isText := got.(string); present && (!isText || s != want) {
			return field + " is not " + safetext.Escape(want, maxText) + ", the name of the item"
		}
		return ""
	}
	if strings.HasPrefix(k.kind, "ir/") || strings.HasPrefix(k.kind, "xds/") {
		field := "name"
		if k.kind == "xds/envoy.config.endpoint.v3.ClusterLoadAssignment" {
			field = "clusterName"
		}
		name, present := m.Get(field)
		return differs(field, k.name, name, present)
	}
	kind, group, _ := strings.Cut(k.kind, ".")
	get := func(o jsonpatch.Object, name string) any {
		value, _ := o.Get(name)
		return value
	}
	if problem := differs("kind", kind, get(m, "kind"), true); problem != "" {
		return problem
	}
	if version, _ := get(m, "apiVersion").(string); groupOf(version) != group {
		return "apiVersion is not of group " + safetext.Escape(group, maxText)
	}
	meta, _ := get(m, "metadata").(jsonpatch.Object)
	if problem := differs("metadata.name", k.name, get(meta, "name"), true); problem != "" {
		return problem
	}
	namespace, present := meta.Get("namespace")
	return differs("metadata.namespace", k.namespace, namespace, present || k.namespace != "")
}

func groupOf(apiVersion string) string {
	group, _, found := strings.Cut(apiVersion, "/")
	if !found {
		return ""
	}
	return group
}
