package admission

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestWarningsAboutAMoveNameOnlyWhatItChanges(t *testing.T) {
	t.Parallel()
	ingress := func(namespace, tls string) string {
		return fmt.Sprintf(`{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web, namespace: %[1]s}, spec: {ingressClassName: i, tls: [%[2]s],
		rules: [{host: %[1]s.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}`, namespace, tls)
	}
	secret := func(namespace, name, host string) string {
		cert, key := testenv.Certificate{Names: []string{host}}.Issue()
		return fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: %s, namespace: %s}, type: kubernetes.io/tls, stringData: {tls.crt: %q, tls.key: %q}}",
			name, namespace, cert, key)
	}
	gateway := func(listeners string) string {
		return `{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: main, namespace: edge, annotations: {chancery.dev/serves-ingresses: "true"}},
		spec: {gatewayClassName: g, listeners: [{name: http, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}, ` + listeners + `
		{name: https, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: platform}]}, allowedRoutes: {namespaces: {from: All}}}]}}`
	}
	const route = `{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: api, namespace: shop}, spec: {hostnames: [shop.test],
		parentRefs: [{name: main, namespace: edge}], rules: [{matches: [{path: {value: /api}}], backendRefs: [{name: web, port: 80}]}]}}`
	shop := ingress("shop", "{hosts: [shop.test], secretName: own}")
	c := &cluster{t: t, objects: snapshot.Empty(), reviewer: reviewerFor(&settings.Settings{AmbassadorID: "default", Namespace: "edge", DefaultListeners: true})}
	c.store(`{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: g}, spec: {controllerName: chancery.dev/gateway-controller}}`,
		`{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: i}, spec: {controller: chancery.dev/ingress-controller}}`,
		`{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}`,
		`{apiVersion: v1, kind: Service, metadata: {name: web, namespace: blog}, spec: {ports: [{port: 80}]}}`,
		secret("shop", "own", "shop.test"), secret("edge", "platform", "*.example.org"), gateway(""), shop, ingress("blog", ""))

	if _, text := c.review(route, ""); strings.Contains(text, "removes") || strings.Contains(text, "blog") {
		t.Errorf("the first HTTPRoute gets %q", text)
	}
	named := gateway("{name: named, port: 80, protocol: HTTP, hostname: shop.test},")
	if _, text := c.review(named, gateway("")); strings.Contains(text, "removes") || strings.Contains(text, "loses") {
		t.Errorf("a further listener gets %q", text)
	}
	c.store(secret("blog", "own", "blog.test"))
	_, text := c.review(ingress("blog", "{hosts: [blog.test], secretName: own}"), ingress("blog", ""))
	if strings.Contains(text, "shop") {
		t.Errorf("another team's first certificate gets %q", text)
	}
	c.store(route)
	_, text = c.review(ingress("shop", ""), shop)
	if want := "the certificate for shop.test changes from that of Secret/shop/own to that of a Secret of another namespace, which does not name"; !strings.Contains(text, want) {
		t.Errorf("the removal of tls gets %q", text)
	}
}
