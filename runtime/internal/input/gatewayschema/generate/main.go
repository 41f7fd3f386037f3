// Command generate extracts the validation schemas from Gateway API's CRDs.
package main

import (
	"bytes"
	"encoding/json"
	"log"
	"os"
	"path/filepath"

	apiextensions "k8s.io/apiextensions-api/pkg/apis/apiextensions/v1"
	"sigs.k8s.io/yaml"

	"github.com/chancery-gateway/chancery/runtime/internal/input/gatewayschema/internal/crdsource"
)

func main() {
	schemas, err := extract()
	if err != nil {
		log.Fatal(err)
	}
	for name, text := range schemas {
		if err := os.WriteFile(filepath.Join("schemas", name), text, 0o644); err != nil {
			log.Fatal(err)
		}
	}
}

// extract returns the schemas by file name. It omits the versions whose schema equals that of v1.
func extract() (map[string][]byte, error) {
	_, names, err := crdsource.Find()
	if err != nil {
		return nil, err
	}
	schemas := map[string][]byte{}
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			return nil, err
		}
		var crd apiextensions.CustomResourceDefinition
		if err := yaml.Unmarshal(text, &crd); err != nil {
			return nil, err
		}
		for _, v := range crd.Spec.Versions {
			root, kind := v.Schema.OpenAPIV3Schema, crd.Spec.Names.Kind
			delete(root.Properties, "status")
			removeDescriptions(root)
			if text, err = json.Marshal(root); err != nil {
				return nil, err
			}
			if text = append(text, '\n'); !bytes.Equal(text, schemas[kind+".v1.json"]) {
				schemas[kind+"."+v.Name+".json"] = text
			}
		}
	}
	return schemas, nil
}

func removeDescriptions(s *apiextensions.JSONSchemaProps) {
	s.Description = ""
	for name, p := range s.Properties {
		removeDescriptions(&p)
		s.Properties[name] = p
	}
	if s.Items != nil {
		removeDescriptions(s.Items.Schema)
	}
	if more := s.AdditionalProperties; more != nil && more.Schema != nil {
		removeDescriptions(more.Schema)
	}
}
