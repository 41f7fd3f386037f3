package guards

import (
	"maps"
	"slices"
	"strings"

	xdsmatcherv3 "github.com/cncf/xds/go/xds/type/matcher/v3"
	rulesv3 "github.com/envoyproxy/go-control-plane/envoy/config/common/mutation_rules/v3"
	configv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	authzv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/ext_authz/v3"
	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/rbac/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file implements ir.Feature.SkipFrom without a further filter in the listener. Shadow rules of AddressFilter record in the
// dynamic metadata which of the route's skip lists contain the client. Each guard looks for its own list there. Without the record,
// every guard runs.

const (
	// skipListsKey is the key of the RBAC filter's metadata that holds the ids of the client's lists.
	skipListsKey = "shadow_effective_policy_id"
	// skipListsHeader repeats that value for the oauth2 filter and the body limit, which can match only headers. oidc.lua reads it too.
	skipListsHeader = "x-chancery-skip"
	// maxSkipLists bounds the different lists of a route, because each combination needs a rule and a JWT filter.
	maxSkipLists = 3
)

// skipList describes the clients that skip a feature. The zero value has none.
type skipList struct {
	id      string
	clients *configv3.Principal
	// inHeader is set if the feature reads skipListsHeader.
	inHeader bool
}

// exemption replaces a filter of a slot for the clients of a skip list. If instead is nil, no filter runs.
type exemption struct {
	list    string
	instead *featureFilter
}

// skipListID returns "" for a feature without a list.
func skipListID(f *ir.Feature) string {
	if len(f.SkipFrom) == 0 {
		return ""
	}
	return ShortHash(f.SkipFrom)
}

// setSkipList is called before the feature's translator.
func (b *featureBuilder) setSkipList(f *ir.Feature) {
	if len(f.SkipFrom) == 0 {
		return
	}
	if f.Traits().Guard != ir.GuardAuthentication && f.LocalRateLimit == nil {
		b.invalid("skipFrom", "only authentication and rate limits can be skipped")
	}
	b.skip = skipList{id: skipListID(f), clients: build.AnyOf(principals(f.SkipFrom, &b.Errs))}
	b.ID = ShortHash(b.ID, b.skip.id)
}

// readSkipListsHeader makes the routes of the feature replace a client's skipListsHeader, and hide it from the backend.
func (b *featureBuilder) readSkipListsHeader() {
	b.skip.inHeader = true
	b.identityHeaders = append(b.identityHeaders, skipListsHeader)
	b.hideHeaders(skipListsHeader)
}

// applySkipList exempts the list's clients from the conditions and filters that the translator has added.
func (b *featureBuilder) applySkipList() {
	if b.skip.id == "" {
		return
	}
	listed := build.HasMetadata(ir.FilterRBAC, []string{skipListsKey}, namesList(b.skip.id))
	for _, conditions := range [][]*configv3.Principal{b.claims, b.evidence} {
		for i, c := range conditions {
			conditions[i] = build.AnyOf([]*configv3.Principal{listed, c})
		}
	}
	// Another guard with the same provider may verify the token of a listed client, which must not give it an identity here.
	for i, token := range b.tokens {
		b.tokens[i].accepted = build.AllOf([]*configv3.Principal{build.Not(listed), token.accepted})
	}
	for _, x := range b.filters {
		if x.readsSkipList() {
			continue
		}
		x.exemptions = []exemption{{list: b.skip.id}}
		if x.alone != nil {
			x.alone.exemptions = x.exemptions
		}
	}
}

// readsSkipList reports whether the filter exempts clients by itself, so that it needs no slot. Logins and rate limits do.
func (x *featureFilter) readsSkipList() bool {
	auth, _ := x.message.(*authzv3.ExtAuthz)
	return x.limit != nil || x.order == orderLogin || x.order == orderBeforeAuth || auth.GetFilterEnabledMetadata() != nil
}

// namesList matches the values of skipListsKey that have the id.
func namesList(id string) *matcherv3.ValueMatcher {
	return &matcherv3.ValueMatcher{MatchPattern: &matcherv3.ValueMatcher_StringMatch{StringMatch: build.Containing(id)}}
}

// otherClients matches the clients that are not in the list. It returns nil for an empty list.
func (l skipList) otherClients() *matcherv3.MetadataMatcher {
	if l.id == "" {
		return nil
	}
	key := &matcherv3.MetadataMatcher_PathSegment{Segment: &matcherv3.MetadataMatcher_PathSegment_Key{Key: skipListsKey}}
	return &matcherv3.MetadataMatcher{Filter: ir.FilterRBAC, Path: []*matcherv3.MetadataMatcher_PathSegment{key}, Value: namesList(l.id), Invert: true}
}

// skipListsMutations returns the header mutations that follow the removal of identity headers, which include skipListsHeader.
func skipListsMutations(features []*Feature) []*rulesv3.HeaderMutation {
	if !slices.ContainsFunc(features, func(x *Feature) bool { return x.skip.inHeader }) {
		return nil
	}
	return []*rulesv3.HeaderMutation{build.SetHeader(skipListsHeader, "%DYNAMIC_METADATA("+ir.FilterRBAC+":"+skipListsKey+")%")}
}

// RecordSkipLists adds the shadow rules to the set's AddressFilter. Envoy records only one matching rule, so each combination of
// lists has a rule, which is named by their ids.
func (s *Set) RecordSkipLists(features []*Feature) {
	lists := map[string]*configv3.Principal{}
	for _, x := range features {
		if x.skip.id != "" {
			lists[x.skip.id] = x.skip.clients
		}
	}
	if len(lists) == 0 || len(lists) > maxSkipLists {
		return
	}
	rules := &configv3.RBAC{Policies: map[string]*configv3.Policy{}}
	for combination := 1; combination < 1<<len(lists); combination++ {
		name := "in"
		var conditions []*configv3.Principal
		for bit, id := range slices.Sorted(maps.Keys(lists)) {
			if combination&(1<<bit) == 0 {
				conditions = append(conditions, build.Not(lists[id]))
				continue
			}
			name += "-" + id
			conditions = append(conditions, lists[id])
		}
		rules.Policies[name] = build.Policy(name, []*configv3.Principal{build.AllOf(conditions)})[name]
	}
	setting := &rbacv3.RBACPerRoute{Rbac: &rbacv3.RBAC{}}
	if ipLists := s.shared[AddressFilter]; ipLists != nil {
		_ = ipLists.UnmarshalTo(setting) // This package has packed it.
	}
	setting.Rbac.ShadowRules = rules
	s.shared[AddressFilter] = build.Pack(setting)
	s.recordsSkipLists = true
}

// CheckSkipList reports if the clients of a feature's list cannot skip it on the routes of the set.
func (s *Set) CheckSkipList(feature *Feature) (f checks.Errors) {
	lacksSlot := func(x *featureFilter) bool { return len(x.exemptions) > 0 && strings.Contains(x.name, feature.ID) }
	switch {
	case feature.skip.id == "":
	case !s.recordsSkipLists:
		f.Add(checks.CodeNotSkipped, "", "a route has more than %d different lists of clients that skip a guard", maxSkipLists)
	case slices.ContainsFunc(s.inRoute, lacksSlot):
		f.Add(checks.CodeNotSkipped, "", "the guard follows %d other authentication filters, or one with context extensions", Steps)
	}
	return f
}

// jwtEntries returns the merged filter of a route's JWT guards, and then the filters that replace it for the clients of skip lists.
// Those are entries of the slot too, so that their secrets are delivered.
func jwtEntries(filters []*featureFilter) []*featureFilter {
	var lists []exemption
	for _, x := range filters {
		if len(x.exemptions) > 0 && !slices.Contains(lists, x.exemptions[0]) {
			lists = append(lists, x.exemptions[0])
		}
	}
	merged := mergeJWT(filters)
	entries := []*featureFilter{merged}
	if merged == filters[0] || len(lists) > maxSkipLists {
		return entries
	}
	for _, exempt := range lists {
		remaining := slices.DeleteFunc(slices.Clone(filters), func(x *featureFilter) bool { return slices.Contains(x.exemptions, exempt) })
		if len(remaining) > 0 {
			replacements := jwtEntries(remaining)
			exempt.instead = replacements[0]
			entries = append(entries, replacements...)
		}
		merged.exemptions = append(merged.exemptions, exempt)
	}
	return entries
}

// slotAction returns the action that runs the filter in a slot, for the requests that are not exempt from it.
func (x *featureFilter) slotAction() *xdsmatcherv3.Matcher_OnMatch {
	var cases []*build.FieldMatcher
	if x.skipMark != "" {
		cases = append(cases, build.When(build.MetadataMatches(ir.FilterExtAuthz, x.skipMark, build.AnyValue), runNothing()))
	}
	for _, exempt := range x.exemptions {
		action := runNothing()
		if exempt.instead != nil {
			action = exempt.instead.slotAction()
		}
		cases = append(cases, build.When(build.MetadataMatches(ir.FilterRBAC, skipListsKey, namesList(exempt.list)), action))
	}
	if len(cases) == 0 {
		return build.Execute(x.name, x.config)
	}
	return build.FirstMatch(build.Execute(x.name, x.config), cases...)
}

// runNothing is the action for a request that is exempt from a slot's filter. With build.Skip, Envoy 1.40 would log an error for each
// such request, because a slot in a route configuration does not support that action.
func runNothing() *xdsmatcherv3.Matcher_OnMatch { return build.Execute("exempt", build.IdleFilter()) }
