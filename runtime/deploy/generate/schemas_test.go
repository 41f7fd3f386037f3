package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"sigs.k8s.io/yaml"
)

func TestSchemasAcceptValidFilesAndRejectTypos(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := writeSchemas(dir); err != nil {
		t.Fatal(err)
	}
	files, _ := filepath.Glob(filepath.Join(dir, "*", "*.json"))
	compiler := jsonschema.NewCompiler()
	for _, file := range files {
		if _, err := compiler.Compile(file); err != nil {
			t.Errorf("%s is not a valid JSON Schema: %v", file, err)
		}
	}
	const policy = "apiVersion: chancery.dev/v1alpha1\nkind: RoutePolicy\nmetadata: {name: a, labels: {b: c}}\nspec: "
	const policySchema, testSchema = "chancery.dev/routepolicy_v1alpha1.json", "route-tests.json"
	for _, c := range []struct {
		schema, document string
		valid            bool
	}{
		{policySchema, policy + "{retry: {attempts: 2}, healthCheck: {tcp: {}}, requestHeaders: {set: {a: b}}}", true},
		{policySchema, policy + "{retry: {atempts: 2}}", false},
		{policySchema, policy + "{retry: {attempts: two}}", false},
		{policySchema, strings.Replace(policy, "labels", "lables", 1) + "{}", false},
		{"chancery.dev/policy_v1alpha1.json", "spec: {library: a, parameters: {any: 1}}", true},
		{"chancery.dev/translator_v1alpha1.json", "spec: {source: {file: a}, settings: {any: 1}}", true},
		{"chancery.dev/tenant_v1alpha1.json", "spec: {namespaces: [a]}", false},
		{"getambassador.io/mapping_v3alpha1.json", "spec: {prefix: /, service: a, timeout_ms: 1}", true},
		{"getambassador.io/mapping_v3alpha1.json", "spec: {prefix: /, service: a, timeout: 1}", false},
		{"getambassador.io/mapping_v2.json", "spec: {prefix: /, service: a, ambassador_id: one}", true},
		{testSchema, "tests: [{request: {url: u, headers: {a: 1}, as: {claims: {a: [b]}}}, expect: {status: 403, rejectedBy: jwt}}]", true},
		{testSchema, "tests: [{request: {url: u}, expect: {}}]", false},
		{testSchema, "tests: [{request: {url: u}, expect: {backnd: a}}]", false},
	} {
		s, err := compiler.Compile(filepath.Join(dir, c.schema))
		if err != nil {
			t.Fatal(err)
		}
		var document any
		if err := yaml.Unmarshal([]byte(c.document), &document); err != nil {
			t.Fatal(err)
		}
		if err := s.Validate(document); (err == nil) != c.valid {
			t.Errorf("%s: %s\ngot %v, want valid: %t", c.schema, c.document, err, c.valid)
		}
	}
}
