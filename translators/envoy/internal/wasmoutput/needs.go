package wasmoutput

import (
	"cmp"
	"fmt"
	"iter"
	"net/netip"
	"slices"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	tracev3 "github.com/envoyproxy/go-control-plane/envoy/config/trace/v3"
	aggregatev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/clusters/aggregate/v3"
	matchingv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/common/matching/v3"
	compositev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/composite/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	tcpproxyv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/tcp_proxy/v3"
	udpv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/udp/udp_proxy/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Needs describes a resource's dependencies on the other resources of its set. Resources are immutable, so it can be cached.
type Needs struct {
	kind, name string
	references []reference
	// members are the clusters of an aggregate.
	members []string
	// settings are the per-filter settings of routes, and filters the HTTP filters of a listener.
	settings, filters []setting
	// address is the socket of a listener, such as "TCP 192.0.2.1 80".
	address  string
	patterns []string
}

// setting is a filter's name and the message type of its configuration. message is "" if the setting has no configuration.
type setting struct{ filter, message string }

// reference names another resource.
type reference struct{ url, kind, name string }

// NeedsOf decodes a resource and returns its dependencies.
func NeedsOf(r *ir.Resource) *Needs {
	n := &Needs{kind: r.Type, name: r.Name}
	var m proto.Message
	switch empty := Rewritable[r.Type]; {
	case empty != nil:
		m = empty()
	case r.Type == ir.TypeExtension:
		m = &corev3.TypedExtensionConfig{}
	default:
		return n
	}
	if proto.Unmarshal(r.Value, m) != nil {
		return n // cannot happen for the output of Parse
	}
	if r.Type == ir.TypeCluster && r.EndpointSet != "" {
		n.refer(ir.TypeEndpoint, "endpoint set", r.EndpointSet)
	}
	w := wire.Walker{Do: func(m proto.Message, _ bool) { n.message(m) }}
	w.Walk(m.ProtoReflect(), false)
	slices.SortFunc(n.references, func(a, b reference) int {
		return cmp.Or(strings.Compare(a.url, b.url), strings.Compare(a.name, b.name))
	})
	n.references = slices.Compact(n.references)
	for _, list := range []*[]setting{&n.settings, &n.filters} {
		slices.SortFunc(*list, func(a, b setting) int {
			return cmp.Or(strings.Compare(a.filter, b.filter), strings.Compare(a.message, b.message))
		})
		*list = slices.Compact(*list)
	}
	slices.Sort(n.patterns)
	n.patterns = slices.Compact(n.patterns)
	return n
}

// References yields the type URL and name of each resource that the resource refers to.
func (n *Needs) References() iter.Seq2[string, string] {
	return func(yield func(url, name string) bool) {
		for _, r := range n.references {
			if !yield(r.url, r.name) {
				return
			}
		}
	}
}

func (n *Needs) refer(url, kind, name string) {
	if name != "" {
		n.references = append(n.references, reference{url, kind, name})
	}
}

func (n *Needs) cluster(names ...string) {
	for _, name := range names {
		if name != checks.UnavailableCluster {
			n.refer(ir.TypeCluster, "cluster", name)
		}
	}
}

func (n *Needs) set(settings map[string]*anypb.Any) {
	for name, a := range settings {
		if strings.HasPrefix(name, guards.FeaturePrefix) || strings.HasPrefix(name, guards.SlotPrefix) {
			continue // The filter is in the route's own chain, or is a slot, which every listener has.
		}
		kind := wire.ConfigType(a)
		if wrapped := (&routev3.FilterConfig{}); a.MessageIs(wrapped) && a.UnmarshalTo(wrapped) == nil {
			if wrapped.Disabled && isReplacedByRoutes(name) {
				continue
			}
			kind = wire.ConfigType(wrapped.GetConfig())
		}
		n.settings = append(n.settings, setting{name, kind})
	}
}

// isReplacedByRoutes reports whether the back end disables the filter for a route that has its own compression or error pages.
// It does so even if no chain has the filter.
func isReplacedByRoutes(filter string) bool {
	return filter == ir.FilterCompressor || filter == ir.FilterCustomResponse
}

func (n *Needs) message(m proto.Message) {
	switch m := m.(type) {
	case *routev3.RouteAction:
		n.cluster(m.GetCluster())
		for _, p := range m.RequestMirrorPolicies {
			n.cluster(p.Cluster)
		}
	case *routev3.WeightedCluster_ClusterWeight:
		n.cluster(m.Name)
		n.set(m.TypedPerFilterConfig)
	case *routev3.Route:
		n.set(m.TypedPerFilterConfig)
	case *routev3.VirtualHost:
		n.set(m.TypedPerFilterConfig)
	case *routev3.RouteConfiguration:
		n.set(m.TypedPerFilterConfig)
	case *tcpproxyv3.TcpProxy:
		n.cluster(m.GetCluster())
		for _, w := range m.GetWeightedClusters().GetClusters() {
			n.cluster(w.Name)
		}
	case *udpv3.Route:
		n.cluster(m.Cluster)
	case *corev3.GrpcService_EnvoyGrpc:
		if m.ClusterName != checks.VerifierCluster {
			n.cluster(m.ClusterName)
		}
	case *corev3.HttpUri:
		n.cluster(m.GetCluster())
	case *tracev3.ZipkinConfig:
		n.cluster(m.CollectorCluster)
	case *tracev3.DatadogConfig:
		n.cluster(m.CollectorCluster)
	case *aggregatev3.ClusterConfig:
		n.cluster(m.Clusters...)
		n.members = append(n.members, m.Clusters...)
	case *hcmv3.HttpConnectionManager:
		n.refer(ir.TypeRouteConfig, "route configuration", m.GetRds().GetRouteConfigName())
		for _, x := range m.HttpFilters {
			// A filter with a matcher also reads the settings of the filter that it wraps.
			if wrapper := new(matchingv3.ExtensionWithMatcher); x.GetTypedConfig().UnmarshalTo(wrapper) == nil {
				n.filters = append(n.filters, setting{x.Name, wire.ConfigType(wrapper.GetExtensionConfig().GetTypedConfig())})
			}
			if x.GetConfigDiscovery() == nil {
				n.filters = append(n.filters, setting{x.Name, wire.ConfigType(x.GetTypedConfig())})
				continue
			}
			n.refer(ir.TypeExtension, "extension configuration", x.Name)
			for _, url := range x.GetConfigDiscovery().TypeUrls {
				n.filters = append(n.filters, setting{x.Name, strings.TrimPrefix(url, wire.TypePrefix)})
			}
		}
	case *listenerv3.Filter:
		if m.GetConfigDiscovery() != nil {
			n.refer(ir.TypeExtension, "extension configuration", m.Name)
		}
	case *compositev3.DynamicConfig:
		n.refer(ir.TypeExtension, "extension configuration", m.Name)
	case *tlsv3.SdsSecretConfig:
		n.refer(ir.TypeSecret, "secret", m.Name)
	case *listenerv3.Listener:
		if s := m.GetAddress().GetSocketAddress(); s.GetPortValue() != 0 { // ephemeral ports do not conflict
			n.address = socketOf(s)
		}
	case *matcherv3.RegexMatcher:
		n.patterns = append(n.patterns, m.Regex)
	}
}

func socketOf(s *corev3.SocketAddress) string {
	text := s.Address
	if a, err := netip.ParseAddr(text); err == nil {
		text = a.String()
	}
	return fmt.Sprintf("%s %s %d", s.Protocol, text, s.GetPortValue())
}

// Missing describes the first referenced resource that the set lacks, such as `cluster "x"`. It returns "" if there is none.
func (n *Needs) Missing(set ir.ResourceSet) string {
	for _, r := range n.references {
		if ir.Find(set[r.url], r.name) == nil {
			return checks.UnitName(r.kind, r.name)
		}
	}
	return ""
}

// Surroundings is a resource set, indexed for Check.
type Surroundings struct {
	set     ir.ResourceSet
	needs   func(*ir.Resource) *Needs
	filters map[string][]string // message types by name
}

// Around indexes a set whose lists are sorted by name. needs is NeedsOf, optionally with a cache.
func Around(set ir.ResourceSet, needs func(*ir.Resource) *Needs) *Surroundings {
	return &Surroundings{set: set, needs: needs}
}

// Check checks a resource against the rest of its set, and returns why it cannot be served, or "". Envoy would silently accept such
// a resource, and then not behave as configured.
func (s *Surroundings) Check(r *ir.Resource, regexLimit uint32) string {
	n := s.needs(r)
	if missing := n.Missing(s.set); missing != "" {
		return "there is no " + missing
	}
	for _, p := range n.patterns {
		var f checks.Errors
		checks.ProgramSize("", p, regexLimit, &f)
		if len(f) > 0 {
			return fmt.Sprintf("regular expression %.40q: %s", p, f[0].Message)
		}
	}
	for _, x := range n.settings {
		types := s.filter(x.filter)
		if len(types) == 0 {
			return fmt.Sprintf("it has settings for the filter %q, which is not in any filter chain", x.filter)
		}
		if x.message != "" && !slices.ContainsFunc(types, func(t string) bool { return packageOf(t) == packageOf(x.message) }) {
			return fmt.Sprintf("it has settings of type %s for the filter %q, which is a %s", x.message, x.filter, types[0])
		}
	}
	if n.address != "" {
		for _, other := range s.set[ir.TypeListener] {
			if other.Name != r.Name && s.needs(other).address == n.address {
				return fmt.Sprintf("listener %q has the same address (%s)", other.Name, n.address)
			}
		}
	}
	if len(n.members) > 0 && s.reaches(r.Name, r.Name, map[string]bool{}) {
		return "the aggregate cluster refers to itself"
	}
	return ""
}

// filter returns the message types of the listeners' filters with that name.
func (s *Surroundings) filter(name string) []string {
	if s.filters == nil {
		s.filters = map[string][]string{}
		for _, l := range s.set[ir.TypeListener] {
			for _, x := range s.needs(l).filters {
				s.filters[x.filter] = append(s.filters[x.filter], x.message)
			}
		}
	}
	return s.filters[name]
}

func packageOf(message string) string { return message[:max(0, strings.LastIndexByte(message, '.'))] }

// reaches reports whether wanted is a direct or indirect member of the aggregate cluster from.
func (s *Surroundings) reaches(from, wanted string, seen map[string]bool) bool {
	r := ir.Find(s.set[ir.TypeCluster], from)
	if r == nil || seen[from] {
		return false
	}
	seen[from] = true
	for _, m := range s.needs(r).members {
		if m == wanted || s.reaches(m, wanted, seen) {
			return true
		}
	}
	return false
}
