// Package gatewayschema validates Gateway API objects as an API server does: against the OpenAPI schemas and CEL rules of
// their CRDs. Schemas and rules are compiled once, on first use. It also fills in the defaults of custom kinds.
package gatewayschema

//go:generate go run ./generate

import (
	"embed"
	"regexp"
	"slices"
	"strings"
	"sync"

	apiextensionsv1 "k8s.io/apiextensions-api/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	conversion "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/defaulting"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/listtype"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/pruning"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/validation"
	metavalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/validation/field"
	celconfig "k8s.io/apiserver/pkg/apis/cel"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/memo"
)

var codeInvalid = snapshot.Unreadable.Code("CH-API-012", "Gateway API object violates its CRD",
	"The object fails the schema or a CEL rule of its Gateway API CRD, so an API server would reject it.",
	"Correct the field that the diagnostic names.")

// maxDiagnostics is the number of errors that are reported for one object.
const maxDiagnostics = 100

//go:embed schemas/*.json
var schemas embed.FS

// validators holds a loader for each schema file, by "Kind.version".
var validators = sync.OnceValue(func() map[string]func() (*validator, error) {
	all := map[string]func() (*validator, error){}
	files, _ := schemas.ReadDir("schemas") // embedded
	for _, f := range files {
		all[strings.TrimSuffix(f.Name(), ".json")] = sync.OnceValues(func() (*validator, error) { return load(f.Name()) })
	}
	return all
})

var validDocuments memo.Table[struct{}]

// Validate returns the errors for which an API server would reject o, which was decoded from doc. It returns nil for other
// API groups, and for objects that an API server has already accepted, which have a UID.
func Validate(o *snapshot.Object, doc []byte) []snapshot.Diagnostic {
	if !isUnstored(o) {
		return nil
	}
	if _, hasPassed := validDocuments.Load(doc); hasPassed {
		return nil
	}
	errs, err := validate(o, doc)
	if err != nil {
		errs = append(errs, field.InternalError(nil, err))
	}
	if len(errs) == 0 {
		validDocuments.Store(doc, struct{}{})
		return nil
	}
	document := string(o.Raw)
	var found []snapshot.Diagnostic
	for _, e := range errs {
		path, message := describe(e)
		d := o.About(snapshot.Error, codeInvalid, path, message, "")
		d.Document = document
		found = append(found, d)
	}
	found = snapshot.SortDiagnostics(found)
	return found[:min(len(found), maxDiagnostics)]
}

// isUnstored reports whether o is a Gateway API object that has not passed through an API server.
func isUnstored(o *snapshot.Object) bool {
	return o.Group == api.KindGateway.Group && o.UID == "" && api.Known(o.GroupKind())
}

// WithDefaults returns the JSON of an object with the defaults that an API server would fill in from a Gateway API CRD.
// The caller must not change it.
func WithDefaults(o *snapshot.Object) []byte {
	if !isUnstored(o) || o.Parent != nil { // A generated object gets no defaults in a cluster either.
		return o.Raw
	}
	v, err := validatorOf(o)
	if err != nil {
		return o.Raw // Validate reports the error.
	}
	return v.defaulted.Get(o.Raw, func() []byte { return fillDefaults(o.Raw, v.structural) })
}

// quotedPath matches the errors of oneOf and anyOf, which name their field only in the message.
var quotedPath = regexp.MustCompile(`^"(spec[^"]*)" (.*)`)

// privateValue matches the values of headers and query parameters, which can be credentials.
var privateValue = regexp.MustCompile(`\.(headers|queryParams|set|add)\[\d+\]\.value$`)

func describe(e *field.Error) (path, message string) {
	if m := quotedPath.FindStringSubmatch(e.Detail); m != nil {
		return m[1], m[2]
	}
	if e.Field != "<nil>" {
		path = e.Field
	}
	if privateValue.MatchString(path) {
		e.BadValue = field.OmitValueType{}
	}
	e.Detail = strings.TrimPrefix(e.Detail, path+" in body ")
	message = e.ErrorBody()
	return path, strings.ToLower(message[:1]) + message[1:]
}

// validator is the compiled schema of one kind and version.
type validator struct {
	structural *schema.Structural
	openAPI    validation.SchemaValidator
	precheck   func(any) bool
	rules      *ruleTree
	defaulted  memo.Table[[]byte]
}

func load(file string) (*validator, error) {
	text, err := schemas.ReadFile("schemas/" + file)
	if err != nil {
		return nil, err
	}
	var external apiextensionsv1.JSONSchemaProps
	if err := json.Unmarshal(text, &external); err != nil {
		return nil, err
	}
	allowZeroAttempts(&external)
	props, structural, err := convertSchema(&external)
	if err != nil {
		return nil, err
	}
	v := &validator{structural: structural}
	v.rules = extractRules(v.structural)
	if file == "HTTPRoute.v1.json" {
		v.rules.pathMatch().isPathMatch = true
	}
	openAPI, converted, err := validation.NewSchemaValidator(props)
	if err != nil {
		return nil, err
	}
	v.openAPI, v.precheck = openAPI, schemaPrecheck(*converted, *v.structural)
	return v, nil
}

// convertSchema returns the two forms of a schema that the API server's code uses.
func convertSchema(external *apiextensionsv1.JSONSchemaProps) (*apiextensions.JSONSchemaProps, *schema.Structural, error) {
	var props apiextensions.JSONSchemaProps
	if err := conversion.Convert_v1_JSONSchemaProps_To_apiextensions_JSONSchemaProps(external, &props, nil); err != nil {
		return nil, nil, err
	}
	structural, err := schema.NewStructural(&props)
	return &props, structural, err
}

// allowZeroAttempts accepts retry.attempts: 0, as Gateway API 1.7 does. The new fields of 1.7 pass because they are pruned.
func allowZeroAttempts(root *apiextensionsv1.JSONSchemaProps) {
	rules := root.Properties["spec"].Properties["rules"].Items
	if rules == nil {
		return
	}
	if minimum := rules.Schema.Properties["retry"].Properties["attempts"].Minimum; minimum != nil {
		*minimum = 0
	}
}

func validatorOf(o *snapshot.Object) (*validator, error) {
	_, version, _ := strings.Cut(o.APIVersion, "/")
	loader := validators()[o.Kind+"."+version]
	if loader == nil {
		loader = validators()[o.Kind+".v1"]
	}
	return loader()
}

func validate(o *snapshot.Object, doc []byte) (field.ErrorList, error) {
	v, err := validatorOf(o)
	if err != nil {
		return nil, err
	}
	var object map[string]any
	if err := json.Unmarshal(doc, &object); err != nil {
		return nil, err
	}
	delete(object, "status") // an API server ignores it on creation
	meta := metav1.ObjectMeta{Name: o.Name, Namespace: o.Namespace, Labels: o.Labels, Annotations: o.Annotations}
	errs := metavalidation.ValidateObjectMeta(&meta, o.Namespace != "", metavalidation.NameIsDNSSubdomain, field.NewPath("metadata"))
	if !v.precheck(object) {
		errs = append(errs, v.schemaErrors(object)...)
	}
	// The rules assume that required fields are present and that sizes are within their bounds.
	if !slices.ContainsFunc(errs, func(e *field.Error) bool {
		return e.Type != field.ErrorTypeInvalid && e.Type != field.ErrorTypeDuplicate && e.Type != field.ErrorTypeNotSupported
	}) {
		budget := int64(celconfig.RuntimeCELCostBudget)
		errs = append(errs, v.rules.validate(nil, object, &budget)...)
	}
	return errs, nil
}

// schemaErrors prunes, defaults and validates an object with the API server's code.
func (v *validator) schemaErrors(object map[string]any) field.ErrorList {
	pruning.Prune(object, v.structural, true)
	defaulting.PruneNonNullableNullsWithoutDefaults(object, v.structural)
	defaulting.Default(object, v.structural)
	return append(listtype.ValidateListSetsAndMaps(nil, v.structural, object), validation.ValidateCustomResource(nil, object, v.openAPI)...)
}
