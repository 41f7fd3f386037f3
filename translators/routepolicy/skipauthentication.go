package routepolicy

import (
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// skipAuthentication exempts clients from the policy's authentication guards. After an error, more clients must authenticate, so
// the targets do not close.
func (t *translation) skipAuthentication(list []string) {
	const path = "spec.skipAuthenticationFrom"
	ranges := allowList(t, path, list, t.addressRange)
	if len(ranges) == 0 {
		return
	}
	if t.emissary.HasInvalidProxies(t.view) {
		// Every client could have the address of a proxy, which may be in the list.
		t.report(snapshot.Warning, codeNoEffect, path, "every client must authenticate, because the trusted proxies of the Module resource are invalid",
			"correct its trusted_proxies and client_address_header")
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
		t.noEffect(path, "this policy has no authentication", "move the field to the policy that has the login")
	}
}
