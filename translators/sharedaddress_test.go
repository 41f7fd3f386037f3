package translators_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/frontend/routepolicy"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
	"github.com/chancery-gateway/chancery/translators/simulator/simtest"
)

// These tests cover a Gateway on the listeners of Ingresses. The golden cases shared-address-* have the order and the guards.

func newSharingCompiler() *translators.Compiler {
	f := emissary.New(emissary.Options{DefaultListeners: true})
	frontEnds := []translators.FrontEnd{f, ingress.New(f), gatewayapi.New(f, gatewayapi.Options{}), routepolicy.New(f)}
	return translators.New(translators.Options{FrontEnds: frontEnds, Locate: locate})
}

const (
	servesIngresses = `annotations: {chancery.dev/serves-ingresses: "true"}`
	fromAll         = "allowedRoutes: {namespaces: {from: All}}"
	toMain          = "parentRefs: [{name: main, namespace: default}]"
	toMainHTTPS     = "parentRefs: [{name: main, namespace: default, sectionName: https}]"
)

func sinceYear(year int) string { return fmt.Sprintf(`creationTimestamp: "%d-01-01T00:00:00Z"`, year) }

// sharingBase has the classes, and a Service and a certificate for *.example.com in each namespace.
func sharingBase() string {
	text := manifestOf("IngressClass", "ours", "controller: chancery.dev/ingress-controller") +
		manifestOf("GatewayClass", "ours", "controllerName: chancery.dev/gateway-controller")
	for _, namespace := range []string{"default", "app", "other"} {
		text += servicesNamed(namespace+"/web") + secretWithKey(namespace, "cert")
	}
	return text
}

func secretWithKey(namespace, name string) string {
	const data = "type: kubernetes.io/tls, data: {tls.crt: $CERT, tls.key: $KEY}"
	return fmt.Sprintf("---\n{apiVersion: v1, kind: Secret, metadata: {name: %s, namespace: %s}, %s}\n", name, namespace, data)
}

func sharedHTTPS(port int, hostname string) string {
	if hostname != "" {
		hostname = fmt.Sprintf("hostname: %q, ", hostname)
	}
	return fmt.Sprintf("{name: https, port: %d, protocol: HTTPS, %stls: {certificateRefs: [{name: cert}]}, %s}", port, hostname, fromAll)
}

func mainGateway(metadata string, httpPort, httpsPort int, hostname string) string {
	return manifestOf("Gateway", "default/main, "+metadata, fmt.Sprintf("gatewayClassName: ours, allowedListeners: {namespaces: {from: All}}, "+
		"listeners: [{name: http, port: %d, protocol: HTTP, %s}, %s]", httpPort, fromAll, sharedHTTPS(httpsPort, hostname)))
}

func sharingGateway(hostname string) string {
	return mainGateway(servesIngresses+", "+sinceYear(2022), 8080, 8443, hostname)
}

func sharedIngress(id, host, path string, hasTLS bool) string {
	spec := fmt.Sprintf("ingressClassName: ours, rules: [{host: %q, http: {paths: [{path: %s, pathType: Prefix, "+
		"backend: {service: {name: web, port: {number: 80}}}}]}}]", host, path)
	if hasTLS {
		spec += fmt.Sprintf(", tls: [{hosts: [%q], secretName: cert}]", host)
	}
	return manifestOf("Ingress", id, spec)
}

func sharedRoute(id, parents, host, path string) string {
	return manifestOf("HTTPRoute", id, fmt.Sprintf("%s, hostnames: [%q], rules: [{matches: [{path: {value: %s}}], %s}]", parents, host, path, toWeb))
}

func sharedListenerSet(id, hostname string) string {
	return manifestOf("ListenerSet", id, "parentRef: {name: main, namespace: default}, listeners: ["+sharedHTTPS(8443, hostname)+"]")
}

func compileShared(t *testing.T, objects string) *translators.Result {
	return newSharingCompiler().Compile(load(t, "in.yaml", sharingBase()+objects))
}

func traceOf(t *testing.T, r *translators.Result, request string) simulator.Trace {
	t.Helper()
	parsed, err := simtest.Parse(request)
	if err != nil {
		t.Fatal(err)
	}
	return simulator.Simulate(r.Program, parsed)
}

// tlsFor returns the TLS settings of a server name on port 8443.
func tlsFor(t *testing.T, r *translators.Result, name string) *ir.DownstreamTLS {
	t.Helper()
	trace := traceOf(t, r, "GET https://"+name+":8443/")
	if trace.Chain == nil {
		t.Fatalf("%s is not served: %v", name, r.Diagnostics)
	}
	chains := ir.Find(r.Program.Listeners, trace.Listener.Name).Chains
	return chains[slices.IndexFunc(chains, func(c *ir.FilterChain) bool { return c.Name == trace.Chain.Name })].TLS
}

func TestSharedHostGetsTheNarrowerOrOlderCertificate(t *testing.T) {
	t.Parallel()
	const name = "a.example.com"
	exact := sharedIngress("app/web, "+sinceYear(2021), name, "/", true)
	wide := sharedIngress("app/web, "+sinceYear(2021), "*.example.com", "/", true)
	for title, c := range map[string]struct{ objects, namespace string }{
		"an Ingress without tls":                    {sharedIngress("app/web", name, "/", false), "default"},
		"a narrower Ingress":                        {exact, "app"},
		"a narrower ListenerSet":                    {wide + sharedListenerSet("other/set, "+sinceYear(2024), name), "other"},
		"a newer ListenerSet of another namespace":  {exact + sharedListenerSet("other/set, "+sinceYear(2024), name), "app"},
		"an older ListenerSet of another namespace": {exact + sharedListenerSet("other/set, "+sinceYear(2020), name), "other"},
		"a ListenerSet without a creation time":     {exact + sharedListenerSet("other/set", name), "app"},
		"an Ingress that is older than the Gateway": {wide, "app"},
		"an Ingress that is newer than the Gateway": {sharedIngress("app/web, "+sinceYear(2024), "*.example.com", "/", true), "default"},
	} {
		t.Run(title, func(t *testing.T) {
			t.Parallel()
			r := compileShared(t, sharingGateway("*.example.com")+c.objects)
			if got := tlsFor(t, r, name).Certificates; len(got) != 1 || !strings.Contains(got[0], c.namespace) {
				t.Errorf("the certificates are %q, want that of namespace %s", got, c.namespace)
			}
			testenv.Equal(t, "outcome", simtest.Outcomes(traceOf(t, r, "GET https://"+name+":8443/"), false), "web.app:80")
		})
	}
}

func TestListenersCertificateKeepsTheClientCheckOfAWiderHost(t *testing.T) {
	t.Parallel()
	host := manifestOf("Host", "wide", `hostname: "*.example.com", tlsSecret: {name: cert}, tls: {ca_secret: cert, cert_required: true}`)
	r := compileShared(t, sharingGateway("a.example.com")+host+sharedRoute("api", toMain, "a.example.com", "/"))
	tls := tlsFor(t, r, "a.example.com")
	if !tls.RequireClientCertificate || !strings.Contains(tls.Certificates[0], "default") {
		t.Errorf("got %+v, want the listener's certificate with the Host's check", tls)
	}
}

func TestPasswordOfEitherAPIIsRedirectedToTheCertificateOfTheOther(t *testing.T) {
	t.Parallel()
	const users = "---\n{apiVersion: v1, kind: Secret, metadata: {name: users, namespace: app}, stringData: {.htpasswd: 'u:{SHA}qUqP5cyxm6YcTAhz05Hph5gvu9M='}}\n"
	login := func(target string) string {
		return users + policyManifest("login", target, "basicAuth: {secretRef: {name: users}}")
	}
	onIngress := func(host string) string { return sharedIngress("web", host, "/admin", false) + login("Ingress/web") }
	onRoute := sharedIngress("web", "a.example.com", "/", true) + sharedRoute("admin", toMain, "a.example.com", "/admin") + login("HTTPRoute/admin")
	for title, c := range map[string]struct {
		objects, host string
		redirects     bool
	}{
		"an Ingress below the wildcard":        {sharingGateway("*.example.com") + onIngress("a.example.com"), "a.example.com", true},
		"a listener without a hostname":        {sharingGateway("") + onIngress("a.example.com"), "a.example.com", true},
		"an Ingress outside the wildcard":      {sharingGateway("*.example.com") + onIngress("a.example.org"), "a.example.org", false},
		"a name that the certificate lacks":    {sharingGateway("") + onIngress("a.example.org"), "a.example.org", false},
		"an HTTPRoute on the Ingress's Secret": {sharingGateway("*.example.com") + onRoute, "a.example.com", true},
	} {
		t.Run(title, func(t *testing.T) {
			t.Parallel()
			r := compileShared(t, c.objects)
			for _, port := range []string{"8080", "8443"} {
				matched := traceOf(t, r, "GET http://"+c.host+":"+port+"/admin").Outcomes[0].Matched
				if redirects := matched.Redirect != nil; redirects != c.redirects || !redirects && matched.Forward == nil {
					t.Errorf("port %s has the route %+v\n%v", port, matched, r.Diagnostics)
				}
			}
		})
	}
}

func TestIdentityHeaderOfOneAPIIsRemovedOnTheOther(t *testing.T) {
	t.Parallel()
	const host = "a.example.com"
	login := func(target string) string {
		return policyManifest("login", target, "externalAuth: {http: {url: 'http://web:80'}, responseHeaders: [x-user]}")
	}
	public := sharedIngress("web", host, "/", false)
	for title, objects := range map[string]string{
		"a guarded HTTPRoute":      public + sharedRoute("admin", toMain, host, "/admin") + login("HTTPRoute/admin"),
		"an HTTPRoute for HTTPS":   public + sharedRoute("admin", toMainHTTPS, host, "/admin") + login("HTTPRoute/admin"),
		"a guarded Ingress":        sharedIngress("admin", host, "/admin", false) + sharedRoute("web", toMain, host, "/") + login("Ingress/admin"),
		"an Ingress with its cert": sharedIngress("admin", host, "/admin", true) + sharedRoute("web", toMain, host, "/") + login("Ingress/admin"),
	} {
		t.Run(title, func(t *testing.T) {
			t.Parallel()
			r := compileShared(t, sharingGateway("*.example.com")+objects)
			removesUser := func(f *ir.Feature) bool {
				return f.ReservedHeaders != nil && slices.Contains(f.ReservedHeaders.Names, "x-user")
			}
			for _, url := range []string{"http://%s:8080/", "http://%s:8443/", "https://%s:8443/"} {
				matched := traceOf(t, r, "GET "+fmt.Sprintf(url, host)).Outcomes[0].Matched
				if !slices.ContainsFunc(matched.Features, removesUser) {
					t.Errorf("%s forwards the client's x-user\n%v", url, r.Diagnostics)
				}
			}
		})
	}
}

func TestRuleForHTTPSIsNotRedirectedBehindAProxyThatEndsTLS(t *testing.T) {
	t.Parallel()
	defaults := "---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: chancery-defaults, namespace: default}, data: {client.yaml: 'trustedHops: 1'}}\n"
	r := compileShared(t, defaults+sharingGateway("")+sharedIngress("web", "a.test", "/", false)+sharedRoute("admin", toMainHTTPS, "a.test", "/admin"))
	for proto, want := range map[string]string{"http": "308 https://a.test/admin", "https": "404"} {
		trace := traceOf(t, r, "GET http://x:8080/admin -H 'Host: a.test' -H 'x-forwarded-proto: "+proto+"'")
		testenv.Equal(t, proto, simtest.Outcomes(trace, false), want)
	}
}

func TestHTTP3ServesBothAPIs(t *testing.T) {
	t.Parallel()
	defaults := "---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: chancery-defaults, namespace: default}, data: {client.yaml: 'http3: true'}}\n"
	for title, hasTLS := range map[string]bool{"the Ingress's certificate": true, "the Gateway's certificate": false} {
		t.Run(title, func(t *testing.T) {
			t.Parallel()
			r := compileShared(t, defaults+sharingGateway("*.example.com")+sharedIngress("web", "a.example.com", "/", hasTLS)+
				sharedRoute("api", toMainHTTPS, "a.example.com", "/api"))
			// The simulator has only TCP, so it gets the filter chains for QUIC on such a listener.
			quic := r.Program.Listeners[slices.IndexFunc(r.Program.Listeners, func(l *ir.Listener) bool { return l.UDP })]
			overTCP := &ir.Listener{Name: quic.Name, Port: quic.Port, TLSInspector: true}
			for _, chain := range quic.Chains {
				chain = new(*chain)
				chain.Match.Transport = "tls"
				overTCP.Chains = append(overTCP.Chains, chain)
			}
			program := *r.Program
			program.Listeners = []*ir.Listener{overTCP}
			simtest.Expect(t, &program, "GET https://a.example.com:8443/", simtest.From("Ingress/app/web"))
			simtest.Expect(t, &program, "GET https://a.example.com:8443/api", simtest.From("HTTPRoute/app/api"))
		})
	}
}

func TestRouteBehindATCPMappingIsReported(t *testing.T) {
	t.Parallel()
	stream := "---\n{apiVersion: getambassador.io/v3alpha1, kind: TCPMapping, metadata: {name: db, namespace: app}, " +
		"spec: {port: 8443, host: a.example.com, service: 'web:80'}}\n"
	r := compileShared(t, sharingGateway("*.example.com")+stream+sharedIngress("web", "a.example.com", "/", true)+
		sharedRoute("hidden", toMain, "a.example.com", "/api")+sharedRoute("served", toMain, "b.example.com", "/api"))
	expectDiagnostics(t, r, "warning CH-LINK-051 hidden spec.hostnames")
}

func TestListenerOnAPortOfIngressesNamesTheFix(t *testing.T) {
	t.Parallel()
	old := sharedIngress("web, "+sinceYear(2021), "a.test", "/", false)
	for want, gateway := range map[string]string{
		"annotate the Gateway": mainGateway(sinceYear(2022), 8080, 9443, ""),
		"HTTPS on port 8443":   manifestOf("Gateway", "default/main, "+servesIngresses, "gatewayClassName: ours, listeners: [{name: http, port: 8080, protocol: HTTP}, {name: tcp, port: 8443, protocol: TCP}]"),
	} {
		r := compileShared(t, old+gateway)
		hasHelp := func(d snapshot.Diagnostic) bool { return d.Code.ID == "CH-LINK-003" && strings.Contains(d.Help, want) }
		if !slices.ContainsFunc(r.Diagnostics, hasHelp) {
			t.Errorf("no help has %q: %v", want, r.Diagnostics)
		}
	}
}

func TestAliasNeedsEachRouteOfItsHost(t *testing.T) {
	t.Parallel()
	const host, alias = "a.example.com", "a.example.org"
	route := func(kind, spec string) string { return manifestOf(kind, "moved", spec+", rules: [{"+toWeb+"}]") }
	for title, c := range map[string]struct {
		objects   string
		isMissing bool
	}{
		"an HTTPRoute for the host":           {route("HTTPRoute", toMain+", hostnames: [a.example.com]"), true},
		"a GRPCRoute for its wildcard":        {route("GRPCRoute", toMain+", hostnames: ['*.example.com']"), true},
		"both names":                          {route("HTTPRoute", toMain+", hostnames: [a.example.com, a.example.org]"), false},
		"both names on a narrower listener":   {route("HTTPRoute", toMainHTTPS+", hostnames: [a.example.com, a.example.org]"), true},
		"no hostnames":                        {route("HTTPRoute", toMain), false},
		"no hostnames on a narrower listener": {route("HTTPRoute", toMainHTTPS), true},
		"another host":                        {route("HTTPRoute", toMain+", hostnames: [b.example.com]"), false},
		"a Gateway without the annotation":    {route("HTTPRoute", toMain+", hostnames: [a.example.com]") + mainGateway("", 9080, 9443, ""), false},
	} {
		t.Run(title, func(t *testing.T) {
			t.Parallel()
			edits, _ := parse(t, "in.yaml", c.objects)
			s := load(t, "in.yaml", sharingBase()+sharingGateway("*.example.com")).Derive(edits, nil, nil)
			options := emissary.New(emissary.Options{DefaultListeners: true}).Options()
			missing := gatewayapi.RouteWithoutAlias("app", host, alias, options, snapshot.NewView(s))
			testenv.Equal(t, "the alias lacks a route", missing != nil, c.isMissing)
		})
	}
}

// sharedTemplates are objects that conflict often. "<x|y>" is a random choice.
var sharedTemplates = func() []string {
	const (
		id     = "<app|app|other>/<a|b|c>, creationTimestamp: '<2020|2024>-01-01T00:00:00Z'"
		host   = "<a.example.com|a.example.com|b.example.com|c.example.org|*.example.com>"
		path   = "</|/a|/a/b|/b|/.well-known/acme-challenge/t>"
		parent = "parentRefs: [<{name: main, namespace: default<||, sectionName: https|, sectionName: http>}|{name: main, namespace: default}|{kind: ListenerSet, name: a}>]"
		names  = "<hostnames: ['" + host + "'], |hostnames: ['" + host + "', '" + host + "'], |>"
		web    = "{service: {name: web, port: {number: 80}}}"
		rules  = "ingressClassName: ours, rules: [{<host: '" + host + "', |host: '" + host + "', |>http: {paths: [{path: " + path + ", pathType: <Prefix|Prefix|Exact>, backend: " + web + "}]}}]"
	)
	ingress := manifestOf("Ingress", id+"<|||, annotations: {nginx.ingress.kubernetes.io/server-snippet: 'deny all;'}>",
		rules+"<|||, tls: [{hosts: ['"+host+"'], secretName: cert}]|, defaultBackend: "+web+">")
	route := manifestOf("HTTPRoute", id, parent+", "+names+"rules: [{matches: [{path: {<value: "+path+"|value: "+path+"|type: RegularExpression, value: '/.*'>}"+
		"<||, headers: [{name: x-a, value: b}]>}], "+toWeb+"}]")
	return []string{
		ingress, ingress, ingress, route, route, route, route, route,
		manifestOf("GRPCRoute", id, parent+", "+names+"rules: [{"+toWeb+"}]"),
		policyManifest("<p|q>", "HTTPRoute/<a|b|c>", "ipAllow: [<10.0.0.0/8|10.0.0.0/8|wrong>]"),
		"<" + policyManifest("<p|r>", "Ingress/<a|b>", "ipAllow: [10.0.0.0/8]") + "|" + policyManifest("r", "Host/a", "ipAllow: [10.0.0.0/8]") + ">",
		"<" + sharedListenerSet("<app|other>/a, "+sinceYear(2021), host) + "|" + sharingGateway("<*.example.com|a.example.com>") + "|" + sharingGateway("") + ">",
		"<" + manifestOf("Host", "a", "hostname: '<"+host+"|a.example.com:8080|a.*>'<|, tlsSecret: {name: <cert|absent>}>") + "|" +
			manifestOf("Mapping", "a", "hostname: '<"+host+"|*>', prefix: /a, service: web") + ">",
	}
}()

var innerChoice = regexp.MustCompile(`<[^<>]*>`)

func expandChoices(rng *rand.Rand, template string) string {
	for strings.Contains(template, "<") {
		template = innerChoice.ReplaceAllStringFunc(template, func(choice string) string {
			options := strings.Split(choice[1:len(choice)-1], "|")
			return options[rng.IntN(len(options))]
		})
	}
	return template
}

// TestPropertiesOfSharedHosts is TestProperties for a Gateway that serves Ingresses. Envoy also rejects a repeated domain.
func TestPropertiesOfSharedHosts(t *testing.T) {
	t.Parallel()
	testenv.Integration(t)
	for seed := range uint64(testenv.Effort(4, 12, 100)) {
		rng := rand.New(rand.NewPCG(seed, 1))
		warm, s := newSharingCompiler(), load(t, "in.yaml", sharingBase()+sharingGateway("*.example.com"))
		added := map[snapshot.Ref]bool{}
		for step := range 100 {
			for range 1 + rng.IntN(2) {
				objects, _ := parse(t, "in.yaml", expandChoices(rng, sharedTemplates[rng.IntN(len(sharedTemplates))]))
				s = s.Derive(objects, nil, nil)
				added[objects[0].Ref] = true
			}
			refs := slices.SortedFunc(maps.Keys(added), snapshot.Ref.Compare)
			if ref := refs[rng.IntN(len(refs))]; ref.Kind != "Gateway" {
				s = s.Derive(nil, []snapshot.Ref{ref}, nil)
				delete(added, ref)
			}
			got := warm.Compile(s)
			if d := differences(bytesOf(t, newSharingCompiler().Compile(s)), bytesOf(t, got)); d != "" {
				t.Fatalf("seed %d step %d: warm differs from cold:\n%s", seed, step, d)
			}
			for _, config := range got.Program.RouteConfigs {
				var domains []string
				for _, v := range config.VirtualHosts {
					domains = append(domains, v.Domains...)
				}
				if slices.Sort(domains); len(slices.Compact(slices.Clone(domains))) < len(domains) {
					t.Fatalf("seed %d step %d: %s has the domains %q", seed, step, config.Name, domains)
				}
			}
		}
	}
}
