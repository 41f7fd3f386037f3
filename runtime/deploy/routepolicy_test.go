package deploy_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/runtime/deploy"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

func TestRoutePolicyInACluster(t *testing.T) {
	c, client, ns, port := newFixture(t)
	definitions, err := deploy.OwnDefinitions()
	if err != nil {
		t.Fatal(err)
	}
	client.Apply(string(definitions))
	client.Apply(kubetest.GatewayAPI(t))
	ports := porttest.Free(t, 3)
	address, backendPort := backend(t, "quote")
	client.Apply(fmt.Sprintf("{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: %s}, spec: {controllerName: chancery.dev/gateway-controller}}\n---", ns) +
		fmt.Sprintf(gatewayService, ns, "quote", address, backendPort) + fmt.Sprintf(oneGateway, ns, "edge", ports[0], ports[1]) +
		fmt.Sprintf(oneHTTPRoute, ns, "admin", "edge", "quote") + fmt.Sprintf(oneMapping, ns, "admin") + "---" + fmt.Sprintf(oneMapping, ns, "open"))
	g := entrypoint(t, c.Config(), port, "--namespace", ns, "--single-namespace", "--webhook-address", fmt.Sprint("127.0.0.1:", ports[2]))
	g.ready()

	policy := func(name, target, fields string) string {
		return fmt.Sprintf("{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: %s, namespace: %s}, spec: {targetRefs: ["+
			"{group: getambassador.io, kind: Mapping, name: %[3]s}, {group: gateway.networking.k8s.io, kind: HTTPRoute, name: %[3]s}], %s}}", name, ns, target, fields)
	}
	// apply waits until the current generation has exactly these ancestors, each with the condition.
	apply := func(document, ancestors, condition, message string) {
		t.Helper()
		client.Apply(document)
		o := kubetest.Objects(t, []byte(document))[0]
		testenv.Eventually(t, fmt.Sprintf("%s are %s (%s) in %s", ancestors, condition, message, document), func() bool {
			var stored struct {
				Status gw.PolicyStatus `json:"status"`
			}
			got, err := client.Of(o).Get(t.Context(), o.GetName(), metav1.GetOptions{})
			if err != nil || runtime.DefaultUnstructuredConverter.FromUnstructured(got.Object, &stored) != nil {
				return false
			}
			var names []string
			for _, a := range stored.Status.Ancestors {
				c := a.Conditions[0]
				if fmt.Sprintf("%s=%s %s", c.Type, c.Status, c.Reason) != condition || c.ObservedGeneration != got.GetGeneration() || !strings.Contains(c.Message, message) {
					return false
				}
				names = append(names, fmt.Sprintf("%s/%s", *a.AncestorRef.Kind, a.AncestorRef.Name))
			}
			slices.Sort(names)
			return strings.Join(names, " ") == ancestors
		})
	}
	const both, accepted, invalid = "Gateway/edge Mapping/admin", "Accepted=True Accepted", "Accepted=False Invalid"
	apply(policy("a", "admin", "ipAlow: [192.0.2.0/24]"), both, invalid, "spec.ipAlow")
	g.awaitResponse("/admin/", 503, "")
	apply(policy("a", "admin", "ipAllow: [192.0.2.0/24], timeouts: {request: 1m}"), both, accepted, "")
	g.awaitResponse("/admin/", 403, "")
	apply(policy("b", "admin", "timeouts: {request: 2m}"), both, "Accepted=False Conflicted", "RoutePolicy/"+ns+"/a")
	apply(policy("b", "none", "timeouts: {request: 2m}"), "HTTPRoute/none Mapping/none", "Accepted=False TargetNotFound", "")
	apply(policy("a", "admin", "jtw: {}"), both, invalid, "spec.jtw")
	g.awaitResponse("/admin/", 503, "")

	withKeys := policy("a", "admin", "apiKey: {secretRef: {name: keys}, from: [{query: key}]}")
	apply(withKeys, both, invalid, "spec.apiKey.secretRef")
	g.awaitResponse("/open/", 200, "")
	// reports waits until the route's status contains the text, and the route has a Warning Event with the reason.
	reports := func(document, text, reason string) {
		t.Helper()
		o := kubetest.Objects(t, []byte(document))[0]
		selector := fmt.Sprintf("type=Warning,reason=%s,involvedObject.kind=%s,involvedObject.name=%s", reason, o.GetKind(), o.GetName())
		testenv.Eventually(t, selector+" and "+text, func() bool {
			got, err := client.Of(o).Get(t.Context(), o.GetName(), metav1.GetOptions{})
			events, eventsErr := client.Resource(schema.GroupVersionResource{Version: "v1", Resource: "events"}).Namespace(ns).List(t.Context(), metav1.ListOptions{FieldSelector: selector})
			return err == nil && eventsErr == nil && strings.Contains(fmt.Sprint(got.Object["status"]), text) && len(events.Items) > 0
		})
	}
	closedRoutes := []string{fmt.Sprintf(oneMapping, ns, "admin"), fmt.Sprintf(oneHTTPRoute, ns, "admin", "edge", "quote")}
	lost := fmt.Sprintf(`{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: lost, namespace: %s, annotations: {kubernetes.io/ingress.class: ambassador}},
		spec: {rules: [{host: lost.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: absent, port: {number: 80}}}}]}}]}}`, ns)
	client.Apply(lost)
	for _, route := range closedRoutes {
		reports(route, "reason:Closed status:False type:Ready", "Closed")
	}
	reports(lost, "", "BackendNotFound")
	client.Delete(lost)
	for _, key := range []string{"first-key", "second-key"} {
		client.Apply(fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: keys, namespace: %s}, stringData: {api-keys: 'ci:%s'}}", ns, key))
		g.awaitResponse("/admin/?key="+key, 200, "")
	}
	g.awaitResponse("/admin/?key=first-key", 401, "")
	apply(withKeys, both, accepted, "")
	reports(closedRoutes[0], "reason:Ready status:True type:Ready", "Closed")

	author := guard(t, c, client, ns, ports[2])
	for fields, want := range map[string]string{"ipAlow: []": "spec.ipAlow", "ipAllow: [office]": "spec.ipAllow[0]", "ipAllow: [192.0.2.1]": "", "basicAuth: {secretRef: {name: later}}": ""} {
		if _, err := author.try(kubetest.Objects(t, []byte(policy("c", "open", fields)))[0]); (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: the webhook returned %v, want %q", fields, err, want)
		}
	}
}
