package status

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/chancery-gateway/chancery/runtime/internal/proxy/jwks"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestFailedKeyFetchIsAConditionUntilItEnds(t *testing.T) {
	policy := snapshot.Ref{Group: "chancery.dev", Kind: "RoutePolicy", Namespace: "app", Name: "p"}
	status := &ir.Status{Object: policy, Parents: []ir.ParentStatus{{
		Parent:     ir.ParentRef{Group: policy.Group, Kind: policy.Kind, Namespace: "app", Name: "p"},
		Controller: gatewayapi.Controllers[0], Conditions: []ir.Condition{{Type: accepted, True: true, Reason: accepted}},
	}}}
	failure := snapshot.Diagnostic{Severity: snapshot.Warning, Code: jwks.CodeNotFetched, Object: policy, Message: "over 2h old"}
	stored := &unstructured.Unstructured{Object: map[string]any{"kind": "RoutePolicy"}}
	for _, found := range [][]snapshot.Diagnostic{{failure}, nil} {
		outcomes, _ := gatewayOutcomes(selectAll(Observation{Snapshot: snapshot.Empty(), Statuses: []*ir.Status{status}, Findings: found}), "default", "")
		patch, _, _ := composeGateway(stored, composer{want: outcomes[policy], snapshot: snapshot.Empty(), id: "default", namespace: "app"})
		stored.Object["status"] = normalize(patch["status"])
		got := parseConditions(stored.Object["status"].(map[string]any)["ancestors"].([]any)[0].(map[string]any))
		reported := meta.IsStatusConditionFalse(got, keysFetched) && strings.Contains(toJSON(got), failure.Message)
		if reported != (found != nil) || !meta.IsStatusConditionTrue(got, accepted) {
			t.Errorf("with %d failures: %+v", len(found), got)
		}
	}
}
