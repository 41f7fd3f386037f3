package endtoend

import (
	"fmt"
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func externalService(name, target string) string {
	return fmt.Sprintf("{apiVersion: v1, kind: Service, metadata: {name: %s, namespace: app}, spec: {type: ExternalName, externalName: %q}}\n", name, target)
}

func TestExternalNameBackendsNeedPermission(t *testing.T) {
	t.Parallel()
	base := manifests{"platform": join(v1Object("GatewayClass", "ours", "controllerName: chancery.dev/gateway-controller"),
		v1Object("Gateway", "edge", "gatewayClassName: ours, listeners: [{name: l, port: 8081, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}, "+
			"{name: tls, port: 8082, protocol: TLS, tls: {mode: Passthrough}, allowedRoutes: {namespaces: {from: All}}}]"),
		"{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: t}, spec: {owner: t, namespaces: [t], hosts: [t.test], backends: [api.granted.test]}}\n")}
	for _, c := range []struct {
		enabled           bool
		namespace, target string
		port              int
		code              string
	}{
		{false, "free", "api.other.test", 80, "CH-GATEWAY-008"},
		{true, "free", "api.other.test", 80, ""},
		{true, "free", "https://api.other.test", 80, "CH-GATEWAY-008"},
		{true, "free", "localhost", 8877, "CH-ACCESS-001"},
		{true, "free", "chancery-admin.app.svc.cluster.local", 8877, "CH-ACCESS-001"},
		{true, "t", "api.granted.test", 80, ""},
		{true, "t", "api.other.test", 80, "CH-TENANT-006"},
		{true, "t", "web.free.svc.cluster.local", 80, "CH-TENANT-006"},
	} {
		for rule, kind := range map[string]string{
			"backendRefs: [%s]":                        "HTTPRoute",
			"backendRefs: [{name: web, port: 80}, %s]": "TLSRoute",
			toWeb + ", filters: [{type: RequestMirror, requestMirror: {backendRef: %s}}]":                         "GRPCRoute",
			toWeb + ", filters: [{type: ExternalAuth, externalAuth: {protocol: GRPC, grpc: {}, backendRef: %s}}]": "HTTPRoute",
		} {
			rule = fmt.Sprintf(rule, fmt.Sprintf("{name: x, port: %d}", c.port))
			route := v1Object(kind, "r", fmt.Sprintf("parentRefs: [{namespace: app, name: edge}], hostnames: [%s.test], rules: [{%s}]", c.namespace, rule))
			web := fmt.Sprintf("{apiVersion: v1, kind: Service, metadata: {name: web, namespace: %s}, spec: {ports: [{port: 80}]}}\n", c.namespace)
			plane := newControlPlaneWith(t, "", nil, &settings.Settings{ExternalNameBackends: c.enabled})
			p := plane.serve(base.with("route", join(web, inNamespace(c.namespace, route), inNamespace(c.namespace, externalService("x", c.target)))).load(t))
			connects := slices.ContainsFunc(p.Clusters, func(x *ir.Cluster) bool { return x.Service == "x" })
			if allowed := c.code == ""; connects != allowed || plane.reports(c.code) == allowed {
				t.Errorf("%+v, %s: connects is %t, with %v", c, rule, connects, plane.result.Diagnostics)
			}
		}
	}
}
