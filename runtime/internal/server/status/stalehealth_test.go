package status

import (
	"fmt"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/chancery-gateway/chancery/snapshot"
)

func TestHealthChecksIgnoreEntriesOfFormerParents(t *testing.T) {
	t.Parallel()
	entry := func(parent, status string, generation int) string {
		return fmt.Sprintf(`{parentRef: {%s}, conditions: [{type: Accepted, status: %q, observedGeneration: %d}]}`, parent, status, generation)
	}
	const edge, named = "name: edge", "parentRefs: [{name: edge}]"
	served := entry("kind: Gateway, namespace: shop, name: edge", "True", 3)
	for name, c := range map[string]struct {
		spec    string
		entries []string
		want    string
	}{
		"former parent":               {named, []string{entry("name: old", "True", 2), served}, "Healthy"},
		"former parent that failed":   {named, []string{entry("name: old", "False", 3), served}, "Healthy"},
		"same name, other namespace":  {named, []string{entry(edge+", namespace: old", "False", 3), served}, "Healthy"},
		"same name, other kind":       {named, []string{entry(edge+", kind: Service", "False", 3), served}, "Healthy"},
		"parent's former controller":  {named, []string{entry(edge, "False", 2), served}, "Healthy"},
		"only a former parent":        {named, []string{entry("name: old", "True", 3)}, "Progressing"},
		"outdated parent":             {named, []string{entry(edge, "True", 2)}, "Progressing"},
		"one of two parents is late":  {"parentRefs: [{name: edge}, {name: b}]", []string{served, entry("name: b", "True", 2)}, "Progressing"},
		"one of two listeners failed": {named, []string{served, entry(edge+", sectionName: b", "False", 3)}, "Degraded"},
		"default Gateway":             {"useDefaultGateways: All", []string{served}, "Healthy"},
		"no parents":                  {"", []string{served}, "Progressing"},
	} {
		o := &unstructured.Unstructured{}
		text := fmt.Sprintf("{metadata: {namespace: shop, generation: 3}, spec: {%s}, status: {parents: [%s]}}", c.spec, strings.Join(c.entries, ", "))
		if err := yaml.Unmarshal([]byte(text), &o.Object); err != nil {
			t.Fatal(err)
		}
		ref := snapshot.Ref{Group: gatewayGroup, Kind: "HTTPRoute"}
		if argo, flux := argoHealth(t, ref, o), fluxCurrent(t, ref, o); argo != c.want || flux != (c.want == "Healthy") {
			t.Errorf("%s: Argo CD reports %s and Flux %t, want %s", name, argo, flux, c.want)
		}
	}
}
