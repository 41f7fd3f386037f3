package envoy

import (
	basicv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/basic_auth/v3"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func init() { registerFeature(translateBasicAuth) }

func translateBasicAuth(b *featureBuilder, c *ir.BasicAuth) {
	b.hideHeaders("authorization")
	users := b.readUsers(c.Users)
	if len(users.Salted) > 0 {
		users.Salted, users.SHA = append(users.Salted, users.SHA...), nil
		b.addPasswordCheck(c, users)
	} else if len(users.SHA) > 0 {
		b.add(orderCredentials, &basicv3.BasicAuth{Users: source(users.SHA, ""), Realm: c.Realm, ForwardUsernameHeader: c.UserHeader})
	}
}
