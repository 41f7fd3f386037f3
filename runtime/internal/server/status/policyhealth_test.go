package status

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestWaitingRoutePolicyIsHealthy(t *testing.T) {
	t.Parallel()
	ref := snapshot.Ref{Group: "chancery.dev", Kind: "RoutePolicy"}
	for reasons, want := range map[string]string{
		"TargetNotFound": "Healthy", "TargetNotFound Conflicted": "Healthy", "Invalid": "Degraded", "Conflicted Invalid": "Degraded",
	} {
		status := &ir.Status{Object: ref}
		for reason := range strings.FieldsSeq(reasons) {
			status.Parents = append(status.Parents, ir.ParentStatus{Parent: ir.ParentRef{Name: reason}, Controller: gatewayapi.Controllers[0],
				Conditions: []ir.Condition{{Type: accepted, Reason: reason}}})
		}
		o := &unstructured.Unstructured{Object: map[string]any{"kind": ref.Kind}}
		o.SetGeneration(1)
		patch, _, _ := new(Writer).compose(o, ref, Outcome{Generation: 1, Status: status}, snapshot.Empty())
		o.Object["status"] = patch["status"]
		if argo, flux := argoHealth(t, ref, o), fluxCurrent(t, ref, o); argo != want || flux != (want == "Healthy") {
			t.Errorf("%s: Argo CD reports %s and Flux %t, want %s", reasons, argo, flux, want)
		}
	}
}

func TestHealthOfOwnKinds(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"Policy", "PolicyException", "Tenant", "Translator"} {
		ref := snapshot.Ref{Group: "chancery.dev", Kind: kind}
		for want, outcome := range map[string]Outcome{
			"Healthy":     {Generation: 2, LiveDigest: "a", Warnings: "why"},
			"Progressing": {Generation: 1, LiveDigest: "a"},
			"Degraded":    {Generation: 2, Fault: "why"},
		} {
			o := &unstructured.Unstructured{Object: map[string]any{"kind": kind}}
			o.SetGeneration(2)
			patch, _, _ := compose(o, ref, outcome, time.Now())
			o.Object["status"] = patch["status"]
			if argo, flux := argoHealth(t, ref, o), fluxCurrent(t, ref, o); argo != want || flux != (want == "Healthy") {
				t.Errorf("%s: Argo CD reports %s and Flux %t, want %s", kind, argo, flux, want)
			}
		}
	}
}

func TestHealthThatDiffersBetweenTools(t *testing.T) {
	t.Parallel()
	const (
		works      = `{type: Programmed, status: "True", observedGeneration: 1}`
		unresolved = `{type: ResolvedRefs, status: "False", reason: NotFound, observedGeneration: 1}`
		duplicate  = `{type: Ready, status: "False", reason: ` + reasonDuplicate + `, observedGeneration: 1}`
	)
	for name, c := range map[string]struct {
		kind, status string
		// argo is "" where Argo CD keeps its own check.
		argo string
		flux bool
	}{
		"duplicate":                    {"HTTPRoute", "parents: [{parentRef: {name: g}, conditions: [" + duplicate + "]}]", "Healthy", false},
		"duplicate without a backend":  {"HTTPRoute", "parents: [{parentRef: {name: g}, conditions: [" + duplicate + "," + unresolved + "]}]", "Degraded", false},
		"Gateway":                      {"Gateway", "conditions: [" + works + "], listeners: [{conditions: [" + works + "]}]", "", true},
		"listener without certificate": {"Gateway", "conditions: [" + works + "], listeners: [{conditions: [" + unresolved + "]}]", "", false},
		"Ingress":                      {"Ingress", "loadBalancer: {ingress: [{ip: 192.0.2.1}]}", "", true},
		"denied Ingress":               {"Ingress", "loadBalancer: {}", "", false},
	} {
		o := &unstructured.Unstructured{}
		text := fmt.Sprintf("{kind: %s, metadata: {namespace: a, generation: 1}, spec: {parentRefs: [{name: g}]}, status: {%s}}", c.kind, c.status)
		if err := yaml.Unmarshal([]byte(text), &o.Object); err != nil {
			t.Fatal(err)
		}
		ref := snapshot.Ref{Group: gatewayGroup, Kind: c.kind}
		if argo, flux := argoHealth(t, ref, o), fluxCurrent(t, ref, o); argo != c.argo || flux != c.flux {
			t.Errorf("%s: Argo CD reports %q and Flux %t", name, argo, flux)
		}
	}
}
