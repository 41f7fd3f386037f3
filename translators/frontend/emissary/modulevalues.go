package emissary

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/internal/httptext"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// normalize returns a copy of a value of the Module resource in the form that the typed fields require. The resource has no
// schema, so Emissary accepts further spellings. key is the name of the value.
func normalize(key string, value any) any {
	switch v := value.(type) {
	case map[string]any:
		out := make(map[string]any, len(v))
		for name, item := range v {
			if out[name] = item; key != "json_format" { // Its keys are the user's.
				out[name] = normalize(name, item)
			}
		}
		return out
	case []any:
		out := make([]any, len(v))
		for i, item := range v {
			out[i] = normalize("", item)
		}
		return out
	}
	text, isText := value.(string)
	n, isNumber := asInteger(value)
	switch key {
	case "origins", "methods", "headers", "exposed_headers":
		if isText {
			return strings.Fields(strings.ReplaceAll(text, ",", " "))
		}
	case "max_age":
		if isNumber {
			return strconv.FormatInt(n, 10)
		}
	case "max_connections", "max_pending_requests", "max_requests", "max_retries", "num_retries", "on_status_code":
		if isNumber {
			return n
		}
	case "credentials", "source_ip", "append":
		if b, err := strconv.ParseBool(text); err == nil {
			return b
		}
	case "priority":
		if isText {
			return strings.ToLower(text)
		}
	case "source_cluster", "destination_cluster", "remote_address":
		return map[string]any{} // Only the presence of these labels counts.
	}
	return value
}

// cors reads the global CORS policy. An unknown key is only a warning, because Emissary ignores it.
func (r *reader) cors() *ir.CORS {
	o := r.object("cors")
	if o == nil {
		return nil
	}
	var spec api.CORS
	o.decode("origins", &spec.Origins)
	o.decode("methods", &spec.Methods)
	o.decode("headers", &spec.Headers)
	o.decode("exposed_headers", &spec.ExposedHeaders)
	o.decode("credentials", &spec.Credentials)
	o.decode("max_age", &spec.MaxAge)
	o.warnUnknownKeys()
	if !o.rejected("origins") {
		r.l.ineffectiveCORSFields(codeModuleNoEffect, o.path, &spec)
	}
	var out *ir.CORS
	if !r.validate("cors", func(l *translation, path string) { out = l.cors(path, &spec) }) || out == nil {
		return nil
	}
	out.Global = true
	return out
}

// checkFormats checks every string in a JSON value as a format string.
func checkFormats(value any) (err error) {
	switch v := value.(type) {
	case string:
		return httptext.CheckFormat(v)
	case []any:
		for _, item := range v {
			err = cmp.Or(err, checkFormats(item))
		}
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			err = cmp.Or(err, checkFormats(v[key]))
		}
	}
	return err
}

// validRuntimeValue reports whether Envoy starts with the value in its runtime layer: a scalar, a fractional percentage, or an
// object of such values.
func validRuntimeValue(value any) bool {
	switch v := value.(type) {
	case nil, []any:
		return false
	case map[string]any:
		fraction := v["numerator"] != nil || v["denominator"] != nil
		for key, item := range v {
			valid := !fraction && validRuntimeValue(item)
			switch key {
			case "numerator":
				n, ok := item.(float64)
				valid = ok && n == float64(uint32(n))
			case "denominator":
				valid = item == "HUNDRED" || item == "TEN_THOUSAND" || item == "MILLION"
			}
			if !valid {
				return false
			}
		}
	}
	return true
}
