package deploy_test

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"strconv"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"

	"github.com/chancery-gateway/chancery/runtime/command"
	"github.com/chancery-gateway/chancery/runtime/deploy"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

const gatewayService = `
{apiVersion: v1, kind: Service, metadata: {name: %[2]s, namespace: %[1]s}, spec: {ports: [{name: http, port: 80, targetPort: %[4]d}]}}
---
{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: %[2]s, namespace: %[1]s, labels: {kubernetes.io/service-name: %[2]s}}, addressType: IPv4, ports: [{name: http, port: %[4]d}], endpoints: [{addresses: [%[3]s]}]}
---
`

const oneGateway = `
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: %[2]s, namespace: %[1]s}, spec: {gatewayClassName: %[1]s, listeners: [{name: http, port: %[3]d, protocol: HTTP}, {name: other, port: %[4]d, protocol: HTTP, hostname: other.example.com}]}}
---
`

const oneHTTPRoute = `
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: %[2]s, namespace: %[1]s}, spec: {parentRefs: [{name: %[3]s, sectionName: http}], rules: [{matches: [{path: {value: /%[2]s}}], backendRefs: [{name: %[4]s, port: 80}]}]}}
---
`

// The test follows Gateway API objects from the API server to a live route and back to their statuses, with the permissions of
// the install manifest. Each Gateway has its own address, and its status reports NACKs from the serving Envoy.
func TestGatewayAPI(t *testing.T) {
	deleteOldListeners(t)
	c := kubetest.Shared(t)
	client := kubetest.NewClient(t, c.Config())
	client.Apply(string(deploy.CRDs))
	client.Apply(kubetest.GatewayAPI(t))
	manifest, err := deploy.Install(command.Version)
	if err != nil {
		t.Fatal(err)
	}
	client.Apply(string(manifest))
	ns := strings.ToLower(t.Name())
	client.Apply(fmt.Sprintf(`
{apiVersion: v1, kind: Namespace, metadata: {name: %[1]s}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: %[1]s}, spec: {controllerName: chancery.dev/gateway-controller}}
`, ns))
	for _, name := range []string{"one", "two"} {
		address, port := backend(t, name)
		client.Apply(fmt.Sprintf(gatewayService, ns, name, address, port))
	}
	p := porttest.Free(t, 3)
	client.Apply(fmt.Sprintf(oneGateway, ns, "first", p[0], p[1]) + fmt.Sprintf(oneGateway, ns, "second", p[0], p[1]) +
		fmt.Sprintf(oneHTTPRoute, ns, "a", "first", "one") + fmt.Sprintf(oneHTTPRoute, ns, "b", "second", "two"))
	config := c.Config()
	config.Impersonate = rest.ImpersonationConfig{UserName: "system:serviceaccount:chancery:chancery"}
	g := entrypoint(t, config, p[0], "--namespace", "chancery", "--gateway-addresses", "127.88.0.0/16")
	g.ready()

	status := func(kind, name string) map[string]any {
		o := &unstructured.Unstructured{}
		o.SetAPIVersion("gateway.networking.k8s.io/v1")
		o.SetKind(kind)
		o.SetNamespace(ns)
		got, err := client.Of(o).Get(t.Context(), name, metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		s, _ := got.Object["status"].(map[string]any)
		return s
	}
	// awaitCondition waits until a condition of the status entry at path starts with want, such as "True Accepted 1".
	awaitCondition := func(kind, name, condition, want string, path ...string) {
		t.Helper()
		got := ""
		defer func() {
			if t.Failed() {
				t.Logf("%s of %s %s is %q in %v", condition, kind, name, got, status(kind, name))
			}
		}()
		kubetest.Eventually(t, waitTimeout, fmt.Sprintf("%s of %s %s %v is %s", condition, kind, name, path, want), func(context.Context) bool {
			entry := status(kind, name)
			if len(path) > 0 {
				list, _, _ := unstructured.NestedSlice(entry, path[0])
				i, err := strconv.Atoi(path[1])
				if err != nil || i >= len(list) {
					return false
				}
				entry, _ = list[i].(map[string]any)
			}
			list, _, _ := unstructured.NestedSlice(entry, "conditions")
			for _, each := range list {
				if m := each.(map[string]any); m["type"] == condition {
					got = fmt.Sprint(m["status"], " ", m["reason"], " ", m["observedGeneration"], " ", m["message"])
				}
			}
			return strings.HasPrefix(got, want)
		})
	}
	address := func(name string) string {
		list, _, _ := unstructured.NestedSlice(status("Gateway", name), "addresses")
		if len(list) != 1 {
			t.Fatalf("Gateway %s has the addresses %v", name, list)
		}
		return fmt.Sprint(list[0].(map[string]any)["value"])
	}
	awaitResponse := func(at string, port int, path, want string) {
		t.Helper()
		got := ""
		defer func() {
			if t.Failed() {
				t.Logf("the response is %q", got)
			}
		}()
		kubetest.Eventually(t, waitTimeout, fmt.Sprintf("%s:%d%s returns %s", at, port, path, want), func(context.Context) bool {
			r, err := http.Get(fmt.Sprintf("http://%s:%d%s", at, port, path))
			if err != nil {
				got = err.Error()
				return false
			}
			defer r.Body.Close()
			body, err := io.ReadAll(r.Body)
			got = fmt.Sprint(r.StatusCode, " ", string(body))
			return err == nil && strings.HasPrefix(got, want)
		})
	}
	awaitCondition("GatewayClass", ns, "Accepted", "True Accepted 1")
	for _, name := range []string{"first", "second"} {
		awaitCondition("Gateway", name, "Programmed", "True Programmed 1")
		awaitCondition("Gateway", name, "Programmed", "True Programmed 1", "listeners", "1")
	}
	first, second := address("first"), address("second")
	if first == second {
		t.Errorf("both Gateways are at %s", first)
	}
	awaitCondition("HTTPRoute", "a", "Accepted", "True Accepted 1", "parents", "0")
	awaitCondition("HTTPRoute", "b", "ResolvedRefs", "True ResolvedRefs 1", "parents", "0")
	awaitResponse(first, p[0], "/a", "200 one /a")
	awaitResponse(second, p[0], "/b", "200 two /b")
	awaitResponse(first, p[0], "/b", "404")

	t.Run("what Envoy refuses", func(t *testing.T) {
		taken, err := net.Listen("tcp", net.JoinHostPort(first, strconv.Itoa(p[2])))
		if err != nil {
			t.Fatal(err)
		}
		defer taken.Close()
		client.Apply(fmt.Sprintf(oneGateway, ns, "first", p[0], p[2]))
		awaitCondition("Gateway", "first", "Programmed", "False RefusedByEnvoy 2")
		awaitCondition("Gateway", "second", "Programmed", "True Programmed 1")
		awaitResponse(first, p[0], "/a", "200 one /a")
		client.Apply(fmt.Sprintf(oneGateway, ns, "first", p[0], p[1]))
		awaitCondition("Gateway", "first", "Programmed", "True Programmed 3")
	})
	t.Run("a backend with TLS", func(t *testing.T) {
		trusted, at, port := secureBackend(t, "backend.example.com")
		other, _, _ := secureBackend(t, "backend.example.com")
		applyCA := func(pem string) {
			text, err := json.Marshal(map[string]any{"apiVersion": "v1", "kind": "ConfigMap", "metadata": map[string]any{"name": "ca", "namespace": ns}, "data": map[string]any{"ca.crt": pem}})
			if err != nil {
				t.Fatal(err)
			}
			client.Apply(string(text))
		}
		applyCA(other)
		client.Apply(fmt.Sprintf(gatewayService, ns, "secure", at, port) + fmt.Sprintf(oneHTTPRoute, ns, "tls", "second", "secure") + fmt.Sprintf(`
{apiVersion: gateway.networking.k8s.io/v1, kind: BackendTLSPolicy, metadata: {name: p, namespace: %s}, spec: {targetRefs: [{group: "", kind: Service, name: secure}], validation: {hostname: backend.example.com, caCertificateRefs: [{group: "", kind: ConfigMap, name: ca}]}}}
`, ns))
		awaitCondition("BackendTLSPolicy", "p", "Accepted", "True Accepted 1", "ancestors", "0")
		awaitCondition("HTTPRoute", "tls", "Accepted", "True Accepted 1", "parents", "0")
		awaitResponse(second, p[0], "/tls", "503") // the CA is wrong, and Envoy does not fall back to clear text
		applyCA(trusted)
		awaitResponse(second, p[0], "/tls", "200 over TLS for backend.example.com")
	})
	t.Run("a route that goes", func(t *testing.T) {
		client.Delete(fmt.Sprintf(oneHTTPRoute, ns, "a", "first", "one"))
		awaitResponse(first, p[0], "/a", "404")
		kubetest.Eventually(t, waitTimeout, "nothing is attached", func(context.Context) bool {
			list, _, _ := unstructured.NestedSlice(status("Gateway", "first"), "listeners")
			return len(list) == 2 && fmt.Sprint(list[0].(map[string]any)["attachedRoutes"]) == "0"
		})
	})
	for _, word := range []string{"CH-KUBE", "forbidden", "cannot be written", "cannot write an Event"} {
		if log := g.log.String(); strings.Contains(log, word) {
			t.Errorf("the log contains %q", word)
		}
	}
}

// secureBackend serves TLS on podIP, with a self-signed certificate for the name.
func secureBackend(t testing.TB, name string) (caPEM, address string, port int) {
	t.Helper()
	cert, key := testenv.Certificate{Names: []string{name}}.Issue()
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	address = podAddress(t)
	l, err := tls.Listen("tcp", net.JoinHostPort(address, "0"), &tls.Config{Certificates: []tls.Certificate{pair}})
	if err != nil {
		t.Fatal(err)
	}
	s := &http.Server{ErrorLog: log.New(io.Discard, "", 0), Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "over TLS for %s", r.TLS.ServerName)
	})}
	go s.Serve(l)
	t.Cleanup(func() { s.Close() })
	return string(cert), address, l.Addr().(*net.TCPAddr).Port
}
