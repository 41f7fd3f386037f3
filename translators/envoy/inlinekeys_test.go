package envoy

import (
	"bytes"
	"maps"
	"slices"
	"strings"
	"testing"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	jwtv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/jwt_authn/v3"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const remoteProvider = `{"remoteJwks": {"url": "http://id.test/keys", "cluster": "a"}}`

func guardResources(set ir.ResourceSet) []*ir.Resource {
	return slices.Concat(set[ir.TypeExtension], set[ir.TypeRouteConfig])
}

func TestFetchedKeysAreInlinedOnlyForDelivery(t *testing.T) {
	for _, guard := range []string{
		`{"jwt": {"providers": [` + remoteProvider + `]}}`,
		`{"jwt": {"providers": [` + remoteProvider + `, {"jwksSecret": {"name": "jwks", "key": "k"}}]}}`,
		`{"oidc": {"authorizationUrl": "http://id.test", "token": {"cluster": "a"}, "clientId": "c", "clientSecret": {"name": "users", "key": "k"},
			"idToken": [` + remoteProvider + `]}}`,
	} {
		for _, version := range []string{"", "1.36.4"} {
			prog := featureProgram(featureRoute(t, "api", guard))
			e, credentials := NewEmitter(Options{Version: version}), &guards.Credentials{}
			emitted := e.Emit(prog).Resources
			unfetched := credentials.Inline(emitted)
			versions := map[string]bool{Version(unfetched): true}
			for _, keys := range [][]byte{[]byte("first keys"), []byte("second keys")} {
				set := maps.Clone(emitted)
				set[ir.TypeSecret] = ir.Insert(set[ir.TypeSecret], e.KeySources(prog)[0].Secret(keys))
				delivered := credentials.Inline(set)
				versions[Version(delivered)] = true
				hasKeys := func(r *ir.Resource) bool { return bytes.Contains(r.Value, keys) }
				inBothSlots := slices.ContainsFunc(delivered[ir.TypeExtension], hasKeys) && slices.ContainsFunc(delivered[ir.TypeRouteConfig], hasKeys)
				if !inBothSlots || slices.ContainsFunc(delivered[ir.TypeSecret], hasKeys) {
					t.Errorf("%s %s: the keys must be in the filter, and only there", version, guard)
				}
				for i, r := range guardResources(delivered) {
					before := guardResources(unfetched)[i]
					if ReplicaVersion(r) != ReplicaVersion(before) || !bytes.Equal(WithoutCredentials(r).Value, WithoutCredentials(before).Value) {
						t.Errorf("%s %s: the keys affect other replicas or restricted clients in %s", version, guard, r.Name)
					}
				}
			}
			if len(versions) != 3 {
				t.Errorf("%s %s: new keys do not change the version", version, guard)
			}
		}
	}
}

func TestEqualGuardsOfTwoNamespacesShareNoKeys(t *testing.T) {
	const guard = `{"jwt": {"providers": [` + remoteProvider + `]}}`
	route := featureRoute(t, "api", guard+","+guard)
	route.Features[1].Origins[0].Namespace = "other"
	prog, e := featureProgram(route), NewEmitter(Options{})
	e.Emit(prog)
	if s := e.KeySources(prog); len(s) != 2 || s[0].Owner == s[1].Owner || s[0].secretName == s[1].secretName {
		t.Errorf("sources: %+v", s)
	}
	prog = featureProgram(featureRoute(t, "api", ""))
	e.Emit(prog)
	if s := e.KeySources(prog); len(s) != 0 {
		t.Errorf("sources of removed guards: %+v", s)
	}
}

func TestOnlyFilesHaveAsyncFetch(t *testing.T) {
	prog := featureProgram(featureRoute(t, "api", `{"jwt": {"providers": [`+remoteProvider+`]}}`))
	set := emit(t, prog).Resources
	for _, r := range guardResources(new(guards.Credentials).Inline(set)) {
		guards.EditJWTFilters(r, func(m *jwtv3.JwtAuthentication) {
			if strings.Contains(m.String(), "async_fetch") {
				t.Errorf("%s is served with async_fetch", r.Name)
			}
		})
	}
	var static strings.Builder
	if err := WriteStatic(&static, prog.Bootstrap, set); err != nil || !strings.Contains(static.String(), "asyncFetch") {
		t.Errorf("the static configuration lacks async_fetch; error: %v", err)
	}
}

func TestTunedClusterKeepsItsFetchedKeys(t *testing.T) {
	emitted := wire.WithMessage(&ir.Resource{}, &clusterv3.Cluster{Name: "issuer"})
	for want, served := range map[bool]*clusterv3.Cluster{
		false: {Name: "issuer", CircuitBreakers: &clusterv3.CircuitBreakers{}},
		true:  {Name: "issuer", TransportSocket: &corev3.TransportSocket{Name: "other"}},
	} {
		var s KeySource
		s.CompareCluster(emitted, wire.WithMessage(emitted, served))
		if s.Rewritten != want {
			t.Errorf("%v: Rewritten is %t", served, s.Rewritten)
		}
	}
}
