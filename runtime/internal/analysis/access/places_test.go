package access

import (
	"fmt"
	"strings"
	"testing"
)

func selecting(name, selector, targetPort string) string {
	return object("v1", "Service", name, fmt.Sprintf("selector: {%s}, ports: [{name: http, port: 80, targetPort: %s}]", selector, targetPort))
}

func aliasOf(name, host string) string {
	return object("v1", "Service", name, "type: ExternalName, externalName: "+host+", ports: [{name: http, port: 80}]")
}

func deployment(name, labels, containers string) string {
	return object("apps/v1", "Deployment", name, fmt.Sprintf("template: {metadata: {labels: {%s}}, spec: {containers: [%s]}}", labels, containers))
}

func endpointsOf(service, ports, addresses string) string {
	return fmt.Sprintf("---\n{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: %s, namespace: app, "+
		"labels: {kubernetes.io/service-name: %[1]s}}, addressType: IPv4, ports: [%s], endpoints: [{addresses: [%s]}]}\n", service, ports, addresses)
}

// serviceEdit is an edit of the objects behind port 80 of the Service app/x. cause is "" if the Service gains no place.
type serviceEdit struct{ old, now, cause string }

func serviceEdits() map[string]serviceEdit {
	const (
		labels      = "app: x, env: prod"
		containers  = "{name: login, ports: [{name: http, containerPort: 4180}]}, {name: main, ports: [{name: app, containerPort: 8000}]}"
		movedName   = "{name: login, ports: [{name: login, containerPort: 4180}]}, {name: main, ports: [{name: http, containerPort: 8000}]}"
		unnamed     = "{name: main, ports: [{containerPort: 4180}, {containerPort: 8000}]}"
		port        = "{name: http, port: 4180}"
		selectorOfX = "edit: spec.selector.env of Service/app/x\n"
		portOfX     = "edit: spec.ports[0].targetPort of Service/app/x\n"
	)
	service, pods := selecting("x", labels, "4180"), deployment("x", labels, containers)
	base := service + pods
	edited := func(text string, pairs ...string) string { return strings.NewReplacer(pairs...).Replace(text) }
	manual := object("v1", "Service", "x", "ports: [{name: http, port: 80, targetPort: 4180}]")
	written := manual + endpointsOf("x", port, "10.0.0.1")
	twin, viaTwin := selecting("twin", labels, "4180"), aliasOf("x", "twin.app.svc.cluster.local")
	return map[string]serviceEdit{
		"other selector":          {base, edited(service, "prod", "dev") + pods, selectorOfX},
		"fewer labels":            {base, selecting("x", "app: x", "4180") + pods, selectorOfX},
		"first selector":          {manual + pods, base, "edit: spec.selector of Service/app/x\n"},
		"other port":              {base, selecting("x", labels, "8000") + pods, portOfX},
		"other unnamed port":      {service + deployment("x", labels, unnamed), selecting("x", labels, "8000") + deployment("x", labels, unnamed), portOfX},
		"name leaves the sidecar": {base, selecting("x", labels, "http") + deployment("x", labels, movedName), portOfX},
		"labels of unknown Pods":  {service, edited(service, "prod", "live"), selectorOfX},
		"labels of further Pods":  {base, edited(base, "prod", "live") + deployment("z", "app: x, env: live", containers), selectorOfX},
		"labels of another Service's Pods": {base + selecting("z", "env: prod, app: z", "4180"),
			selecting("x", "env: prod, tier: a", "4180") + deployment("x", "env: prod, tier: a", containers) + selecting("z", "env: prod, tier: a, app: z", "4180"),
			"of Service/app/x\n"},
		"number beside another sidecar": {selecting("x", labels, "http") + pods + deployment("z", labels, movedName),
			selecting("x", labels, "8000") + pods + deployment("z", labels, movedName), portOfX},
		"narrower selector for other Pods": {base + deployment("z", "app: z", containers),
			selecting("x", labels+", tier: a", "4180") + pods + deployment("z", labels+", tier: a", containers), "of Service/app/x\n"},
		"alias":                    {base, aliasOf("x", "a.test"), "of Service/app/x\n"},
		"target of an alias":       {viaTwin + twin, viaTwin + edited(twin, "prod", "dev"), "edit: spec.selector.env of Service/app/twin\n"},
		"further address":          {written, edited(written, "10.0.0.1", "10.0.0.1, 10.0.0.2"), "of EndpointSlice/app/x\n"},
		"other port of an address": {written, edited(written, "port: 4180}", "port: 8000}"), "edit: ports[0].port of EndpointSlice/app/x\n"},

		"label of the Service":      {base, edited(base, "namespace: app", "namespace: app, labels: {a: b}"), ""},
		"further port":              {base, edited(service, "ports: [", "ports: [{name: metrics, port: 90}, ") + pods, ""},
		"label renamed in both":     {base, edited(base, "app: x", "name: x"), ""},
		"label renamed with a twin": {base + twin, edited(base+twin, "app: x", "name: x"), ""},
		"narrower selector":         {service, edited(service, "prod", "prod, tier: a"), ""},
		"name of the port":          {base, selecting("x", labels, "http") + pods, ""},
		"number changes in both":    {base, edited(base, "4180", "4181"), ""},
		"only port changes in both": {edited(base, "name: http, containerPort", "containerPort"),
			edited(base, "name: http, containerPort", "containerPort", "4180", "4181"), ""},
		"renamed Deployment":         {base, selecting("x", labels, "http") + deployment("z", labels, containers), ""},
		"canary Deployment":          {base, base + deployment("canary", labels+", track: canary", containers), ""},
		"workload alone":             {selecting("x", labels, "http") + pods, selecting("x", labels, "http") + deployment("x", labels, movedName), ""},
		"alias for the same Pods":    {base + twin, viaTwin + twin + pods, ""},
		"fewer addresses":            {edited(written, "10.0.0.1", "10.0.0.1, 10.0.0.2"), written, ""},
		"further port of an address": {written, manual + endpointsOf("x", port+", {name: metrics, port: 90}", "10.0.0.1"), ""},
		"to another repository":      {base, "", ""},
		"from another repository":    {"", base, ""},
	}
}

func TestDiffReportsAServiceThatGainsAPlace(t *testing.T) {
	t.Parallel()
	guarded := func(fields string) string {
		return httpRoute("site", "/", "web", "") + guard("HTTPRoute", "site", fields)
	}
	for user, common := range map[string]string{
		"backend":        mapping("site", "/", "service: x"),
		"TCP backend":    object(emissaryAPI, "TCPMapping", "db", "port: 5432, service: 'x:80'"),
		"externalAuth":   guarded("externalAuth: {http: {url: 'http://x/check'}}"),
		"qualified host": guarded("externalAuth: {http: {url: 'http://x.app.svc.cluster.local/check'}}"),
		"remoteJwks":     guarded("jwt: {providers: [{issuer: a, audiences: [b], remoteJwks: {url: 'http://x.app/keys'}}]}"),
		"AuthService":    mapping("site", "/", "") + object(emissaryAPI, "AuthService", "auth", "auth_service: x"),
	} {
		cases := map[string]diffCase{}
		for name, edit := range serviceEdits() {
			cases[user+", "+name] = diffCase{common, edit.old, edit.now, edit.cause != "", edit.cause}
		}
		checkDiffs(t, false, cases)
	}
}

func TestDiffPassesAFurtherPlaceBehindAGuard(t *testing.T) {
	t.Parallel()
	site := httpRoute("site", "/", "x", "") + guard("HTTPRoute", "site", office)
	checkDiffs(t, false, map[string]diffCase{
		"other Pods": {site, selecting("x", "app: x", "80"), selecting("x", "app: z", "80"), false, ""},
	})
}

func TestDiffComparesTheMoveOfARouteByPlaces(t *testing.T) {
	t.Parallel()
	services := selecting("x", "app: x", "80") + selecting("twin", "app: x", "80") + selecting("debug", "app: x", "90")
	from := httpRoute("site", "/", "x", "")
	const port = "{name: main, ports: [{name: http, containerPort: 80}]}"
	byName := selecting("x", "tier: a", "http") + deployment("x", "tier: a", port) +
		selecting("admin", "tier: a, app: admin", "80") + deployment("admin", "tier: a, app: admin", strings.Replace(port, "http", "admin", 1))
	checkDiffs(t, false, map[string]diffCase{
		"Pods without the port's name": {byName, from, httpRoute("site", "/", "admin", ""), true, "the new backend may serve more"},
		"same place":                   {services, from, httpRoute("site", "/", "twin", ""), false, ""},
		"other port":                   {services, from, httpRoute("site", "/", "debug", ""), true, "the new backend may serve more"},
	})
}

func TestBackendsThatShareAPlaceAreOneBackend(t *testing.T) {
	t.Parallel()
	admin := officeRoute("admin", "b.test/", "admin") + selecting("admin", "app: admin", "8000")
	pods := deployment("admin", "app: admin, tier: a", "{name: main, ports: [{name: http, containerPort: 8000}]}")
	common := httpRoute("site", "/", "web", "") + admin
	tools := httpRoute("tools", "/tools", "x", "/")
	const shared = "whose backend app/admin/80 leads to the same Pods or addresses"
	manual := func(name string) string {
		return object("v1", "Service", name, "ports: [{name: http, port: 80}]") + endpointsOf(name, "{name: http, port: 80}", "10.0.0.1")
	}
	twin := selecting("x", "app: admin", "8000")
	mirror := func(filters string) string {
		return routeWith("m", "c.test/", "backendRefs: [{name: web, port: 80}], filters: ["+filters+"]")
	}
	checkDiffs(t, true, map[string]diffCase{
		"same selector":     {common + twin, "", tools, true, shared},
		"narrower selector": {common + selecting("x", "app: admin, track: canary", "8000"), "", tools, true, shared},
		"other labels":      {common + pods + selecting("x", "tier: a", "http"), "", tools, true, shared},
		"same address": {httpRoute("site", "/", "web", "") + officeRoute("admin", "b.test/", "admin") + manual("admin") + manual("x"),
			"", tools, true, shared},
		"retargeted": {common + tools, selecting("x", "app: x", "8000"), twin, true, shared},
		"mirror":     {common + twin, mirror(""), mirror("{type: RequestMirror, requestMirror: {backendRef: {name: x, port: 80}}}"), true, "copy"},
		"other port": {common + pods + selecting("x", "app: admin", "9443"), "", tools, false, "new route: "},
		"Pods without the port's name": {common + pods + selecting("x", "app: admin", "web") +
			deployment("z", "app: admin", "{name: main, ports: [{name: web, containerPort: 9000}]}"), "", tools, false, "new route: "},
		"other Pods":     {common + pods + selecting("x", "app: blog", "8000"), "", tools, false, "new route: "},
		"reached before": {admin + twin + httpRoute("site", "/", "x", ""), "", tools, false, ""},
	})
}
