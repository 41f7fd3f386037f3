package access

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/frontend/routepolicy"
)

const (
	emissaryAPI = "getambassador.io/v3alpha1"
	gatewayAPI  = "gateway.networking.k8s.io/v1"
	office      = "ipAllow: [192.0.2.0/24]"
)

func object(apiVersion, kind, name, spec string) string {
	return fmt.Sprintf("---\n{apiVersion: %s, kind: %s, metadata: {name: %s, namespace: app}, spec: {%s}}\n", apiVersion, kind, name, spec)
}

// platform serves Mappings and Ingresses on port 8080, and HTTPRoutes on port 8081.
var platform = object(emissaryAPI, "Listener", "http", "port: 8080, protocol: HTTP, securityModel: INSECURE, hostBinding: {namespace: {from: ALL}}") +
	"---\n{apiVersion: " + gatewayAPI + ", kind: GatewayClass, metadata: {name: c}, spec: {controllerName: chancery.dev/gateway-controller}}\n" +
	"---\n{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: c}, spec: {controller: chancery.dev/ingress-controller}}\n" +
	object(gatewayAPI, "Gateway", "edge", "gatewayClassName: c, listeners: [{name: http, port: 8081, protocol: HTTP}], allowedListeners: {namespaces: {from: All}}") +
	object("v1", "Service", "web", "ports: [{port: 80}]") + object("v1", "Service", "other", "ports: [{port: 80}]")

// mapping returns a Mapping of a.test to the Service web, unless the fields name others.
func mapping(name, prefix, fields string) string {
	for _, field := range []string{"hostname: a.test", "service: web"} {
		if key, _, _ := strings.Cut(field, " "); !strings.Contains(fields, key) {
			fields = field + ", " + fields
		}
	}
	return object(emissaryAPI, "Mapping", name, fmt.Sprintf("prefix: %q, %s", prefix, fields))
}

// httpRoute returns an HTTPRoute for a path prefix. rewrite is a prefix, "=" and a full path, or "" for none.
func httpRoute(name, prefix, service, rewrite string) string {
	filters := ""
	if full, ok := strings.CutPrefix(rewrite, "="); ok {
		filters = "{type: URLRewrite, urlRewrite: {path: {type: ReplaceFullPath, replaceFullPath: " + full + "}}}"
	} else if rewrite != "" {
		filters = "{type: URLRewrite, urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: " + rewrite + "}}}"
	}
	return object(gatewayAPI, "HTTPRoute", name, fmt.Sprintf("parentRefs: [{name: edge}], hostnames: [a.test], "+
		"rules: [{matches: [{path: {value: %s}}], filters: [%s], backendRefs: [{name: %s, port: 80}]}]", prefix, filters, service))
}

func ingressOf(name, host, prefix, service string) string {
	return object("networking.k8s.io/v1", "Ingress", name, fmt.Sprintf("ingressClassName: c, rules: [{host: %s, "+
		"http: {paths: [{path: %s, pathType: Prefix, backend: {service: {name: %s, port: {number: 80}}}}]}}]", host, prefix, service))
}

func guard(kind, name, fields string) string {
	group := map[string]string{"Mapping": "getambassador.io", "HTTPRoute": "gateway.networking.k8s.io", "Ingress": "networking.k8s.io"}[kind]
	return object("chancery.dev/v1alpha1", "RoutePolicy", name, fmt.Sprintf("targetRefs: [{group: %s, kind: %s, name: %s}], %s", group, kind, name, fields))
}

func compile(t *testing.T, manifests string) *translators.Result {
	t.Helper()
	s, err := files.Load([]string{"-"}, strings.NewReader(platform+manifests))
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range s.Findings() {
		if d.Severity != snapshot.Info { // A workload gets a note.
			t.Fatal(d)
		}
	}
	f := emissary.New(emissary.Options{Namespace: "app"})
	return translators.New(translators.Options{FrontEnds: []translators.FrontEnd{f, ingress.New(f), gatewayapi.New(f, gatewayapi.Options{}), routepolicy.New(f)}}).Compile(s)
}

func noTenant(string) string { return "" }
