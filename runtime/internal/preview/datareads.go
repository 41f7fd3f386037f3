package preview

import (
	"slices"
	"strings"
	"unicode"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/policies/index"
	"github.com/chancery-gateway/chancery/runtime/internal/input/references"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
)

// This file finds the objects that a policy looked up in data, and that the cluster may have although the input lacks them.

const inventoryTable = "inventory"

// indexedKinds are the kinds behind the tables of data.chancery.index whose keys name an object, or a namespace for the grants.
var indexedKinds = map[string]snapshot.GroupKind{
	index.Services: snapshot.KindService, index.Namespaces: snapshot.KindNamespace, index.Tenants: policy.KindTenant, index.Grants: api.KindReferenceGrant,
}

// absentRead is an object that a table of the index, or the inventory, lacks.
type absentRead struct {
	table  string
	object snapshot.Ref
}

// absentReads returns the objects that the decision on o would have read if the input had them.
func (f *gapFinder) absentReads(o *snapshot.Object) (reads []absentRead) {
	for _, key := range slices.Compact(f.Admitter.Reads(o.Ref)) {
		for _, ref := range f.candidatesFor(key, o) {
			if f.isAbsent(ref) {
				reads = append(reads, absentRead{key.Table, ref})
			}
		}
	}
	return reads
}

// isAbsent reports whether policies cannot see an object that the cluster may have. Without a name, it stands for all of its namespace.
func (r *Result) isAbsent(ref snapshot.Ref) bool {
	if ref.Name == "" {
		return r.lacksAny(ref.GroupKind(), ref.Namespace)
	}
	return r.lacks(ref) || isAssumed(r.get(ref))
}

// candidatesFor returns the objects that a key can stand for. A rule that iterates names no object, so those that the input needs count.
func (f *gapFinder) candidatesFor(key index.Key, reader *snapshot.Object) []snapshot.Ref {
	kind, isIndexed := indexedKinds[key.Table]
	switch {
	case key.Table == inventoryTable:
		// The key of one namespace is "/NAMESPACE", and that of the cluster-scoped objects is "/". Secrets are never in it.
		return slices.DeleteFunc(f.neededBy(reader), func(ref snapshot.Ref) bool {
			isElsewhere := key.Name != "" && key.Name != "/"+ref.Namespace
			return isElsewhere || ref.GroupKind() == snapshot.KindSecret
		})
	case !isIndexed:
		return nil
	case key.Name == "":
		return slices.DeleteFunc(f.neededBy(reader), func(ref snapshot.Ref) bool { return ref.GroupKind() != kind })
	case key.Table == index.Grants:
		return []snapshot.Ref{refTo(kind, key.Name, "")}
	case key.Table == index.Services:
		namespace, name, _ := strings.Cut(key.Name, "/")
		if name == "" { // as for a backend outside the cluster
			return nil
		}
		return []snapshot.Ref{refTo(kind, namespace, name)}
	}
	return []snapshot.Ref{refTo(kind, "", key.Name)}
}

// neededBy returns the objects that an object refers to, its Namespace, and an assumed Service of each namespace.
func (f *gapFinder) neededBy(o *snapshot.Object) (needed []snapshot.Ref) {
	for _, to := range references.Of(o) {
		needed = append(needed, to.To)
	}
	if o.Namespace != "" {
		needed = append(needed, namespaceOf(o.Ref))
	}
	return append(needed, f.assumedByNamespace()...)
}

// firstAssumedServices returns the first assumed Service of each namespace that has any.
func (r *Result) firstAssumedServices() (refs []snapshot.Ref) {
	for o := range r.Snapshot.List(snapshot.KindService) {
		if o.Assumed {
			refs = append(refs, o.Ref)
		}
	}
	slices.SortFunc(refs, snapshot.Ref.Compare)
	return slices.CompactFunc(refs, func(a, b snapshot.Ref) bool { return a.Namespace == b.Namespace })
}

// isReadBy reports whether a rule has a reference that can lead to the object.
func (a absentRead) isReadBy(rule *engine.Rule) bool {
	return slices.ContainsFunc(rule.DataReads(), func(path string) bool {
		if a.table != inventoryTable {
			return overlaps(path, "chancery.index."+a.table)
		}
		// A rule that compares the hosts of all Ingresses does not depend on a Service.
		steps := strings.Split(path, ".")
		kind := slices.IndexFunc(steps, func(step string) bool { return strings.IndexFunc(step, unicode.IsUpper) == 0 })
		return steps[0] == inventoryTable && (kind < 0 || steps[kind] == a.object.Kind)
	})
}

// absentValue describes an object that a policy reads, and that the input lacks.
func absentValue(ref snapshot.Ref) unknownValue {
	name := ref.String()
	if ref.Name == "" {
		name = "a " + ref.Kind + " of namespace " + ref.Namespace
	}
	return unknownValue{reason: "the policy reads " + name + ", which is not in the input", help: helpFor(ref), isAbsent: true}
}
