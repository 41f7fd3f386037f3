package envoy

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const (
	signingKey   = "0123456789abcdef0123456789abcdef"
	secretKey    = "s3cr3t-key"
	passwordHash = "W6ph5Mm5Pz8GgiULbPgzG37mj9g=" // of "password"
)

var policyOrigin = ir.Origin{Kind: "RoutePolicy", Namespace: "default", Name: "policy"}

// featureRoute returns a route for /NAME with the features, which are a JSON list without its brackets.
func featureRoute(t *testing.T, name, features string) *ir.Route {
	t.Helper()
	r := &ir.Route{Name: name, Match: ir.Match{PathKind: ir.PathSegments, Path: "/" + name}, Forward: forward("a")}
	r.Forward.TimeoutMillis = 0
	d := json.NewDecoder(strings.NewReader("[" + features + "]"))
	d.DisallowUnknownFields()
	if err := d.Decode(&r.Features); err != nil {
		t.Fatal(name, err)
	}
	for _, x := range r.Features {
		x.Origins, x.At = []ir.Origin{policyOrigin}, "spec.field"
		for _, s := range x.Traits().Services {
			s.TimeoutMillis = 60_000
		}
	}
	return r
}

func apiKeys(key string) *ir.Secret {
	return &ir.Secret{Name: ir.SecretRef{Name: "keys"}.ID(), Data: map[string][]byte{"ci": []byte(key)}}
}

func featureProgram(routes ...*ir.Route) *ir.Program {
	prog := small()
	prog.RouteConfigs[0].VirtualHosts[0].Routes = routes
	prog.Secrets = []*ir.Secret{apiKeys(secretKey + "\n")}
	for name, value := range map[string]string{
		"users":  "# comment\nann:{SHA}" + passwordHash + "\r\n",
		"bcrypt": "ann:$2y$05$" + secretKey,
		"jwks":   `{"keys": [{"kty": "oct", "k": "` + base64.RawURLEncoding.EncodeToString([]byte(signingKey)) + `"}]}`,
	} {
		prog.Secrets = append(prog.Secrets, &ir.Secret{Name: ir.SecretRef{Name: name, Key: "k"}.ID(), Data: map[string][]byte{"k": []byte(value)}})
	}
	return prog
}

// closedRoutes returns the names of the routes that respond with 503.
func closedRoutes(t *testing.T, config *ir.Resource) string {
	t.Helper()
	var m routev3.RouteConfiguration
	if err := proto.Unmarshal(config.Value, &m); err != nil {
		t.Fatal(err)
	}
	var list []string
	for _, r := range m.VirtualHosts[0].Routes {
		if r.GetDirectResponse().GetStatus() == 503 {
			list = append(list, r.Name)
		}
	}
	return strings.Join(list, " ")
}

func TestInvalidFeatureClosesOnlyItsRoute(t *testing.T) {
	const types = `{"custom": {"config": {"@type": "type.googleapis.com/envoy.extensions.filters.http.`
	listener := emit(t, small()).Resources[ir.TypeListener][0].Version
	for feature, code := range map[string]*snapshot.Code{
		`{}`:                                       checks.CodeFilter,
		`{"jwt": {}, "addresses": {}}`:             checks.CodeFilter,
		`{"addresses": {}}`:                        checks.CodeValue,
		`{"jwt": {}}`:                              checks.CodeValue,
		`{"bodyLimit": {}}`:                        checks.CodeRule,
		`{"sessionPersistence": {}}`:               checks.CodeValue,
		`{"localRateLimit": {"requests": 1}}`:      checks.CodeValue,
		`{"apiKey": {"keys": {"name": "absent"}}}`: checks.CodeMissing,
		`{"apiKey": {"keys": {"name": "keys"}, "clientHeader": "host"}}`: checks.CodeHeaderName,
		`{"basicAuth": {"users": {"name": "bcrypt", "key": "k"}}}`:       checks.CodeCredentials,
		`{"externalAuth": {"service": {"cluster": "absent"}}}`:           checks.CodeMissing,
		`{"custom": {"config": {}}}`:                                     checks.CodeValue,
		types + `router.v3.Router"}}}`:                                   checks.CodeValue,
		types + `csrf.v3.CsrfPolicy", "typo": 1}}}`:                      checks.CodeValue,
	} {
		out := NewEmitter(Options{}).Emit(featureProgram(featureRoute(t, "bad", feature), featureRoute(t, "good", `{"apiKey": {"keys": {"name": "keys"}}}`)))
		if got := closedRoutes(t, out.Resources[ir.TypeRouteConfig][0]); got != "bad" || out.Resources[ir.TypeListener][0].Version != listener {
			t.Errorf("%s: closed routes %q, or the listener changed", feature, got)
		}
		found := slices.ContainsFunc(out.Diagnostics, func(d snapshot.Diagnostic) bool {
			return d.Code == code && d.Object == policyOrigin && d.Path == "spec.field"
		})
		if !found || strings.Contains(fmt.Sprint(out.Diagnostics), secretKey) {
			t.Errorf("%s: diagnostics %v", feature, out.Diagnostics)
		}
	}
}

func TestCredentialsAreInlinedOnlyForDelivery(t *testing.T) {
	prog := featureProgram(featureRoute(t, "key", `{"apiKey": {"keys": {"name": "keys"}}}`), featureRoute(t, "other", `{"bodyLimit": {"maxBytes": 1}}`))
	e, credentials := NewEmitter(Options{}), &guards.Credentials{}
	for _, key := range []string{"first-key", "second-key", "", "third-key"} {
		next := *prog
		next.Secrets = []*ir.Secret{apiKeys(key)}
		set := e.Emit(&next).Resources
		if Version(set) != Version(NewEmitter(Options{}).Emit(&next).Resources) {
			t.Errorf("%q: the warm result differs from the cold one", key)
		}
		has := func(list []*ir.Resource) bool {
			return slices.ContainsFunc(list, func(r *ir.Resource) bool { return bytes.Contains(r.Value, []byte(key)) })
		}
		delivered := credentials.Inline(set)
		for _, url := range []string{ir.TypeExtension, ir.TypeRouteConfig} {
			if key != "" && (!has(delivered[url]) || has(set[url]) || has(delivered[ir.TypeSecret])) {
				t.Errorf("%q must be in the delivered slots, and only there", key)
			}
		}
		if Version(ir.ResourceSet{"": ir.Replace(delivered[ir.TypeExtension], WithoutCredentials)}) != Version(ir.ResourceSet{"": set[ir.TypeExtension]}) {
			t.Errorf("%q: without credentials, the slots must have their placeholders", key)
		}
		restricted, name := ir.ResourceSet{ir.TypeRouteConfig: ir.Replace(delivered[ir.TypeRouteConfig], WithoutCredentials)}, prog.RouteConfigs[0].Name
		if !proto.Equal(tableOf(t, restricted, name), tableOf(t, set, name)) {
			t.Errorf("%q: without credentials, the route configuration must have its placeholders", key)
		}
	}
}

func TestRejectedFeatureIsReportedOnItsOrigin(t *testing.T) {
	prog := featureProgram(featureRoute(t, "key", `{"apiKey": {"keys": {"name": "keys"}}}`), featureRoute(t, "other", ""))
	e := NewEmitter(Options{})
	for _, u := range e.Emit(prog).Changed {
		if u.Confidential {
			e.Refuse(map[*ir.Unit]string{u: "bad key"})
		}
	}
	out := e.Emit(prog)
	if d := out.Diagnostics; len(d) != 1 || d[0].Code != checks.CodeRejected || d[0].Object != policyOrigin {
		t.Errorf("diagnostics: %v", d)
	}
	if got := closedRoutes(t, out.Resources[ir.TypeRouteConfig][0]); got != "key" {
		t.Errorf("closed routes: %q", got)
	}
}

func TestFeaturesForOlderEnvoy(t *testing.T) {
	const custom = `{"custom": {"config": {"@type": "type.googleapis.com/envoy.extensions.filters.http.cors.v3.Cors"}}}`
	prog := featureProgram(featureRoute(t, "custom", custom), featureRoute(t, "native", `{"apiKey": {"keys": {"name": "keys"}}}, {"bodyLimit": {"maxBytes": 5}},
		{"jwt": {"providers": [{"jwks": "{}", "claimsToHeaders": [{"claim": "a.b", "header": "x-a"}]}]}},
		{"localRateLimit": {"requests": 1, "intervalMillis": 1000}}, {"sessionPersistence": {"cookie": "s"}}`))
	out, newest := NewEmitter(Options{Version: "1.36.4"}).Emit(prog), NewEmitter(Options{}).Emit(prog).Resources
	fit, lacks := Fit("1.36.4")(newest[ir.TypeRouteConfig][0])
	for _, config := range []*ir.Resource{fit, out.Resources[ir.TypeRouteConfig][0]} {
		if got := closedRoutes(t, config); got != "custom" || bytes.Contains(config.Value, []byte("FilterChainConfig")) || !bytes.Contains(config.Value, []byte("BufferPerRoute")) {
			t.Errorf("closed routes %q, or a route has a filter that the version lacks", got)
		}
	}
	if d := out.Diagnostics; len(d) != 1 || d[0].Code != checks.TooOld || !strings.Contains(lacks, `"custom"`) {
		t.Errorf("diagnostics: %v; fleet: %s", d, lacks)
	}
	for i, r := range newest[ir.TypeExtension] {
		if fit, _ := Fit("1.36.4")(r); !bytes.Equal(fit.Value, out.Resources[ir.TypeExtension][i].Value) {
			t.Errorf("%s differs from the slot that is emitted for the version", r.Name)
		}
	}
}
