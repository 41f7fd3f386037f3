package deploy_test

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	ratelimitv3 "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/chancery-gateway/chancery/runtime/internal/dev/guidetest"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// upgradingGuide must run last. Its "helm upgrade" replaces the test's webhook configuration with one that needs a Service.
const upgradingGuide = "rate-limits"

// TestClusterGuides follows the guides that need a cluster, one after another in one installation. The API server, etcd, kubectl,
// Helm, Chancery and Envoy are real. No pods or other controllers run, so the test replaces:
//
//   - Chancery's pods with one process, and the shop's pod and the rate limit service with shopServers;
//   - the load balancer and DNS with curl's connect-to;
//   - cert-manager with CRDs that have no schema, and a self-signed certificate;
//   - the download of Gateway API's CRDs with the copy in its Go module.
func TestClusterGuides(t *testing.T) {
	t.Parallel()
	guides := guidetest.ReadAll(t, "../..")
	c := startGuideCluster(t, guides)
	c.shell.Follow(guidetest.Find(t, guides, guidetest.Install))
	for _, guide := range guides {
		if guide.NeedsCluster() && !slices.Contains([]string{productionGuide, teamGuide, sharedHostsGuide, upgradingGuide}, guide.Name) {
			c.shell.Follow(guide)
		}
	}
	for _, guide := range guides {
		if guide.NeedsCluster() && guide.Name == upgradingGuide {
			c.shell.Follow(guide)
		}
	}
	c.expectOnlyGatewayAPI()
	c.testDefaultsFromValues()
	c.testPrivateBalancer()
	c.testExistingGatewayClass()
}

// guideCluster reacts to a guide's commands as the missing parts of a cluster would.
type guideCluster struct {
	t        *testing.T
	cluster  *kubetest.Cluster
	client   *kubetest.Client
	services coreclient.ServiceInterface
	shell    *guidetest.Shell
	pod      *release
	// address is both Envoy's bind address and the load balancer's address.
	address          string
	shopPort         int
	rateLimitAddress string
}

func startGuideCluster(t *testing.T, guides []*guidetest.Guide) *guideCluster {
	c := &guideCluster{t: t, cluster: kubetest.Dedicated(t)}
	config := c.cluster.Config()
	c.client = kubetest.NewClient(t, config)
	c.services = coreclient.NewForConfigOrDie(config).Services("chancery")
	unique := porttest.Free(t, 1)[0]
	c.address = fmt.Sprintf("127.89.%d.%d", unique/256, unique%256) // Gateways' bind ports are fixed.
	c.shopPort, c.rateLimitAddress = startShopServers(t)
	c.client.Apply(fmt.Sprintf(schemalessCRD, "issuers", "Issuer", "cert-manager.io") + fmt.Sprintf(schemalessCRD, "certificates", "Certificate", "cert-manager.io"))

	self, err := os.Executable()
	c.check(err)
	programs := map[string]string{"chancery": self, "helm": kubetest.Helm(t)}
	for _, name := range []string{"kubectl", "etcdctl", "etcdutl"} {
		programs[name] = kubetest.Program(t, name, "kubectl-1.34.3-etcd-3.6.8")
	}
	c.shell = guidetest.NewShell(t, guides, programs)
	c.shell.After = c.react
	c.shell.Env = append(c.shell.Env, asProgram+"=1", "HOME="+t.TempDir(), "KUBECONFIG="+kubetest.Kubeconfig(t, config),
		"ETCDCTL_ENDPOINTS="+c.cluster.EtcdURL(), "ETCDCTL_DIAL_TIMEOUT=1m",
		"NAME=default", "MEMBERS=default=http://127.0.0.1:2380", "PEER_URL=http://127.0.0.1:2380") // A single member dials no peer.

	packageDir, err := os.Getwd()
	c.check(err)
	gatewayAPI, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}/config/crd/standard", "sigs.k8s.io/gateway-api").Output()
	c.check(err)
	c.shell.Replacer = strings.NewReplacer(
		"runtime/deploy", packageDir,
		"https://github.com/kubernetes-sigs/gateway-api/releases/download/v1.7.1/standard-install.yaml", strings.TrimSpace(string(gatewayAPI)),
		"203.0.113.10", c.address,
		`ratelimit.chancery:8081"`, fmt.Sprintf(`%s", timeout: 30s`, c.rateLimitAddress),
		" --wait ", " ", // No pod becomes ready.
		// The shell repeats "kubectl wait", so that react can run in between.
		"--timeout=5m", "--timeout=0")
	return c
}

func (c *guideCluster) react(command string) {
	switch {
	case strings.HasPrefix(command, "helm install"):
		c.pod = startRelease(c.t, c.cluster, c.client, "chancery", "chancery", "--bind-address", c.address)
		c.pod.ready()
	case strings.HasPrefix(command, "kubectl rollout restart"):
		c.pod.restart()
	case strings.HasPrefix(command, "etcdutl snapshot restore"):
		c.check(c.cluster.RestoreEtcd(filepath.Join(c.shell.Dir, "restored")))
	case command == "kubectl apply -f shop.yaml":
		c.addShopPod()
		c.client.Apply(fmt.Sprintf(shopEndpoints, c.shopPort, podIP))
	case command == "kubectl apply -f certificate.yaml":
		c.issueCertificates()
	default:
		c.updateLoadBalancer()
	}
}

// addShopPod creates the Pod that a tenant's endpoint must belong to.
func (c *guideCluster) addShopPod() {
	c.client.Apply(`{apiVersion: v1, kind: ServiceAccount, metadata: {name: default, namespace: shop}}`)
	c.client.Apply(`{apiVersion: v1, kind: Pod, metadata: {name: web, namespace: shop}, spec: {containers: [{name: web, image: web}]}}`)
	status := fmt.Appendf(nil, `{"status": {"phase": "Running", "podIP": %[1]q, "podIPs": [{"ip": %[1]q}]}}`, podIP)
	pods := coreclient.NewForConfigOrDie(c.cluster.Config()).Pods("shop")
	_, err := pods.Patch(c.t.Context(), "web", types.MergePatchType, status, metav1.PatchOptions{}, "status")
	c.check(err)
}

// updateLoadBalancer gives the Gateway's Service an address, and sends curl's requests to the Service's target ports.
func (c *guideCluster) updateLoadBalancer() {
	list, err := c.services.List(c.t.Context(), metav1.ListOptions{LabelSelector: "gateway.networking.k8s.io/gateway-name=public"})
	c.check(err)
	var settings []string
	for _, service := range list.Items {
		for _, port := range service.Spec.Ports {
			settings = append(settings, fmt.Sprintf(`connect-to = ":%d:%s:%d"`, port.Port, c.address, port.TargetPort.IntValue()))
		}
		if len(service.Status.LoadBalancer.Ingress) == 0 {
			status := fmt.Appendf(nil, `{"status": {"loadBalancer": {"ingress": [{"ip": %q}]}}}`, c.address)
			_, err := c.services.Patch(c.t.Context(), service.Name, types.MergePatchType, status, metav1.PatchOptions{}, "status")
			c.check(err)
		}
	}
	// curl uses the first match. This one prevents a DNS query for a port that the Service does not have yet.
	c.shell.ConfigureCurl(append(settings, `connect-to = "::`+c.address+`:"`)...)
}

// issueCertificates writes the Secret of each Certificate, and makes curl trust it.
func (c *guideCluster) issueCertificates() {
	certificates := c.client.Resource(schema.GroupVersionResource{Group: "cert-manager.io", Version: "v1", Resource: "certificates"})
	list, err := certificates.List(c.t.Context(), metav1.ListOptions{})
	c.check(err)
	var trusted []byte
	for _, o := range list.Items {
		names, _, _ := unstructured.NestedStringSlice(o.Object, "spec", "dnsNames")
		secret, _, _ := unstructured.NestedString(o.Object, "spec", "secretName")
		cert, key := testenv.Certificate{Names: names}.Issue()
		trusted = append(trusted, cert...)
		c.client.Apply(fmt.Sprintf(issuedSecret, secret, o.GetNamespace(), cert, key))
		ready := []byte(`{"status": {"conditions": [{"type": "Ready", "status": "True"}]}}`)
		_, err := certificates.Namespace(o.GetNamespace()).Patch(c.t.Context(), o.GetName(), types.MergePatchType, ready, metav1.PatchOptions{})
		c.check(err)
	}
	c.shell.Env = append(c.shell.Env, "CURL_CA_BUNDLE="+write(c.t, trusted))
}

func (c *guideCluster) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

const schemalessCRD = `---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: %[1]s.%[3]s}
spec:
  group: %[3]s
  names: {plural: %[1]s, kind: %[2]s}
  scope: Namespaced
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
`

const issuedSecret = `
apiVersion: v1
kind: Secret
metadata: {name: %s, namespace: %s}
type: kubernetes.io/tls
stringData: {tls.crt: %q, tls.key: %q}
`

const shopEndpoints = `
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: web, namespace: shop, labels: {kubernetes.io/service-name: web}}
addressType: IPv4
ports: [{port: %d}]
endpoints: [{addresses: [%s]}]
`

// shopServers is the shop's backend and a rate limit service that allows each customer two requests. Only requests that reach the
// backend count, so the shell's attempts while a route starts do not use up the limit.
type shopServers struct {
	ratelimitv3.UnimplementedRateLimitServiceServer
	mu     sync.Mutex
	served map[string]int
}

func startShopServers(t *testing.T) (backendPort int, rateLimitAddress string) {
	serve := func(run func(net.Listener) error) *net.TCPAddr {
		listener, err := net.Listen("tcp", podAddress(t)+":0")
		if err != nil {
			t.Fatal(err)
		}
		go func() { _ = run(listener) }() // It ends when the test stops the server.
		return listener.Addr().(*net.TCPAddr)
	}
	shop := &shopServers{served: map[string]int{}}
	web, limiter := &http.Server{Handler: shop}, grpc.NewServer()
	ratelimitv3.RegisterRateLimitServiceServer(limiter, shop)
	t.Cleanup(func() {
		_ = web.Close()
		limiter.Stop()
	})
	return serve(web.Serve).Port, serve(limiter.Serve).String()
}

func (s *shopServers) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.served[r.Header.Get("x-customer")]++
	_, _ = fmt.Fprintln(w, "Hello from the shop")
}

func (s *shopServers) ShouldRateLimit(_ context.Context, r *ratelimitv3.RateLimitRequest) (*ratelimitv3.RateLimitResponse, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, descriptor := range r.Descriptors {
		entries := descriptor.Entries
		isConfigured := r.Domain == "gateway" && len(entries) == 1 && entries[0].Key == "customer"
		if isConfigured && s.served[entries[0].Value] >= 2 {
			return &ratelimitv3.RateLimitResponse{OverallCode: ratelimitv3.RateLimitResponse_OVER_LIMIT}, nil
		}
	}
	return &ratelimitv3.RateLimitResponse{OverallCode: ratelimitv3.RateLimitResponse_OK}, nil
}
