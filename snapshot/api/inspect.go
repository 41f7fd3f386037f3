package api

import (
	"encoding"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/agnivade/levenshtein"

	"github.com/chancery-gateway/chancery/snapshot/api/internal/fieldpath"
	"github.com/chancery-gateway/chancery/snapshot/api/internal/jsonobject"
	"github.com/chancery-gateway/chancery/snapshot/jsonerror"
)

// The whole document was checked when it was split, so its parts need no second check for duplicate names and UTF-8.
var (
	lax    = json.JoinOptions(jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	strict = json.JoinOptions(lax, json.RejectUnknownMembers(true))
)

// decode unmarshals a part of the document and reports whether it succeeded. It reports every value of the wrong type, and
// ignores unknown fields.
func (r *reader) decode(v jsontext.Value, path string, into any) bool {
	_, ok := r.decodeAs(v, path, into, false)
	return ok
}

// decodeStrictly is like decode, but also reports unknown fields, and returns the JSON without them.
func (r *reader) decodeStrictly(v jsontext.Value, path string, into any) (clean jsontext.Value, ok bool) {
	return r.decodeAs(v, path, into, true)
}

func (r *reader) decodeAs(v jsontext.Value, path string, into any, warnUnknown bool) (clean jsontext.Value, ok bool) {
	options := lax
	if warnUnknown {
		options = strict
	}
	if r.hasListeners() {
		options = json.JoinOptions(options, rejectingUnsupported)
	}
	if json.Unmarshal(v, into, options) == nil {
		return v, true
	}
	i := inspector{reader: r, warnUnknown: warnUnknown}
	target := reflect.ValueOf(into).Elem()
	clean = i.value(v, target.Type(), path)
	if i.mismatched {
		return nil, false
	}
	r.edited = true
	target.SetZero()
	if err := json.Unmarshal(clean, into, lax, skippingUnsupported); err != nil {
		message := "cannot be read"
		if !r.secret {
			message += ": " + err.Error()
		}
		r.fail(codeType, path, message, "")
		return nil, false
	}
	return clean, true
}

// inspector compares a JSON value with a Go type and reports every mismatch. It runs only after decoding has failed, so it
// need not be fast.
type inspector struct {
	*reader
	warnUnknown bool
	mismatched  bool
}

var (
	rawType  = reflect.TypeFor[jsontext.Value]()
	textType = reflect.TypeFor[encoding.TextUnmarshaler]()
	jsonType = reflect.TypeFor[json.UnmarshalerFrom]()
)

// exampleProvider is implemented by types with a custom text format.
type exampleProvider interface {
	// Example describes the format for diagnostics: `a duration such as "1m30s"`.
	Example() string
}

// value inspects one value and returns it without unknown fields.
func (i *inspector) value(v jsontext.Value, t reflect.Type, path string) jsontext.Value {
	if v.Kind() == 'n' || t == rawType || t.Kind() == reflect.Interface {
		return v
	}
	if pointer := reflect.PointerTo(t); pointer.Implements(textType) || pointer.Implements(jsonType) {
		target := reflect.New(t).Interface()
		if json.Unmarshal(v, target, lax) != nil {
			i.reportMismatch(v, path, target.(exampleProvider).Example())
		}
		return v
	}
	switch t.Kind() {
	case reflect.Pointer:
		return i.value(v, t.Elem(), path)
	case reflect.Struct:
		return i.object(v, t, path)
	case reflect.Map:
		o, ok := jsonobject.Parse(v)
		if !ok {
			return i.reportMismatch(v, path, "an object")
		}
		for n, m := range o {
			o[n].Value = i.value(m.Value, t.Elem(), fieldpath.Member(path, m.Name))
		}
		return o.Encode()
	case reflect.Slice:
		items, ok := jsonobject.ParseList(v)
		if !ok {
			return i.reportMismatch(v, path, listOf(t.Elem()))
		}
		for n, item := range items {
			items[n] = i.value(item, t.Elem(), fieldpath.Item(path, n))
		}
		return jsonobject.EncodeList(items)
	}
	if json.Unmarshal(v, reflect.New(t).Interface(), lax) != nil {
		return i.reportMismatch(v, path, describeScalar(v, t))
	}
	return v
}

func (i *inspector) object(v jsontext.Value, t reflect.Type, path string) jsontext.Value {
	o, ok := jsonobject.Parse(v)
	if !ok {
		return i.reportMismatch(v, path, "an object")
	}
	fields := jsonerror.Fields(t)
	maps.DeleteFunc(fields, isUnsupportedField)
	kept := o[:0]
	for _, m := range o {
		at := fieldpath.Member(path, m.Name)
		switch f, isKnown := fields[m.Name]; {
		case removedField(t, m.Name) != nil:
			m.Value = i.value(m.Value, removedField(t, m.Name), at)
			i.keepUndecoded(at, m.Value)
			kept = append(kept, m)
		case isKnown:
			m.Value = i.value(m.Value, f, at)
			kept = append(kept, m)
		case !i.warnUnknown:
		case i.mayGuardListeners(m):
			i.keepUndecoded(at, m.Value)
			kept = append(kept, m)
			i.warn(codeUnknownField, at, fmt.Sprintf("unknown field %q", m.Name), fieldHelp(m.Name, fields))
		case hidesGuardFilter(m, fields):
			i.keepUndecoded(fieldpath.Member(path, "filters"), jsonobject.Quote(m.Name))
			kept = append(kept, m)
			i.warn(codeUnknownField, at, fmt.Sprintf("unknown field %q", m.Name), fieldHelp(m.Name, fields))
		default:
			i.unknownField(at, m.Name, fields)
		}
	}
	return kept.Encode()
}

// unknownField reports an unknown field: as an error for a strict kind, and otherwise as a warning.
func (r *reader) unknownField(path, name string, known map[string]reflect.Type) {
	help := ""
	if len(r.found) < maxDiagnostics {
		help = fieldHelp(name, known)
	}
	if r.kindInfo.strict {
		r.fail(codeUnknownField, path, fmt.Sprintf("unknown field %q", name), help)
		return
	}
	r.warn(codeUnknownField, path, fmt.Sprintf("unknown field %q; it has no effect", name), help)
}

var (
	// durationField matches the durations of RoutePolicy and Gateway API. They are strings, but a quoted number is still invalid.
	durationField = regexp.MustCompile(`\.timeouts\.\w+$|[a-z](Timeout|Duration|Time)$|` +
		`\.(retry|healthCheck|outlierDetection|sessionPersistence|cors|externalAuth|remoteJwks|token)\.(\w+\.)?(timeout|interval|backoff|ttl|maxAge)$`)
	// referenceField matches the references to other objects, which all have the field name.
	referenceField = regexp.MustCompile(`(Ref|Refs\[\d+\]|\.tlsSecret|\.tlsContext)$`)
	// privateField matches the fields with the values of headers, query parameters and auth contexts, which can be credentials.
	privateField = regexp.MustCompile(`\.(headers|regex_headers|add_\w+_headers|\w+(Headers|HeaderModifier)\.(set|add)|` +
		`queryParams|\w*query_parameters|contextExtensions|auth_context_extensions)\b`)
)

// reportMismatch reports a value of the wrong type.
func (i *inspector) reportMismatch(v jsontext.Value, path, expected string) jsontext.Value {
	i.mismatched = true
	found, text := kindName(v.Kind()), string(v)
	const maxLength = 60
	isPrivate := i.secret || privateField.MatchString(path)
	shown := !isPrivate && len(text) <= maxLength && strings.ContainsRune(`"0tf`, rune(v.Kind()))
	if shown {
		found += ": " + text
	}
	help := ""
	switch {
	case i.secret:
	case expected == "a string" && v.Kind() == '0' && shown && durationField.MatchString(path):
		help = fmt.Sprintf("add a unit, as in %ss or %[1]sms", text)
	case expected == "an object" && v.Kind() == '"' && shown && referenceField.MatchString(path):
		help = "write it as an object: {name: " + text + "}"
	case expected == "a list" && v.Kind() == '{':
		help = `write it as a list: start the entry with "- "`
	case strings.HasPrefix(expected, "a list") && v.Kind() == '"':
		help = listHelp(v, expected, isPrivate)
	case expected == "a string" && strings.ContainsRune("0tf", rune(v.Kind())):
		help = "put the value in quotes"
		if shown {
			help += ": " + strconv.Quote(text)
		}
	case expected == "an integer" && v.Kind() == '"':
		help = integerHelp(v, path)
	case expected == "true or false" && v.Kind() == '"':
		help = "write true or false without quotes"
	}
	i.fail(codeType, path, "expected "+expected+", found "+found, help)
	return v
}

// describeScalar describes the values of a scalar type. If v is an integer out of range, it includes the range.
func describeScalar(v jsontext.Value, t reflect.Type) string {
	switch t.Kind() {
	case reflect.String:
		return "a string"
	case reflect.Bool:
		return "true or false"
	}
	if v.Kind() == '0' && !strings.ContainsAny(string(v), ".eE") {
		bits := t.Bits()
		if t.Kind() >= reflect.Uint && t.Kind() <= reflect.Uint64 {
			return fmt.Sprintf("an integer from 0 to %d", ^uint64(0)>>(64-bits))
		}
		highest := int64(^uint64(0) >> (65 - bits))
		return fmt.Sprintf("an integer from %d to %d", -highest-1, highest)
	}
	return "an integer"
}

func listOf(item reflect.Type) string {
	if item.Kind() == reflect.String {
		return "a list of strings"
	}
	return "a list"
}

// kindName describes a kind of JSON value for diagnostics.
func kindName(k jsontext.Kind) string {
	switch k {
	case 'n':
		return "null"
	case 't', 'f':
		return "a boolean"
	case '"':
		return "a string"
	case '0':
		return "a number"
	case '{':
		return "an object"
	case '[':
		return "a list"
	}
	return "nothing"
}

func fieldHelp(name string, fields map[string]reflect.Type) string {
	valid := slices.Sorted(maps.Keys(fields))
	help := UnknownFieldHelp(name, valid)
	if nested := nestedFieldHelp(name, fields); nested != "" && DidYouMean(name, valid) == "" {
		return nested + "; " + help
	}
	return help
}

// DidYouMean suggests the known name that is closest to name, or returns "" if none is close. It ignores case, dashes and
// underscores, and allows an edit distance of a third of the name's length. The first of two equally close names wins.
func DidYouMean(name string, known []string) string {
	if len(name) > 100 { // no field name is nearly that long
		return ""
	}
	best, distance := "", len(name)/3+1
	for _, candidate := range known {
		d := levenshtein.ComputeDistance(plain(name), plain(candidate))
		if d == 2 && isSwap(plain(name), plain(candidate)) {
			d = 1
		}
		if d < distance {
			best, distance = candidate, d
		}
	}
	if best == "" {
		return ""
	}
	return fmt.Sprintf("did you mean %q?", best)
}

// isSwap reports whether two names differ only in the order of two adjacent letters, as "hots" and "host" do.
func isSwap(a, b string) bool {
	for i := 1; i < len(a); i++ {
		if a[:i-1]+a[i:i+1]+a[i-1:i]+a[i+1:] == b {
			return true
		}
	}
	return false
}

func plain(name string) string {
	return strings.ReplaceAll(strings.ReplaceAll(strings.ToLower(name), "_", ""), "-", "")
}

// pointerPath turns a JSON pointer into a field path.
func pointerPath(p jsontext.Pointer) string {
	path := ""
	for token := range p.Tokens() {
		if n, err := strconv.Atoi(token); err == nil && n >= 0 && path != "" {
			path = fieldpath.Item(path, n)
		} else {
			path = fieldpath.Member(path, token)
		}
	}
	return path
}
