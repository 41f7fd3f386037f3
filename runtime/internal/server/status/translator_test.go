package status

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/chancery-gateway/chancery/snapshot"
)

func TestTranslatorIsProgrammedOnlyWhileLive(t *testing.T) {
	o := &unstructured.Unstructured{Object: map[string]any{}}
	ref := snapshot.Ref{Group: kindTranslator.Group, Kind: kindTranslator.Kind, Namespace: "edge", Name: "t"}
	for i, step := range []struct {
		outcome Outcome
		reason  string
		event   bool
	}{
		{Outcome{}, "Pending", false},
		{Outcome{LiveDigest: "sha256:1"}, "Programmed", false},
		{Outcome{LiveDigest: "sha256:1", outdated: true}, "Pending", false},
		{Outcome{LiveDigest: "sha256:1", outdated: true, Fault: "rejected"}, "Invalid", true},
		{Outcome{LiveDigest: "sha256:2"}, "Programmed", true},
	} {
		patch, event, _ := compose(o, ref, step.outcome, time.Now())
		status := normalize(patch["status"]).(map[string]any)
		o.Object["status"] = status
		got := parseConditions(status)[1]
		if got.Type != programmed || got.Reason != step.reason || (got.Status == metav1.ConditionTrue) != (step.reason == "Programmed") || event != step.event {
			t.Errorf("step %d: got %+v and event %t, want reason %s and event %t", i, got, event, step.reason, step.event)
		}
	}
}
