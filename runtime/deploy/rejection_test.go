package deploy_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
)

// rejectedByEnvoy is a header value that passes Chancery's validation, but that Envoy rejects.
const rejectedByEnvoy = `%REQ(a?b?c)%`

// TestEnvoyRejectionIsInStatus checks that the status has the error of the validating Envoy or, without a validator, of the
// serving Envoy.
//
//test:race
func TestEnvoyRejectionIsInStatus(t *testing.T) {
	for name, x := range map[string]struct {
		args []string
		want []string
	}{
		"by the validating Envoy": {nil, []string{"Envoy reports: ", "spec.add_request_headers.x-told.value", "the previous version is served", "[CH-PROOF-011]"}},
		"by that of the traffic":  {[]string{"--validator=false"}, []string{"[CH-PROOF-002]"}},
	} {
		t.Run(name, func(t *testing.T) {
			c, client, ns, port := newFixture(t)
			address, at := backend(t, "one")
			mapping := func(name, value string) string {
				return fmt.Sprintf(`{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: %[2]s, namespace: %[1]s}, spec: {hostname: "*", prefix: /%[2]s/, service: "http://%[3]s:%[4]d", rewrite: "", add_request_headers: {x-told: {value: "%[5]s"}}}}`, ns, name, address, at, value)
			}
			client.Apply(mapping("m", "good") + "\n---\n" + mapping("other", "good"))
			g := entrypoint(t, c.Config(), port, append([]string{"--namespace", ns, "--single-namespace"}, x.args...)...)
			g.ready()
			g.awaitResponse("/m/", 200, "one")
			statusText := func(name string) string {
				got, err := client.Resource(mappings).Namespace(ns).Get(t.Context(), name, metav1.GetOptions{})
				if err != nil {
					t.Fatal(err)
				}
				s, _, _ := unstructured.NestedString(got.Object, "status", "state")
				reason, _, _ := unstructured.NestedString(got.Object, "status", "reason")
				return s + " " + reason
			}
			for _, name := range []string{"m", "other"} {
				kubetest.Eventually(t, waitTimeout, name+"'s status is Running", func(context.Context) bool { return statusText(name) == "Running " })
			}
			wrong := g.traffic("/m/")
			client.Apply(mapping("m", rejectedByEnvoy))
			took := kubetest.Eventually(t, waitTimeout, "Envoy's error message is on the Mapping", func(context.Context) bool {
				reported := statusText("m")
				return strings.HasPrefix(reported, "Inactive ") && !slices.ContainsFunc(x.want, func(w string) bool { return !strings.Contains(reported, w) })
			})
			t.Logf("after %s: %s", took.Round(time.Millisecond), statusText("m"))
			if reported := statusText("other"); reported != "Running " {
				t.Errorf("the other Mapping reports %q", reported)
			}
			client.Apply(mapping("m", "better"))
			took = kubetest.Eventually(t, waitTimeout, "its status is Running again", func(context.Context) bool { return statusText("m") == "Running " })
			t.Logf("fixed after %s", took.Round(time.Millisecond))
			if wrong() > 0 {
				t.Error("requests failed")
			}
		})
	}
}
