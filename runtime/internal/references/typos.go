package references

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/translators/ingress"
)

var codeMisspelled = snapshot.Unresolved.Code("CH-FILE-030", "A reference is probably misspelled",
	"The object that the field names is not in the input, but the name of another one differs by a single typing error.",
	"Correct the name. If it is right, add the object to the input, or check with --cluster.")

// targetIndex finds the objects that references can name.
type targetIndex struct {
	names  map[snapshot.GroupKind][]string
	exists map[snapshot.Ref]bool
	// suggestions caches the result of suggest.
	suggestions map[snapshot.Ref]string
	// shortened has, for the kinds with many dangling references, the positions in names by their shortenings.
	shortened map[snapshot.GroupKind]map[string][]int
}

// maxScans is the number of dangling references that are compared with all names, because that is cheaper than an index.
const maxScans = 256

// targetKey reduces a reference to the parts that identify its target. Name includes the namespace where that counts.
func targetKey(r snapshot.Ref) snapshot.Ref {
	switch r.GroupKind() {
	case v3alpha1.KindConsulResolver, v3alpha1.KindKubernetesEndpointResolver:
		r.Kind = kindResolver.Kind
	case kindResolver, v3alpha1.KindTLSContext, api.KindGatewayClass, ingress.KindClass:
	default:
		r.Name = r.Namespace + "/" + r.Name
	}
	r.Namespace = ""
	return r
}

func newTargetIndex(s *snapshot.Snapshot) *targetIndex {
	x := &targetIndex{names: map[snapshot.GroupKind][]string{}, exists: map[snapshot.Ref]bool{}, suggestions: map[snapshot.Ref]string{},
		shortened: map[snapshot.GroupKind]map[string][]int{}}
	add := func(r snapshot.Ref) {
		r = targetKey(r)
		x.exists[r], x.names[r.GroupKind()] = true, append(x.names[r.GroupKind()], r.Name)
	}
	for _, kind := range s.Kinds() {
		if (kind != v3alpha1.KindMapping || s.Len(v1alpha1.KindRoutePolicy) > 0) && kind != snapshot.KindEndpointSlice {
			for o := range s.List(kind) {
				add(o.Ref)
			}
		}
	}
	for _, d := range s.Findings() {
		if d.Object.Name != "" && !x.exists[targetKey(d.Object)] {
			add(d.Object) // invalid or pending
		}
	}
	for _, name := range []string{"endpoint", "kubernetes-endpoint", "kubernetes-service"} {
		add(snapshot.Ref{Group: kindResolver.Group, Kind: kindResolver.Kind, Name: name})
	}
	return x
}

// suggest returns the name that a dangling reference probably means, or "".
func (x *targetIndex) suggest(key snapshot.Ref) string {
	name, cached := x.suggestions[key]
	if !cached {
		names := x.candidates(key)
		if i := slices.IndexFunc(names, func(name string) bool { return isTypo(key.Name, name) }); i >= 0 {
			name = names[i]
		}
		x.suggestions[key] = name
	}
	return name
}

// candidates returns, in their order, names of the key's kind that include all for which isTypo holds.
func (x *targetIndex) candidates(key snapshot.Ref) (names []string) {
	kind := key.GroupKind()
	if len(x.suggestions) < maxScans {
		return x.names[kind]
	}
	if x.shortened[kind] == nil {
		x.shortened[kind] = map[string][]int{}
		for i, name := range x.names[kind] {
			for _, short := range shortenings(name) {
				x.shortened[kind][short] = append(x.shortened[kind][short], i)
			}
		}
	}
	var positions []int
	for _, short := range shortenings(key.Name) {
		positions = append(positions, x.shortened[kind][short]...)
	}
	slices.Sort(positions)
	for _, i := range slices.Compact(positions) {
		names = append(names, x.names[kind][i])
	}
	return names
}

// shortenings returns the name in lower case, whole and without each character. Names that differ by a typo have one in common.
func shortenings(name string) []string {
	name = strings.ToLower(name)
	out := []string{name}
	for i := range len(name) {
		out = append(out, name[:i]+name[i+1:])
	}
	return out
}

// isTypo reports whether two different names differ only in case, or by one missing, extra, wrong or swapped character.
// Differences in digits or in very short words do not count: api-v1 and api-v2, or zone-a and zone-b, are siblings.
func isTypo(a, b string) bool {
	if len(a) < len(b) {
		a, b = b, a
	}
	if len(a) > len(b)+1 {
		return false
	}
	start, end := 0, 0
	for start < len(b) && a[start] == b[start] {
		start++
	}
	for end < len(b)-start && a[len(a)-1-end] == b[len(b)-1-end] {
		end++
	}
	x, y := a[start:len(a)-end], b[start:len(b)-end]
	swapped := len(x) == 2 && len(y) == 2 && x[0] == y[1] && x[1] == y[0]
	if len(x) > 1 && !swapped || strings.ContainsAny(x+y, "0123456789") {
		return strings.EqualFold(x, y)
	}
	const separators = "-./0123456789"
	before, after := a[:start], a[len(a)-end:]+"/"
	word := len(before) - 1 - strings.LastIndexAny(before, separators) + len(x) + strings.IndexAny(after, separators)
	return word > 3 || word == 3 && (swapped || y == "") || strings.EqualFold(x, y)
}

// Typos turns each diagnostic about a misspelled reference in a file into an error with a suggestion. It changes ds in
// place, and inspects only the objects that have diagnostics.
func Typos(s *snapshot.Snapshot, ds []snapshot.Diagnostic) {
	index := sync.OnceValue(func() *targetIndex { return newTargetIndex(s) })
	var last *snapshot.Object
	var refs []Reference
	for i := range ds {
		d := &ds[i]
		if d.Position.File == "" || d.Policy != "" || d.Path == "" || referenceFields[d.Object.GroupKind()] == nil {
			continue
		}
		o := s.Get(d.Object.GroupKind(), d.Object.Namespace, d.Object.Name)
		if o == nil {
			continue
		}
		if o != last {
			last, refs = o, Of(o)
		}
		for _, r := range refs {
			if !r.reportedBy(*d) {
				continue
			}
			if help := index().help(r, refs); help != "" {
				d.Severity, d.Help = snapshot.Error, help
			}
		}
	}
}

// AllTypos is like Typos, and also adds errors for misspelled references that the compiler does not resolve, such as the
// DNS name of a Service. It inspects every object.
func AllTypos(s *snapshot.Snapshot, ds []snapshot.Diagnostic) []snapshot.Diagnostic {
	Typos(s, ds)
	x, byObject := newTargetIndex(s), map[snapshot.Ref][]snapshot.Diagnostic{}
	for _, d := range ds {
		if d.Severity == snapshot.Error {
			byObject[d.Object] = append(byObject[d.Object], d)
		}
	}
	for kind := range referenceFields {
		for o := range s.List(kind) {
			if o.Source.Position.File == "" {
				continue
			}
			refs := Of(o)
			for _, r := range refs {
				if help := x.help(r, refs); help != "" && !slices.ContainsFunc(byObject[o.Ref], r.reportedBy) {
					d := o.About(snapshot.Error, codeMisspelled, r.Path, "there is no "+r.To.Kind+" "+targetKey(r.To).Name, help)
					manifest.Resolve(o.Source, &d)
					ds = append(ds, d)
				}
			}
		}
	}
	return ds
}

func (r Reference) reportedBy(d snapshot.Diagnostic) bool {
	return d.Policy == "" && (strings.HasPrefix(d.Path, r.Path) || strings.HasPrefix(r.Path, d.Path)) && strings.Contains(d.Message, r.To.Name)
}

// help returns the suggestion for r, which is one of all the references of an object, or "" if r is not misspelled.
func (x *targetIndex) help(r Reference, all []Reference) string {
	key := targetKey(r.To)
	if x.exists[key] || x.suggest(key) == "" ||
		slices.ContainsFunc(all, func(other Reference) bool { return other.Path == r.Path && x.exists[targetKey(other.To)] }) {
		return ""
	}
	return fmt.Sprintf("did you mean %q?", strings.TrimPrefix(x.suggest(key), r.To.Namespace+"/"))
}
