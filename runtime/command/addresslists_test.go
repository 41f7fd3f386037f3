package command

import (
	"fmt"
	"strings"
	"testing"
)

const (
	listsSite = `{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: c}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: g}, spec: {gatewayClassName: c, listeners: [{name: http, port: 8080, protocol: HTTP}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {ports: [{port: 80}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: admin},
 spec: {parentRefs: [{name: g}], hostnames: [admin.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: shop},
 spec: {parentRefs: [{name: g}], hostnames: [shop.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
`
	officeList = `---
{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: lists},
 spec: {library: address_lists, match: {kinds: [RoutePolicy]}, parameters: {lists: {office: [10.1.0.0/16], vpn: [10.2.0.0/16]}}}}
`
)

// adminPolicy returns a RoutePolicy for the route admin. It names no lists if lists is "".
func adminPolicy(name, lists, fields string) string {
	if lists != "" {
		name += fmt.Sprintf(", annotations: {chancery.dev/allow-lists: %q}", lists)
	}
	return yamlObject("chancery.dev/v1alpha1", "RoutePolicy", "name: "+name,
		"spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: admin}], "+fields+"}")
}

func TestRouteTestIsUndecidedOnlyForTheClientsOfUnknownLists(t *testing.T) {
	guard := adminPolicy("clients", "office", "ipAllow: [203.0.113.1], ipDeny: [203.0.113.2]")
	const forwarded, rejected = "backend: web.default:80", "status: 403"
	for name, c := range map[string]struct {
		objects, host, client, expect, flags string
		exit                                 int
	}{
		"unknown client":  {guard, "admin", "10.1.0.1", forwarded, "", 2},
		"unknown denial":  {guard, "admin", "10.1.0.1", rejected, "", 2},
		"own range":       {guard, "admin", "203.0.113.1", forwarded, "", 0},
		"deny list":       {guard, "admin", "203.0.113.2", rejected, "", 0},
		"other route":     {guard, "shop", "10.1.0.1", forwarded, "", 0},
		"accepted":        {guard, "admin", "10.1.0.1", rejected, "--allow-unchecked RoutePolicy/default/clients", 0},
		"with the Policy": {guard + officeList, "admin", "10.1.0.1", forwarded, "", 0},
		"Policy on trial": {guard + strings.Replace(officeList, "spec: {", "spec: {enforcement: dryrun, ", 1), "admin", "10.1.0.1", rejected, "", 0},
		"misspelled key":  {strings.Replace(adminPolicy("clients", "office", ""), "allow-lists", "allow-list", 1), "admin", "", rejected, "", 0},
	} {
		t.Run(name, func(t *testing.T) {
			tests := fmt.Sprintf("tests: [{name: t, request: {url: 'http://%s.test/', clientAddress: %q}, expect: {%s}}]", c.host, c.client, c.expect)
			enterRepository(t, "site.yaml", listsSite+c.objects, "tests.yaml", strings.Replace(tests, `, clientAddress: ""`, "", 1))
			out := expectCommand(t, "", "test site.yaml --tests tests.yaml "+c.flags, c.exit)
			if c.exit == 2 && !strings.Contains(out, "lacks the Policy with the named IP lists of RoutePolicy/default/clients") {
				t.Errorf("the reason is missing from\n%s", out)
			}
			expectCommand(t, "", "check site.yaml", 0)
		})
	}
}

func TestUnreadablePolicyWithListsClosesItsRoute(t *testing.T) {
	guard := strings.Replace(adminPolicy("clients", "office", ""), `annotations: {chancery.dev/allow-lists: "office"}`, "labels: {chancery.dev/allow-lists: [office]}", 1)
	enterRepository(t, "site.yaml", listsSite+officeList+guard)
	expectCommand(t, "", "check site.yaml", 1, "its targets respond with 503")
}

func TestUnknownListsHideNoWidening(t *testing.T) {
	const placeholder, login = "ipAllow: [0.0.0.0/32], ", "jwt: {providers: [{issuer: a, audiences: [a], remoteJwks: {url: 'https://auth.test'}}]}"
	const gap, widens = "lacks the Policy with the named IP lists", "no longer"
	office := adminPolicy("clients", "office", "")
	for name, c := range map[string]struct {
		old, now, want string
		exit           int
	}{
		"further list":        {office, adminPolicy("clients", "office, vpn", ""), gap, 2},
		"ipAllow":             {adminPolicy("clients", "office", "ipAllow: [10.9.0.0/16]"), adminPolicy("clients", "office", "ipAllow: [10.9.0.0/24]"), gap, 2},
		"order of the lists":  {adminPolicy("clients", "vpn,office", ""), adminPolicy("clients", "office, vpn", ""), "", 0},
		"timeout":             {office, adminPolicy("clients", "office", "timeouts: {request: 5s}"), "", 0},
		"new guard":           {"", office, "", 0},
		"deleted guard":       {office, "", widens, 1},
		"other guard":         {office, adminPolicy("partners", "vpn", ""), "replaced by named lists", 1},
		"removed login":       {adminPolicy("clients", "office", placeholder+login), adminPolicy("clients", "office", placeholder), widens, 1},
		"removed second list": {office + adminPolicy("inner", "", "ipAllow: [10.1.1.0/24]"), office, widens, 1},
		"deleted Policy":      {office + officeList, office, "", 0},
		"added placeholder":   {office + officeList, adminPolicy("clients", "office", placeholder) + officeList, "", 0},
		"supplied list":       {office + officeList, adminPolicy("clients", "office, vpn", "") + officeList, "10.2.0.0", 1},
	} {
		t.Run(name, func(t *testing.T) {
			enterRepository(t, "old/site.yaml", listsSite+c.old, "new/site.yaml", listsSite+c.now)
			expectCommand(t, "", "diff --access old new", c.exit, c.want)
		})
	}
}

func TestReplayIsUndecidedForUnknownLists(t *testing.T) {
	const line = `{"method":"GET","path":"/","authority":"admin.test","response_code":200,"response_flags":"-","upstream_host":"10.0.0.9:80",` +
		`"downstream_local_address":"10.0.0.1:8080","downstream_remote_address":"10.1.0.1:4000"}` + "\n"
	enterRepository(t, "site.yaml", listsSite+adminPolicy("clients", "office", ""), "lists.yaml", officeList, "access.log", line)
	expectCommand(t, "", "replay site.yaml --log access.log", 2, "1 undecided", "lacks the Policy with the named IP lists")
	expectCommand(t, "", "replay site.yaml --log access.log --with lists.yaml", 0, "1 same")
}

func TestIPRulesOmitThePlaceholderBesideOtherRanges(t *testing.T) {
	rule := yamlObject("chancery.dev/v1alpha1", "Policy", "name: show",
		`spec: {rego: "package chancery.route.show\nwarn contains concat(\" \", array.concat(input.route.ip_rules.allow, [\"end\"])) if true"}`)
	enterRepository(t, "site.yaml", listsSite+rule+adminPolicy("clients", "office", "ipAllow: [0.0.0.0/32]"), "lists.yaml", officeList)
	if out := expectCommand(t, "", "check site.yaml", 0, "CH-ATTACH-071"); strings.Contains(out, "0.0.0.0/32 end") {
		t.Errorf("the rule has a result for the missing list in\n%s", out)
	}
	expectCommand(t, "", "check site.yaml lists.yaml", 0, ": 10.1.0.0/16 end")
}

func TestWiderNamedListNamesItsPolicy(t *testing.T) {
	site := listsSite + adminPolicy("clients", "office", "")
	enterRepository(t, "old.yaml", site+officeList, "new.yaml", site+strings.Replace(officeList, "10.1.0.0/16", "10.0.0.0/8", 1))
	out := expectCommand(t, "", "diff --access old.yaml new.yaml", 1, "edit: spec.parameters.lists.office[0] of Policy/lists")
	if strings.Contains(out, "allow-lists-applied") {
		t.Errorf("the unedited RoutePolicy is a cause in\n%s", out)
	}
}
