package translators_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const port443 = "{name: https, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: tls}]}}"

func gatewayWithClients(listeners, settings string) string {
	return tlsSecret + gatewayWith(listeners, "infrastructure: {parametersRef: {group: '', kind: ConfigMap, name: clients}}") +
		"---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: clients, namespace: app}, data: {client.yaml: '{" + settings + "}'}}\n"
}

func reportsCode(r *translators.Result, code string) bool {
	return slices.ContainsFunc(r.Diagnostics, func(d snapshot.Diagnostic) bool { return d.Code.ID == code })
}

func TestInvalidClientSettingsAreRejected(t *testing.T) {
	t.Parallel()
	for _, settings := range []string{"idleTimeout: 5", "idleTimeout: -1s", "idleTimeout: 1us", "bufferLimitBytes: 1Mi", "bufferLimitBytes: 4000000000",
		"maxRequestHeaders: -1", "maxRequestHeadersKB: 8193", "ciphers: [ROT13]", "alpnProtocols: [h3]", "http3: true, proxyProtocol: true",
		"mergeSlashes: 2", "escapedSlashes: Forward", "headersWithUnderscores: true", "forwardedHeaders: 2", "defaultListener: [a]",
		"healthPath: /", "healthPath: healthz", "healthPath: /a/../b", "httpsRedirect: 2", "ports: [443]", "ports: {https: {}}", "ports: {0: {}}",
		"ports: {443: {minTLSVersion: 1.3}}", "trustedHops: 1, ports: {443: {trustedProxies: [10.0.0.1]}}", "listeners: {typo: {}}",
		"listeners: {https: {proxyProtocol: true}}", "proxyProtocol: true, listeners: {https: {http3: true}}", requireCA,
		"listeners: {https: {clientValidation: null}}", "listeners: {https: {clientValidation: {}}}",
		"listeners: {https: {clientValidation: {caCertificateRefs: [{kind: Secret, name: ca}], spkiHashes: [a]}}}"} {
		if r := compileAsInstalled(t, gatewayWithClients(port443, settings)); !reportsCode(r, "CH-GATEWAY-021") {
			t.Errorf("%s: got %v", settings, r.Diagnostics)
		}
	}
}

func TestGatewaysOfAPortAgreeOnLimits(t *testing.T) {
	t.Parallel()
	r := compileAsInstalled(t, gatewayWithClients(httpListener, "bufferLimitBytes: 4096")+gatewayNamed("second", "{name: a, port: 8080, protocol: HTTP, hostname: a.test}"))
	if got, limit := socketsAndErrors(r), r.Program.Listeners[0].BufferLimit; got != "!second public@:8080" || limit != 4096 {
		t.Errorf("got %s with the buffer limit %d", got, limit)
	}
}

func TestHTTP3UsesTheUDPPortOfTheService(t *testing.T) {
	t.Parallel()
	service := statusOf(t, compileAsInstalled(t, gatewayWithClients(port443, "http3: true")), "Gateway", "app", "public").Service
	if got := fmt.Sprint(service.Ports); got != "[{443 TCP 0} {443 UDP 0}]" {
		t.Errorf("the Service has the ports %s", got)
	}
	const tcp, udp = "{port: 443, targetPort: 62001}", ", {port: 443, protocol: UDP, targetPort: 62002}"
	for _, c := range []struct {
		listeners, ports, sockets string
		advertised                uint32
	}{
		{port443, tcp, "public@:62001", 0},
		{port443, tcp + udp, "public@:62001 public@:62002", 443},
		{port443 + ", {name: udp, port: 443, protocol: UDP}", tcp + udp, "public@:62001", 0},
		{strings.Replace(port443, "443", "8443", 1), tcp, "public@:8443 public@:8443", 443},
	} {
		r := compileAsInstalled(t, gatewayWithClients(c.listeners, "http3: true")+manifestOf("Service", "edge/"+service.Name, "ports: ["+c.ports+"]"))
		if got, port := socketsAndErrors(r), r.Program.RouteConfigs[0].VirtualHosts[0].HTTP3Port; got != c.sockets || port != c.advertised {
			t.Errorf("%+v: got %s, and alt-svc has port %d", c, got, port)
		}
	}
}

func TestForwardedPortIsThePublicPort(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		port, service string
		want          uint32
	}{
		"own Service":                    {"9443", "", 9443},
		"shared Service":                 {"8443", "", 443},
		"shared Service on another port": {"8443", manifestOf("Service", "edge/main", "ports: [{port: 444, targetPort: 8443}]"), 444},
	} {
		t.Run(name, func(t *testing.T) {
			r := compileAsInstalled(t, gatewayWithClients(strings.Replace(port443, "443", c.port, 1), "forwardedHeaders: true")+c.service)
			if got := r.Program.Listeners[0].Chains[0].HTTP.ForwardedPort; got != c.want {
				t.Errorf("got port %d, want %d", got, c.want)
			}
		})
	}
}

func TestHeaderVariablesGetANote(t *testing.T) {
	t.Parallel()
	for value, want := range map[string]bool{"%HOSTNAME%": true, "id=%REQ(x-id):8%": true, "100%": false, "%EF%BB%BF": false} {
		filter := "{type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: a, value: '" + value + "'}]}}"
		if r := compileRoutes(t, routeOf("HTTPRoute", "r", "rules: [{filters: ["+filter+"], "+toWeb+"}]")); reportsCode(r, "CH-GATEWAY-039") != want {
			t.Errorf("%s: got %v", value, r.Diagnostics)
		}
	}
}

func TestTrafficDistributionGetsANoteWhileIgnored(t *testing.T) {
	t.Parallel()
	st := newScenario(t, gatewayBase+gatewayWith(httpListener, ""))
	near := manifestOf("Service", "web", "trafficDistribution: PreferClose, ports: [{name: web, port: 80}]")
	for i, step := range []struct {
		edit string
		want bool
	}{
		{near, false}, {routeOf("HTTPRoute", "r", "rules: [{"+toWeb+"}]"), true}, {servicesNamed("other"), true},
		{servicesNamed("web"), false}, {near, true}, {routeOf("HTTPRoute", "r", ""), false},
	} {
		if _, r := st.edit(step.edit); reportsCode(r, "CH-CLUSTER-018") != step.want {
			t.Errorf("step %d: got %v", i, r.Diagnostics)
		}
	}
}

func TestOnlyFurtherBackendsGetAnotherSessionCookie(t *testing.T) {
	t.Parallel()
	const rule = "{matches: [{path: {value: %s}}], sessionPersistence: {sessionName: s}, backendRefs: [{name: %s, port: 80}]}, "
	rules := fmt.Sprintf(strings.Repeat(rule, 4), "/", "web", "/cart", "web", "/v1", "next", "/v2", "next")
	cookies := map[string]string{}
	for _, r := range compileRoutes(t, routeOf("HTTPRoute", "r", "rules: ["+rules+"]")).Program.RouteConfigs[0].VirtualHosts[0].Routes {
		cookies[r.Match.Path] = r.Features[0].SessionPersistence.Cookie
	}
	if cookies["/"] != "s" || cookies["/cart"] != "s" || cookies["/v1"] != cookies["/v2"] || !strings.HasPrefix(cookies["/v1"], "s-") {
		t.Errorf("got %v", cookies)
	}
}

func TestNginxClassUsesTheTargetPortOfAnExternalName(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		class, port string
		want        uint32
	}{{"nginx", "number: 80", 8080}, {"nginx", "name: a", 8080}, {"nginx", "name: b", 81}, {"nginx", "number: 82", 82}, {"ours", "number: 80", 80}} {
		input := clearListener + manifestOf("IngressClass", "ours", "controller: chancery.dev/ingress-controller") +
			manifestOf("Service", "web", "type: ExternalName, externalName: api.test, ports: [{name: a, port: 80, targetPort: 8080}, {name: b, port: 81, targetPort: http}]") +
			manifestOf("Ingress", "shop", "ingressClassName: "+c.class+", "+strings.Replace(plainIngress, "number: 80", c.port, 1))
		f := emissary.New(emissary.Options{AdoptIngressClasses: []string{"nginx"}})
		r := translators.New(translators.Options{FrontEnds: []translators.FrontEnd{f, ingress.New(f)}}).Compile(load(t, "in.yaml", input))
		if !slices.ContainsFunc(r.Program.Clusters, func(x *ir.Cluster) bool { return x.Service == "web" && x.Port == c.want }) {
			t.Errorf("%+v: no cluster has the port; %v", c, r.Diagnostics)
		}
	}
}
