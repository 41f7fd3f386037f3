package access

import (
	"encoding/json"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/listutil"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

const tokensWithMail = "jwt: {providers: [{issuer: a, audiences: [a], remoteJwks: {url: 'http://other'}, claimsToHeaders: [{claim: email, header: x-email}]}]}"

func diffOfGuards(t *testing.T, before, after string) Report {
	t.Helper()
	route := mapping("admin", "/admin/", "")
	return new(Comparer).Diff(compile(t, route+guard("Mapping", "admin", before)), compile(t, route+guard("Mapping", "admin", after)), noTenant)
}

func TestDiffComparesAuthorizationRules(t *testing.T) {
	t.Parallel()
	const (
		admins, owners = "{claims: [{name: groups, values: [admins]}]}", "{claims: [{name: groups, values: [owners]}]}"
		either         = "{claims: [{name: groups, values: [owners, admins]}]}"
		adminsInOffice = "{claims: [{name: groups, values: [admins]}], addresses: [192.0.2.0/24]}"
		staff, anna    = "{headers: [{name: x-email, suffixes: ['@example.com']}]}", "{headers: [{name: x-email, values: [anna@example.com]}]}"
	)
	rules := func(text string) string { return tokensWithMail + ", authorization: {" + text + "}" }
	allow := func(list string) string { return rules("allow: [" + list + "]") }
	deny := func(list string) string { return rules("deny: [" + list + "]") }
	// want is "" if access does not widen.
	for _, c := range []struct{ before, after, want string }{
		{allow(admins), tokensWithMail, "is no longer required"},
		{rules("allow: [" + admins + "], deny: [" + anna + "]"), deny(anna), "no longer requires claim groups=admins"},
		{allow(adminsInOffice), allow(admins), "now allows claim groups=admins"},
		{allow(anna), allow(staff), "now allows header x-email=xxxxx"},
		{deny(admins), deny(adminsInOffice), "no longer denies claim groups=admins"},
		{allow(staff), strings.Replace(allow(staff), "claim: email", "claim: nickname", 1), "reads the identity from changed guards"},
		{tokensWithMail, allow(admins), ""},
		{allow(admins), allow(adminsInOffice), ""},
		{allow(staff), allow(anna), ""},
		{allow(admins + ", " + owners), allow(either), ""},
		{deny(either), deny(owners + ", " + admins), ""},
		{strings.Replace(allow(admins), "audiences: [a]", "audiences: [a, shop]", 1), allow(admins), ""},
	} {
		if report := diffOfGuards(t, c.before, c.after); report.Widens != (c.want != "") || !strings.Contains(report.Text(), c.want) {
			t.Errorf("%s\nto %s: want %q in:\n%s", c.before, c.after, c.want, report.Text())
		}
	}
}

func TestFurtherIssuerWidensAnAllowRule(t *testing.T) {
	t.Parallel()
	site := mapping("admin", "/admin/", "") + guard("Mapping", "admin", tokensWithMail+", authorization: {allow: [{claims: [{name: groups, values: [admins]}]}]}")
	further := strings.Replace(guard("Mapping", "admin", "jwt: {providers: [{issuer: b, audiences: [a], remoteJwks: {url: 'http://web'}}]}"), "{name: admin", "{name: second", 1)
	if report := new(Comparer).Diff(compile(t, site), compile(t, site+further), noTenant); !report.Widens {
		t.Errorf("a token of the second issuer can now match the rule:\n%s", report.Text())
	}
}

// ruleClient is a request with a valid token.
type ruleClient struct {
	groups  []string
	email   string
	address netip.Addr
}

func (c ruleClient) matches(rule v1alpha1.AuthorizationRule) bool {
	texts := map[string][]string{"groups": c.groups, "email": {c.email}, "x-email": {c.email}}
	meets := func(condition v1alpha1.IdentityCondition) bool {
		return slices.ContainsFunc(texts[condition.Name], func(text string) bool {
			hasSuffix := func(suffix string) bool { return strings.HasSuffix(text, suffix) }
			return slices.Contains(condition.Values, text) || slices.ContainsFunc(condition.Suffixes, hasSuffix)
		})
	}
	contains := func(prefix string) bool { return netip.MustParsePrefix(prefix).Contains(c.address) }
	inRange := rule.Addresses == nil || slices.ContainsFunc(rule.Addresses, contains)
	return inRange && listutil.Every(slices.Concat(rule.Claims, rule.Headers), meets)
}

func (c ruleClient) passes(guard v1alpha1.Authorization) bool {
	isAllowed := len(guard.Allow) == 0 || slices.ContainsFunc(guard.Allow, c.matches)
	return isAllowed && !slices.ContainsFunc(guard.Deny, c.matches)
}

func allRuleClients() (clients []ruleClient) {
	for _, groups := range [][]string{nil, {"a"}, {"b"}, {"xb"}, {"a", "b"}, {"a", "xb"}} {
		for _, email := range []string{"", "ann@a.test", "bob@a.test", "ann@b.test", "ann@other"} {
			for _, address := range []string{"10.0.0.1", "10.0.0.200", "10.1.0.1", "192.0.2.1"} {
				clients = append(clients, ruleClient{groups, email, netip.MustParseAddr(address)})
			}
		}
	}
	return clients
}

func randomAuthorizationRule(random *rand.Rand) (rule v1alpha1.AuthorizationRule) {
	some := func(all ...string) []string {
		random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
		return all[:1+random.IntN(2)]
	}
	condition := func(name string, values, suffixes []string) v1alpha1.IdentityCondition {
		return []v1alpha1.IdentityCondition{{Name: name, Values: values}, {Name: name, Suffixes: suffixes}, {Name: name, Values: values, Suffixes: suffixes}}[random.IntN(3)]
	}
	for range 1 + random.IntN(2) {
		switch random.IntN(3) {
		case 0:
			rule.Claims = append(rule.Claims, condition("groups", some("a", "b", "xb"), some("b", "xb")))
		case 1:
			rule.Headers = append(rule.Headers, condition("x-email", some("ann@a.test", "bob@a.test", "ann@b.test"), some("@a.test", ".test")))
		default:
			rule.Addresses = some("10.0.0.0/25", "10.0.0.128/25", "10.0.0.0/24", "10.0.0.0/8")
		}
	}
	return rule
}

// editRules adds, removes or replaces one rule, or replaces its claims.
func editRules(random *rand.Rand, guard v1alpha1.Authorization) v1alpha1.Authorization {
	list := []*[]v1alpha1.AuthorizationRule{&guard.Allow, &guard.Deny}[random.IntN(2)]
	rules, rule := slices.Clone(*list), randomAuthorizationRule(random)
	switch i := random.IntN(len(rules) + 1); {
	case i == len(rules):
		rules = append(rules, rule)
	case random.IntN(2) == 0 && len(guard.Allow)+len(guard.Deny) > 1:
		rules = slices.Delete(rules, i, i+1)
	case rule.Claims != nil:
		rules[i].Claims = rule.Claims
	default:
		rules[i] = rule
	}
	*list = rules
	return guard
}

func TestDiffReportsEveryEditOfRulesThatAdmitsARequest(t *testing.T) {
	t.Parallel()
	fields := func(guard v1alpha1.Authorization) string {
		text, err := json.Marshal(guard)
		if err != nil {
			t.Fatal(err)
		}
		return tokensWithMail + ", authorization: " + string(text)
	}
	clients, safe, widened := allRuleClients(), 0, 0
	for seed := range testenv.Effort(15, 100, 2000) {
		random := rand.New(rand.NewPCG(uint64(seed), 0))
		before := v1alpha1.Authorization{Allow: []v1alpha1.AuthorizationRule{randomAuthorizationRule(random)}}
		for range 8 {
			after := editRules(random, before)
			admitted := slices.IndexFunc(clients, func(c ruleClient) bool { return c.passes(after) && !c.passes(before) })
			switch report := diffOfGuards(t, fields(before), fields(after)); {
			case admitted >= 0 && !report.Widens:
				t.Fatalf("seed %d: %+v is newly admitted\nfrom %s\nto   %s", seed, clients[admitted], fields(before), fields(after))
			case admitted >= 0:
				widened++
			case !report.Widens:
				safe++
			}
			before = after
		}
	}
	if safe < 10 || widened < 10 {
		t.Errorf("only %d edits were safe, and %d widened access", safe, widened)
	}
}
