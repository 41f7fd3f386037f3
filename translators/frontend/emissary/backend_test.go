package emissary

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// formatTarget describes how Envoy finds the addresses of a cluster.
func formatTarget(c *ir.Cluster) string {
	return strings.Join(strings.Fields(fmt.Sprint(c.Discovery, " ", c.Host, " ", c.EndpointSet, " ", c.ClusterIP, " ", c.DNSName)), " ")
}

// fromCluster gives a document a UID, as the API server does.
func fromCluster(doc string) string { return withMetadata(doc, "uid: u") }

func TestMappingBypassesDNSForALiveService(t *testing.T) {
	t.Parallel()
	service := func(spec string) string { return fromCluster(resource("Service", "web", "ports: [{port: 80}], "+spec)) }
	v4, headless := service("clusterIP: 10.0.0.1"), service("clusterIP: None, ipFamilies: [IPv4]")
	for _, c := range []struct{ name, fields, service, want, diagnostics string }{
		{name: "cluster IP", service: v4, want: "strict_dns web.app 10.0.0.1"},
		{name: "no Service", want: "strict_dns web.app"},
		{name: "Service from a file", service: resource("Service", "web", "clusterIP: 10.0.0.1"), want: "strict_dns web.app"},
		{name: "only IPv6 is enabled", fields: "enable_ipv4: false, enable_ipv6: true", service: v4, want: "strict_dns web.app"},
		{name: "both families are enabled", fields: "enable_ipv6: true", service: v4, want: "strict_dns web.app 10.0.0.1"},
		{name: "DNS TTL", fields: "respect_dns_ttl: true", service: v4, want: "strict_dns web.app"},
		{name: "DNS type", fields: "dns_type: strict_dns", service: v4, want: "strict_dns web.app"},
		{name: "outlier detection", fields: `outlier_detection: "true"`, service: v4, want: "strict_dns web.app 10.0.0.1",
			diagnostics: "warning CH-CLUSTER-008 spec.outlier_detection"},
		{name: "headless", service: headless, want: "eds k8s/app/web/80/pods"},
		{name: "headless with auto_host_rewrite", fields: "auto_host_rewrite: true", service: headless, want: "strict_dns web.app"},
		{name: "headless with IPv6", service: service("clusterIP: None, ipFamilies: [IPv6]"), want: "strict_dns web.app"},
		{name: "headless without families", service: service("clusterIP: None"), want: "strict_dns web.app"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, documents(fromCluster(resource("Mapping", "m", "prefix: /, service: web, "+c.fields)), c.service)).translate(t, "Mapping/m")
			want(t, f, c.diagnostics)
			wantValue(t, "target", formatTarget(cluster(t, f)), c.want)
		})
	}
}

func TestDerivedMappingResolvesItsService(t *testing.T) {
	t.Parallel()
	service := func(spec string) string { return fromCluster(resource("Service", "web", spec)) }
	for _, c := range []struct {
		name, address, service string
		derived                Derived
		want, diagnostics      string
	}{
		{"cluster IP with a target port", "web", service("clusterIP: 10.0.0.1, ports: [{port: 80, targetPort: 8080}]"), Derived{ServicePort: true}, "strict_dns web.app 10.0.0.1", ""},
		{"headless with a target port", "web", service("clusterIP: None, ports: [{port: 80, targetPort: 8080}]"), Derived{ServicePort: true}, "eds k8s/app/web/80", ""},
		{"headless without a selector", "web", service("clusterIP: None, ports: [{port: 80}]"), Derived{ServicePort: true}, "eds k8s/app/web/80/target", ""},
		{"missing Service", "web", "", Derived{}, "strict_dns web.app", ""},
		{"missing Service with a check", "web", "", Derived{Checked: true}, "strict_dns web.app", "warning CH-CLUSTER-009 spec.service"},
		{"external name with a check", "www.example.com", "", Derived{Checked: true}, "strict_dns www.example.com", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := newFixture(t, c.service)
			c.derived.Spec = &api.MappingSpec{Prefix: "/", Service: c.address}
			f := w.LowerMapping(&snapshot.Object{Ref: snapshot.Ref{Kind: "Ingress", Namespace: "app", Name: "i"}, UID: "u"}, &c.derived, w.view())
			want(t, f, c.diagnostics)
			wantValue(t, "target", formatTarget(cluster(t, f)), c.want)
		})
	}
}

func TestServiceOfAnObjectWithoutANamespaceIsInChancerysNamespace(t *testing.T) {
	t.Parallel()
	w := newFixture(t, "")
	f := w.LowerMapping(&snapshot.Object{}, &Derived{Spec: &api.MappingSpec{Prefix: "/", Service: "web"}}, w.view())
	wantValue(t, "namespace", cluster(t, f).Namespace, "gw")
}

func TestAddressIsNotSentAsServerName(t *testing.T) {
	t.Parallel()
	f := translateMapping(t, "prefix: /, service: 'https://192.0.2.1', auto_host_rewrite: true")
	equal(t, "TLS", cluster(t, f).TLS, "{}")
}

func TestMappingDoesNotRepeatTheIPFamilyWarningOfTheModule(t *testing.T) {
	t.Parallel()
	want(t, translateMapping(t, "prefix: /, service: web", moduleDoc("gw", "ambassador", "enable_ipv4: false")), "")
}

func TestEndpointResolverFollowsTheServicePort(t *testing.T) {
	t.Parallel()
	const h2c = "{port: 80, appProtocol: kubernetes.io/h2c}"
	for _, c := range []struct {
		name, port, fields string
		http2              bool
		message            string
	}{
		{name: "h2c", port: h2c, http2: true},
		{name: "h2c with allow_upgrade", port: h2c, fields: "allow_upgrade: [websocket]"},
		{name: "h2c with use_websocket", port: h2c, fields: "use_websocket: true"},
		{name: "other TCP port", port: "{port: 81, protocol: TCP}", message: "Service app/web has no port 80; requests get status 503"},
		{name: "UDP port", port: "{port: 80, protocol: UDP}", message: "Service app/web has no port 80/TCP; requests get status 503"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			f := translateMapping(t, "prefix: /, service: web, resolver: endpoint, "+c.fields, resource("Service", "web", "ports: ["+c.port+"]"))
			wantValue(t, "messages", formatMessages(f), c.message)
			wantValue(t, "HTTP/2", cluster(t, f).HTTP2, c.http2)
		})
	}
}

func TestBackendTarget(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, externalName string
		udp                bool
		want               string
	}{
		{"UDP endpoints", "", true, "eds k8s/app/web/80/udp"},
		{"UDP to an external name", "dns.example.com", true, "strict_dns web.app.svc dns.example.com."},
		{"address", "192.0.2.1", false, "strict_dns web.app.svc 192.0.2.1"},
		{"localhost", "localhost", false, "strict_dns web.app.svc localhost"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := newFixture(t, "")
			got, _ := w.Backend(&snapshot.Object{}, Backend{Namespace: "app", Service: "web", Port: 80, UDP: c.udp, ExternalName: c.externalName}, w.view())
			wantValue(t, "target", formatTarget(got), c.want)
		})
	}
}

func TestGuardServerOutsideTheClusterUsesDNS(t *testing.T) {
	t.Parallel()
	// A Service with the first labels of the name must not receive the guard's requests.
	w := newFixture(t, documents(moduleDoc("gw", "ambassador", "resolver: endpoint"), resource("Service", "auth", "ports: [{port: 80}]")))
	f := w.Server(&snapshot.Object{}, &ir.Cluster{Host: "auth.app.svc.other.example", Port: 80}, w.view())
	wantValue(t, "target", formatTarget(cluster(t, f)), "strict_dns auth.app.svc.other.example")
}

func TestRouteSettingsTakePrecedenceOverGlobalDefaults(t *testing.T) {
	t.Parallel()
	w := newFixture(t, moduleDoc("gw", "ambassador",
		"load_balancer: {policy: ring_hash, header: global}, defaults: {add_request_headers: {added: global, removed: global, other: global}}"))
	own := &ir.Route{
		Forward:        &ir.Forward{Hash: []ir.HashPolicy{{Header: "own"}}},
		RequestHeaders: ir.HeaderChanges{Add: []ir.HeaderValue{{Name: "Added", Value: "own"}}, Remove: []string{"Removed"}},
	}
	out := &ir.Fragments{Routes: []*ir.RouteFragment{{Route: own}, {Route: &ir.Route{Forward: &ir.Forward{}}}}}
	w.ApplyRouteDefaults(&snapshot.Object{}, out, w.view())
	equal(t, "headers", out.Routes[0].Route.RequestHeaders,
		`{"add":[{"name":"Added","value":"own"},{"name":"other","value":"global","append":true}],"remove":["Removed"]}`)
	equal(t, "own hash", out.Routes[0].Route.Forward.Hash, `[{"header":"own"}]`)
	equal(t, "default hash", out.Routes[1].Route.Forward.Hash, `[{"header":"global"}]`)
}

func TestLinkerdHeaderNamesTheServiceOfEachBackend(t *testing.T) {
	t.Parallel()
	out := &ir.Fragments{
		Clusters:     []*ir.Cluster{{Name: "web", EndpointSet: "a"}, {Name: "pod", EndpointSet: "b"}},
		EndpointSets: []ir.EndpointRequest{{Name: "a", Namespace: "app", Service: "web", Port: 80}, {Name: "b"}, {Name: "c", Namespace: "app", Service: "db"}},
	}
	got := withLinkerdHeaders([]ir.WeightedCluster{{Cluster: "web"}, {Cluster: "pod"}, {Cluster: "invalid"}}, out)
	equal(t, "backends", got,
		`[{"cluster":"web","requestHeaders":{"add":[{"name":"l5d-dst-override","value":"web.app:80"}]}},{"cluster":"pod"},{"cluster":"invalid"}]`)
}

func TestRouteWithoutABackendDoesNotInheritTheLoadBalancer(t *testing.T) {
	t.Parallel()
	module := moduleDoc("gw", "ambassador", "load_balancer: {policy: least_request}")
	for fields, expected := range map[string]bool{"host_redirect: false": true, "host_redirect: true": false} {
		t.Run(fields, func(t *testing.T) {
			t.Parallel()
			_, inherits := route(t, translateMapping(t, "prefix: /, service: web, "+fields, module)).Route.Sources.Of("loadBalancer")
			wantValue(t, "inherits", inherits, expected)
		})
	}
}
