package salvage

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
)

// decodeJSON returns nil for anything but a JSON object.
func decodeJSON(text []byte) (value map[string]any) {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	if d.Decode(&value) != nil {
		return nil
	}
	return value
}

// encodeJSON encodes a value that was decoded from JSON or is plain data, which cannot fail.
func encodeJSON(value any) []byte {
	text, _ := json.Marshal(value)
	return text
}

// decodeStrictly converts a JSON value to a Go type. It reports whether every field is known and has the right type.
func decodeStrictly(value, into any) bool {
	d := json.NewDecoder(bytes.NewReader(encodeJSON(value)))
	d.DisallowUnknownFields()
	return d.Decode(into) == nil
}

// specOf returns the spec of an object as a JSON value, or nil.
func specOf(o *snapshot.Object) map[string]any {
	spec, _ := decodeJSON(o.Raw)["spec"].(map[string]any)
	return spec
}

func clone(value any) any {
	switch v := value.(type) {
	case map[string]any:
		out := make(map[string]any, len(v))
		for name, field := range v {
			out[name] = clone(field)
		}
		return out
	case []any:
		out := make([]any, len(v))
		for i, element := range v {
			out[i] = clone(element)
		}
		return out
	}
	return value
}

func asList(value any) []any {
	if list, ok := value.([]any); ok || value == nil {
		return list
	}
	return []any{value}
}

func hasNull(value any) bool {
	switch v := value.(type) {
	case []any:
		return slices.ContainsFunc(v, hasNull)
	case map[string]any:
		return slices.ContainsFunc(slices.Collect(maps.Values(v)), hasNull)
	}
	return value == nil
}

// texts returns a value or the elements of a list as strings. Of an object such as {kind: HTTPRoute}, it takes the kind or name.
func texts(value any) (out []string) {
	for _, item := range asList(value) {
		if fields, ok := item.(map[string]any); ok {
			out = slices.Concat(out, texts(fields["kind"]), texts(fields["name"]))
		} else {
			out = append(out, fmt.Sprint(item))
		}
	}
	return out
}
