package salvage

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

// This file classifies a broken part of a RoutePolicy by its field names:
//
//   - A guard, such as ipAllow, fails closed.
//   - A strict setting, such as rewrite, also fails closed.
//   - A traffic setting, such as timeouts, is left out.
//   - A target or selector is guessed.

// fieldName matches a word before a colon or at the start of a line, in YAML or JSON that need not be valid.
var fieldName = regexp.MustCompile(`(?m)^[\s-]*["']?([A-Za-z][\w-]*)|([A-Za-z][\w-]*)\\?["']?\s*:`)

func fieldNames(text string) (names []string) {
	for _, m := range fieldName.FindAllStringSubmatch(text, -1) {
		names = append(names, m[1]+m[2])
	}
	return names
}

// resembles reports whether the name is one of the known names, or a misspelling of one.
func resembles(name string, known ...string) bool {
	if api.DidYouMean(name, known) != "" {
		return true
	}
	// Swapped letters are too many edits for a short name such as jwt.
	letters := func(s string) []byte { return slices.Sorted(slices.Values([]byte(strings.ToLower(s)))) }
	return slices.ContainsFunc(known, func(k string) bool { return slices.Equal(letters(k), letters(name)) })
}

// guardWord matches names that this or another gateway uses for a restriction.
var guardWord = regexp.MustCompile(`(?i)auth|allow|deny|white|black|limit|jw[tk]|oidc|claim|audience|issuer|token|cert|secur|login`)

// settingLikeGuard matches the names of traffic settings that contain a guardWord.
var settingLikeGuard = regexp.MustCompile(`(?i)^(body_?(size_?)?limit|allow(ed)?_?(origin|method|header|credential)|insecure_?skip\w*)s?$`)

func isGuard(name string) bool { return slices.Contains(routepolicy.GuardNames(), name) }

func resemblesGuard(name string) bool { return resembles(name, routepolicy.GuardNames()...) }

// mayBeGuard reports whether a field could restrict access. The author of "jtw" or "whitelist" expects an anonymous GET /admin to
// be rejected, although neither field exists.
func mayBeGuard(name string) bool {
	hasGuardWord := guardWord.MatchString(name) && !settingLikeGuard.MatchString(name)
	return hasGuardWord || resemblesGuard(name)
}

// strictSettings are the settings that fail like guards. Without a rewrite to /public/, GET /secret would reach the backend's /secret.
var strictSettings = []string{"rewrite", "response", "requestHeaders"}

// responseHeadersName matches spellings of responseHeaders, which is only a few edits away from requestHeaders.
var responseHeadersName = regexp.MustCompile(`(?i)^re[sp]\w*head`)

func mayBeStrictSetting(name string) bool {
	return resembles(name, strictSettings...) && !responseHeadersName.MatchString(name)
}

// isExemption reports whether a field of the spec exempts routes or clients from guards.
func isExemption(name string) bool {
	return strings.HasSuffix(name, "Guards") || name == "skipAuthenticationFrom"
}

func isTargetField(name string) bool { return strings.HasPrefix(strings.ToLower(name), "target") }

// mayBeTarget also accepts the names inside a target.
func mayBeTarget(name string) bool {
	return isTargetField(name) || resembles(name, "group", "kind", "name", "sectionName")
}

var selectorWord = regexp.MustCompile(`(?i)selector|^match(label|expr)`)

// isSelectorField accepts misspellings of targetSelectors, and the fields of a selector that can be indented too little.
func isSelectorField(name string) bool {
	misspelled := resembles(name, "targetSelectors") && !resembles(name, "targetRefs")
	return misspelled || selectorWord.MatchString(name)
}

// isTrafficSetting reports whether text that starts with a field name holds only a traffic setting, and can be left out. All its
// names count: if ipAllow is indented under timeouts, leaving out timeouts would let any client GET /admin.
func isTrafficSetting(text string) bool {
	names := fieldNames(text)
	has := func(class func(string) bool) bool { return slices.ContainsFunc(names, class) }
	switch {
	case has(mayBeStrictSetting), has(isTargetField):
		return false
	case isFreeFormSetting(text):
		return !has(resemblesGuard)
	}
	return len(names) > 0 && isSettingField(names[0]) && !has(mayBeGuard)
}

// isInTrafficSetting is isTrafficSetting for the result of fieldText.
func isInTrafficSetting(text string) bool {
	return isTrafficSetting(strings.TrimPrefix(text, "spec: "))
}

// freeFormSetting matches the start of errorPages, or of responseHeaders with fields. With a list, the latter is the wrongly indented
// field of externalAuth, and ignoring it would let clients set identity headers.
var freeFormSetting = regexp.MustCompile(`(?i)^[\s"']*(error_?pages?\b|response_?headers?["']?:[\s{"']*\w[\w-]*["']?:)`)

// isFreeFormSetting reports whether the text holds header names or pages, in which a word such as "security" does not indicate a guard.
func isFreeFormSetting(text string) bool { return freeFormSetting.MatchString(text) }

var settingWord = regexp.MustCompile(`(?i)timeout|retr[iy]|balanc|session|sticky|breaker|health|outlier|^cors$|compress`)

// isSettingField reports whether a name, which may be misspelled, belongs only to traffic settings.
func isSettingField(name string) bool {
	if settingWord.MatchString(name) {
		return true
	}
	settings, others := specFields()
	return !slices.Contains(others, name) && resembles(name, settings...)
}

// specFields returns the names of the traffic settings and of all fields inside them, and the same for the rest of the spec.
var specFields = sync.OnceValues(func() (settings, others []string) {
	for f := range reflect.TypeFor[v1alpha1.RoutePolicySpec]().Fields() {
		names := jsonNames(f)
		switch name := names[0]; {
		case isGuard(name), isTargetField(name), isExemption(name), slices.Contains(strictSettings, name),
			name == "responseHeaders": // also a field of externalAuth; see freeFormSetting
			others = append(others, names...)
		default:
			settings = append(settings, names...)
		}
	}
	// Outside of backend, a field such as tls or mtls would ask for client certificates.
	return slices.DeleteFunc(settings, func(name string) bool { return name == "tls" }), others
})

// jsonNames returns the JSON name of a field, followed by those of all fields inside it.
func jsonNames(f reflect.StructField) []string {
	name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
	names, t := []string{name}, f.Type
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	if t.Kind() == reflect.Struct {
		for inner := range t.Fields() {
			names = append(names, jsonNames(inner)...)
		}
	}
	return names
}
