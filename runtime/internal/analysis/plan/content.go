package plan

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
)

// ComparableJSON returns an IR node as JSON without its origins.
func ComparableJSON(node any) string {
	data, err := json.Marshal(node)
	if err != nil {
		return err.Error()
	}
	var v any
	if err := json.Unmarshal(data, &v); err != nil {
		return err.Error()
	}
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(stripOrigins(v)); err != nil {
		return err.Error()
	}
	return strings.TrimSpace(b.String())
}

func stripOrigins(v any) any {
	switch v := v.(type) {
	case map[string]any:
		if !isCORSOrigins(v["origins"]) {
			delete(v, "origins")
		}
		for k, e := range v {
			v[k] = stripOrigins(e)
		}
	case []any:
		for i, e := range v {
			v[i] = stripOrigins(e)
		}
	}
	return v
}

// isCORSOrigins tells the strings of a CORS policy from the references to objects, which have the same key.
func isCORSOrigins(origins any) bool {
	list, _ := origins.([]any)
	return slices.ContainsFunc(list, func(origin any) bool {
		_, isString := origin.(string)
		return isString
	})
}
