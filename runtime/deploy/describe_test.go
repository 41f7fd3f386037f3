package deploy_test

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/runtime/deploy"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// The gateway has the chart's role, and the team has only the chart's view of its namespace.
func TestTeamFindsEachCauseWithKubectlDescribe(t *testing.T) {
	t.Parallel()
	c := kubetest.Dedicated(t)
	client, port := kubetest.NewClient(t, c.Config()), porttest.Free(t, 1)[0]
	definitions, err := deploy.OwnDefinitions()
	if err != nil {
		t.Fatal(err)
	}
	client.Apply(string(definitions) + kubetest.GatewayAPI(t, "gatewayclasses", "gateways", "httproutes"))
	for _, o := range rendered(t, "edge", "default", "") {
		if strings.Contains(o.GetKind(), "Role") {
			if _, err := client.TryApply(o); err != nil {
				t.Fatal(err)
			}
		}
	}
	client.Apply(fmt.Sprintf(`{apiVersion: v1, kind: Namespace, metadata: {name: shop}}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: team, namespace: shop},
 roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: edge-chancery-tenant-view}, subjects: [{kind: User, name: anna}]}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: c}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: public, namespace: default},
 spec: {gatewayClassName: c, listeners: [{name: http, port: %d, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: names, namespace: default},
 spec: {rego: "package chancery.route.names\ndeny contains \"choose another name\" if input.origin.name in {\"denied\", \"lapsed\"}"}}
---
{apiVersion: chancery.dev/v1alpha1, kind: PolicyException, metadata: {name: old, namespace: default},
 spec: {policy: names, target: {kind: HTTPRoute, namespace: shop, name: lapsed}, owner: shop, reason: legacy, expires: "2000-01-01T00:00:00Z"}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: login, namespace: shop},
 spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: guarded}], basicAuth: {secretRef: {name: users}}}}
`, port))
	causes := []struct{ route, service, want string }{
		{"missing", "wbe", "Service shop/wbe"},
		{"denied", "web", "choose another name"},
		{"lapsed", "web", "waived this until it expired at 2000-01-01"},
		{"guarded", "web", "because of RoutePolicy/shop/login"},
		{"podless", "web", "Service shop/web has no ready endpoints"},
	}
	for _, x := range causes {
		client.Apply(fmt.Sprintf(`{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: %[1]s, namespace: shop},
 spec: {parentRefs: [{name: public, namespace: default}], hostnames: [%[1]s.test], rules: [{backendRefs: [{name: %s, port: 80}]}]}}`, x.route, x.service))
	}
	config := c.Config()
	config.Impersonate.UserName = "system:serviceaccount:default:edge-chancery"
	client.Allows(config.Impersonate.UserName, "shop", "patch", "", "events") // for renewals
	entrypoint(t, config, port, "--namespace", "default").ready()

	program := kubetest.Program(t, "kubectl", "kubectl-1.34.3-etcd-3.6.8")
	common := " --cache-dir " + t.TempDir() + " --kubeconfig " + kubetest.Kubeconfig(t, c.Config())
	await := func(args, want string) (out []byte) {
		t.Helper()
		kubetest.Eventually(t, 2*time.Minute, "kubectl "+args+" shows "+want, func(ctx context.Context) bool {
			var err error
			out, err = exec.CommandContext(ctx, program, strings.Fields(args+common)...).CombinedOutput()
			// describe wraps long messages.
			return err == nil && strings.Contains(strings.Join(strings.Fields(string(out)), " "), want)
		})
		return out
	}
	await("get policyexception old -n default", "Expired True")
	await("describe policyexception old -n default", "Warning ConfigurationWarning")
	awaitWarningEvent(t, client, "HTTPRoute", "podless", "NoEndpoints") // This polls at a lower cost than kubectl.
	for _, x := range causes {
		out := await("describe --as anna -n shop httproute "+x.route, x.want)
		if x.route == "podless" && strings.Contains(string(out), "False") {
			t.Errorf("a route without pods has a false condition:\n%s", out)
		}
	}
}
