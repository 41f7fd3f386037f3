package admission

import (
	"fmt"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/chancery-gateway/chancery/runtime/internal/server/webhook"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
)

func TestOnDenyReport(t *testing.T) {
	object := func(apiVersion, kind, metadata, spec string) *snapshot.Object {
		text, err := yaml.YAMLToJSON(fmt.Appendf(nil, "{apiVersion: %s, kind: %s, metadata: {namespace: default, name: %s}, spec: {%s}}", apiVersion, kind, metadata, spec))
		o, found := decodeRequest(text)
		if o == nil {
			t.Fatal(err, found)
		}
		return o
	}
	emissary := func(kind, name, spec string) *snapshot.Object {
		return object("getambassador.io/v3alpha1", kind, name, spec)
	}
	mapping := func(name string) *snapshot.Object {
		return emissary("Mapping", name, "hostname: bad.test, service: web, prefix: /"+name)
	}
	host := func(name string) *snapshot.Object {
		return emissary("Host", name, "requestPolicy: {insecure: {action: Route}}, hostname: "+name+".test")
	}
	listener := emissary("Listener", "l", "port: 8080, protocol: HTTP, securityModel: INSECURE, hostBinding: {namespace: {from: ALL}}")
	embedded := object("v1", "Service", `s, annotations: {getambassador.io/config: "{apiVersion: getambassador.io/v2, kind: Mapping, name: bad3, prefix: /e, service: s}"}`, "ports: [{port: 80}]")

	for stage, c := range map[string]struct {
		name       string
		violations []*snapshot.Object
	}{
		"admission": {"input.object.metadata.name", []*snapshot.Object{mapping("bad"), mapping("bad2"), embedded}},
		"route":     {"input.origin.name", []*snapshot.Object{mapping("bad"), mapping("bad2"), embedded}},
		"host":      {"input.origin.name", []*snapshot.Object{host("bad"), host("bad2")}},
	} {
		t.Run(stage, func(t *testing.T) {
			rules := fmt.Sprintf("package chancery.%s.p\ndeny contains \"no\" if startswith(%s, \"bad\")", stage, c.name)
			reviewer := reviewerFor(&settings.Settings{AmbassadorID: "default", Namespace: "default"})
			review := func(o *snapshot.Object) (response, outcome string) {
				text, outcome, err := reviewer.Review(t.Context(), false, fmt.Appendf(nil, `{"kind": "AdmissionReview", "request": {"operation": "CREATE", "object": %s}}`, o.Raw))
				if err != nil {
					t.Fatal(err)
				}
				return string(text), outcome
			}
			live := snapshot.Empty().Derive([]*snapshot.Object{listener, host("bad"), mapping("bad")}, nil, nil)
			policy := object("chancery.dev/v1alpha1", "Policy", "p", fmt.Sprintf("onDeny: report, match: {kinds: [%s]}, rego: %q", c.violations[0].Kind, rules))
			reviewer.Trial.Observe(live)
			if response, outcome := review(policy); outcome != webhook.Allowed || strings.Contains(response, "remove") {
				t.Errorf("the Policy: %s", response)
			}
			reviewer.Trial.Observe(live.Derive([]*snapshot.Object{policy}, nil, nil))
			for _, o := range c.violations {
				if response, outcome := review(o); outcome != webhook.Refused || !strings.Contains(response, "CH-POLICY-040") {
					t.Errorf("%s: %s", o.Ref, response)
				}
			}
			for _, o := range []*snapshot.Object{mapping("good"), host("good")} {
				if response, outcome := review(o); outcome != webhook.Allowed || strings.Contains(response, "CH-") {
					t.Errorf("%s: %s", o.Ref, response)
				}
			}
		})
	}

	// The gateway would serve the route, so the webhook must not store it to wait for its guard.
	reviewer := reviewerFor(&settings.Settings{AmbassadorID: "default", Namespace: "default"})
	reviewer.Trial.Observe(snapshot.Empty().Derive([]*snapshot.Object{listener, host("bad"), object("chancery.dev/v1alpha1", "Policy", "p", "library: require_auth, onDeny: report")}, nil, nil))
	response, outcome, err := reviewer.Review(t.Context(), false, fmt.Appendf(nil, `{"kind": "AdmissionReview", "request": {"operation": "CREATE", "object": %s}}`, mapping("open").Raw))
	if err != nil || outcome != webhook.Refused {
		t.Errorf("a route without a guard: %s, %v", response, err)
	}
}
