package translators_test

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/simulator/simtest"
)

const (
	sharingHTTP  = "{name: http, port: 8080, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}"
	sharingHTTPS = "{name: https, port: 8443, protocol: HTTPS, hostname: '*.test', tls: {certificateRefs: [{name: cert}]}, allowedRoutes: {namespaces: {from: All}}}"
	sharingSetup = `---
{apiVersion: v1, kind: Secret, metadata: {name: cert, namespace: edge}, type: kubernetes.io/tls, data: {tls.crt: $CERT, tls.key: $KEY, ca.crt: $CERT}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: pooled},
 spec: {controllerName: chancery.dev/gateway-controller, parametersRef: {group: chancery.dev, kind: Pool, name: p}}}
`
)

// onlyOwnServices are the settings of the install guide.
var onlyOwnServices = gatewayapi.Options{Services: &gatewayapi.Services{Template: "main"}}

// annotatedGateway describes the Gateway "g". Its zero value shares the default listeners.
type annotatedGateway struct {
	namespace, key, value, class, listeners, spec string
	// others are further manifests.
	others string
}

// compile adds an Ingress for shop.test, and a route that redirects /moved there.
func (g annotatedGateway) compile(t *testing.T, options gatewayapi.Options) *translators.Result {
	namespace := cmp.Or(g.namespace, "edge")
	id := fmt.Sprintf("%s/g, annotations: {chancery.dev/%s: %q}", namespace, cmp.Or(g.key, "serves-ingresses"), cmp.Or(g.value, "true"))
	listeners := cmp.Or(g.listeners, sharingHTTP+", "+sharingHTTPS)
	input := manifestOf("Gateway", id, "gatewayClassName: "+cmp.Or(g.class, "chancery")+", listeners: ["+listeners+"], "+g.spec) +
		manifestOf("IngressClass", adoptingName, "controller: chancery.dev/ingress-controller") + manifestOf("Ingress", "shop", plainIngress) +
		manifestOf("HTTPRoute", "moved", "parentRefs: [{name: g, namespace: "+namespace+"}], hostnames: [shop.test], "+
			"rules: [{matches: [{path: {value: /moved}}], filters: [{type: RequestRedirect, requestRedirect: {hostname: new.test}}]}]")
	template := cmp.Or(options.Services, &gatewayapi.Services{}).Template
	f := emissary.New(emissary.Options{Namespace: "edge", DefaultListeners: true, AdoptGatewayClasses: []string{"vendor"}, GatewayServiceTemplate: template})
	compiler := translators.New(translators.Options{FrontEnds: []translators.FrontEnd{f, ingress.New(f), gatewayapi.New(f, options)}})
	return compiler.Compile(load(t, "in.yaml", gatewayBase+sharingSetup+input+g.others))
}

// problemsOfGateway returns the errors and warnings of the Gateway "g", each as its code and message.
func problemsOfGateway(r *translators.Result) (lines []string) {
	for _, d := range r.Diagnostics {
		if d.Object.Name == "g" && d.Severity != snapshot.Info {
			lines = append(lines, d.Code.ID+" "+d.Message)
		}
	}
	return lines
}

func TestGatewayThatServesIngressesHasTheirAddress(t *testing.T) {
	t.Parallel()
	listener := "port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}"
	for name, c := range map[string]struct {
		options gatewayapi.Options
		others  string
	}{
		"no Services":                       {},
		"a Service for every other Gateway": {options: onlyOwnServices},
		"an address range":                  {options: gatewayapi.Options{Addresses: netip.MustParsePrefix("127.9.0.0/24")}},
		"another installation's Listener":   {onlyOwnServices, manifestOf("Listener", "edge/l", "ambassador_id: [other], "+listener)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := annotatedGateway{others: c.others}.compile(t, c.options)
			testenv.Equal(t, "problems", problemsOfGateway(r), nil)
			status := statusOf(t, r, "Gateway", "edge", "g")
			testenv.Equal(t, "conditions", conditions(status.Conditions), []string{"Accepted", "Programmed"})
			testenv.Equal(t, "has its own address", len(status.Addresses) > 0 || status.Service != nil && !status.Service.Shared, false)
			location := "http://new.test/moved"
			if c.options.Services == nil {
				location = "http://new.test:8080/moved"
			}
			simtest.Expect(t, r.Program, "GET http://shop.test:8080/moved", simtest.Redirect(302, location))
			simtest.Expect(t, r.Program, "GET http://shop.test:8080/", simtest.From("Ingress/app/shop"))
		})
	}
}

func TestAnnotationWithoutEffectIsReportedAndMovesNoGateway(t *testing.T) {
	t.Parallel()
	const ignored = "CH-GATEWAY-060 annotation chancery.dev/serves-ingresses has no effect: "
	listener := manifestOf("Listener", "edge/l", "port: 8443, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}")
	for name, c := range map[string]struct {
		gateway annotatedGateway
		want    string
	}{
		"turned off":       {annotatedGateway{value: "false"}, ""},
		"mistyped value":   {annotatedGateway{value: "True"}, ignored + `its value is "True"`},
		"mistyped key":     {annotatedGateway{key: "serve-ingress"}, "CH-GATEWAY-060 annotation chancery.dev/serve-ingress has no effect"},
		"a team's Gateway": {annotatedGateway{namespace: "app", listeners: sharingHTTP}, ignored + "app is not a namespace of the platform"},
		"adopted class":    {annotatedGateway{class: "vendor"}, ignored + "the Gateway's class belongs to another controller"},
		"pool":             {annotatedGateway{class: "pooled"}, ignored + "the Gateway's class has a parametersRef"},
		"internal on 80":   {annotatedGateway{listeners: port80, spec: "infrastructure: {annotations: {" + internalOnGKE + "}}"}, "CH-GATEWAY-061"},
		"other protocol":   {annotatedGateway{listeners: "{name: a, port: 8443, protocol: HTTP}"}, ignored + "the Gateway has no listener for"},
		"fixed address":    {annotatedGateway{spec: "addresses: [{value: 192.0.2.1}]"}, ignored + "the Gateway requests an address"},
		"Listener":         {annotatedGateway{others: listener}, ignored + "Listener/edge/l replaces the default listeners"},
		"internal":         {annotatedGateway{spec: "infrastructure: {annotations: {" + internalOnGKE + "}}"}, "CH-GATEWAY-061 the Gateway asks for an internal"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := c.gateway.compile(t, onlyOwnServices)
			got := problemsOfGateway(r)
			if len(got) != min(len(c.want), 1) || !strings.HasPrefix(cmp.Or(got...), c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
			status := statusOf(t, r, "Gateway", cmp.Or(c.gateway.namespace, "edge"), "g")
			testenv.Equal(t, "is on the main Service", status.ServesIngresses || status.Service.Shared, false)
		})
	}
}

func TestInternalGatewayWithoutAServiceLeavesThePortsToIngresses(t *testing.T) {
	t.Parallel()
	r := annotatedGateway{spec: "infrastructure: {annotations: {" + internalOnGKE + "}}"}.compile(t, gatewayapi.Options{})
	testenv.Equal(t, "conditions", conditions(statusOf(t, r, "Gateway", "edge", "g").Conditions),
		[]string{"not Accepted (ListenersNotValid)", "not Programmed (Invalid)"})
	simtest.Expect(t, r.Program, "GET http://shop.test:8080/moved", simtest.From("Ingress/app/shop"))
}

func TestListenerWhoseClientSettingsDifferFromTheIngressesIsClosed(t *testing.T) {
	t.Parallel()
	const (
		parameters = `infrastructure: {parametersRef: {group: "", kind: ConfigMap, name: own}}, `
		ca         = `caCertificateRefs: [{group: "", kind: Secret, name: cert}]`
		proxies    = "trustedProxies: [10.0.0.0/8]"
		both       = "http https"
	)
	settings := func(name, text string) string {
		return fmt.Sprintf("---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: %s, namespace: edge}, data: {client.yaml: %q}}\n", name, text)
	}
	module := manifestOf("Module", "edge/ambassador", "config: {trusted_proxies: [192.0.2.0/24]}")
	for name, c := range map[string]struct{ own, ofIngresses, spec, others, closed string }{
		"none of its own":          {ofIngresses: proxies},
		"equal":                    {own: proxies, ofIngresses: "{mergeSlashes: true, " + proxies + "}"},
		"equal in another order":   {own: "trustedProxies: [10.0.0.0/8, 192.0.2.1]", ofIngresses: "trustedProxies: [192.0.2.1/32, 10.0.0.0/8]"},
		"default values":           {own: "{minTLSVersion: '1.2', escapedSlashes: Keep, trustedProxies: [], http3: false}"},
		"only its own proxies":     {own: proxies, closed: both},
		"no proxies":               {own: "trustedProxies: []", ofIngresses: "trustedHops: 1", closed: both},
		"overridden by the Module": {own: proxies, ofIngresses: proxies, others: module, closed: both},
		"one port":                 {own: "ports: {8080: {proxyProtocol: true}}", closed: "http"},
		"its other number":         {own: "ports: {80: {proxyProtocol: true}}", closed: "http"},
		"equal for both numbers":   {own: "ports: {80: {trustedHops: 1}}", ofIngresses: "ports: {8080: {trustedHops: 1}}"},
		"TLS ends for 80":          {own: "tlsTerminatedPorts: [80]", closed: "http"},
		"certificates on 443":      {spec: "tls: {frontend: {default: {}, perPort: [{port: 8443, tls: {}}, {port: 443, tls: {validation: {" + ca + "}}}]}}", closed: "https"},
		"one port of Ingresses":    {own: "trustedHops: 1", ofIngresses: "ports: {8080: {trustedHops: 1}}", closed: "https"},
		"one listener":             {own: "listeners: {https: {minTLSVersion: '1.3'}}", closed: "https"},
		"invalid":                  {own: "trustedHops: many", closed: both},
		"certificates of a port":   {spec: "tls: {frontend: {default: {validation: {" + ca + "}}}}", closed: "https"},
		"optional certificates":    {spec: "tls: {frontend: {default: {validation: {mode: AllowInsecureFallback, " + ca + "}}}}", closed: "https"},
		"certificates of one":      {own: "listeners: {https: {clientValidation: {" + ca + "}}}", closed: "https"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			others := settings("own", c.own) + settings("chancery-defaults", c.ofIngresses) + c.others
			r := annotatedGateway{spec: parameters + c.spec, others: others}.compile(t, onlyOwnServices)
			var closed []string
			for _, l := range statusOf(t, r, "Gateway", "edge", "g").Listeners {
				if slices.Contains(conditions(l.Conditions), "not Programmed (Invalid)") {
					closed = append(closed, l.Name)
				}
			}
			testenv.Equal(t, "closed listeners", strings.Join(closed, " "), c.closed)
			testenv.Equal(t, "errors", strings.Count(fmt.Sprint(problemsOfGateway(r)), "CH-GATEWAY-062"), len(closed))
			want := simtest.Redirect(302, "http://new.test/moved")
			if slices.Contains(closed, "http") {
				want = simtest.Status(503)
			}
			if strings.HasPrefix(name, "certificates") { // Clear text must not skip them.
				want = simtest.Redirect(308, "https://shop.test:443/moved")
			}
			simtest.Expect(t, r.Program, "GET http://shop.test:8080/moved", want)
			simtest.Expect(t, r.Program, "GET http://shop.test:8080/", simtest.From("Ingress/app/shop"))
		})
	}
}

func TestMissingClientSettingsDoNotLeaveAPathToAnIngress(t *testing.T) {
	t.Parallel()
	r := annotatedGateway{spec: `infrastructure: {parametersRef: {group: "", kind: ConfigMap, name: missing}}`}.compile(t, onlyOwnServices)
	expectConditions(t, r, "HTTPRoute", "moved", "Accepted, ResolvedRefs, not Programmed (NoReadyListeners)")
	simtest.Expect(t, r.Program, "GET http://shop.test:8080/moved", simtest.Status(503))
	simtest.Expect(t, r.Program, "GET https://shop.test:8443/moved", simtest.Status(503))
	simtest.Expect(t, r.Program, "GET https://shop.test:8443/", simtest.From("Ingress/app/shop")) // with the Gateway's certificate
}

func TestOnlyAServiceInUseKeepsAGatewayFromSharing(t *testing.T) {
	t.Parallel()
	standard := strings.Replace(sharingHTTP, "8080", "80", 1)
	name := statusOf(t, annotatedGateway{value: "false"}.compile(t, onlyOwnServices), "Gateway", "edge", "g").Service.Name
	for subject, c := range map[string]struct {
		listeners, annotations string
		shares                 bool
	}{
		"in use":     {sharingHTTP, `chancery.dev/in-use: "true"`, false},
		"left":       {standard, `chancery.dev/in-use: "false"`, true},
		"not marked": {sharingHTTP, "", false},
	} {
		t.Run(subject, func(t *testing.T) {
			t.Parallel()
			service := fmt.Sprintf("---\n{apiVersion: v1, kind: Service, metadata: {name: %s, namespace: edge, annotations: {%s}}, spec: {ports: [{port: 80}]}}\n", name, c.annotations)
			options := gatewayapi.Options{Services: &gatewayapi.Services{Template: "main", SharedPorts: []int32{8080, 8443}}}
			r := annotatedGateway{listeners: c.listeners, others: service}.compile(t, options)
			status := statusOf(t, r, "Gateway", "edge", "g")
			testenv.Equal(t, "shares", status.ServesIngresses, c.shares)
			testenv.Equal(t, "keeps its Service", status.Service.Name == name && status.Service.IsRetiring, !c.shares)
			testenv.Equal(t, "names the Service", strings.Contains(fmt.Sprint(problemsOfGateway(r)), name), !c.shares)
			simtest.Expect(t, r.Program, "GET http://shop.test:8080/", simtest.From("Ingress/app/shop"))
		})
	}
}
