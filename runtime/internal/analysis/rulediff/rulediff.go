// Package rulediff compares the rules of two revisions: their policies, PolicyExceptions and Tenants.
//
// It compares the rules in effect, because objects mislead. For example, a new Policy can replace the defaults of a package, and a
// Namespace's label can move it to another Tenant. Each comparison lists the edits that only tighten a rule. Every other difference
// needs an approval, so a new field is safe until it gets a comparison of its own.
package rulediff

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/compare"
	"github.com/chancery-gateway/chancery/snapshot"
)

// Side is the result of compiling one revision.
type Side struct {
	Admitter *policies.Admitter
	// Objects are those that were read, and Admitted those that were translated.
	Objects, Admitted *snapshot.Snapshot
	Diagnostics       []snapshot.Diagnostic
	// UncheckedNamespaces are those of the input that could not be read, such as a chart that is not rendered.
	UncheckedNamespaces map[string]bool
}

// Change is the edit of one object or file.
type Change struct {
	// Change is compare.Added, compare.Changed or compare.Removed.
	Change string `json:"change"`
	Name   string `json:"name"`
	// NeedsApproval has the reasons why the edit may loosen the rules.
	NeedsApproval []string `json:"needsApproval,omitempty"`
	Fields        []Field  `json:"fields,omitempty"`
	// Waived and Denied are the objects, usually routes, that only the new rules waive or deny.
	Waived []string `json:"waived,omitempty"`
	Denied []string `json:"denied,omitempty"`
	// Position is zero unless the new revision has the object.
	Position snapshot.Position `json:"-"`
}

// Field is a changed field of a spec. Its values are JSON, and empty where the field is unset.
type Field struct {
	Name   string `json:"name"`
	Before string `json:"before,omitempty"`
	After  string `json:"after,omitempty"`
	// IsHidden replaces the values of Rego, which is long, and of parameters, which can hold credentials.
	IsHidden bool `json:"hidden,omitempty"`
}

// comparison collects the changes by their names.
type comparison struct {
	old, now Side
	changes  map[string]*Change
	effects  effects
	// hadRoutes and hasRoutes are the namespaces with a route.
	hadRoutes, hasRoutes map[string]bool
	// oldLabels and newLabels have an entry for each Namespace in the input.
	oldLabels, newLabels map[string]map[string]string
}

// Compare returns the changes, sorted by name. Both sides must have the same policy sources.
func Compare(old, now Side) (changes []Change) {
	c := &comparison{old: old, now: now, changes: map[string]*Change{}, effects: effectsOf(old, now),
		hadRoutes: namespacesWithRoutes(old), hasRoutes: namespacesWithRoutes(now),
		oldLabels: namespaceLabels(old), newLabels: namespaceLabels(now)}
	c.listObjects()
	c.comparePolicies()
	c.compareExceptions()
	c.compareTenants()
	c.compareNamespaces()
	for _, name := range slices.Sorted(maps.Keys(c.changes)) {
		change := c.changes[name]
		change.Waived = slices.Compact(slices.Sorted(slices.Values(change.Waived)))
		change.Denied = slices.Compact(slices.Sorted(slices.Values(change.Denied)))
		changes = append(changes, *change)
	}
	return changes
}

// listObjects also lists the edits that have no effect, such as those of an invalid object.
func (c *comparison) listObjects() {
	for _, kind := range []snapshot.GroupKind{api.KindPolicy, api.KindException, api.KindTenant} {
		for _, side := range []Side{c.old, c.now} {
			for o := range side.Objects.List(kind) {
				old, now := c.old.get(o.Ref), c.now.get(o.Ref)
				if old == nil || now == nil || old.Hash != now.Hash {
					c.changeOf(o.Ref)
				}
			}
		}
	}
}

// changeOf returns the entry of an object, which it adds if necessary.
func (c *comparison) changeOf(ref snapshot.Ref) *Change {
	change := c.named(ref.String())
	old, now := c.old.get(ref), c.now.get(ref)
	change.Change = kindOfChange(old != nil, now != nil)
	if now != nil {
		change.Position = now.Source.Position
	}
	return change
}

func (c *comparison) named(name string) *Change {
	if c.changes[name] == nil {
		c.changes[name] = &Change{Name: name}
	}
	return c.changes[name]
}

// kindOfChange returns Change.Change. An object of --policies is among the manifests of neither side.
func kindOfChange(existed, exists bool) string {
	switch {
	case existed == exists:
		return compare.Changed
	case exists:
		return compare.Added
	}
	return compare.Removed
}

func (c *Change) needApproval(reason string) { c.NeedsApproval = append(c.NeedsApproval, reason) }

// get returns nil for an object that is only assumed to exist.
func (s Side) get(ref snapshot.Ref) *snapshot.Object {
	o := s.Objects.Get(ref.GroupKind(), ref.Namespace, ref.Name)
	if o == nil || o.Assumed {
		return nil
	}
	return o
}

// namespacesWithRoutes includes the denied routes, and those that Wasm modules generate.
func namespacesWithRoutes(side Side) map[string]bool {
	namespaces := map[string]bool{}
	for _, s := range []*snapshot.Snapshot{side.Objects, cmp.Or(side.Admitted, side.Objects)} {
		for _, kind := range s.Kinds() {
			for o := range s.List(kind) {
				if o.IsRoute() && !o.Assumed {
					namespaces[o.Namespace] = true
					namespaces[o.Root().Namespace] = true
				}
			}
		}
	}
	return namespaces
}

// changedFields compares two specs, either of which may be a nil pointer. It compares the keys of the nested fields one by one.
func changedFields(old, now any, nested ...string) (fields []Field) {
	before, after := valuesOf(old, nested), valuesOf(now, nested)
	for _, name := range keysOf(before, after) {
		if before[name] != after[name] {
			fields = append(fields, Field{Name: name, Before: before[name], After: after[name]})
		}
	}
	return fields
}

// valuesOf returns the JSON of each field of a spec, with sorted keys.
func valuesOf(spec any, nested []string) map[string]string {
	var fields map[string]any
	decoder := json.NewDecoder(bytes.NewReader(encode(spec)))
	decoder.UseNumber()
	_ = decoder.Decode(&fields) // A spec is an object or null.
	values := map[string]string{}
	for name, value := range fields {
		members, isObject := value.(map[string]any)
		if !isObject || !slices.Contains(nested, name) {
			values[name] = string(encode(value))
			continue
		}
		for key, member := range members {
			values[name+"."+key] = string(encode(member))
		}
	}
	return values
}

func encode(value any) []byte {
	text, _ := json.Marshal(value) // The values were decoded from JSON.
	return text
}

// keysOf returns the sorted keys of both maps.
func keysOf[V any](a, b map[string]V) []string {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(keys)
	return slices.Compact(keys)
}

// uncovered returns the entries of now that no entry of old covers.
func uncovered[T comparable](old, now []T, covers func(wide, narrow T) bool) (entries []T) {
	isOld := map[T]bool{}
	for _, entry := range old {
		isOld[entry] = true
	}
	for _, entry := range now {
		if !isOld[entry] && !slices.ContainsFunc(old, func(wide T) bool { return covers(wide, entry) }) {
			entries = append(entries, entry)
		}
	}
	return entries
}
