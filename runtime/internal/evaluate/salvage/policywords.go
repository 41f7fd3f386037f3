package salvage

import (
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
)

// This file guesses the purpose of names that a RoutePolicy does not have, such as those of other gateways. It is used for unknown
// fields outside the traffic settings, and for text that cannot be parsed. A new field of the spec needs no change here.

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

var (
	// guardWord matches names that other gateways use for a restriction, and settingWithGuardWord the exceptions.
	guardWord            = regexp.MustCompile(`(?i)auth|allow|deny|white|black|limit|jw[tk]|oidc|claim|audience|issuer|token|cert|secur|login`)
	settingWithGuardWord = regexp.MustCompile(`(?i)^(body_?(size_?)?limit|allow(ed)?_?(origin|method|header|credential)|insecure_?skip\w*)s?$`)

	settingWord  = regexp.MustCompile(`(?i)timeout|retr[iy]|balanc|session|sticky|breaker|health|outlier|^cors$|compress`)
	selectorWord = regexp.MustCompile(`(?i)selector|^match(label|expr)`)
)

func resemblesGuard(name string) bool { return resembles(name, guardNames...) }

// mayBeGuard reports whether a field could restrict access. The author of "jtw" or "whitelist" expects an anonymous GET /admin to
// be rejected, although neither field exists.
func mayBeGuard(name string) bool {
	if isKnown(name) {
		return isGuard(name) || isCondition(name)
	}
	hasGuardWord := guardWord.MatchString(name) && !settingWithGuardWord.MatchString(name)
	return hasGuardWord || resemblesGuard(name)
}

func mayBeStrictSetting(name string) bool {
	return meantField(name).Class == v1alpha1.ClassStrictSetting
}

func isTargetField(name string) bool { return strings.HasPrefix(strings.ToLower(name), "target") }

// mayBeTarget also accepts the names inside a target.
func mayBeTarget(name string) bool {
	return isTargetField(name) || resembles(name, "group", "kind", "name", "sectionName")
}

// isSelectorField accepts misspellings of targetSelectors, and the fields of a selector that can be indented too little.
func isSelectorField(name string) bool {
	misspelled := resembles(name, "targetSelectors") && !resembles(name, "targetRefs")
	return misspelled || selectorWord.MatchString(name)
}

// looksLikeTrafficSetting reports whether text that starts with a field name holds only a traffic setting, and can be left out.
// All its names count, because the text may reach into the next field of the spec.
func looksLikeTrafficSetting(text string) bool {
	names := fieldNames(text)
	has := func(class func(string) bool) bool { return slices.ContainsFunc(names, class) }
	switch {
	case len(names) == 0, has(mayBeStrictSetting), has(isTargetField):
		return false
	case holdsFreeText(names[0], text):
		return !has(resemblesGuard)
	}
	return isSettingField(names[0]) && !has(mayBeGuard)
}

// holdsFreeText reports whether text that starts with the name holds header names or pages. See isIndentedGuardField for the exception.
func holdsFreeText(name, text string) bool {
	field := meantField(name)
	hasInnerFields := strings.Count(text, ":") > 1
	mayBelongToGuard := !hasInnerFields && slices.Contains(specNames().guards, field.Path)
	return field.FreeText && !mayBelongToGuard
}

// isSettingField reports whether a name, which may be misspelled, belongs only to traffic settings.
func isSettingField(name string) bool {
	if settingWord.MatchString(name) {
		return true
	}
	// Outside of backend, a field such as tls or mtls would ask for client certificates.
	if resembles(name, "tls") {
		return false
	}
	return !slices.Contains(specNames().others, name) && resembles(name, specNames().settings...)
}
