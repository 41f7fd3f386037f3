package gatewayschema

import (
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"

	celgo "cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/types"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/cel"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/listtype"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/cel/common"
	"k8s.io/apiserver/pkg/cel/environment"
	"k8s.io/kube-openapi/pkg/validation/spec"
	"k8s.io/kube-openapi/pkg/validation/strfmt"
	openapi "k8s.io/kube-openapi/pkg/validation/validate"
)

// The API server's validators rebuild their view of the schema for every field of every object. The prechecks run the same
// library code on a view that is built once. They only accept: a value that fails goes to the validators for its errors.

// schemaPrecheck returns a function that adds the defaults to a value and reports whether it satisfies the schema, which s and
// structural both describe. It fails for the values that an API server prunes first: nulls and unknown fields.
func schemaPrecheck(s spec.Schema, structural schema.Structural) func(any) bool {
	build := sync.OnceValue(func() func(any) bool {
		children := func(any) bool { return true }
		switch {
		case structural.Items != nil:
			children = itemsPrecheck(s, structural)
		case len(structural.Properties) > 0:
			children = propertiesPrecheck(s, structural)
		}
		s.Items, s.Properties = nil, nil
		own := nodePrecheck(s)
		// The children come first, because a default can supply a required field.
		return func(value any) bool { return value != nil && children(value) && own(value) }
	})
	return func(value any) bool { return build()(value) }
}

func itemsPrecheck(s spec.Schema, structural schema.Structural) func(any) bool {
	isValid := schemaPrecheck(*s.Items.Schema, *structural.Items)
	// The library looks for duplicates only in the fields of an object.
	wrapper := &schema.Structural{Properties: map[string]schema.Structural{"list": {Extensions: structural.Extensions}}}
	return func(value any) bool {
		list, _ := value.([]any)
		for _, item := range list {
			if !isValid(item) {
				return false
			}
		}
		return len(list) < 2 || len(listtype.ValidateListSetsAndMaps(nil, wrapper, map[string]any{"list": value})) == 0
	}
}

func propertiesPrecheck(s spec.Schema, structural schema.Structural) func(any) bool {
	prechecks, defaults := map[string]func(any) bool{}, map[string]any{}
	for name, property := range structural.Properties {
		prechecks[name] = schemaPrecheck(s.Properties[name], property)
		if property.Default.Object != nil {
			defaults[name] = property.Default.Object
		}
	}
	return func(value any) bool {
		object, ok := value.(map[string]any)
		if !ok {
			return false
		}
		for name, fallback := range defaults {
			if object[name] == nil {
				object[name] = runtime.DeepCopyJSONValue(fallback)
			}
		}
		for name, member := range object {
			if isValid := prechecks[name]; isValid == nil || !isValid(member) {
				return false
			}
		}
		return true
	}
}

// nodePrecheck is schemaPrecheck for a schema without children. Most objects and lists constrain only their required members or
// their length, which needs no validator.
func nodePrecheck(s spec.Schema) func(any) bool {
	shapeOnly := reflect.DeepEqual(s.SchemaProps, spec.SchemaProps{
		Type: s.Type, Description: s.Description, Default: s.Default, Required: s.Required, MinItems: s.MinItems, MaxItems: s.MaxItems})
	validators := sync.Pool{New: func() any { return openapi.NewSchemaValidator(&s, nil, "", strfmt.Default) }}
	return func(value any) bool {
		if object, ok := value.(map[string]any); ok && shapeOnly {
			return s.Type.Contains("object") && !slices.ContainsFunc(s.Required, func(name string) bool { return object[name] == nil })
		}
		if list, ok := value.([]any); ok && shapeOnly {
			n := int64(len(list))
			return s.Type.Contains("array") && (s.MinItems == nil || n >= *s.MinItems) && (s.MaxItems == nil || n <= *s.MaxItems)
		}
		if text, ok := value.(string); ok && s.Default == text { // a CRD with an invalid default cannot be installed
			return true
		}
		validator := validators.Get().(*openapi.SchemaValidator)
		defer validators.Put(validator)
		return validator.Validate(value).IsValid()
	}
}

// rulePrecheck returns a function that reports whether a new value satisfies the schema's own CEL rules, and at what cost.
func rulePrecheck(s *schema.Structural, view common.Schema) func(any) (cost int64, ok bool) {
	program, err := conjunction(s)
	return func(value any) (cost int64, ok bool) {
		if err != nil || s.AdditionalProperties != nil { // the values of a map can have rules too
			return 0, false
		}
		variables := map[string]any{cel.ScopedVarName: common.UnstructuredToVal(value, view)}
		result, details, _ := program.Eval(variables) // an error is not true either
		if result != types.True || details.ActualCost() == nil {
			return 0, false
		}
		return int64(*details.ActualCost()), true
	}
}

// conjunction returns one program for all of the schema's own rules. It skips type checking, which is half of the cost of
// compiling them, and which the rules of a published CRD have passed.
func conjunction(s *schema.Structural) (celgo.Program, error) {
	terms := []string{"true"}
	for _, rule := range s.XValidations {
		onlyForUpdates := strings.Contains(rule.Rule, cel.OldScopedVarName) && rule.OptionalOldSelf == nil
		if !onlyForUpdates {
			terms = append(terms, "("+rule.Rule+")")
		}
	}
	env := environment.MustBaseEnvSet(environment.DefaultCompatibilityVersion()).StoredExpressionsEnv()
	parsed, issues := env.Parse(strings.Join(terms, " && "))
	if issues.Err() != nil {
		return nil, issues.Err()
	}
	return env.Program(parsed)
}

// plainPath matches paths such as /api/v1.2/, which have no escapes, no empty segments and no segments that start with a dot.
var plainPath = regexp.MustCompile(`^(/[\w-][\w.-]*)*/?$`)

// isPlainPathMatch reports whether an HTTPPathMatch is known to satisfy its rules. Most paths are unique, so the cache of a
// ruleSet does not help with them.
func isPlainPathMatch(value any) bool {
	match, _ := value.(map[string]any)
	if match["type"] == "Exact" || match["type"] == "PathPrefix" {
		path, _ := match["value"].(string)
		return path != "" && plainPath.MatchString(path)
	}
	return match["type"] == "RegularExpression"
}

// schemaView caches the children of a schema.
type schemaView struct {
	common.Schema
	items      common.Schema
	properties map[string]common.Schema
}

func newSchemaView(s common.Schema) common.Schema {
	if s == nil {
		return nil
	}
	v := &schemaView{s, newSchemaView(s.Items()), s.Properties()}
	for name, property := range v.properties {
		v.properties[name] = newSchemaView(property)
	}
	return v
}

// Items implements common.Schema.
func (v *schemaView) Items() common.Schema { return v.items }

// Properties implements common.Schema.
func (v *schemaView) Properties() map[string]common.Schema { return v.properties }
