package command

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

const asComment = "base --format markdown"

// inComment runs cases on the comment, which must lack the words that only the manual explains.
func inComment(t *testing.T, repository fileTexts, cases []reviewCase) {
	for i, c := range cases {
		cases[i].args = asComment + " " + c.args
		cases[i].unwanted = append(c.unwanted, "Defaults:", "Also in the base", "assumed listener", "likewise", " gap", "any-name", "--allow-unchecked")
	}
	runReviews(t, repository, cases)
}

func plainIngress(name, class string) string {
	return yamlObject("networking.k8s.io/v1", "Ingress", "name: "+name, "spec: {ingressClassName: "+class+", rules: [{host: "+name+".example.com, "+
		"http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: "+name+", port: {number: 80}}}}]}}]}")
}

func TestCommentExplainsWidenings(t *testing.T) {
	wiki := fileTexts{"base/wiki.yaml": deployedRoute("wiki", "wiki.example.com")}
	wildcardListener := fileTexts{"base/gateway.yaml": strings.Replace(fleet["cluster/gateway.yaml"], "name: http, port: 80, protocol: HTTP",
		"name: https, port: 443, protocol: HTTPS, hostname: '*.example.com', tls: {certificateRefs: [{name: all}]}", 1)}
	twoGuarded := fileTexts{"base/wiki.yaml": wiki["base/wiki.yaml"], "base/staff.yaml": officeGuard("wiki", "192.0.2.0/24")}
	inComment(t, reviewedShop, []reviewCase{
		{name: "new host", base: wildcardListener, change: wiki, exit: exitErrors, unwanted: []string{"SNI", "TLS connection", "Changed", "(unset)", "because"},
			want: []string{"**Failed: 1 new address needs approval.**", "new: https://wiki.example.com/ reaches", "no authentication or IP allowlist at Gateway/edge/public"}},
		{name: "new host with one path", exit: exitErrors, want: []string{"new: http://wiki.example.com/admin", "adds exact /admin"},
			change: fileTexts{"base/wiki.yaml": strings.Replace(wiki["base/wiki.yaml"], "backendRefs", "matches: [{path: {type: Exact, value: /admin}}], backendRefs", 1)}},
		{name: "several hosts", change: fileTexts{"base/wiki.yaml": deployedRoute("wiki", "a.test', 'b.test', 'c.test', '*.d.test")}, exit: exitErrors,
			want: []string{"4 new addresses need approval", "hosts: *.d.test, a.test, b.test, c.test"}},
		{name: "new address for a guarded backend", change: fileTexts{"base/a.yaml": strings.Replace(deployedRoute("a", "a.test"), "name: a, port", "name: shop, port", 1)},
			exit: exitErrors, want: []string{"**Failed: access widens.**", "is guarded on HTTPRoute/default/shop"}},
		{name: "not blocking", change: wiki, args: "--fail-on none", want: []string{"**Failed: 1 new address. This does not block the merge.**"}},
		{name: "only the error blocks", change: fileTexts{"base/broken.yaml": brokenMapping}, script: "rm base/office.yaml", args: "--fail-on errors", exit: exitErrors,
			want: []string{"**Failed: access widens (not blocking); 1 new error."}},
		{name: "another Service", base: wiki, script: "sed -i 's/name: wiki, port/name: shop2, port/' base/wiki.yaml", exit: exitErrors,
			want: []string{"**Failed: access may widen, because an address without authentication goes to another backend"}, unwanted: []string{"Changed settings"}},
		{name: "remaining guard", script: "sed -i s,192.0.2.0/24,192.0.0.0/8, base/office.yaml", exit: exitErrors, unwanted: []string{"Changed settings"},
			want: []string{"remaining guards: client addresses: allow 192.0.0.0/8; served by Gateway/edge/public\n    ipAllow: removes 192.0.2.0/24; adds 192.0.0.0/8"}},
		{name: "equal widenings", base: twoGuarded, script: "rm base/office.yaml base/staff.yaml", exit: exitErrors,
			want: []string{"http://shop.example.com/", "http://wiki.example.com/", "for each of these 2:\n    no authentication or IP allowlist"}},
		{name: "missing Gateway", script: "git rm -q base/gateway.yaml; git commit -qm x; git branch -qf main; rm base/office.yaml", exit: exitErrors,
			want: []string{"Gateway/edge/public is not in the input, so its guards are unknown"}},
	})
}

func TestCommentNamesTheHostsThatGoOffline(t *testing.T) {
	class := yamlObject("networking.k8s.io/v1", "IngressClass", "name: own", "spec: {controller: chancery.dev/ingress-controller}")
	migration := fileTexts{"base/class.yaml": class, "base/blog.yaml": deployedRoute("blog", "blog.example.com"), "base/docs.yaml": deployedRoute("docs", "docs.example.com"),
		"base/old.yaml": plainIngress("blog", "own") + plainIngress("docs", "own") + plainIngress("wiki", "own")}
	forAllHosts := func(rule string) fileTexts {
		return fileTexts{"base/all.yaml": yamlObject(gatewayV1, "HTTPRoute", "name: all", "spec: {parentRefs: [{name: public, namespace: edge}], rules: [{"+rule+"}]}")}
	}
	const removeShop = "rm base/shop.yaml base/office.yaml"
	inComment(t, reviewedShop, []reviewCase{
		{name: "last route", script: removeShop, unwanted: []string{"Changed"},
			want: []string{"**Passed, but 1 host goes offline.", "shop.example.com has no route left (removed HTTPRoute/default/shop)"}},
		{name: "another route remains", base: fileTexts{"base/b.yaml": deployedRoute("twin", "shop.example.com") + officeGuard("twin", "192.0.2.0/24")},
			script: "rm base/b.yaml", unwanted: []string{"offline"}},
		{name: "a route for all hosts serves it", base: forAllHosts("filters: [{type: RequestRedirect, requestRedirect: {hostname: www.test}}]"),
			script: removeShop, unwanted: []string{"offline"}},
		{name: "only the redirect to HTTPS remains", base: forAllHosts("filters: [{type: RequestRedirect, requestRedirect: {scheme: https}}]"),
			script: removeShop, want: []string{"1 host goes offline"}},
		{name: "an unread route may serve it", script: removeShop, change: fileTexts{"base/a.yaml": traefikRoute}, exit: exitUsage, want: []string{"1 host may go offline"}},
		{name: "moves", base: migration, script: "rm base/old.yaml", want: []string{"**Passed, but 1 host goes offline.", "wiki.example.com has no route left",
			"removed Ingress/default/blog (blog.example.com), replaced by HTTPRoute/default/blog", "for each of these 2:",
			"DNS and clients must point to port 80 of Gateway/edge/public", "defaults that differ: ", "timeouts.request"}, unwanted: []string{"timeouts.request:"}},
	})
}

func TestCommentShowsTheGuardThatAMoveLoses(t *testing.T) {
	oldSite := func(guard string) fileTexts {
		site := fileTexts{"base/old.yaml": plainIngress("blog", "own"),
			"base/class.yaml": yamlObject("networking.k8s.io/v1", "IngressClass", "name: own", "spec: {controller: chancery.dev/ingress-controller}")}
		if guard != "" {
			site["base/old.yaml"] += yamlObject(chanceryV1alpha1, "RoutePolicy", "name: old",
				"spec: {targetRefs: [{group: networking.k8s.io, kind: Ingress, name: blog}], "+guard+"}")
		}
		return site
	}
	moved := func(policy string) fileTexts {
		return fileTexts{"base/old.yaml": deployedRoute("next", "blog.example.com") + policy}
	}
	const gate = `package chancery.translate.gate
mutate contains {"op": "set", "path": sprintf("/routes/%d/route/features/-", [i]), "value": {"custom": filter}} if input.object.routes[i]
filter := {"name": "gate", "guard": true, "config": {"@type": "type.googleapis.com/envoy.extensions.filters.http.rbac.v3.RBAC", "rules": {}}}`
	gated := oldSite("")
	gated["base/class.yaml"] += yamlObject(chanceryV1alpha1, "Translator", "name: gate, namespace: default", fmt.Sprintf(
		`spec: {attach: {always: [Ingress.networking.k8s.io]}, source: {rego: %q},
  grant: {namespaces: ["*"], writes: [{kind: ir/Target, fields: [/routes/*/route/features]}]}}`, gate))
	const office, widens, isNew = "ipAllow: [10.0.0.0/16]", "**Failed: access widens. 1 route can reject requests.**", "**Failed: 1 new address needs approval."
	inComment(t, reviewedShop, []reviewCase{
		{name: "allowlist", base: oldSite(office), change: moved(""), exit: exitErrors, unwanted: []string{"new: ", "\n    ipAllow"},
			want: []string{widens, "no route matched\n    loses a guard for path /: ipAllow: 10.0.0.0/16 -> (unset)"}},
		{name: "auth server", base: oldSite("externalAuth: {http: {url: 'http://auth.example.com/x'}}"), change: moved(""), exit: exitErrors,
			want: []string{widens, "no route matched\n    loses a guard for path /: externalAuth.http.url: "}, unwanted: []string{"\n    externalAuth"}},
		{name: "restricted paths", base: oldSite("restrictedPaths: {prefixes: [/admin]}"), change: moved(""), exit: exitErrors,
			want: []string{widens, "loses a guard for path /: restrictedPaths"}},
		{name: "custom guard", base: gated, change: moved(""), exit: exitErrors,
			want: []string{widens, "loses a guard for path /: customFilter.guard: true -> (unset)"}},
		{name: "rate limit", base: oldSite("localRateLimit: {requests: 5, unit: Second}"), change: moved(""), exit: exitErrors,
			want: []string{isNew}, unwanted: []string{" a guard"}},
		{name: "wider allowlist", base: oldSite(office), change: moved(officeGuard("next", "10.0.0.0/8")), exit: exitErrors,
			want: []string{widens, "weakens a guard for path /: ipAllow: "}},
		{name: "kept guard", base: oldSite(office), change: moved(officeGuard("next", "10.0.0.0/16")), exit: exitErrors,
			want: []string{isNew}, unwanted: []string{" a guard"}},
		{name: "no guard", base: oldSite(""), change: moved(""), exit: exitErrors, unwanted: []string{" a guard", "Listener/"},
			want: []string{isNew + " 1 route can reject requests.**", "adds path /, which was served on the default listener"}},
	})
}

func TestCommentStatesOnlyFacts(t *testing.T) {
	const withoutGateway = "git rm -q base/gateway.yaml; git commit -qm x; git branch -qf main; "
	const removeShop, breakShop = "rm base/shop.yaml base/office.yaml", `sed -i "s/com']/com'/" base/shop.yaml`
	wiki := fileTexts{"base/wiki.yaml": deployedRoute("wiki", "wiki.example.com")}
	api := fileTexts{"base/api.yaml": strings.Replace(deployedRoute("api", "wiki.example.com"), "backendRefs", "matches: [{path: {value: /api}}], backendRefs", 1)}
	maps.Copy(api, wiki)
	inComment(t, reviewedShop, []reviewCase{
		{name: "one line for a missing Gateway", base: wiki, script: withoutGateway + slowRoute, unwanted: []string{"does not exist"},
			want: []string{"### Not checked\n```text\nGateway/edge/public is not in the input, so its guards are unknown\n```"}},
		{name: "last route of a missing Gateway", script: withoutGateway + removeShop, want: []string{"**Passed, but 1 host may go offline.**"}},
		{name: "syntax error", script: breakShop, exit: exitErrors, unwanted: []string{"removed", "no route left", "404"},
			want: []string{"**Failed: 1 new error; 1 edit not compared.**", "HTTPRoute/default/shop: its file has an error, so it is unknown whether it still serves shop.example.com"}},
		{name: "syntax error in another file", base: wiki, script: breakShop + "; rm base/wiki.yaml", exit: exitErrors,
			want: []string{"wiki.example.com has no route left"}, unwanted: []string{"shop.example.com has"}},
		{name: "new host for a guarded backend", change: fileTexts{"base/a.yaml": strings.Replace(deployedRoute("a", "a.test"), "name: a, port", "name: shop, port", 1)},
			exit: exitErrors, want: []string{"compared with that route, client address 198.51.100.1 is not rejected"}, unwanted: []string{"no longer"}},
		{name: "one count for a deletion", script: removeShop, want: []string{"**Passed, but 1 host goes offline.**"}},
		{name: "passed test among failures", base: fileTexts{"tests/shop.yaml": officeTest}, change: wiki, args: "--tests tests", exit: exitErrors,
			want: []string{"**Failed: 1 new address needs approval.**"}},
		{name: "a longer path remains", base: api, script: "rm base/wiki.yaml",
			want: []string{"**Passed. 1 route can reject requests.**", "the requests for path / that no remaining route matches get 404\n"}},
	})
}

func TestCommentKeepsWhatWasNotChecked(t *testing.T) {
	inComment(t, otherGatewaysRepository, []reviewCase{
		{name: "missing Wasm module", want: []string{"### Not checked", "the Wasm module envoy-gateway is missing"}},
		{name: "unread input", base: fileTexts{"base/set.yaml": setRoute}, script: slowRoute, want: []string{"### Not checked", "/set is not in the input"}},
		{name: "uncompared edit", change: fileTexts{"base/a.yaml": traefikRoute}, exit: exitUsage, want: []string{"**Incomplete: 1 edit not compared."}},
	})
}

func TestCommentNamesEveryAffectedHost(t *testing.T) {
	for seed := range testenv.Effort(2, 6, 40) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(uint64(seed), 0))
			count := 200
			if seed > 0 {
				count = 1 + random.IntN(200)
			}
			var before, after strings.Builder
			var hosts []string
			removed := 0
			for i := range count {
				name := fmt.Sprint("app", i)
				own := []string{name + "." + strings.Repeat("x", 1+random.IntN(60)) + ".example.com"}
				for j := range random.IntN(2) * random.IntN(5) {
					own = append(own, fmt.Sprintf("alias%d.%s", j, own[0]))
				}
				hosts = append(hosts, own...)
				// Each route has its own list, so that no two paragraphs are equal.
				route := deployedRoute(name, strings.Join(own, "', '"))
				before.WriteString(route + officeGuard(name, fmt.Sprintf("10.%d.0.0/24", i)))
				if i > 0 && random.IntN(3) == 0 {
					removed += len(own)
				} else {
					after.WriteString(route + officeGuard(name, fmt.Sprintf("10.%d.0.0/16", i)))
				}
			}
			enterBranch(t, reviewedShop, fileTexts{"base/apps.yaml": before.String()})
			writeTexts(t, fileTexts{"base/apps.yaml": after.String()})
			comment := expectCommand(t, "", "review --base main "+asComment, exitErrors)
			if len(comment) > 60_000 {
				t.Errorf("the comment has %d bytes", len(comment))
			}
			if count == 200 && !strings.Contains(comment, "more are omitted") {
				t.Errorf("the comment of %d bytes does not state that it omits details", len(comment))
			}
			if removed > 1 && !strings.Contains(comment, fmt.Sprintf(" %d hosts go offline", removed)) {
				t.Errorf("want %d hosts that go offline: %.200s", removed, comment)
			}
			isNamed := map[string]bool{}
			for _, word := range regexp.MustCompile(`[\w.]+`).FindAllString(comment, -1) {
				isNamed[word] = true
			}
			for _, host := range hosts {
				if !isNamed[host] {
					t.Errorf("the comment does not name %s", host)
				}
			}
		})
	}
}

func TestCommentOnALargeRouteKeepsItsBackendsGuardsAndCause(t *testing.T) {
	var rules []string
	want := []string{"cause: base/api.yaml", "no authentication or IP allowlist", "further requests: ", "debug"}
	for i := range 16 {
		filters := ""
		if i == 15 {
			filters = "filters: [{type: RequestMirror, requestMirror: {backendRef: {name: debug, port: 80}}}], "
		}
		const rule = "{matches: [{path: {value: /a/%[1]d}}, {path: {value: /b/%[1]d}}, {path: {value: /c/%[1]d}}], %[2]sbackendRefs: [{name: s%[1]d, port: 80}]}"
		rules = append(rules, fmt.Sprintf(rule, i, filters))
		want = append(want, fmt.Sprintf("default/s%d/80", i))
	}
	route := yamlObject("gateway.networking.k8s.io/v1", "HTTPRoute", "name: api",
		"spec: {parentRefs: [{name: public, namespace: edge}], hostnames: [api.example.com], rules: ["+strings.Join(rules, ", ")+"]}")
	inComment(t, reviewedShop, []reviewCase{{name: "48 paths", change: fileTexts{"base/api.yaml": route}, exit: exitErrors, want: want}})
}

func TestReviewMakesNoFalseStatement(t *testing.T) {
	servedBy := func(controller, timeouts string) fileTexts {
		return fileTexts{"base/gateway.yaml": otherGatewaysRepository["base/gateway.yaml"] + yamlObject(gatewayV1, "GatewayClass", "name: eg", "spec: {controllerName: "+controller+"}"),
			"base/shop.yaml": strings.Replace(reviewedShop["base/shop.yaml"], "rules: [{", "rules: [{"+timeouts, 1)}
	}
	const envoyGateway, rejects = "gateway.envoyproxy.io/gatewayclass-controller", "can reject"
	setTimeout := func(value string) string { return strings.Replace(slowRoute, "90s", value, 1) }
	fromTraefik := fileTexts{"base/blog.yaml": deployedRoute("blog", "blog.example.com"), "base/old.yaml": plainIngress("blog", "traefik")}
	runReviews(t, reviewedShop, []reviewCase{
		{name: "above Envoy Gateway's timeout", base: servedBy(envoyGateway, ""), script: setTimeout("5m"), want: []string{"timeouts.request: (unset) -> 5m"}, unwanted: []string{rejects}},
		{name: "below Envoy Gateway's timeout", base: servedBy(envoyGateway, ""), script: setTimeout("5s"), want: []string{rejects}},
		{name: "back to Envoy Gateway's timeout", base: servedBy(envoyGateway, "timeouts: {request: 5m}, "), change: servedBy(envoyGateway, ""), want: []string{rejects, "5m -> (unset)"}},
		{name: "first timeout on Istio", base: servedBy("istio.io/gateway-controller", ""), script: setTimeout("5m"), want: []string{rejects}},
		{name: "first timeout on another controller", base: servedBy("example.com/gateway", ""), script: setTimeout("5m"), unwanted: []string{rejects}},
		{name: "first timeout on Chancery", script: setTimeout("5m"), want: []string{rejects, "0s (no limit) -> 5m"}},
		{name: "new guard on Envoy Gateway", base: servedBy(envoyGateway, ""), change: fileTexts{"base/all.yaml": gatewayPolicy("ipDeny: [10.0.0.0/8]")}, want: []string{rejects}},
		{name: "defaults of another controller", base: fromTraefik, script: "rm base/old.yaml", unwanted: []string{"timeouts.request", "retry", "backend."}},
		{name: "renamed policy", script: "sed -i 's/metadata: {name: shop/&-office/' base/office.yaml", unwanted: []string{"Changed"}},
		{name: "annotation of ingress2gateway", base: servedBy(envoyGateway, ""), unwanted: []string{"generator"},
			script: "sed -i 's,metadata: {,&annotations: {gateway.networking.k8s.io/generator: ingress2gateway-1.1}\\, ,' base/shop.yaml base/gateway.yaml"},
	})
}

func TestReviewMarksTheLossOfTrustedProxies(t *testing.T) {
	clients := func(settings string) fileTexts {
		return fileTexts{"base/clients.yaml": yamlObject("v1", "ConfigMap", "name: clients, namespace: edge", "data: {client.yaml: '{"+settings+"}'}"),
			"base/gateway.yaml": strings.Replace(fleet["cluster/gateway.yaml"], "spec: {", "spec: {infrastructure: {parametersRef: {group: '', kind: ConfigMap, name: clients}}, ", 1)}
	}
	for _, setting := range []string{"trustedProxies: [10.0.0.0/8]", "trustedHops: 1", "tlsTerminatedPorts: [80]"} {
		open := fileTexts{"base/gateway.yaml": "", "base/shop.yaml": reviewedShop["base/shop.yaml"]}
		runReviews(t, open, []reviewCase{
			{name: "loses " + setting, base: clients(setting), change: clients(""), args: "base --fail-on errors", want: []string{"1 listener can reject requests"}},
			{name: "gains " + setting, base: clients(""), change: clients(setting), args: "base --fail-on errors", want: []string{"Changed settings"}, unwanted: []string{"can reject"}},
		})
	}
}

func TestEnablingAnApplicationDeploysItsRoutes(t *testing.T) {
	application := func(name, path string) string {
		return yamlObject("argoproj.io/v1alpha1", "Application", "name: "+name+", namespace: argocd",
			"spec: {source: {repoURL: 'https://git.example.com/fleet', path: "+path+"}, destination: {name: in-cluster, namespace: "+name+"}}")
	}
	repository := fileTexts{}
	for name, objects := range map[string]string{"edge": fleet["cluster/gateway.yaml"], "wiki": deployedRoute("wiki", "wiki.example.com")} {
		repository["apps/"+name+"/app.yaml"] = application(name, "manifests/"+name)
		repository["apps/"+name+"/kustomization.yaml"] = "resources: [app.yaml]"
		repository["manifests/"+name+"/all.yaml"] = objects
	}
	deploys := func(apps string) fileTexts {
		return fileTexts{"root/app.yaml": application("root", "gitops"), "gitops/kustomization.yaml": "resources: [" + apps + "]"}
	}
	const remote, both = "git remote add origin https://git.example.com/fleet.git", "../apps/edge, ../apps/wiki"
	runReviews(t, repository, []reviewCase{
		{name: "enabled", base: deploys("../apps/edge"), change: deploys(both), script: remote, args: ".", exit: exitErrors,
			want: []string{"exposed: GET http://wiki.example.com/"}, unwanted: []string{"removed"}},
		{name: "disabled", base: deploys(both), change: deploys("../apps/edge"), script: remote, args: ".", want: []string{"Application/argocd/wiki does not prune it"}},
		{name: "first app of apps", change: deploys(both), script: remote, args: ".", want: []string{"Passed. 1 route compared."}},
	})
}

func TestDiffDoesNotCallUnreadFilesEqual(t *testing.T) {
	deployment := func(name string) string { return yamlObject("apps/v1", "Deployment", "name: "+name, "spec: {}") }
	enterRepository(t, "a.json", `{"resources": 1}`, "b.json", `{"resources": 2}`, "copy.json", `{"resources": 1}`, "a.yaml", deployment("a"), "b.yaml", deployment("b"))
	for _, command := range []string{"diff ", "diff --access "} {
		expectCommand(t, "", command+"a.json b.json", exitUsage, "diff needs manifests")
		expectCommand(t, "", command+"a.json copy.json", exitOK)
		expectCommand(t, "", command+"a.yaml b.yaml", exitOK)
	}
}
