package salvage

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
)

func TestExactPathsOfIngressTypeErrors(t *testing.T) {
	for _, value := range []string{"7", "true", "[]", "{}"} {
		text := []byte(`{"apiVersion": "networking.k8s.io/v1", "kind": "Ingress",
			"metadata": {"name": "i", "annotations": {"kubernetes.io/ingress.class": "ambassador"}},
			"spec": {"rules": [{"http": {"paths": [{"path": "/"}, {"path": ` + value + `}]}}]}}`)
		var body map[string]any
		if err := json.Unmarshal(text, &body); err != nil {
			t.Fatal(err)
		}
		o, _ := api.Decode(text, snapshot.Source{}, nil)
		var got []string
		for _, d := range ingress.New(emissary.New(emissary.Options{})).Lower(o, snapshot.NewView(snapshot.Empty())).Diagnostics {
			if d.Severity == snapshot.Error {
				got = append(got, exactPaths(body, d)...)
			}
		}
		if want := []string{"spec.rules[0].http.paths[1].path"}; !slices.Equal(got, want) {
			t.Errorf("path %s: got %q, want %q", value, got, want)
		}
	}
}
