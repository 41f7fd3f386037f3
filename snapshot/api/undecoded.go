package api

import (
	"maps"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strconv"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
	gateway "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/internal/jsonobject"
)

// This file selects the fields for Object.Undecoded. The Go types are those of Gateway API 1.6, because the module of 1.7 needs
// Go 1.27.

// isLaterField reports whether a member of the type is valid only from Gateway API 1.7 on, and the front end applies it.
func isLaterField(t reflect.Type, m jsonobject.Member) bool {
	switch t {
	case reflect.TypeFor[gateway.SessionPersistence]():
		return m.Name == "cookie" || m.Name == "header"
	case reflect.TypeFor[gateway.ForwardBodyConfig]():
		size, err := strconv.ParseInt(string(m.Value), 10, 32)
		return m.Name == "maxSize" && err == nil && size > math.MaxUint16
	}
	return false
}

// saturating decodes a forwardBody.maxSize above 16 bits as the largest value. The inspector has rejected all other invalid values.
var saturating = json.WithUnmarshalers(json.UnmarshalFunc(func(text []byte, size *uint16) error {
	n, _ := strconv.ParseUint(string(text), 10, 16)
	*size = uint16(n)
	return nil
}))

// mayGuardListeners reports whether an unknown member could restrict access to a Gateway or ListenerSet.
func (r *reader) mayGuardListeners(m jsonobject.Member) bool {
	if kind := r.object.GroupKind(); kind != KindGateway && kind != KindListenerSet {
		return false
	}
	var value any
	err := json.Unmarshal(m.Value, &value, lax)
	isSet := err != nil || hasContent(value)
	return isSet && m.Name != "description" && m.Name != "comment"
}

// guardFilter finds a filter that can reject requests, by its type or its settings, in canonical JSON.
var guardFilter = regexp.MustCompile(`(?i)"type":"(ExternalAuth|ExtensionRef)"|"(externalAuth|extensionRef)":`)

// hidesGuardFilter reports whether an unknown member is a misspelling of the known field "filters", and holds a guard.
func hidesGuardFilter(m jsonobject.Member, known map[string]reflect.Type) bool {
	return known["filters"] != nil && DidYouMean(m.Name, []string{"filters"}) != "" && guardFilter.Match(m.Value)
}

// MisspelledFilters returns the name under which the rule or backend at path has a guard in place of "filters", or "".
func MisspelledFilters(route *snapshot.Object, path string) string {
	if route.Undecoded == nil {
		return ""
	}
	name, _ := jsonobject.Text(jsontext.Value(route.Undecoded[path+".filters"])) // An absent entry has no text.
	return name
}

// hasContent is false for null, "", [] and objects of such values, for example {"requests": []}.
func hasContent(value any) bool {
	switch value := value.(type) {
	case map[string]any:
		return slices.ContainsFunc(slices.Collect(maps.Values(value)), hasContent)
	case []any:
		return len(value) > 0
	}
	return value != nil && value != ""
}

func (r *reader) keepUndecoded(path string, value jsontext.Value) {
	if r.object.Undecoded == nil {
		r.object.Undecoded = map[string]string{}
	}
	r.object.Undecoded[path] = string(value)
}
