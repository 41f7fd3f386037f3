package deploy_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"

	"github.com/chancery-gateway/chancery/runtime/command"
	"github.com/chancery-gateway/chancery/runtime/deploy"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// TestTenantEndpointsMustBeOwnPods moves one address between the Pods of two namespaces, while a tenant's EndpointSlice lists it.
func TestTenantEndpointsMustBeOwnPods(t *testing.T) {
	t.Parallel()
	c := kubetest.Dedicated(t)
	client := kubetest.NewClient(t, c.Config())
	own, err := deploy.OwnDefinitions()
	if err != nil {
		t.Fatal(err)
	}
	client.Apply(string(deploy.CRDs))
	client.Apply(string(own))
	const address, backendPort = "192.0.2.7", 8080 // the test sends no request
	port := porttest.Free(t, 1)[0]
	client.Apply(fmt.Sprintf(`
{apiVersion: v1, kind: Namespace, metadata: {name: shop}}
---
{apiVersion: v1, kind: Namespace, metadata: {name: bank}}
---
{apiVersion: v1, kind: ServiceAccount, metadata: {name: default, namespace: shop}}
---
{apiVersion: v1, kind: ServiceAccount, metadata: {name: default, namespace: bank}}
---
apiVersion: getambassador.io/v3alpha1
kind: Listener
metadata: {name: l, namespace: default}
spec: {port: %d, protocol: HTTP, securityModel: INSECURE, hostBinding: {namespace: {from: ALL}}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {selector: {app: web}, ports: [{port: 80}]}}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: web, namespace: shop, labels: {kubernetes.io/service-name: web, endpointslice.kubernetes.io/managed-by: endpointslice-controller.k8s.io}}
addressType: IPv4
ports: [{port: %d}]
endpoints: [{addresses: [%q], targetRef: {kind: Pod, namespace: shop, name: web}}]
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: web, namespace: shop}, spec: {hostname: shop.test, prefix: /, service: web}}
---
{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: shop}, spec: {owner: a, namespaces: [shop], hosts: [shop.test]}}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRoleBinding, metadata: {name: gateway},
 roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: gateway}, subjects: [{kind: User, name: gateway}]}
`, port, backendPort, address))
	grant := func(coreResources string) {
		client.Apply(`{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: gateway}, rules: [
			{apiGroups: [""], resources: [` + coreResources + `], verbs: ["*"]},
			{apiGroups: [getambassador.io, chancery.dev, discovery.k8s.io, networking.k8s.io, coordination.k8s.io, apiextensions.k8s.io, events.k8s.io], resources: ["*"], verbs: ["*"]}]}`)
	}
	setPod := func(namespace, name, phase string, hostNetwork bool) {
		manifest := fmt.Sprintf("{apiVersion: v1, kind: Pod, metadata: {name: %s, namespace: %s}, spec: {hostNetwork: %t, containers: [{name: c, image: i}]}}", name, namespace, hostNetwork)
		client.Apply(manifest)
		pod := kubetest.Objects(t, []byte(manifest))[0]
		status := map[string]any{"phase": phase, "podIP": address, "podIPs": []any{map[string]any{"ip": address}}}
		if err := unstructured.SetNestedMap(pod.Object, status, "status"); err != nil {
			t.Fatal(err)
		}
		if err := client.PatchStatus(pod); err != nil {
			t.Fatal(err)
		}
	}
	setPod("bank", "web", "Running", false)
	setPod("shop", "on-node", "Running", true)

	const core = "services, namespaces, secrets, configmaps, events"
	grant(core)
	client.Allows("gateway", "", "list", "", "services")
	config := rest.CopyConfig(c.Config())
	config.Impersonate.UserName = "gateway"
	g := entrypoint(t, config, port)
	logs := func(text string) {
		t.Helper()
		kubetest.Eventually(t, waitTimeout, "the log has "+text, func(context.Context) bool { return strings.Contains(g.log.String(), text) })
	}
	envoyHasEndpoint := func(want bool) {
		t.Helper()
		kubetest.Eventually(t, waitTimeout, fmt.Sprint("Envoy has the endpoint: ", want), func(context.Context) bool {
			response, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/clusters", g.admin))
			if err != nil {
				return false
			}
			defer response.Body.Close()
			text, _ := io.ReadAll(response.Body)
			hosts := regexp.MustCompile(`(?m)^cluster_web_shop\S*?::([0-9.]+:[0-9]+)::cx_total`).FindAllSubmatch(text, -1)
			if !want {
				return bytes.Contains(text, []byte("cluster_web_shop")) && len(hosts) == 0
			}
			return len(hosts) == 1 && string(hosts[0][1]) == fmt.Sprint(address, ":", backendPort)
		})
	}
	logs("not ready: cannot list Pods")
	if g.metric("chancery_compiles_total") != 0 {
		t.Error("the tenant's routes are compiled without the list of Pods")
	}

	grant(core + ", pods")
	g.ready()
	logs("CH-TENANT-010")
	envoyHasEndpoint(false)
	if out := checkCluster(t, config); !strings.Contains(out, "CH-TENANT-010") {
		t.Errorf("check --cluster does not report the endpoint:\n%s", out)
	}

	setPod("bank", "web", "Failed", false)
	setPod("shop", "web", "Running", false)
	envoyHasEndpoint(true)
	g.restart()
	envoyHasEndpoint(true)
	if out := checkCluster(t, config); strings.Contains(out, "CH-TENANT") {
		t.Errorf("check --cluster reports the tenant's own Pod:\n%s", out)
	}

	setPod("shop", "web", "Succeeded", false)
	envoyHasEndpoint(false)
}

func checkCluster(t *testing.T, config *rest.Config) string {
	var out strings.Builder
	command.Main([]string{"chancery", "check", "--envoy", "none", "--cluster", "--kubeconfig", kubetest.Kubeconfig(t, config)}, nil, &out, &out)
	return out.String()
}
