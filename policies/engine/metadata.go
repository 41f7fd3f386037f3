package engine

import (
	"cmp"
	"context"
	"encoding/json"
	gojson "encoding/json/v2"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"
	"github.com/open-policy-agent/opa/v1/topdown"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/schema"
	"github.com/chancery-gateway/chancery/snapshot"
	kinds "github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/jsonerror"
)

// Meta is the METADATA block of a policy's package.
type Meta struct {
	Title, Description string
	// ID is custom.id. If it is empty, the last segment of the package name is used.
	ID string
	// Severity is custom.severity, free text for reports.
	Severity string
	// Parameters is custom.parameters, a JSON schema, or nil.
	Parameters map[string]any
	// Defaults is custom.defaults: values for the parameters that the Policy object omits.
	Defaults map[string]any
	// Spec has the fields of a PolicySpec that custom sets: match, enforcement, points, priority, onDeny, onFailure, writes, deadline.
	Spec api.PolicySpec

	schema *ast.Term
}

// specFields are the PolicySpec fields that METADATA may set. A custom key that resembles one is reported as a typo. Other
// keys are ignored.
var specFields = []string{"match", "enforcement", "points", "priority", "onDeny", "onFailure", "writes", "deadline"}

// misspelledKind returns a message and help text if no object can have a name in match.kinds, or if it looks like a typo.
func misspelledKind(name string) (message, help string) {
	kind, group, hasGroup := strings.Cut(name, ".")
	switch {
	case name == "*":
		help = "remove match.kinds to match every kind"
	case strings.Contains(name, "/"):
		help = `write Kind or Kind.group, such as "HTTPRoute.gateway.networking.k8s.io"`
	case hasGroup:
		help = schema.GroupKindHint(snapshot.GroupKind{Group: group, Kind: kind})
	default:
		help = cmp.Or(similarKind(name), schema.KindHint(name))
	}
	if help == "" {
		return "", "" // a known or a custom kind
	}
	return fmt.Sprintf("match.kinds: unknown kind %q matches no objects", name), help
}

// similarKind returns a suggestion if the name resembles a kind with a known schema, and "" otherwise.
func similarKind(name string) string {
	var known []string
	for _, k := range schema.Kinds {
		known = append(known, k.Kind)
	}
	if slices.Contains(known, name) {
		return ""
	}
	return kinds.DidYouMean(name, known)
}

// parseMetadata reads the METADATA of a package from its Rego modules.
func parseMetadata(mods []*module) (*Meta, []snapshot.Diagnostic) {
	out := &Meta{}
	for _, m := range mods {
		a := m.annotation()
		if a == nil {
			continue
		}
		out.Title, out.Description = a.Title, strings.TrimSpace(a.Description)
		if err := out.readCustom(a.Custom); err != nil {
			// A mistake in another field must not enforce the policy.
			mode, _ := a.Custom["enforcement"].(string)
			if slices.Contains(enforcements, api.Enforcement(mode)) {
				out.Spec.Enforcement = api.Enforcement(mode)
			}
			return out, []snapshot.Diagnostic{m.diagnostic(codeMetadata, a.Location, err.Error(), "")}
		}
	}
	return out, nil
}

// readCustom reads and validates the custom fields of a METADATA block.
func (m *Meta) readCustom(custom map[string]any) error {
	spec := map[string]any{}
	for key, value := range custom {
		switch key {
		case "id":
			m.ID, _ = value.(string)
		case "severity":
			m.Severity, _ = value.(string)
		case "parameters":
			parameters, ok := value.(map[string]any)
			if !ok {
				return errors.New("custom.parameters is not a valid JSON schema")
			}
			m.Parameters = parameters
		case "defaults":
			defaults, ok := value.(map[string]any)
			if !ok {
				return errors.New("custom.defaults must be an object")
			}
			m.Defaults = defaults
		default:
			if slices.Contains(specFields, key) {
				spec[key] = value
				continue
			}
			known := slices.Concat([]string{"severity", "parameters", "defaults"}, specFields)
			if hint := kinds.DidYouMean(key, known); hint != "" {
				return fmt.Errorf("unknown field custom.%s; %s", key, hint)
			}
		}
	}

	text, err := json.Marshal(spec)
	if err == nil {
		err = gojson.Unmarshal(text, &m.Spec, gojson.RejectUnknownMembers(true))
	}
	if err != nil {
		return fmt.Errorf("custom fields cannot be read: %w", jsonerror.Explain(err))
	}
	if e := m.Spec.Enforcement; e != "" && !slices.Contains(enforcements, e) {
		return fmt.Errorf("custom.enforcement %q must be deny, warn, dryrun or audit", e)
	}
	if err := m.Spec.Match.ValidateSelector(); err != nil {
		return fmt.Errorf("custom.match.namespaceSelector is invalid: %w", err)
	}
	if m.Parameters != nil {
		m.schema, err = compileSchema(m.Parameters)
		if err != nil {
			return fmt.Errorf("custom.parameters is not a valid JSON schema: %w", err)
		}
	}
	return nil
}

// callBuiltin calls an OPA builtin directly, including one that rules may not call.
func callBuiltin(b *ast.Builtin, operands ...*ast.Term) (out ast.Value, err error) {
	caps := ast.CapabilitiesForThisVersion()
	caps.AllowNet = []string{} // a schema must not be fetched
	ctx := topdown.BuiltinContext{Context: context.Background(), Capabilities: caps}
	err = topdown.GetBuiltin(b.Name)(ctx, operands, func(t *ast.Term) error {
		out = t.Value
		return nil
	})
	return out, err
}

// compileSchema checks that the document is a JSON schema.
func compileSchema(doc map[string]any) (*ast.Term, error) {
	v, err := ast.InterfaceToValue(doc)
	if err != nil {
		return nil, err
	}
	schema := ast.NewTerm(v)
	out, err := callBuiltin(ast.JSONSchemaVerify, schema)
	if err != nil {
		return nil, err
	}
	// json.verify_schema returns [true, null] or [false, message].
	if pair, ok := out.(*ast.Array); ok && pair.Len() == 2 {
		if s, ok := pair.Elem(1).Value.(ast.String); ok {
			return nil, errors.New(strings.TrimPrefix(string(s), "jsonschema: "))
		}
	}
	return schema, nil
}

// parameters merges a Policy's parameters over the defaults and validates the result. path and message describe an error.
func (m *Meta) parameters(raw []byte) (value *ast.Term, path, message string) {
	doc := map[string]any{}
	maps.Copy(doc, m.Defaults)
	if len(raw) > 0 {
		var explicit map[string]any
		if err := json.Unmarshal(raw, &explicit); err != nil {
			return nil, "spec.parameters", "parameters must be an object"
		}
		maps.Copy(doc, explicit)
	}
	text, err := json.Marshal(doc)
	if err != nil {
		return nil, "spec.parameters", err.Error()
	}
	declaresNone := m.Parameters == nil && m.Defaults == nil
	if m.schema != nil {
		if path, message := m.validateParameters(text); message != "" {
			return nil, "spec.parameters" + path, message
		}
	} else if declaresNone && len(doc) > 0 {
		return nil, "spec.parameters", "the policy declares no parameters"
	}
	t, err := ast.ParseTerm(string(text))
	if err != nil {
		return nil, "spec.parameters", err.Error()
	}
	t.Value.Hash()
	return t, "", ""
}

// validateParameters returns the first violation of the parameter schema. message is "" if there is none.
func (m *Meta) validateParameters(text []byte) (path, message string) {
	doc, err := ast.ParseTerm(string(text))
	if err != nil {
		return "", err.Error()
	}
	out, err := callBuiltin(ast.JSONMatchSchema, doc, m.schema)
	if err != nil {
		return "", err.Error()
	}
	plain, err := ast.JSON(out)
	if err != nil {
		return "", err.Error()
	}
	// json.match_schema returns [matches, violations].
	pair, ok := plain.([]any)
	if !ok || len(pair) != 2 || pair[0] == true {
		return "", ""
	}
	violations, _ := pair[1].([]any)
	for _, f := range violations {
		if violation, ok := f.(map[string]any); ok {
			field, _ := violation["field"].(string)
			text, _ := violation["desc"].(string)
			if field != "" && !strings.EqualFold(field, "(root)") {
				path = "." + field
			}
			return path, text
		}
	}
	return "", "does not match the schema"
}
