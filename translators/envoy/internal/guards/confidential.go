package guards

import (
	"bytes"
	"iter"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	chainv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/filter_chain/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Envoy cannot fetch API keys or password hashes over SDS; they must be inside the filter. To keep them from Wasm modules and
// reports, an emitted slot or route holds a placeholder that responds with 503. The real filter is in the secret of the same name
// until Credentials.Inline puts it in place.

// withhold moves the configuration of a confidential filter into a secret.
func (x *featureFilter) withhold() {
	if strings.HasPrefix(x.name, confidentialPrefix) {
		x.secret, x.config = GenericSecret(x.name, new(checks.Errors).Marshal("", x.config)), closedFilter()
	}
}

func appendSecrets(secrets []*ir.Resource, filters iter.Seq[*featureFilter]) []*ir.Resource {
	for x := range filters {
		if x.secret != nil {
			secrets = append(secrets, x.secret)
		}
	}
	return secrets
}

func (x *featureFilter) secretVersion() string {
	if x.secret == nil {
		return ""
	}
	return x.secret.Version
}

// Credentials prepares resource sets for delivery to Envoy. The zero value is ready for use. It is not safe for concurrent use.
type Credentials struct {
	filters, keys inliner
}

// Inline returns the set with the credentials of route features inside its slots and route configurations, which are then as confidential as
// its secrets. Without this step, routes with credentials deny every request.
func (c *Credentials) Inline(set ir.ResourceSet) ir.ResourceSet {
	set = c.filters.apply(set, confidentialPrefix, c.inlineResource)
	return c.keys.apply(set, keySecretPrefix, func(r *ir.Resource) *ir.Resource { return EditJWTFilters(r, c.inlineKeys) })
}

func (c *Credentials) inlineResource(r *ir.Resource) *ir.Resource {
	if r.Type == ir.TypeExtension {
		return editSlot(r, confidentialPrefix, c.inlineFilter)
	}
	r = editTableFilters(r, confidentialPrefix, c.inlineFilter)
	return wire.EditRoutes(r, confidentialPrefix, func(route *routev3.Route) { editOwnFilters(route, c.inlineFilter) })
}

// ownChains are the filters whose setting on a route is a list of further filters.
var ownChains = []string{beforeFilter, chainFilter}

// editOwnFilters edits the filters in a route's route slots and chains.
func editOwnFilters(route *routev3.Route, edit func(*corev3.TypedExtensionConfig)) {
	editRouteSlots(route, edit)
	for _, name := range ownChains {
		chain := unpackChain(route.TypedPerFilterConfig[name])
		for _, x := range chain {
			edit(x)
		}
		if len(chain) > 0 {
			route.TypedPerFilterConfig[name] = packChain(chain, new(checks.Errors))
		}
	}
}

func (c *Credentials) inlineFilter(x *corev3.TypedExtensionConfig) {
	value, config := c.filters.value(x.Name), &anypb.Any{}
	if value != nil && proto.Unmarshal(value, config) == nil {
		x.TypedConfig = config
	}
}

// WithoutCredentials returns a slot or route configuration with which routes with credentials respond with 503. It is for clients
// that may not receive secrets.
func WithoutCredentials(r *ir.Resource) *ir.Resource {
	r = withoutKeys(r)
	closeFilter := func(x *corev3.TypedExtensionConfig) { x.TypedConfig = closedFilter() }
	if r.Type == ir.TypeExtension {
		return editSlot(r, confidentialPrefix, closeFilter)
	}
	r = editTableFilters(r, confidentialPrefix, closeFilter)
	r = wire.EditRoutes(r, confidentialPrefix, func(route *routev3.Route) {
		if hasConfidentialFilter(route) {
			closeRoute(route)
		}
	})
	return wire.EditRoutes(r, LoginFilter, func(route *routev3.Route) {
		if hasOwnFilter(route, LoginFilter) {
			closeRoute(route)
		}
	})
}

// hasConfidentialFilter reports whether one of the filters that editOwnFilters visits has credentials.
func hasConfidentialFilter(route *routev3.Route) (found bool) {
	for _, name := range RouteSlots {
		if slot := unpackRouteSlot(route, name); slot != nil {
			build.EditFilters(slot.XdsMatcher, confidentialPrefix, func(*corev3.TypedExtensionConfig) { found = true })
		}
	}
	for _, name := range ownChains {
		for _, x := range unpackChain(route.TypedPerFilterConfig[name]) {
			found = found || strings.HasPrefix(x.Name, confidentialPrefix)
		}
	}
	return found
}

// unpackChain returns the filters of the setting for one of a route's own chains.
func unpackChain(setting *anypb.Any) []*corev3.TypedExtensionConfig {
	var wrapper routev3.FilterConfig
	var config chainv3.FilterChainConfigPerRoute
	if setting.UnmarshalTo(&wrapper) != nil || wrapper.Config.UnmarshalTo(&config) != nil {
		return nil
	}
	return config.GetFilterChain().GetFilters()
}

// editSlot edits the filters of a slot whose names have the prefix.
func editSlot(r *ir.Resource, prefix string, edit func(*corev3.TypedExtensionConfig)) *ir.Resource {
	if !bytes.Contains(r.Value, []byte(prefix)) {
		return r
	}
	s := decodeSlot(r)
	build.EditFilters(s.filter.XdsMatcher, prefix, edit)
	return s.encode()
}
