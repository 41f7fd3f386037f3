package admission

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/settings"
)

func TestDeletedClassOrGrantGetsAWarningIfRoutesNeedIt(t *testing.T) {
	t.Parallel()
	const grant = `{apiVersion: gateway.networking.k8s.io/v1beta1, kind: ReferenceGrant, metadata: {name: web, namespace: other},
		spec: {from: [{group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: shop}], to: [{group: "", kind: Service}]}}`
	ingressClass, gatewayClass := listeners[2], listeners[3]
	foreign := strings.NewReplacer("name: c}", "name: x}", "ClassName: c", "ClassName: x", "name: g,", "name: x,", "chancery.dev/", "other.test/").Replace
	ingress, route := ingresses.route("name: a, namespace: shop", "/"), httpRoutes.route("name: a, namespace: shop", "/")
	granted := strings.Replace(route, "name: web", "name: web, namespace: other", 1)
	singleNamespace := func(s *settings.Settings) { s.SingleNamespace = true }
	for name, x := range map[string]struct {
		stored        []string
		deleted, want string
		configure     func(*settings.Settings)
	}{
		"GatewayClass":   {stored: []string{route}, deleted: gatewayClass, want: "removes a route of HTTPRoute/shop/a"},
		"IngressClass":   {stored: []string{ingress}, deleted: ingressClass, want: "removes a route of Ingress/shop/a"},
		"ReferenceGrant": {stored: []string{granted, grant}, deleted: grant, want: "removes a route of HTTPRoute/shop/a"},
		"single namespace": {stored: []string{ingresses.route("name: a, namespace: edge", "/"), strings.Replace(listeners[5], "shop", "edge", 1)},
			deleted: ingressClass, want: "removes a route of Ingress/edge/a", configure: singleNamespace},
		"field selector": {stored: []string{ingress}, deleted: ingressClass, want: "removes a route of Ingress/shop/a",
			configure: func(s *settings.Settings) { s.FieldSelector = "metadata.namespace=shop" }},

		"unused class":                    {stored: []string{route}, deleted: ingressClass},
		"other controller's GatewayClass": {stored: []string{foreign(gatewayClass), foreign(listeners[4]), foreign(route)}, deleted: foreign(gatewayClass)},
		"other controller's IngressClass": {stored: []string{foreign(ingressClass), foreign(ingress)}, deleted: foreign(ingressClass)},
		"class that is not watched":       {deleted: strings.Replace(ingressClass, "name: c}", "name: x}", 1), configure: singleNamespace},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, x.stored...)
			if x.configure != nil {
				x.configure(c.reviewer.config().Settings)
			}
			for _, dryRun := range []bool{false, true} {
				q := &admissionRequest{UID: "u", Operation: "DELETE", OldObject: c.json(x.deleted), DryRun: dryRun}
				allowed, text := c.send(q)
				if !allowed || !strings.Contains(text, x.want) || x.want == "" && text != "" {
					t.Errorf("allowed is %t with %q; want a permission with %q", allowed, text, x.want)
				}
			}
		})
	}
}
