package api

import (
	"strings"

	"github.com/agnivade/levenshtein"

	"github.com/chancery-gateway/chancery/snapshot/api/internal/fieldpath"
	"github.com/chancery-gateway/chancery/snapshot/api/internal/jsonobject"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
)

// decodeRoutePolicy also rejects a null field, which is how YAML reads a guard whose content is missing.
func decodeRoutePolicy(r *reader) any {
	spec := decodeSpec[v1alpha1.RoutePolicySpec](r)
	if spec == nil {
		return nil
	}
	fields, _ := jsonobject.ParseInto(nil, r.body[0].Value)
	for _, f := range fields {
		if f.Value.Kind() == 'n' {
			r.fail(codeType, fieldpath.Member("spec", f.Name), "the field has no value", "set a value or remove the field")
		}
	}
	return spec
}

// MeansRoutePolicies reports whether a key is v1alpha1.AnnotationRoutePolicies or a misspelling of it in Chancery's domain.
// Ignoring a misspelling would serve the route without its guards.
func MeansRoutePolicies(key string) bool {
	if len(key) < 2 || len(key) > 100 || !strings.EqualFold(key[:2], "ch") {
		return false
	}
	const want = "routepolicies"
	domain, name, _ := strings.Cut(plain(key), "/")
	if !strings.HasPrefix(domain, "chancery") && levenshtein.ComputeDistance(domain, groupChancery) > 2 {
		return false
	}
	return strings.Contains(domain+name, "routepolic") || name == "policy" || name == "policies" || levenshtein.ComputeDistance(name, want) <= len(want)/3
}
