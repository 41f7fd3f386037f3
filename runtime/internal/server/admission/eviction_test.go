package admission

import (
	"fmt"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/chancery-gateway/chancery/runtime/internal/server/webhook"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
)

func TestEditCannotEvictAListener(t *testing.T) {
	const gatewayAPI, emissary, networking = "gateway.networking.k8s.io/v1", "getambassador.io/v3alpha1", "networking.k8s.io/v1"
	object := func(apiVersion, kind string, year int, spec string) *snapshot.Object {
		text, err := yaml.YAMLToJSON(fmt.Appendf(nil, `{apiVersion: %s, kind: %s, metadata: {name: y%d, uid: u, creationTimestamp: "%[3]d-01-01T00:00:00Z"}, spec: {%s}}`, apiVersion, kind, year, spec))
		o, found := decodeRequest(text)
		if o == nil {
			t.Fatal(err, found)
		}
		return o
	}
	kinds := map[string]struct{ apiVersion, spec string }{
		"Gateway":     {gatewayAPI, "gatewayClassName: y2000, listeners: [{name: a, protocol: HTTP, port: %d}]"},
		"ListenerSet": {gatewayAPI, "parentRef: {name: y2000}, listeners: [{name: a, protocol: HTTP, port: %d}]"},
		"Listener":    {emissary, "port: %d, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}"},
		"TCPMapping":  {emissary, "port: %d, service: web"},
		"Ingress":     {networking, "ingressClassName: y2000, defaultBackend: {service: {name: web, port: {number: %d}}}"},
	}
	onPort := func(kind string, year, port int) *snapshot.Object {
		return object(kinds[kind].apiVersion, kind, year, fmt.Sprintf(kinds[kind].spec, port))
	}
	base := snapshot.Empty().Derive([]*snapshot.Object{
		object(gatewayAPI, "GatewayClass", 2000, "controllerName: chancery.dev/gateway-controller"),
		object(networking, "IngressClass", 2000, "controller: chancery.dev/ingress-controller"),
		object(gatewayAPI, "Gateway", 2000, "gatewayClassName: y2000, allowedListeners: {namespaces: {from: All}}, listeners: [{name: a, protocol: HTTP, port: 7000}]"),
	}, nil, nil)
	reviewer := reviewerFor(&settings.Settings{AmbassadorID: "default", Namespace: "default", DefaultListeners: true})
	expect := func(edit, live *snapshot.Object, evicts bool) {
		t.Helper()
		response, got, err := reviewer.Review(t.Context(), false, fmt.Appendf(nil, `{"kind": "AdmissionReview", "request": {"operation": "UPDATE", "object": %s}}`, edit.Raw))
		if err != nil || (got == webhook.Refused) != evicts || strings.Contains(string(response), "CH-RUN-021") != evicts {
			t.Errorf("%s next to %s: got %s (%v), want rejected = %t", edit.Raw, live, response, err, evicts)
		}
	}
	sharesPort := map[string]bool{"Listener Ingress": true, "Listener TCPMapping": true, "TCPMapping TCPMapping": true}
	for other := range kinds {
		live := onPort(other, 2020, 8080)
		for _, kind := range []string{"Gateway", "ListenerSet", "Listener", "TCPMapping"} {
			reviewer.Trial.Observe(base.Derive([]*snapshot.Object{onPort(kind, 2010, 9000), live}, nil, nil))
			expect(onPort(kind, 2010, 9001), live, false)
			expect(onPort(kind, 2010, 8080), live, !sharesPort[kind+" "+other])
		}
		expect(onPort("Gateway", 2000, 8080), live, other != "ListenerSet")
	}
}
