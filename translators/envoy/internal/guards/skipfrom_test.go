package guards

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	xdsmatcherv3 "github.com/cncf/xds/go/xds/type/matcher/v3"
	configv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	oauthv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/oauth2/v3"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
)

// skipFrom returns the field that lets the client with that number skip a guard.
func skipFrom(client int) string {
	return fmt.Sprintf(`, "skipFrom": [{"prefix": "192.0.2.%d", "bits": 32}]`, client)
}

func TestCheckSkipListReportsGuardsThatCannotBeSkipped(t *testing.T) {
	t.Parallel()
	const (
		tooMany = "a route has more than 3 different lists of clients that skip a guard"
		noSlot  = "the guard follows 3 other authentication filters, or one with context extensions"
	)
	threeKeys := []string{numberedKey(1), numberedKey(2), numberedKey(3)}
	after := func(feature string) []string { return append([]string{feature}, threeKeys...) }
	for name, tc := range map[string]struct {
		features []string
		want     []string
	}{
		"three lists": {[]string{numberedAuth(1) + skipFrom(1), numberedAuth(2) + skipFrom(2), numberedAuth(3) + skipFrom(3)}, []string{"", "", ""}},
		"four lists": {[]string{numberedAuth(1) + skipFrom(1), numberedAuth(2) + skipFrom(2), numberedAuth(3) + skipFrom(3), numberedAuth(4) + skipFrom(4)},
			[]string{tooMany, tooMany, tooMany, tooMany}},
		"first and fourth API key": {[]string{numberedKey(1) + skipFrom(1), numberedKey(2), numberedKey(3), numberedKey(4) + skipFrom(1)},
			[]string{"", "", "", noSlot}},
		"basic auth after three keys":  {append(slices.Clip(threeKeys), mixedUsers+skipFrom(1)), []string{"", "", "", noSlot}},
		"auth server after three keys": {after(numberedAuth(1) + skipFrom(1)), []string{"", "", "", ""}},
		"earlier login with a logout script": {[]string{`"oidc": {` + testLogin + `, "endSessionUrl": "https://id.test/out?a=b"}` + skipFrom(1), numberedLogin(2)},
			[]string{"", ""}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			set, features := setOf(t, false, tc.features...)
			var got []string
			for _, x := range features {
				got = append(got, errorText(set.CheckSkipList(x)))
			}
			if !slices.Equal(got, tc.want) {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

func TestEachCombinationOfSkipListsHasAShadowRule(t *testing.T) {
	t.Parallel()
	set, features := setOf(t, false, numberedKey(1)+skipFrom(1), numberedKey(2)+skipFrom(2), oneRange)
	a, b := features[0].skip, features[1].skip
	if a.id > b.id {
		a, b = b, a
	}
	want := build.AllowOnly(features[2].clients)
	want.ShadowRules = &configv3.RBAC{Policies: map[string]*configv3.Policy{}}
	for name, conditions := range map[string][]*configv3.Principal{
		"in-" + a.id:              {a.clients, build.Not(b.clients)},
		"in-" + b.id:              {build.Not(a.clients), b.clients},
		"in-" + a.id + "-" + b.id: {a.clients, b.clients},
	} {
		maps.Copy(want.ShadowRules.Policies, build.Policy(name, []*configv3.Principal{build.AllOf(conditions)}))
	}
	if got := unpackRBAC(t, set.shared[AddressFilter]); !proto.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestListedClientsSkipALoginByAHeaderThatOnlyEnvoySets(t *testing.T) {
	t.Parallel()
	x := translate(t, numberedLogin(1)+skipFrom(1))
	matchers := x.filters[0].message.(*oauthv3.OAuth2).Config.PassThroughMatcher
	if len(matchers) != 1 || matchers[0].Name != skipListsHeader || matchers[0].GetStringMatch().GetContains() != x.skip.id {
		t.Errorf("the login lets requests pass with %v", matchers)
	}
	if !x.Removes(skipListsHeader) || !x.Hides(skipListsHeader) {
		t.Error("the header must be removed before and after the login")
	}
}

func TestListedClientsStillNeedTheOtherJWTGuards(t *testing.T) {
	t.Parallel()
	guard := func(issuer, list string) *featureFilter {
		return translate(t, `"jwt": {"providers": [{`+testKeys+`, "issuer": "`+issuer+`"}]}`+list).filters[0]
	}
	a, b, always := guard("a", skipFrom(1)), guard("b", skipFrom(1)), guard("always", "")
	for name, tc := range map[string]struct {
		filters []*featureFilter
		want    []*xdsmatcherv3.Matcher_OnMatch // for the clients of each list
	}{
		"both are skipped": {[]*featureFilter{a, b}, []*xdsmatcherv3.Matcher_OnMatch{runNothing()}},
		"a third remains":  {[]*featureFilter{a, b, always}, []*xdsmatcherv3.Matcher_OnMatch{build.Execute(always.name, always.config)}},
		"too many lists":   {[]*featureFilter{a, guard("b", skipFrom(2)), guard("c", skipFrom(3)), guard("d", skipFrom(4))}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var got []*xdsmatcherv3.Matcher_OnMatch
			for _, c := range jwtEntries(tc.filters)[0].slotAction().GetMatcher().GetMatcherList().GetMatchers() {
				got = append(got, c.OnMatch)
			}
			if !slices.EqualFunc(got, tc.want, func(a, b *xdsmatcherv3.Matcher_OnMatch) bool { return proto.Equal(a, b) }) {
				t.Errorf("got %v, want %v", got, tc.want)
			}
		})
	}
}
