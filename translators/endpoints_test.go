package translators_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
)

func sliceOf(name, addressType, ports, endpoints string) string {
	return fmt.Sprintf("---\n{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: %s, namespace: app, labels: {kubernetes.io/service-name: web}}, addressType: %s, ports: [%s], endpoints: [%s]}\n",
		name, addressType, ports, endpoints)
}

// routesToWeb reach port 80 of the Service web by its endpoints, one for each API.
var routesToWeb = map[string]string{
	"Mapping":   clearListener + manifestOf("Mapping", "r", "hostname: '*', prefix: /, service: web, resolver: endpoint"),
	"Ingress":   ingressBase + manifestOf("Module", "default/ambassador", "config: {resolver: endpoint}") + manifestOf("Ingress", "r", ingressRule("chancery", "a.test", "/", "web")),
	"HTTPRoute": gatewayBase + gatewayWith(httpListener, "") + routeOf("HTTPRoute", "r", "rules: [{"+toWeb+"}]"),
}

func TestEndpointsFollowTheService(t *testing.T) {
	const port = "ports: [{port: 80}], "
	v4, v6 := sliceOf("v4", "IPv4", "{port: 1}", "{addresses: [192.0.2.1]}"), sliceOf("v6", "IPv6", "{port: 1}", "{addresses: ['2001:db8::1']}")
	for name, c := range map[string]struct{ service, slices, want string }{
		"IPv4 first":          {port + "ipFamilies: [IPv4, IPv6]", v4 + v6, "192.0.2.1 1"},
		"IPv6 first":          {port + "ipFamilies: [IPv6, IPv4]", v4 + v6, "2001:db8::1 1"},
		"no families":         {port, v4 + v6, "192.0.2.1 1"},
		"family of clusterIP": {port + "clusterIP: 'fd00::1'", v4 + v6, "2001:db8::1 1"},
		"only the secondary":  {port + "ipFamilies: [IPv4, IPv6]", v6, "2001:db8::1 1"},
		"wrong family":        {port + "ipFamilies: [IPv4]", v6, ""},
		"UDP port first": {"ports: [{name: quic, port: 80, protocol: UDP}, {name: web, port: 80}]",
			sliceOf("v4", "IPv4", "{name: quic, port: 1, protocol: UDP}, {name: web, port: 2, protocol: TCP}", "{addresses: [192.0.2.1]}"), "192.0.2.1 2"},
		"UDP slice": {port, sliceOf("v4", "IPv4", "{port: 1, protocol: UDP}", "{addresses: [192.0.2.1]}"), ""},
	} {
		for api, input := range routesToWeb {
			_, r := newScenario(t, input).edit(manifestOf("Service", "web", c.service) + c.slices)
			got := ""
			for _, e := range r.Program.EndpointSets[0].Endpoints {
				got += fmt.Sprint(e.Address, " ", e.Port)
			}
			if got != c.want {
				t.Errorf("%s, %s: got %q, want %q", name, api, got, c.want)
			}
		}
	}
}

func TestNewSelectorRecompilesNoRoute(t *testing.T) {
	for api, input := range routesToWeb {
		st := newScenario(t, input)
		st.edit(manifestOf("Service", "web", "selector: {app: blue}, ports: [{port: 80}]"))
		if _, r := st.edit(manifestOf("Service", "web", "selector: {app: green}, ports: [{port: 80}]")); r.Counts.Lowered != 0 {
			t.Errorf("%s: a new selector translated %d objects, want 0", api, r.Counts.Lowered)
		}
		if _, r := st.edit(manifestOf("Service", "web", "selector: {app: green}, ports: [{port: 81}]")); r.Counts.Lowered != 1 {
			t.Errorf("%s: a new port translated %d objects, want 1", api, r.Counts.Lowered)
		}
		st.edit("", snapshot.Ref{Kind: "Service", Namespace: "app", Name: "web"})
	}
}

func TestUnusableEndpointsAreReported(t *testing.T) {
	for api, input := range routesToWeb {
		for want, edit := range map[string]string{
			"FQDN":         sliceOf("named", "FQDN", "{name: web, port: 1}", "{addresses: [web.test]}"),
			"80/UDP":       manifestOf("Service", "web", "ports: [{port: 80, protocol: UDP}]"),
			"ExternalName": manifestOf("Service", "web", "type: ExternalName, externalName: web.test"),
		} {
			st := newScenario(t, input+servicesNamed("web"))
			expectDiagnostics(t, st.last)
			objects, _ := parse(t, "edit.yaml", edit)
			if _, fast := st.c.Endpoints(st.s.Derive(objects, nil, nil)); fast {
				t.Errorf("%s, %s: the fast path skipped the diagnostic", api, want)
			}
			before, r := st.edit(edit)
			if len(r.Diagnostics) != len(before.Diagnostics)+1 || !strings.Contains(fmt.Sprint(r.Diagnostics), want) {
				t.Errorf("%s: want one diagnostic about %s, got %v", api, want, r.Diagnostics)
			}
		}
	}
}

func TestAppProtocol(t *testing.T) {
	for protocol, want := range map[string]map[string]string{
		"kubernetes.io/h2c": {"Mapping": "http/2", "Ingress": "http/2", "HTTPRoute": "http/2"},
		"kubernetes.io/ws":  {"Mapping": "http", "Ingress": "http", "HTTPRoute": "http"},
		"kubernetes.io/wss": {"Mapping": "http", "Ingress": "https", "HTTPRoute": "rejected"},
	} {
		for api, input := range routesToWeb {
			_, r := newScenario(t, input).edit(manifestOf("Service", "web", "ports: [{port: 80, appProtocol: "+protocol+"}]"))
			got := "rejected"
			for _, c := range r.Program.Clusters {
				if c.Service == "web" {
					got = "http" + flagged(c.TLS != nil, "s") + flagged(c.HTTP2, "/2")
				}
			}
			if got != want[api] {
				t.Errorf("%s, %s: got %s, want %s", protocol, api, got, want[api])
			}
		}
	}
}
