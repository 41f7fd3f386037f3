// Package policyfield validates single fields of a RoutePolicy.
package policyfield

import (
	"fmt"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/allowlist"
	"github.com/chancery-gateway/chancery/translators/internal/httptext"
)

// Checker validates the fields of one policy. Each method takes the field's path, and reports an invalid value to Invalid.
type Checker struct {
	Policy  snapshot.Ref
	Invalid func(path, message, help string)
	// Omitted reports an invalid entry of an allow list, which the setting works without.
	Omitted func(path, message, help string)
}

// Each converts the elements of an optional list. An empty list is an error, because it could mean "none" or "no restriction".
func Each[From, To any](c Checker, path string, list []From, convert func(string, From) To) (out []To) {
	if list != nil && len(list) == 0 {
		c.Invalid(path, "the list is empty", "add an entry or remove the field")
	}
	for i, from := range list {
		out = append(out, convert(path+"["+strconv.Itoa(i)+"]", from))
	}
	return out
}

// EntryHelp returns the help for an invalid value. If the value is an entry of a list and has commas, it shows the separate entries.
func EntryHelp(path, value, otherwise string) string {
	parts := strings.Fields(strings.ReplaceAll(value, ",", " "))
	hasSeveralValues := strings.Contains(value, ",") && len(parts) > 1
	if !hasSeveralValues || !strings.HasSuffix(path, "]") {
		return otherwise
	}
	for i, part := range parts {
		parts[i] = strconv.Quote(part)
	}
	return "write one entry for each value: [" + strings.Join(parts, ", ") + "]"
}

func (c Checker) Require(path string, present bool) bool {
	if !present {
		c.Invalid(path, "the field is required", "set a value")
	}
	return present
}

func (c Checker) Text(path, value string) string {
	if c.Require(path, value != "") && httptext.CheckHeaderText(value) != nil {
		c.Invalid(path, "the value contains a control character", "remove the character")
	}
	return value
}

// Optional applies a check unless the value is empty.
func Optional(check func(path, value string) string, path, value string) string {
	if value == "" {
		return ""
	}
	return check(path, value)
}

func (c Checker) ExactlyOne(path, fields string, set ...bool) {
	if i := slices.Index(set, true); i < 0 || slices.Contains(set[i+1:], true) {
		c.Invalid(path, "exactly one of "+fields+" must be set", "")
	}
}

func (c Checker) OneOf(path, value string, allowed ...string) string {
	if c.Require(path, value != "") && !slices.Contains(allowed, value) {
		c.Invalid(path, fmt.Sprintf("%q is not supported", value), EntryHelp(path, value, "use one of "+strings.Join(allowed, ", ")))
	}
	return value
}

// Token checks the name of a cookie or header.
func (c Checker) Token(path, name string) string {
	if c.Require(path, name != "") && httptext.CheckHeaderName(name) != nil {
		help := EntryHelp(path, name, `use letters, digits and "-"; the Host header and pseudo-headers are not allowed`)
		c.Invalid(path, fmt.Sprintf("%q is not a valid name", name), help)
	}
	return name
}

// Header checks the name of one header, and returns it in lower case.
func (c Checker) Header(path, name string) string {
	if err := allowlist.CheckLiteralHeader(name); err != nil {
		c.Invalid(path, err.Error(), "name each header")
		return name
	}
	return strings.ToLower(c.Token(path, name))
}

func (c Checker) URLPath(path, value string) string {
	if c.Text(path, value) != "" && (value[0] != '/' || strings.ContainsAny(value, " \t;#")) {
		c.Invalid(path, fmt.Sprintf("%q is not a valid path", value), `start with "/", and leave out spaces, ";" and "#"`)
	}
	return value
}

// AbsoluteURL does not repeat an invalid value, which may contain a password.
func (c Checker) AbsoluteURL(path, value string) string {
	u, err := url.Parse(value)
	if c.Require(path, value != "") && (err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.User != nil) {
		c.Invalid(path, "the value is not a valid URL", "use an absolute http or https URL without a user name")
	} else if value != "" && u.Port() != "" {
		if port, err := strconv.ParseUint(u.Port(), 10, 16); err != nil || port == 0 {
			c.Invalid(path, "the port of the URL is out of range", "use a port from 1 to 65535")
		}
	}
	return value
}

// MaxCount is the largest count that a field may have.
const MaxCount = math.MaxInt32

// Number returns nil for an absent field.
func (c Checker) Number(path string, n *int64, least, most int64) *uint32 {
	if n == nil {
		return nil
	}
	if *n < least || *n > most {
		c.Invalid(path, fmt.Sprintf("%d is out of range", *n), fmt.Sprintf("use a number from %d to %d", least, most))
	}
	return new(uint32(*n))
}

// Millis returns nil for an absent field.
func (c Checker) Millis(path, value string, least time.Duration) *int64 {
	if value == "" {
		return nil
	}
	d, err := time.ParseDuration(value)
	if err != nil || d%time.Millisecond != 0 || d > 100_000*time.Hour {
		c.Invalid(path, fmt.Sprintf("%q is not a valid duration", value), "use a value such as 500ms, 10s or 1m30s")
	} else if d < least {
		c.Invalid(path, fmt.Sprintf("%q is too short", value), "use at least "+least.String())
	}
	return new(d.Milliseconds())
}

// ValueOr returns the value of an optional field.
func ValueOr[T any](p *T, absent T) T {
	if p == nil {
		return absent
	}
	return *p
}
