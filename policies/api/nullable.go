package api

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/chancery-gateway/chancery/policies/schema"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
)

// NullableFields returns the fields of a kind in which the API server keeps a null, so that Chancery can report it. Dropping that
// null would admit more requests. A path starts below spec, and has "[]" for the items of a list and "{}" for the values of a map.
func NullableFields(kind string) []string {
	switch kind {
	case KindException.Kind:
		return []string{"target.hosts", "target.paths"}
	case v1alpha1.KindRoutePolicy.Kind:
		// A rate limit controls no access, so a chart that leaves it empty must keep installing.
		isRateLimit := func(name string) bool { return strings.HasSuffix(name, "RateLimit") }
		guards := slices.DeleteFunc(v1alpha1.FieldNames(v1alpha1.ClassGuard), isRateLimit)
		return routePolicyNulls(append(guards, "backend.tls"))
	}
	return nil
}

// routePolicyNulls returns the paths of a RoutePolicy's fields, each followed by those of the fields inside it.
func routePolicyNulls(fields []string) (paths []string) {
	spec := routePolicySchema()
	for _, field := range fields {
		paths = append(paths, field)
		paths = append(paths, fieldsInside(schemaAt(spec, field), field)...)
	}
	return paths
}

var routePolicySchema = sync.OnceValue(func() map[string]any {
	return structural(schema.Of(reflect.TypeFor[v1alpha1.RoutePolicySpec]()))
})

// fieldsInside leaves out the items of a list, because the API server rejects a null there.
func fieldsInside(s map[string]any, path string) (paths []string) {
	if items, isList := s["items"].(map[string]any); isList {
		return fieldsInside(items, path+"[]")
	}
	if _, isMap := s["additionalProperties"].(map[string]any); isMap {
		return []string{path + "{}"}
	}
	properties, _ := s["properties"].(map[string]any)
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		paths = append(paths, path+"."+name)
		paths = append(paths, fieldsInside(schemaAt(s, name), path+"."+name)...)
	}
	return paths
}
