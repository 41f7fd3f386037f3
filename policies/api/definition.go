package api

import (
	"bytes"
	"maps"
	"reflect"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/chancery-gateway/chancery/policies/schema"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
)

// definition describes the CRD of one kind.
type definition struct {
	kind, plural, scope string
	spec                reflect.Type
	required            []string
	// checks are the schema's constraints, by the field's path below spec ("" for spec itself, "[]" for the items of a list).
	// They must reject only values that Read rejects, with the same message.
	checks map[string]map[string]any
	// objectRules are CEL rules for the whole object.
	objectRules []any
	columns     []any
	labels      map[string]any
}

// column is printed by `kubectl get`.
func column(name, path string) any {
	return map[string]any{"name": name, "type": "string", "jsonPath": path}
}

// countColumn prints a field of status.objects.
func countColumn(name string) any {
	return map[string]any{"name": name, "type": "integer", "jsonPath": ".status.objects." + strings.ToLower(name)}
}

// withStatusColumns appends the columns for the Programmed condition and the age.
func withStatusColumns(columns ...any) []any {
	return append(columns, column("Programmed", `.status.conditions[?(@.type=="Programmed")].status`),
		map[string]any{"name": "Reason", "type": "string", "jsonPath": `.status.conditions[?(@.type=="Programmed")].message`, "priority": 1},
		map[string]any{"name": "Age", "type": "date", "jsonPath": ".metadata.creationTimestamp"})
}

// celRule returns a validation rule with its error message.
func celRule(cel, message string) any { return map[string]any{"rule": cel, "message": message} }

// withRules returns a schema with CEL rules. more holds further pairs of keyword and value.
func withRules(rules []any, more ...any) map[string]any {
	out := map[string]any{"x-kubernetes-validations": rules}
	for i := 0; i < len(more); i += 2 {
		out[more[i].(string)] = more[i+1]
	}
	return out
}

// enum returns a schema that allows only the listed values.
func enum(of ...any) map[string]any { return map[string]any{"enum": of} }

// exactName is the schema of a PolicyException's field that must not be empty or have a wildcard.
var exactName = withRules([]any{notBlank, celRule(`!self.contains('*')`, noPatterns)})

var notBlank = celRule(`self.matches('\\S')`, "must not be empty")

// rfc3339Pattern matches a time. Only Read checks that the day exists in the month.
const rfc3339Pattern = `^[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])T([01]?[0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9]([.,][0-9]+)?(Z|[+-][0-9]{2}:[0-9]{2})$`

var definitions = []definition{
	{kind: "Policy", plural: "policies", scope: "Namespaced", spec: reflect.TypeFor[PolicySpec](),
		checks: map[string]map[string]any{
			// Before Kubernetes 1.32, a reserved word of CEL must be escaped.
			"": withRules([]any{celRule(`[has(self.rego) && self.rego != '', has(self.library) && self.library != '', has(self.__package__) && self.__package__ != ''].filter(is, is).size() == 1`,
				"set exactly one of rego, library and package")}),
			"enforcement": enum("", "deny", "warn", "dryrun", "audit"), "points[]": enum("cli", "webhook", "compile", "audit"),
			"onDeny": enum("", "remove", "keepLastGood", "report"), "onFailure": enum("", "closed", "open"),
			"deadline": withRules([]any{celRule(`self == '' || self.matches('^[+]?(([0-9]+([.][0-9]*)?|[.][0-9]+)(ns|us|µs|μs|ms|s|m|h))+$') && duration(self) > duration('0s') && duration(self) <= duration('10s')`,
				"must be a duration such as 50ms, at most 10s")}),
			"writes": {"maxItems": maxWrites},
			"writes[]": withRules([]any{celRule(`self.matches('^(spec|metadata[.]labels|metadata[.]annotations)([.]|$)')`,
				"must be a path below spec, metadata.labels or metadata.annotations")}, "maxLength", maxPath),
		},
		columns: withStatusColumns(column("Library", ".spec.library"), column("Package", ".spec.package"), column("Enforcement", ".spec.enforcement"),
			column("OnDeny", ".status.onDeny"), countColumn("Matched"), countColumn("Failing"), countColumn("Waived"), countColumn("Skipped"))},
	{kind: "PolicyException", plural: "policyexceptions", scope: "Namespaced", spec: reflect.TypeFor[ExceptionSpec](),
		required: []string{"policy", "target", "owner", "reason", "expires"},
		checks: map[string]map[string]any{
			"policy": exactName, "owner": exactName, "reason": withRules([]any{notBlank}),
			"target": withRules([]any{celRule(`self.name != '*' || has(self.__namespace__) && self.__namespace__.matches('`+targetNamespace.String()+`')`,
				needsNamespace)}, "required", []any{"kind", "name"}),
			"target.kind": exactName, "target.name": withRules([]any{notBlank, celRule(`self == '*' || !self.contains('*')`, noPatterns)}),
			"expires": withRules([]any{celRule(`self.matches('`+rfc3339Pattern+`')`, "must be a time such as 2026-12-31T00:00:00Z")}, "maxLength", 255),
		},
		columns: withStatusColumns(column("Policy", ".spec.policy"), column("Kind", ".spec.target.kind"), column("Object", ".spec.target.name"), column("Owner", ".spec.owner"), column("Expires", ".spec.expires"),
			column("State", `.status.conditions[?(@.type=="Active")].reason`))},
	{kind: "Tenant", plural: "tenants", scope: "Cluster", spec: reflect.TypeFor[TenantSpec](), required: []string{"owner"},
		checks: map[string]map[string]any{
			"": withRules([]any{celRule(`has(self.namespaces) && self.namespaces.size() > 0 || has(self.namespaceSelector) && self.namespaceSelector.size() > 0`,
				"the tenant has no namespace: set namespaces or namespaceSelector")}),
			"owner": withRules([]any{celRule(`self != ''`, "the owner is missing: name the team or person responsible for the tenant")}),
			"hosts": {"maxItems": maxHosts},
			"hosts[]": withRules([]any{celRule(`self != '' && self.matches('^([*][.])?[^* /:A-Z]*$')`,
				"must be a lower-case name such as shop.example.com or *.shop.example.com")}, "maxLength", maxHost),
			"limits{}": {"minimum": 0}, "ports[]": {"minimum": 1, "maximum": 65535},
			"paths[]": {"required": []any{"host", "prefix"}}, "paths[].host": {"pattern": exactHost.String()}, "paths[].prefix": {"pattern": pathPrefix.String()},
			"except[]":  {"pattern": exceptEntry.String()},
			"secrets[]": {"pattern": objectGrant.String()}, "backends[]": {"pattern": backendGrant.String()}, "gateways[]": {"pattern": objectGrant.String()},
			"infrastructure.labels[]": {"pattern": metadataGrant.String()}, "infrastructure.annotations[]": {"pattern": metadataGrant.String()},
		},
		objectRules: []any{celRule(`!self.metadata.name.contains('.')`, "the name of a Tenant must not contain a dot, because it is part of a Rego package name")},
		columns:     withStatusColumns(column("Owner", ".spec.owner"), column("Namespaces", ".spec.namespaces"))},
	{kind: "RoutePolicy", plural: "routepolicies", scope: "Namespaced", spec: reflect.TypeFor[v1alpha1.RoutePolicySpec](),
		labels: map[string]any{"gateway.networking.k8s.io/policy": "Inherited"},
		checks: map[string]map[string]any{
			"targetRefs": {"minItems": 1}, "targetRefs[]": {"required": []any{"group", "kind", "name"}},
			"targetSelectors": {"minItems": 1}, "targetSelectors[].kinds": {"minItems": 1}, "targetSelectors[].tenants": {"minItems": 1},
		},
		columns: []any{column("Kind", ".spec.targetRefs[0].kind"), column("Target", ".spec.targetRefs[0].name"),
			column("State", `.status.ancestors[0].conditions[?(@.type=="Accepted")].reason`),
			column("Keys", `.status.ancestors[0].conditions[?(@.type=="chancery.dev/KeysFetched")].reason`),
			map[string]any{"name": "Age", "type": "date", "jsonPath": ".metadata.creationTimestamp"}}},
}

// ClusterScoped returns the plural names of this package's kinds that have no namespace.
func ClusterScoped() []string {
	var out []string
	for _, d := range definitions {
		if d.scope == "Cluster" {
			out = append(out, d.plural)
		}
	}
	return out
}

// Definitions returns the CustomResourceDefinitions of this package's kinds and of RoutePolicy as YAML, made from the Go types.
func Definitions() ([]byte, error) {
	out := &bytes.Buffer{}
	e := yaml.NewEncoder(out)
	e.SetIndent(2)
	for _, d := range definitions {
		spec := structural(schema.Of(d.spec))
		if len(d.required) > 0 {
			spec["required"] = d.required
		}
		for path, more := range d.checks {
			maps.Copy(schemaAt(spec, path), more)
		}
		for _, path := range NullableFields(d.kind) {
			schemaAt(spec, path)["nullable"] = true
		}
		describe(spec, d.kind, "")
		status := map[string]any{"type": "object", "x-kubernetes-preserve-unknown-fields": true,
			"description": "Conditions that Chancery reports for the object."}
		root := map[string]any{"type": "object", "description": description(d.kind, ""), "required": []string{"spec"}, "properties": map[string]any{
			"apiVersion": map[string]any{"type": "string"}, "kind": map[string]any{"type": "string"}, "metadata": map[string]any{"type": "object"},
			"spec": spec, "status": status,
		}}
		if len(d.objectRules) > 0 {
			root["x-kubernetes-validations"] = d.objectRules
		}
		labels := map[string]any{"app.kubernetes.io/part-of": "chancery", "app.kubernetes.io/component": "crds"}
		maps.Copy(labels, d.labels)
		crd := map[string]any{
			"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
			"metadata": map[string]any{"name": d.plural + "." + Group, "labels": labels, "annotations": api.NeverPruned()},
			"spec": map[string]any{
				"group": Group, "scope": d.scope,
				"names": map[string]any{"kind": d.kind, "listKind": d.kind + "List", "plural": d.plural, "singular": strings.ToLower(d.kind)},
				"versions": []any{map[string]any{
					"name": Version, "served": true, "storage": true, "subresources": map[string]any{"status": map[string]any{}},
					"additionalPrinterColumns": d.columns,
					"schema":                   map[string]any{"openAPIV3Schema": root},
				}},
			},
		}
		if err := e.Encode(crd); err != nil {
			return nil, err
		}
	}
	return out.Bytes(), e.Close()
}

// describe adds the descriptions to the schema of a field and to those below it.
func describe(schema map[string]any, kind, path string) {
	if text := description(kind, path); text != "" {
		schema["description"] = text
	}
	if items, ok := schema["items"].(map[string]any); ok {
		describe(items, kind, path+"[]")
	}
	properties, _ := schema["properties"].(map[string]any)
	for name, property := range properties {
		describe(property.(map[string]any), kind, strings.TrimPrefix(path+"."+name, "."))
	}
}

// schemaAt returns the schema of a field by its path.
func schemaAt(schema map[string]any, path string) map[string]any {
	for step := range strings.SplitSeq(path, ".") {
		name := strings.TrimRight(step, "[]{}")
		if name != "" {
			schema = schema["properties"].(map[string]any)[name].(map[string]any)
		}
		switch step[len(name):] {
		case "[]":
			schema = schema["items"].(map[string]any)
		case "{}":
			schema = schema["additionalProperties"].(map[string]any)
		}
	}
	return schema
}

// structural converts a JSON schema to a structural schema for the API server, in which all numbers are integers. It preserves
// unknown fields, so that Chancery can report a misspelled field that pruning would remove silently.
func structural(s map[string]any) map[string]any {
	if len(s) == 0 {
		return map[string]any{"x-kubernetes-preserve-unknown-fields": true}
	}
	out := map[string]any{}
	for k, v := range s {
		switch v := v.(type) {
		case map[string]any:
			if k == "properties" {
				all := map[string]any{}
				for name, property := range v {
					all[name] = structural(property.(map[string]any))
				}
				out[k], out["x-kubernetes-preserve-unknown-fields"] = all, true
				if len(all) == 0 { // The API server would drop it, and Argo CD would report a difference after each sync.
					delete(out, k)
				}
			} else {
				out[k] = structural(v)
			}
		case string:
			if k == "type" && v == "number" {
				v = "integer"
			}
			out[k] = v
		default:
			out[k] = v
		}
	}
	return out
}
