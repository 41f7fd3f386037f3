package guards

import (
	"cmp"
	"net/netip"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	configv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/rbac/v3"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// The RBAC policies have the same names as in Emissary.
const (
	allowPolicy = "ambassador-ip-allow"
	denyPolicy  = "ambassador-ip-deny"
)

// AddressRules builds the RBAC filter that allows or denies clients by address.
func AddressRules(c *ir.AddressRules, f *checks.Errors) *rbacv3.RBAC {
	rules := &configv3.RBAC{Action: configv3.RBAC_ALLOW}
	switch {
	case c.Closed != "": // ALLOW without policies denies every request.
	case len(c.Allow) == 0 && len(c.Deny) == 0:
		f.Add(checks.CodeValue, "rules", "there is no address range")
	case len(c.Allow) == 0:
		rules.Action = configv3.RBAC_DENY
		rules.Policies = build.Policy(denyPolicy, principals(c.Deny, f))
	case len(c.Deny) == 0:
		rules.Policies = build.Policy(allowPolicy, principals(c.Allow, f))
	default:
		rules.Policies = build.Policy(allowPolicy, []*configv3.Principal{{Identifier: &configv3.Principal_AndIds{AndIds: &configv3.Principal_Set{Ids: []*configv3.Principal{
			build.AnyOf(principals(c.Allow, f)),
			{Identifier: &configv3.Principal_NotId{NotId: build.AnyOf(principals(c.Deny, f))}},
		}}}}})
	}
	return &rbacv3.RBAC{Rules: rules}
}

func principals(list []ir.AddressRange, f *checks.Errors) []*configv3.Principal {
	out := make([]*configv3.Principal, 0, len(list))
	for _, r := range list {
		cidr := CIDRRange("rules.policies.principals", r, f)
		if cidr == nil {
			continue
		}
		if r.Peer {
			out = append(out, &configv3.Principal{Identifier: &configv3.Principal_DirectRemoteIp{DirectRemoteIp: cidr}})
		} else {
			out = append(out, &configv3.Principal{Identifier: &configv3.Principal_RemoteIp{RemoteIp: cidr}})
		}
	}
	return out
}

// CIDRRange encodes an address range. It returns nil for an invalid range, which it reports at the path.
func CIDRRange(path string, r ir.AddressRange, f *checks.Errors) *corev3.CidrRange {
	a, err := netip.ParseAddr(r.Prefix)
	if err != nil || int(r.Bits) > a.BitLen() {
		f.Add(checks.CodeValue, path, "%s/%d is not a valid CIDR range", r.Prefix, r.Bits)
		return nil
	}
	return &corev3.CidrRange{AddressPrefix: r.Prefix, PrefixLen: wrapperspb.UInt32(r.Bits)}
}

func init() { registerFeature(translateAddresses) }

func translateAddresses(b *featureBuilder, c *ir.AddressRules) {
	var conditions []*configv3.Principal
	if len(c.Allow) > 0 {
		conditions = append(conditions, build.AnyOf(principals(c.Allow, &b.Errs)))
	}
	if len(c.Deny) > 0 {
		conditions = append(conditions, build.Not(build.AnyOf(principals(c.Deny, &b.Errs))))
	}
	if len(conditions) == 0 || c.Closed != "" {
		b.invalid("", "%s", cmp.Or(c.Closed, "at least one address range is required"))
	}
	b.clients, b.ranges = build.AllOf(conditions), len(c.Allow)+len(c.Deny)
}
