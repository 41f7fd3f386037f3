package admission

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/server/webhook"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
)

// A Gateway API object is rejected for its own errors, but not for errors that creating another object can fix. Objects of
// other controllers get no errors or warnings.
func TestReviewsOfGatewayAPI(t *testing.T) {
	const version = `"apiVersion": "gateway.networking.k8s.io/v1", "kind": `
	var there []*snapshot.Object
	for _, text := range []string{
		`{` + version + `"GatewayClass", "metadata": {"name": "ours"}, "spec": {"controllerName": "chancery.dev/gateway-controller"}}`,
		`{` + version + `"GatewayClass", "metadata": {"name": "theirs"}, "spec": {"controllerName": "example.com/other"}}`,
		`{` + version + `"Gateway", "metadata": {"name": "g", "namespace": "edge"}, "spec": {"gatewayClassName": "ours", "listeners": [{"name": "http", "port": 80, "protocol": "HTTP"}]}}`,
		`{` + version + `"Gateway", "metadata": {"name": "other", "namespace": "edge"}, "spec": {"gatewayClassName": "theirs", "listeners": [{"name": "http", "port": 80, "protocol": "HTTP"}]}}`,
	} {
		o, found := decodeRequest([]byte(text))
		if o == nil {
			t.Fatal(found)
		}
		there = append(there, o)
	}
	reviewer := reviewerFor(&settings.Settings{AmbassadorID: "default", Namespace: "edge"})
	reviewer.Trial.Observe(snapshot.Empty().Derive(there, nil, nil))
	route := func(parent, rule string) string {
		return version + `"HTTPRoute", "metadata": {"name": "r", "namespace": "edge", "uid": "1"}, "spec": {"parentRefs": [{"name": "` + parent + `"}], "rules": [` + rule + `]}`
	}
	for name, test := range map[string]struct{ object, outcome string }{
		"route without its Service":  {route("g", `{"backendRefs": [{"name": "later", "port": 80}]}`), webhook.Allowed},
		"route without its Gateway":  {route("later", `{}`), webhook.Allowed},
		"route without a grant":      {route("g", `{"backendRefs": [{"name": "s", "namespace": "x", "port": 80}]}`), webhook.Allowed},
		"route with a bad regex":     {route("g", `{"matches": [{"path": {"type": "RegularExpression", "value": "/("}}]}`), webhook.Refused},
		"route with a bad filter":    {route("g", `{"filters": [{"type": "ExtensionRef", "extensionRef": {"group": "", "kind": "X", "name": "x"}}]}`), webhook.Refused},
		"another controller's route": {route("other", `{"matches": [{"path": {"type": "RegularExpression", "value": "/("}}]}`), webhook.Allowed},
		"listener without its Secret": {version + `"Gateway", "metadata": {"name": "n", "namespace": "edge", "uid": "1"}, "spec": {"gatewayClassName": "ours", "listeners": [{"name": "x", "port": 81, "protocol": "HTTPS",
			"tls": {"certificateRefs": [{"name": "later"}]}}]}`, webhook.Allowed},
		"rules that are no list": {version + `"HTTPRoute", "metadata": {"name": "r", "namespace": "edge", "uid": "1"}, "spec": {"parentRefs": [{"name": "g"}], "rules": 7}`, webhook.Refused},
	} {
		review := `{"kind": "AdmissionReview", "request": {"uid": "u", "operation": "CREATE", "object": {` + test.object + `}}}`
		if !json.Valid([]byte(review)) {
			t.Fatalf("%s: %s", name, review)
		}
		response, got, err := reviewer.Review(t.Context(), false, []byte(review))
		if err != nil || got != test.outcome {
			t.Errorf("%s: %s, %v: %s", name, got, err, response)
		}
	}
}

func TestUnsupportedGatewayIsStoredButCannotReplaceAValidOne(t *testing.T) {
	class, _ := decodeRequest([]byte(`{"apiVersion": "gateway.networking.k8s.io/v1", "kind": "GatewayClass", "metadata": {"name": "ours"}, "spec": {"controllerName": "chancery.dev/gateway-controller"}}`))
	reviewer := reviewerFor(&settings.Settings{AmbassadorID: "default", Namespace: "edge"})
	reviewer.Trial.Observe(snapshot.Empty().Derive([]*snapshot.Object{class}, nil, nil))
	for _, rest := range []string{
		`"protocol": "X"}]`,
		`"protocol": "HTTP", "allowedRoutes": {"kinds": [{"kind": "TCPRoute"}]}}]`,
		`"protocol": "HTTP"}], "addresses": [{"type": "example.com/pool", "value": "a"}]`,
		`"protocol": "HTTP"}], "infrastructure": {"parametersRef": {"group": "example.com", "kind": "X", "name": "x"}}`,
	} {
		for operation, want := range map[string]string{"CREATE": webhook.Allowed, "UPDATE": webhook.Refused} {
			review := `{"kind": "AdmissionReview", "request": {"uid": "u", "operation": "` + operation + `", "object": {"apiVersion": "gateway.networking.k8s.io/v1", "kind": "Gateway",
				"metadata": {"name": "g", "namespace": "edge", "uid": "1"}, "spec": {"gatewayClassName": "ours", "listeners": [{"name": "x", "port": 80, ` + rest + `}}}}`
			if response, got, err := reviewer.Review(t.Context(), false, []byte(review)); got != want || !strings.Contains(string(response), "CH-GATEWAY-") {
				t.Errorf("%s with %s: got %s (%v), want %s and a diagnostic: %s", operation, rest, got, err, want, response)
			}
		}
	}
}
