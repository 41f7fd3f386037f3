package api

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/agnivade/levenshtein"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/internal/fieldpath"
	"github.com/chancery-gateway/chancery/snapshot/api/internal/jsonobject"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
)

// decodeRoutePolicy also rejects a null field, which is how YAML reads a guard whose content is missing.
func decodeRoutePolicy(r *reader) any {
	spec := decodeSpec[v1alpha1.RoutePolicySpec](r)
	if spec == nil {
		return nil
	}
	fields, _ := jsonobject.ParseInto(nil, r.body[0].Value)
	for _, f := range fields {
		switch path := fieldpath.Member("spec", f.Name); {
		case f.Value.Kind() == 'n':
			r.rejectNulls(path, nil)
		case !bytes.Contains(f.Value, []byte("null")):
		case f.Name == "backend": // Without the content of "tls:", requests would travel in clear text.
			r.rejectNullsIn(path+".tls", member(f.Value, "tls"))
		case controlsAccess(f.Name): // Without the content of "audiences:" or "allow:", the guard would admit more requests.
			r.rejectNullsIn(path, f.Value)
		}
	}
	return spec
}

// controlsAccess reports whether a field of a RoutePolicy's spec is a guard other than a rate limit.
func controlsAccess(field string) bool {
	return slices.Contains(v1alpha1.FieldNames(v1alpha1.ClassGuard), field) && !strings.HasSuffix(field, "RateLimit")
}

// rejectNullsIn is rejectNulls for JSON text, which is empty for an absent field.
func (r *reader) rejectNullsIn(path string, text []byte) {
	var value any
	if json.Unmarshal(text, &value) == nil {
		r.rejectNulls(path, value)
	}
}

// rejectSpecInMetadata reports a RoutePolicy whose line "spec:" is missing or indented. Unknown fields of the metadata are ignored,
// so it would be a valid policy without guards.
func (r *reader) rejectSpecInMetadata(metadata []byte) {
	if metadata == nil || r.object.GroupKind() != v1alpha1.KindRoutePolicy || r.body.Has("spec") {
		return
	}
	names := []string{"spec"}
	for f := range reflect.TypeFor[v1alpha1.RoutePolicySpec]().Fields() {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		names = append(names, name)
	}
	for _, name := range names {
		if member(metadata, name) != nil {
			r.fail(codeUnknownField, "metadata."+name, fmt.Sprintf("unknown field %q", name), `start the spec with an unindented line "spec:"`)
			return
		}
	}
}

// MeansRoutePolicies reports whether a key is v1alpha1.AnnotationRoutePolicies or a misspelling of it in Chancery's domain.
// Ignoring a misspelling would serve the route without its guards.
func MeansRoutePolicies(key string) bool {
	const want = "routepolicies"
	domain, name, isOwn := splitOwnKey(key)
	if !isOwn {
		return false
	}
	return strings.Contains(domain+name, "routepolic") || name == "policy" || name == "policies" || levenshtein.ComputeDistance(name, want) <= len(want)/3
}

// splitOwnKey returns the parts of a key in plain form, if its domain is Chancery's or a misspelling of it.
func splitOwnKey(key string) (domain, name string, isOwn bool) {
	// The prefix keeps the comparison away from the many keys of other programs.
	if len(key) < 2 || len(key) > 100 || !strings.EqualFold(key[:2], "ch") {
		return "", "", false
	}
	domain, name, _ = strings.Cut(plain(key), "/")
	return domain, name, strings.HasPrefix(domain, "chancery") || levenshtein.ComputeDistance(domain, groupChancery) <= 2
}

var policyNamesMember = regexp.MustCompile(`"((?:getambassador.io/|chancery.dev/)?route-policies)"\s*:\s*"([^"\\]*)"`)

// IsRouteParent reports whether the routes that are attached to an object of the kind inherit its RoutePolicies.
func IsRouteParent(kind snapshot.GroupKind) bool {
	return HasListeners(kind) || kind == v3alpha1.KindHost
}

// recoverPolicyNames applies v1alpha1.AnnotationRoutePolicies, with a warning, if it lacks Chancery's domain or is outside the annotations.
func (r *reader) recoverPolicyNames(text []byte, meta *metadata) {
	const key = v1alpha1.AnnotationRoutePolicies
	takesPolicies := r.object.IsRoute() || IsRouteParent(r.object.GroupKind())
	if !takesPolicies || !bytes.Contains(text, []byte(`route-policies"`)) {
		return
	}
	for _, written := range []string{"route-policies", "getambassador.io/route-policies"} {
		if names, isSet := meta.Annotations[written]; isSet {
			r.warn(codeUnknownField, "metadata.annotations."+written, "this is read as the annotation "+key, "use that annotation")
			meta.addPolicyNames(names)
		}
	}
	m := policyNamesMember.FindSubmatch(text)
	_, annotated := meta.Annotations[key]
	_, labelled := meta.Labels[key]
	if m == nil || annotated || labelled {
		return
	}
	written := string(m[1])
	// A selector can match a label such as "route-policies: strict", whose value is then not the name of a policy.
	if _, isLabel := meta.Labels[written]; isLabel {
		r.warn(codeUnknownField, "metadata", fmt.Sprintf("%q has no effect", written), "use the annotation "+key)
		return
	}
	r.warn(codeUnknownField, "metadata", written+" is outside metadata.annotations, but is read as an annotation", "move it below metadata.annotations")
	meta.addPolicyNames(string(m[2]))
}

// addPolicyNames adds a list to v1alpha1.AnnotationRoutePolicies, unless that has it already, as it does when Raw is decoded.
func (m *metadata) addPolicyNames(names string) {
	const key = v1alpha1.AnnotationRoutePolicies
	if m.Annotations == nil {
		m.Annotations = map[string]string{}
	}
	switch present, isSet := m.Annotations[key]; {
	case !isSet:
		m.Annotations[key] = names
	case !strings.Contains(","+present+",", ","+names+","):
		m.Annotations[key] = present + "," + names
	}
}
