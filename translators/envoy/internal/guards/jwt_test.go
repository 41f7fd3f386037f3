package guards

import (
	"fmt"
	"slices"
	"testing"

	jwtv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/jwt_authn/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
)

func TestJWTProviderHasItsCacheTimeAndLocations(t *testing.T) {
	t.Parallel()
	p := translate(t, `"jwt": {"providers": [{"remoteJwks": {"url": "https://id.test/keys", "cluster": "id"}, "cacheMillis": 60000,
		"from": [{"header": "x-token"}, {"query": "q"}, {"cookie": "c"}]}]}`).RemoteProviders[0]
	got := fmt.Sprintln(p.GetRemoteJwks().CacheDuration.AsDuration(), p.FromHeaders[0].Name, p.FromParams, p.FromCookies)
	if want := "1m0s x-token [q] [c]\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRequiredClaimAlsoMatchesBooleansAndIntegers(t *testing.T) {
	t.Parallel()
	for value, want := range map[string]any{"true": true, "false": false, "42": 42.0, "9007199254740993": nil, "staff": nil} {
		var got any
		for _, m := range claimMatcher([]string{value}, nil).GetOrMatch().ValueMatchers {
			switch m := m.MatchPattern.(type) {
			case *matcherv3.ValueMatcher_BoolMatch:
				got = m.BoolMatch
			case *matcherv3.ValueMatcher_DoubleMatch:
				got = m.DoubleMatch.GetExact()
			}
		}
		if got != want {
			t.Errorf("%s: got %v, want %v", value, got, want)
		}
	}
}

func TestImpliedJWTRequirementsAreRemoved(t *testing.T) {
	t.Parallel()
	a, b := requiresProvider("a"), orMissing(requiresProvider("b"))
	got := withoutImplied([]*jwtv3.JwtRequirement{orMissing(a), a, b, requiresProvider("a")})
	if want := []*jwtv3.JwtRequirement{a, b}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestLaterProviderIsTriedIfItCanAcceptTheSameToken(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		first, later string
		want         int
	}{
		"same issuer":          {"a", "a", 1},
		"other issuer":         {"a", "b", 0},
		"first for any issuer": {"", "b", 1},
		"later for any issuer": {"a", "", 1},
	} {
		m := &jwtv3.JwtAuthentication{Providers: map[string]*jwtv3.JwtProvider{"first": {Issuer: tc.first}, "later": {Issuer: tc.later}}}
		if got := len(optionalProviders(m, "first", []string{"later"})); got != tc.want {
			t.Errorf("%s: got %d requirements, want %d", name, got, tc.want)
		}
	}
}

func TestGuardsThatDifferOnlyInClaimsShareTheirFilter(t *testing.T) {
	t.Parallel()
	requiring := func(claim string) *featureFilter {
		return translate(t, `"jwt": {"providers": [{`+testKeys+`, "requiredClaims": [{"name": "`+claim+`"}]}]}`).filters[0]
	}
	first := requiring("a")
	if got := mergeJWT([]*featureFilter{first, requiring("b")}); got != first {
		t.Errorf("got the new filter %s", got.name)
	}
}
