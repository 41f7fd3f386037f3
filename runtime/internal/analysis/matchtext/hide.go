package matchtext

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// HiddenValue replaces a value that can be a credential.
const HiddenValue = "(hidden)"

// Mask replaces such a value in diagnostics and access changes, as in snapshot.RedactURLs.
const Mask = snapshot.Mask

// IsPublicHeader reports whether the value of a request header is never a credential.
func IsPublicHeader(name string) bool {
	return name == ":method" || name == ir.HostHeader || name == "x-forwarded-proto" || name == ir.ClaimedProtoHeader
}

// HideValues returns a match without the values of its headers and query parameters, which can be credentials.
func HideValues(m ir.Match) ir.Match { return ReplaceValues(m, HiddenValue) }

// HideQuery replaces the query at the end of a sample request, because it repeats the values of a match.
func HideQuery(request string) string {
	if start, _, hasQuery := strings.Cut(request, "?"); hasQuery {
		return start + "?" + HiddenValue
	}
	return request
}

// ReplaceValues is HideValues with another mark.
func ReplaceValues(m ir.Match, mark string) ir.Match {
	m.Headers = withoutValues(m.Headers, mark, IsPublicHeader)
	m.Query = withoutValues(m.Query, mark, func(string) bool { return false })
	return m
}

func withoutValues(conditions []ir.ValueMatch, mark string, isPublic func(name string) bool) []ir.ValueMatch {
	conditions = slices.Clone(conditions)
	for i, condition := range conditions {
		if condition.Kind != ir.ValuePresent && !isPublic(condition.Name) {
			conditions[i].Value = mark
		}
	}
	return conditions
}
