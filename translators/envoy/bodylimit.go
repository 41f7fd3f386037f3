package envoy

import (
	"slices"

	bodyv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/body_size_limit/v3"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func init() { registerFeature(translateBodyLimit) }

func translateBodyLimit(b *featureBuilder, c *ir.BodyLimit) {
	b.add(orderBodyLimit, &bodyv3.BodySizeLimit{MaxRequestBytes: wrapperspb.UInt64(uint64(max(c.MaxBytes, 0)))})
}

// exemptUpgrades puts a variant without body limits in front of the route, for upgrade requests only. The filter would count the data
// of a WebSocket as a body. Envoy removes the Upgrade header from requests that are not upgrades.
func exemptUpgrades(r *ir.Route) []*ir.Route {
	isLimit := func(x *ir.Feature) bool { return x.BodyLimit != nil }
	if len(r.Forward.Upgrades) == 0 || !slices.ContainsFunc(r.Features, isLimit) {
		return nil
	}
	upgrades := variant(r, ir.ValueMatch{Name: "upgrade", Kind: ir.ValuePresent})
	upgrades.Features = slices.DeleteFunc(slices.Clone(r.Features), isLimit)
	return []*ir.Route{upgrades, r}
}
