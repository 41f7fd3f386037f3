package command

import (
	"fmt"
	"strings"
	"testing"
)

func TestReviewFailsANewlyBrokenRoute(t *testing.T) {
	const file, broken = "base/a.yaml", "CH-FILE-504"
	service := yamlObject("v1", "Service", "name: api", "spec: {type: ClusterIP, ports: [{name: http, port: 80, targetPort: 9000}]}")
	route := yamlObject(gatewayV1, "HTTPRoute", "name: api",
		"spec: {parentRefs: [{name: public, namespace: edge}], hostnames: [api.test], rules: [{backendRefs: [{name: api, port: 80}]}]}")
	ingress := yamlObject("networking.k8s.io/v1", "Ingress", "name: api", "spec: {ingressClassName: traefik, rules: [{host: api.test, "+
		"http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: api, port: {number: 80}}}}]}}]}")
	mapping := yamlObject("getambassador.io/v3alpha1", "Mapping", "name: api", "spec: {hostname: api.test, prefix: /, service: 'http://api'}")
	cases := []reviewCase{
		editOfFile("targetPort", file, route+service, "80", "9000", exitErrors, "1 new error", broken, "ports: 80, http"),
		editOfFile("renumbered Service", file, service+route, "80", "81", exitErrors, broken),
		editOfFile("without the Gateway", file, service+strings.Replace(route, "public", "other", 1), "80", "81", exitErrors, broken),
		editOfFile("gRPC", file, service+strings.Replace(route, "HTTP", "GRPC", 1), "80", "81", exitErrors, broken),
		editOfFile("misspelled backend", file, route+service, "backendRefs", "backendRef", exitErrors, "1 new error", "CH-API-005"),
		editOfFile("unknown field for a backend", file, route+service, "backendRefs", "services", exitErrors, "1 new error", broken),
		editOfFile("misspelled parent", file, route+service, "parentRefs", "parentRef", exitErrors, "CH-API-005"),
		editOfFile("Ingress", file, ingress+service, "80", "9000", exitErrors, broken),
		editOfFile("named port", file, ingress+service, "number: 80", "name: web", exitErrors, "1 new error"),
		editOfFile("misspelled Ingress", file, ingress+service, "http:", "htp:", exitErrors, "CH-INGRESS-002"),
		editOfFile("Mapping", file, mapping+service, "//api", "//api:9000", exitErrors, broken),
		editOfFile("default port of a Mapping", file, service+mapping, "80", "81", exitErrors, broken),

		editOfFile("targetPort for ingress-nginx", file, strings.Replace(ingress, "traefik", "nginx", 1)+service, "80", "9000", exitOK),
		editOfFile("headless Service", file, mapping+strings.Replace(service, "type: ClusterIP", "clusterIP: None", 1), "//api", "//api:1", exitOK),
		editOfFile("other unknown field", file, route+service, "backendRefs", "quota: 1, backendRefs", exitOK),
		editOfFile("assumed Service", file, route, "80", "81", exitOK),
		editOfFile("broken before", file, strings.Replace(route, "80", "81", 1)+service, "81", "82", exitOK),
		editOfFile("removed route", file, route+service, route, "", exitOK),
	}
	for i := range cases {
		cases[i].args, cases[i].unwanted = "base --fail-on errors", nil
	}
	runReviews(t, reviewedShop, cases)
}

func TestReviewMarksAssumedParents(t *testing.T) {
	const detach = "sed -i 's/, namespace: edge//' base/shop.yaml"
	runReviews(t, reviewedShop, []reviewCase{
		{name: "detached route", script: detach, exit: exitErrors, unwanted: []string{"443"},
			want: []string{"Gateway/default/public (assumed", "to use the one in namespace edge"}},
		{name: "JSON", script: detach, args: "base --format json", exit: exitErrors, want: []string{`"assumedGateways"`}},
		{name: "default Listener", change: fileTexts{"base/a.yaml": nginxIngress("a", "/")}, exit: exitErrors,
			want: []string{"(assumed listener)"}, unwanted: []string{"8080", "Listener/"}},
		{name: "real Gateway", script: "rm base/office.yaml", exit: exitErrors, want: []string{"(port 80)"}, unwanted: []string{"assumed"}},
	})
}

func TestReviewNamesTheCauseAndTheNextStep(t *testing.T) {
	const prod = "shop/prod/kustomization.yaml"
	const patch = "\npatches: [{target: {kind: RoutePolicy}, patch: '- {op: add, path: /spec/ipAllow/-, value: 10.0.0.0/8}'}]"
	reviewWithoutPath(t, overlayRepository, []reviewCase{
		{name: "field", script: widenProd, exit: exitErrors, want: []string{"cause: shop/prod/office.yaml:5: spec.ipAllow", "undo its cause.\n"}},
		{name: "patch", change: fileTexts{prod: overlayRepository[prod] + patch}, exit: exitErrors, want: []string{"(nearest edit: " + prod}},
		{name: "error first", change: fileTexts{"platform/a.yaml": brokenMapping}, script: widenProd, exit: exitErrors, want: []string{"Next step: Fix"}},
		{name: "ignored", script: widenProd, args: "--fail-on none", want: []string{"They do not block the merge."}},
		{name: "nothing changed", want: []string{"Nothing changed in any environment."}, unwanted: []string{"Next step"}},
		{name: "nothing understood", base: fileTexts{"a.yaml": traefikRoute}, args: "a.yaml", want: []string{"No route was understood"}},
		{name: "no route", args: "platform", want: []string{"Nothing in the input was understood as a route."}},
	})
}

func TestReviewMergesEntriesWithOneCause(t *testing.T) {
	const count = 30
	enterBranch(t, reviewedShop)
	for i := range count {
		name := fmt.Sprint("app", i)
		route := strings.Replace(deployedRoute(name, "new.test"), "rules: [{", "rules: [{matches: [{path: {value: /"+name+"}}], ", 1)
		writeTexts(t, fileTexts{"base/" + name + ".yaml": route + yamlObject("traefik.io/v1alpha1", "IngressRoute", "name: "+name, "spec: {}")})
	}
	out := expectCommand(t, "", "review --base main base", exitErrors, "30 edits not compared", "likewise: GET http://new.test/app", "24 more")
	if strings.Count(out, "exposed:") != 1 || strings.Count(out, "CH-FILE-310") != 1 {
		t.Errorf("want one widening and one gap:\n%s", out)
	}
	if out := expectCommand(t, "", "review --base main base --format json", exitErrors); strings.Count(out, `"exposed"`) != count {
		t.Errorf("want %d widenings:\n%s", count, out)
	}
}

func TestReviewListsTheRoutesOfADeletedClass(t *testing.T) {
	const file, needs = "base/a.yaml", "which the change deletes"
	gatewayClass := func(name, controller string) string {
		return yamlObject(gatewayV1, "GatewayClass", "name: "+name, "spec: {controllerName: "+controller+"/gateway-controller}")
	}
	httpRoute := func(class string) string {
		return yamlObject(gatewayV1, "Gateway", "name: own", "spec: {gatewayClassName: "+class+", listeners: [{name: http, port: 81, protocol: HTTP}]}") +
			yamlObject(gatewayV1, "HTTPRoute", "name: api", "spec: {parentRefs: [{name: own}], hostnames: [api.test], rules: [{backendRefs: [{name: api, port: 80}]}]}")
	}
	ingressClass := func(metadata string) string {
		return yamlObject("networking.k8s.io/v1", "IngressClass", metadata, "spec: {controller: chancery.dev/ingress-controller}")
	}
	ingress := func(class string) string {
		return yamlObject("networking.k8s.io/v1", "Ingress", "name: api", "spec: {"+class+"rules: [{host: api.test, "+
			"http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: api, port: {number: 80}}}}]}}]}")
	}
	deletion := func(name, class, routes, want string) reviewCase {
		return reviewCase{name: name, base: fileTexts{file: class + routes}, change: fileTexts{file: routes}, args: "base --fail-on errors",
			want: []string{want}, unwanted: []string{"changed: HTTPRoute/default/shop"}}
	}
	own := gatewayClass("a", "chancery.dev")
	runReviews(t, reviewedShop, []reviewCase{
		deletion("GatewayClass", own, httpRoute("a"), "changed: HTTPRoute/default/api (api.test); needs GatewayClass/a, "+needs),
		deletion("other controller", gatewayClass("a", "other.test"), httpRoute("a"), "needs GatewayClass/a"),
		deletion("IngressClass", ingressClass("name: a"), ingress("ingressClassName: a, "), "changed: Ingress/default/api (api.test); needs IngressClass/a"),
		deletion("class in the annotation", ingressClass("name: a"),
			strings.Replace(ingress(""), "name: api", "name: api, annotations: {kubernetes.io/ingress.class: a}", 1), "needs IngressClass/a"),
		deletion("assumed class", ingressClass("name: chancery"), ingress("ingressClassName: chancery, "), "needs IngressClass/chancery"),
		deletion("default class", ingressClass("name: a, annotations: {ingressclass.kubernetes.io/is-default-class: 'true'}"), ingress(""), "needs IngressClass/a"),
		{name: "unused class", base: fileTexts{file: own}, script: "rm " + file, unwanted: []string{needs}},
		{name: "class in another file", base: fileTexts{file: own + httpRoute("a")}, change: fileTexts{file: httpRoute("a"), "base/b.yaml": own}, unwanted: []string{needs}},
		{name: "renamed class", base: fileTexts{file: own + httpRoute("a")}, change: fileTexts{file: gatewayClass("b", "chancery.dev") + httpRoute("b")},
			unwanted: []string{needs}},
	})
}
