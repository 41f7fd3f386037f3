package evaluate

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
)

// draft approximates what the author of a rejected object meant: the object with its invalid fields replaced or removed.
// It is compiled only to compare access, and is never served.
type draft struct {
	object  *snapshot.Object // nil if no version of it can be decoded
	mutated *snapshot.Object // object after policy mutations; nil until needed

	body, previous map[string]any
	// attempts holds the remaining replacements for each field that had an error.
	attempts map[string][]any
	// lossy means that content was discarded. guessedMatch means that the draft may match requests that the author did not mean.
	lossy, guessedMatch bool
}

// maxRepairs bounds the passes over a draft. One pass handles any number of fields.
const maxRepairs = 12

// placeholders replace required fields that do not affect who gets in.
var placeholders = map[string]any{
	"service": "unreadable.invalid", "auth_service": "unreadable.invalid", "port": 1, "number": 1, "pathType": "Prefix", "spec": map[string]any{}, "config": map[string]any{},
	"host":    "unreadable.invalid", // without it, the rule would match every host
	"backend": map[string]any{"service": map[string]any{"name": "unreadable", "port": map[string]any{"number": 1}}},
}

// strictValues replace guard fields whose default or previous value could be more open than the author meant.
var strictValues = map[string]any{"cert_required": true, "failure_mode_deny": true, "action": "Reject"}

// guardField matches the fields for which a front end fails closed. If the previous version lacks one, it stays in the draft
// although it is invalid: removing it would hide that the author asked for a new guard.
var guardField = regexp.MustCompile(`^spec\.(config\.((?i:ip.?(allow|deny))[\w-]*|lua_scripts|client|tls|diagnostics|merge_slashes|` +
	`reject_requests_with_escaped_slashes|headers_with_underscores_action|defaults.*\.remove_request_headers)|(tls\.)?(cert_required|crl_secret))`)

var matchField = regexp.MustCompile(`\.(prefix\w*|path|pathType|matches|(regex_)?(headers|query_parameters)|method\w*|host|hostnames?|parentRefs)\b`)

func newDraft(written *snapshot.Object, doc *document, previous *snapshot.Object) *draft {
	d := &draft{object: written, attempts: map[string][]any{}}
	if previous != nil {
		d.previous = decodeJSON(previous.Raw)
	}
	if written == nil {
		d.body, d.lossy = decodeJSON(doc.json), doc.skipped != ""
		d.guessedMatch = d.lossy
		inherit(d.body, d.previous, doc.skipped)
		correctFrom(d.body)
		if isRoutePolicy(doc.ref) {
			draftPolicy(d.body, doc)
		}
		d.decode()
	}
	return d
}

// notInEffect matches comments and unresolved merge conflicts.
var notInEffect = regexp.MustCompile(`(?ms)(^|\s)#[^\n]*|^<{7}.*?^>{7}`)

// inherit fills in the fields that a syntax error hides from the previous version. It leaves out a switch unless the hidden
// text repeats its value, because a switch such as bypass_auth is off by default.
func inherit(now, previous any, hidden string) any {
	switch was := previous.(type) {
	case []any:
		list, _ := now.([]any)
		if now == nil {
			return was
		}
		for i := range min(len(list), len(was)) {
			list[i] = inherit(list[i], was[i], hidden)
		}
	case map[string]any:
		fields, ok := now.(map[string]any)
		if now == nil {
			fields = map[string]any{}
		} else if !ok {
			return now
		}
		for name, value := range was {
			mentioned := strings.Contains(hidden, name)
			if on, ok := value.(bool); ok && mentioned {
				delete(fields, name)
				if regexp.MustCompile(regexp.QuoteMeta(name) + `\W+` + strconv.FormatBool(on)).MatchString(notInEffect.ReplaceAllString(hidden, "")) {
					fields[name] = on
				}
			} else if _, present := fields[name]; mentioned || present && hidden != "" {
				fields[name] = inherit(fields[name], value, hidden)
			}
		}
		return fields
	default:
		if now == nil {
			return was
		}
	}
	return now
}

// repair edits the fields that the errors name. It reports whether the draft changed.
func (d *draft) repair(errors []snapshot.Diagnostic) bool {
	if d.body == nil {
		d.body = decodeJSON(d.object.Raw)
	}
	errors = slices.DeleteFunc(slices.Clone(errors), func(e snapshot.Diagnostic) bool {
		guard := guardField.FindString(e.Path)
		if guard == "" {
			return false
		}
		was := lookup(d.previous, resolve(d.body, guard))
		return was == nil || was == false
	})
	return d.edit(errors) && d.decode()
}

func (d *draft) decode() bool {
	var parent *snapshot.Object
	if d.object != nil {
		parent = d.object.Parent
	}
	for range maxRepairs {
		text, err := json.Marshal(d.body)
		if err != nil {
			break
		}
		o, errors := api.Decode(text, snapshot.Source{}, parent)
		if o != nil {
			if d.object != nil {
				o.Created = d.object.Created
			}
			d.object, d.mutated = o, nil
			return true
		}
		if !d.edit(errors) {
			break
		}
	}
	return false
}

func (d *draft) edit(errors []snapshot.Diagnostic) (changed bool) {
	paths := map[string]bool{}
	for _, e := range errors {
		if e.Severity == snapshot.Error && e.Path != "" {
			for _, path := range exactPaths(d.body, e) {
				paths[path] = true
			}
		}
	}
	// Later list elements come first, so that a removal does not shift the others.
	for _, path := range slices.SortedFunc(maps.Keys(paths), func(a, b string) int { return cmp.Or(len(b)-len(a), strings.Compare(b, a)) }) {
		for steps := resolve(d.body, path); len(steps) > 0; steps = steps[:len(steps)-1] {
			if d.replace(steps, matchField.MatchString(path)) {
				changed = true
				break
			}
			if len(steps) == 2 {
				break // giving up the whole spec would also give up its guards
			}
		}
	}
	return changed
}

// replace tries the next replacement for a field, and finally removes it. It returns false if nothing is left to try.
func (d *draft) replace(steps []any, match bool) bool {
	id, value := fmt.Sprint(steps), lookup(d.body, steps)
	was := lookup(d.previous, steps)
	list, started := d.attempts[id]
	if !started {
		name, _ := steps[len(steps)-1].(string)
		list = append(conversions(value, match && !strings.Contains(id, "host")), strictValues[name])
		if len(steps) == 3 && steps[0] == "metadata" { // an unquoted label or annotation
			list = []any{fmt.Sprint(value)}
		}
		if _, isSwitch := was.(bool); !isSwitch {
			list = append(list, was)
		}
		if version, _ := value.(string); name == "apiVersion" {
			group, _, _ := strings.Cut(version, "/")
			list = append(list, group+"/v3alpha1", group+"/v1")
		}
		list = slices.DeleteFunc(append(list, placeholders[name]), func(v any) bool { return v == nil || reflect.DeepEqual(v, value) })
	}
	var next any
	if d.attempts[id] = nil; len(list) > 0 {
		next, d.attempts[id] = list[0], list[1:]
	} else if value == nil {
		return false
	}
	if !reflect.DeepEqual(next, was) || was == nil {
		d.lossy, d.guessedMatch = true, d.guessedMatch || match
	}
	store(d.body, steps, clone(next))
	return true
}

// conversions returns what a value of the wrong type, or a broken regular expression in a match, most likely meant.
func conversions(value any, match bool) []any {
	switch v := value.(type) {
	case string:
		if on, err := strconv.ParseBool(v); err == nil && len(v) > 1 {
			return []any{on}
		}
		if n, err := strconv.Atoi(v); err == nil {
			return []any{n}
		}
		pattern := strings.TrimPrefix(v, "^")
		if i := strings.IndexAny(pattern, `\.+*?()|[]{}$`); match && i >= 0 {
			return []any{pattern[:i] + ".*"}
		}
		return []any{[]any{v}}
	case []any:
		if len(v) == 1 {
			return []any{v[0]}
		}
	}
	return nil
}
