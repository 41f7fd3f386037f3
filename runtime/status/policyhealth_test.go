package status

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestWaitingRoutePolicyIsHealthyForArgoCD(t *testing.T) {
	t.Parallel()
	ref := snapshot.Ref{Group: "chancery.dev", Kind: "RoutePolicy"}
	for reasons, want := range map[string]string{"TargetNotFound": "Healthy", "Invalid": "Degraded", "TargetNotFound Conflicted": "Degraded"} {
		status := &ir.Status{Object: ref}
		for reason := range strings.FieldsSeq(reasons) {
			status.Parents = append(status.Parents, ir.ParentStatus{Parent: ir.ParentRef{Name: reason}, Controller: gatewayapi.Controllers[0],
				Conditions: []ir.Condition{{Type: accepted, Reason: reason}}})
		}
		o := &unstructured.Unstructured{Object: map[string]any{"kind": ref.Kind}}
		o.SetGeneration(1)
		patch, _, _ := new(Writer).compose(o, ref, Outcome{Generation: 1, Status: status}, snapshot.Empty())
		o.Object["status"] = patch["status"]
		if got := argoHealth(t, ref, o); got != want {
			t.Errorf("%s: got %s, want %s", reasons, got, want)
		}
	}
}
