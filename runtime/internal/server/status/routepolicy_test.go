package status

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestIngressReportsItsMissingPolicy(t *testing.T) {
	o, _ := api.Decode([]byte(`{"apiVersion":"networking.k8s.io/v1","kind":"Ingress",
		"metadata":{"name":"a","namespace":"app","annotations":{"kubernetes.io/ingress.class":"ambassador"}},"spec":{}}`), snapshot.Source{}, nil)
	missing := o.About(snapshot.Error, &snapshot.Code{ID: "CH-ATTACH-011"}, "", "RoutePolicy/app/p does not exist", "")
	observed := Observation{Snapshot: snapshot.Empty().Derive([]*snapshot.Object{o}, nil, nil), Findings: []snapshot.Diagnostic{missing}}
	if got := ingressOutcomes(selectAll(observed), "default", noAddresses, func(snapshot.Ref) bool { return false })[o.Ref].Fault; !strings.Contains(got, missing.Message) {
		t.Errorf("the fault is %q", got)
	}
}

// Installations that removed each other's entries would rewrite the status forever.
func TestOwnAncestorBelongsToOneInstallation(t *testing.T) {
	for _, c := range []struct {
		id, section string
		others      bool
	}{{"default", "", false}, {"default", "blue", true}, {"blue", "", true}, {"blue", "blue", false}} {
		ref := map[string]any{"group": "chancery.dev", "kind": "RoutePolicy", "name": "p", "sectionName": c.section}
		if got := (composer{id: c.id}).isForeignEntry(gatewayapi.Controllers[0], ref); got != c.others {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}

func TestPolicyOfOneInstallationIsNotUnusedInAnother(t *testing.T) {
	mapping, _ := api.Decode([]byte(`{"apiVersion":"getambassador.io/v3alpha1","kind":"Mapping",
		"metadata":{"name":"m","namespace":"app"},"spec":{"prefix":"/","service":"web"}}`), snapshot.Source{}, nil)
	s := snapshot.Empty().Derive([]*snapshot.Object{mapping}, nil, nil)
	self := func(section string) ir.ParentRef {
		return ir.ParentRef{Group: "chancery.dev", Kind: "RoutePolicy", Namespace: "app", Name: "p", SectionName: section}
	}
	steps := map[string]struct {
		id, reason string
		ancestor   ir.ParentRef
		exclusive  bool
	}{
		"attached":      {"default", "Accepted", ir.ParentRef{Group: mapping.Group, Kind: "Mapping", Namespace: "app", Name: "m"}, false},
		"unused":        {"default", "TargetNotFound", self(""), false},
		"blueUnused":    {"blue", "TargetNotFound", self("blue"), false},
		"blueInvalid":   {"blue", "Invalid", self("blue"), false},
		"blueExclusive": {"blue", "TargetNotFound", self("blue"), true},
	}
	for order, want := range map[string]string{
		"attached blueUnused": "Accepted", "blueUnused attached": "Accepted", "unused blueUnused attached": "Accepted",
		"unused blueUnused": "TargetNotFound TargetNotFound", "attached blueUnused unused": "TargetNotFound",
		"attached blueInvalid": "Accepted Invalid", "attached blueExclusive": "Accepted TargetNotFound",
	} {
		stored := &unstructured.Unstructured{Object: map[string]any{"kind": "RoutePolicy"}}
		for _, name := range strings.Fields(order) {
			step := steps[name]
			status := &ir.Status{Parents: []ir.ParentStatus{{Parent: step.ancestor, Controller: gatewayapi.Controllers[0],
				Conditions: []ir.Condition{{Type: accepted, True: step.reason == accepted, Reason: step.reason}}}}}
			outcome := Outcome{Status: status, ownership: ownership{exclusive: step.exclusive}}
			patch, _, _ := composeGateway(stored, composer{want: outcome, snapshot: s, id: step.id, namespace: "app"})
			stored.Object["status"] = normalize(patch["status"])
		}
		var reasons []string
		for _, entry := range stored.Object["status"].(map[string]any)["ancestors"].([]any) {
			reasons = append(reasons, parseConditions(entry.(map[string]any))[0].Reason)
		}
		if got := strings.Join(reasons, " "); got != want {
			t.Errorf("%s: got %q, want %q", order, got, want)
		}
	}
}
