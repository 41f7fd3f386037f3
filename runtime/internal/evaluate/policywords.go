package evaluate

import (
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/routepolicy"
)

// This file tells from the field names in a broken part of a RoutePolicy whether that part could be a guard.

// fieldName matches a word before a colon or at the start of a line, in YAML or JSON that need not be valid.
var fieldName = regexp.MustCompile(`(?m)^[\s-]*["']?([A-Za-z][\w-]*)|([A-Za-z][\w-]*)\\?["']?\s*:`)

func fieldNames(text string) (names []string) {
	for _, m := range fieldName.FindAllStringSubmatch(text, -1) {
		names = append(names, m[1]+m[2])
	}
	return names
}

// resemblesAny also accepts swapped letters, which are too many edits for a short name such as jwt.
func resemblesAny(name string, known []string) bool {
	letters := func(s string) []byte { return slices.Sorted(slices.Values([]byte(strings.ToLower(s)))) }
	return api.DidYouMean(name, known) != "" || slices.ContainsFunc(known, func(k string) bool { return slices.Equal(letters(k), letters(name)) })
}

// guardWord matches names that this or another gateway uses for a restriction.
var guardWord = regexp.MustCompile(`(?i)auth|allow|deny|white|black|limit|jw[tk]|oidc|claim|audience|issuer|token|cert|secur|login`)

// settingLikeGuard matches the names of traffic settings that contain a guardWord.
var settingLikeGuard = regexp.MustCompile(`(?i)^(body_?(size_?)?limit|allow(ed)?_?(origin|method|header|credential)|insecure_?skip\w*)s?$`)

func mayBeGuard(name string) bool {
	return guardWord.MatchString(name) && !settingLikeGuard.MatchString(name) || resemblesAny(name, routepolicy.GuardNames())
}

// specFields returns the names of the traffic settings and of all fields inside them, and the same for the rest of the spec.
var specFields = sync.OnceValues(func() (settings, guards []string) {
	var collect func(f reflect.StructField) []string
	collect = func(f reflect.StructField) []string {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		names, t := []string{name}, f.Type
		for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
			t = t.Elem()
		}
		if t.Kind() == reflect.Struct {
			for inner := range t.Fields() {
				names = append(names, collect(inner)...)
			}
		}
		return names
	}
	for f := range reflect.TypeFor[v1alpha1.RoutePolicySpec]().Fields() {
		names := collect(f)
		if slices.Contains(strictSettings, names[0]) || names[0] == "responseHeaders" { // see isFreeFormSetting
			guards = append(guards, names...)
			continue
		}
		if slices.Contains(routepolicy.GuardNames(), names[0]) || isTargetField(names[0]) || isExemption(names[0]) {
			guards = append(guards, names...)
		} else {
			settings = append(settings, names...)
		}
	}
	// Outside of backend, a field such as tls or mtls would ask for client certificates.
	return slices.DeleteFunc(settings, func(name string) bool { return name == "tls" }), guards
})

// isExemption reports whether a field of the spec exempts routes or clients from guards.
func isExemption(name string) bool {
	return strings.HasSuffix(name, "Guards") || name == "skipAuthenticationFrom"
}

var settingWord = regexp.MustCompile(`(?i)timeout|retr[iy]|balanc|session|sticky|breaker|health|outlier|^cors$|compress`)

// isSettingField reports whether a name, which may be misspelled, belongs only to traffic settings.
func isSettingField(name string) bool {
	settingFields, guardFields := specFields()
	return settingWord.MatchString(name) || !slices.Contains(guardFields, name) && resemblesAny(name, settingFields)
}

// isTrafficSetting reports whether text that starts with a field name holds a traffic setting and nothing that a guard or a
// target could have been indented into.
func isTrafficSetting(text string) bool {
	names := fieldNames(text)
	if slices.ContainsFunc(names, mayBeStrictSetting) {
		return false
	}
	if isFreeFormSetting(text) {
		return !slices.ContainsFunc(names, func(name string) bool { return resemblesAny(name, routepolicy.GuardNames()) || isTargetField(name) })
	}
	if len(names) == 0 || !isSettingField(names[0]) {
		return false
	}
	return !slices.ContainsFunc(names, func(name string) bool { return mayBeGuard(name) || isTargetField(name) })
}

func isTargetField(name string) bool { return strings.HasPrefix(strings.ToLower(name), "target") }

// mayBeTarget also accepts the names inside a target.
func mayBeTarget(name string) bool {
	return isTargetField(name) || resemblesAny(name, []string{"group", "kind", "name", "sectionName"})
}
