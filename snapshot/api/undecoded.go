package api

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"maps"
	"reflect"
	"regexp"
	"slices"

	gateway "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/internal/jsonobject"
)

// This file selects the fields for Object.Undecoded.

// removedField returns the type of a field that Gateway API 1.7 has removed from t, or nil. Clusters with the CRDs of 1.6 still
// have it, and the front end applies it.
func removedField(t reflect.Type, name string) reflect.Type {
	if t != reflect.TypeFor[gateway.SessionPersistence]() {
		return nil
	}
	type cookieConfig struct {
		LifetimeType *string `json:"lifetimeType"`
	}
	switch name {
	case "sessionName":
		return reflect.TypeFor[string]()
	case "cookieConfig":
		return reflect.TypeFor[cookieConfig]()
	}
	return nil
}

// isUnsupportedField reports whether a field of Gateway API restricts access, but the front end does not apply it. It counts as
// unknown, so that it closes what it covers.
func isUnsupportedField(_ string, t reflect.Type) bool {
	return t == reflect.TypeFor[*gateway.ListenerFilters]() || t == reflect.TypeFor[gateway.GatewayAddressRoutabilityType]()
}

// The first attempt to decode fails on such a field, so that the inspector sees it. The second leaves it empty.
var rejectingUnsupported, skippingUnsupported = decodingUnsupported(errors.New("unsupported field")), decodingUnsupported(nil)

func decodingUnsupported(result error) json.Options {
	return json.WithUnmarshalers(json.JoinUnmarshalers(
		json.UnmarshalFunc(func([]byte, *gateway.ListenerFilters) error { return result }),
		json.UnmarshalFunc(func([]byte, *gateway.GatewayAddressRoutabilityType) error { return result })))
}

// hasListeners reports whether the object is a Gateway or ListenerSet.
func (r *reader) hasListeners() bool {
	kind := r.object.GroupKind()
	return kind == KindGateway || kind == KindListenerSet
}

// mayGuardListeners reports whether an unknown member could restrict access to a Gateway or ListenerSet.
func (r *reader) mayGuardListeners(m jsonobject.Member) bool {
	if !r.hasListeners() {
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
