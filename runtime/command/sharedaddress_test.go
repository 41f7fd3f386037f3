package command

import (
	"fmt"
	"maps"
	"strings"
	"testing"
)

// sharedShop has a Gateway on the listeners of an Ingress. A guarded path has moved to an HTTPRoute.
var sharedShop = fileTexts{
	"base/platform.yaml": `
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: c}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: c}, spec: {controller: chancery.dev/ingress-controller}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: admin, namespace: shop}, spec: {ports: [{port: 80}]}}
`,
	"base/gateway.yaml": `
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata:
  name: main
  namespace: default
  annotations: {chancery.dev/serves-ingresses: "true"}
spec: {gatewayClassName: c, listeners: [{name: http, port: 8080, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]}
`,
	"base/ingress.yaml": sharedIngress("shop", "shop.test", "/"),
	"base/route.yaml": `
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: admin, namespace: shop, annotations: {chancery.dev/route-policies: office}},
 spec: {parentRefs: [{name: main, namespace: default}], hostnames: [shop.test], rules: [{matches: [{path: {value: /admin}}], backendRefs: [{name: admin, port: 80}]}]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: office, namespace: shop}, spec: {ipAllow: [192.0.2.0/24]}}
`,
}

func sharedIngress(namespace, host, path string) string {
	return yamlObject("networking.k8s.io/v1", "Ingress", "name: web, namespace: "+namespace, fmt.Sprintf(
		"spec: {ingressClassName: c, rules: [{host: %q, http: {paths: [{path: %s, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}", host, path))
}

func TestReviewRejectsTheEndOfASharedAddress(t *testing.T) {
	const remove, code = "sed -i /serves-ingresses/d base/gateway.yaml", "CH-RUN-022"
	ended, none := []string{"base/gateway.yaml:", "Ingress/shop/web", code}, []string{code}
	runReviews(t, sharedShop, []reviewCase{
		{name: "removed annotation", script: remove, exit: exitErrors, want: ended},
		{name: "mistyped value", script: "sed -i s/true/ture/ base/gateway.yaml", exit: exitErrors, want: ended},
		{name: "port 80", script: "sed -i s/8080/80/ base/gateway.yaml", unwanted: none},
		{name: "port 81", script: "sed -i s/8080/81/ base/gateway.yaml", exit: exitErrors, want: ended},
		{name: "with the last Ingress", script: remove + "; rm base/ingress.yaml", unwanted: none},
		{name: "deleted Ingress", script: "rm base/ingress.yaml", unwanted: none},
		{name: "deleted Gateway", script: "rm base/gateway.yaml base/route.yaml", args: "--fail-on errors base", unwanted: none},
	})
}

func TestReviewComparesTheGuardsOfBothAPIs(t *testing.T) {
	public := strings.ReplaceAll(sharedIngress("shop", "shop.test", "/admin"), "name: web", "name: admin")
	const policy = "annotations: {chancery.dev/route-policies: office}"
	guarded := fileTexts{"base/admin.yaml": strings.Replace(public, "namespace: shop", "namespace: shop, "+policy, 1)}
	unguardedRoute := fileTexts{"base/route.yaml": strings.Replace(sharedShop["base/route.yaml"], ", "+policy, "", 1)}
	maps.Copy(unguardedRoute, guarded)
	passed, widens := []string{"Passed"}, []string{"access widens"}
	runReviews(t, sharedShop, []reviewCase{
		{name: "faithful move", base: guarded, script: "rm base/admin.yaml", want: passed},
		{name: "move without the guard", base: unguardedRoute, script: "rm base/admin.yaml", exit: exitErrors, want: widens},
		{name: "faithful rollback", change: guarded, want: passed},
		{name: "rollback without the guard", change: fileTexts{"base/admin.yaml": public}, exit: exitErrors, want: widens},
	})
}

func TestCommandsShowBothKindsOnOneHost(t *testing.T) {
	const flags = " --default-listeners --gateway-service-template chancery --gateway-shared-ports none base"
	enterRepository(t)
	writeTexts(t, sharedShop)
	writeTexts(t, fileTexts{"tests.yaml": `tests:
- {name: ingress, request: {url: "http://shop.test/"}, expect: {backend: "web.shop:80"}}
- {name: office, request: {url: "http://shop.test/admin", gateway: main, clientAddress: 192.0.2.1}, expect: {backend: "admin.shop:80"}}
- {name: stranger, request: {url: "http://shop.test/admin", clientAddress: 198.51.100.1}, expect: {status: 403}}
`})
	expectCommand(t, "", "check"+flags, 0, "2 routes checked")
	expectCommand(t, "", "routes"+flags, 0, "Ingress/shop/web", "ipAllow  HTTPRoute/shop/admin")
	expectCommand(t, "", "test --tests tests.yaml"+flags, 0, "3 of 3 tests passed")
	expectCommand(t, "", "explain --gateway default/main"+flags+" -- http://shop.test/", 0, "port 8080", "verdict: reaches web.shop:80 (Ingress/shop/web")
}

func TestReviewFollowsAHostToTheEndOfItsMove(t *testing.T) {
	const issuer = "cert-manager.io/cluster-issuer: acme"
	gateway := func(hostname, spec string) string {
		return strings.Replace(sharedShop["base/gateway.yaml"], "listeners: [", spec+"allowedListeners: {namespaces: {from: All}}, listeners: [{name: https, port: 443, "+
			"protocol: HTTPS, "+hostname+" tls: {certificateRefs: [{name: wide}]}, allowedRoutes: {namespaces: {from: All}}}, ", 1)
	}
	ingress := func(annotations string) string {
		text := strings.Replace(sharedIngress("shop", "shop.test", "/"), "spec: {", "spec: {tls: [{hosts: [shop.test], secretName: own}], ", 1)
		return strings.Replace(text, "namespace: shop", "namespace: shop, annotations: {"+annotations+"}", 1)
	}
	route := func(parents string) string {
		return yamlObject("gateway.networking.k8s.io/v1", "HTTPRoute", "name: web, namespace: shop",
			"spec: {parentRefs: ["+parents+"], hostnames: [shop.test], rules: [{backendRefs: [{name: web, port: 80}]}]}")
	}
	const onGateway, onSet = "{name: main, namespace: default}", "{name: main, namespace: default, port: 80}, {kind: ListenerSet, name: own}"
	set := func(annotations string) string {
		return route(onSet) + yamlObject("gateway.networking.k8s.io/v1", "ListenerSet", "name: own, namespace: shop, annotations: {"+annotations+"}",
			"spec: {parentRef: {name: main, namespace: default}, listeners: [{name: https, port: 443, protocol: HTTPS, hostname: shop.test, tls: {certificateRefs: [{name: own}]}}]}")
	}
	policy := func(spec string) string {
		return yamlObject("chancery.dev/v1alpha1", "RoutePolicy", "name: p, namespace: shop", "spec: {"+spec+"}")
	}
	site := maps.Clone(sharedShop)
	maps.Copy(site, fileTexts{"base/gateway.yaml": gateway("", ""), "base/ingress.yaml": ingress(issuer), "base/route.yaml": set(issuer)})
	const finish, lost, unrenewed = "rm base/ingress.yaml", "CH-RUN-023", "CH-RUN-024"
	certificate := yamlObject("cert-manager.io/v1", "Certificate", "name: c, namespace: shop", "spec: {secretName: own}")
	withIssuer := strings.Replace(gateway("", ""), "annotations: {", "annotations: {"+issuer+", ", 1)
	redirecting := ingress(issuer + ", ingress.kubernetes.io/force-ssl-redirect: 'true'")
	runReviews(t, site, []reviewCase{
		{name: "same Secret", script: finish, want: []string{"Passed"}, unwanted: []string{"certificate"}},
		{name: "another Secret", base: fileTexts{"base/route.yaml": route(onGateway)}, script: finish,
			want: []string{"Passed", "the certificate for shop.test changes from that of Secret/shop/own to that of Secret/default/wide", lost}},
		{name: "HTTPS ends", base: fileTexts{"base/route.yaml": route(onGateway), "base/gateway.yaml": gateway("hostname: other.test,", "")}, script: finish,
			want: []string{"HTTPS ends for shop.test", lost}, unwanted: []string{"default:https, where"}},
		{name: "host ends", script: finish + " base/route.yaml", unwanted: []string{lost, unrenewed}},
		{name: "host gets its own Secret", base: fileTexts{"base/route.yaml": "", "base/ingress.yaml": sharedIngress("shop", "shop.test", "/")},
			change: fileTexts{"base/ingress.yaml": ingress(issuer)}, unwanted: []string{lost}},
		{name: "renewal ends", base: fileTexts{"base/route.yaml": set("")}, script: finish, exit: exitErrors, // for the missing Secret
			want: []string{"nothing renews the certificate in Secret/shop/own"}},
		{name: "only an Ingress reads tls-acme", base: fileTexts{"base/route.yaml": set("kubernetes.io/tls-acme: 'true'")}, script: finish,
			want: []string{"Passed", unrenewed}},
		{name: "listener without a host name", base: fileTexts{"base/route.yaml": strings.Replace(set(issuer), "hostname: shop.test, ", "", 1),
			"base/gateway.yaml": gateway("hostname: other.test,", "")}, script: finish, want: []string{"Passed", unrenewed}},
		{name: "ignored listener", base: fileTexts{"base/route.yaml": set(issuer + ", cert-manager.io/ignore-tls-listeners: 'a, https'")},
			script: finish, want: []string{"Passed", unrenewed}},
		{name: "another ignored listener", base: fileTexts{"base/route.yaml": set(issuer + ", cert-manager.io/ignore-tls-listeners: http")},
			script: finish, unwanted: []string{unrenewed}},
		{name: "inherited issuer", base: fileTexts{"base/route.yaml": set(""), "base/gateway.yaml": withIssuer}, script: finish,
			want: []string{"Passed"}, unwanted: []string{unrenewed}},
		{name: "Gateway loses the issuer", base: fileTexts{"base/route.yaml": set(""), "base/gateway.yaml": withIssuer, "base/ingress.yaml": ""},
			change: fileTexts{"base/gateway.yaml": gateway("", "")}, exit: exitErrors, want: []string{"nothing renews the certificate in Secret/shop/own"}},
		{name: "a Certificate renews", base: fileTexts{"base/route.yaml": set("") + certificate}, script: finish, unwanted: []string{unrenewed}},
		{name: "lost allowlist", base: fileTexts{"base/ingress.yaml": ingress("chancery.dev/route-policies: p"), "base/p.yaml": policy("ipAllow: [192.0.2.0/24]")},
			script: finish, exit: exitErrors, want: []string{"access widens"}},
		{name: "lost redirect", base: fileTexts{"base/ingress.yaml": redirecting}, script: finish, exit: exitErrors, want: []string{"access widens"}},
	})
}

func TestReviewComparesACopyOfAHostWithItsOwnConnection(t *testing.T) {
	const ca = `clientValidation: {caCertificateRefs: [{kind: Secret, name: ca}]}`
	gateway := func(settings string) string {
		return yamlObject("gateway.networking.k8s.io/v1", "Gateway", "name: g, namespace: shop", `spec: {gatewayClassName: c,
 infrastructure: {parametersRef: {group: "", kind: ConfigMap, name: clients}}, listeners: [
  {name: own, port: 443, protocol: HTTPS, hostname: shop.test, tls: {certificateRefs: [{name: own}]}},
  {name: wide, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: wide}]}}]}`) +
			yamlObject("v1", "ConfigMap", "name: clients, namespace: shop", fmt.Sprintf("data: {client.yaml: %q}", settings))
	}
	route := yamlObject("gateway.networking.k8s.io/v1", "HTTPRoute", "name: web, namespace: shop",
		"spec: {parentRefs: [{name: g}], hostnames: [shop.test], rules: [{backendRefs: [{name: web, port: 80}]}]}")
	withoutOwn := fileTexts{"base/gateway.yaml": strings.Replace(gateway("{}"), "hostname: shop.test", "hostname: old.test", 1)}
	runReviews(t, fileTexts{"base/platform.yaml": sharedShop["base/platform.yaml"], "base/route.yaml": route}, []reviewCase{
		{name: "public", base: fileTexts{"base/gateway.yaml": gateway("{}")}, change: withoutOwn, want: []string{"Passed"}},
		{name: "client certificates", base: fileTexts{"base/gateway.yaml": gateway("listeners: {own: {" + ca + "}}")}, change: withoutOwn,
			exit: exitErrors, want: []string{"access widens", "certificate"}},
	})
}
