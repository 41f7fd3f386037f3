package command

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/spf13/pflag"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/load"
	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// establishedSite relies on the default certificate, on added hosts, and on hand-written and translated client settings.
const (
	establishedSite = `
Listener default/clear port: 7080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}
Listener default/tls port: 7443, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: ALL}}
IngressClass /ours controller: chancery.dev/ingress-controller
GatewayClass /ours controllerName: chancery.dev/gateway-controller
GatewayClass /eg controllerName: gateway.envoyproxy.io/gatewayclass-controller
Gateway default/adopted gatewayClassName: eg, allowedListeners: {namespaces: {from: All}}, listeners: [{name: l, port: 7081, protocol: HTTP, $ALL}]
ClientTrafficPolicy default/p targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: adopted}], proxyProtocol: {}, ` +
		`clientIPDetection: {xForwardedFor: {numTrustedHops: 1}}, timeout: {http: {idleTimeout: 7s}}, ` +
		`path: {disableMergeSlashes: true, escapedSlashesAction: RejectRequest}, headers: {withUnderscoresAction: DropHeader}
Gateway default/shared gatewayClassName: ours, allowedListeners: {namespaces: {from: All}}, infrastructure: {parametersRef: {group: '', kind: ConfigMap, name: clients}}, ` +
		`listeners: [{name: l, port: 7444, protocol: HTTPS, hostname: a.test, tls: {certificateRefs: [{name: cert}]}, $ALL}]
Service a/web clusterIP: 10.96.0.1, selector: {app: web}, ports: [{port: 80}]
Service b/web ports: [{port: 80}]
Service free/web ports: [{port: 80}]
Service default/web ports: [{port: 80}]
HTTPRoute a/web parentRefs: [{name: shared, namespace: default}, {name: adopted, namespace: default}], hostnames: [a.test], rules: [{$REFS}]
Ingress a/unlisted ingressClassName: nginx, tls: [{secretName: cert}], rules: [{host: a.test, $ROOT}]
Ingress a/shop ingressClassName: nginx, tls: [{hosts: [shop.a.test]}], rules: [{host: shop.a.test, $ROOT}] $ANNOTATIONS $NGINX/server-alias: store.a.test, $NGINX/from-to-www-redirect: 'true'
Ingress default/status ingressClassName: ours, rules: [{host: status.example, $ROOT}, {host: '*.apps.example', $ROOT}]
`
	establishedTenants = `
Tenant /a owner: a, namespaces: [a], hosts: [a.test, '*.a.test']
Tenant /b owner: b, namespaces: [b], hosts: [b.test, '*.b.test']
`
	establishedResults = "7443 a.test/ = a; 7080 a.test/ = 308; 7443 shop.a.test/ = a; 7080 shop.a.test/ = 308; 7443 store.a.test/ = a; 7443 www.shop.a.test/ = 308; " +
		"7443 status.example/ = default; 7080 status.example:7080/ = default; 7443 x.apps.example/ = default; 7081 a.test/ = a; 7444 a.test/ = a"
)

// newcomerTemplates route none of the requests in establishedResults.
var newcomerTemplates = strings.Split(strings.NewReplacer(
	"$N", "<b|free>/<m|k>@2030", "$HOST", "'<b.test|x.b.test|*.b.test|lab.example|*.lab.example|lab.apps.example>'", "$SECRET", "<cert|cert|missing>",
).Replace(`Host $N hostname: $HOST, <$CLEAR|tlsSecret: {name: $SECRET}|tlsSecret: {name: cert}, tls: {ca_secret: cert, cert_required: true}|tlsSecret: 1>
Ingress $N ingressClassName: <ours|nginx>, rules: [{host: $HOST, $ROOT}]<|, tls: [{hosts: [$HOST], secretName: $SECRET}]>
Ingress $N ingressClassName: <ours|nginx>, rules: [{<host: $HOST, |>$ROOT}], tls: [{hosts: [<store.a.test|www.shop.a.test>], secretName: $SECRET}]
<Gateway $N gatewayClassName: <eg|ours|ours, infrastructure: {parametersRef: {group: '', kind: ConfigMap, name: clients}}>|ListenerSet $N parentRef: {name: <shared|adopted>, namespace: default}>, listeners: [{name: l, port: 7081, protocol: HTTP, hostname: $HOST}]
<Gateway $N gatewayClassName: <eg|ours|ours, infrastructure: {parametersRef: {group: '', kind: ConfigMap, name: clients}}>|ListenerSet $N parentRef: {name: <shared|adopted>, namespace: default}>, listeners: [{name: l, port: 7444, <hostname: $HOST, |>protocol: <TLS, tls: {mode: Passthrough}|HTTPS, tls: {certificateRefs: [{name: $SECRET}]}>}]
ClientTrafficPolicy $N targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: <m|k>}], <proxyProtocol: {}|clientIPDetection: {xForwardedFor: {numTrustedHops: 2}}|timeout: {http: {idleTimeout: 1s}}>`), "\n")

// newcomerFixture compiles establishedSite with the bundled Wasm modules.
type newcomerFixture struct {
	settings *settings.Settings
	modules  *modules.Modules
	objects  string
}

func newNewcomerFixture(t *testing.T) *newcomerFixture {
	dir := t.TempDir()
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	settings.AddFlags(flags)
	s, errSettings := settings.Load(flags)
	grant, errGrant := os.ReadFile("../../wasm/envoygateway/envoy-gateway.json")
	err := os.CopyFS(dir, fstest.MapFS{
		"ingress-nginx.wasm": {Data: wasmtest.Example(t, "../../ingressnginx", "1.0.0")},
		"ingress-nginx.json": {Data: []byte(`{"settings": {"classes": ["nginx"]}}`)},
		"envoy-gateway.wasm": {Data: wasmtest.Example(t, "../../envoygateway", "1.0.0")},
		"envoy-gateway.json": {Data: grant},
	})
	if err := cmp.Or(errSettings, errGrant, err); err != nil {
		t.Fatal(err)
	}
	s.Modules, s.StateDir, s.AdoptGatewayClasses, s.AdoptIngressClasses = dir, t.TempDir(), "eg", "nginx"
	s.DefaultCertificate, s.ServeWithoutSNI = "default/cert", true
	m, err := load.ModulesOnce(s, modules.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(m.Close)
	m.Take(snapshot.Empty())
	if err := load.AwaitModules(t.Context(), m); err != nil {
		t.Fatal(err)
	}
	f := &newcomerFixture{s, m, tenantManifests(establishedSite) + tenantSecrets(t)}
	ca, _ := testenv.Certificate{Names: []string{"clients"}}.Issue()
	for namespace, clients := range map[string]string{"default": "defaultListener: l", "a": "{}", "b": "proxyProtocol: false", "free": "defaultListener: l"} {
		f.objects += yamlObject("v1", "ConfigMap", "name: clients, namespace: "+namespace, fmt.Sprintf("data: {client.yaml: %q}", clients)) +
			yamlObject("v1", "Secret", "name: ca, namespace: "+namespace, fmt.Sprintf("stringData: {ca.crt: %q}", ca))
	}
	return f
}

func (f *newcomerFixture) compiler() *translators.Compiler {
	return evaluate.Config{Settings: f.settings, Point: "compile", Extender: f.modules.Aside()}.NewCompiler()
}

func (f *newcomerFixture) with(t *testing.T, lines string) *snapshot.Snapshot {
	return decodeTenantInput(t, f.objects+tenantManifests(lines)).addTo(snapshot.Empty())
}

// clientView omits the parts of a handling that depend only on the layout of virtual hosts, and the certificate of an added host.
func clientView(p *ir.Program, r simulator.Request) handling {
	h := handlingOf(p, r)
	h.HTTP.RouteConfig = ""
	for i := range h.Outcomes {
		h.Outcomes[i].Matched = nil
	}
	if h.TLS != nil && slices.Contains([]string{"store.a.test", "www.shop.a.test"}, r.SNI) {
		h.TLS = new(*h.TLS)
		h.TLS.Certificates = nil
	}
	return h
}

func TestNewcomersLeaveServedRequests(t *testing.T) {
	testenv.Integration(t)
	f := newNewcomerFixture(t)
	t.Run("with Tenants", func(t *testing.T) { f.testRandomNewcomers(t, establishedTenants) })
	t.Run("without Tenants", func(t *testing.T) { f.testRandomNewcomers(t, "") })
	t.Run("certificates for added hosts", f.testCertificatesForAddedHosts)
	t.Run("unreadable Host", func(t *testing.T) {
		r := evaluating(t, f.compiler())(f.with(t, "Host free/x hostname: status.example, tlsSecret: {name: cert}, tls: {cert_required: x}"))
		expectDestinations(t, r, "7443 status.example/ = 503; 7080 status.example/ = 503; 7443 shop.a.test/ = a; 7443 x.apps.example/ = default")
	})
	t.Run("client certificates without a Host", func(t *testing.T) {
		const objects = "Host free/x hostname: x.apps.example, $CLEAR\nTLSContext default/x hosts: [status.example, x.apps.example], secret: cert, ca_secret: cert, cert_required: true"
		expectDestinations(t, evaluating(t, f.compiler())(f.with(t, objects)), "7443 status.example/ = 503; 7080 x.apps.example/ = default; 7443 shop.a.test/ = a")
	})
}

func (f *newcomerFixture) testRandomNewcomers(t *testing.T, tenants string) {
	base, warm := f.with(t, tenants), f.compiler()
	first := warm.Compile(base)
	expectDestinations(t, first, establishedResults)
	var requests []simulator.Request
	for line := range strings.SplitSeq(establishedResults, "; ") {
		r := tenantRequest(line)
		withoutSNI := r
		withoutSNI.SNI = ""
		requests = append(requests, r, withoutSNI)
		if h := handlingOf(first.Program, withoutSNI); len(h.Outcomes) == 0 || h.Proxied != (r.Port == 7081) {
			t.Fatalf("%s: without a server name, got %+v", line, h)
		}
	}
	steps := 0
	compile := func(s *snapshot.Snapshot) *translators.Result {
		r := warm.Compile(s)
		steps++
		if steps%10 == 0 && programJSON(t, r) != programJSON(t, f.compiler().Compile(s)) {
			t.Fatalf("compile %d differs from a cold compile", steps)
		}
		return r
	}
	n := neighbor{newcomerTemplates, clientView}
	if found := n.findChange(t, compile, base, requests, 1, testenv.Effort(100, 300, 2500)); found != "" {
		t.Error(found)
	}
	if found := n.findChange(t, evaluating(t, f.compiler()), base, requests, 2, testenv.Effort(40, 150, 600)); found != "" {
		t.Errorf("with fallbacks, %s", found)
	}
}

func (f *newcomerFixture) testCertificatesForAddedHosts(t *testing.T) {
	const (
		aliased = "Ingress a/api ingressClassName: nginx, tls: [{hosts: [api.test], secretName: cert}], " +
			"rules: [{host: api.test, http: {paths: [{path: /v1, pathType: Prefix, backend: $BACKEND}]}}] $ANNOTATIONS $NGINX/server-alias: api.new.test"
		ownCA, otherCA = ", $NGINX/auth-tls-secret: a/ca", " $ANNOTATIONS $NGINX/auth-tls-secret: b/ca"
		onlyAlias      = "7443 api.new.test/v1 = a; 7443 api.new.test/other = 404; 7080 api.new.test:1/other = 404"
	)
	listing := func(class, name, secret, routes string) string {
		return fmt.Sprintf("\nIngress b/x@2001 ingressClassName: %s, tls: [{hosts: [%q], secretName: %s}], %s", class, name, secret, routes)
	}
	const otherRule = "rules: [{host: b.test, $ROOT}]"
	guarded := func(secret string) string { return listing("nginx", "api.new.test", secret, otherRule) + otherCA }
	exact, wildcard := listing("nginx", "api.new.test", "cert", "rules: [{$ROOT}]"), listing("ours", "*.new.test", "cert", "rules: [{$ROOT}]")
	for name, c := range map[string]struct{ more, destinations, tls string }{
		"exact name":                      {exact, onlyAlias, "[b/cert] false"},
		"wildcard":                        {wildcard, onlyAlias + "; 7443 x.new.test/ = b", "[b/cert] false"},
		"default backend":                 {listing("ours", "api.new.test", "cert", "defaultBackend: $BACKEND"), onlyAlias, "[b/cert] false"},
		"missing Secret":                  {listing("ours", "api.new.test", "missing", "defaultBackend: $BACKEND"), onlyAlias, "[default/cert] false"},
		"own client certificates":         {ownCA + exact, onlyAlias, "[b/cert] true"},
		"own ones below a wildcard":       {ownCA + wildcard, onlyAlias + "; 7443 x.new.test/ = b", "[b/cert] true"},
		"the other's client certificates": {exact + otherCA, onlyAlias, "[b/cert] true"},
		"the other's CA is missing":       {guarded("cert") + "-missing", "7443 api.new.test/v1 = 404", ""},
		"the other's Secret is missing":   {guarded("missing"), "7443 api.new.test/v1 = 404", ""},
		"the other lists the original":    {listing("nginx", "api.test", "missing", otherRule), onlyAlias, "[default/cert] false"},
		"two CAs":                         {ownCA + exact + otherCA, "7443 api.new.test/v1 = 421; 7080 api.new.test/v1 = 503", ""},
	} {
		t.Run(name, func(t *testing.T) {
			r := f.compiler().Compile(f.with(t, aliased+c.more))
			expectDestinations(t, r, c.destinations+"; 7443 api.test/v1 = a; "+establishedResults)
			got := ""
			if tls := handlingOf(r.Program, tenantRequest("7443 api.new.test/v1")).TLS; tls != nil {
				got = fmt.Sprint(tls.Certificates, tls.RequireClientCertificate)
			}
			if got != c.tls {
				t.Errorf("got the certificate and client check %q, want %q", got, c.tls)
			}
			if tls := handlingOf(r.Program, tenantRequest("7443 x.new.test/")).TLS; tls != nil && tls.Validation != "" {
				t.Error("another name asks for client certificates")
			}
		})
	}
}
