package gatewayschema

import (
	"bytes"
	"slices"

	apiextensionsv1 "k8s.io/apiextensions-api/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/defaulting"
	"k8s.io/apimachinery/pkg/util/json"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
)

var kindCRD = snapshot.GroupKind{Group: apiextensions.GroupName, Kind: "CustomResourceDefinition"}

// KindReader is implemented by the host of the Wasm modules.
type KindReader interface {
	Kinds() []snapshot.GroupKind
}

// CustomDefaults fills in the defaults that a snapshot's own CRDs give its custom objects. It validates nothing. An unchanged
// object keeps its pointer between calls. The zero value is ready for use. It is not safe for concurrent use.
type CustomDefaults struct {
	// The fields describe the last call.
	given, result *snapshot.Snapshot
	kinds         []snapshot.GroupKind
	definitions   map[*snapshot.Object]*definition
}

// definition is a CRD, with the results for the objects of its kind.
type definition struct {
	kind snapshot.GroupKind
	// schemas are keyed by apiVersion. They are nil until an object needs them, because most CRDs are for other programs.
	schemas   map[string]*schema.Structural
	defaulted map[*snapshot.Object]*snapshot.Object
}

// Apply returns the snapshot with the defaults of the kinds that the reader lists.
func (c *CustomDefaults) Apply(s *snapshot.Snapshot, reader KindReader) *snapshot.Snapshot {
	if s.Len(kindCRD) == 0 {
		*c = CustomDefaults{}
		return s
	}
	kinds := reader.Kinds()
	if s == c.given && slices.Equal(kinds, c.kinds) {
		return c.result
	}
	definitions := map[*snapshot.Object]*definition{}
	var put []*snapshot.Object
	for crd := range s.List(kindCRD) {
		d := c.definitions[crd]
		if d == nil {
			d = &definition{kind: definedKind(crd)}
		}
		definitions[crd] = d
		if slices.Contains(kinds, d.kind) {
			put = append(put, d.changedObjects(crd, s)...)
		}
	}
	*c = CustomDefaults{given: s, result: s, kinds: kinds, definitions: definitions}
	if len(put) > 0 {
		c.result = s.Derive(put, nil, s.Findings())
		c.result.Forget()
	}
	return c.result
}

// changedObjects returns the objects of the kind that gain a default.
func (d *definition) changedObjects(crd *snapshot.Object, s *snapshot.Snapshot) (changed []*snapshot.Object) {
	known := d.defaulted
	d.defaulted = map[*snapshot.Object]*snapshot.Object{}
	for o := range s.List(d.kind) {
		if isBuiltIn := o.Spec != nil; isBuiltIn || o.Parent != nil || isStored(o) {
			continue
		}
		if d.schemas == nil {
			d.schemas = schemasOf(crd)
		}
		result := known[o]
		if result == nil {
			result = withCustomDefaults(o, d.schemas[o.APIVersion])
		}
		d.defaulted[o] = result
		if result.Hash != o.Hash {
			changed = append(changed, result)
		}
	}
	return changed
}

// isStored reports whether an object comes from an API server, or from a dump. With --cluster, a manifest gets the UID of the
// object that it replaces, but still lacks the defaults.
func isStored(o *snapshot.Object) bool {
	if o.UID == "" {
		return false
	}
	return o.Source.Position.File == "" || bytes.Contains(o.Source.Text, []byte(o.UID))
}

// definedKind returns the zero value for an unreadable CRD.
func definedKind(crd *snapshot.Object) snapshot.GroupKind {
	var header struct {
		Spec struct {
			Group string                                        `json:"group"`
			Names apiextensionsv1.CustomResourceDefinitionNames `json:"names"`
		} `json:"spec"`
	}
	if json.Unmarshal(crd.Raw, &header) != nil {
		return snapshot.GroupKind{}
	}
	return snapshot.GroupKind{Group: header.Spec.Group, Kind: header.Spec.Names.Kind}
}

// schemasOf leaves out unreadable schemas, which an API server rejects.
func schemasOf(o *snapshot.Object) map[string]*schema.Structural {
	byVersion := map[string]*schema.Structural{}
	var crd apiextensionsv1.CustomResourceDefinition
	if json.Unmarshal(o.Raw, &crd) != nil {
		return byVersion
	}
	for _, version := range crd.Spec.Versions {
		if version.Schema == nil || version.Schema.OpenAPIV3Schema == nil {
			continue
		}
		if _, structural, err := convertSchema(version.Schema.OpenAPIV3Schema); err == nil {
			byVersion[crd.Spec.Group+"/"+version.Name] = structural
		}
	}
	return byVersion
}

func withCustomDefaults(o *snapshot.Object, s *schema.Structural) *snapshot.Object {
	if s == nil {
		return o
	}
	decoded, _ := api.Decode(fillDefaults(o.Raw, s), o.Source, nil)
	if decoded == nil {
		return o
	}
	result := *o // The reader of the input may have set other fields, such as the namespace and the age.
	result.Raw = decoded.Raw
	result.Hash = decoded.Hash
	return &result
}

// fillDefaults returns the JSON of an object with the defaults of a schema. It returns other text unchanged.
func fillDefaults(text []byte, s *schema.Structural) []byte {
	var object map[string]any
	if json.Unmarshal(text, &object) != nil {
		return text
	}
	defaulting.Default(object, s)
	filled, _ := json.Marshal(object) // decoded JSON
	return filled
}
