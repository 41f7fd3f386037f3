package adapter

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/policies/schema"
	"github.com/chancery-gateway/chancery/snapshot"
	kinds "github.com/chancery-gateway/chancery/snapshot/api"
)

// checkGroups warns about the API groups of a constraint that match no objects. The engine checks the names of the kinds.
func (g *gatekeeper) checkGroups(c *constraint) {
	for i, k := range c.Match.Kinds {
		warn := func(message, help string) {
			path := fmt.Sprintf("spec.match.kinds[%d].apiGroups", i)
			g.report(c.object, c.object.About(snapshot.Warning, engine.CodeNoEffect, path, message, help))
		}
		hasInvalidGroup := false
		for _, group := range k.APIGroups {
			if group != nil && schema.GroupHint(*group) != "" {
				hasInvalidGroup = true
				warn(fmt.Sprintf("%q is not a valid API group, so it matches no objects", *group), schema.GroupHint(*group))
			}
		}
		for _, kind := range k.Kinds {
			if hint := k.groupHint(kind); hint != "" && !hasInvalidGroup {
				warn(fmt.Sprintf("none of these API groups has the kind %s, so it matches no objects", kind), hint)
			}
		}
	}
}

// groupHint returns a suggestion if a valid kind is in none of the groups. One is enough, as in [extensions, networking.k8s.io].
func (k kindMatch) groupHint(kind string) (hint string) {
	if schema.KindHint(kind) != "" {
		return ""
	}
	for _, group := range k.APIGroups {
		if group == nil || *group == "*" {
			return ""
		}
		hint = schema.GroupKindHint(snapshot.GroupKind{Group: *group, Kind: kind})
		if hint == "" {
			return ""
		}
	}
	return hint
}

// checkParameters warns about the keys in a constraint's parameters that the schema of its template lacks.
func (g *gatekeeper) checkParameters(o *snapshot.Object, path string, value any, valueSchema map[string]any) {
	switch value := value.(type) {
	case []any:
		items, _ := valueSchema["items"].(map[string]any)
		for i, item := range value {
			g.checkParameters(o, fmt.Sprintf("%s[%d]", path, i), item, items)
		}
	case map[string]any:
		properties, listsKeys := valueSchema["properties"].(map[string]any)
		// With additionalProperties, the validation of the parameters decides about other keys.
		takesOtherKeys := valueSchema["additionalProperties"] != nil || valueSchema["x-kubernetes-preserve-unknown-fields"] == true
		for _, key := range slices.Sorted(maps.Keys(value)) {
			if property, isDeclared := properties[key]; isDeclared {
				inner, _ := property.(map[string]any)
				g.checkParameters(o, path+"."+key, value[key], inner)
			} else if listsKeys && !takesOtherKeys {
				help := cmp.Or(kinds.DidYouMean(key, slices.Sorted(maps.Keys(properties))), "remove it, or add it to the template's openAPIV3Schema")
				g.report(o, o.About(snapshot.Warning, engine.CodeNoEffect, path+"."+key, fmt.Sprintf("the template does not declare the parameter %q", key), help))
			}
		}
	}
}
