package targets

import (
	"cmp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

const annotationPath = "metadata.annotations." + v1alpha1.AnnotationRoutePolicies

// annotation is a list of policy names in the metadata of an object.
type annotation struct {
	// path differs from annotationPath if the key is misspelled or is a label.
	path  string
	value string
}

// names returns the policy names. An empty list, which a template with a missing value produces, gives the name "".
func (a annotation) names() []string {
	names := strings.FieldsFunc(a.value, func(c rune) bool { return c == ',' || c <= ' ' })
	if len(names) == 0 {
		return []string{""}
	}
	return names
}

// annotationsOf returns the object's own lists of policy names. o may be nil.
func annotationsOf(o *snapshot.Object) (out []annotation) {
	if o == nil {
		return nil
	}
	collect := func(field string, values map[string]string) {
		for key, value := range values {
			if api.MeansRoutePolicies(key) {
				out = append(out, annotation{field + key, value})
			}
		}
	}
	collect("metadata.annotations.", o.Annotations)
	collect("metadata.labels.", o.Labels)
	slices.SortFunc(out, func(a, b annotation) int { return strings.Compare(a.path, b.path) })
	return out
}

// annotations also returns those of the object that embeds a route, or from which a Wasm module generates it.
func (u *update) annotations(o *snapshot.Object) []annotation {
	out := annotationsOf(o)
	if o != nil && o.Parent != nil && o.IsRoute() {
		// An embedded object that is unchanged, or is a previous version, points to an earlier version of its parent.
		out = append(out, annotationsOf(cmp.Or(u.get(o.Parent.Ref), o.Parent))...)
	}
	return out
}

// passesOnPolicies reports whether o names policies for the routes that it embeds. o may be nil.
func passesOnPolicies(o *snapshot.Object) bool {
	return o != nil && o.Annotations[manifest.Annotation] != "" && annotationsOf(o) != nil
}

// isRoute accepts any custom kind, because a Wasm module may translate it to routes.
func isRoute(ref snapshot.Ref) bool { return ref.IsRoute() || !api.Known(ref.GroupKind()) }
