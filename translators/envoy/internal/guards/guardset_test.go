package guards

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	configv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	basicv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/basic_auth/v3"
	authzv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/ext_authz/v3"
	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/rbac/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// setOf translates the features of one route, and places their filters.
func setOf(t *testing.T, older bool, texts ...string) (*Set, []*Feature) {
	t.Helper()
	var features []*Feature
	var f checks.Errors
	for _, text := range texts {
		env := Environment{Older: older}
		if strings.HasPrefix(text, `"authorization"`) {
			env.Identity.Headers = map[string][]*Feature{"x-user": nil}
		}
		x := translateIn(t, env, text)
		features = append(features, x)
		f = append(f, x.Errs...)
	}
	set := NewSet("key", features, older, false, &f)
	if len(f) > 0 {
		t.Fatal(f)
	}
	set.RecordSkipLists(features)
	return set, features
}

// numberedAuth, numberedKey and numberedLogin return guards that are equal only for the same number.
func numberedAuth(n int) string {
	return fmt.Sprintf(`"externalAuth": {"service": {"url": "http://auth.test/%d", "cluster": "auth"}}`, n)
}

func numberedKey(n int) string {
	return fmt.Sprintf(`"apiKey": {"keys": {"name": "s%d", "key": "text"}}`, n)
}

func numberedLogin(n int) string { return fmt.Sprintf(`"oidc": {%s, "clientId": "%d"}`, testLogin, n) }

func rateLimit(requests, millis int, more string) string {
	return fmt.Sprintf(`"localRateLimit": {"requests": %d, "intervalMillis": %d%s}`, requests, millis, more)
}

// manyClaims is a JWT guard whose claims are too long to be repeated in routes.
var manyClaims = `"jwt": {"providers": [{` + testKeys + `, "requiredClaims": [{"name": "sub", "values": [` + strings.Repeat(`"a", `, maxInlineClaims) + `"b"]}]}]}`

const (
	oneRange   = `"addresses": {"deny": [{"prefix": "192.0.2.0", "bits": 24}]}`
	headerRule = `"authorization": {"allow": [{"headers": [{"name": "x-user", "values": ["ann"]}]}]}`
)

// The keys name the place in which each guard runs, so they also show how the filters are distributed.
func TestRejectionKeysNameThePlaceOfEachGuard(t *testing.T) {
	t.Parallel()
	const perClient, perTarget = `, "perClientAddress": true`, `, "perTarget": true`
	const redirect = LoginRedirect + " "
	withContext := `"externalAuth": {` + grpcServer + `, "context": {"a": "b"}}`
	threeServers := []string{numberedAuth(1), numberedAuth(2), numberedAuth(3)}
	for name, tc := range map[string]struct {
		older    bool
		features []string
		want     string // the keys of each feature
	}{
		"addresses":  {features: []string{oneRange}, want: "rbac_access_denied_matched_policy[address-ID]"},
		"body limit": {features: []string{`"bodyLimit": {"maxBytes": 1}`}, want: "fault_filter_abort request_payload_too_large"},
		"gRPC-Web":   {features: []string{`"grpcWeb": {}`}, want: ""},
		"login":      {features: []string{numberedLogin(1)}, want: "login " + LoginRedirect},
		"three logins": {features: []string{numberedLogin(1), numberedLogin(2), numberedLogin(3)},
			want: "chain " + redirect + "| chain " + redirect + "| login " + LoginRedirect},

		"pair of filters":         {features: []string{numberedKey(1), mixedUsers}, want: "step0 | step1 step2"},
		"pair with one free step": {features: []string{numberedKey(1), numberedKey(2), mixedUsers}, want: "step0 | step1 | step2"},
		"server after a context":  {features: []string{numberedAuth(1), withContext, numberedAuth(2)}, want: "step0 | chain | chain"},

		"rules in a step on an older Envoy":   {older: true, features: []string{numberedAuth(1), headerRule}, want: "step0 | step1"},
		"rules after the steps":               {features: append(slices.Clip(threeServers), headerRule), want: "step0 | step1 | step2 | chain"},
		"rules after those of an older Envoy": {older: true, features: append(slices.Clip(threeServers), headerRule), want: "step0 | step1 | step2 | "},

		"claims take the first step": {features: []string{manyClaims, numberedAuth(1), rateLimit(1, 1000, "")}, want: "jwt step0 | step1 | limit"},
		"claims displace no server": {features: append([]string{manyClaims}, threeServers...),
			want: "jwt rbac_access_denied_matched_policy[claim-ID] | step0 | step1 | step2"},
		"claims leave a limit its step": {features: []string{manyClaims, numberedAuth(1), numberedAuth(2), rateLimit(2, 1000, ""), rateLimit(3, 60_000, "")},
			want: "jwt rbac_access_denied_matched_policy[claim-ID] | step0 | step1 | limit step2 | limit"},

		"quota of a client after a login": {features: []string{numberedLogin(1), rateLimit(2, 1000, perClient), rateLimit(3, 60_000, perClient)},
			want: "login " + redirect + "| client | client limit"},
		"quota of other clients":      {features: []string{rateLimit(2, 1000, ""), rateLimit(3, 60_000, `, "perHeader": "x-user"`)}, want: "limit | limit"},
		"quota of other routes":       {features: []string{rateLimit(2, 1000, ""), rateLimit(3, 60_000, perTarget)}, want: "limit | limit"},
		"quota with a higher rate":    {features: []string{rateLimit(1, 1000, ""), rateLimit(600, 60_000, "")}, want: "limit | limit"},
		"burst and quota of a client": {features: []string{rateLimit(2, 1000, perClient), rateLimit(3, 60_000, perClient)}, want: "client | client local_rate_limited"},
		"burst and quota of a target": {features: []string{rateLimit(2, 1000, perTarget), rateLimit(3, 60_000, perTarget)}, want: "limit step2 | limit"},
		"burst and quota at one rate": {features: []string{rateLimit(1, 1000, ""), rateLimit(60, 60_000, "")}, want: "limit step2 | limit"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			set, features := setOf(t, tc.older, tc.features...)
			var got []string
			for _, x := range features {
				keys := slices.Compact(slices.Sorted(slices.Values(RejectionKeys(x, set))))
				got = append(got, strings.ReplaceAll(strings.Join(keys, " "), x.ID, "ID"))
			}
			if got := strings.Join(got, " | "); got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

func TestLimitInItsUsualSlotHasOneRejectionKey(t *testing.T) {
	t.Parallel()
	set, features := setOf(t, false, rateLimit(1, 1000, ""))
	if got := RejectionKeys(features[0], set); !slices.Equal(got, []string{"limit"}) {
		t.Errorf("got %q", got)
	}
	if got := (*Set)(nil).BucketKey("id"); got != "id" {
		t.Errorf("without a set, the bucket key is %q", got)
	}
}

func TestEarlierLoginsRunInTheChainBeforeAuthentication(t *testing.T) {
	t.Parallel()
	set, features := setOf(t, false, numberedLogin(1), numberedLogin(2), numberedLogin(3))
	var got []string
	for _, x := range unpackChain(set.Own[beforeFilter]) {
		got = append(got, x.Name)
	}
	if want := []string{features[0].filters[0].name, features[0].filters[1].name, FeaturePrefix + "passed"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRulesOfARouteShareTheCheckForOneIdentity(t *testing.T) {
	t.Parallel()
	server := translate(t, `"externalAuth": {`+grpcServer+`, "responseHeaders": ["x-user"]}`)
	env := Environment{Identity: Identity{Headers: map[string][]*Feature{"x-user": {server}}}, Older: true}
	first, second := translateIn(t, env, headerRule), translateIn(t, env, strings.Replace(headerRule, "allow", "deny", 1))

	set := NewSet("", []*Feature{server, first, second}, false, false, new(checks.Errors))
	if got, want := RejectionKeys(second, set), []string{"step1", "chain"}; !slices.Equal(got, want) {
		t.Errorf("the second rules run in %q, want %q", got, want)
	}
	// The check's name lacks the ID of the rules, but an older Envoy must still close their route if it has no step for it.
	set = NewSet("", []*Feature{translate(t, numberedAuth(1)), translate(t, numberedAuth(2)), server, first}, true, false, new(checks.Errors))
	if !set.NeedsNewerEnvoy(first) || set.NeedsNewerEnvoy(server) {
		t.Errorf("a newer Envoy is needed by the rules: %v, and by the server: %v", set.NeedsNewerEnvoy(first), set.NeedsNewerEnvoy(server))
	}
}

func TestAttributionGivesEachAddressListADenyPolicy(t *testing.T) {
	t.Parallel()
	manyRanges := `"addresses": {"allow": [` + strings.Repeat(`{"prefix": "::"}, `, MaxInlineRanges) + `{"prefix": "::"}]}`
	set, features := setOf(t, false, oneRange, manyRanges)
	set.NamePolicies(features)
	level := NewConfigLevel(ConfigOptions{Sets: []*Set{set}, Common: None, Attribution: true})
	for i, setting := range []*anypb.Any{set.shared[AddressFilter], level.tables[rangesFilter]} {
		rules := unpackRBAC(t, setting).Rules
		if got, want := slices.Sorted(maps.Keys(rules.Policies)), []string{"address-" + features[i].ID}; rules.Action != configv3.RBAC_DENY || !slices.Equal(got, want) {
			t.Errorf("list %d: got %v for %q, want DENY for %q", i, rules.Action, got, want)
		}
	}
}

func unpackRBAC(t *testing.T, setting *anypb.Any) *rbacv3.RBAC {
	t.Helper()
	m := &rbacv3.RBACPerRoute{}
	if err := setting.UnmarshalTo(m); err != nil {
		t.Fatal(err)
	}
	return m.Rbac
}

func TestClaimsOfAnInvalidGuardReachNoValidator(t *testing.T) {
	t.Parallel()
	env := Environment{Submit: func(ir.UnitKind, []byte, bool, *checks.Errors) { t.Error("a filter was submitted") }}
	if x := translateIn(t, env, strings.Replace(manyClaims, testKeys, `"issuer": "without keys"`, 1)); len(x.Errs) == 0 {
		t.Error("a provider without keys is valid")
	}
}

func TestSlotIsEncodedAgainIfAFilterChanges(t *testing.T) {
	t.Parallel()
	slots := func(config *anypb.Any, previous SlotSet) SlotSet {
		content := SlotContent{slotStep0: {"a": {name: "a", entry: "ga", config: config}}}
		return content.Encode(previous)
	}
	first := slots(build.IdleFilter(), SlotSet{})
	if slots(build.IdleFilter(), first) != first || slots(closedFilter(), first) == first {
		t.Error("a slot must keep its pointer exactly if its filters are equal")
	}
}

func TestCredentialsAreInlinedIntoTheRoutesOwnChain(t *testing.T) {
	t.Parallel()
	const name = confidentialPrefix + "a"
	credentials := build.Pack(&basicv3.BasicAuth{Realm: "staff"})
	for subject, tc := range map[string]struct {
		secret *ir.Resource
		want   *anypb.Any
	}{
		"valid secret":     {GenericSecret(name, new(checks.Errors).Marshal("", credentials)), credentials},
		"missing secret":   {GenericSecret(name+"-other", []byte("x")), closedFilter()},
		"truncated filter": {GenericSecret(name, []byte{0x80}), closedFilter()},
	} {
		t.Run(subject, func(t *testing.T) {
			t.Parallel()
			chain := packChain([]*corev3.TypedExtensionConfig{{Name: name, TypedConfig: closedFilter()}}, new(checks.Errors))
			config := configWithSettings(map[string]*anypb.Any{chainFilter: chain}, "a")
			set := new(Credentials).Inline(ir.ResourceSet{ir.TypeSecret: {tc.secret}, ir.TypeRouteConfig: {config}})
			m := &routev3.RouteConfiguration{}
			if err := proto.Unmarshal(set[ir.TypeRouteConfig][0].Value, m); err != nil {
				t.Fatal(err)
			}
			if got := unpackChain(m.VirtualHosts[0].Routes[0].TypedPerFilterConfig[chainFilter])[0].TypedConfig; !proto.Equal(got, tc.want) {
				t.Errorf("got %v, want %v", got, tc.want)
			}
		})
	}
}

// configWithSettings returns a route configuration whose routes all have the settings.
func configWithSettings(settings map[string]*anypb.Any, routes ...string) *ir.Resource {
	host := &routev3.VirtualHost{}
	for _, name := range routes {
		host.Routes = append(host.Routes, &routev3.Route{Name: name, TypedPerFilterConfig: settings})
	}
	return wire.WithMessage(&ir.Resource{Type: ir.TypeRouteConfig}, &routev3.RouteConfiguration{VirtualHosts: []*routev3.VirtualHost{host}})
}

// The first filter of the pair admits the users that it does not know, so it must never run without the second.
func TestPasswordVerifierFailsClosedIfItsPairDoesNotFit(t *testing.T) {
	t.Parallel()
	set, _ := setOf(t, false, numberedKey(1), numberedKey(2), mixedUsers)
	verifier := &authzv3.ExtAuthz{}
	if err := set.uses[2].filter.config.UnmarshalTo(verifier); err != nil || verifier.FailureModeAllow {
		t.Errorf("got %v and the error %v", verifier, err)
	}
}
