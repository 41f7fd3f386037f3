package admission

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/settings"
)

func TestEditThatCostsAServiceGetsAWarning(t *testing.T) {
	t.Parallel()
	class := func(name, pool string) string {
		return fmt.Sprintf(`{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: %s},
		spec: {controllerName: chancery.dev/gateway-controller, parametersRef: {group: chancery.dev, kind: Pool, name: %s}}}`, name, pool)
	}
	gateway := func(class string, port int) string {
		return fmt.Sprintf(`{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: own, namespace: edge},
		spec: {gatewayClassName: %s, listeners: [{name: http, port: %d, protocol: HTTP}]}}`, class, port)
	}
	const deletes, drops = "deletes Service/edge/gateway-edge-own-", "drops source ranges of Service/edge/gateway-edge-own-"
	stored := gateway("private", 80)
	c := newCluster(t)
	c.reviewer = reviewerFor(&settings.Settings{AmbassadorID: "default", Namespace: "edge", UpdateStatus: true,
		GatewayServiceTemplate: "main", GatewaySharedPorts: []int32{8443}})
	c.store(stored, class("private", "private"), class("same", "private"), class("unknown", "absent"),
		strings.Replace(class("vendor", "x"), "chancery.dev/", "vendor.test/", 1),
		class("second, annotations: {getambassador.io/ambassador-id: second}", "x"),
		`{apiVersion: v1, kind: Service, spec: {type: LoadBalancer}, metadata: {name: main, namespace: edge, annotations:
		{chancery.dev/pools: "{private: {selector: {a: b}, loadBalancerSourceRanges: [10.0.0.0/8]}, open: {selector: {a: c}}}"}}}`,
		`{apiVersion: v1, kind: Service, spec: {type: LoadBalancer, loadBalancerSourceRanges: [10.0.0.0/8]},
		metadata: {name: gateway-edge-own-fa2f2b08e242, namespace: edge,
		labels: {chancery.dev/service-template: main}, annotations: {chancery.dev/gateway: edge/own}}}`)
	for name, x := range map[string]struct{ edit, old, want string }{
		"another port":           {gateway("private", 81), stored, ""},
		"a mistyped class":       {gateway("typo", 80), stored, ""},
		"a missing pool":         {gateway("unknown", 80), stored, ""},
		"the same ranges":        {gateway("same", 80), stored, ""},
		"another controller":     {gateway("vendor", 80), stored, deletes},
		"another installation":   {gateway("second", 80), stored, deletes},
		"the main Service":       {gateway("c", 8443), stored, deletes},
		"the main pool":          {gateway("c", 80), stored, drops},
		"the class changes pool": {class("private", "open"), class("private", "private"), drops},
	} {
		t.Run(name, func(t *testing.T) {
			allowed, text := c.review(x.edit, x.old)
			for _, warning := range []string{deletes, drops} {
				if !allowed || strings.Contains(text, warning) != (warning == x.want) {
					t.Errorf("allowed is %t with %q; want %q", allowed, text, x.want)
				}
			}
		})
	}
}
