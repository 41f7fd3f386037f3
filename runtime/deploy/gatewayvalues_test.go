package deploy_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

const gatewayAPIValues = "chart/values-gateway-api.yaml"

// expectText checks that the text has each part, except for those that start with "!", which it must lack.
func expectText(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		part, forbidden := strings.CutPrefix(part, "!")
		if strings.Contains(text, part) == forbidden {
			t.Errorf("%q is present: %t, in\n%s", part, forbidden, text[max(0, len(text)-3000):])
		}
	}
}

func TestGatewayAPIValuesRenderWithoutACluster(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		values string
		want   []string
	}{
		"with other features": {"{ingressNginx: {enabled: true}, envoyGateway: {enabled: true, classes: [eg]}, canary: {enabled: true}}",
			[]string{"kind: GatewayClass", "ingress-nginx.wasm", "envoy-gateway.wasm", "!apiVersion: getambassador.io", "!type: LoadBalancer"}},
		"second installation": {"{env: {AMBASSADOR_ID: Team_A}, ingressClassResource: {enabled: false}}",
			[]string{"kind: GatewayClass\nmetadata:\n  name: chancery-team-a\n", "getambassador.io/ambassador-id: Team_A"}},
		"no Services for Gateways": {"{gatewayServices: false}", []string{"Set service.gatewaysOnly=false"}},
	} {
		t.Run(name, func(t *testing.T) {
			out, err := helm(t, "template", "chancery", "chart", "-f", gatewayAPIValues, "-f", productionValues, "-f", valuesFile(t, c.values))
			expectText(t, fmt.Sprint(out, err), c.want...)
		})
	}
}

func (c *guideCluster) loadBalancers() []corev1.Service {
	list, err := c.services.List(c.t.Context(), metav1.ListOptions{})
	c.check(err)
	return slices.DeleteFunc(list.Items, func(s corev1.Service) bool { return s.Spec.Type != corev1.ServiceTypeLoadBalancer })
}

// expectOnlyGatewayAPI checks the cluster at the end of the guides.
func (c *guideCluster) expectOnlyGatewayAPI() {
	if all := c.loadBalancers(); len(all) != 1 {
		c.t.Errorf("want one load balancer, got %s", asJSON(c.t, all))
	}
	crd := kubetest.Objects(c.t, []byte("{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition}"))[0]
	list, err := c.client.Of(crd).List(c.t.Context(), metav1.ListOptions{})
	c.check(err)
	for _, o := range list.Items {
		expectText(c.t, o.GetName(), "!getambassador.io")
	}
}

// helmWithGuideValues runs Helm with the values of the install guide and further ones. It leaves out the webhook, whose
// configuration the test has replaced.
func (c *guideCluster) helmWithGuideValues(values string, args ...string) string {
	out, err := helm(c.t, append(args, "chart", "-f", gatewayAPIValues, "-f", valuesFile(c.t, values), "--set", "admissionWebhook.create=false",
		"--namespace", "chancery", "--kubeconfig", kubetest.Kubeconfig(c.t, c.cluster.Config()))...)
	c.check(err)
	return out
}

const privateBalancerValues = `
module: {ip_allow: [{peer: 10.0.0.0/8}]}
service:
  loadBalancerClass: example.com/private
  loadBalancerSourceRanges: [10.0.0.0/8]
  externalTrafficPolicy: Local
  ports: [{name: http, port: 80, targetPort: 8080, nodePort: 30080}]
  annotations:
    service.beta.kubernetes.io/aws-load-balancer-scheme: internal
    service.beta.kubernetes.io/aws-load-balancer-type: external
    service.beta.kubernetes.io/load-balancer-source-ranges: 10.0.0.0/8
    dns.test/hostname: main.test
`

// testPrivateBalancer upgrades the installation of the guides, and adds a Gateway on the main Service's target port.
func (c *guideCluster) testPrivateBalancer() {
	notes := c.helmWithGuideValues(privateBalancerValues, "upgrade", "chancery")
	expectText(c.t, notes, "is off: module.ip_allow.\n", "module.enabled=true", "service.gatewaysOnly=false", "gatewayClassName: chancery", "!adopt")
	c.client.Apply(redirectingGateway("private", 8080, ""))
	var service corev1.Service
	testenv.Eventually(c.t, "the new Gateway has a load balancer", func() bool {
		for _, service = range c.loadBalancers() {
			if service.Labels["gateway.networking.k8s.io/gateway-name"] == "private" {
				return true
			}
		}
		return false
	})
	expectText(c.t, asJSON(c.t, service.Spec), `"loadBalancerClass":"example.com/private"`, `"loadBalancerSourceRanges":["10.0.0.0/8"]`, `"externalTrafficPolicy":"Local"`)
	expectText(c.t, asJSON(c.t, service.Annotations), `-scheme":"internal"`, `-type":"external"`, `-ranges":"10.0.0.0/8"`, "!main.test")
}

// testExistingGatewayClass previews a second release that names the class of the first.
func (c *guideCluster) testExistingGatewayClass() {
	out := c.helmWithGuideValues("{env: {AMBASSADOR_ID: second}, gatewayClassResource: {name: chancery}}", "install", "second", "--dry-run=server")
	expectText(c.t, out, "!kind: GatewayClass", "GatewayClass chancery belongs to another installation", "!Module resource is off")
}
