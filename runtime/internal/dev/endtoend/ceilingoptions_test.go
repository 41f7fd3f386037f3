package endtoend

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

func TestCeilingFollowsNamespaceLabelAndExpiry(t *testing.T) {
	t.Parallel()
	port, web := porttest.Free(t, 1)[0], newBackend(t, "web", nil)
	const policy = `{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: cap, namespace: app}, spec: {match: {namespaceSelector: {matchLabels: {tier: web}}},
  rego: "package chancery.merge.cap\nresolve := {\"fields\": {\"spec.timeout_ms\": \"parent-ceiling\"}}"}}
`
	g := start(t, map[string]string{"site.yaml": join(policy,
		object("Listener", "l", fmt.Sprintf("port: %d, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}", port)),
		object("Host", "a", "hostname: a.test, requestPolicy: {insecure: {action: Route}}"), policyOn("limits", "Host/a", "timeouts: {request: 30s}"),
		object("Mapping", "web", fmt.Sprintf(`hostname: a.test, prefix: /, service: "127.0.0.1:%d", timeout_ms: 90000`, web.port)),
	)}, "--namespace=app")
	awaitTimeout := func(millis string) {
		t.Helper()
		testenv.Eventually(t, "the timeout is "+millis, func() bool {
			a, err := sendRequest(t, http.MethodGet, fmt.Sprintf("http://127.0.0.1:%d/", port), "a.test", nil)
			return err == nil && a.echo.Header.Get("x-envoy-expected-rq-timeout-ms") == millis
		})
	}
	waiveFor := func(d time.Duration) {
		g.write("exception.yaml", fmt.Sprintf(`{apiVersion: chancery.dev/v1alpha1, kind: PolicyException, metadata: {name: e, namespace: app},
  spec: {policy: cap, target: {kind: Mapping, namespace: app, name: web}, owner: o, reason: r, expires: %q}}`, time.Now().Add(d).Format(time.RFC3339)))
	}
	awaitTimeout("90000")
	g.write("namespace.yaml", "{apiVersion: v1, kind: Namespace, metadata: {name: app, labels: {tier: web}}}")
	awaitTimeout("30000")
	waiveFor(time.Hour)
	awaitTimeout("90000")
	waiveFor(3 * time.Second)
	awaitTimeout("30000")
}
