package salvage

import (
	"fmt"
	"regexp"
	"strings"
)

// This file finds the signs that the author of an invalid RoutePolicy wants to keep strangers out. Unlike mayBeGuard, it needs
// evidence: a guessed field such as gzip is no sign.

var (
	// accessWord matches names for authentication, authorization, allowed addresses and restricted paths.
	accessWord = regexp.MustCompile(`(?i)auth|allow|white|permit|jw[tk]|oidc|openid|saml|ldap|^sso|login|claim|audience|issuer|token|passw|` +
		`credential|api.?key|client.?cert|mtls|secur|guard|protect|restrict|private|internal|^acls?$|rbac|^access|cidr|source.?range|` +
		`^ip(s|.?filter|.?range|.?rule)|(den(y|ied)|block(ed)?).?(path|all)`)
	// notAccessWord matches the names with such a word that are traffic settings, deny lists or rate limits.
	notAccessWord = regexp.MustCompile(`(?i)^author$|access.?log|security.?(header|polic)|transport.?security|insecure|` +
		`allow(ed)?.?(origin|method|header|credential|http|upgrade|websocket)|limit|bucket|(den(y|ied)|black|block(ed)?).?(list|ip|cidr|source)`)
)

// ShowsAccessGuard reports whether a RoutePolicy, which may be invalid, shows a sign of a guard that keeps strangers out.
func ShowsAccessGuard(policy map[string]any) bool {
	if namesLists(policy["metadata"]) {
		return true
	}
	spec, _ := policy["spec"].(map[string]any)
	for name, value := range spec {
		if namesAccessGuard(name) || isBlockingResponse(name, value) || holdsAccessGuard(value) {
			return true
		}
	}
	return false
}

func namesAccessGuard(name string) bool {
	if field := meantField(name); field.Path != "" {
		return field.KeepsStrangersOut
	}
	return accessWord.MatchString(name) && !notAccessWord.MatchString(name)
}

// isBlockingResponse is true for a response such as 403 for /metrics.
func isBlockingResponse(name string, value any) bool {
	response, _ := value.(map[string]any)
	return meantField(name).Path == "response" && strings.HasPrefix(fmt.Sprint(response["status"]), "4")
}

// holdsAccessGuard finds a guard that is indented too far, or below a guessed field.
func holdsAccessGuard(value any) bool {
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			if holdsAccessGuard(item) {
				return true
			}
		}
	case map[string]any:
		for name, inner := range value {
			if isNestedAccessGuard(name, inner) || holdsAccessGuard(inner) {
				return true
			}
		}
	}
	return false
}

func isNestedAccessGuard(name string, value any) bool {
	_, isMap := value.(map[string]any)
	_, isList := value.([]any)
	// A text is no guard, as in the header "Authorization: Bearer x". Neither is a part of another field, such as a backend's certificate.
	isPartOfOtherField := isKnown(name) && !isGuard(name)
	return (isMap || isList) && !isPartOfOtherField && namesAccessGuard(name)
}
