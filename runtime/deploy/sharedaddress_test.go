package deploy_test

import (
	"fmt"
	"net/http"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// The Gateway comes first, because an older Gateway would take the Ingress's port without its annotation.
const sharedAddress = `
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: main, namespace: chancery, annotations: {chancery.dev/serves-ingresses: "true"}},
 spec: {gatewayClassName: chancery, listeners: [{name: http, port: 8080, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web, namespace: default},
 spec: {ingressClassName: chancery, rules: [{http: {paths: [
   {path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}},
   {path: /api, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: api, namespace: default},
 spec: {parentRefs: [{name: main, namespace: chancery}], rules: [{matches: [{path: {value: /api}}], backendRefs: [{name: api, port: 80}]}]}}
`

const sharedBackend = `
{apiVersion: v1, kind: Service, metadata: {name: %[1]s, namespace: default}, spec: {clusterIP: None, ports: [{port: 80}]}}
---
{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: %[1]s, namespace: default, labels: {kubernetes.io/service-name: %[1]s}},
 addressType: IPv4, ports: [{name: "", port: %[3]d}], endpoints: [{addresses: [%[2]q]}]}
`

func TestGatewayAndIngressShareTheMainAddress(t *testing.T) {
	t.Parallel()
	cluster := kubetest.Dedicated(t)
	client := kubetest.NewClient(t, cluster.Config())
	client.Apply(kubetest.GatewayAPI(t, "gatewayclasses", "gateways", "httproutes"))
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	check(helm(t, "install", "chancery", "chart", "--namespace", "chancery", "--create-namespace", "-f", gatewayAPIValues,
		"--set", "service.gatewaysOnly=false", "--kubeconfig", kubetest.Kubeconfig(t, cluster.Config())))
	unique := porttest.Free(t, 1)[0]
	address := fmt.Sprintf("127.89.%d.%d", unique/256, unique%256) // The ports of the default listeners are fixed.
	pod := startRelease(t, cluster, client, "chancery", "chancery", "--bind-address", address)
	pod.port = 8080
	pod.ready()
	services := coreclient.NewForConfigOrDie(cluster.Config()).Services("chancery")
	const balancer = `{"status": {"loadBalancer": {"ingress": [{"ip": "203.0.113.10"}]}}}`
	check(services.Patch(t.Context(), "chancery", types.MergePatchType, []byte(balancer), metav1.PatchOptions{}, "status"))

	for _, name := range []string{"web", "api"} {
		ip, port := backend(t, name)
		client.Apply(fmt.Sprintf(sharedBackend, name, ip, port))
	}
	client.Apply(sharedAddress)
	pod.awaitResponse("/api", http.StatusOK, "web")

	objects := kubetest.Objects(t, []byte(sharedAddress))
	gateway, ingress, route := objects[0], objects[1], objects[2]
	p := &provisioning{gateway: pod.gateway}
	awaitStatus := func(o *unstructured.Unstructured, want string) {
		t.Helper()
		p.await(want, func() string {
			stored, err := client.Of(o).Get(t.Context(), o.GetName(), metav1.GetOptions{})
			check(stored, err)
			return asJSON(t, stored.Object["status"])
		})
	}
	awaitStatus(ingress, `"ip":"203.0.113.10"`)
	awaitStatus(gateway, `"addresses":[{"type":"IPAddress","value":"203.0.113.10"}]`)
	awaitStatus(gateway, `"reason":"Programmed","status":"True","type":"Programmed"}],"listeners":[{"attachedRoutes":1`)
	awaitStatus(route, `"reason":"Shadowed"`)
	all, err := services.List(t.Context(), metav1.ListOptions{})
	check(all, err)
	expectText(t, asJSON(t, all), "!gateway-name", `!"port":8080`)

	const move = `[{"op": "remove", "path": "/spec/rules/0/http/paths/1"}]`
	check(client.Of(ingress).Patch(t.Context(), "web", types.JSONPatchType, []byte(move), metav1.PatchOptions{}))
	pod.awaitResponse("/api", http.StatusOK, "api")
	pod.awaitResponse("/", http.StatusOK, "web")

	// The API server stores the edit while it cannot call the webhook, so this is a dry run.
	const removal = `{"metadata": {"annotations": {"chancery.dev/serves-ingresses": null}}}`
	p.await("CH-RUN-022", func() string {
		_, err := client.Of(gateway).Patch(t.Context(), "main", types.MergePatchType, []byte(removal), metav1.PatchOptions{DryRun: []string{"All"}})
		return fmt.Sprint(err)
	})
	check(nil, client.Of(ingress).Delete(t.Context(), "web", metav1.DeleteOptions{DryRun: []string{"All"}}))
	check(nil, client.Of(gateway).Delete(t.Context(), "main", metav1.DeleteOptions{}))
	pod.awaitResponse("/api", http.StatusOK, "web")
}
