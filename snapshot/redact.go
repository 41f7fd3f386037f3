package snapshot

import (
	"regexp"
	"strings"
)

var (
	// urlUser also matches a password with an unescaped slash, which is the usual reason why a URL appears in a parse error.
	urlUser = regexp.MustCompile(`://(?:[^\s"/?#]*|[^\s"/:\[]*:\d*[^\s"\d/,?][^\s"@]*)@`)
	// quotedUser matches the start of a quoted address without a scheme. An image digest, as in "name:tag@sha256:", is not one.
	quotedUser = regexp.MustCompile(`"[^\s"/:@]+:[^\s"/]+@(?:sha256:)?`)
	urlQuery   = regexp.MustCompile(`(\w://[^\s"?]*\?)[^\s"]*[^\s"\\:,;.)]`)
)

// Mask replaces a value that may be a credential.
const Mask = "xxxxx"

// RedactURLs replaces the user information and the query of every URL in text. Both can hold credentials.
func RedactURLs(text string) string {
	if strings.Contains(text, "@") {
		text = quotedUser.ReplaceAllStringFunc(text, func(match string) string {
			if strings.HasSuffix(match, "@") {
				return `"xxxxx@`
			}
			return match
		})
	}
	if !strings.Contains(text, "://") {
		return text
	}
	return urlQuery.ReplaceAllString(urlUser.ReplaceAllString(text, "://xxxxx@"), "${1}xxxxx")
}
