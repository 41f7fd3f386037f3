package translators_test

import (
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/simulator/simtest"
)

func compileAdopting(t *testing.T, o gatewayapi.Options, input string) *translators.Result {
	f := emissary.New(emissary.Options{Namespace: "edge", AdoptGatewayClasses: []string{"vendor", "absent", "chancery"}})
	class := manifestOf("GatewayClass", "vendor", "controllerName: example.com/other, parametersRef: {group: example.com, kind: Proxy, name: p}")
	fronts := []translators.FrontEnd{f, ingress.New(f), gatewayapi.New(f, o)}
	return translators.New(translators.Options{FrontEnds: fronts}).Compile(load(t, "in.yaml", gatewayBase+class+input))
}

func gatewayOfClass(name, class, fields string) string {
	return manifestOf("Gateway", name, "gatewayClassName: "+class+", listeners: ["+port80+"], "+fields)
}

func TestAdoptedGateways(t *testing.T) {
	input := gatewayOfClass("one", "vendor", "addresses: [{type: Hostname, value: lb.test}], infrastructure: {annotations: {dns: a}, parametersRef: {group: example.com, kind: Proxy, name: p}}") +
		gatewayOfClass("two", "absent", "") + gatewayOfClass("own", "chancery", "") + gatewayOfClass("skipped", "third", "") +
		manifestOf("HTTPRoute", "r", "parentRefs: [{name: one}, {name: own}, {name: skipped}], hostnames: [a.test], rules: [{filters: [{type: RequestRedirect, requestRedirect: {hostname: b.test}}]}]")

	r := compileAdopting(t, gatewayapi.Options{SeparateAdopted: true}, input)
	if got, want := socketsAndErrors(r), "one@127.0.0.1:0 own@:80 two@127.0.0.1:0"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	simtest.Expect(t, r.Program, "GET http://a.test/", simtest.Redirect(302, "http://b.test/"))
	one := statusOf(t, r, "Gateway", "app", "one")
	for _, c := range slices.Concat(one.Conditions, one.Listeners[0].Conditions, statusOf(t, r, "HTTPRoute", "app", "r").Parents[0].Conditions) {
		if c.Type == "Programmed" && !c.True {
			t.Errorf("not programmed: %s", c.Message)
		}
	}
	var ignored []string
	for _, d := range r.Diagnostics {
		if d.Code.ID == "CH-GATEWAY-030" && d.Severity == snapshot.Info {
			ignored = append(ignored, d.Path)
		}
	}
	if slices.Sort(ignored); !slices.Equal(ignored, []string{"spec.addresses", "spec.infrastructure", "spec.infrastructure.parametersRef", "spec.parametersRef"}) {
		t.Errorf("notes are about %q", ignored)
	}
	if parents := statusOf(t, r, "HTTPRoute", "app", "r").Parents; len(parents) != 2 || !parents[0].Adopted || parents[1].Adopted {
		t.Errorf("parents are %+v", parents)
	}

	r = compileAdopting(t, gatewayapi.Options{Services: &gatewayapi.Services{Template: "main", SharedPorts: []int32{80}}}, input)
	if s := statusOf(t, r, "Gateway", "app", "one"); !s.Adopted || !s.Service.Internal || s.Service.Shared || len(s.Service.Annotations)+len(s.Service.Addresses) > 0 {
		t.Errorf("the adopted Gateway has Adopted = %v and the Service %+v", s.Adopted, s.Service)
	}
	if s := statusOf(t, r, "Gateway", "app", "own"); s.Adopted || s.Service.Internal {
		t.Errorf("the own Gateway has Adopted = %v and the Service %+v", s.Adopted, s.Service)
	}
}

func TestAdoptionDisplacesNoListener(t *testing.T) {
	old := gatewayOfClass(createdIn(2010, "old"), "vendor", "") + manifestOf("HTTPRoute", "r", "parentRefs: [{name: old}]")
	for name, own := range map[string]string{
		"Gateway":  gatewayOfClass(createdIn(2020, "own"), "chancery", ""),
		"Listener": manifestOf("Listener", createdIn(2020, "own"), "port: 80, protocol: HTTP, securityModel: INSECURE, hostBinding: {namespace: {from: ALL}}"),
		"client settings": "---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: c, namespace: app}, data: {client.yaml: 'proxyProtocol: true'}}\n" +
			manifestOf("Gateway", createdIn(2020, "own"), `gatewayClassName: chancery, infrastructure: {parametersRef: {group: "", kind: ConfigMap, name: c}}, listeners: [{name: a, port: 80, protocol: HTTP, hostname: a.test}]`),
	} {
		var rejected []string
		for _, d := range compileAdopting(t, gatewayapi.Options{}, old+own).Diagnostics {
			if d.Severity == snapshot.Error {
				rejected = append(rejected, d.Object.Name)
			}
		}
		if !slices.Equal(rejected, []string{"old"}) {
			t.Errorf("%s: errors are about %q", name, rejected)
		}
	}
}

func TestIngressClassOfAnotherInstallationIsNoted(t *testing.T) {
	const blue = ", annotations: {getambassador.io/ambassador-id: blue}"
	r := compileAdopting(t, gatewayapi.Options{}, manifestOf("IngressClass", "ours", "controller: chancery.dev/ingress-controller")+
		manifestOf("IngressClass", "blue"+blue, "controller: getambassador.io/ingress-controller")+manifestOf("IngressClass", "nginx"+blue, "controller: k8s.io/ingress-nginx"))
	notes := slices.DeleteFunc(slices.Clone(r.Diagnostics), func(d snapshot.Diagnostic) bool { return d.Object.Kind != "IngressClass" })
	if len(notes) != 1 || notes[0].Object.Name != "blue" || notes[0].Severity != snapshot.Info {
		t.Errorf("got %v", notes)
	}
}
