package translators_test

import (
	"encoding/json"
	"maps"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/simulator/simtest"
)

const (
	listenerFilter = "filters: {requests: [{type: ExternalAuth}]}"
	forwardToWeb   = "backendRefs: [{name: web, port: 80}]"
)

func TestUnknownFieldsCloseTheirListeners(t *testing.T) {
	t.Parallel()
	const open = "the endpoints of k8s/app/web/80"
	input := func(gateway, listener, set string) string {
		return gatewayWith(httpListener+", {name: a, hostname: a.test, port: 8080, protocol: HTTP, "+listener+"}", "allowedListeners: {namespaces: {from: All}}, "+gateway) +
			manifestOf("ListenerSet", "set", "parentRef: {name: public}, listeners: [{name: s, hostname: s.test, port: 8080, protocol: HTTP, "+set+"}]")
	}
	st := newScenario(t, gatewayBase+manifestOf("HTTPRoute", "r", "parentRefs: [{name: public}, {kind: ListenerSet, name: set}], rules: [{"+forwardToWeb+"}]"))
	for _, c := range []struct{ input, listener, set, rest string }{
		{input("", listenerFilter, ""), "503", open, open},
		{input("", "", listenerFilter), open, "503", open},
		{input("authentication: {required: true}", "", ""), "503", "503", "503"},
		{input("", "allowedRoutes: {namespaces: {from: Selector, selector: {matchLabel: {a: b}}}}", ""), "503", open, open},
		{input("description: x", "filters: {requests: []}", "filters: null"), open, open, open},
		{input("tls: {frontnd: {a: b}}", "", ""), open, open, open},
	} {
		_, r := st.edit(c.input)
		expectRoutes(t, r, "a.test/ => "+c.listener, "s.test/ => "+c.set, "b.test/ => "+c.rest)
	}
	_, r := st.edit(input("", listenerFilter, ""))
	expectDiagnostics(t, r, "warning CH-API-005 public spec.listeners[1].filters", "error CH-GATEWAY-013 public spec.listeners[1]", "warning CH-GATEWAY-013 r spec.parentRefs[0]")
	if accepted := statusOf(t, r, "Gateway", "app", "public").Listeners[1].Conditions[0]; accepted.True {
		t.Errorf("the listener has the condition %v", accepted)
	}
	// Stored state and mutations decode Raw again.
	o := r.Snapshot.Get(api.KindGateway, "app", "public")
	if again, _ := api.Decode(o.Raw, snapshot.Source{}, nil); !maps.Equal(again.Undecoded, o.Undecoded) {
		t.Errorf("Raw has lost the field: %s", o.Raw)
	}
}

func TestUnknownFieldsCloseTLSAndTCPListeners(t *testing.T) {
	t.Parallel()
	https := gatewayWith("{name: l, port: 8443, protocol: HTTPS, tls: {certificateRefs: [{name: tls}]}}", "tls: {frontnd: {a: b}}")
	_, r := newScenario(t, gatewayBase).edit(tlsSecret + https + routeOf("HTTPRoute", "r", "rules: [{"+forwardToWeb+"}]"))
	simtest.Expect(t, r.Program, "GET https://a.test:8443/", simtest.Status(503))
	for field, want := range map[string]string{"sources: [192.0.2.0/24]": "!public", "sources: []": "public@:9000/tcp"} {
		r := newScenario(t, gatewayBase+gatewayWith("{name: l, port: 9000, protocol: TCP, "+field+"}", "")+routeOf("TCPRoute", "r", "rules: [{"+forwardToWeb+"}]")).last
		if got := socketsAndErrors(r); got != want {
			t.Errorf("%s: got %s, want %s", field, got, want)
		}
	}
}

func TestRoutabilityGetsNoPublicService(t *testing.T) {
	t.Parallel()
	for routability, want := range map[string]int{"Cluster": 0, "example.com/vpc": 0, "''": 1} {
		r := compileAsInstalled(t, gatewayWith(port80, "addresses: [{routability: "+routability+"}]"))
		ports := statusOf(t, r, "Gateway", "app", "public").Service.Ports
		if len(ports) != want || len(r.Program.Listeners) != want {
			t.Errorf("%s: got %d Service ports and %d listeners, want %d", routability, len(ports), len(r.Program.Listeners), want)
		}
	}
}

func TestRouteFieldsOfGatewayAPI17(t *testing.T) {
	t.Parallel()
	auth := func(header, size string) string {
		return "filters: [{type: ExternalAuth, externalAuth: {protocol: HTTP, backendRef: {name: next, port: 80}, " +
			"http: {allowedResponseHeaders: [" + header + "]}, forwardBody: {maxSize: " + size + "}}}]"
	}
	for _, c := range []struct{ rule, ir, code string }{
		{auth("X-User", "1048576"), ":1048576", ""},
		{auth("X-User", "65535"), ":65535", ""},
		{auth("X-User", "4294967296"), "", "CH-API-004"},
		{auth("Content-Length", "0"), `"status":500`, "CH-GATEWAY-010"},
		{auth("':authority'", "0"), `"status":500`, "CH-GATEWAY-010"},
		{auth("X-User-*", "0"), `"status":500`, "CH-GATEWAY-010"},
		{auth("X-User], allowedHeaders: [X-Token-*", "0"), `"requestHeaders":["authorization"]`, "CH-GATEWAY-009"},
		{auth("", "0"), `"allResponseHeaders":true`, "CH-GATEWAY-014"},
		{"sessionPersistence: {absoluteTimeout: 1m, cookie: {name: cart, path: /shop, lifetimeType: Permanent}}", `"cookie":"cart","path":"/shop","ttlSeconds":60`, ""},
		{"sessionPersistence: {type: Header, header: {name: X-Cart}}", `"header":"x-cart"`, ""},
		{"sessionPersistence: {cookie: {path: '/; Domain=a.test'}}", `"status":500`, "CH-GATEWAY-009"},
		{"sessionPersistence: {cookie: 7}", "", "CH-API-004"},
		{"sessionPersistence: {sessionName: 7}", "", "CH-API-004"},
		{"sessionPersistence: {sessionName: old, cookie: {name: new}}", `"cookie":"new"`, ""},
		{"sessionPersistence: {sessionName: old, cookieConfig: {lifetime: Permanent}}", `"cookie":"old"`, "CH-API-005"},
		{auth("X-User", "-1"), `"status":500`, "CH-GATEWAY-009"},
	} {
		r := compileRoutes(t, routeOf("HTTPRoute", "r", "rules: [{"+c.rule+", "+forwardToWeb+"}]"))
		code := ""
		for _, d := range r.Diagnostics {
			if d.Severity != snapshot.Info {
				code += d.Code.ID
			}
		}
		text, err := json.Marshal(r.Program.RouteConfigs)
		if err != nil || code != c.code || !strings.Contains(string(text), c.ir) {
			t.Errorf("%s: want %s and %q, got %v %v\n%s", c.rule, c.ir, c.code, err, r.Diagnostics, text)
		}
	}
}
