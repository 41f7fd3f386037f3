package admission

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/server/webhook"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
)

func TestObjectsOfAnotherInstallation(t *testing.T) {
	policy := func(namespace, id, library string) string {
		return fmt.Sprintf(`{"apiVersion": "chancery.dev/v1alpha1", "kind": "Policy", "spec": {"library": %q},
			"metadata": {"name": "p", "namespace": %q, "annotations": {"getambassador.io/ambassador-id": %q}}}`, library, namespace, id)
	}
	create := func(object string) string { return `"operation": "CREATE", "object": ` + object }
	public, internal := settings.Settings{Namespace: "public"}, settings.Settings{Namespace: "internal", AmbassadorID: "internal"}
	ignoring := settings.Settings{Namespace: "public", IgnoreOtherInstallations: true}
	for _, x := range []struct {
		name             string
		settings         settings.Settings
		request          string
		outcome, message string
	}{
		{"in the other's namespace", public, create(policy("internal", "internal", "tls_floor")), webhook.Passed, ""},
		{"the default one's, misplaced", public, create(policy("internal", "", "tls_floor")), webhook.Refused, "CH-POLICY-031"},
		{"the default one's, or misplaced", internal, create(policy("public", "", "tls_floor")), webhook.Passed, "CH-RUN-060"},
		{"applied here too", public, create(policy("public", "internal", "tls_floor")), webhook.Allowed, "CH-RUN-061"},
		{"applied here too, invalid", public, create(policy("public", "internal", "missing")), webhook.Refused, "missing"},
		{"ignored, invalid", ignoring, create(policy("public", "internal", "missing")), webhook.Passed, ""},
		{"handed over, reviewed as a deletion", ignoring, `"operation": "UPDATE", "object": ` + policy("public", "internal", "missing") + `, "oldObject": ` + policy("public", "", "tls_floor"), webhook.Allowed, ""},
	} {
		a := reviewerFor(&x.settings)
		a.Trial.Observe(snapshot.Empty())
		response, outcome, err := a.Review(t.Context(), false, []byte(`{"kind": "AdmissionReview", "request": {`+x.request+`}}`))
		if text := string(response); err != nil || outcome != x.outcome || !strings.Contains(text, x.message) || x.message == "" && strings.Contains(text, "CH-") {
			t.Errorf("%s: got %s, %s, %v", x.name, outcome, response, err)
		}
	}
}
