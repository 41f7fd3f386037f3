package guards

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	configv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/rbac/v3"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
)

// These are keys of RejectionKeys.
const (
	loginRejection = "login"
	chainRejection = "chain"
	// LoginRedirect is the details of the redirect to an OIDC provider, for which Envoy records no filter.
	LoginRedirect = "oauth.missing_credentials"
)

// bodyRejections are the keys of the lowest body limit. The second is that of lengthFilter.
var bodyRejections = []string{"request_payload_too_large", "fault_filter_abort"}

// RejectionKeys returns the keys of the route metadata under which a feature of the set rejects requests.
func RejectionKeys(c *Feature, set *Set) (keys []string) {
	if c.clients != nil {
		keys = append(keys, rbacDetails(addressPolicy(c.ID)))
	}
	if id, inSlot := set.claimSlot(c); inSlot {
		keys = append(keys, id.String())
	} else if len(c.claims) > 0 {
		keys = append(keys, rbacDetails(claimPolicy(c)))
	}
	if c.authBody > 0 && c.authBody <= cmp.Or(set.bodyLimit, c.authBody) {
		keys = append(keys, bodyRejections...)
	}
	for _, x := range c.filters {
		isPlaced := func(placed *featureFilter) bool {
			placedAlone := x.alone != nil && placed.name == x.alone.name
			return placed.name == x.name || placedAlone
		}
		if x.order == orderLogin {
			keys = append(keys, LoginRedirect)
		}
		use := slices.IndexFunc(set.uses, func(u slotUse) bool { return isPlaced(u.filter) })
		switch {
		case x.order == orderGRPCWeb: // not a guard
		case x.limit != nil:
			keys = append(keys, set.limitKeys(x)...)
		case x.order == orderBodyLimit:
			if bodyLimitOf(x) == set.bodyLimit {
				keys = append(keys, bodyRejections...)
			}
		case slices.ContainsFunc(set.inRoute, isPlaced):
			keys = append(keys, chainRejection)
		case x.order == orderLogin:
			keys = append(keys, loginRejection)
		case use >= 0:
			keys = append(keys, set.uses[use].slot.String())
		}
	}
	return keys
}

// limitKeys returns the key of a limit's group, which its counter shares, and that of any other slot to which it has moved.
func (s *Set) limitKeys(x *featureFilter) []string {
	keys := []string{slotLimit.String()}
	if x.order == orderClientLimit {
		keys[0] = slotClientLimit.String()
	}
	for _, use := range s.uses {
		switch {
		case use.filter.limit != x.limit, use.slot.String() == keys[0]:
		case use.slot == slotAfterLogin: // RejectionKeyExpression yields the details there.
			keys = append(keys, "local_rate_limited")
		default:
			keys = append(keys, use.slot.String())
		}
	}
	return keys
}

func addressPolicy(feature string) string { return "address-" + feature }

// claimPolicy names the policies of logins before those of authorization guards, because Envoy reports the first matching name.
// A token without its required claims fails both, and the login is the cause.
func claimPolicy(x *Feature) string {
	if len(x.tokens) == 0 {
		return "claim-rule-" + x.ID // an ID has only hexadecimal digits
	}
	return "claim-" + x.ID
}

func rbacDetails(policy string) string { return "rbac_access_denied_matched_policy[" + policy + "]" }

// NamePolicies replaces the address and claim filters of a set with equivalent ones that have a DENY policy for each guard.
// Envoy reports the name of such a policy, but not which condition of an ALLOW policy has failed.
func (s *Set) NamePolicies(features []*Feature) {
	addresses, claims := map[string]*configv3.Principal{}, map[string]*configv3.Principal{}
	for _, x := range features {
		if x.clients != nil && !slices.Contains(s.ranges, x) {
			addresses[addressPolicy(x.ID)] = build.Not(x.clients)
		}
		if _, inSlot := s.claimSlot(x); len(x.claims) > 0 && !inSlot {
			claims[claimPolicy(x)] = build.Not(build.AllOf(x.claims))
		}
	}
	if len(addresses) > 0 {
		s.shared[AddressFilter] = denyEach(addresses)
	}
	if len(claims) > 0 {
		s.shared[claimsFilter] = denyEach(claims)
	}
}

// denyEach returns a setting that denies the requests that meet any of the named conditions.
func denyEach(conditions map[string]*configv3.Principal) *anypb.Any {
	rules := &configv3.RBAC{Action: configv3.RBAC_DENY, Policies: map[string]*configv3.Policy{}}
	for name, condition := range conditions {
		rules.Policies[name] = build.Policy(name, []*configv3.Principal{condition})[name]
	}
	return build.Pack(&rbacv3.RBACPerRoute{Rbac: &rbacv3.RBAC{Rules: rules}})
}

// These identify the cause of a response.
const (
	// ReplyOwnerKey is where Envoy records the name of the filter that sent a local reply.
	ReplyOwnerKey = "envoy.filters.network.http_connection_manager.local_reply_owner"

	celReplyOwner = "filter_state['" + ReplyOwnerKey + "']"
	CELDetails    = "response.code_details"
)

// CELRepliedBy returns the CEL condition that a filter has sent the response.
func CELRepliedBy(filter string) string { return celReplyOwner + " == b" + CELString(filter) }

// RejectionKeyExpression returns a CEL expression for the one of the RejectionKeys that applies to a response.
func RejectionKeyExpression() string {
	var b strings.Builder
	choose := func(condition, key string) { fmt.Fprintf(&b, "%s ? %s : ", condition, CELString(key)) }
	// CEL can compare bytes but has no prefix test for them. In the order of names, a counter's slot follows that of its limits.
	precedes := func(id SlotID) string { return celReplyOwner + " < b" + CELString(id.FilterName()) }
	fmt.Fprintf(&b, "%s ? (", precedes(slotClientLimit))
	choose(CELRepliedBy(LoginFilter), loginRejection)
	// A filter in a route's own chain responds under its own name. That starts with FeaturePrefix, like the name of a route slot.
	choose(fmt.Sprintf("%[1]s > b%[2]s && %[1]s < b%[3]s", celReplyOwner, CELString(FeaturePrefix), CELString(FeaturePrefix+"~")), chainRejection)
	b.WriteString(CELDetails + ") : ")
	choose(precedes(SlotJWT), slotClientLimit.String())
	choose(precedes(slotLimit), SlotJWT.String())
	choose(precedes(slotAfterLogin), slotLimit.String())
	for id := slotStep0; id <= slotStep2; id++ {
		choose(CELRepliedBy(id.FilterName()), id.String())
	}
	return b.String() + CELDetails
}

// CELString quotes text for a CEL expression within a format, which a percent sign would end.
func CELString(text string) string { return strings.ReplaceAll(strconv.Quote(text), "%", `\x25`) }
