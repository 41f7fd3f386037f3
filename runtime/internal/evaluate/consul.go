package evaluate

import (
	"log/slog"
	"slices"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/object"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/consul"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
)

// ConsulOptions configures one Consul source. The source runs before the compiler, so it applies tenancy itself to select the
// same resolvers.
func (c Config) ConsulOptions(log *slog.Logger) consul.Options {
	front, platform := c.FrontEnd(), c.Settings.PlatformNamespaces()
	reader := policies.NewGrantReader(policies.Options{Supply: c.Policies, Namespaces: platform, Tenancy: tenancy.Mode(c.Settings.Tenancy)})
	var grants *tenancy.Grants
	return consul.Options{
		PlatformNamespaces: platform,
		Logger:             log,
		Prepare: func(s *snapshot.Snapshot) bool {
			before := grants
			grants = reader.Read(s)
			return grants != before
		},
		Want: func(s *snapshot.Snapshot, o *snapshot.Object) (*snapshot.Object, string) {
			v := snapshot.NewView(s)
			if isIgnoredEmbedded(o, platform) {
				return nil, ""
			}
			v.Hide(func(r snapshot.Ref) bool {
				if isIgnoredEmbedded(object.Get(s, r), platform) {
					return true
				}
				return grants.Enforced() && isHiddenFrom(o, r, s, grants)
			})
			return front.ConsulInView(v, o)
		},
	}
}

// isIgnoredEmbedded reports whether o is in an annotation that may not define it. o may be nil.
func isIgnoredEmbedded(o *snapshot.Object, platform []string) bool {
	if o == nil || o.Parent == nil {
		return false
	}
	author := o.Root().Namespace
	return tenancy.NeedsPlatform(author, o.Ref) && !slices.Contains(platform, author)
}

// isHiddenFrom reports whether tenancy keeps a route from using the object ref. Otherwise a tenant's ConsulResolver with the right
// name could choose the endpoints that receive another team's GET /cart.
func isHiddenFrom(route *snapshot.Object, ref snapshot.Ref, s *snapshot.Snapshot, grants *tenancy.Grants) bool {
	if o := object.Get(s, ref); o != nil && grants.Impersonates(o.Root().Namespace, ref.Namespace) {
		return true
	}
	tenant := grants.Owner(ref.Namespace).Tenant
	if tenant == nil {
		return false
	}
	return tenant != grants.Owner(route.Namespace).Tenant || tenancy.GatewayWide(ref.GroupKind())
}
