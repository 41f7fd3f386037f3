// Package objecttest makes manifests and decoded objects for tests.
package objecttest

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

// Manifest returns a YAML document with the usual apiVersion of the kind. id is "namespace/name", or a name in the namespace "app".
// spec is the inside of a flow mapping, such as "prefix: /, service: web".
func Manifest(kind, id, spec string) string {
	namespace, name := split(id)
	return fmt.Sprintf("---\n{apiVersion: %s, kind: %s, metadata: {name: %s, namespace: %q}, spec: {%s}}\n", apiVersion(kind), kind, name, namespace, spec)
}

// Mapping returns a decoded Mapping for all hosts.
func Mapping(t testing.TB, id, prefix, service string) *snapshot.Object {
	t.Helper()
	return Decode(t, Manifest("Mapping", id, fmt.Sprintf(`hostname: "*", prefix: %q, service: %q`, prefix, service)))
}

// Decode returns the object of one JSON or YAML document.
func Decode(t testing.TB, text string) *snapshot.Object {
	t.Helper()
	raw := []byte(text)
	if !json.Valid(raw) {
		documents := manifest.Documents("input.yaml", raw)
		if len(documents) != 1 {
			t.Fatalf("%s: %d documents, want 1", text, len(documents))
		}
		if err := documents[0].Err; err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		raw = documents[0].JSON
	}
	o, diagnostics := api.Decode(raw, snapshot.Source{}, nil)
	if o == nil {
		t.Fatalf("%s: %v", text, diagnostics)
	}
	return o
}

// WithSpec returns an object that has only an identity and a typed spec.
func WithSpec(kind snapshot.GroupKind, id string, spec any) *snapshot.Object {
	namespace, name := split(id)
	return &snapshot.Object{Ref: snapshot.Ref{Group: kind.Group, Kind: kind.Kind, Namespace: namespace, Name: name}, Spec: spec}
}

func split(id string) (namespace, name string) {
	if namespace, name, qualified := strings.Cut(id, "/"); qualified {
		return namespace, name
	}
	return "app", id
}

func apiVersion(kind string) string {
	switch {
	case strings.HasSuffix(kind, "Route"), strings.HasPrefix(kind, "Gateway"):
		return "gateway.networking.k8s.io/v1"
	case strings.HasPrefix(kind, "Ingress"):
		return "networking.k8s.io/v1"
	case kind == "RoutePolicy", kind == "Tenant", kind == "Policy":
		return "chancery.dev/v1alpha1"
	case kind == "Service":
		return "v1"
	default:
		return "getambassador.io/v3alpha1"
	}
}
