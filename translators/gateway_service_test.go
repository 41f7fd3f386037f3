package translators_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/simulator/simtest"
)

const (
	port80       = "{name: web, port: 80, protocol: HTTP}"
	adoptingName = `chancery, annotations: {chancery.dev/adopt-classless: "true"}`
	plainIngress = "rules: [{host: shop.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]"
)

// compileAsInstalled compiles with the settings of the install manifest.
func compileAsInstalled(t *testing.T, input string) *translators.Result {
	f := emissary.New(emissary.Options{Namespace: "edge", DefaultListeners: true, GatewayServiceTemplate: "main"})
	gateways := gatewayapi.New(f, gatewayapi.Options{Services: &gatewayapi.Services{Template: "main", SharedPorts: []int32{8080, 8443}}})
	return translators.New(translators.Options{FrontEnds: []translators.FrontEnd{f, ingress.New(f), gateways}}).Compile(load(t, "in.yaml", gatewayBase+input))
}

// createdIn extends a name for manifestOf with the metadata of a stored object.
func createdIn(year int, name string) string {
	return fmt.Sprintf(`%s, uid: u%[2]d, creationTimestamp: "%[2]d-01-01T00:00:00Z"`, name, year)
}

func gatewayNamed(name, listeners string) string {
	return manifestOf("Gateway", name, "gatewayClassName: chancery, allowedListeners: {namespaces: {from: All}}, listeners: ["+listeners+"]")
}

// socketsAndErrors lists "owner@socket" for each listener, with "/tcp" if it only proxies TCP, and "!name" for each error.
func socketsAndErrors(r *translators.Result) string {
	var out []string
	for _, l := range r.Program.Listeners {
		address, port := l.Socket()
		out = append(out, fmt.Sprintf("%s@%s:%d", l.Origins[0].Name, strings.TrimPrefix(address, "0.0.0.0"), port))
		if len(l.Chains) == 1 && l.Chains[0].TCP != nil {
			out[len(out)-1] += "/tcp"
		}
	}
	for _, d := range r.Diagnostics {
		if d.Severity == snapshot.Error {
			out = append(out, "!"+d.Object.Name)
		}
	}
	slices.Sort(out)
	return strings.Join(out, " ")
}

func TestGatewayBindsThePortsOfItsService(t *testing.T) {
	input := manifestOf("IngressClass", adoptingName, "controller: chancery.dev/ingress-controller") + manifestOf("Ingress", "shop", plainIngress)
	for _, name := range []string{"one", "two"} {
		input += gatewayNamed(name, port80) + manifestOf("HTTPRoute", name, fmt.Sprintf(
			"parentRefs: [{name: %s}], hostnames: [%[1]s.test], rules: [{filters: [{type: RequestRedirect, requestRedirect: {hostname: www.%[1]s.test}}]}]", name))
	}
	service := statusOf(t, compileAsInstalled(t, input), "Gateway", "app", "one").Service.Name
	r := compileAsInstalled(t, input+manifestOf("Service", "edge/"+service, "ports: [{port: 80, targetPort: 62007}]"))
	if got, want := socketsAndErrors(r), "default:http@:8080 default:https@:8443 one@:62007 two@127.0.0.1:0"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for name, want := range map[string]string{"one": "Programmed", "two": "Pending"} {
		if got := statusOf(t, r, "Gateway", "app", name).Conditions[1]; got.Reason != want {
			t.Errorf("Gateway %s: got %v, want %s", name, got, want)
		}
		simtest.Expect(t, r.Program, "GET http://"+name+".test/", simtest.Redirect(302, "http://www."+name+".test/"))
	}
	if got := statusOf(t, r, "HTTPRoute", "app", "two").Parents[0].Conditions; got[len(got)-1].Reason != "Pending" {
		t.Errorf("the route of a pending Gateway: got %v, want Pending", got)
	}
	simtest.Expect(t, r.Program, "GET http://shop.test/", simtest.From("Ingress/app/shop"))
}

func TestPortOwnership(t *testing.T) {
	listener := func(year, port int) string {
		return manifestOf("Listener", createdIn(year, "listener"), fmt.Sprintf("port: %d, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}", port))
	}
	tcpMapping := func(port int) string {
		return strings.Replace(manifestOf("Mapping", createdIn(2025, "tcp"), fmt.Sprintf("port: %d, service: web", port)), "Mapping", "TCPMapping", 1)
	}
	set := func(parent, listeners string) string {
		return manifestOf("ListenerSet", createdIn(2025, "set"), "parentRef: {name: "+parent+"}, listeners: ["+listeners+"]")
	}
	shop := func(year int, class string) string {
		return manifestOf("IngressClass", createdIn(2010, adoptingName), "controller: chancery.dev/ingress-controller") + manifestOf("Ingress", createdIn(year, "shop"), class+plainIngress)
	}
	foreignClass := func(year int) string {
		return manifestOf("IngressClass", createdIn(year, "other"), "controller: example.test/other")
	}
	shared := gatewayNamed(createdIn(2020, "shared"), httpListener)
	oldClass := manifestOf("IngressClass", createdIn(2004, "old"), "controller: chancery.dev/ingress-controller")
	const defaults = "default:http@:8080 default:https@:8443"
	for name, test := range map[string]struct{ input, want string }{
		"newer Listener":                        {shared + listener(2025, 8080), "!listener shared@:8080"},
		"older Listener":                        {shared + listener(2015, 8080), "!shared listener@:8080"},
		"newer TCPMapping":                      {shared + tcpMapping(8080), "!tcp shared@:8080"},
		"newer ListenerSet of an older Gateway": {shared + gatewayNamed(createdIn(2015, "old"), "{name: a, port: 8443, protocol: HTTP}") + set("old", httpListener), "!set old@:8443 shared@:8080"},
		"8080 on an own Service":                {shared + gatewayNamed("own", port80+","+httpListener), "own@127.0.0.1:0 own@127.0.0.1:0 shared@:8080"},
		"reserved ports":                        {shared + listener(2015, 62000) + tcpMapping(64999) + set("shared", "{name: a, port: 63000, protocol: HTTP}"), "!listener !set !tcp shared@:8080"},
		"newer Ingress":                         {shared + shop(2025, ""), "default:https@:8443 shared@:8080"},
		"older Ingress":                         {shared + shop(2015, ""), "!shared " + defaults},
		"newer Listener on 8443":                {shop(2015, "") + listener(2025, 8443), "default:http@:8080 listener@:8443"},
		"newer Listener on 8080":                {shop(2015, "") + listener(2025, 8080), "default:https@:8443 listener@:8080"},
		"Listener from before the Ingress":      {shop(2015, "") + listener(2012, 8443), "listener@:8443"},
		"Listener from before the install":      {shop(2005, "ingressClassName: old, ") + oldClass + listener(2008, 8443), "listener@:8443"},
		"TCPMapping after an HTTP Listener":     {listener(2015, 9000) + tcpMapping(9000), "!tcp listener@:9000"},
		"TCPMapping after a default listener":   {shop(2015, "") + tcpMapping(8080), "!tcp " + defaults},
		"TCPMapping as old as the Listener":     {listener(2025, 9000) + tcpMapping(9000), "listener@:9000/tcp"},
		"TCPMapping after a TCP Listener":       {strings.Replace(listener(2015, 9000), "HTTP", "TCP", 1) + tcpMapping(9000), "listener@:9000/tcp"},
		"Listener on another port":              {shop(2015, "") + listener(2025, 9000), defaults + " listener@:9000"},
		"Ingress from before the install":       {shop(2005, ""), ""},
		"another controller came first":         {shop(2015, "") + foreignClass(2012), ""},
		"another controller came later":         {shop(2015, "") + foreignClass(2018), defaults},
		"Ingress of our class":                  {shop(2015, "ingressClassName: chancery, ") + foreignClass(2012), defaults},
		"Ingress of another class":              {shop(2015, "ingressClassName: other, ") + foreignClass(2018), ""},
	} {
		if got := socketsAndErrors(compileAsInstalled(t, test.input)); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestSharedGatewayWithInfrastructureKeepsItsAddress(t *testing.T) {
	r := compileAsInstalled(t, gatewayWith(httpListener, "infrastructure: {labels: {team: a}, annotations: {team: a}}"))
	service := statusOf(t, r, "Gateway", "app", "public").Service
	warnings := slices.DeleteFunc(slices.Clone(r.Diagnostics), func(d snapshot.Diagnostic) bool { return !strings.HasPrefix(d.Path, "spec.infrastructure.") })
	if service.Name != "main" || len(service.Labels)+len(service.Annotations) > 0 || len(warnings) != 2 {
		t.Errorf("got %+v with %v, want the unchanged main Service and 2 warnings", service, warnings)
	}
}

func TestGatewayOn8080KeepsItsAddresses(t *testing.T) {
	for address, want := range map[string]string{
		"type: IPAddress":  "public@:8080 true []",
		"value: 0.0.0.0":   "public@:8080 true []",
		"value: 127.0.0.2": "public@127.0.0.2:8080 true []",
		"value: 192.0.2.1": "public@127.0.0.1:0 false [192.0.2.1]",
	} {
		r := compileAsInstalled(t, gatewayWith(httpListener, "addresses: [{"+address+"}]"))
		service := statusOf(t, r, "Gateway", "app", "public").Service
		if got := fmt.Sprintf("%s %t %v", socketsAndErrors(r), service.Shared, service.Addresses); got != want {
			t.Errorf("%s: got %q, want %q", address, got, want)
		}
	}
}

func TestGatewayCannotConfigureThePlatformThroughItsService(t *testing.T) {
	r := compileAsInstalled(t, gatewayWith(port80,
		"infrastructure: {labels: {team: a, app.kubernetes.io/component: ambassador-service}, annotations: {team: a, getambassador.io/config: x, meta.helm.sh/release-name: x}}"))
	service, want := statusOf(t, r, "Gateway", "app", "public").Service, map[string]string{"team": "a"}
	warnings := slices.DeleteFunc(slices.Clone(r.Diagnostics), func(d snapshot.Diagnostic) bool { return d.Code.ID != "CH-GATEWAY-010" })
	if !maps.Equal(service.Labels, want) || !maps.Equal(service.Annotations, want) || len(warnings) != 3 {
		t.Errorf("got %+v with %v, want only %v and 3 warnings", service, warnings, want)
	}
}
