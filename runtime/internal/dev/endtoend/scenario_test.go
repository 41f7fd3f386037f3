package endtoend

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

// site generates random configurations of all three route APIs with every kind of guard.
type site struct {
	*rand.Rand
	clear, secure, gateway, backend, auth int
	ca                                    *testCA
	secrets                               string
}

// manifests maps "Kind/name" to a YAML document whose spec has one field per line.
type manifests map[string]string

func newSite(t testing.TB) *site {
	s := &site{clear: 8080, secure: 8443, gateway: 8081, backend: 9000, auth: 9001, ca: newTestCA(t)}
	s.secrets = join(s.ca.secret("cert", "a.test", "b.test"),
		"{apiVersion: v1, kind: Secret, metadata: {name: ca, namespace: app}, data: {tls.crt: "+base64.StdEncoding.EncodeToString(s.ca.pem())+"}}\n")
	return s
}

func (s *site) pick(options ...string) string { return options[s.IntN(len(options))] }

var siteObjects = strings.Fields(`Module/ambassador AuthService/auth Host/a Host/b Host/any TLSContext/a-context Listener/clear Gateway/edge
	Mapping/m0 Mapping/m1 Mapping/m2 Mapping/m3 Mapping/m4 Ingress/i0 Ingress/i1 HTTPRoute/r0 HTTPRoute/r1 HTTPRoute/r2`)

func (s *site) object(id string) string {
	kind, name, _ := strings.Cut(id, "/")
	version, fields := "getambassador.io/v3alpha1", []string(nil)
	path := s.pick("/", "/", "/a", "/a/b", "/b")
	switch kind {
	case "Module":
		fields = []string{"config:", "  resolver: endpoint", s.pick("", "  ip_allow: [{peer: 127.0.0.2}]", "  ip_deny: [{peer: 127.0.0.2}]"), s.pick("", "  strip_matching_host_port: true")}
	case "AuthService":
		fields = []string{fmt.Sprintf("auth_service: 127.0.0.1:%d", s.auth)}
	case "Listener":
		fields = []string{fmt.Sprint("port: ", s.clear), "protocol: HTTP", "securityModel: " + s.pick("XFP", "XFP", "INSECURE", "SECURE"), "hostBinding: {namespace: {from: ALL}}"}
	case "TLSContext":
		fields = []string{"secret: cert", "ca_secret: ca", "cert_required: " + s.pick("true", "false")}
	case "Host":
		fields = []string{"hostname: " + strings.Replace(name+".test", "any.test", s.pick(`"*"`, `"*"`, `"*.test"`), 1),
			"requestPolicy: {insecure: {action: " + s.pick("Route", "Route", "Redirect", "Reject") + "}}",
			s.pick("", "tlsSecret: {name: cert}", "tlsSecret: {name: cert}", "tlsSecret: {name: cert}\n  tls: {ca_secret: ca, cert_required: true}")}
	case "Mapping":
		fields = []string{"hostname: " + s.pick(`"*"`, `"*"`, "a.test", "b.test"), fmt.Sprintf("service: 127.0.0.1:%d", s.backend), `rewrite: ""`,
			"prefix: " + path + s.pick("", "", "", ".*\n  prefix_regex: true", "\n  prefix_exact: true", "\n  case_sensitive: false"),
			s.pick("", "bypass_auth: true"), s.pick("", "", "", "method: POST", "headers: {x-team: red}")}
	case "Ingress":
		version = "networking.k8s.io/v1"
		fields = []string{"ingressClassName: ours", "rules:", "- " + s.pick("host: a.test\n    ", "host: c.test\n    ", "") + "http: {paths: [" + toService(path, s.pick("Prefix", "Exact"), "web", "number: 80") + "]}"}
	case "RoutePolicy":
		version = "chancery.dev/v1alpha1"
		fields = []string{targetRefs(s.pick("Mapping/m0 Mapping/m1 ", "Mapping/m2 Ingress/i0 ", "Host/a ", "Host/any ") + s.pick("HTTPRoute/r0", "HTTPRoute/r1", "Gateway/edge/http")),
			s.pick("retry: {}", "ipAllow: [127.0.0.2]", "ipDeny: [127.0.0.2]", fmt.Sprintf("externalAuth: {http: {url: 'http://127.0.0.1:%d'}}", s.auth))}
	case "Gateway":
		version = "gateway.networking.k8s.io/v1"
		fields = []string{"gatewayClassName: ours", "listeners:", fmt.Sprintf("- {name: http, port: %d, protocol: HTTP%s}", s.gateway, s.pick("", "", ", hostname: a.test"))}
	case "HTTPRoute":
		version = "gateway.networking.k8s.io/v1"
		fields = []string{"parentRefs: [{name: edge}]", s.pick("", "", "hostnames: [a.test]"), "rules:",
			"- matches: [{path: {" + s.pick("type: PathPrefix, value: "+path, "type: PathPrefix, value: "+path, "type: RegularExpression, value: "+path+".*") + "}" + s.pick("", "", ", method: POST") + "}]",
			s.pick("  backendRefs: [{name: web, port: 80}]", "  filters: [{type: RequestRedirect, requestRedirect: {scheme: https}}]")}
	}
	fields = slices.DeleteFunc(fields, func(f string) bool { return f == "" })
	return fmt.Sprintf("apiVersion: %s\nkind: %s\nmetadata:\n  name: %s\n  namespace: app\nspec:\n  %s\n", version, kind, name, strings.Join(fields, "\n  "))
}

func (s *site) generate(seed uint64, further ...string) manifests {
	s.Rand = rand.New(rand.NewPCG(seed, 11))
	m := manifests{"fixed": join(s.secrets, service("web", &backend{port: s.backend}),
		object("Listener", "secure", fmt.Sprintf("port: %d, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: ALL}}", s.secure)),
		"{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: ours}, spec: {controller: chancery.dev/ingress-controller}}\n",
		"{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: ours}, spec: {controllerName: chancery.dev/gateway-controller}}\n")}
	for _, id := range slices.Concat(siteObjects, further) {
		if s.IntN(5) > 0 || id == "Module/ambassador" {
			m[id] = s.object(id)
		}
	}
	return m
}

func (m manifests) with(id, document string) manifests {
	out := maps.Clone(m)
	out[id] = document
	return out
}

func (m manifests) String() string {
	var documents []string
	for _, id := range slices.Sorted(maps.Keys(m)) {
		documents = append(documents, m[id])
	}
	return join(documents...)
}

func (m manifests) load(t testing.TB) *snapshot.Snapshot {
	s, err := files.Load([]string{"-"}, strings.NewReader(m.String()))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func (m manifests) file(t testing.TB) string {
	path := filepath.Join(t.TempDir(), "input.yaml")
	if err := os.WriteFile(path, []byte(m.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// visit is a request together with the client's credentials.
type visit struct {
	simulator.Request
	token, certificate bool
}

func (s *site) visit() visit {
	port := []int{s.clear, s.clear, s.secure, s.secure, s.gateway}[s.IntN(5)]
	host := s.pick("a.test", "a.test", "b.test", "c.test", "other.example")
	r := simulator.Request{Method: s.pick("GET", "POST"), Scheme: "http", Port: uint32(port), Client: s.pick("127.0.0.1", "127.0.0.2"),
		Host: host + s.pick("", "", "", fmt.Sprint(":", port), ":7"), Path: s.pick("/", "/a", "/A", "/ax", "/a/x", "/a/b", "/a/b/c?q", "/b", "/c")}
	if port == s.secure && s.IntN(5) > 0 {
		r.Scheme, r.TLS, r.SNI = "https", true, host
	}
	if s.IntN(2) == 0 {
		r.Headers = []simulator.Header{{Name: "x-team", Value: "red"}}
	}
	return visit{r, s.IntN(2) == 0, s.IntN(2) == 0}
}

// reaches returns the objects through which the visit can reach a backend. It relies on the simulator and shares no code with
// the access comparison.
func (v visit) reaches(p *ir.Program) (origins []ir.Origin) {
	trace := simulator.Simulate(p, v.Request)
	if trace.Chain == nil {
		return nil
	}
	l := p.Listeners[slices.IndexFunc(p.Listeners, func(l *ir.Listener) bool { return l.Name == trace.Listener.Name })]
	chain := l.Chains[slices.IndexFunc(l.Chains, func(c *ir.FilterChain) bool { return c.Name == trace.Chain.Name })]
	if l.Port != v.Port || chain.HTTP == nil || chain.TLS != nil && chain.TLS.RequireClientCertificate && !v.certificate {
		return nil
	}
	listed := func(r ir.AddressRange) bool {
		return netip.PrefixFrom(netip.MustParseAddr(r.Prefix), int(r.Bits)).Contains(netip.MustParseAddr(cmp.Or(v.Client, "127.0.0.1")))
	}
	for _, f := range chain.HTTP.Filters {
		if rules, ok := f.Config.(*ir.AddressRules); ok && (slices.ContainsFunc(rules.Deny, listed) || len(rules.Allow) > 0 && !slices.ContainsFunc(rules.Allow, listed)) {
			return nil
		}
	}
	for _, o := range trace.Outcomes {
		callsAuth := slices.ContainsFunc(o.Filters, func(f simulator.FilterStep) bool {
			return f.Name == "externalAuth" || f.Name == ir.FilterExtAuthz && f.Does != "bypassed"
		})
		// The address lists of the generated RoutePolicies hold single addresses.
		blocked := slices.ContainsFunc(o.Filters, func(f simulator.FilterStep) bool {
			return f.Name == "addresses" && strings.Contains(f.Does, "deny") == strings.Contains(f.Does, v.Client+"/32")
		})
		if o.Kind == simulator.Forwarded && !blocked && (v.token || !callsAuth) {
			origins = append(origins, o.Origins...)
		}
	}
	return origins
}
