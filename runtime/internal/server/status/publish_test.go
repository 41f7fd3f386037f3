package status_test

import (
	"context"
	"fmt"
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"

	"github.com/chancery-gateway/chancery/runtime/internal/server/status"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
)

// A Service without a load balancer that publish-service names is published with its cluster IPs, unless it has external ones. A
// Service that waits for its load balancer publishes nothing until then.
func TestIngressesOfServicesWithoutLoadBalancer(t *testing.T) {
	c, client, ns := newFixture(t)
	tens := 1 + fixtureCount.Load()%24 // selects addresses that no earlier run has used, and that the API server allocates last
	client.Apply(fmt.Sprintf(`
{apiVersion: v1, kind: Service, metadata: {name: within, namespace: %[1]s}, spec: {type: ClusterIP, clusterIP: 10.96.0.%[2]d1, ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: node, namespace: %[1]s}, spec: {type: NodePort, clusterIP: 10.96.0.%[2]d2, ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: external, namespace: %[1]s}, spec: {type: NodePort, clusterIP: 10.96.0.%[2]d3, externalIPs: [192.0.2.3], ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: pending, namespace: %[1]s}, spec: {type: LoadBalancer, clusterIP: 10.96.0.%[2]d4, ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: headless, namespace: %[1]s}, spec: {clusterIP: None, ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: labelled, namespace: %[1]s, labels: {app.kubernetes.io/component: ambassador-service}}, spec: {clusterIP: 10.96.0.%[2]d5, ports: [{port: 80}]}}
`, ns, tens))
	for name, x := range map[string]struct{ publish, want string }{
		"within":   {ns + "/within", fmt.Sprintf("[map[ip:10.96.0.%d1]]", tens)},
		"node":     {"node", fmt.Sprintf("[map[ip:10.96.0.%d2]]", tens)},
		"external": {ns + "/external", "[map[ip:192.0.2.3]]"},
		"pending":  {ns + "/pending", "[]"},
		"headless": {ns + "/headless", "[]"},
		"labelled": {"", "[]"}, // not named explicitly; Emissary's manifests have the label
	} {
		t.Run(name, func(t *testing.T) {
			o := kubetest.Objects(t, fmt.Appendf(nil, `{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: %s, namespace: %s, annotations: {kubernetes.io/ingress.class: ambassador, getambassador.io/ambassador-id: p-%[1]s}}, spec: {defaultBackend: {service: {name: s, port: {number: 80}}}}}`, name, ns))[0]
			if _, err := client.TryApply(o); err != nil {
				t.Fatal(err)
			}
			proxy, config := proxied(t, c)
			r := startWith(t, c, ns, status.Options{Config: config, ID: "p-" + name, Namespace: ns, Identity: name, PublishService: x.publish})
			kubetest.Eventually(t, waitTimeout, "a leader", func(context.Context) bool { return r.Leading() })
			is := func() string {
				got, err := client.Of(o).Get(t.Context(), o.GetName(), metav1.GetOptions{})
				if err != nil {
					t.Fatal(err)
				}
				entries, _, _ := unstructured.NestedSlice(got.Object, "status", "loadBalancer", "ingress")
				return fmt.Sprint(entries)
			}
			if x.want == "[]" {
				markers := r.awaitRound(t, client, proxy, ns, "p-"+name)
				if got := is(); got != "[]" || r.Writes() != markers {
					t.Errorf("the Ingress has %s after %d writes", got, r.Writes())
				}
				return
			}
			kubetest.Eventually(t, waitTimeout, "the addresses "+x.want, func(context.Context) bool { return is() == x.want })
			if n := r.Writes(); n != 1 {
				t.Errorf("%d writes for one Ingress", n)
			}
		})
	}
}

func proxied(t *testing.T, c *kubetest.Cluster) (*kubetest.Proxy, *rest.Config) {
	proxy, config := kubetest.NewProxy(t, c), c.Config()
	config.Host = proxy.URL
	return proxy, config
}

// awaitRound waits until the writer has read its Service, and has then finished a round of writes. It creates Mappings as markers,
// and returns the number of writes that they take.
func (r *replica) awaitRound(t *testing.T, client *kubetest.Client, proxy *kubetest.Proxy, ns, id string) int64 {
	t.Helper()
	testenv.Eventually(t, "the writer watches Services", func() bool { return slices.Contains(proxy.Watches(), "services") })
	const markers = 2 // The second is written only after the round of the first has ended.
	for i := range int64(markers) {
		name := fmt.Sprintf("%s/marker-%s-%d", ns, id, i)
		text := objecttest.Manifest("Mapping", name, "ambassador_id: ["+id+"], hostname: marker.test, prefix: /, service: web")
		client.Apply(text)
		o := kubetest.Objects(t, []byte(text))[0]
		testenv.Eventually(t, name+" has a status", func() bool {
			got, err := client.Of(o).Get(t.Context(), o.GetName(), metav1.GetOptions{})
			return err == nil && got.Object["status"] != nil && r.Writes() > i
		})
	}
	return markers
}
