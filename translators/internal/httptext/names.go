// Package httptext validates header names, header values, host names and Envoy's format strings for every route API.
package httptext

import (
	"errors"
	"fmt"
	"strings"

	"golang.org/x/net/http/httpguts"
)

// CheckHeaderName rejects a name that is not an RFC 9110 token, and the headers that Envoy does not let routes modify:
// Host and pseudo-headers.
func CheckHeaderName(name string) error {
	if name == "" {
		return errors.New("a header name is missing")
	}
	if name[0] == ':' || strings.EqualFold(name, "host") {
		return fmt.Errorf("header %q cannot be changed here", name)
	}
	return CheckToken(name)
}

// CheckMatchName is CheckHeaderName for conditions, where pseudo headers are fine.
func CheckMatchName(name string) error {
	return CheckToken(strings.TrimPrefix(name, ":"))
}

// CheckToken rejects a name that is not an RFC 9110 token.
func CheckToken(name string) error {
	if name == "" {
		return errors.New("a header name is missing")
	}
	for i := 0; i < len(name); i++ {
		if !httpguts.IsTokenRune(rune(name[i])) {
			return fmt.Errorf("%q is not a valid header name: character %q", name, rune(name[i]))
		}
	}
	return nil
}

// CheckHeaderText rejects control characters, which are invalid in a header value.
func CheckHeaderText(value string) error {
	for i := 0; i < len(value); i++ {
		if c := value[i]; c < ' ' && c != '\t' || c == 0x7f {
			return fmt.Errorf("control character %q in a header value", rune(c))
		}
	}
	return nil
}

// CheckHostname rejects an invalid DNS name. It allows underscores, because DNS resolvers accept them.
func CheckHostname(host string) error {
	if host == "" {
		return errors.New("invalid host: the host is empty")
	}
	if len(host) > 253 {
		return errors.New("invalid host: longer than 253 characters")
	}
	label := 0
	for i := 0; i < len(host); i++ {
		c := host[i]
		switch {
		case c == '.':
			if label == 0 {
				return fmt.Errorf("invalid host: %q has an empty label", host)
			}
			label = 0
			continue
		case c >= 'a' && c <= 'z', c >= '0' && c <= '9', c == '-', c == '_', c >= 'A' && c <= 'Z':
		default:
			return fmt.Errorf("invalid host: character %q in %q", rune(c), host)
		}
		if label++; label > 63 {
			return fmt.Errorf("invalid host: a label of %q is longer than 63 characters", host)
		}
	}
	return nil
}
