package docgen

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	apiextensions "k8s.io/apiextensions-api/pkg/apis/apiextensions/v1"
	"sigs.k8s.io/yaml"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
)

// KindPages are the pages of the kinds that Chancery reads.
type KindPages struct{ Own, RoutePolicy, Emissary string }

// Kinds returns the pages for two YAML streams, which have Chancery's and Emissary's CRDs.
func Kinds(own, emissary []byte) (KindPages, error) {
	ownPage := newPage("Kinds", "Chancery provides the CRDs in the first table. Field tables describe `spec` in the newest version.\n"+
		"[Wasm modules](../guides/wasm-modules.md) can add more kinds.")
	emissaryPage := newPage("Emissary's kinds", "Chancery provides these CRDs for a [migration from Emissary](../guides/emissary-migration.md). "+
		"Field tables describe `spec` in the newest version.\n"+
		"Each kind also has `ambassador_id`, which lists the installations that the object is for. Its default is `[\"default\"]`.")
	crds := crdTables{provided: map[snapshot.GroupKind]bool{}}
	ownFields, ownErr := crds.list(ownPage, own)
	emissaryFields, emissaryErr := crds.list(emissaryPage, emissary)
	others := map[string][]string{}
	for _, k := range api.Kinds() {
		if !crds.provided[k] {
			others[k.Group] = append(others[k.Group], k.Kind)
		}
	}
	ownPage.block("Chancery also reads [Emissary's kinds](emissary-kinds.md), and the following. " +
		"See [Gateway API](gateway-api.md) and [Ingress](ingress.md) for the supported fields.")
	ownPage.table("Group", "Kinds")
	for _, group := range slices.Sorted(maps.Keys(others)) {
		ownPage.row(cmp.Or(code(group), "core"), strings.Join(others[group], ", "))
	}
	pages := KindPages{Own: ownPage.String() + ownFields, RoutePolicy: crds.routePolicy, Emissary: emissaryPage.String() + emissaryFields}
	return pages, errors.Join(ownErr, emissaryErr)
}

// crdTables collects the kinds of several pages. RoutePolicy has a page of its own.
type crdTables struct {
	provided    map[snapshot.GroupKind]bool
	routePolicy string
}

// list adds a table of the CRDs in a YAML stream to a page, and returns the sections with their fields.
func (t *crdTables) list(p *page, stream []byte) (string, error) {
	p.table("Kind", "Group", "Versions", "Scope")
	details := &page{listed: map[string]listedField{}}
	for document := range strings.SplitSeq(string(stream), "\n---\n") {
		var crd apiextensions.CustomResourceDefinition
		if err := yaml.Unmarshal([]byte(document), &crd); err != nil {
			return "", fmt.Errorf("decoding a CRD: %w", err)
		}
		schemas := map[string]*apiextensions.JSONSchemaProps{}
		for _, v := range crd.Spec.Versions {
			schemas[v.Name] = v.Schema.OpenAPIV3Schema
		}
		if len(schemas) == 0 { // a header comment
			continue
		}
		kind, versions := crd.Spec.Names.Kind, slices.Sorted(maps.Keys(schemas))
		t.provided[snapshot.GroupKind{Group: crd.Spec.Group, Kind: kind}] = true
		newest, link := schemas[slices.Max(versions)], "#"+strings.ToLower(kind)
		if kind == "RoutePolicy" {
			t.routePolicy = routePolicyFields(newest.Properties["spec"])
			link = "route-policy-fields.md"
		} else {
			details.block("## %s", strings.TrimSpace(kind+"\n\n"+prose(cmp.Or(newest.Description, newest.Properties["spec"].Description))))
			details.table("Field", "Type", "Description")
			details.kind = kind
			spec := newest.Properties["spec"]
			delete(spec.Properties, "ambassador_id") // The introduction has it.
			details.fields("", spec)
		}
		p.row("["+kind+"]("+link+")", code(crd.Spec.Group), code(versions...), string(crd.Spec.Scope))
	}
	return details.String(), nil
}

var pathToAnchor = strings.NewReplacer("[]", "", ".*", "", ".", "-")

// fields adds a row for each field below a schema.
func (p *page) fields(path string, s apiextensions.JSONSchemaProps) {
	if element, step := elementOf(s); element != nil {
		p.fields(path+step, *element)
	}
	for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
		field, at := s.Properties[name], strings.TrimPrefix(path+"."+name, ".")
		kind := typeOf(field)
		if slices.Contains(s.Required, name) {
			kind += " (required)"
		}
		description := describe(name, field.Description)
		if same := p.withSameMembers(at, field); same != "" {
			// Links to the omitted members lead to this row.
			p.row(p.anchor(at)+p.anchorsBelow(at, field)+code(at), kind, description+" It has the fields of "+same+".")
			continue
		}
		p.row(p.anchor(at)+code(at), kind, description)
		p.fields(at, field)
	}
}

type listedField struct{ kind, path string }

// withSameMembers names an earlier field whose members have the same schema. Without one, it records this field and returns "".
func (p *page) withSameMembers(path string, s apiextensions.JSONSchemaProps) string {
	element, _ := elementOf(s)
	object := cmp.Or(element, &s)
	if len(object.Properties) < 2 { // One row is as short as the reference to it.
		return ""
	}
	key := (&apiextensions.JSONSchemaProps{Properties: object.Properties, Required: object.Required}).String()
	first, isListed := p.listed[key]
	switch {
	case !isListed:
		p.listed[key] = listedField{p.kind, path}
		return ""
	case first.kind == p.kind:
		return code(first.path)
	}
	return fmt.Sprintf("[%s's](#%s) %s", first.kind, strings.ToLower(first.kind), code(first.path))
}

func (p *page) anchor(path string) string {
	if !p.fieldAnchors {
		return ""
	}
	return fmt.Sprintf(`<a id="%s"></a>`, pathToAnchor.Replace(strings.ToLower(path)))
}

func (p *page) anchorsBelow(path string, s apiextensions.JSONSchemaProps) string {
	if element, _ := elementOf(s); element != nil {
		return p.anchorsBelow(path, *element)
	}
	var anchors strings.Builder
	for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
		at := path + "." + name
		anchors.WriteString(p.anchor(at) + p.anchorsBelow(at, s.Properties[name]))
	}
	return anchors.String()
}

// elementOf returns the schema of the elements of a list or map, or nil, and the path step that selects them.
func elementOf(s apiextensions.JSONSchemaProps) (*apiextensions.JSONSchemaProps, string) {
	switch {
	case s.Items != nil:
		return s.Items.Schema, "[]"
	case s.AdditionalProperties != nil:
		return s.AdditionalProperties.Schema, ".*"
	}
	return nil, ""
}

func typeOf(s apiextensions.JSONSchemaProps) string {
	if element, _ := elementOf(s); element != nil {
		return map[string]string{"array": "list of ", "object": "map of "}[s.Type] + typeOf(*element)
	}
	var values []string
	for _, v := range s.Enum {
		values = append(values, strings.Trim(string(v.Raw), `"`))
	}
	return cmp.Or(code(values...), s.Type, "any")
}
