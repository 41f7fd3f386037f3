package admission

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/server/webhook"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
)

func TestReviewsThatSkipValidation(t *testing.T) {
	mapping := func(ns, labels, prefix string) string {
		return fmt.Sprintf(`{"apiVersion": "getambassador.io/v3alpha1", "kind": "Mapping", "metadata": {"name": "m", "namespace": %q, "labels": {%s}}, "spec": {"hostname": "*", "prefix": %s, "service": "s:80"}}`, ns, labels, prefix)
	}
	wrong := mapping("edge", `"tier": "front"`, `[]`)
	review := func(fields string) string {
		return `{"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": {"uid": "u-1", ` + fields + `}}`
	}
	for _, x := range []struct {
		name, review string
		mutate       bool
		settings     settings.Settings
		outcome      string
	}{
		{"wrong", review(`"operation": "CREATE", "object": ` + wrong), false, settings.Settings{}, webhook.Refused},
		{"wrong, in the mutating webhook", review(`"operation": "CREATE", "object": ` + wrong), true, settings.Settings{}, webhook.Refused},
		{"a name that is still to be made", review(`"operation": "CREATE", "object": ` + strings.Replace(mapping("edge", "", `"/a/"`), `"name"`, `"generateName"`, 1)), true, settings.Settings{}, webhook.Allowed},
		{"a wrong one with such a name", review(`"operation": "CREATE", "object": ` + strings.Replace(wrong, `"name"`, `"generateName"`, 1)), true, settings.Settings{}, webhook.Refused},
		{"a status", review(`"operation": "UPDATE", "subResource": "status", "object": ` + wrong + `, "oldObject": ` + wrong), false, settings.Settings{}, webhook.Passed},
		{"labels", review(`"operation": "UPDATE", "object": ` + wrong + `, "oldObject": ` + mapping("edge", "", `[ ]`)), false, settings.Settings{}, webhook.Allowed},
		{"labels, for mutation", review(`"operation": "UPDATE", "object": ` + wrong + `, "oldObject": ` + mapping("edge", "", `[ ]`)), true, settings.Settings{}, webhook.Passed},
		{"a spec", review(`"operation": "UPDATE", "object": ` + wrong + `, "oldObject": ` + mapping("edge", "", `"/a/"`)), false, settings.Settings{}, webhook.Refused},
		{"another namespace", review(`"operation": "CREATE", "object": ` + wrong), false, settings.Settings{SingleNamespace: true, Namespace: "other"}, webhook.Passed},
		{"the own namespace", review(`"operation": "CREATE", "object": ` + wrong), false, settings.Settings{SingleNamespace: true, Namespace: "edge"}, webhook.Refused},
		{"other labels", review(`"operation": "CREATE", "object": ` + wrong), false, settings.Settings{LabelSelector: "tier=back"}, webhook.Passed},
		{"the labels that are read", review(`"operation": "CREATE", "object": ` + wrong), false, settings.Settings{LabelSelector: "tier=front"}, webhook.Refused},
		{"another name", review(`"operation": "CREATE", "object": ` + wrong), false, settings.Settings{FieldSelector: "metadata.name=n"}, webhook.Passed},
		{"a deletion", review(`"operation": "DELETE", "oldObject": ` + wrong), false, settings.Settings{}, webhook.Allowed},
		{"a deletion, in the mutating webhook", review(`"operation": "DELETE", "oldObject": ` + wrong), true, settings.Settings{}, webhook.Passed},
	} {
		t.Run(x.name, func(t *testing.T) {
			a := reviewerFor(&x.settings)
			response, outcome, err := a.Review(t.Context(), x.mutate, []byte(x.review))
			if err != nil {
				t.Fatal(err)
			}
			var got admissionReview
			if err := json.Unmarshal(response, &got); err != nil {
				t.Fatal(err)
			}
			late, cancel := context.WithTimeout(t.Context(), 0)
			defer cancel()
			if _, outcome, _ := a.Review(late, x.mutate, []byte(x.review)); (outcome == webhook.Skipped) == (x.outcome == webhook.Passed) {
				t.Errorf("after the deadline, the result is %s", outcome)
			}
			r := got.Response
			if outcome != x.outcome || r == nil || r.UID != "u-1" || r.Allowed != (x.outcome != webhook.Refused) || got.Request != nil {
				t.Errorf("the result is %s, not %s: %s", outcome, x.outcome, response)
			}
			if outcome == webhook.Refused && (!strings.Contains(r.Status.Message, "spec.prefix") || !strings.Contains(r.Status.Message, "[CH-API-004]")) {
				t.Errorf("the rejection is %q", r.Status.Message)
			}
		})
	}
	// An object's errors do not prevent its deletion.
	plain := mapping("edge", "", `"/a/"`)
	stored, found := decodeRequest([]byte(plain))
	if stored == nil || len(found) > 0 {
		t.Fatal(stored, found)
	}
	diagnostic := stored.About(snapshot.Error, snapshot.NewCode("CH-TEST-002", "t", "c", "c"), "spec", "whoever read it said so", "")
	reviewer := reviewerFor(&settings.Settings{})
	reviewer.Trial.Observe(snapshot.Empty().Derive([]*snapshot.Object{stored}, nil, []snapshot.Diagnostic{diagnostic}))
	if response, outcome, err := reviewer.Review(t.Context(), false, []byte(review(`"operation": "DELETE", "oldObject": `+plain))); err != nil || outcome != webhook.Allowed {
		t.Errorf("the deletion of a wrong object: %s, %v: %s", outcome, err, response)
	}
	for _, text := range []string{review(`"operation": "CREATE"`), review(`"operation": "CREATE", "object": null`)} {
		a := reviewerFor(&settings.Settings{})
		response, outcome, err := a.Review(t.Context(), false, []byte(text))
		if err != nil || outcome != webhook.Refused || !strings.Contains(string(response), "request.object is required for operation") {
			t.Errorf("without an object: %s, %v: %s", outcome, err, response)
		}
	}
	a := reviewerFor(&settings.Settings{})
	for _, text := range []string{"", "[]", `{"kind": "AdmissionReview"}`, `{"kind": "Other", "request": {"uid": "u"}}`} {
		if _, outcome, err := a.Review(t.Context(), false, []byte(text)); err == nil || outcome != webhook.Unread {
			t.Errorf("%q gives %s, %v", text, outcome, err)
		}
	}
}

// An Ingress of another controller's class gets no errors or warnings.
func TestReviewsOfIngresses(t *testing.T) {
	class, _ := decodeRequest([]byte(`{"apiVersion": "networking.k8s.io/v1", "kind": "IngressClass", "metadata": {"name": "ours"}, "spec": {"controller": "getambassador.io/ingress-controller"}}`))
	reviewer := reviewerFor(&settings.Settings{AmbassadorID: "default", Namespace: "edge"})
	reviewer.Trial.Observe(snapshot.Empty().Derive([]*snapshot.Object{class}, nil, nil))
	for name, outcome := range map[string]string{
		`"ours"`: webhook.Refused, `"theirs"`: webhook.Passed, `null`: webhook.Passed,
	} {
		review := `{"kind": "AdmissionReview", "request": {"uid": "u", "operation": "CREATE", "object": {"apiVersion": "networking.k8s.io/v1", "kind": "Ingress", "metadata": {"name": "i", "namespace": "edge", "uid": "1"},
			"spec": {"ingressClassName": ` + name + `, "defaultBackend": {"resource": {"kind": "Bucket", "name": "b"}}}}}}`
		response, got, err := reviewer.Review(t.Context(), false, []byte(review))
		if err != nil || got != outcome {
			t.Errorf("class %s: %s, %v: %s", name, got, err, response)
		}
	}
}

func reviewerFor(s *settings.Settings) *Reviewer {
	return New(func() evaluate.Config { return evaluate.Config{Settings: s} })
}
