package deploy_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// statusOfEachAPI has an object named web of each kind of status. Its arguments are the namespace and a port.
const statusOfEachAPI = `
{apiVersion: getambassador.io/v3alpha1, kind: Module, metadata: {name: ambassador, namespace: %[1]s}, spec: {config: {resolver: endpoint}}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: %[1]s}, spec: {ports: [{port: 80}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: %[1]s}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: web, namespace: %[1]s},
 spec: {gatewayClassName: %[1]s, listeners: [{name: http, port: %[2]d, protocol: HTTP}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: web, namespace: %[1]s},
 spec: {parentRefs: [{name: web}], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: web, namespace: %[1]s}, spec: {hostname: "*", prefix: /web/, service: "127.0.0.1:1"}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web, namespace: %[1]s, annotations: {kubernetes.io/ingress.class: ambassador}},
 spec: {rules: [{http: {paths: [{path: /ingress, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: web, namespace: %[1]s},
 spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], timeouts: {request: 5s}}}
`

func TestLeaderRepairsStatusesAndThenIdles(t *testing.T) {
	c, client, ns, port := newFixture(t)
	client.Apply(ownCRDs(t))
	client.Apply(kubetest.GatewayAPI(t, "gatewayclasses", "gateways", "httproutes"))
	manifests := fmt.Sprintf(statusOfEachAPI, ns, porttest.Free(t, 1)[0])
	client.Apply(manifests)
	defer client.Delete(manifests)
	objects := map[string]*unstructured.Unstructured{}
	for _, o := range kubetest.Objects(t, []byte(manifests)) {
		objects[o.GetKind()] = o
	}
	statusOf := func(kind string) string {
		o, err := client.Of(objects[kind]).Get(t.Context(), "web", metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		return asJSON(t, o.Object["status"])
	}
	overwrite := func(kind, status string) {
		o := objects[kind]
		o.Object["status"] = kubetest.Objects(t, []byte("{apiVersion: v1, kind: Any, status: "+status+"}"))[0].Object["status"]
		if err := client.PatchStatus(o); err != nil {
			t.Fatal(err)
		}
	}

	var renewals, writes, reads, lists atomic.Int64
	proxy, config := kubetest.NewProxy(t, c), c.Config()
	config.Host = proxy.URL
	proxy.Inject(func(resource string, r *http.Request) int {
		switch {
		case strings.HasSuffix(r.URL.Path, "-leader"):
			renewals.Add(1)
		case resource == "leases.coordination.k8s.io", r.URL.Query().Has("watch"):
		case r.Method != http.MethodGet:
			writes.Add(1)
		case strings.HasSuffix(r.URL.Path, "/web"):
			reads.Add(1)
		case resource == "ingresses.networking.k8s.io":
			lists.Add(1)
		}
		return 0
	})
	g := entrypoint(t, config, port, "--namespace", ns, "--single-namespace", "--publish-addresses", "192.0.2.1", "--validator=false")
	g.ready()

	const theirs = `[{type: example.com/Other, status: "True", reason: Fine, message: "", lastTransitionTime: "2026-01-01T00:00:00Z"}]`
	changes := map[string]struct{ overwritten, ours string }{
		"Ingress":     {"{loadBalancer: {ingress: null}}", "192.0.2.1"},
		"Mapping":     {"{state: Inactive, conditions: " + theirs + "}", "Running"},
		"Gateway":     {"{addresses: null, conditions: " + theirs + "}", "192.0.2.1"},
		"HTTPRoute":   {"{parents: [{controllerName: example.com/other, parentRef: {name: other}, conditions: " + theirs + "}]}", "Accepted"},
		"RoutePolicy": {"{ancestors: []}", "Accepted"},
	}
	awaitOurs := func() {
		for kind, change := range changes {
			testenv.Eventually(t, "the "+kind+" has Chancery's status", func() bool { return strings.Contains(statusOf(kind), change.ours) })
		}
	}
	// A new leader lists the objects again, and an overloaded machine can cost the process its Lease.
	listsForRepairs := func() int { return int(lists.Load()) - strings.Count(g.log.String(), "now the status writer") }
	awaitOurs()
	listed := listsForRepairs()
	for kind, change := range changes {
		overwrite(kind, change.overwritten)
	}
	awaitOurs()
	for kind, change := range changes {
		if got := statusOf(kind); strings.Contains(change.overwritten, theirs) && !strings.Contains(got, "example.com/Other") {
			t.Errorf("the %s has lost the other controller's entry: %s", kind, got)
		}
	}

	warns := func() bool { return strings.Contains(g.log.String(), "another writer keeps changing the status") }
	if warns() {
		t.Error("a single change causes a warning")
	}
	testenv.Eventually(t, "a persistent writer causes a warning", func() bool {
		if warns() {
			return true
		}
		overwrite("Ingress", changes["Ingress"].overwritten)
		return false
	})
	awaitOurs()
	(&replicaPair{t: t, client: client, ns: ns}).awaitText("v1", "Event", "", "StatusOverwritten", true)
	if more := listsForRepairs() - listed; more > 0 {
		t.Errorf("the repairs took %d lists", more)
	}

	// Renewals of the Lease are the leader's own clock. It looks for changed statuses twice as often.
	wrote, read, renewed := writes.Load(), reads.Load(), renewals.Load()
	testenv.Eventually(t, "the leader renews its Lease", func() bool { return renewals.Load() >= renewed+3 })
	if writes.Load() != wrote || reads.Load() != read {
		t.Errorf("an idle cluster gets %d writes and %d reads", writes.Load()-wrote, reads.Load()-read)
	}
}
