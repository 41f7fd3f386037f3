package guards

import (
	"slices"

	basicv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/basic_auth/v3"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func init() { registerFeature(translateBasicAuth) }

func translateBasicAuth(b *featureBuilder, c *ir.BasicAuth) {
	b.hideHeaders("authorization")
	users := b.readUsers(c.Users)
	shaUsers := &basicv3.BasicAuth{Users: build.DataSource(users.SHA, ""), Realm: c.Realm, ForwardUsernameHeader: c.UserHeader}
	check := PasswordCheck{File: c.Users.ID(), Realm: c.Realm, UserHeader: c.UserHeader}
	if len(users.Salted) > 0 {
		b.addSecret(PasswordFilePrefix+check.File, slices.Concat(users.Salted, users.SHA))
	}
	switch {
	case users.Count == 0:
	case len(users.Salted) == 0:
		b.add(orderCredentials, shaUsers)
	case len(users.SHA) == 0:
		b.add(orderCredentials, b.verifierFilter(check))
	default:
		// The {SHA} users must not depend on a verifier, so its filter fails open and basic_auth rejects all that it has not marked.
		// The pair has its own id: during an update, its first filter must not replace one that a route uses without the second.
		alone := &featureFilter{order: orderCredentials, config: b.Errs.Pack("", b.verifierFilter(check))}
		b.ID = ShortHash(b.ID, "mixed")
		alone.identify(b.ID+"/alone", false)
		check.Mark = b.ID
		first, second := b.add(orderCredentials, b.verifierFilter(check)), b.add(orderCredentials, shaUsers)
		first.second, first.alone, second.skipMark = second, alone, check.Mark
	}
}
