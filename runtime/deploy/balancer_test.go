package deploy_test

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// clusterWarnings returns the output of check --cluster.
func (p *provisioning) clusterWarnings() string {
	return runCommand(p.t.(*testing.T), "", "check --cluster --namespace chancery --envoy none --kubeconfig "+p.adminKubeconfig+" --state-dir "+p.t.TempDir(), 0)
}

func TestServiceOfAGatewaySuitsItsLoadBalancer(t *testing.T) {
	t.Parallel()
	p := startProvisioning(t)
	const public = "networking.gke.io/l4-regional-external"
	const internal = "infrastructure: {annotations: {networking.gke.io/load-balancer-type: Internal}}"
	exists := func(s corev1.Service) bool { return s.Name != "" }
	p.patchService("chancery", `{"metadata": {"annotations": {"chancery.dev/gateway-service": "{\"loadBalancerClass\": \"`+public+`\"}"}}}`)
	p.client.Apply(redirectingGateway("old", 80, "") + redirectingGateway("new", 80, internal) +
		redirectingGateway("proxied", 80, "infrastructure: {annotations: {service.beta.kubernetes.io/aws-load-balancer-proxy-protocol: '*'}}"))
	old := p.awaitService("old", exists)
	testenv.Same(t, "the default policy", old.Spec.ExternalTrafficPolicy, "Local")
	testenv.Same(t, "the policy with the PROXY protocol", p.awaitService("proxied", exists).Spec.ExternalTrafficPolicy, "Cluster")
	testenv.Same(t, "the class of a new internal Gateway", p.awaitService("new", exists).Spec.LoadBalancerClass, nil)

	t.Log("A public Gateway that asks for an internal load balancer keeps its Service, with a warning.")
	p.client.Apply(redirectingGateway("old", 80, internal))
	kept := p.awaitService("old", func(s corev1.Service) bool { return s.Annotations["networking.gke.io/load-balancer-type"] != "" })
	testenv.Same(t, "the Service", kept.UID, old.UID)
	testenv.Same(t, "its class", *kept.Spec.LoadBalancerClass, public)
	expectText(t, p.clusterWarnings(), "CH-ATTACH-114", "Gateway/default/old", "!Gateway/default/new")
}

func TestCommandsShowAWebhookWithoutItsConfiguration(t *testing.T) {
	t.Parallel()
	p := startProvisioning(t)
	expectText(t, p.clusterWarnings(), "!CH-RUN-050")
	p.args = append(p.args, fmt.Sprint("--webhook-address=127.0.0.1:", porttest.Free(t, 1)[0]))
	p.restart()
	const message = "gets no reviews, because its ValidatingWebhookConfiguration chancery does not exist"
	p.await(message, p.clusterWarnings)
	runCommand(t, "", fmt.Sprint("status --health-port ", p.health), 0, message)
	expectText(t, p.metrics(), `chancery_diagnostics_by_code{code="CH-RUN-050"`)
}
