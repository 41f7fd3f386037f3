package references

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
)

var codeMisspelled = snapshot.Unresolved.Code("CH-FILE-030", "A reference is probably misspelled",
	"The object that the field names is not in the input, but the name of another one differs by a single typing error.",
	"Correct the name. If it is right, add the object to the input, or check with --cluster.")

// targetIndex finds the objects that references can name.
type targetIndex struct {
	snapshot *snapshot.Snapshot
	loaded   map[snapshot.GroupKind]bool
	names    map[nameGroup][]string
	exists   map[snapshot.Ref]bool
	// suggestions caches the result of suggest.
	suggestions map[snapshot.Ref]string
}

// nameGroup identifies the names that can be typos of each other. A typo never changes a digit (see isTypo), so a reference is not
// compared with thousands of numbered names.
type nameGroup struct {
	kind   snapshot.GroupKind
	digits string
}

func groupOf(key snapshot.Ref) nameGroup {
	var digits []byte
	for _, c := range []byte(key.Name) {
		if '0' <= c && c <= '9' {
			digits = append(digits, c)
		}
	}
	return nameGroup{key.GroupKind(), string(digits)}
}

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
	return &targetIndex{snapshot: s, loaded: map[snapshot.GroupKind]bool{},
		names: map[nameGroup][]string{}, exists: map[snapshot.Ref]bool{}, suggestions: map[snapshot.Ref]string{}}
}

// has reports whether the target with this key exists.
func (x *targetIndex) has(key snapshot.Ref) bool {
	x.load(key.GroupKind())
	return x.exists[key]
}

// load indexes a kind at its first use, so that one missing Service does not make each edit read all objects.
func (x *targetIndex) load(wanted snapshot.GroupKind) {
	if x.loaded[wanted] {
		return
	}
	x.loaded[wanted] = true
	for _, kind := range x.snapshot.Kinds() {
		if targetKey(snapshot.Ref{Group: kind.Group, Kind: kind.Kind}).GroupKind() != wanted {
			continue
		}
		for o := range x.snapshot.List(kind) {
			if !o.Assumed {
				x.add(o.Ref)
			}
		}
	}
	for _, d := range x.snapshot.Findings() {
		if key := targetKey(d.Object); key.GroupKind() == wanted && d.Object.Name != "" && !x.exists[key] {
			x.add(d.Object) // invalid or pending
		}
	}
	if wanted == kindResolver {
		for _, name := range []string{"endpoint", "kubernetes-endpoint", "kubernetes-service"} {
			x.add(snapshot.Ref{Group: kindResolver.Group, Kind: kindResolver.Kind, Name: name})
		}
	}
}

func (x *targetIndex) add(r snapshot.Ref) {
	key := targetKey(r)
	group := groupOf(key)
	x.exists[key] = true
	x.names[group] = append(x.names[group], key.Name)
}

// suggest returns the name that a dangling reference probably means, or "". Its kind must be loaded.
func (x *targetIndex) suggest(key snapshot.Ref) string {
	name, cached := x.suggestions[key]
	if !cached {
		names := x.names[groupOf(key)]
		if i := slices.IndexFunc(names, func(name string) bool { return isTypo(key.Name, name) }); i >= 0 {
			name = names[i]
		}
		x.suggestions[key] = name
	}
	return name
}

// CloseNames returns a function that finds the name of the candidate that a missing object is a typo of, or "".
func CloseNames(candidates []snapshot.Ref) func(missing snapshot.Ref) string {
	x := newTargetIndex(nil)
	for _, ref := range candidates {
		x.add(ref)
	}
	return func(missing snapshot.Ref) string {
		name, isInNamespace := strings.CutPrefix(x.suggest(targetKey(missing)), missing.Namespace+"/")
		if !isInNamespace {
			return ""
		}
		return name
	}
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
	isOneEdit := len(x) <= 1 || swapped
	if !isOneEdit || strings.ContainsAny(x+y, "0123456789") {
		return strings.EqualFold(x, y)
	}
	const separators = "-./0123456789"
	before, after := a[:start], a[len(a)-end:]+"/"
	word := len(before) - 1 - strings.LastIndexAny(before, separators) + len(x) + strings.IndexAny(after, separators)
	shortestWord := 4
	if swapped || y == "" {
		shortestWord = 3 // "wbe" is a typo of "web", but "app" is not one of "api"
	}
	return word >= shortestWord || strings.EqualFold(x, y)
}

// Typos turns each diagnostic about a misspelled reference in a file into an error with a suggestion. It changes ds in
// place, and inspects only the objects that have diagnostics.
func Typos(s *snapshot.Snapshot, ds []snapshot.Diagnostic) { new(TypoFinder).Mark(s, ds) }

// TypoFinder caches the references of unchanged objects between edits. The zero value is ready for use.
type TypoFinder struct {
	// Parsed counts the objects whose references were read.
	Parsed int

	references map[*snapshot.Object][]Reference
}

// Mark is Typos with that cache.
func (f *TypoFinder) Mark(s *snapshot.Snapshot, ds []snapshot.Diagnostic) {
	index, earlier := newTargetIndex(s), f.references
	f.references = make(map[*snapshot.Object][]Reference, len(earlier))
	for i := range ds {
		d := &ds[i]
		if d.Position.File == "" || d.Policy != "" || d.Path == "" || referenceFields[d.Object.GroupKind()] == nil {
			continue
		}
		o := s.Get(d.Object.GroupKind(), d.Object.Namespace, d.Object.Name)
		if o == nil {
			continue
		}
		refs, isKnown := f.references[o]
		if !isKnown {
			refs, isKnown = earlier[o]
		}
		if !isKnown {
			refs = Of(o)
			f.Parsed++
		}
		f.references[o] = refs
		for _, r := range refs {
			if !r.reportedBy(*d) {
				continue
			}
			if help := index.help(r, refs); help != "" {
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

// reportedBy reports whether the compiler's diagnostic is about the failure to resolve this reference.
func (r Reference) reportedBy(d snapshot.Diagnostic) bool {
	if d.Related == r.To { // an Ingress reports a missing Service on the whole path
		return strings.HasPrefix(r.Path, d.Path)
	}
	unresolved := d.Code.Class == snapshot.Unresolved || problem.IsMissingWithoutFallback(d.Code)
	return unresolved && d.Policy == "" && strings.HasPrefix(d.Path+".", r.Path+".")
}

// help returns the suggestion for r, which is one of all the references of an object, or "" if r is not misspelled.
func (x *targetIndex) help(r Reference, all []Reference) string {
	key := targetKey(r.To)
	if x.has(key) || x.suggest(key) == "" ||
		slices.ContainsFunc(all, func(other Reference) bool { return other.Path == r.Path && x.has(targetKey(other.To)) }) {
		return ""
	}
	return fmt.Sprintf("did you mean %q?", strings.TrimPrefix(x.suggest(key), r.To.Namespace+"/"))
}
