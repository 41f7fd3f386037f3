package endtoend

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

func TestFilterPolicyClosesRoutesOfEveryAPI(t *testing.T) {
	t.Parallel()
	ports := porttest.Free(t, 2)
	gatewayObject := func(kind, spec string) string {
		return strings.Replace(object(kind, "g", spec), "getambassador.io/v3alpha1", "gateway.networking.k8s.io/v1", 1)
	}
	g := start(t, map[string]string{
		"routes.yaml": join(clearListener(ports[0]), service("web", newBackend(t, "web", nil)),
			object("Module", "ambassador", "config: {resolver: endpoint, cluster_request_timeout_ms: 60000}"),
			object("Mapping", "m", `hostname: "*.mapping.test", prefix: /, service: web`),
			"{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: i, namespace: app, annotations: {kubernetes.io/ingress.class: ambassador}},"+
				" spec: {rules: [{host: ingress.test, http: {paths: ["+toService("/", "Prefix", "web", "number: 80")+"]}}]}}\n",
			gatewayObject("GatewayClass", "controllerName: chancery.dev/gateway-controller"),
			gatewayObject("Gateway", fmt.Sprintf("gatewayClassName: g, listeners: [{name: http, port: %d, protocol: HTTP}]", ports[1])),
			gatewayObject("HTTPRoute", "parentRefs: [{name: g}], rules: [{backendRefs: [{name: web, port: 80}]}]")),
		"policy.yaml": `apiVersion: v1
kind: Service
metadata:
  name: annotated
  namespace: app
  annotations:
    getambassador.io/config: |
      apiVersion: getambassador.io/v2
      kind: FilterPolicy
      name: books
      rules:
      - {host: free.mapping.test}
      - {path: /books/free}
      - {host: "*.test", path: "/books/*", filters: [{name: jwt}]}
      - {path: "/*/admin", filters: [{name: jwt}]}
`})
	status := func(port int, host, path string) int {
		a, _ := sendRequest(t, http.MethodGet, fmt.Sprintf("http://127.0.0.1:%d%s", port, path), host, nil)
		return a.status
	}
	for host, port := range map[string]int{"a.mapping.test": ports[0], "ingress.test": ports[0], "gateway.test": ports[1], "Gateway.test:80": ports[1]} {
		testenv.Eventually(t, host+" is served", func() bool { return status(port, host, "/") == 200 })
		for path, want := range map[string]int{"/books/1": 503, "/books/free/../1": 503, "/v1/admin?x": 503, "/books/free?x": 200, "/bookshelf": 200} {
			if got := status(port, host, path); got != want {
				t.Errorf("%s%s: got %d, want %d", host, path, got, want)
			}
		}
	}
	for host, port := range map[string]int{"free.mapping.test": ports[0], "other.example": ports[1]} {
		if got := status(port, host, "/books/1"); got != 200 {
			t.Errorf("%s is not guarded, but got %d", host, got)
		}
	}
	g.remove("policy.yaml")
	testenv.Eventually(t, "the path opens", func() bool { return status(ports[1], "gateway.test", "/books/1") == 200 })
}
