package api

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/internal/fieldpath"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

// CodeNoValue is the warning for a null in a spec of chancery.dev, or in a settings file.
var CodeNoValue = snapshot.Notice.Code("CH-API-014", "A field has no value",
	"A field of a chancery.dev object or of a settings file is null, for example because a template's value is unset. It counts as "+
		"absent or empty. In a RoutePolicy's backend.tls, or in a guard that controls access, a null is an error instead. "+
		"A Policy's parameters and a Wasm module's settings are not checked.",
	"Set a value or remove the field. In a Helm chart, use the function required.")

const noValue, noValueHelp = "the field has no value", "set a value or remove the field"

// untypedFields hold arbitrary JSON, in which a null can be intended.
var untypedFields = map[string]string{"Policy": "parameters", "Translator": "settings"}

// NullWarnings returns a warning about o for each null in a JSON or YAML mapping, which is at path. It skips the mapping's
// untyped fields.
func NullWarnings(o *snapshot.Object, path, text string, untyped ...string) (warnings []snapshot.Diagnostic) {
	var fields map[string]any
	if json.Unmarshal([]byte(text), &fields) != nil && manifest.DecodeSettings(text, &fields) != nil {
		return nil // The text's reader reports the syntax error.
	}
	for _, name := range untyped {
		delete(fields, name)
	}
	visitNulls(path, fields, func(at string) {
		if len(warnings) < maxDiagnostics {
			warnings = append(warnings, o.About(snapshot.Warning, CodeNoValue, at, noValue, noValueHelp))
		}
	})
	return warnings
}

// warnAboutNulls reports the nulls in the spec of a readable chancery.dev object.
func (r *reader) warnAboutNulls(document []byte) {
	if r.object.Group != groupChancery || !bytes.Contains(document, []byte("null")) {
		return
	}
	spec := string(member(document, "spec"))
	if spec == "null" {
		r.warn(CodeNoValue, "spec", noValue, noValueHelp)
	}
	r.found = append(r.found, NullWarnings(r.object, "spec", spec, untypedFields[r.object.Kind])...)
}

// rejectNulls reports each null in a JSON value as an error.
func (r *reader) rejectNulls(path string, value any) {
	visitNulls(path, value, func(at string) { r.fail(codeType, at, noValue, noValueHelp) })
}

func visitNulls(path string, value any, visit func(path string)) {
	const maxPath = 1000 // No typed field has a longer path, and a copy for each nested value would take quadratic time.
	if len(path) > maxPath {
		return
	}
	switch v := value.(type) {
	case nil:
		visit(path)
	case []any:
		for i, element := range v {
			visitNulls(fieldpath.Item(path, i), element, visit)
		}
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(v)) {
			visitNulls(fieldpath.Member(path, name), v[name], visit)
		}
	case map[any]any: // as in "ports: {8080: ...}"
		byName := map[string]any{}
		for key, element := range v {
			byName[fmt.Sprint(key)] = element
		}
		visitNulls(path, byName, visit)
	}
}
