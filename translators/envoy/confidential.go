package envoy

import (
	"bytes"
	"maps"
	"slices"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	configv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/rbac/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// Envoy cannot fetch API keys or password hashes over SDS; they must be inside the route. To keep them from Wasm modules and
// reports, an emitted route holds a placeholder that denies every request. The real filter is in the secret of the same name
// until Credentials.Inline puts it into the route.

// withholdConfidential moves the feature's confidential filters into secrets.
func (b *featureBuilder) withholdConfidential() {
	for _, x := range b.filters {
		if strings.HasPrefix(x.name, confidentialPrefix) {
			b.addSecret(x.name, b.faults.marshal("", x.config))
			x.config = b.faults.pack("", &rbacv3.RBAC{Rules: &configv3.RBAC{}})
		}
	}
	if len(b.faults) > 0 {
		b.secrets = nil
	}
}

// Credentials prepares resource sets for delivery to Envoy. The zero value is ready for use. It is not safe for concurrent use.
type Credentials struct {
	filters []*ir.Resource
	inlined map[*ir.Resource]*ir.Resource
}

// Inline returns the set with the credentials of route features inside its route configurations, which are then as confidential as
// its secrets. Without this step, routes with credentials deny every request.
func (c *Credentials) Inline(set ir.ResourceSet) ir.ResourceSet {
	isFilter := func(r *ir.Resource) bool { return strings.HasPrefix(r.Name, confidentialPrefix) }
	var filters []*ir.Resource
	for _, r := range set[ir.TypeSecret] {
		if isFilter(r) {
			filters = append(filters, r)
		}
	}
	if !slices.EqualFunc(filters, c.filters, func(a, b *ir.Resource) bool { return a.Version == b.Version }) {
		c.filters, c.inlined = filters, nil
	}
	if len(filters) == 0 {
		return set
	}
	out, inlined := maps.Clone(set), map[*ir.Resource]*ir.Resource{}
	out[ir.TypeSecret] = slices.DeleteFunc(slices.Clone(set[ir.TypeSecret]), isFilter)
	out[ir.TypeRouteConfig] = nil
	for _, r := range set[ir.TypeRouteConfig] {
		if inlined[r] = c.inlined[r]; inlined[r] == nil {
			inlined[r] = editRoutes(r, confidentialPrefix, c.inlineRoute)
		}
		out[ir.TypeRouteConfig] = append(out[ir.TypeRouteConfig], inlined[r])
	}
	c.inlined = inlined
	return out
}

func (c *Credentials) inlineRoute(r *routev3.Route) {
	chain := unpackChain(r)
	for _, x := range chain {
		secret, config := &tlsv3.Secret{}, &anypb.Any{}
		if s := ir.Find(c.filters, x.Name); s != nil && proto.Unmarshal(s.Value, secret) == nil &&
			proto.Unmarshal(secret.GetGenericSecret().GetSecret().GetInlineBytes(), config) == nil {
			x.TypedConfig = config
		}
	}
	if len(chain) > 0 {
		r.TypedPerFilterConfig[chainFilter] = packChain(chain, new(faults))
	}
}

// WithoutCredentials returns a route configuration in which routes with credentials respond with 503. It is for clients that may
// not receive secrets.
func WithoutCredentials(config *ir.Resource) *ir.Resource {
	if config.Type != ir.TypeRouteConfig {
		return config
	}
	return editRoutes(config, confidentialPrefix, func(r *routev3.Route) {
		if hasFeatureFilter(r, confidentialPrefix) {
			r.TypedPerFilterConfig, r.Action = nil, unavailableAction
		}
	})
}

func hasFeatureFilter(r *routev3.Route, namePrefix string) bool {
	return slices.ContainsFunc(unpackChain(r), func(x *corev3.TypedExtensionConfig) bool { return strings.HasPrefix(x.Name, namePrefix) })
}

// editRoutes edits the routes whose encoding contains the marker. It does not decode other routes.
func editRoutes(config *ir.Resource, marker string, edit func(*routev3.Route)) *ir.Resource {
	text := []byte(marker)
	if !bytes.Contains(config.Value, text) {
		return config
	}
	out := *config
	out.Value = replaceFields(config.Value, fieldVirtualHosts, func(host []byte) []byte {
		return replaceFields(host, fieldRoutes, func(route []byte) []byte {
			if !bytes.Contains(route, text) {
				return route
			}
			m := &routev3.Route{}
			_ = proto.Unmarshal(route, m) // this package encoded it
			edit(m)
			return new(faults).marshal("", m)
		})
	})
	out.Version = version(contentHash(out.Value))
	return &out
}

// replaceFields returns a copy of an encoded message with each value of one repeated message field replaced.
func replaceFields(message []byte, field protowire.Number, replace func([]byte) []byte) []byte {
	out := make([]byte, 0, len(message))
	for {
		number, _, n := protowire.ConsumeField(message)
		switch {
		case n < 0:
			return out
		case number == field:
			out = appendFramed(out, field, replace(content(message[:n])))
		default:
			out = append(out, message[:n]...)
		}
		message = message[n:]
	}
}
