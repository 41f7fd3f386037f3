package endtoend

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// upstreamLowerer generates the objects that the spec of each Upstream lists, without the cost of a Wasm module.
type upstreamLowerer struct{ translators.Extension }

func (x upstreamLowerer) Begin() translators.Extension { return x }
func (upstreamLowerer) Fresh() bool                    { return true }
func (upstreamLowerer) ReadsResources(string) bool     { return false }
func (upstreamLowerer) End() [][]translators.Written   { return nil }

func (upstreamLowerer) Link(_ *snapshot.Snapshot, p *ir.Program) (*ir.Program, []snapshot.Diagnostic) {
	return p, nil
}

func (upstreamLowerer) Emit(_ *snapshot.Snapshot, set ir.ResourceSet) (ir.ResourceSet, []snapshot.Diagnostic) {
	return set, nil
}

func (upstreamLowerer) Lower(s *snapshot.Snapshot, _ func(snapshot.GroupKind) bool) (out translators.Lowered) {
	for source := range s.List(snapshot.GroupKind{Group: "example.com", Kind: "Upstream"}) {
		var doc struct {
			Spec struct{ Objects []json.RawMessage }
		}
		if err := json.Unmarshal(source.Raw, &doc); err != nil {
			panic(err)
		}
		for _, text := range doc.Spec.Objects {
			o, _ := api.Decode(text, snapshot.Source{}, nil)
			o.Parent = source
			out.Objects = append(out.Objects, o)
		}
	}
	return out
}

func upstreamWith(objects ...string) string {
	return "{apiVersion: example.com/v1, kind: Upstream, metadata: {name: up, namespace: app}, spec: {objects: [" + strings.Join(objects, ", ") + "]}}\n"
}

func upstreamTo(namespace string, hosts ...string) string {
	var services []string
	for i, host := range hosts {
		services = append(services, fmt.Sprintf("{apiVersion: v1, kind: Service, metadata: {name: 'up:%d', namespace: app, annotations: {}}, "+
			"spec: {type: ExternalName, externalName: %q, ports: [{name: p%[1]d, port: 80}]}}", i, host))
	}
	return strings.ReplaceAll(upstreamWith(services...), "namespace: app", "namespace: "+namespace)
}

func routeToUpstream(from, to string) string {
	return document("gateway.networking.k8s.io/v1", "HTTPRoute", from+"/r", "", "parentRefs: [{namespace: app, name: edge}]", "hostnames: ["+from+".test]",
		"rules: [{backendRefs: [{group: example.com, kind: Upstream, name: up, namespace: "+to+"}]}]")
}

func serveUpstreams(t *testing.T, enabled bool, documents ...string) *controlPlane {
	const tenant = "{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: %s}, spec: {owner: o, namespaces: [%[1]s], hosts: [%[1]s.test], " +
		"backends: [api.granted.test, 192.0.2.0/24]}}\n"
	platform := join(v1Object("GatewayClass", "ours", "controllerName: chancery.dev/gateway-controller"), fmt.Sprintf(tenant, "a"), fmt.Sprintf(tenant, "b"),
		v1Object("Gateway", "edge", "gatewayClassName: ours, listeners: [{name: l, port: 8081, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]"))
	plane := newControlPlaneWith(t, "", upstreamLowerer{}, &settings.Settings{ExternalNameBackends: enabled})
	plane.serve(manifests{"platform": platform, "site": join(documents...)}.load(t))
	return plane
}

func TestCustomBackendsNeedPermission(t *testing.T) {
	t.Parallel()
	const host, custom = "api.granted.test", "group: example.com, kind: Upstream"
	grant := func(to string) string {
		return document("gateway.networking.k8s.io/v1", "ReferenceGrant", "b/g", "",
			"from: [{group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: a}]", "to: [{"+to+"}]")
	}
	inCluster := strings.NewReplacer("{name: up,", "{name: up, uid: u,").Replace
	withTLS := func(settings string) string {
		return strings.Replace(upstreamTo("app", host), "annotations: {}", "annotations: {chancery.dev/backend-tls: '"+settings+"'}", 1)
	}
	withEndpoints := upstreamWith("{apiVersion: v1, kind: Service, metadata: {name: s, namespace: app}, spec: {ports: [{port: 80}]}}",
		"{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: s, namespace: app, labels: {kubernetes.io/service-name: s}}, "+
			"addressType: IPv4, ports: [{port: 1}], endpoints: [{addresses: [127.0.0.1]}]}")
	tlsOnOne := v1Object("BackendTLSPolicy", "p",
		"targetRefs: [{"+custom+", name: up, sectionName: p1}], validation: {hostname: a.test, wellKnownCACertificates: System}")
	platform, own, foreign := routeToUpstream("app", "app"), routeToUpstream("a", "a"), routeToUpstream("a", "b")
	byName := strings.Replace(foreign, custom+", name: up", "name: 'up:0', port: 80", 1)
	for _, c := range []struct{ name, route, objects, message string }{
		{"disabled", platform, upstreamTo("app", host), "--external-name-backends"},
		{"missing", platform, externalService("up", host), "none generates a Service"},
		{"name of a user's Service", platform, join(upstreamTo("app", host), externalService("'up:0'", host)), "none generates a Service"},
		{"no namespace", routeToUpstream("default", "default"), strings.Replace(upstreamTo("default", host), ", namespace: default", "", 1), ""},
		{"loopback in files", platform, upstreamTo("app", "127.0.0.1"), ""},
		{"address in a cluster", platform, inCluster(upstreamTo("app", "192.0.2.1")), ""},
		{"loopback in a cluster", platform, inCluster(upstreamTo("app", "192.0.2.1", "::ffff:127.0.0.1")), "loopback"},
		{"localhost in a cluster", platform, inCluster(upstreamTo("app", "localhost")), "loopback"},
		{"endpoints", platform, withEndpoints, ""},
		{"loopback endpoints in a cluster", platform, inCluster(withEndpoints), "loopback"},
		{"TLS without a CA", platform, withTLS(`{"hostname": "a.test"}`), "caCertificateRefs"},
		{"unknown TLS setting", platform, withTLS(`{"insecureSkipVerify": true, "pin": 1}`), "unknown field"},
		{"TLS for one of two endpoints", platform, join(upstreamTo("app", host, "b.test"), tlsOnOne), "differ in TLS"},
		{"granted", own, upstreamTo("a", host, "192.0.2.1"), ""},
		{"name not granted", own, upstreamTo("a", "api.other.test"), "is not granted"},
		{"second address not granted", own, upstreamTo("a", "192.0.2.1", "198.51.100.1"), "is not granted"},
		{"own Service", own, upstreamTo("a", "web.a.svc.cluster.local"), ""},
		{"own Service among several", own, upstreamTo("a", host, "web.a.svc"), "one of several"},
		{"another tenant's Service", own, upstreamTo("a", "web.b.svc.cluster.local"), "is not granted"},
		{"ReferenceGrant", foreign, join(upstreamTo("b", host), grant(custom)), ""},
		{"ReferenceGrant for Services", foreign, join(upstreamTo("b", host), grant("group: '', kind: Service")), "no ReferenceGrant"},
		{"generated name", byName, join(upstreamTo("b", host), grant("group: '', kind: Service")), "there is no Service"},
		{"owner points at the route's tenant", foreign, join(upstreamTo("b", "web.a.svc"), grant(custom)), "it is an endpoint of"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			r := serveUpstreams(t, c.name != "disabled", c.route, c.objects).result
			connects := slices.ContainsFunc(r.Program.Clusters, func(x *ir.Cluster) bool { return strings.Contains(fmt.Sprint(x.Origins), "HTTPRoute") })
			if connects != (c.message == "") || !strings.Contains(fmt.Sprint(r.Diagnostics), c.message) {
				t.Errorf("connects is %t, with %v", connects, r.Diagnostics)
			}
		})
	}
}

func TestAccessDiffSeesEachEndpointOfACustomBackend(t *testing.T) {
	t.Parallel()
	const guarded = "web.app.svc.cluster.local"
	for _, hosts := range [][]string{{guarded}, {"a.test", guarded}, {guarded, "a.test"}} {
		t.Run(strings.Join(hosts, " "), func(t *testing.T) {
			t.Parallel()
			site := join(routeToUpstream("app", "app"), service("web", &backend{port: 1}), policyOn("p", "HTTPRoute/admin", officeOnly),
				v1Object("HTTPRoute", "admin", "parentRefs: [{name: edge}], hostnames: [admin.test], rules: [{"+toWeb+"}]"))
			before := serveUpstreams(t, true, site, upstreamTo("app", "a.test"))
			after := serveUpstreams(t, true, site, upstreamTo("app", hosts...))
			report := new(access.Comparer).Diff(before.result, after.result, func(string) string { return "" })
			if !report.Widens || !strings.Contains(report.Text(), "Upstream/app/up") {
				t.Errorf("the way around the guard is not reported:\n%s", report.Text())
			}
		})
	}
}
