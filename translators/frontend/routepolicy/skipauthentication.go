package routepolicy

import (
	"fmt"
	"net/netip"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// skipAuthentication exempts clients from the policy's authentication guards. After an error, more clients must authenticate, so
// the targets do not close.
func (t *translation) skipAuthentication(list []string) {
	const path = "spec.skipAuthenticationFrom"
	ranges := t.skipList(path, list, "every client must authenticate")
	if len(ranges) == 0 {
		return
	}
	applied := false
	for _, g := range t.policy.Guards {
		for _, f := range []*ir.Feature{g.Feature, g.Combined} {
			if f.Traits().Guard == ir.GuardAuthentication {
				f.SkipFrom = ranges
				applied = true
			}
		}
	}
	if !applied {
		t.noEffect(path, "this policy has no authentication", "move the field to the policy that has the authentication")
	}
}

// skipLimit exempts clients from the policy's local rate limit, which may be nil.
func (t *translation) skipLimit(c *v1alpha1.LocalRateLimit) {
	if c == nil || c.SkipFrom == nil {
		return
	}
	for _, g := range t.policy.Guards {
		if g.Feature.Traits().Guard == ir.GuardRateLimit {
			g.Feature.SkipFrom = t.skipList("spec.localRateLimit.skipFrom", *c.SkipFrom, "every client is limited")
		}
	}
}

// skipList returns the ranges of the clients that skip a guard. otherwise describes the guard without the list.
func (t *translation) skipList(path string, list []string, otherwise string) []ir.AddressRange {
	ranges := allowList(t, path, list, t.skippingRange)
	if len(ranges) > 0 && t.emissary.HasInvalidProxies(t.view) {
		// Every client could have the address of a proxy, which may be in the list.
		t.report(snapshot.Warning, codeNoEffect, path, otherwise+", because the trusted proxies of the Module resource are invalid",
			"correct its trusted_proxies and client_address_header")
		return nil
	}
	return ranges
}

// skippingRange rejects a range with host bits. "192.0.2.7/3" for "192.0.2.7/32" would exempt an eighth of all addresses.
func (t *translation) skippingRange(path, value string) ir.AddressRange {
	if prefix, err := netip.ParsePrefix(value); err == nil && prefix != prefix.Masked() {
		t.invalid(path, fmt.Sprintf("%q has host bits set", value),
			fmt.Sprintf("write %s for one client, or %s for the whole range", prefix.Addr(), prefix.Masked()))
	}
	return t.addressRange(path, value)
}
