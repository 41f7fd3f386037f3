package policies_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestResultOfAMergePolicyIsValidatedAgainstTheClaims(t *testing.T) {
	t.Parallel()
	const failed = "b: merge policy p failed, so the first claim takes precedence: "
	// The condition keeps the rule from the synthetic claims that are used when it is loaded.
	const ifReal = ` if contains(input.claim, "shop.test")`
	for name, c := range map[string]struct {
		result, options string
		want            []string
	}{
		"unknown claim": {`{"reject": [{"id": "c"}]}`, "", []string{"error 047 " + failed + `"c" is not one of the claims`}},
		"rejected winner": {`{"reject": [{"id": "Mapping/bank/b"}], "winner": "Mapping/bank/b"}`, "",
			[]string{"error 047 " + failed + `winner "Mapping/bank/b" is not one of the remaining claims`}},
		"all rejected": {`{"reject": [{"id": c.id, "msg": "no"} | some c in input.claims]}`, "",
			[]string{"error 070 a: no", "error 070 b: no", "error 070 canary: policy p rejects every claim"}},
		"by position": {`{"winner": input.claims[0].id}` + ifReal, "", []string{"error 072 " + failed + "its result depends on the order of the claims"}},
		"only in the reverse order": {`{} if { contains(input.claim, "shop.test"); input.claims[0].age == 1 }`, "",
			[]string{"error 072 " + failed + "its result depends on the order of the claims"}},
		"by position, on trial": {`{"winner": input.claims[0].id}`, "enforcement: warn", []string{
			"warning 072 p: merge policy p returns different results for the same Mapping claims in different orders; " +
				"the merge policy is off, so later policies or the built-in rules decide"}},
		"dry run": {onlyOldest, "enforcement: dryrun", []string{"info 042 b: if enforced: duplicate"}},
	} {
		t.Run(name, func(t *testing.T) {
			_, found := admitter(nil).Admit(snapshotOf(t, mergePolicy("p", c.result, "match: {kinds: [Mapping]}, "+c.options)+
				rootMapping("shop/a"+older, "")+rootMapping("shop/canary"+newer, ", weight: 10")+rootMapping("bank/b"+newer, "")))
			testenv.EqualLines(t, policyMessages(found), c.want...)
		})
	}
}

func TestLaterPolicyThatAbstainsIsNotOverruled(t *testing.T) {
	t.Parallel()
	const ofMappings = "match: {kinds: [Mapping]}"
	_, found := admitter(nil).Admit(snapshotOf(t, mergePolicy("a", newestWins, ofMappings)+mergePolicy("b", `{"reject": []}`, ofMappings)+
		rootMapping("shop/a"+older, "")+rootMapping("bank/b"+newer, "")))
	testenv.EqualLines(t, policyMessages(found), "error 070 a: Mapping/bank/b takes precedence")
}

func TestJoinOfRoutesKeepsWrittenTimeouts(t *testing.T) {
	t.Parallel()
	timeout := func(value string) string { return ", timeouts: {" + value + "}" }
	for name, c := range map[string]struct{ strategy, first, second, want string }{
		"first-wins takes a written timeout": {"first-wins", timeout("request: 5s"), timeout("request: 9s"), "shop 5s"},
		"first-wins takes a written 0":       {"first-wins", timeout("request: 0s"), timeout("request: 9s"), "shop 0s"},
		"first-wins skips an omitted one":    {"first-wins", timeout(""), timeout("request: 9s"), "shop 9s"},
		"max counts it as unlimited":         {"max", "", timeout("request: 9s"), "shop 0s"},
	} {
		t.Run(name, func(t *testing.T) {
			in := install(t, policies.Options{}, clearTextPlatform+routeWith("shop/a"+older, c.first)+routeWith("bank/b"+newer, c.second)+
				mergePolicy("p", `{"fields": {"spec.timeout_ms": "`+c.strategy+`"}}`, "match: {kinds: [HTTPRoute]}"))
			testenv.Same(t, "routes", forwarded(in.result), c.want)
		})
	}
}

func TestWinnerOfRoutesMustEqualTheOldestInRequiredFields(t *testing.T) {
	t.Parallel()
	install(t, policies.Options{}, clearTextPlatform+routeWith("shop/a"+older, ", timeouts: {request: 5s}")+routeWith("bank/b"+newer, "")+
		mergePolicy("p", `{"fields": {"spec.timeout_ms": "require-equal"}, "winner": "HTTPRoute/bank/b"}`, "match: {kinds: [HTTPRoute]}")).
		expect("error 047 b: merge policy p failed, so the first claim takes precedence: HTTPRoute/bank/b cannot win: " +
			"spec.timeout_ms differs from that of HTTPRoute/shop/a, which takes precedence, and must be equal")
}

func TestTCPRoutesHaveNoFieldsToJoin(t *testing.T) {
	t.Parallel()
	tcp := func(id string) string {
		return gatewayRoute("TCPRoute", id, "tcp", "rules: [{backendRefs: [{name: web, port: 80}]}]")
	}
	install(t, policies.Options{}, clearTextPlatform+tcp("shop/a"+older)+tcp("bank/b"+newer)+mergePolicy("p", `{"default": "first-wins"}`, "match: {kinds: [TCPRoute]}")).
		expect("error 070 b: TCPRoute/shop/a takes precedence")
}

func TestSecurityFieldOfDefaultsIsDecidedByTheFirstEnforcedPolicy(t *testing.T) {
	t.Parallel()
	const rejected = "error 070 a: spec.cors differs from that of Module/platform/ambassador, which takes precedence, and must be equal"
	const mappingWins, ifDefaults = `{"winner": "Mapping/shop/a"}`, ` if input.kind == "Defaults"`
	for name, c := range map[string]struct {
		policies string
		// want is the origin that is served, or the error.
		want string
	}{
		"built-in rule":        {"", rejected},
		"policy":               {mergePolicy("p", mappingWins+ifDefaults, ""), "own"},
		"after no result":      {mergePolicy("a", `{} if input.kind == "Listener"`, "") + mergePolicy("p", mappingWins+ifDefaults, "match: {namespaces: [blog]}"), "own"},
		"policy on trial":      {mergePolicy("p", mappingWins+ifDefaults, "enforcement: warn"), rejected},
		"broken policy":        {mergePolicy("p", "x", ""), rejected},
		"without Mapping kind": {mergePolicy("p", mappingWins+ifDefaults, "match: {kinds: [Module]}"), rejected},
		"failing policy":       {mergePolicy("p", "1"+ifDefaults, "match: {namespaces: [blog]}"), "platform"},
	} {
		t.Run(name, func(t *testing.T) {
			out, found := admitter(nil).Admit(snapshotOf(t, shopTenant+platformModule("cors: {origins: [platform]}")+
				rootMapping("shop/a", ", cors: {origins: [own]}")+c.policies))
			if o := out.Get(v3alpha1.KindMapping, "shop", "a"); o != nil {
				if !strings.Contains(string(o.Raw), `"origins":["`+c.want+`"]`) {
					t.Errorf("got %s, want %s", o.Raw, c.want)
				}
			} else if !slices.Contains(policyMessages(found), c.want) {
				t.Errorf("got\n%s\nwant %s", lines(found), c.want)
			}
		})
	}
}
