package deploy_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	"github.com/chancery-gateway/chancery/runtime/internal/cluster/secretdata"
	"github.com/chancery-gateway/chancery/runtime/internal/dev/guidetest"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

const productionGuide = "production"

// TestProductionGuide is like TestClusterGuides. It has its own cluster, because strict tenancy would stop the other guides' routes.
func TestProductionGuide(t *testing.T) {
	t.Parallel()
	guides := guidetest.ReadAll(t, "../..")
	c := &splitCluster{guideCluster: startGuideCluster(t, guides), fleet: fmt.Sprint("127.0.0.1:", porttest.Free(t, 1)[0])}
	c.client.Apply(fmt.Sprintf(schemalessCRD, "servicemonitors", "ServiceMonitor", "monitoring.coreos.com"))
	c.client.Apply(fmt.Sprintf(schemalessCRD, "prometheusrules", "PrometheusRule", "monitoring.coreos.com"))
	c.shell.Follow(guidetest.Find(t, guides, guidetest.Install))
	c.removeWebhooks()
	c.shell.After = c.react
	c.shell.Follow(guidetest.Find(t, guides, productionGuide))
	c.followTeamGuide(guides)

	t.Log("The dashboard and the alerts work in split mode.")
	c.addMonitoredSite()
	m := c.startMonitor()
	m.expectDataInEveryPanel()
	m.expectOutagesToAlert()

	t.Log("Without its pool, the Gateway keeps its Service and is not programmed.")
	before := c.internalService()
	expectText(t, asJSON(t, before.Spec), `"loadBalancerSourceRanges":["10.0.0.0/8"]`)
	upgrade := []string{"upgrade", "chancery", "-f", filepath.Join(c.shell.Dir, "production.yaml")}
	c.helmWithGuideValues("mode: split", upgrade...)
	c.awaitInternalGateway(`"reason":"NoResources","status":"False"`)
	if after := c.internalService(); after.ResourceVersion != before.ResourceVersion {
		t.Errorf("the Service has changed from %v to %v", before, after)
	}
	awaitWarningEvent(t, c.client, "Gateway", "internal", "no Envoy of pool internal")

	t.Log("The dashboard works in single mode.")
	c.proxies[0].stop()
	c.pod.stop()
	c.helmWithGuideValues("mode: single", upgrade...)
	c.proxies, c.pod = nil, startRelease(t, c.cluster, c.client, "chancery", "chancery", "--bind-address", c.address)
	c.pod.ready()
	c.startMonitor().expectDataInEveryPanel()
}

func TestProductionGuideHasTheChartsProductionValues(t *testing.T) {
	t.Parallel()
	guide := guidetest.Find(t, guidetest.ReadAll(t, "../.."), productionGuide)
	values := valuesFile(t, guide.File(t, "production.yaml"))
	alone, err := helm(t, "template", "chancery", "chart", "-f", values)
	if err != nil {
		t.Fatal(err)
	}
	both, err := helm(t, "template", "chancery", "chart", "-f", values, "-f", productionValues)
	if err != nil {
		t.Fatal(err)
	}
	if alone != both {
		t.Errorf("the guide's production.yaml lacks a value of %s", productionValues)
	}
}

// splitCluster runs the pods of split mode as processes.
type splitCluster struct {
	*guideCluster
	// fleet is the address at which proxies reach the control plane.
	fleet   string
	proxies []*gateway
}

func (c *splitCluster) react(command string) {
	switch {
	case strings.Contains(command, "pools.yaml"):
		c.replaceControlPlane()
	case strings.HasPrefix(command, "helm upgrade"):
		c.replaceControlPlane()
		c.removeWebhooks()
		c.startProxy()
	case command == "kubectl apply -f internal.yaml":
		status := []byte(`{"status": {"loadBalancer": {"ingress": [{"ip": "192.0.2.1"}]}}}`)
		_, err := c.services.Patch(c.t.Context(), c.internalService().Name, types.MergePatchType, status, metav1.PatchOptions{}, "status")
		c.check(err)
		c.awaitInternalGateway("waiting for an Envoy of pool internal")
		c.startProxy("--pool=internal")
	}
}

// removeWebhooks deletes the configurations that startRelease has changed, because Helm cannot upgrade them.
func (c *guideCluster) removeWebhooks() {
	for _, kind := range []string{"Validating", "Mutating"} {
		c.client.Delete("{apiVersion: admissionregistration.k8s.io/v1, kind: " + kind + "WebhookConfiguration, metadata: {name: chancery}}")
	}
}

func (c *splitCluster) replaceControlPlane() {
	c.pod.stop()
	c.pod = startRelease(c.t, c.cluster, c.client, "chancery", "chancery-control-plane", "--bind-address", c.address,
		"--control-plane-only", "--fleet-address", c.fleet, "--fleet-service", "chancery/chancery-control-plane")
	c.pod.ready()
}

func (c *splitCluster) startProxy(flags ...string) {
	t := c.t
	secret := secretdata.Secret{Client: dynamic.NewForConfigOrDie(c.cluster.Config()), Namespace: "chancery", Name: "chancery-control-plane-client"}
	var files map[string][]byte
	testenv.Eventually(t, "the proxies' certificate is issued", func() bool {
		files, _ = secret.Read(t.Context())
		return len(files) > 0
	})
	proxy := newGateway(t, c.cluster.Config(), 0, append(flags, c.fleet,
		"--fleet-certificate", write(t, files["proxy.crt"]), "--fleet-key", write(t, files["proxy.key"]), "--fleet-ca", write(t, files["ca.crt"]))...)
	proxy.args[0] = "proxy"
	proxy.start()
	proxy.ready()
	c.proxies = append(c.proxies, proxy)
}

func (c *splitCluster) internalService() corev1.Service {
	p := provisioning{gateway: c.pod.gateway, services: c.services}
	return p.awaitService("internal", func(s corev1.Service) bool { return s.Name != "" })
}

func (c *splitCluster) awaitInternalGateway(text string) {
	gateways := c.client.Of(kubetest.Objects(c.t, []byte("{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {namespace: chancery}}"))[0])
	testenv.Eventually(c.t, "the Gateway has "+text, func() bool {
		o, err := gateways.Get(c.t.Context(), "internal", metav1.GetOptions{})
		return err == nil && strings.Contains(asJSON(c.t, o), text)
	})
}
