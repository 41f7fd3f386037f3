package command

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// editOfFile returns the case in which a text of one file is replaced.
func editOfFile(name, file, text, from, to string, exit int, want ...string) reviewCase {
	return reviewCase{name: name, base: fileTexts{file: text}, change: fileTexts{file: strings.Replace(text, from, to, 1)}, exit: exit, want: want,
		unwanted: []string{"hunter2", " 503"}}
}

func TestReviewListsEditsOfOtherProducts(t *testing.T) {
	const file = "base/a.yaml"
	istio := yamlObject("networking.istio.io/v1", "Gateway", "name: a, namespace: a", "spec:\n  servers:\n  - tls:\n      mode: MUTUAL")
	service := yamlObject("v1", "Service", "name: db, annotations: {prometheus.io/port: '90'}", "spec: {type: ClusterIP, ports: [{port: 80}]}")
	timeout := yamlObject("cloud.google.com/v1", "BackendConfig", "name: a", "spec: {timeoutSec: 30}")
	denyAll := yamlObject("security.istio.io/v1", "AuthorizationPolicy", "name: a", "spec: {}")
	firewall := yamlObject("example.com/v1", "Firewall", "name: a", "spec: {targetRef: {kind: HTTPRoute, name: shop}, enabled: true}")
	users := yamlObject("traefik.io/v1alpha1", "Middleware", "name: a", "spec: {basicAuth: {secret: users}}") +
		yamlObject("v1", "Secret", "name: users", "stringData: {users: anna}")
	runReviews(t, reviewedShop, []reviewCase{
		editOfFile("Istio", file, istio, "MUTUAL", "SIMPLE", exitUsage, "Not compared\nbase/a.yaml:8: ", "tls.mode changes from MUTUAL to SIMPLE", "Gateway/a/a"),
		editOfFile("load balancer", file, service, "ClusterIP", "LoadBalancer", exitUsage, "spec.type changes from ClusterIP to LoadBalancer"),
		editOfFile("internal port", file, service, "80", "81", exitOK),
		editOfFile("annotation of another tool", file, service, "90", "91", exitOK),
		editOfFile("harmless object", file, service, "", timeout, exitOK),
		editOfFile("policy without fields", file, service+denyAll, denyAll, "", exitUsage, "it is removed"),
		editOfFile("unknown policy", file, firewall, "true", "false", exitUsage, "from true to false"),
		editOfFile("policy of a workload", file, strings.Replace(firewall, "HTTPRoute", "Deployment", 1), "true", "false", exitOK),
		editOfFile("named Secret", file, users, "anna", "hunter2.example", exitUsage, "Secret/default/users"),
		editOfFile("OpenShift", file, yamlObject("route.openshift.io/v1", "Route", "name: a", "spec: {host: a.test}"), "a.test", "b.test", exitUsage,
			"1 route compared, 1 not compared."),
		{name: "only other kinds", base: fileTexts{"other/a.yaml": traefikRoute}, args: "other", want: []string{"Passed. 0 routes compared, 1 not compared."}},
		{name: "removed with its route", base: fileTexts{file: firewall}, script: "rm base/a.yaml base/shop.yaml base/office.yaml"},
		{name: "removed without its route", base: fileTexts{file: firewall}, script: "rm base/a.yaml", exit: exitUsage},
		editOfFile("second definition", "base/z/shop.yaml", reviewedShop["base/shop.yaml"], "shop.example", "www.example", exitUsage, "defined more than once"),
		editOfFile("second definition of another kind", file, strings.Replace(istio, "MUTUAL", "SIMPLE", 1)+istio, "MUTUAL", "SIMPLE", exitUsage),
		{name: "first of two equal guards", base: fileTexts{"base/z/office.yaml": reviewedShop["base/office.yaml"]}, script: "rm base/office.yaml", exit: exitUsage},
	})
}

func TestReviewPassesASwitchBetweenBlueAndGreen(t *testing.T) {
	const file, mark = "base/a.yaml", "chancery.dev/blue-green: a"
	service := func(name, annotations string) string {
		return yamlObject("v1", "Service", "name: "+name+", namespace: wiki, annotations: {"+annotations+"}",
			"spec: {selector: {app: "+name+"}, ports: [{port: 80}]}")
	}
	ingress := func(annotations ...string) string {
		return strings.Replace(nginxIngress("a", "/", annotations...), "{name: wiki, port", "{name: blue, port", 1)
	}
	withoutGateway := yamlObject(gatewayV1, "HTTPRoute", "name: a, namespace: wiki", "spec: {parentRefs: [{name: absent}], hostnames: [a.test], "+
		"rules: [{backendRefs: [{name: blue, port: 80, weight: 100}, {name: green, port: 80, weight: 0}]}]}")
	login := func(name string) string {
		return yamlObject("networking.gke.io/v1", "GCPBackendPolicy", "name: "+name+", namespace: wiki",
			"spec: {default: {iap: {enabled: true}}, targetRef: {group: '', kind: Service, name: "+name+"}}")
	}
	blue, green := service("blue", mark), service("green", mark)
	toGreen := func(name, text string, exit int) reviewCase {
		return editOfFile(name, file, text, "{name: blue, port", "{name: green, port", exit)
	}
	runReviews(t, reviewedShop, []reviewCase{
		toGreen("Ingress", ingress()+blue+green, exitOK),
		toGreen("unknown guard", ingress("configuration-snippet: 'access_by_lua_file a;'")+blue+green, exitOK),
		toGreen("assumed Service", ingress()+blue, exitErrors),
		toGreen("annotation of one Service", ingress()+service("blue", mark+", cloud.google.com/backend-config: login")+green, exitErrors),
		toGreen("policy of one Service", ingress()+blue+green+login("blue"), exitErrors),
		toGreen("policies of both Services", ingress()+blue+green+login("blue")+login("green"), exitOK),
		editOfFile("weights without a Gateway", file, withoutGateway+blue+green, "100}, {name: green, port: 80, weight: 0",
			"0}, {name: green, port: 80, weight: 100", exitOK),
		editOfFile("new mark", file, blue+service("green", "a: b"), "a: b", mark, exitErrors, "Service/wiki/green joins the group"),
	})
}

func TestFlaggerCanaryIsAnUnreadRoute(t *testing.T) {
	const file, guard = "base/a.yaml", "chancery.dev/route-policies: office"
	canary := yamlObject("flagger.app/v1beta1", "Canary", "name: a", "spec: {targetRef: {kind: Deployment, name: a}, analysis: {stepWeight: 10}, "+
		"service: {hosts: [a.test], apex: {labels: {tier: private}, annotations: {example.com/note: old, "+guard+"}}}}")
	runReviews(t, reviewedShop, []reviewCase{
		editOfFile("removed guard", file, canary, guard, "", exitUsage, "route-policies is removed"),
		editOfFile("label", file, canary, "private", "public", exitUsage),
		editOfFile("host", file, canary, "a.test", "b.test", exitUsage),
		{name: "new", change: fileTexts{file: canary}, exit: exitUsage},
		editOfFile("analysis", file, canary, "10", "20", exitOK, "1 route compared, 1 not compared."),
		editOfFile("annotation of another tool", file, canary, "old", "new", exitOK),
		editOfFile("Canary of another product", file, strings.Replace(canary, "flagger.app", "example.com", 1), "a.test", "b.test", exitOK),
	})
	expectCommand(t, canary+fleet["cluster/gateway.yaml"]+reviewedShop["base/shop.yaml"], "routes -", exitOK, "Canary")
}

func TestReviewComparesObjectsOfLegacyGroups(t *testing.T) {
	const debug = ", {path: /debug, backend: {serviceName: a, servicePort: 80}}"
	ingress := yamlObject("extensions/v1beta1", "Ingress", "name: a, annotations: {kubernetes.io/ingress.class: nginx}",
		"spec: {rules: [{host: a.test, http: {paths: [{path: /app, backend: {serviceName: web, servicePort: 80}}"+debug+"]}}]}")
	otherBackend := editOfFile("another backend", "base/a.yaml", ingress, "web", "admin", exitErrors, "GET http://a.test/app")
	otherBackend.unwanted = []string{"more than once", "a.test:1/"}
	runReviews(t, reviewedShop, []reviewCase{otherBackend, editOfFile("removed path", "base/a.yaml", ingress, debug, "", exitOK)})
}

func TestReviewListsRemovedSnippetOfAHostWithoutModules(t *testing.T) {
	other := nginxIngress("a", "/app", "configuration-snippet: 'access_by_lua_file a;'")
	wholeHost := nginxIngress("b", "/b", "server-snippet: 'access_by_lua_file a;'")
	runReviews(t, reviewedShop, []reviewCase{
		editOfFile("another route remains", "base/a.yaml", other+wholeHost, wholeHost, "", exitUsage, "server-snippet"),
		editOfFile("last route of the host", "base/a.yaml", wholeHost, wholeHost, "", exitOK),
	})
}

func TestReviewIgnoresHealthProbesOnOtherGateways(t *testing.T) {
	own := fleet["cluster/gateway.yaml"]
	other := fileTexts{"base/gateway.yaml": strings.Replace(own, "gatewayClassName: chancery", "gatewayClassName: other", 1)}
	redirect := fileTexts{"base/old.yaml": yamlObject(gatewayV1, "HTTPRoute", "name: old", "spec: {parentRefs: [{name: public, namespace: edge}], "+
		"hostnames: [old.example.com], rules: [{filters: [{type: RequestRedirect, requestRedirect: {hostname: new.example.com}}]}]}")}
	ingress := fileTexts{"base/old.yaml": nginxIngress("old", "/", "server-snippet: 'access_by_lua_file a;'")}
	probe := []string{"/ambassador/"}
	runReviews(t, fileTexts{"base/gateway.yaml": own}, []reviewCase{
		{name: "redirect", base: other, change: redirect, want: []string{"added HTTPRoute/default/old"}, unwanted: probe},
		{name: "backend", base: other, change: fileTexts{"base/shop.yaml": reviewedShop["base/shop.yaml"]}, exit: exitErrors, unwanted: probe},
		{name: "partly compared route", base: other, change: ingress, exit: exitErrors, unwanted: probe},
	})
}

func TestReviewListsLoadBalancersOfUnrenderedReleases(t *testing.T) {
	release := yamlObject("source.toolkit.fluxcd.io/v1", "HelmRepository", "name: charts, namespace: db", "spec: {url: 'https://127.0.0.1:1'}") +
		yamlObject("helm.toolkit.fluxcd.io/v2", "HelmRelease", "name: db, namespace: db",
			"spec: {chart: {spec: {chart: db, sourceRef: {kind: HelmRepository, name: charts}}}, "+
				"values: {workers: 4, service: {type: LoadBalancer, loadBalancerSourceRanges: [192.0.2.0/24]}}}")
	var cases []reviewCase
	for _, flags := range []string{"--follow=false", "--follow --helm none"} {
		wider := editOfFile("source ranges "+flags, "base/db.yaml", release, "/24", "/16", exitUsage, "HelmRelease/db/db")
		harmless := editOfFile("other key "+flags, "base/db.yaml", release, "workers: 4", "workers: 5", exitOK)
		wider.args, harmless.args = "base "+flags, "base "+flags
		cases = append(cases, wider, harmless)
	}
	runReviews(t, reviewedShop, cases)
}

func TestReviewListsEditsOfUnrenderedFiles(t *testing.T) {
	const (
		values   = "image: {tag: v1}\nworkers: 2\nservice: {type: ClusterIP}\ningress:\n  enabled: false\n  host: a.test\n"
		helmfile = "releases:\n- name: a\n  chart: a/a\n  version: 1.0.0\n  values: [private.yaml]\n"
		template = "image:\n  tag: {{ .Values.tag }}\n{{ if .Values.public }}\ningress: {enabled: true}\n{{ end }}\n"
	)
	runReviews(t, reviewedShop, []reviewCase{
		editOfFile("routing key", "base/prod.yaml", values, "false", "true", exitUsage, "base/prod.yaml:5: warning: ingress.enabled changes; "),
		editOfFile("value stays hidden", "base/prod.yaml", values, "a.test", "hunter2.test", exitUsage),
		editOfFile("named policy", "base/prod.yaml", values+"  annotations: {chancery.dev/route-policies: office}\n", "office", "open", exitUsage),
		editOfFile("type of a Service", "base/prod.yaml", values, "ClusterIP", "LoadBalancer", exitUsage),
		editOfFile("embedded manifest", "base/prod.yaml", values, "workers: 2",
			"extraObjects: [{apiVersion: traefik.io/v1alpha1, kind: Middleware}]", exitUsage),
		editOfFile("image", "base/prod.yaml", values, "v1", "v2", exitOK),
		editOfFile("other key", "base/prod.yaml", values, "2", "3", exitOK),
		editOfFile("helmfile", "base/prod.yaml", helmfile, "private", "public", exitUsage, "base/prod.yaml:5: warning: releases.values changes"),
		editOfFile("version in a helmfile", "base/helmfile.yaml", helmfile, "1.0.0", "1.0.1", exitOK),
		editOfFile("condition of a template", "base/a.gotmpl", template, "if ", "if not ", exitUsage),
		editOfFile("image in a template", "base/a.gotmpl", template, ".tag", ".next", exitOK),
		editOfFile("template of a route", "base/route.yaml.tpl", wikiRoute, "wiki.example", "www.example", exitUsage),
		editOfFile("hidden directory", "base/.k8s/route.yaml", wikiRoute, "wiki.example", "www.example", exitUsage),
		{name: "cache of a tool", change: fileTexts{"base/.cache/route.yaml": wikiRoute}},
		{name: "excluded", change: fileTexts{"base/prod.yaml": values}, args: "base --exclude prod.yaml"},
		{name: "accepted", change: fileTexts{"base/prod.yaml": values}, args: "base --allow-unchecked base/prod.yaml", want: []string{"Accepted gaps"}},
	})
}

func TestReviewAssumesMissingParents(t *testing.T) {
	mapping := yamlObject(emissaryV3, "Mapping", "name: m", "spec: {hostname: m.test, prefix: /app/, service: web, timeout_ms: 1000}")
	sibling := strings.NewReplacer("name: wiki, namespace", "name: b, namespace", "rules: [{", "rules: [{matches: [{path: {value: /b}}], ").Replace(wikiRoute)
	runReviews(t, fileTexts{"base/shop.yaml": reviewedShop["base/shop.yaml"], "base/office.yaml": reviewedShop["base/office.yaml"]}, []reviewCase{
		{name: "timeout", script: slowRoute, want: []string{"Passed. 0 routes compared, 1 partly compared."}},
		{name: "narrower guard", script: "sed -i s,/24,/25, base/office.yaml"},
		{name: "removed guard", script: "rm base/office.yaml", args: "base --allow-unchecked *", exit: exitErrors, want: []string{"access widens"}},
		{name: "new parent", script: "sed -i s/public/other/ base/shop.yaml", exit: exitErrors},
		{name: "route test", base: fileTexts{"tests/a.yaml": officeTest}, args: "base --tests tests", exit: exitUsage, want: []string{"UNDECIDED"}},
		editOfFile("first guard", "base/a.yaml", wikiRoute, "", wikiPolicy("ipAllow: [192.0.2.1]"), exitOK),
		editOfFile("new route", "base/a.yaml", wikiRoute, "", sibling, exitUsage, "--with"),
		editOfFile("label", "base/a.yaml", wikiRoute, "metadata: {", "metadata: {labels: {public: a}, ", exitUsage),
		editOfFile("wider Mapping", "base/a.yaml", mapping, "m.test", "n.test", exitErrors),
		editOfFile("timeout of a Mapping", "base/a.yaml", mapping, "1000", "2000", exitOK),
	})
}

func TestReviewComparesChangedRules(t *testing.T) {
	testenv.Integration(t)
	const mutation = "# METADATA\n# custom:\n#   match: {kinds: [RoutePolicy]}\n#   writes: [spec.ipAllow]\npackage chancery.admission.office\n\n" +
		`mutate contains {"op": "set", "path": "spec.ipAllow", "value": ["192.0.2.0/28"]} # why` + "\n"
	rules := fileTexts{"chancery.yaml": "policies: rules\n", "rules/office.rego": mutation}
	const module, moduleSettings = "modules/app.wasm", "modules/app.json"
	app := fileTexts{"chancery.yaml": "modules: modules\n", module: appModule(t, "blog.example.com"),
		"base/app.yaml":  yamlObject("example.com/v1", "App", "name: blog, namespace: default", "spec: {site: main, size: tiny}"),
		"base/site.yaml": yamlObject("example.com/v1", "Site", "name: main, namespace: default", "spec: {size: tiny}")}
	runReviews(t, reviewedShop, []reviewCase{
		{name: "wider mutation", base: rules, script: "sed -i s,/28,/26, rules/*", exit: exitErrors, want: []string{"with the changed rules: reaches"}},
		{name: "narrower mutation", base: rules, script: "sed -i s,/28,/29, rules/*"},
		{name: "comment", base: rules, script: "sed -i s,why,because, rules/*"},
		{name: "mutation turned off", base: rules, script: "rm chancery.yaml", exit: exitErrors, want: []string{"access widens"}},
		{name: "branch behind a narrower mutation", base: rules, script: onMain("sed -i s,/28,/29, rules/*") + "sed -i s,why,because, rules/*"},
		{name: "wider Wasm module", base: app, change: fileTexts{module: appModule(t, "news.example.com")}, exit: exitErrors, want: []string{"http://news.example.com/"}},
		{name: "invalid Wasm module", base: app, change: fileTexts{module: "invalid"}, exit: exitErrors, want: []string{"\nmodules/app.wasm: error"}},
		{name: "invalid optional Wasm module", base: app, change: fileTexts{module: "invalid", moduleSettings: `{"failurePolicy": "skip"}`}, exit: exitErrors},
		{name: "invalid settings", base: app, change: fileTexts{moduleSettings: `{"setings": {}}`}, exit: exitErrors, want: []string{moduleSettings}},
		{name: "limits of the base", base: app, change: fileTexts{moduleSettings: `{"grant": {"limits": {"outputBytes": 1}}}`}},
		{name: "link out of the repository", base: app, script: `cp modules/app.wasm ../b.wasm; ln -s "$PWD/../b.wasm" modules`, exit: exitErrors, want: []string{"leads outside"}},
		{name: "edited custom object", base: app, script: "sed -i s/tiny/WIDE/ base/app.yaml", exit: exitErrors,
			want: []string{"spec.size of App/default/blog", "Changed settings\ncan reject requests: App/default/blog\n    hostnames: removes blog.example.com; adds wide.example.com"}},
		{name: "custom object that another names", base: app, script: "sed -i s/tiny/WIDE/ base/site.yaml", exit: exitErrors, want: []string{"spec.size of Site/default/main"}},
	})
}

// appModule returns a Wasm module that generates a route for the host from App/default/blog, or for another host if its input has WIDE.
func appModule(t *testing.T, host string) string {
	reply := func(marker, host string) wasmtest.Reply {
		r := wasmtest.Reply{Markers: []string{marker}}
		route := manifest.Documents("", []byte(strings.Replace(deployedRoute("made", host), "metadata: {", "metadata: {namespace: default, ", 1)))[0].JSON
		operations := `[{"op": "add", "kind": "HTTPRoute.gateway.networking.k8s.io", "namespace": "default", "name": "made", "reason": "test",
			"origin": {"kind": "App.example.com", "namespace": "default", "name": "blog"}, "value": ` + string(route) + `}]`
		if err := json.Unmarshal([]byte(operations), &r.Operations); err != nil {
			t.Fatal(err)
		}
		return r
	}
	m := wasmtest.Manifest()
	m.Phases, m.Reads = []abi.Phase{abi.Lower}, []string{"App.example.com", "Site.example.com"}
	m.Writes = []abi.Scope{{Kind: "HTTPRoute.gateway.networking.k8s.io"}}
	return string(wasmtest.Replying(m, reply("WIDE", "wide.example.com"), reply("tiny", host)).Bytes())
}

func TestReviewPrintsNoSecretOrCommand(t *testing.T) {
	secret := yamlObject("v1", "Secret", "name: a", "stringData:\n  password: old")
	cases := []reviewCase{
		editOfFile("alias", "base/a.yaml", secret, "old", "*hunter2", exitErrors, "base/a.yaml:6", "quote the value"),
		editOfFile("tag", "base/a.yaml", secret, "old", "!hunter2", exitErrors, "base/a.yaml:6", "quote the value"),
		editOfFile("document", "base/a.yaml", secret, "old", "old\n---\nhunter2", exitErrors),
	}
	for _, format := range []string{"text", "markdown", "github", "json"} {
		cases = append(cases, reviewCase{name: format, change: fileTexts{"base/##[error]a.yaml": traefikRoute}, args: "base --format " + format,
			exit: exitUsage, want: []string{"error]a.yaml"}, unwanted: []string{"##["}})
	}
	runReviews(t, reviewedShop, cases)
}

func TestDiffPrintsNoCommand(t *testing.T) {
	quiet(t)
	gateway := yamlObject(gatewayV1, "Gateway", "name: edge", "spec: {gatewayClassName: chancery, listeners: [{name: http, port: 80, protocol: HTTP}]}")
	route := yamlObject(gatewayV1, "HTTPRoute", "name: a", "spec: {parentRefs: [{name: edge}], rules: [{backendRefs: [{name: web, port: 80}]}]}")
	login := yamlObject("chancery.dev/v1alpha1", "RoutePolicy", "name: a", "spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: a}], "+
		"jwt: {providers: [{issuer: '##[error]a', audiences: [a], remoteJwks: {url: 'https://id.test/keys'}}]}}")
	for _, flag := range []string{"--access=false", "--access"} {
		_, out, errs := call(t, "", "diff", flag, writeFile(t, "a.yaml", gateway+route+login), writeFile(t, "a.yaml", gateway+route))
		if text := out + errs; !strings.Contains(text, "[error]a") || strings.Contains(text, "##[") {
			t.Errorf("diff %s lacks the issuer, or starts a command:\n%s", flag, text)
		}
	}
}

func TestReviewPassesTrafficSettings(t *testing.T) {
	const file = "base/a.yaml"
	mapping := yamlObject(emissaryV3, "Mapping", "name: m", "spec: {hostname: m.test, prefix: /, service: web, cors: {origins: ['https://a.test'], methods: [GET]}}")
	redirect := yamlObject(gatewayV1, "HTTPRoute", "name: a", "spec: {parentRefs: [{name: absent}], hostnames: [a.test], "+
		"rules: [{filters: [{type: RequestRedirect, requestRedirect: {hostname: b.test, statusCode: 302}}]}]}")
	merging := envoyPolicy("BackendTrafficPolicy", "HTTPRoute", "mergeType: StrategicMerge, loadBalancer: {type: Random}")
	service := yamlObject("v1", "Service", "name: a, annotations: {haproxy.org/check-http: /up}", "spec: {type: NodePort, selector: {app: web}, ports: [{port: 80, targetPort: 90}]}")
	runReviews(t, fileTexts{}, []reviewCase{
		editOfFile("CORS method", file, mapping, "GET", "GET, PUT", exitOK),
		editOfFile("CORS origin", file, mapping, "https://a.test", "*", exitErrors),
		editOfFile("status of a redirect", file, redirect, "302", "301", exitOK),
		editOfFile("host of a redirect", file, redirect, "b.test", "c.test", exitUsage),
		editOfFile("merging policy", file, wikiRoute, "", merging, exitOK),
		editOfFile("end of the merge", file, wikiRoute+merging, "mergeType: StrategicMerge, ", "", exitUsage),
		editOfFile("NGINX Gateway Fabric", file, service, "", yamlObject("gateway.nginx.org/v1alpha1", "ClientSettingsPolicy", "name: a", "spec: {body: {timeout: 5s}}"), exitOK),
		editOfFile("Kong", file, service, "", yamlObject("configuration.konghq.com/v1beta1", "KongUpstreamPolicy", "name: a", "spec: {algorithm: latency}"), exitOK),
		editOfFile("HAProxy", file, service, "/up", "/ready", exitOK),
		editOfFile("Pods of a node port", file, service, "web", "db", exitUsage),
		editOfFile("target of a node port", file, service, "90", "91", exitUsage),
		editOfFile("endpoints of a node port", file, service+yamlObject("v1", "Endpoints", "name: a", "subsets: [{addresses: [{ip: 192.0.2.1}]}]"), "2.1", "2.2", exitUsage),
		editOfFile("Pods of an internal Service", file, strings.Replace(service, "NodePort", "ClusterIP", 1), "web", "db", exitOK),
	})
}

func TestReviewShowsPathsOnceAndWithoutTokens(t *testing.T) {
	const file = "base/shop.yaml"
	matching := func(match string) string {
		return strings.Replace(reviewedShop[file], "rules: [{", "rules: [{matches: ["+match+"], ", 1)
	}
	hook := matching("{path: {value: /hook}}")
	wider := editOfFile("wider path without the Gateway", file, hook, "/hook", "/", exitErrors, "contains a narrower one")
	wider.args, wider.unwanted = file, []string{"no longer serves", "Not compared"}
	moved := editOfFile("another class", "base/a.yaml", nginxIngress("a", "/", "configuration-snippet: 'access_by_lua_file a;'"),
		"ClassName: nginx", "ClassName: public", exitErrors, "moves from class")
	moved.unwanted = []string{"ingressClassName changes"}
	login := strings.Replace(reviewedShop["base/office.yaml"], "ipAllow", "externalAuth: {http: {url: 'https://a.test/check'}, responseHeaders: [x-key]}, "+
		"authorization: {allow: [{headers: [{name: x-key, values: [hunter2a, hunter2b]}]}]}, ipAllow", 1)
	runReviews(t, reviewedShop, []reviewCase{
		wider, moved,
		editOfFile("new paths", file, hook, "matches: [", "matches: [{path: {value: /a}}, {path: {value: /b}}, ", exitOK,
			"New paths\n", "shop.example.com/a (", "shop.example.com/b (", "reaches default/shop/80", "guards: client addresses: allow 192.0.2.0/24"),
		editOfFile("header", file, matching("{headers: [{name: x-key, value: hunter2a}]}"), "2a", "2b", exitErrors, "x-key: xxxxx"),
		editOfFile("query", file, matching("{queryParams: [{name: key, value: hunter2a}]}"), "2a", "2b", exitErrors, "/?xxxxx"),
		editOfFile("authorization", "base/office.yaml", login, "2b", "2c", exitErrors, "header x-key=xxxxx"),
	})
}
