package status

import (
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/runtime/internal/dev/healthtest"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// TestRouteStatusAndHealthChecks takes a route through its states, and runs the shipped health checks on each status.
func TestRouteStatusAndHealthChecks(t *testing.T) {
	closed := serving.Problem{Reason: serving.Closed, Message: "why", Inactive: true}
	partial := serving.Problem{Reason: serving.Shadowed, Message: "why"}
	for _, ref := range []snapshot.Ref{{Group: snapshot.EmissaryGroup, Kind: "Mapping"}, {Group: gatewayGroup, Kind: "HTTPRoute"}} {
		o := &unstructured.Unstructured{Object: map[string]any{"kind": ref.Kind, "spec": map[string]any{"parentRefs": []any{map[string]any{"name": "edge"}}}}}
		o.SetNamespace("shop")
		o.SetGeneration(1)
		expectHealth := func(want string) {
			t.Helper()
			if argo, flux := argoHealth(t, ref, o), fluxCurrent(t, ref, o); argo != want || flux != (want == "Healthy") {
				t.Errorf("%s: Argo CD reports %s and Flux %t, want %s for %v", ref.Kind, argo, flux, want, o.Object)
			}
		}
		expectHealth("Progressing")
		want := Outcome{Generation: 1, Status: &ir.Status{Object: ref, Parents: []ir.ParentStatus{
			{Parent: ir.ParentRef{Kind: "Gateway", Name: "edge"}, Controller: gatewayapi.Controllers[0], Conditions: []ir.Condition{{Type: accepted, True: true, Reason: accepted}}}}}}
		for _, step := range []struct {
			problem                          serving.Problem
			falseTypes, state, event, health string
		}{
			{serving.Problem{}, "", "Running", "none", "Healthy"},
			{closed, "Programmed Ready", "Inactive", "Closed", "Degraded"},
			{closed, "Programmed Ready", "Inactive", "none", "Degraded"},
			{partial, "Ready", "Running", "Shadowed", "Degraded"},
			{serving.Problem{}, "", "Running", "", "Healthy"},
		} {
			want.problem = step.problem
			patch, transitioned, _ := new(Writer).compose(o, ref, want, snapshot.Empty())
			event, status := "none", normalize(patch["status"]).(map[string]any)
			if transitioned {
				event = statusNotice(ref, patch, want).reason
			}
			o.Object["status"] = status
			if parents, ok := status["parents"].([]any); ok {
				status = parents[0].(map[string]any)
			} else if status["state"] != step.state {
				t.Errorf("%+v: the state is %v", step, status["state"])
			}
			var falseTypes []string
			for _, kind := range []string{accepted, programmed, ready} {
				for _, c := range parseConditions(status) {
					if c.Type == kind && c.Status == "False" && c.Reason == step.problem.Reason {
						falseTypes = append(falseTypes, kind)
					}
				}
			}
			if got := strings.Join(falseTypes, " "); got != step.falseTypes || event != step.event {
				t.Errorf("%s %+v: the false conditions are %q, and the Event is %q", ref.Kind, step, got, event)
			}
			expectHealth(step.health)
		}
		o.SetGeneration(2)
		expectHealth("Progressing")
	}
}

func TestIngressWarningsAreRenewed(t *testing.T) {
	broken, good := snapshot.Ref{Group: "networking.k8s.io", Kind: "Ingress", Name: "broken"}, snapshot.Ref{Group: "networking.k8s.io", Kind: "Ingress"}
	outcomes := func() map[snapshot.Ref]Outcome {
		return map[snapshot.Ref]Outcome{broken: {problem: serving.Problem{Reason: serving.Closed}}, good: {}}
	}
	w := Writer{stored: outcomes(), wanted: outcomes(), pending: map[snapshot.Ref]bool{}}
	w.renewWarnings()
	if _, kept := w.stored[good]; !kept || len(w.stored) != 1 || !w.pending[broken] || eventRenewal >= time.Hour {
		t.Errorf("the objects that are not written again are %v", w.stored)
	}
}

func argoHealth(t *testing.T, ref snapshot.Ref, o *unstructured.Unstructured) string {
	return healthtest.Read(t, "../../../deploy/gitops/argocd.yaml").Argo(t, ref.Group, ref.Kind, o.Object)
}

func fluxCurrent(t *testing.T, ref snapshot.Ref, o *unstructured.Unstructured) bool {
	return healthtest.Read(t, "../../../deploy/gitops/flux.yaml").Flux(t, ref.Kind, o.Object) == "Healthy"
}
