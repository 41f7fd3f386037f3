package deploy_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/chancery-gateway/chancery/runtime/internal/dev/guidetest"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// TestHostMovesToHTTPRoutesUnderTraffic deploys each commit of the guide, whose commands show that review passes it.
func TestHostMovesToHTTPRoutesUnderTraffic(t *testing.T) {
	t.Parallel()
	cluster := kubetest.Dedicated(t)
	client := kubetest.NewClient(t, cluster.Config())
	client.Apply(kubetest.GatewayAPI(t, "gatewayclasses", "gateways", "httproutes", "listenersets"))
	client.Apply(fmt.Sprintf(schemalessCRD, "certificates", "Certificate", "cert-manager.io"))
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	self, err := os.Executable()
	check(self, err)
	guides := guidetest.ReadAll(t, "../..")
	shell := guidetest.NewShell(t, guides, map[string]string{"chancery": self})
	shell.Env = append(shell.Env, asProgram+"=1")
	shell.Replacer = strings.NewReplacer("9000", strconv.Itoa(porttest.Free(t, 1)[0]))
	modules := filepath.Join(shell.Dir, "modules")
	check(nil, os.CopyFS(modules, fstest.MapFS{"ingress-nginx.wasm": {Data: wasmtest.Example(t, "../../ingressnginx", "1.0.0")}}))

	check(helm(t, "install", "chancery", "chart", "--namespace", "chancery", "--create-namespace", "-f", gatewayAPIValues,
		"--set", "service.gatewaysOnly=false", "--kubeconfig", kubetest.Kubeconfig(t, cluster.Config())))
	address := freeBindAddress(t)
	pod := startRelease(t, cluster, client, "chancery", "chancery", "--bind-address", address, "--modules", modules, "--adopt-ingress-classes=nginx")
	pod.ready()
	ip, port := backend(t, "web")
	client.Apply("{apiVersion: v1, kind: Namespace, metadata: {name: shop}}")
	client.Apply(strings.ReplaceAll(fmt.Sprintf(sharedBackend, "web", ip, port), "default", "shop"))
	roots := x509.NewCertPool()
	for namespace, name := range map[string]string{"shop": "shop", "chancery": "platform"} { // in place of cert-manager
		cert, key := testenv.Certificate{Names: []string{name + ".localhost"}}.Issue()
		roots.AppendCertsFromPEM(cert)
		client.Apply(fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: %s-tls, namespace: %s}, type: kubernetes.io/tls, stringData: {tls.crt: %q, tls.key: %q}}",
			name, namespace, cert, key))
	}

	var deployed []*unstructured.Unstructured
	var stop func() []string
	commits := 0
	shell.AfterStep = func(command, _ string) {
		if !strings.Contains(command, "git commit") && !strings.Contains(command, "git revert") {
			return
		}
		commits++
		deployed = deployFiles(t, client, filepath.Join(shell.Dir, "manifests"), deployed)
		// Envoy has the commit once it serves a later route.
		client.Apply(fmt.Sprintf(commitMarker, commits))
		pod.port = 8080
		pod.awaitResponse(fmt.Sprint("/commit-", commits), http.StatusOK, "web")
		if stop == nil {
			stop = verifiedTraffic(t, address, roots, map[string]int{"/": http.StatusOK, "/admin": http.StatusForbidden})
		}
	}
	shell.Follow(guidetest.Find(t, guides, "ingress-to-httproute"))
	testenv.Equal(t, "wrong responses", stop(), nil)
	testenv.Equal(t, "commits", commits, 7)
	testenv.Equal(t, "has an Ingress", slices.ContainsFunc(deployed, func(o *unstructured.Unstructured) bool { return o.GetKind() == "Ingress" }), false)
}

const commitMarker = `{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: marker, namespace: shop},
 spec: {parentRefs: [{name: main, namespace: chancery, port: 80}], rules: [{matches: [{path: {value: /commit-%d}}], backendRefs: [{name: web, port: 80}]}]}}`

// deployFiles applies the routing objects of a directory, and deletes those that only the previous call had.
func deployFiles(t *testing.T, client *kubetest.Client, dir string, previous []*unstructured.Unstructured) (all []*unstructured.Unstructured) {
	files, _ := filepath.Glob(filepath.Join(dir, "*.yaml")) // The pattern is valid.
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if name := filepath.Base(file); name != "service.yaml" && name != "class.yaml" {
			all = append(all, kubetest.Objects(t, text)...)
			client.Apply(string(text))
		}
	}
	for _, old := range previous {
		isSame := func(o *unstructured.Unstructured) bool {
			return o.GetKind() == old.GetKind() && o.GetName() == old.GetName()
		}
		if !slices.ContainsFunc(all, isSame) {
			client.Delete(asJSON(t, old.Object))
		}
	}
	return all
}

// verifiedTraffic requests the paths of shop.localhost over new HTTPS connections. stop returns the wrong responses.
func verifiedTraffic(t *testing.T, address string, roots *x509.CertPool, statuses map[string]int) (stop func() []string) {
	dial := func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, address+":8443")
	}
	client := http.Client{Transport: &http.Transport{DialContext: dial, TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}}
	round := func() (wrong []string) {
		for path, want := range statuses {
			response, err := client.Get("https://shop.localhost" + path)
			if err != nil {
				wrong = append(wrong, err.Error())
				continue
			}
			response.Body.Close()
			if response.StatusCode != want {
				wrong = append(wrong, path+": "+response.Status)
			}
		}
		return wrong
	}
	testenv.Eventually(t, "the host is served over HTTPS", func() bool { return round() == nil })
	running, cancel := context.WithCancel(t.Context())
	result := make(chan []string, 1)
	go func() {
		var wrong []string
		for running.Err() == nil {
			wrong = append(wrong, round()...)
			testenv.PaceTraffic()
		}
		result <- append(wrong, round()...)
	}()
	return func() []string {
		cancel()
		return <-result
	}
}

const annotatedGateway = `{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway,
 metadata: {name: public, namespace: chancery, annotations: {chancery.dev/serves-ingresses: "true"}},
 spec: {gatewayClassName: chancery, listeners: [{name: http, port: %d, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]}}`

func TestGatewayKeepsItsAddressUntilItsServiceIsDeleted(t *testing.T) {
	t.Parallel()
	u := installPreviousRelease(t, "--set", "service.gatewaysOnly=false")
	u.execute("helm upgrade chancery "+mustAbs(t, "chart")+" --namespace chancery --reset-then-reuse-values", 0)
	pod := u.startPod()
	u.findPort(pod.gateway)
	pod.port = u.port
	pod.awaitResponse("/cart", http.StatusOK, "web")
	wrong := pod.traffic("/cart")
	u.client.Apply(fmt.Sprintf(annotatedGateway, 80))
	u.client.Apply(fmt.Sprintf(upgradedRoute, "later"))
	pod.awaitResponse("/later", http.StatusOK, "web")
	testenv.Equal(t, "wrong responses", wrong(), 0)

	t.Log("A cloud's finalizer does not delay the move.")
	p := provisioning{gateway: pod.gateway, services: coreclient.NewForConfigOrDie(u.cluster.Config()).Services("chancery")}
	name := p.awaitService("public", func(s corev1.Service) bool { return s.Name != "" }).Name
	setFinalizers := func(list string) {
		_, err := p.services.Patch(t.Context(), name, types.MergePatchType, []byte(`{"metadata": {"finalizers": `+list+`}}`), metav1.PatchOptions{})
		u.check(err)
	}
	setFinalizers(`["example.com/cleanup"]`)
	u.check(p.services.Delete(t.Context(), name, metav1.DeleteOptions{}))
	pod.port = 8080
	pod.awaitResponse("/cart", http.StatusOK, "web")
	setFinalizers("null")
	u.client.Apply(fmt.Sprintf(upgradedRoute, "last"))
	pod.awaitResponse("/last", http.StatusOK, "web")
	p.awaitService("public", func(s corev1.Service) bool { return s.Name == "" })
}

func mustAbs(t *testing.T, path string) string {
	absolute, err := filepath.Abs(path)
	if err != nil {
		t.Fatal(err)
	}
	return absolute
}
