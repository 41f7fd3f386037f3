package envoy

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// checkMessages compares the messages of all diagnostics.
func checkMessages(t *testing.T, out Output, want ...string) {
	t.Helper()
	var got []string
	for _, d := range out.Diagnostics {
		got = append(got, d.Message)
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// httpsProgram is small with TLS, and with the Secrets "ca" and "cert".
func httpsProgram() *ir.Program {
	prog, pem := small(), []byte("PEM")
	prog.Secrets = []*ir.Secret{{Name: "ca", CA: pem}, {Name: "cert", Certificate: pem, Key: pem}}
	chain := prog.Listeners[0].Chains[0]
	chain.Name = "tls"
	chain.TLS = &ir.DownstreamTLS{Certificates: []string{"cert"}}
	return prog
}

// addChain adds a copy of the first chain for the server name.
func addChain(prog *ir.Program, serverName string) *ir.FilterChain {
	l := prog.Listeners[0]
	chain := *l.Chains[0]
	chain.Name = serverName
	chain.Match.ServerNames = []string{serverName}
	chain.TLS = new(*chain.TLS)
	chain.HTTP = new(*chain.HTTP)
	l.Chains = append(l.Chains, &chain)
	return &chain
}

func TestInvalidChainIsOmittedAlone(t *testing.T) {
	t.Parallel()
	const oneProtocol = "filters: a filter chain must serve either HTTP or TCP"
	tcp := func(features ...*ir.Feature) *ir.TCPChain {
		return &ir.TCPChain{StatPrefix: "tcp", Clusters: []ir.WeightedCluster{{Cluster: "a"}}, Features: features}
	}
	for name, tc := range map[string]struct {
		edit func(*ir.FilterChain)
		want string
	}{
		"no protocol":  {func(c *ir.FilterChain) { c.HTTP = nil }, oneProtocol},
		"HTTP and TCP": {func(c *ir.FilterChain) { c.TCP = tcp() }, oneProtocol},
		"JWT for TCP": {func(c *ir.FilterChain) { c.HTTP, c.TCP = nil, tcp(&ir.Feature{JWT: &ir.JWT{}}) },
			"filters: a feature of a TCP chain must be a list of address ranges"},
		"CA as certificate": {func(c *ir.FilterChain) { c.TLS.Certificates = []string{"ca"} },
			`transport_socket: secret "ca" holds CA certificates; expected a TLS certificate`},
		"certificate as CA": {func(c *ir.FilterChain) { c.TLS.Validation = "cert" },
			`transport_socket: secret "cert" holds a TLS certificate; expected CA certificates`},
		"TLS versions": {func(c *ir.FilterChain) { c.TLS.Params.MaxVersion = "1.1" }, "tls_params: the minimum 1.2 is above the maximum 1.1"},
		"log level without settings": {func(c *ir.FilterChain) {
			c.HTTP.Settings = nil
			c.HTTP.AccessLogs = []ir.AccessLog{{Type: "file", Path: "/dev/null", Level: "Debug"}}
		}, `access_log.filter: the level "Debug" must be one of Errors, Off`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			prog, e := httpsProgram(), NewEmitter(Options{})
			tc.edit(addChain(prog, "a.test"))
			checkMessages(t, e.Emit(prog), `filter chain "a.test" is omitted: `+tc.want)
			if got := e.Degraded(prog).Apply(prog).Listeners[0].Chains; !slices.Equal(got, prog.Listeners[0].Chains[:1]) {
				t.Errorf("the served chains are %v", got)
			}
		})
	}
}

func TestChainIsServedOnceItsSecretExists(t *testing.T) {
	t.Parallel()
	prog, e := httpsProgram(), NewEmitter(Options{})
	secrets := prog.Secrets
	prog.Secrets = nil
	e.Emit(prog)
	prog.Clusters = append(slices.Clip(prog.Clusters), &ir.Cluster{Name: "c", Discovery: ir.DiscoveryStatic, Host: "127.0.0.1", Port: 80})
	same(t, e.Emit(prog), emit(t, prog))
	prog.Secrets = secrets
	same(t, clean(t, e.Emit(prog)), emit(t, prog))
}

func TestListenerWithoutChainsStaysReported(t *testing.T) {
	t.Parallel()
	prog, e := httpsProgram(), NewEmitter(Options{})
	prog.Listeners[0].Chains = nil
	e.Emit(prog)
	prog.Secrets = nil
	checkMessages(t, e.Emit(prog), `listener "http" is omitted: filter_chains: none is defined`)
}

func TestDuplicateCertificateAffectsOnlyTheLaterOne(t *testing.T) {
	t.Parallel()
	prog := httpsProgram()
	prog.Secrets = append(prog.Secrets, new(*prog.Secrets[1]))
	checkMessages(t, emit(t, prog), `secret "cert" is omitted: name: another resource with this name takes precedence`)
}

func TestListenerWithTheAddressOfAnEarlierOneIsOmitted(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		listeners []ir.Listener
		want      string
	}{
		"same port":             {[]ir.Listener{{Name: "a", Port: 80}, {Name: "b", Port: 80}, {Name: "c", Port: 81}}, "a c"},
		"port 0":                {[]ir.Listener{{Name: "a"}, {Name: "b"}}, "a"},
		"Services with no port": {[]ir.Listener{{Name: "a", Service: "a"}, {Name: "b", Service: "b"}}, "a b"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var nodes []*ir.Listener
			var resources []*ir.Resource
			for _, l := range tc.listeners {
				nodes = append(nodes, &l)
				resources = append(resources, &ir.Resource{Name: l.Name})
			}
			kept, _ := withoutAddressConflicts(nodes, resources)
			var got []string
			for _, r := range kept {
				got = append(got, r.Name)
			}
			if got := strings.Join(got, " "); got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

func TestRouteConfigurationWithoutANameIsOmitted(t *testing.T) {
	t.Parallel()
	prog := small()
	prog.Listeners = nil
	prog.RouteConfigs[0].Name = ""
	// Only this route would need the unavailable cluster.
	prog.RouteConfigs[0].VirtualHosts[0].Routes = []*ir.Route{{Match: prefix("/"), CORS: &ir.CORS{}, Direct: &ir.DirectResponse{Status: 200, FromPolicy: true}}}
	out := emit(t, prog)
	checkMessages(t, out, `route configuration "" is omitted: name: a route configuration must have a name`)
	if len(out.Resources[ir.TypeRouteConfig]) > 0 || ir.Find(out.Resources[ir.TypeCluster], checks.UnavailableCluster) != nil {
		t.Errorf("got %v", out.Resources)
	}
}

func TestInvalidHostWithGuardsIsOmittedAlone(t *testing.T) {
	t.Parallel()
	routes := []*ir.Route{featureRoute(t, "web", denyOneClient)}
	prog := hostProgram(routes, routes)
	prog.RouteConfigs[0].VirtualHosts[0].Domains = []string{"a*b"}
	if hosts := tableOf(t, emit(t, prog).Resources, "clear").VirtualHosts; len(hosts) != 1 || hosts[0].Name != "h1.test" {
		t.Errorf("got %v", hosts)
	}
}

func TestTooManyResponseHeadersCloseTheRoute(t *testing.T) {
	t.Parallel()
	r := featureRoute(t, "web", "")
	r.ResponseHeaders.Add = slices.Repeat([]ir.HeaderValue{{Name: "a", Value: "b"}}, 1001)
	if got := closedRoutes(t, emit(t, featureProgram(r)).Resources[ir.TypeRouteConfig][0]); got != "web" {
		t.Errorf("the closed routes are %q", got)
	}
}

func TestGuardsThatWorkOnlyInPartAreReported(t *testing.T) {
	t.Parallel()
	var manyLists []string
	for i := range 4 {
		manyLists = append(manyLists, fmt.Sprintf(`{"localRateLimit": {"requests": 1, "intervalMillis": 1000}, "skipFrom": [{"prefix": "::", "bits": %d}]}`, i))
	}
	for name, tc := range map[string]struct {
		features, value string
		code            *snapshot.Code
	}{
		"invalid user": {`{"basicAuth": {"users": {"name": "s", "key": "k"}}}`, "ann:{SHA}" + passwordHash + "\nbob", checks.CodeCredentials},
		"percent sign in a client secret": {`{"oidc": {"authorizationUrl": "https://id.test", "token": {"cluster": "a"}, "clientId": "shop",
			"clientSecret": {"name": "s", "key": "k"}}}`, "100%", checks.CodeClientSecret},
		"many skip lists": {strings.Join(manyLists, ","), "", checks.CodeNotSkipped},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			prog := featureProgram(featureRoute(t, "web", tc.features))
			prog.Secrets = []*ir.Secret{{Name: ir.SecretRef{Name: "s", Key: "k"}.ID(), Data: map[string][]byte{"k": []byte(tc.value)}}}
			out := emit(t, prog)
			if len(out.Diagnostics) == 0 || closedRoutes(t, out.Resources[ir.TypeRouteConfig][0]) != "" {
				t.Fatalf("the route must stay open with a warning; got %v", out.Diagnostics)
			}
			for _, d := range out.Diagnostics {
				if d.Code != tc.code || d.Severity != snapshot.Warning || d.Object != policyOrigin {
					t.Errorf("got %v, want a warning %s on the policy", d, tc.code.ID)
				}
			}
			if got := Faults(prog); len(got) > 0 {
				t.Errorf("Faults returns %v", got)
			}
		})
	}
}

func TestNilFeatureClosesItsRouteOnEveryEnvoy(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"", "1.36.4"} {
		r := featureRoute(t, "web", "")
		r.Features = []*ir.Feature{nil}
		checkMessages(t, NewEmitter(Options{Version: version}).Emit(featureProgram(r)),
			"routes with invalid feature fail closed (503): features: a feature must have exactly one configuration")
	}
}

func TestGuardWorksOnceItsClusterExists(t *testing.T) {
	t.Parallel()
	prog := featureProgram(featureRoute(t, "web", `{"externalAuth": {"service": {"url": "http://auth.test", "cluster": "b"}}}`))
	clusters, e := prog.Clusters, NewEmitter(Options{})
	prog.Clusters = clusters[:1]
	checkMessages(t, e.Emit(prog), `routes with external auth by http://auth.test fail closed (503): cluster "b" is not available`)
	if got := Faults(prog); len(got) > 0 {
		t.Errorf("Faults returns the missing reference: %v", got)
	}
	prog.Clusters = clusters
	same(t, clean(t, e.Emit(prog)), emit(t, prog))
}

func TestInvalidAccessLogIsReportedOnItsOwnOrigin(t *testing.T) {
	t.Parallel()
	prog := small()
	settings := prog.Listeners[0].Chains[0].HTTP.Settings
	settings.Origins = from("Module", "ambassador")
	settings.AccessLogs = []ir.AccessLog{{Type: "file", Path: "/dev/zero", Origins: from("ConfigMap", "defaults")}}
	checkDiagnostic(t, emit(t, prog), checks.CodeFile, "access_log.path", "defaults")
}

func TestVerdictIsTheMessageForTheFirstRejectedUnit(t *testing.T) {
	t.Parallel()
	e, units := NewEmitter(Options{}), []*ir.Unit{{ID: 1}, {ID: 2}, {ID: 3}}
	e.Refuse(map[*ir.Unit]string{units[1]: "second", units[2]: "third"})
	if got := e.Verdict(units); got != "second" {
		t.Errorf("got %q", got)
	}
	// Too many rejections evict all earlier ones.
	many := map[*ir.Unit]string{}
	for i := range uint64(maxRejections) {
		many[&ir.Unit{ID: 10 + i}] = "other"
	}
	e.Refuse(many)
	e.Refuse(map[*ir.Unit]string{units[2]: "again"})
	if got := e.Verdict(units); got != "again" {
		t.Errorf("after the eviction, got %q", got)
	}
}
