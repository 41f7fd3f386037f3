package admission

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/server/webhook"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
)

func TestPolicyThatRemovesRoutesAtAnExpiryIsAdmittedWithTheFirstDate(t *testing.T) {
	t.Parallel()
	const exception = `{apiVersion: chancery.dev/v1alpha1, kind: PolicyException, metadata: {name: %s, namespace: default},
 spec: {policy: p, target: {kind: Mapping, namespace: app, name: %[1]s}, owner: o, reason: r, expires: "%s-01-01T00:00:00Z"}}`
	const warning = "stop serving 2 objects as exceptions expire, starting with Mapping/app/b at 2998-01-01"
	for name, c := range map[string]struct {
		stage, options string
		warns          bool
	}{
		"an admission policy": {"admission", "", true},
		"a route policy":      {"route", "", true},
		"report":              {"admission", "onDeny: report,", false},
		"keepLastGood":        {"admission", "onDeny: keepLastGood,", false},
		"warn":                {"admission", "enforcement: warn,", false},
		"dryrun":              {"route", "enforcement: dryrun,", false},
		"only in the webhook": {"route", "points: [webhook],", false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			reviewer := reviewerFor(&settings.Settings{AmbassadorID: "default", Namespace: "default"})
			reviewer.Trial.Observe(snapshot.Empty().Derive([]*snapshot.Object{
				objecttest.Decode(t, objecttest.Manifest("Listener", "default/l",
					"port: 8080, protocol: HTTP, securityModel: INSECURE, hostBinding: {namespace: {from: ALL}}")),
				objecttest.Decode(t, objecttest.Manifest("Host", "default/h", "hostname: '*', requestPolicy: {insecure: {action: Route}}")),
				objecttest.Mapping(t, "a", "/a/", "web"), objecttest.Decode(t, fmt.Sprintf(exception, "a", "2999")),
				objecttest.Mapping(t, "b", "/b/", "web"), objecttest.Decode(t, fmt.Sprintf(exception, "b", "2998")),
			}, nil, nil))
			rules := "package chancery." + c.stage + ".p\ndeny contains \"no\" if true"
			policy := objecttest.Decode(t, objecttest.Manifest("Policy", "default/p",
				fmt.Sprintf("%s match: {kinds: [Mapping]}, rego: %q", c.options, rules)))
			request := fmt.Appendf(nil, `{"kind": "AdmissionReview", "request": {"operation": "CREATE", "object": %s}}`, policy.Raw)
			response, outcome, err := reviewer.Review(t.Context(), false, request)
			if err != nil || outcome != webhook.Allowed || strings.Contains(string(response), warning) != c.warns {
				t.Errorf("got %s, %v; want it admitted, and the warning: %t", response, err, c.warns)
			}
		})
	}
}
