package salvage

import (
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/agnivade/levenshtein"

	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
)

// This file classifies the fields of a RoutePolicy by the table v1alpha1.Fields. policywords.go guesses at names that it lacks.

var (
	guardNames      = v1alpha1.FieldNames(v1alpha1.ClassGuard)
	strictSettings  = v1alpha1.FieldNames(v1alpha1.ClassStrictSetting)
	trafficSettings = v1alpha1.FieldNames(v1alpha1.ClassTrafficSetting)
	targetFields    = v1alpha1.FieldNames(v1alpha1.ClassTarget)
	exemptions      = v1alpha1.FieldNames(v1alpha1.ClassExemption)
	scopedGuards    = slices.DeleteFunc(slices.Clone(v1alpha1.Fields), func(f v1alpha1.Field) bool { return f.Scope == "" })
)

func isGuard(name string) bool { return slices.Contains(guardNames, name) }

func isExemption(name string) bool { return slices.Contains(exemptions, name) }

// isCondition reports whether a name inside a guard restricts access by itself, as requiredClaims does.
func isCondition(name string) bool {
	return slices.ContainsFunc(v1alpha1.Fields, func(f v1alpha1.Field) bool { return slices.Contains(f.Conditions, name) })
}

// vocabulary holds the names of fields at any depth.
type vocabulary struct {
	// settings are the names in traffic settings, guards those in guards, and others those in all fields but traffic settings.
	settings, guards, others []string
	// onlyGuards are the names that no other class has, such as jwt and issuer.
	onlyGuards []string
}

var specNames = sync.OnceValue(func() (v vocabulary) {
	v.settings, v.guards = namesWithin(trafficSettings...), namesWithin(guardNames...)
	rest := namesWithin(slices.Concat(strictSettings, targetFields, exemptions)...)
	v.others = slices.Concat(v.guards, rest)
	isShared := func(name string) bool { return slices.Contains(v.settings, name) || slices.Contains(rest, name) }
	v.onlyGuards = slices.DeleteFunc(slices.Clone(v.guards), isShared)
	return v
})

func isKnown(name string) bool {
	return slices.Contains(specNames().settings, name) || slices.Contains(specNames().others, name)
}

// namesWithin returns the names of fields of the spec, and of all fields inside them.
func namesWithin(fields ...string) []string {
	names := slices.Clone(fields)
	for _, name := range fields {
		names = append(names, innerNames(specMembers()[name])...)
	}
	return names
}

var specMembers = sync.OnceValue(func() map[string]reflect.Type { return membersOf(reflect.TypeFor[v1alpha1.RoutePolicySpec]()) })

// membersOf returns the fields of a struct by their JSON names, and nothing for another type. In place of a pointer or a list, it
// returns the type of the element.
func membersOf(t reflect.Type) map[string]reflect.Type {
	members := map[string]reflect.Type{}
	if t == nil || t.Kind() != reflect.Struct {
		return members
	}
	for f := range t.Fields() {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		element := f.Type
		for element.Kind() == reflect.Pointer || element.Kind() == reflect.Slice {
			element = element.Elem()
		}
		members[name] = element
	}
	return members
}

func innerNames(t reflect.Type) (names []string) {
	if t == reflect.TypeFor[v1alpha1.SecretHeader]() {
		return nil // A stray secretRef must still count as the field of a guard.
	}
	for name, member := range membersOf(t) {
		names = append(append(names, name), innerNames(member)...)
	}
	return names
}

// misplacedFields returns the unknown fields inside a traffic setting that the policy cannot work without. If ipAllow is indented
// under timeouts, leaving out timeouts would let any client GET /admin.
func misplacedFields(setting string, value any) []string {
	t := specMembers()[setting]
	essential := slices.Concat(specNames().onlyGuards, strictSettings, targetFields)
	// Without redirect, a route still only redirects. Other gateways have that name in their error pages.
	essential = slices.DeleteFunc(essential, func(name string) bool { return name == "redirect" })
	isHarmless := func(name string) bool {
		if slices.Contains(essential, name) {
			return false
		}
		// "reqest" under timeouts means its own field, although it also resembles the requests of a rate limit.
		meansSetting := resembles(name, innerNames(t)...) || meantField(name).Class == v1alpha1.ClassTrafficSetting
		return isKnown(name) || meansSetting || !resembles(name, essential...)
	}
	return slices.DeleteFunc(unknownFields(value, t), isHarmless)
}

// unknownFields returns the keys at any depth of a JSON value that the type lacks. t is nil below such a key.
func unknownFields(value any, t reflect.Type) (names []string) {
	if t != nil && t.Kind() == reflect.Map {
		return guardsAmongHeaders(value)
	}
	switch v := value.(type) {
	case []any:
		for _, element := range v {
			names = append(names, unknownFields(element, t)...)
		}
	case map[string]any:
		members := membersOf(t)
		for name, member := range v {
			if members[name] == nil {
				names = append(names, name)
			}
			names = append(names, unknownFields(member, members[name])...)
		}
	}
	return names
}

// guardsAmongHeaders returns the keys of a map of headers that are misplaced fields. A header such as "allow: 7" has a single value.
func guardsAmongHeaders(value any) (names []string) {
	headers, _ := value.(map[string]any)
	for name, header := range headers {
		switch header.(type) {
		case []any, map[string]any:
			names = append(names, name)
		}
	}
	return names
}

// isIndentedGuardField reports whether a setting is really a guard's field of the same name, which is indented too little.
// Ignoring "responseHeaders: [x-user]" of externalAuth would let clients set that identity header.
func isIndentedGuardField(name string, value any) bool {
	_, isObject := value.(map[string]any)
	return !isObject && slices.Contains(specNames().guards, name)
}

// isHarmlessSetting reports whether a field of the spec, which may be broken or unknown, can be left out.
func isHarmlessSetting(name string, value any) bool {
	if !slices.Contains(trafficSettings, name) {
		return looksLikeTrafficSetting(name + ": " + string(encodeJSON(value)))
	}
	return !isIndentedGuardField(name, value) && len(misplacedFields(name, value)) == 0
}

// meantField returns the entry of the table that a name is or misspells, or the zero value. The closest name counts, because
// responseHeaders is only a few edits away from requestHeaders.
func meantField(name string) v1alpha1.Field {
	distance := func(f v1alpha1.Field) int {
		return levenshtein.ComputeDistance(strings.ToLower(name), strings.ToLower(f.Name()))
	}
	similar := slices.DeleteFunc(slices.Clone(v1alpha1.Fields), func(f v1alpha1.Field) bool { return !resembles(name, f.Name()) })
	if len(similar) == 0 {
		return v1alpha1.Field{}
	}
	return slices.MinFunc(similar, func(a, b v1alpha1.Field) int { return distance(a) - distance(b) })
}
