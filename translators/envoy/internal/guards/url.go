package guards

import (
	"cmp"
	"fmt"
	"net/url"
	"strings"
)

// normalURL returns a URL in the form that Envoy splits correctly: with a path, without a fragment or an empty port, and with
// only printable ASCII characters. It returns an invalid URL unchanged.
func normalURL(address string) string {
	u, err := url.Parse(address)
	if err != nil || u.Host == "" {
		return address
	}
	var query strings.Builder
	for _, c := range []byte(u.RawQuery) {
		if c <= ' ' || c > '~' {
			fmt.Fprintf(&query, "%%%02X", c)
		} else {
			query.WriteByte(c)
		}
	}
	u.Host, u.Path, u.Fragment = strings.TrimSuffix(u.Host, ":"), cmp.Or(u.Path, "/"), ""
	u.RawQuery, u.ForceQuery = query.String(), false
	return u.String()
}
