package discovery

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const (
	issuerURL  = "https://id.test"
	onlyKeys   = `{"jwks_uri": "https://id.test/keys"}`
	onlyLogin  = `{"authorization_endpoint": "https://id.test/auth", "token_endpoint": "https://id.test/token"}`
	everything = `{"jwks_uri": "https://id.test/keys", "authorization_endpoint": "https://id.test/auth", "token_endpoint": "https://id.test/token"}`
)

func fromIssuer() *ir.OIDCDiscovery {
	return &ir.OIDCDiscovery{Issuer: ir.Service{URL: issuerURL, Cluster: "issuer"}}
}

func discoveredKeys() []ir.JWTProvider { return []ir.JWTProvider{{Discovery: fromIssuer()}} }

// programWith returns a program whose two virtual hosts share one route with the features. A third host has no routes.
func programWith(features ...*ir.Feature) *ir.Program {
	routes := []*ir.Route{{Forward: &ir.Forward{}, Features: features}}
	hosts := []*ir.VirtualHost{{Name: "a", Routes: routes}, {Name: "b", Routes: routes}, {Name: "empty"}}
	return &ir.Program{Clusters: []*ir.Cluster{{Name: "issuer"}}, RouteConfigs: []*ir.RouteConfig{{Name: "http", VirtualHosts: hosts}}}
}

// apply runs the stage with one document, and returns the first host's route too.
func apply(s *Stage, p *ir.Program, document string) (Result, *ir.Route) {
	r := s.Apply(snapshot.Empty(), p, func(*ir.Program, envoy.KeySource) []byte { return []byte(document) })
	return r, r.Program.RouteConfigs[0].VirtualHosts[0].Routes[0]
}

func TestRouteClosesUnlessItsGuardHasTheNeededURLs(t *testing.T) {
	t.Parallel()
	written := []ir.JWTProvider{{JWKS: "{}"}}
	loginMembers := []string{ir.DiscoveredAuthorization, ir.DiscoveredToken, ir.DiscoveredEndSession}
	keyMembers := []string{ir.DiscoveredJWKS}
	for _, c := range []struct {
		name     string
		guard    ir.Feature
		document string
		members  [][]string
		isClosed bool
	}{
		{"keys", ir.Feature{JWT: &ir.JWT{Providers: discoveredKeys()}}, onlyKeys, [][]string{keyMembers}, false},
		{"no keys", ir.Feature{JWT: &ir.JWT{Providers: discoveredKeys()}}, onlyLogin, [][]string{keyMembers}, true},
		{"another provider has keys", ir.Feature{JWT: &ir.JWT{Providers: append(discoveredKeys(), written...)}}, "", [][]string{keyMembers}, false},
		{"login without discovery", ir.Feature{OIDC: &ir.OIDC{}}, "", nil, false},
		{"login", ir.Feature{OIDC: &ir.OIDC{Discovery: fromIssuer()}}, onlyLogin, [][]string{loginMembers}, false},
		{"login without endpoints", ir.Feature{OIDC: &ir.OIDC{Discovery: fromIssuer()}}, onlyKeys, [][]string{loginMembers}, true},
		{"written endpoints", ir.Feature{OIDC: &ir.OIDC{Discovery: fromIssuer(), AuthorizationURL: issuerURL, EndSessionURL: issuerURL}},
			onlyLogin, [][]string{{ir.DiscoveredToken}}, false},
		{"ID token without keys", ir.Feature{OIDC: &ir.OIDC{IDToken: discoveredKeys()}}, onlyLogin, [][]string{keyMembers}, true},
		{"access token without keys", ir.Feature{OIDC: &ir.OIDC{Bearer: discoveredKeys()}}, onlyLogin, [][]string{keyMembers}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			r, route := apply(&Stage{}, programWith(&c.guard), c.document)
			if isClosed := route.Direct != nil && route.Direct.Status == 503; isClosed != c.isClosed {
				t.Errorf("closed is %t, want %t: %v", isClosed, c.isClosed, r.Diagnostics)
			}
			var members [][]string
			for _, source := range r.Sources {
				members = append(members, source.Members)
			}
			if d := cmp.Diff(c.members, members); d != "" {
				t.Errorf("requested members (-want +got):\n%s", d)
			}
		})
	}
}

func TestMissingDocumentIsReported(t *testing.T) {
	t.Parallel()
	p := programWith(&ir.Feature{JWT: &ir.JWT{Providers: discoveredKeys()}})
	withoutCluster := *p
	withoutCluster.Clusters = nil
	for want, p := range map[string]*ir.Program{
		"the discovery document of https://id.test has not been fetched":      p,
		"a Wasm module has removed the cluster of the issuer https://id.test": &withoutCluster,
	} {
		if r, _ := apply(&Stage{}, p, ""); len(r.Diagnostics) != 1 || r.Diagnostics[0].Message != want {
			t.Errorf("the diagnostics are %v, want %q", r.Diagnostics, want)
		}
	}
}

func TestRouteChangesOnlyWithItsDocument(t *testing.T) {
	t.Parallel()
	var s Stage
	other := &ir.Feature{GRPCWeb: &ir.GRPCWeb{}}
	p := programWith(other, &ir.Feature{JWT: &ir.JWT{Providers: discoveredKeys()}})
	if _, route := apply(&s, p, ""); route.Direct == nil {
		t.Fatal("the route is open without a document")
	}
	r, open := apply(&s, p, onlyKeys)
	if open.Forward == nil || open.Features[0] != other {
		t.Fatalf("with a document, the route is %+v", open)
	}
	if url := open.Features[1].JWT.Providers[0].Discovery.URLs[ir.DiscoveredJWKS]; url != issuerURL+"/keys" {
		t.Errorf("the keys are at %q", url)
	}
	if hosts := r.Program.RouteConfigs[0].VirtualHosts; &hosts[0].Routes[0] != &hosts[1].Routes[0] {
		t.Error("the hosts no longer share their routes")
	}
	if _, again := apply(&s, p, everything); again != open {
		t.Error("members that the guard does not use change the route")
	}
	unguarded := programWith(other, &ir.Feature{OIDC: &ir.OIDC{}})
	if _, route := apply(&s, unguarded, onlyKeys); route != unguarded.RouteConfigs[0].VirtualHosts[0].Routes[0] {
		t.Error("a route without discovery is replaced")
	}
}
