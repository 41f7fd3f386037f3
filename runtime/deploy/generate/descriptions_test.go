package main

import (
	"strings"
	"testing"

	apiextensions "k8s.io/apiextensions-api/pkg/apis/apiextensions/v1"
	"sigs.k8s.io/yaml"

	"github.com/chancery-gateway/chancery/runtime/deploy"
)

// The generators accept a missing description, which leaves `kubectl explain`, editors and the manual without a text.
func TestEveryFieldHasADescription(t *testing.T) {
	t.Parallel()
	own, err := deploy.ChartDefinitions()
	if err != nil {
		t.Fatal(err)
	}
	fields := 0
	var check func(path string, s *apiextensions.JSONSchemaProps)
	check = func(path string, s *apiextensions.JSONSchemaProps) {
		if s.Items != nil {
			check(path+"[]", s.Items.Schema)
		}
		if s.AdditionalProperties != nil && s.AdditionalProperties.Schema != nil {
			check(path+".*", s.AdditionalProperties.Schema)
		}
		for name, field := range s.Properties {
			fields++
			if field.Description == "" {
				t.Errorf("%s.%s has no description; those of RoutePolicy, Policy and Tenant are in policies/api/descriptions.go", path, name)
			}
			check(path+"."+name, &field)
		}
	}
	for document := range strings.SplitSeq(string(own)+"\n---\n"+string(deploy.CRDs), "\n---\n") {
		var crd apiextensions.CustomResourceDefinition
		if err := yaml.Unmarshal([]byte(document), &crd); err != nil {
			t.Fatal(err)
		}
		for _, version := range crd.Spec.Versions {
			root := version.Schema.OpenAPIV3Schema
			if root.Description == "" {
				t.Errorf("%s has no description", crd.Spec.Names.Kind)
			}
			for _, name := range []string{"apiVersion", "kind", "metadata"} {
				delete(root.Properties, name) // the API server describes these
			}
			check(crd.Spec.Names.Kind+"/"+version.Name, root)
		}
	}
	if fields < 1000 {
		t.Errorf("only %d fields were found", fields)
	}
}
