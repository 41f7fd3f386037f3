package docgen

import (
	"cmp"
	"maps"
	"slices"

	apiextensions "k8s.io/apiextensions-api/pkg/apis/apiextensions/v1"

	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
)

// routePolicyFields returns the page of the schema, and of the table v1alpha1.Fields.
func routePolicyFields(spec apiextensions.JSONSchemaProps) string {
	p := newPage("RoutePolicy fields", "These are the fields of a [RoutePolicy's](route-policy.md) `spec`.\n"+
		"The anchor of a field is its path in lower case, with hyphens, such as `#apikey-from-header`.")
	p.fieldAnchors, p.listed = true, map[string]listedField{}
	for _, name := range slices.Sorted(maps.Keys(spec.Properties)) {
		field := spec.Properties[name]
		p.block("## %s\n\nType: %s. %s", name, typeOf(field), prose(field.Description))
		element, _ := elementOf(field)
		if len(cmp.Or(element, &field).Properties) > 0 {
			p.table("Field", "Type", "Description")
			p.fields(name, field)
		}
	}
	p.block("## Classes\n\nThe class of a field decides [what an error in it does](route-policy.md#failures-and-status).\n\n" +
		"The last column lists the values of `input.route` that the field can supply. If a guardrail denies a new route because of such a value,\n" +
		"the admission webhook only warns, so that the RoutePolicy can arrive after the route. The route is not served until then.")
	p.table("Field", "Class", "Fields that name a Secret", "Values of `input.route`")
	for _, f := range v1alpha1.Fields {
		p.row(code(f.Path), string(f.Class), code(f.Secrets...), code(f.Supplies...))
	}
	return p.String()
}
