package command

import (
	"strings"
	"testing"
)

//test:race
func TestAccessReport(t *testing.T) {
	in := func(apiVersion string) func(kind, name, spec string) string {
		return func(kind, name, spec string) string {
			return yamlObject(apiVersion, kind, "namespace: shop, name: "+name, "spec: {"+spec+"}")
		}
	}
	emissary, gateway, envoyGateway := in(emissaryV3), in(gatewayV1), in("gateway.envoyproxy.io/v1alpha1")
	listener := func(protocol string) string {
		return emissary("Listener", "l", "port: 8080, securityModel: XFP, hostBinding: {namespace: {from: ALL}}, protocol: "+protocol)
	}
	mapping := func(name, fields string) string { return emissary("Mapping", name, "hostname: a.test, "+fields) }
	gatewayOf := func(fields string) string {
		return yamlObject(gatewayV1, "GatewayClass", "name: c", "spec: {controllerName: chancery.dev/gateway-controller}") +
			gateway("Gateway", "g", "gatewayClassName: c, listeners: [{name: l, port: 5353, "+fields+"}]")
	}
	route := func(kind, fields string) string {
		return gateway(kind, "r", "parentRefs: [{name: g}], rules: [{backendRefs: [{name: web, port: 80}]}], "+fields)
	}
	host := func(ca string) string {
		return emissary("Host", "h", "hostname: a.test, tlsSecret: {name: corp}, tls: {cert_required: true, ca_secret: "+ca+"}")
	}
	backendTLS := func(name string) string {
		return gateway("BackendTLSPolicy", "b", "targetRefs: [{group: '', kind: Service, name: web}], validation: {wellKnownCACertificates: System, hostname: "+name+"}")
	}
	var (
		clearText = listener("HTTP")
		auth      = emissary("AuthService", "auth", "auth_service: auth")
		site      = mapping("site", "prefix: /, service: web")
		open      = mapping("site", "prefix: /, service: web, bypass_auth: true")
		admin     = mapping("admin", "prefix: /admin/, service: admin")
		service   = in("v1")("Service", "web", "ports: [{name: t, port: 80}, {name: u, port: 80, protocol: UDP}]")
		pending   = in("cert-manager.io/v1")("Certificate", "corp", "") + in("cert-manager.io/v1")("Certificate", "public", "")
		private   = gateway("Gateway", "lan", "gatewayClassName: c, listeners: [{name: l, port: 5354, protocol: HTTP}]")
		namedPort = yamlObject("networking.k8s.io/v1", "Ingress", "namespace: shop, name: i, annotations: {kubernetes.io/ingress.class: ambassador}",
			"spec: {defaultBackend: {service: {name: web, port: {name: http}}}}")
		ipRules = yamlObject(emissaryV3, "Module", "name: ambassador", "spec: {config: {ip_allow: [{remote: 10.0.0.0/8}]}}")
	)
	for name, c := range map[string]struct {
		common, old, now string
		exit             int
		want             string
	}{
		"UDP":                                {gatewayOf("protocol: UDP") + service, "", route("UDPRoute", ""), 1, "exposed: UDP datagram (port 5353)"},
		"TCP":                                {gatewayOf("protocol: TCP") + service, "", route("TCPRoute", ""), 1, "exposed: TCP connection (port 5353)"},
		"TLS":                                {gatewayOf("protocol: TLS, tls: {mode: Passthrough}") + service, "", route("TLSRoute", "hostnames: [a.test]"), 1, `TLS connection (port 5353, SNI "a.test")`},
		"guarded backend":                    {clearText + auth + admin, open, strings.Replace(open, "web", "admin", 1), 1, "every route to the new backend required authentication"},
		"next version of a backend":          {clearText + auth + admin, open, strings.Replace(open, "web", "web-v2", 1), 1, "may widen: GET http://a.test/ "},
		"next version of a guarded backend":  {clearText + auth + admin, site, strings.Replace(site, "web", "web-v2", 1), 0, "does not widen."},
		"same Service":                       {clearText, site, mapping("renamed", "prefix: /, service: web.shop.svc.cluster.local"), 0, "does not widen."},
		"uncovered diagnostics":              {clearText, mapping("site", "prefix: /, service: web, precedence: 1"), site, 1, "exposed: GET http://a.test/ambassador/v0/ "},
		"new route that excludes the probes": {clearText, "", mapping("site", "prefix: /, service: web, precedence: 1"), 1, "exposed: GET http://a.test/ "},
		"PROXY protocol":                     {site + ipRules, clearText, listener("HTTPPROXY"), 1, "different proxy hop"},
		"built-in routes count once":         {clearText + site, ipRules, "", 1, "(changes: 2)"},
		"other pending CA":                   {listener("HTTPS") + site + pending, host("corp"), host("public"), 1, "trusted CAs"},
		"same pending CA":                    {listener("HTTPS") + site + pending, host("corp"), host("corp"), 0, "does not widen."},
		"other backend name":                 {gatewayOf("protocol: HTTP") + service + route("HTTPRoute", ""), backendTLS("a.test"), backendTLS("b.test"), 1, "other CAs or names"},
		"no Listener":                        {site, "", admin, 2, "no listener of the input serves it"},
		"no AuthService":                     {clearText, site, open, 2, "Mapping/shop/site: it sets bypass_auth"},
		"no Service":                         {gatewayOf("protocol: HTTP"), "", route("HTTPRoute", ""), 1, "reaches shop/web/80 "},
		"no Service, UDP":                    {gatewayOf("protocol: UDP"), "", route("UDPRoute", ""), 1, "exposed: UDP datagram"},
		"no Service, same route":             {gatewayOf("protocol: HTTP"), route("HTTPRoute", ""), route("HTTPRoute", "hostnames: [a.test]"), 0, "does not widen."},
		"no Service, other Gateway":          {gatewayOf("protocol: HTTP") + private, strings.Replace(route("HTTPRoute", ""), "{name: g}", "{name: lan}", 1), route("HTTPRoute", ""), 1, "served by Gateway/shop/g\n"},
		"no Service, named port":             {clearText, "", namedPort, 1, "through Ingress/shop/i"},
		"removed Service":                    {gatewayOf("protocol: HTTP"), service, route("HTTPRoute", ""), 1, "not compared: Service/shop/web is removed"},
		"other controller":                   {strings.Replace(gatewayOf("protocol: HTTP"), "chancery.dev/", "example.com/", 1) + service, "", route("HTTPRoute", ""), 4, "use --adopt-gateway-classes c"},
		"Helm release":                       {clearText, "", in("helm.toolkit.fluxcd.io/v2")("HelmRelease", "web", ""), 4, "not compared: HelmRelease/shop/web changed"},
		"edited SecurityPolicy":              {clearText, envoyGateway("SecurityPolicy", "p", "authorization: {defaultAction: Deny}"), envoyGateway("SecurityPolicy", "p", "authorization: {defaultAction: Allow}"), 4, "not compared: SecurityPolicy/shop/p changed"},
		"removed ClientTrafficPolicy":        {clearText, envoyGateway("ClientTrafficPolicy", "p", "tls: {clientValidation: {}}"), "", 4, "not compared: ClientTrafficPolicy/shop/p changed"},
		"no Secret":                          {listener("HTTPS") + host("corp") + auth, site, open, 1, "there is no Secret"},
	} {
		t.Run(name, func(t *testing.T) {
			enterRepository(t, "old.yaml", c.common+c.old, "new.yaml", c.common+c.now)
			expectCommand(t, "", "diff --access --publish-diagnostics --fail-on-warning old.yaml new.yaml", c.exit, c.want)
			if c.exit == exitWarning {
				expectCommand(t, "", "diff --access --format markdown old.yaml new.yaml", 0, "Not compared: ")
				expectCommand(t, "", "diff --access --format json old.yaml new.yaml", 0, `"unchecked"`)
			}
		})
	}
}

func TestAccessOfUnrenderedKustomization(t *testing.T) {
	const patched = "resources: [routes.yaml]\npatches:\n- patch: '[{op: add, path: /spec/bypass_auth, value: true}]'\n  target: "
	for _, c := range []struct {
		kustomization string
		exit          int
		want          string
	}{
		{patched + "{kind: Mapping}", 2, "inline patches"},
		{patched + "{name: shop}", 2, "inline patches"},
		{patched + "{kind: Deployment}", 0, "does not widen."},
		{"resources: [routes.yaml, ../base]", 2, "../base"},
		{"resources: []", 2, "the omission of routes.yaml"},
	} {
		enterRepository(t, "old/routes.yaml", working, "new/routes.yaml", working, "new/kustomization.yaml", c.kustomization)
		expectCommand(t, "", "diff --access old new", c.exit, c.want)
		expectCommand(t, "", "diff --access old new/routes.yaml", 0)
	}
}

func TestAccessRejectsOnlyUnrenderedChanges(t *testing.T) {
	var (
		added    = yamlObject(emissaryV3, "Mapping", "name: added", "spec: {hostname: '*', prefix: /added/, service: added}")
		patch    = yamlObject(emissaryV3, "Mapping", "name: shop", "spec: {bypass_auth: false}")
		replicas = yamlObject("apps/v1", "Deployment", "name: web", "spec: {replicas: 1}")
		variable = yamlObject(emissaryV3, "Mapping", "name: v", "spec: {hostname: '*', prefix: /v/, service: v, timeout_ms: '${TIMEOUT}'}")
		template = yamlObject(emissaryV3, "Mapping", "name: c", "spec:\n  prefix: {{ .Values.prefix }}")
		job      = yamlObject("batch/v1", "Job", "name: j", "spec:\n  parallelism: {{ .Values.n }}")
	)
	base := map[string]string{
		"routes.yaml": working, "variable.yaml": variable,
		"app/kustomization.yaml": "components: [../guard]\npatches: [{path: patch.yaml}, {path: replicas.yaml}]\nimages: [{name: web, newTag: v1}]",
		"app/patch.yaml":         patch, "app/replicas.yaml": replicas,
		"guard/kustomization.yaml": "patches: [{patch: '[{op: add, path: /spec/bypass_auth, value: false}]', target: {kind: Mapping, name: a}}]",
		"chart/Chart.yaml":         "name: c", "chart/values.yaml": "prefix: /c/", "chart/templates/m.yaml": template,
		"jobs/Chart.yaml": "name: j", "jobs/values.yaml": "n: 1", "jobs/templates/j.yaml": job,
	}
	for _, c := range []struct {
		file, from, to string
		exit           int
		want           string
	}{
		{"routes.yaml", "", "", 0, "unchanged parts of the input"},
		{"routes.yaml", "", added + "---\n", 1, "/added/"},
		{"app/replicas.yaml", "1}", "2}", 0, "could be compared"},
		{"app/kustomization.yaml", "newTag: v1", "newTag: v2", 0, "could be compared"},
		{"jobs/values.yaml", "1", "2", 0, "could be compared"},
		{"variable.yaml", "", "# a comment\n", 0, "unchanged parts of the input"},
		{"variable.yaml", "/v/", "/", 2, "new/variable.yaml"},
		{"app/patch.yaml", "false", "true", 2, "new/app/kustomization.yaml"},
		{"app/kustomization.yaml", "../guard", "", 2, "new/guard/kustomization.yaml"},
		{"guard/kustomization.yaml", "name: a", "name: b", 2, "new/guard/kustomization.yaml"},
		{"chart/values.yaml", "/c/", "/", 2, "new/chart/Chart.yaml"},
	} {
		var files []string
		for name, text := range base {
			if files = append(files, "old/"+name, text); name == c.file {
				text = strings.Replace(text, c.from, c.to, 1)
			}
			files = append(files, "new/"+name, text)
		}
		enterRepository(t, files...)
		expectCommand(t, "", "diff --access old new", c.exit, c.want)
	}

	const overlay = "resources: [../base, routes.yaml]"
	for change, exit := range map[string]int{patch: 0, added: 2} {
		enterRepository(t, "old/prod/kustomization.yaml", overlay, "old/prod/routes.yaml", working, "old/base/kustomization.yaml", "resources: [a.yaml]", "old/base/a.yaml", patch,
			"new/prod/kustomization.yaml", overlay, "new/prod/routes.yaml", working, "new/base/kustomization.yaml", "resources: [a.yaml]", "new/base/a.yaml", change)
		expectCommand(t, "", "diff --access old/prod new/prod", exit, map[int]string{0: "1 unchanged part", 2: "../base"}[exit])
	}
}

func TestAllowNewRoutesFlag(t *testing.T) {
	enterRepository(t, "old.yaml", working, "new.yaml", working+yamlObject(emissaryV3, "Mapping", "name: blog", "spec: {hostname: shop.example.com, prefix: /blog/, service: blog}"))
	expectCommand(t, "", "diff --access old.yaml new.yaml", 1, "exposed: ")
	expectCommand(t, "", "diff --access --allow-new-routes old.yaml new.yaml", 0, "new route: GET http://shop.example.com/blog/")
	expectCommand(t, "", "diff --access --allow-new-routes --format markdown old.yaml new.yaml", 0, "| new route |", "| `Mapping/default/blog is added` |")
	expectCommand(t, "", "diff --access --allow-new-routes --format json old.yaml new.yaml", 0, `"changes": []`, `"newRoutes"`)
	expectCommand(t, "", "diff --allow-new-routes old.yaml new.yaml", 2, "requires --access")
}

func TestInputServicesOfSeparateApplications(t *testing.T) {
	service := yamlObject("v1", "Service", "name: web", "spec: {ports: [{port: 80}]}")
	enterRepository(t, "a/s.yaml", service, "b/s.yaml", service, "c/s.yaml", service+service)
	expectCommand(t, "", "check a b", 0, "check each one separately")
	expectCommand(t, "", "check c", 1, "CH-FILE-021")
}
