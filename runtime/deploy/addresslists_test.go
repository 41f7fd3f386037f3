package deploy_test

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/chancery-gateway/chancery/runtime/deploy"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

const (
	// listsPolicy takes the name, the namespace and the lists.
	listsPolicy = "{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: %s, namespace: %s}, " +
		"spec: {library: address_lists, match: {kinds: [RoutePolicy]}, parameters: {lists: {%s}}}}"
	// listsGuard takes the name of its Mapping, the namespace, the names of lists and further fields.
	listsGuard = "{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: %s, namespace: %s, annotations: {chancery.dev/allow-lists: %s}}, " +
		"spec: {targetRefs: [{group: getambassador.io, kind: Mapping, name: %[1]s}], %[4]s}}"
)

func TestRangeThatLeavesAListLeavesEveryRoute(t *testing.T) {
	c, client, ns, port := newFixture(t)
	definitions, err := deploy.OwnDefinitions()
	if err != nil {
		t.Fatal(err)
	}
	client.Apply(string(definitions))
	lists := func(ranges string) string { return fmt.Sprintf(listsPolicy, "lists", ns, "office: ["+ranges+"]") }
	fields := map[string]string{"partner": "ipAllow: [203.0.113.0/24]", "staff": ""}
	policy := func(name string) string { return fmt.Sprintf(listsGuard, name, ns, "office", fields[name]) }
	address, backendPort := backend(t, "quote")
	client.Apply(fmt.Sprintf(gatewayService, ns, "quote", address, backendPort))
	client.Apply(fmt.Sprintf(oneMapping, ns, "partner") + "---" + fmt.Sprintf(oneMapping, ns, "staff"))
	const wide, narrow = "192.0.2.0/24, 127.0.0.0/8", "192.0.2.0/24"
	client.Apply(lists(wide))
	g, author := guarded(t, c, client, ns, port)
	awaitWarning := func(document, text string) {
		t.Helper()
		testenv.Eventually(t, "the webhook warns: "+text, func() bool {
			warnings, err := author.try(kubetest.Objects(t, []byte(document))[0])
			return err == nil && strings.Contains(warnings, text)
		})
	}
	awaitWarning(strings.Replace(policy("staff"), "office", "ofice", 1), "unknown or empty")
	for name := range fields {
		author.Apply(policy(name))
	}
	author.Apply(lists(narrow))
	for name := range fields {
		g.awaitResponse("/"+name+"/", 403, "")
		stored, err := client.Of(kubetest.Objects(t, []byte(policy(name)))[0]).Get(t.Context(), name, metav1.GetOptions{})
		if err != nil || strings.Contains(fmt.Sprint(stored), "127.0.0.0") || len(stored.GetAnnotations()) != 1 {
			t.Errorf("stored %v: %v", stored, err)
		}
	}
	awaitWarning(lists(wide), "weakened")
	author.Apply(lists(wide))
	for name := range fields {
		g.awaitResponse("/"+name+"/", 200, "")
	}
}

// The test's client is in the list "near", and an outsider for "office".
func TestLossOfTheListsPolicyAdmitsNoOutsider(t *testing.T) {
	testenv.Slow(t)
	c, client, ns, port := newFixture(t)
	definitions, err := deploy.OwnDefinitions()
	if err != nil {
		t.Fatal(err)
	}
	client.Apply(string(definitions))
	address, backendPort := backend(t, "quote")
	client.Apply(fmt.Sprintf(gatewayService, ns, "quote", address, backendPort))
	for _, name := range []string{"office", "near"} {
		client.Apply(fmt.Sprintf(listsGuard, name, ns, name, "") + "\n---\n" + fmt.Sprintf(oneMapping, ns, name))
	}
	const ranges = "office: [192.0.2.0/24], near: [127.0.0.0/8]"
	first, renamed := fmt.Sprintf(listsPolicy, "lists", ns, ranges), fmt.Sprintf(listsPolicy, "renamed", ns, ranges)
	client.Apply(first)
	start := func() *gateway {
		g := entrypoint(t, c.Config(), port, "--namespace", ns, "--single-namespace", "--shutdown-grace", "0s")
		g.ready()
		return g
	}
	g := start()
	g.awaitResponse("/near/", 200, "")

	// underTraffic runs a step, and further requests after it.
	underTraffic := func(name string, step func()) {
		t.Helper()
		admitted := g.trafficWithStatus("/office/", 403, 503)
		step()
		testenv.AwaitMore(t, 20, "requests", g.requests.Load)
		if n := admitted(); n > 0 {
			t.Errorf("%s: %d requests of an outsider were not rejected", name, n)
		}
	}
	replacePod := func() {
		g.stop()
		g = start()
	}
	underTraffic("deleted", func() {
		client.Delete(first)
		g.awaitResponse("/near/", 403, "")
		awaitWarningEvent(t, client, "RoutePolicy", "office", "every client gets 403")
	})
	replacePod()
	underTraffic("renamed, in a new pod", func() {
		g.awaitResponse("/office/", 403, "")
		client.Apply(renamed)
		g.awaitResponse("/near/", 200, "")
	})
	broken := strings.Replace(renamed, "address_lists", "adress_lists", 1)
	underTraffic("broken", func() {
		client.Apply(broken)
		testenv.Eventually(t, "the Policy's status has the error", func() bool {
			stored, err := client.Of(kubetest.Objects(t, []byte(broken))[0]).Get(t.Context(), "renamed", metav1.GetOptions{})
			return err == nil && strings.Contains(fmt.Sprint(stored.Object["status"]), "adress_lists")
		})
	})
	replacePod()
	underTraffic("broken and repaired, in a new pod", func() {
		testenv.AwaitMore(t, 20, "requests", g.requests.Load)
		client.Apply(renamed)
		g.awaitResponse("/near/", 200, "")
	})
}
