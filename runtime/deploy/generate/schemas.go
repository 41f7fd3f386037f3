package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/chancery-gateway/chancery/runtime/deploy"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetest"
)

// writeSchemas writes the JSON Schemas of the CRDs and of the file of `chancery test`, for editors and kubeconform.
func writeSchemas(dir string) error {
	all, err := crdSchemas()
	if err != nil {
		return err
	}
	all["route-tests.json"] = routetest.Schema()
	for name, s := range all {
		s["$schema"] = "http://json-schema.org/draft-07/schema#"
		text, err := json.MarshalIndent(s, "", "  ")
		if err != nil {
			return err
		}
		file := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, append(text, '\n'), 0o644)); err != nil {
			return err
		}
	}
	return nil
}

// crdSchemas returns the schema of each kind and version, by the file name GROUP/KIND_VERSION.json with the kind in lower case.
func crdSchemas() (map[string]map[string]any, error) {
	own, err := deploy.ChartDefinitions()
	if err != nil {
		return nil, err
	}
	all := map[string]map[string]any{}
	for decoder := yaml.NewDecoder(bytes.NewReader(slices.Concat(own, deploy.CRDs))); ; {
		var crd struct {
			Spec struct {
				Group    string
				Names    struct{ Kind string }
				Versions []struct {
					Name    string
					Storage bool
					Schema  map[string]map[string]any
				}
			}
		}
		if err := decoder.Decode(&crd); errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			return nil, err
		}
		group, kind := crd.Spec.Group, crd.Spec.Names.Kind
		for _, version := range crd.Spec.Versions {
			root := version.Schema["openAPIV3Schema"]
			// The schemas of Emissary's older versions do not list every field.
			convert(root, version.Storage)
			properties := root["properties"].(map[string]any)
			properties["apiVersion"] = map[string]any{"type": "string", "enum": []string{group + "/" + version.Name}}
			properties["kind"] = map[string]any{"type": "string", "enum": []string{kind}}
			properties["metadata"] = metadataSchema()
			all[group+"/"+strings.ToLower(kind)+"_"+version.Name+".json"] = root
		}
	}
}

// metadataSchema lists the keys of metadata, which a CRD leaves to the API server. It finds a misspelled namespace.
func metadataSchema() map[string]any {
	properties := map[string]any{}
	for _, field := range reflect.VisibleFields(reflect.TypeFor[metav1.ObjectMeta]()) {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		properties[name] = map[string]any{"description": metav1.ObjectMeta{}.SwaggerDoc()[name]}
	}
	return map[string]any{"type": "object", "properties": properties, "additionalProperties": false}
}

// convert turns an OpenAPI schema into a JSON Schema. The CRDs preserve unknown fields so that Chancery can report them, but an
// editor must reject them, as it does if strict is set.
func convert(s map[string]any, strict bool) {
	properties, hasProperties := s["properties"].(map[string]any)
	if strict && hasProperties && s["additionalProperties"] == nil {
		s["additionalProperties"] = false
	}
	for key := range s {
		if strings.HasPrefix(key, "x-kubernetes-") {
			delete(s, key)
		}
	}
	children := []any{s["items"], s["additionalProperties"]}
	for _, property := range properties {
		children = append(children, property)
	}
	for _, child := range children {
		if child, ok := child.(map[string]any); ok {
			convert(child, strict)
		}
	}
}
