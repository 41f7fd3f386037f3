package command

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/runtime/internal/server/demo"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/frontend/knative"
	"github.com/chancery-gateway/chancery/translators/frontend/routepolicy"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

// The fixtures have one object per line: "Kind namespace/name[@year] spec [$ANNOTATIONS annotations]". Tenant a has the namespace a,
// and tenant b the namespace b. The namespace default is the platform's, and free has no Tenant.
const (
	tenantPlatform = `
Tenant /a owner: a, namespaces: [a], hosts: [a.test, '*.a.test'], paths: [{host: api.test, prefix: /a}], ports: [7001]
Tenant /b owner: b, namespaces: [b], hosts: [b.test, '*.b.test'], paths: [{host: api.test, prefix: /b/}], ports: [7002], backends: [default/web, 10.20.0.0/24]
Module default/ambassador config: {resolver: endpoint}
KubernetesEndpointResolver default/pods
Listener default/clear port: 7080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}
Listener default/tls port: 7443, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: ALL}}
IngressClass /ours controller: chancery.dev/ingress-controller
GatewayClass /ours controllerName: chancery.dev/gateway-controller
Gateway default/shared gatewayClassName: ours, allowedListeners: {namespaces: {from: All}}, listeners: [` +
		`{name: http, port: 7081, protocol: HTTP, $ALL}, {name: tls, port: 7444, protocol: TLS, tls: {mode: Passthrough}, $ALL}, {name: tcp, port: 7001, protocol: TCP, $ALL}]
Service a/web clusterIP: 10.96.0.1, selector: {app: web}, ports: [{port: 80}]
Service b/web ports: [{port: 80}]
Service free/web ports: [{port: 80}]
Service default/web ports: [{port: 80}]
Mapping a/cart hostname: a.test, prefix: /cart/, service: web, resolver: pods, add_response_headers: {x-owner: {value: a}}
Mapping a/any hostname: '*', prefix: /any/, service: web
Mapping a/api hostname: api.test, prefix: /a/, service: web
Ingress a/wild ingressClassName: ours, rules: [{host: '*.a.test', http: {paths: [{path: /cart/, pathType: Prefix, backend: $BACKEND}]}}]
HTTPRoute a/cart $PARENT, hostnames: [a.test], rules: [{matches: [{path: {value: /cart/}}], $REFS}]
HTTPRoute a/api $PARENT, hostnames: [api.test], rules: [{matches: [{path: {value: /a}}], $REFS}]
TLSRoute a/tls $PARENT, hostnames: [a.test], rules: [{$REFS}]
TCPRoute a/tcp $PARENT, rules: [{$REFS}]
`
	tenantWildcardHost = "Host default/all hostname: '*', tlsSecret: {name: cert}, $CLEAR\n"
	tenantOwnHosts     = `
Host a/main hostname: a.test, tlsSecret: {name: cert}, tlsContext: {name: strict}, $CLEAR
TLSContext a/strict min_tls_version: v1.2
Host a/wild hostname: '*.a.test', mappingSelector: {matchLabels: {app: web}}, $CLEAR
Host default/api hostname: api.test, tlsSecret: {name: cert}, $CLEAR
`
)

var (
	tenantLine   = regexp.MustCompile(`(?m)^\s*(\w+) ([\w-]*)/([\w-]+)(?:@(\d+))? ?(.*)$`)
	tenantMacros = strings.NewReplacer("$ALL", "allowedRoutes: {namespaces: {from: All}}", "$BACKEND", "{service: {name: web, port: {number: 80}}}",
		"$PARENT", "parentRefs: [{name: shared, namespace: default}]", "$REFS", "backendRefs: [{name: web, port: 80}]",
		"$ROOT", "http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}", "$NGINX", "nginx.ingress.kubernetes.io",
		"$CLEAR", "requestPolicy: {insecure: {action: Route}}")
)

// tenantManifests expands fixture lines to YAML. The kind "Annotated" is a Service with the spec as its annotation.
func tenantManifests(lines string) string {
	var out strings.Builder
	for _, m := range tenantLine.FindAllStringSubmatch(tenantMacros.Replace(lines), -1) {
		kind, year, version := m[1], cmp.Or(m[4], "2020"), "getambassador.io/v3alpha1"
		spec, annotations, _ := strings.Cut(m[5], " $ANNOTATIONS ")
		switch kind {
		case "Annotated":
			kind, version, spec, annotations = "Service", "v1", "", fmt.Sprintf("getambassador.io/config: %q", "---\n{"+spec+"}")
		case "Service":
			version = "v1"
		case "Tenant", "Policy", "PolicyException", "RoutePolicy":
			version = "chancery.dev/v1alpha1"
		case "Ingress", "IngressClass":
			version = "networking.k8s.io/v1"
		case "Knative":
			kind, version = "Ingress", "networking.internal.knative.dev/v1alpha1"
		case "Gateway", "GatewayClass", "ListenerSet", "HTTPRoute", "GRPCRoute", "TLSRoute", "TCPRoute", "UDPRoute", "ReferenceGrant", "BackendTLSPolicy":
			version = "gateway.networking.k8s.io/v1"
		case "ClientTrafficPolicy":
			version = "gateway.envoyproxy.io/v1alpha1"
		case "Greeting":
			version = "example.com/v1"
		}
		fmt.Fprintf(&out, "---\napiVersion: %s\nkind: %s\nmetadata: {namespace: %q, name: %q, creationTimestamp: '%s-01-01T00:00:00Z', labels: {app: web}, annotations: {%s}}\nspec: {%s}\n",
			version, kind, m[2], m[3], year, annotations, spec)
	}
	return out.String()
}

// tenantSecrets returns a Secret named cert for each owner.
func tenantSecrets(t testing.TB) (manifests string) {
	for _, namespace := range []string{"default", "a", "b", "free"} {
		dir := t.TempDir()
		if err := demo.WriteCertificate(dir, namespace, "cert", []string{namespace + ".test"}); err != nil {
			t.Fatal(err)
		}
		names, _ := filepath.Glob(dir + "/*.yaml")
		text, err := os.ReadFile(names[0])
		if err != nil {
			t.Fatal(err)
		}
		manifests += "---\n" + string(text)
	}
	return manifests
}

// tenantInput holds decoded objects and the errors of unreadable ones.
type tenantInput struct {
	objects []*snapshot.Object
	found   []snapshot.Diagnostic
}

func decodeTenantInput(t testing.TB, manifests string) (in tenantInput) {
	var add func([]manifest.Document, *snapshot.Object)
	add = func(documents []manifest.Document, parent *snapshot.Object) {
		for _, d := range documents {
			if d.Err != nil && parent != nil {
				in.found = append(in.found, *d.Err)
				continue
			}
			if d.Err != nil {
				t.Fatalf("%s\n%s", d.Err, manifests)
			}
			o, found := api.Decode(d.JSON, snapshot.Source{}, parent)
			if in.found = append(in.found, found...); o != nil {
				in.objects = append(in.objects, o)
				add(manifest.Annotations(o), o)
			}
		}
	}
	add(manifest.Documents("input.yaml", []byte(manifests)), nil)
	return in
}

func (in tenantInput) addTo(s *snapshot.Snapshot) *snapshot.Snapshot {
	return s.Derive(in.objects, nil, slices.Concat(s.Findings(), in.found))
}

func newTenantCompiler(mode tenancy.Mode, extender translators.Extender) *translators.Compiler {
	return newTenantCompilerWith(emissary.Options{}, mode, extender)
}

func newTenantCompilerWith(options emissary.Options, mode tenancy.Mode, extender translators.Extender) *translators.Compiler {
	admitter := policies.New(policies.Options{Point: "compile", Namespaces: []string{"default"}, Tenancy: mode})
	front := emissary.New(options)
	return translators.New(translators.Options{Admitter: admitter, Grants: admitter.Grants, Extender: extender,
		FrontEnds: []translators.FrontEnd{front, ingress.New(front), gatewayapi.New(front, gatewayapi.Options{}), knative.New(front, "default"), routepolicy.New(front)}})
}

// tenantRequest parses "port authority/path". Ports 7443, 7444 and 8443 use TLS.
func tenantRequest(text string) simulator.Request {
	r := simulator.Request{Method: "GET", Scheme: "http"}
	var target string
	fmt.Sscan(text, &r.Port, &target)
	slash := strings.Index(target, "/")
	r.Host, r.Path = target[:slash], target[slash:]
	if r.TLS = r.Port == 7443 || r.Port == 7444 || r.Port == 8443; r.TLS {
		r.Scheme = "https"
		r.SNI, _, _ = strings.Cut(strings.ToLower(r.Host), ":")
	}
	return r
}
