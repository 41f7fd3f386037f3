package routepolicy

import (
	"fmt"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/emissary"
)

// This file validates single fields. Each function takes the field's path, and reports an invalid value on the policy.

func (t *translation) invalid(path, message, help string) {
	t.report(snapshot.Error, codeInvalid, path, message, help)
}

func index(path string, i int) string { return path + "[" + strconv.Itoa(i) + "]" }

// each converts the elements of an optional list. An empty list is an error, because it could mean "none" or "no restriction".
func each[From, To any](t *translation, path string, list []From, convert func(string, From) To) (out []To) {
	if list != nil && len(list) == 0 {
		t.invalid(path, "the list is empty", "add an entry or remove the field")
	}
	for i, from := range list {
		out = append(out, convert(index(path, i), from))
	}
	return out
}

// alternatives converts a list of which a request must satisfy one element. It leaves out invalid elements, which allows less.
// The list is invalid only if no element remains.
func alternatives[From, To any](t *translation, path string, list []From, convert func(string, From) To) (out []To) {
	each(t, path, list, func(path string, from From) (to To) {
		if t.dispensable(func() { to = convert(path, from) }) {
			out = append(out, to)
		}
		return to
	})
	if len(list) > 0 && len(out) == 0 {
		t.errors++
	}
	return out
}

// allowList is alternatives for single values. An error in one of them does not make the policy fall back to its previous version.
func allowList[To any](t *translation, path string, list []string, convert func(path, value string) To) []To {
	first := len(t.out.Diagnostics)
	out := alternatives(t, path, list, convert)
	for i := first; i < len(t.out.Diagnostics); i++ {
		t.out.Diagnostics[i].EntryOnly = len(out) > 0
	}
	return out
}

func (t *translation) require(path string, present bool) bool {
	if !present {
		t.invalid(path, "the field is required", "set a value")
	}
	return present
}

func (t *translation) text(path, value string) string {
	if t.require(path, value != "") && emissary.CheckHeaderText(value) != nil {
		t.invalid(path, "the value contains a control character", "remove the character")
	}
	return value
}

// optional applies a check unless the value is empty.
func optional(check func(path, value string) string, path, value string) string {
	if value == "" {
		return ""
	}
	return check(path, value)
}

func (t *translation) exactlyOne(path, fields string, set ...bool) {
	if i := slices.Index(set, true); i < 0 || slices.Contains(set[i+1:], true) {
		t.invalid(path, "exactly one of "+fields+" must be set", "")
	}
}

func (t *translation) oneOf(path, value string, allowed ...string) string {
	if t.require(path, value != "") && !slices.Contains(allowed, value) {
		t.invalid(path, fmt.Sprintf("%q is not supported", value), "use one of "+strings.Join(allowed, ", "))
	}
	return value
}

// token checks the name of a cookie or header.
func (t *translation) token(path, name string) string {
	if t.require(path, name != "") && emissary.CheckHeaderName(name) != nil {
		t.invalid(path, fmt.Sprintf("%q is not a valid name", name), `use letters, digits and "-"; Host and pseudo-headers are not allowed`)
	}
	return name
}

func (t *translation) header(path, name string) string { return strings.ToLower(t.token(path, name)) }

func (t *translation) urlPath(path, value string) string {
	if t.text(path, value) != "" && (value[0] != '/' || strings.ContainsAny(value, " \t;#")) {
		t.invalid(path, fmt.Sprintf("%q is not a valid path", value), `start with "/", and leave out spaces, ";" and "#"`)
	}
	return value
}

// absoluteURL does not repeat an invalid value, which may contain a password.
func (t *translation) absoluteURL(path, value string) string {
	u, err := url.Parse(value)
	if t.require(path, value != "") && (err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.User != nil) {
		t.invalid(path, "the value is not a valid URL", "use an absolute http or https URL without a user name")
	}
	return value
}

const maxCount = math.MaxInt32

// number returns nil for an absent field.
func (t *translation) number(path string, n *int64, least, most int64) *uint32 {
	if n == nil {
		return nil
	}
	if *n < least || *n > most {
		t.invalid(path, fmt.Sprintf("%d is out of range", *n), fmt.Sprintf("use a number from %d to %d", least, most))
	}
	return new(uint32(*n))
}

// millis returns nil for an absent field.
func (t *translation) millis(path, value string, least time.Duration) *int64 {
	if value == "" {
		return nil
	}
	d, err := time.ParseDuration(value)
	if err != nil || d%time.Millisecond != 0 || d > 100_000*time.Hour {
		t.invalid(path, fmt.Sprintf("%q is not a valid duration", value), "use a value such as 500ms, 10s or 1m30s")
	} else if d < least {
		t.invalid(path, fmt.Sprintf("%q is too short", value), "use at least "+least.String())
	}
	return new(d.Milliseconds())
}

func valueOr[T any](p *T, absent T) T {
	if p == nil {
		return absent
	}
	return *p
}
