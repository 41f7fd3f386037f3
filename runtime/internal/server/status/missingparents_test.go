package status_test

import (
	"context"
	"fmt"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/chancery-gateway/chancery/runtime/internal/server/status"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
)

func TestRouteWithMissingGatewayGetsEvent(t *testing.T) {
	b := newGatewayFixture(t, status.Options{})
	b.object("Gateway", "g", 1)
	route, code := b.object("HTTPRoute", "r", 1), &snapshot.Code{ID: "CH-GATEWAY-007"}
	b.observe(nil, nil, route.About(snapshot.Warning, code, "spec.parentRefs[0]", "g was rejected", ""),
		route.About(snapshot.Warning, code, "spec.parentRefs[1]", "theirs does not exist", ""))
	b.expectNotAttached("r", "spec.parentRefs[1]: theirs does not exist [CH-GATEWAY-007]")

	// No parent makes this route ours, so it gets no status.
	b.client.Apply(fmt.Sprintf("{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: typo, namespace: %s}, spec: {parentRefs: [{name: h}]}}", b.ns))
	route = b.object("HTTPRoute", "typo", 1)
	b.observe(nil, nil, route.About(snapshot.Warning, code, "spec.parentRefs[0]", "h does not exist", ""))
	b.expectNotAttached("typo", "spec.parentRefs[0]: h does not exist [CH-GATEWAY-007]")
	if s := b.read("HTTPRoute", "typo"); len(s) > 0 {
		t.Errorf("the status is %v", s)
	}
}

func (b *gatewayFixture) expectNotAttached(route, message string) {
	b.t.Helper()
	events := b.client.Resource(schema.GroupVersionResource{Version: "v1", Resource: "events"}).Namespace(b.ns)
	kubetest.Eventually(b.t, waitTimeout, "one Event: "+message, func(ctx context.Context) bool {
		list, err := events.List(ctx, metav1.ListOptions{FieldSelector: "type=Warning,reason=NotAttached,involvedObject.name=" + route})
		return err == nil && len(list.Items) == 1 && list.Items[0].Object["message"] == message
	})
}
