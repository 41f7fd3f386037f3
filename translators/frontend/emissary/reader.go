package emissary

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/abbreviate"
	"github.com/chancery-gateway/chancery/snapshot/jsonerror"
)

// reader takes values out of a schema-less JSON object. A value of the wrong type is reported and counts as absent.
type reader struct {
	l      *translation
	s      *settings
	path   string
	values map[string]any
	seen   map[string]bool
}

// get returns the value of a key; null counts as absent.
func (r *reader) get(key string) (any, bool) {
	if r.seen == nil {
		r.seen = map[string]bool{}
	}
	r.seen[key] = true
	v, ok := r.values[key]
	return v, ok && v != nil
}

// invalid reports a value that cannot be used.
func (r *reader) invalid(key, message, help string) {
	r.l.report(snapshot.Error, codeModuleValue, r.path+"."+key, message, help)
}

// flag reads a boolean. As in Emissary, it also accepts strings such as "true" and "1".
func (r *reader) flag(key string, into *bool) {
	v, ok := r.get(key)
	if !ok {
		return
	}
	switch v := v.(type) {
	case bool:
		*into = v
		return
	case string:
		switch strings.ToLower(v) {
		case "true", "yes", "y", "on", "1":
			*into = true
			return
		case "false", "no", "n", "off", "0":
			*into = false
			return
		}
	}
	r.invalid(key, fmt.Sprintf("%s is not a boolean", formatValue(v)), "true or false")
}

func (r *reader) text(key string, into *string) {
	v, ok := r.get(key)
	if !ok {
		return
	}
	if s, isString := v.(string); isString {
		*into = s
		return
	}
	r.invalid(key, fmt.Sprintf("%s is not a string", formatValue(v)), "")
}

// number reads an integer from min to max.
func (r *reader) number(key string, min, max int64) (int64, bool) {
	v, ok := r.get(key)
	if !ok {
		return 0, false
	}
	n, isInteger := asInteger(v)
	if !isInteger || n < min || n > max {
		r.invalid(key, fmt.Sprintf("%s is not an integer from %d to %d", formatValue(v), min, max), "")
		return 0, false
	}
	return n, true
}

func asInteger(v any) (int64, bool) {
	switch n := v.(type) {
	case float64:
		if n == math.Trunc(n) && math.Abs(n) < 1<<53 {
			return int64(n), true
		}
	case int:
		return int64(n), true
	case int64:
		return n, true
	case json.Number:
		i, err := n.Int64()
		return i, err == nil
	case string:
		i, err := strconv.ParseInt(n, 10, 64)
		return i, err == nil
	}
	return 0, false
}

// millis reads a number of milliseconds. A fraction is rounded up, because 0 would disable a timeout.
func (r *reader) millis(key string) *int64 {
	v, _ := r.get(key)
	if ms, ok := v.(float64); ok && ms > 0 && ms < maxMillis {
		return new(int64(math.Ceil(ms)))
	}
	if n, ok := r.number(key, 0, maxMillis); ok {
		return &n
	}
	return nil
}

// object returns a reader of a nested object.
func (r *reader) object(key string) *reader {
	v, ok := r.get(key)
	if !ok {
		return nil
	}
	m, isObject := v.(map[string]any)
	if !isObject {
		r.invalid(key, fmt.Sprintf("%s is not an object", formatValue(v)), "")
		return nil
	}
	return &reader{l: r.l, s: r.s, path: r.path + "." + key, values: m}
}

// decode reads a value into a typed field of the custom resources; unknown fields are invalid.
func (r *reader) decode(key string, into any) bool {
	v, ok := r.get(key)
	if !ok {
		return false
	}
	text, err := json.Marshal(normalize(key, v))
	if err == nil {
		d := json.NewDecoder(strings.NewReader(string(text)))
		d.DisallowUnknownFields()
		err = d.Decode(into)
	}
	if err != nil {
		r.invalid(key, jsonerror.Explain(err).Error(), "")
		return false
	}
	return true
}

// validate runs check with a separate failure state, and gives its diagnostics the code for an invalid key of the Module
// resource. It reports whether the check passed.
func (r *reader) validate(key string, check func(l *translation, path string)) bool {
	t := &translation{f: r.l.f, o: r.l.o, set: r.s, out: r.l.out}
	from := len(t.out.Diagnostics)
	check(t, r.path+"."+key)
	for i := from; i < len(t.out.Diagnostics); i++ {
		t.out.Diagnostics[i].Code = codeModuleValue
	}
	return !t.failed
}

// warnUnknownKeys warns about every key of a nested object that has not been read.
func (r *reader) warnUnknownKeys() {
	for _, key := range slices.Sorted(maps.Keys(r.values)) {
		if !r.seen[key] {
			r.l.warn(codeModuleUnknown, r.path+"."+key, "unknown key \""+key+"\"", "")
		}
	}
}

// formatValue formats a value for a diagnostic.
func formatValue(v any) string {
	text, err := json.Marshal(v)
	if err != nil {
		return fmt.Sprintf("%v", v)
	}
	return abbreviate.Text(string(text), 60)
}
