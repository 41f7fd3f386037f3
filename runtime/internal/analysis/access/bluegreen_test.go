package access

import (
	"fmt"
	"strings"
	"testing"
)

func coloredService(name, group string, targetPort int) string {
	return fmt.Sprintf("---\n{apiVersion: v1, kind: Service, metadata: {name: %s, namespace: app, annotations: {%s: %q}}, "+
		"spec: {selector: {color: %[1]s}, ports: [{port: 80, targetPort: %[4]d}]}}\n", name, BlueGreenAnnotation, group, targetPort)
}

var blue, green = coloredService("blue", "shop", 8080), coloredService("green", "shop", 8080)

func TestDiffPassesASwitchBetweenBlueAndGreen(t *testing.T) {
	t.Parallel()
	to := func(service string) string { return httpRoute("site", "/", service, "") }
	weighted := func(toBlue int) string {
		return routeWith("site", "a.test/", fmt.Sprintf("backendRefs: [{name: blue, port: 80, weight: %d}, {name: green, port: 80, weight: %d}]", toBlue, 100-toBlue))
	}
	preview := func(service string) string { return officeRoute("preview", "b.test/", service) }
	stream := func(service string) string {
		return object(emissaryAPI, "TCPMapping", "t", "port: 9000, service: "+service)
	}
	pair := blue + green
	const open = "the route is open, and the new backend may serve more"
	checkDiffs(t, false, map[string]diffCase{
		"HTTPRoute":         {pair, to("blue"), to("green"), false, ""},
		"Ingress":           {pair, ingressOf("i", "a.test", "/", "blue"), ingressOf("i", "a.test", "/", "green"), false, ""},
		"Mapping":           {pair, mapping("m", "/", "service: blue"), mapping("m", "/", "service: green"), false, ""},
		"TCP":               {pair, stream("blue"), stream("green"), false, ""},
		"weights":           {pair, weighted(100), weighted(0), false, ""},
		"first share":       {pair, weighted(100), weighted(90), false, ""},
		"guarded preview":   {pair, to("blue") + preview("green"), to("green") + preview("blue"), false, ""},
		"lost guard":        {pair, to("blue") + guard("HTTPRoute", "site", office), to("green"), true, "weakened: "},
		"lost TLS":          {pair, mapping("m", "/", "service: 'https://blue:80'"), mapping("m", "/", "service: green"), true, open},
		"other rewrite":     {pair, httpRoute("site", "/", "blue", "/public"), to("green"), true, open},
		"unmarked Service":  {pair, to("blue"), to("web"), true, open},
		"from unmarked one": {pair, to("web"), to("green"), true, open},
		"other group":       {blue + coloredService("green", "admin", 8080), to("blue"), to("green"), true, open},
		"no login proxy":    {coloredService("blue", "shop", 4180) + green, to("blue"), to("green"), true, open},
		"new Service":       {blue, to("blue"), green + to("green"), true, open},
		"removed Service":   {green, blue + to("blue"), to("green"), true, open},
		"other namespace": {blue + strings.Replace(green, "namespace: app", "namespace: b", 1),
			mapping("m", "/", "service: blue"), mapping("m", "/", "service: green.b"), true, "another tenant's backend"},
	})
}

func TestDiffReportsTheEditsOfAGroupWithoutRoutes(t *testing.T) {
	t.Parallel()
	edited := func(from, to string) string { return strings.Replace(green, from, to, 1) }
	unmarked, manual := coloredService("green", "", 8080), edited("selector: {color: green}, ", "")
	alias := func(to string) string {
		return edited("selector: {color: green}", "type: ExternalName, externalName: "+to)
	}
	endpoints := func(addresses string) string {
		return "---\n{apiVersion: v1, kind: Endpoints, metadata: {name: green, namespace: app}, subsets: [{addresses: [" + addresses + "], ports: [{port: 8080}]}]}\n"
	}
	const joins, moves = "may widen: any request\n    Service/app/green joins the group \"shop\"", "Service/app/green leads elsewhere"
	checkDiffs(t, false, map[string]diffCase{
		"new mark":         {blue, unmarked, green, true, joins},
		"new Service":      {blue, "", green, true, joins},
		"other group":      {blue, coloredService("green", "admin", 8080), green, true, joins},
		"selector":         {"", green, edited("color: green", "color: red"), true, moves},
		"target port":      {"", green, edited("8080", "9090"), true, moves},
		"further port":     {"", green, edited("ports: [{", "ports: [{name: a, port: 81}, {name: b, "), true, moves},
		"ExternalName":     {"", alias("a.test"), alias("b.test"), true, moves},
		"its target":       {alias("blue.app.svc.cluster.local"), blue, strings.Replace(blue, "color: blue", "color: red", 1), true, moves},
		"own endpoints":    {manual, endpoints("{ip: 192.0.2.1}"), endpoints("{ip: 192.0.2.2}"), true, moves},
		"fewer endpoints":  {manual, endpoints("{ip: 192.0.2.1}, {ip: 192.0.2.2}"), endpoints("{ip: 192.0.2.2}"), false, ""},
		"other Pods":       {green, endpoints("{ip: 192.0.2.1}"), endpoints("{ip: 192.0.2.2}"), false, ""},
		"label":            {"", green, edited("namespace: app", "namespace: app, labels: {a: b}"), false, ""},
		"removed mark":     {blue, green, unmarked, false, ""},
		"removed Service":  {blue, green, "", false, ""},
		"unmarked Service": {"", unmarked, strings.Replace(unmarked, "8080", "9090", 1), false, ""},
	})
}
