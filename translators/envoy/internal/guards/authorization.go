package guards

import (
	_ "embed"
	"slices"
	"strings"

	configv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	luav3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/lua/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func init() { registerFeature(translateAuthorization) }

// Identity has the translations of the guards that an authorization reads, as ir.IdentitySources lists them.
type Identity struct {
	Tokens  []*Feature
	Headers map[string][]*Feature
}

// Key is equal for the same guards.
func (x Identity) Key() string {
	ids := map[string][]string{}
	for name, sources := range x.byHeader() {
		for _, guard := range sources {
			ids[name] = append(ids[name], guard.ID)
		}
	}
	return ShortHash(ids)
}

// byHeader returns Headers, with Tokens under the empty name.
func (x Identity) byHeader() map[string][]*Feature {
	all := map[string][]*Feature{"": x.Tokens}
	for name, sources := range x.Headers {
		all[name] = sources
	}
	return all
}

// verifiedToken is a token that a guard has accepted.
type verifiedToken struct {
	// provider is the key of its claims in jwtMetadata.
	provider string
	// accepted is the condition that the request has such a token.
	accepted *configv3.Principal
	// headers are the claims that the provider copies to headers.
	headers []ir.ClaimHeader
}

func translateAuthorization(b *featureBuilder, c *ir.Authorization) {
	b.ID = ShortHash(b.ID, b.Identity.Key())
	if len(b.RepeatedHeaders) > 0 {
		b.ID = ShortHash(b.ID, b.RepeatedHeaders)
	}
	var conditions []*configv3.Principal
	if len(c.Deny) > 0 {
		conditions = append(conditions, build.Not(b.anyRule(c.Deny, true)))
	}
	if len(c.Allow) > 0 {
		conditions = append(conditions, b.anyRule(c.Allow, false))
	}
	if len(conditions) == 0 {
		b.invalid("", "at least one rule is required")
	}
	if len(b.Errs) > 0 {
		return
	}
	b.requireOneIdentity()
	if len(b.Identity.Headers) == 0 {
		// Claims are known before any auth server is called, and their check needs no slot.
		b.requireClaims(build.AllOf(conditions))
		return
	}
	b.add(orderAuthorization, build.AllowOnly(build.AllOf(conditions))).condition = build.AllOf(conditions)
}

func (b *featureBuilder) anyRule(rules []ir.AuthorizationRule, denies bool) *configv3.Principal {
	var matches []*configv3.Principal
	for _, rule := range rules {
		if !denies {
			rule = rule.AsAllowRule()
		}
		var conditions []*configv3.Principal
		if len(rule.Claims) > 0 {
			conditions = append(conditions, b.hasClaims(rule.Claims, denies))
		}
		for _, header := range rule.Headers {
			b.checkHeaderCondition(header)
			if denies {
				conditions = append(conditions, b.orClaimsOfHeader(b.hasDeniedHeader(header), header))
			} else {
				conditions = append(conditions, hasValue(build.HasHeader, header))
			}
		}
		if len(rule.Addresses) > 0 {
			b.claimValues += len(rule.Addresses)
			conditions = append(conditions, build.AnyOf(principals(rule.Addresses, &b.Errs)))
		}
		if len(conditions) == 0 {
			b.invalid("", "a rule must have a condition")
		}
		matches = append(matches, build.AllOf(conditions))
	}
	return build.AnyOf(matches)
}

// hasClaims is the condition that one trusted token has all the claims.
func (b *featureBuilder) hasClaims(claims []ir.IdentityCondition, denies bool) *configv3.Principal {
	var either []*configv3.Principal
	for _, guard := range b.Identity.Tokens {
		for _, token := range guard.tokens {
			conditions := []*configv3.Principal{token.accepted}
			for _, claim := range claims {
				b.checkCondition(claim)
				b.claimValues += len(claim.Values) + len(claim.Suffixes)
				if denies {
					conditions = append(conditions, hasDeniedClaim(token.provider, claim.Name, claim))
				} else {
					conditions = append(conditions, hasClaim(token.provider, claim.Name, claimMatcher(claim.Values, claim.Suffixes)))
				}
			}
			either = append(either, build.AllOf(conditions))
		}
	}
	return build.AnyOf(either)
}

// hasDeniedClaim is the condition of a deny rule on a claim, under each reading of its name. An object matches by its keys, because
// Envoy's matchers cannot tell other objects from an empty list.
func hasDeniedClaim(provider, name string, c ir.IdentityCondition) *configv3.Principal {
	var either []*configv3.Principal
	for _, keys := range ir.DeniedClaimPaths(name) {
		path := append([]string{provider}, keys...)
		either = append(either, build.HasMetadata(jwtMetadata, path, claimMatcher(c.Values, c.Suffixes)))
		for _, value := range c.Values {
			either = append(either, build.HasMetadata(jwtMetadata, append(slices.Clip(path), value), build.AnyValue))
		}
	}
	return build.AnyOf(either)
}

// orClaimsOfHeader extends a deny rule's condition on a header to the claims that are copied to it. Envoy writes a list or an
// object in base64, which no value would match.
func (b *featureBuilder) orClaimsOfHeader(condition *configv3.Principal, c ir.IdentityCondition) *configv3.Principal {
	either := []*configv3.Principal{condition}
	for _, guard := range b.Identity.Headers[c.Name] {
		for _, token := range guard.tokens {
			for _, h := range token.headers {
				if strings.EqualFold(h.Header, c.Name) {
					either = append(either, build.AllOf([]*configv3.Principal{token.accepted, hasDeniedClaim(token.provider, h.Claim, c)}))
				}
			}
		}
	}
	if len(either) == 1 {
		return condition
	}
	return build.AnyOf(either)
}

func (b *featureBuilder) checkHeaderCondition(c ir.IdentityCondition) {
	b.checkCondition(c)
	for _, guard := range b.Identity.Headers[c.Name] {
		if !guard.Removes(c.Name) { // The rule must not match a client's own x-request-id.
			b.addIdentityHeader(c.Name)
		}
		if slices.Contains(guard.UncopiedHeaders, c.Name) { // A deny rule would match no request.
			b.Errs.Add(checks.TooOld, "", "the header %s needs a claim with a dot in its name, which requires Envoy 1.%d", c.Name, FeatureChainMinor)
		}
	}
}

// headerTest returns a condition on a header: build.HasHeader or hasLine.
type headerTest func(name string, value *matcherv3.StringMatcher) *configv3.Principal

// hasDeniedHeader is the condition of a deny rule on a header, and on each line in which an auth server has sent it.
func (b *featureBuilder) hasDeniedHeader(c ir.IdentityCondition) *configv3.Principal {
	condition := hasValueOrItem(build.HasHeader, c)
	if !slices.Contains(b.RepeatedHeaders, c.Name) {
		return condition
	}
	return build.AnyOf([]*configv3.Principal{condition, hasValueOrItem(hasLine, c)})
}

func hasValue(has headerTest, c ir.IdentityCondition) *configv3.Principal {
	var either []*configv3.Principal
	for _, value := range c.Values {
		either = append(either, has(c.Name, build.Exactly(value)))
	}
	for _, suffix := range c.Suffixes {
		either = append(either, has(c.Name, endingWith(suffix)))
	}
	return build.AnyOf(either)
}

// hasValueOrItem extends hasValue to the items of a list, for a deny rule. A regular expression would be shorter, but
// Envoy limits its size.
func hasValueOrItem(has headerTest, c ir.IdentityCondition) *configv3.Principal {
	either := []*configv3.Principal{hasValue(has, c)}
	for _, separator := range ir.ListSeparators {
		var items []*configv3.Principal
		for _, value := range c.Values {
			first := has(c.Name, startingWith(value+separator))
			inner := has(c.Name, build.Containing(separator+value+separator))
			last := has(c.Name, endingWith(separator+value))
			items = append(items, first, inner, last)
		}
		for _, suffix := range c.Suffixes { // hasValue covers the last item.
			items = append(items, has(c.Name, build.Containing(suffix+separator)))
		}
		// Most headers are not lists, so one comparison saves all the others.
		isList := has(c.Name, build.Containing(separator))
		either = append(either, build.AllOf([]*configv3.Principal{isList, build.AnyOf(items)}))
	}
	return build.AnyOf(either)
}

func (b *featureBuilder) checkCondition(c ir.IdentityCondition) {
	if c.Name == "" || len(c.Values)+len(c.Suffixes) == 0 {
		b.invalid("", "a condition must have a name, and values or suffixes")
	}
}

func startingWith(prefix string) *matcherv3.StringMatcher {
	return &matcherv3.StringMatcher{MatchPattern: &matcherv3.StringMatcher_Prefix{Prefix: prefix}}
}

func endingWith(suffix string) *matcherv3.StringMatcher {
	return &matcherv3.StringMatcher{MatchPattern: &matcherv3.StringMatcher_Suffix{Suffix: suffix}}
}

// oneIdentityScript leaves one value in each identity header, and rejects a request if the values differ. Envoy adds a value for
// each token of a request, but keeps only the last token's claims. The rules could then admit one user, and the backend see another.
//
//go:embed oneidentity.lua
var oneIdentityScript []byte

// requireOneIdentity adds oneIdentityScript if a guard that the rules read can repeat a header.
func (b *featureBuilder) requireOneIdentity() {
	var names []string
	for name, sources := range b.Identity.byHeader() {
		for _, guard := range sources {
			names = append(names, guard.claimHeaders...)
			if guard.repeatsHeaders || slices.Contains(b.RepeatedHeaders, name) {
				names = append(names, name)
			}
		}
	}
	if len(names) == 0 {
		return
	}
	list := strings.Join(slices.Compact(slices.Sorted(slices.Values(names))), " ")
	context := map[string]string{"headers": list}
	id := ShortHash("identity", list)
	script := oneIdentityScript
	if len(b.RepeatedHeaders) > 0 { // Each script of the route needs all of them, because any can run first.
		context["repeated"] = strings.Join(b.RepeatedHeaders, " ")
		id = ShortHash(id, b.RepeatedHeaders)
		script = slices.Concat(oneIdentityScript, lastLineScript)
	}
	x := b.add(orderOneIdentity, &luav3.Lua{
		DefaultSourceCode: build.DataSource(script, ""), SharedVmId: "chancery.identity", ClearRouteCache: wrapperspb.Bool(false),
		FilterContext: build.StringStruct(context),
	})
	x.identify(id, false) // The rules of all routes share the filter.
}
