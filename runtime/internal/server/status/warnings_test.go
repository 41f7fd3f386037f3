package status_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/jwks"
	"github.com/chancery-gateway/chancery/runtime/internal/server/status"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestEachWarningGetsOneEvent(t *testing.T) {
	b := newGatewayFixture(t, status.Options{})
	gateway, route := b.object("Gateway", "g", 1), b.object("HTTPRoute", "r", 1)
	// Each step writes both statuses. The Events of a step precede the statuses of the next.
	for step := range 4 {
		accepted := yes("Accepted")
		accepted.Message = fmt.Sprint("step ", step)
		all := []*ir.Status{
			b.status("Gateway", "g", 1, func(s *ir.Status) { s.Conditions = []ir.Condition{accepted} }),
			b.status("HTTPRoute", "r", 1, func(s *ir.Status) {
				parent := ir.ParentRef{Group: gatewayGroup, Kind: "Gateway", Namespace: b.ns, Name: "g"}
				s.Parents = []ir.ParentStatus{{Parent: parent, Controller: gatewayapi.Controllers[0], Conditions: []ir.Condition{accepted}}}
			}),
		}
		// The warning returns in step 2, while its Event still exists.
		violation := route.About(snapshot.Warning, engine.CodeWarned, "", "too slow", "")
		if step == 1 {
			violation.Severity = snapshot.Info
		}
		b.observe(all, all, violation, gateway.About(snapshot.Warning, &snapshot.Code{ID: "CH-TLS-005"}, "", "expired", ""),
			route.About(snapshot.Warning, jwks.CodeNotFetched, "", fmt.Sprintf("the keys are %dh old", step), ""))
		kubetest.Eventually(t, waitTimeout, accepted.Message, func(context.Context) bool {
			return strings.Contains(fmt.Sprint(b.read("Gateway", "g")), accepted.Message) && strings.Contains(fmt.Sprint(b.read("HTTPRoute", "r")), accepted.Message)
		})
	}
	events := b.client.Resource(schema.GroupVersionResource{Version: "v1", Resource: "events"}).Namespace(b.ns)
	for _, selector := range []string{"reason=CertificateExpired,involvedObject.name=g", "reason=KeysNotFetched,involvedObject.name=r", "reason=PolicyWarning,involvedObject.name=r"} {
		list, err := events.List(t.Context(), metav1.ListOptions{FieldSelector: "type=Warning," + selector})
		if err != nil || len(list.Items) != 1 {
			t.Errorf("%s: want one Event, got %v, %v", selector, list, err)
		}
	}
}
