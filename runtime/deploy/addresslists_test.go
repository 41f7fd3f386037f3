package deploy_test

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/chancery-gateway/chancery/runtime/deploy"
	"github.com/chancery-gateway/chancery/snapshot/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestRangeThatLeavesAListLeavesEveryRoute(t *testing.T) {
	c, client, ns, port := newFixture(t)
	definitions, err := deploy.OwnDefinitions()
	if err != nil {
		t.Fatal(err)
	}
	client.Apply(string(definitions))
	lists := func(ranges string) string {
		return fmt.Sprintf("{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: lists, namespace: %s}, "+
			"spec: {library: address_lists, match: {kinds: [RoutePolicy]}, parameters: {lists: {office: [%s]}}}}", ns, ranges)
	}
	fields := map[string]string{"partner": "ipAllow: [203.0.113.0/24]", "staff": ""}
	policy := func(name string) string {
		return fmt.Sprintf("{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: %s, namespace: %s, annotations: {chancery.dev/allow-lists: office}}, "+
			"spec: {targetRefs: [{group: getambassador.io, kind: Mapping, name: %[1]s}], %[3]s}}", name, ns, fields[name])
	}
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
