package wasmoutput

import (
	"bytes"
	"slices"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func closedHost(name string, domains ...string) *routev3.VirtualHost {
	everything := &routev3.RouteMatch{PathSpecifier: &routev3.RouteMatch_Prefix{Prefix: "/"}}
	return &routev3.VirtualHost{Name: name, Domains: domains, Routes: []*routev3.Route{{Match: everything, Action: build.UnavailableAction}}}
}

// Closed returns the replacement for a resource that must not be served: a cluster without endpoints, or routes that respond with 503.
// It returns nil for other types, which are omitted.
func Closed(r *ir.Resource) *ir.Resource {
	var m proto.Message
	switch r.Type {
	case ir.TypeCluster:
		m = &clusterv3.Cluster{Name: r.Name, ClusterDiscoveryType: &clusterv3.Cluster_Type{Type: clusterv3.Cluster_STATIC}}
	case ir.TypeEndpoint:
		m = &endpointv3.ClusterLoadAssignment{ClusterName: r.Name}
	case ir.TypeRouteConfig:
		m = &routev3.RouteConfiguration{Name: r.Name, VirtualHosts: []*routev3.VirtualHost{closedHost("chancery/closed", "*")}}
	default:
		return nil
	}
	var f checks.Errors
	value := f.Marshal("", m)
	return &ir.Resource{Type: r.Type, Name: r.Name, Version: wire.Version(wire.Hash(value)), Value: value, Origins: r.Origins}
}

// CloseLike returns r with the routes and filter chains that model closes through ir.ClosedCluster. An extension wrote r, and model is
// the back end's output for the same input with those closures. model may be nil.
func CloseLike(r, model *ir.Resource) *ir.Resource {
	closes := func(value []byte) bool { return bytes.Contains(value, []byte(ir.ClosedCluster)) }
	if model == nil || !closes(model.Value) {
		return r
	}
	own, other := Rewritable[r.Type](), Rewritable[r.Type]()
	_, _ = proto.Unmarshal(r.Value, own), proto.Unmarshal(model.Value, other) // both were marshalled from this type
	switch own := own.(type) {
	case *routev3.RouteConfiguration:
		marked, all := map[string][]*routev3.Route{}, []*routev3.Route{}
		for _, host := range other.(*routev3.RouteConfiguration).VirtualHosts {
			marked[host.Name], all = host.Routes, append(all, host.Routes...)
		}
		for _, host := range own.VirtualHosts {
			routes, known := marked[host.Name]
			if !known { // It was split from another virtual host.
				routes = all
			}
			next := ""
			for _, route := range slices.Backward(routes) {
				if route.Name != ir.ClosedCluster {
					next = route.Name
				} else if at := slices.IndexFunc(host.Routes, func(x *routev3.Route) bool { return x.Name == next }); at >= 0 || known {
					host.Routes = slices.Insert(host.Routes, max(at, 0), route)
				}
			}
		}
	case *listenerv3.Listener:
		for _, chain := range other.(*listenerv3.Listener).FilterChains {
			if len(chain.Filters) == 1 && closes(chain.Filters[0].GetTypedConfig().GetValue()) {
				own.FilterChains = slices.DeleteFunc(own.FilterChains, func(x *listenerv3.FilterChain) bool { return x.Name == chain.Name })
				own.FilterChains = append(own.FilterChains, &listenerv3.FilterChain{Name: chain.Name, FilterChainMatch: chain.FilterChainMatch})
			}
		}
	}
	return wire.WithMessage(r, own)
}

// partCloser closes the rejected routes or filter chains of one resource that an extension wrote.
type partCloser struct {
	resource *ir.Resource
	check    func(*ir.Resource) string
	closed   map[string]string // reasons by name
}

// CloseParts returns r with its rejected parts closed, and the reasons by the parts' names. If the rejection cannot be confined
// to parts, it returns Closed(r) and no reasons. check returns the reason why a resource is rejected, or "".
func CloseParts(r *ir.Resource, check func(*ir.Resource) string) (*ir.Resource, map[string]string) {
	c := partCloser{r, check, map[string]string{}}
	var rest *ir.Resource
	switch r.Type {
	case ir.TypeRouteConfig:
		rest = c.routes()
	case ir.TypeListener:
		rest = c.chains()
	}
	if rest == nil || len(c.closed) == 0 || check(rest) != "" {
		return Closed(r), nil
	}
	return rest, c.closed
}

// rejects checks a message that contains only the named part.
func (c *partCloser) rejects(name string, m proto.Message) bool {
	reason := c.check(wire.WithMessage(c.resource, m))
	if reason != "" {
		c.closed[name] = reason
	}
	return reason != ""
}

// routes makes rejected routes respond with 503. If a match or the virtual host itself is rejected, the whole virtual host does.
func (c *partCloser) routes() *ir.Resource {
	config := &routev3.RouteConfiguration{}
	if proto.Unmarshal(c.resource.Value, config) != nil {
		return nil
	}
	hosts := config.VirtualHosts
	for h, host := range hosts {
		config.VirtualHosts = hosts[h : h+1]
		routes := host.Routes
		for i, route := range routes {
			host.Routes = routes[i : i+1]
			if c.rejects(route.Name, config) {
				routes[i] = &routev3.Route{Name: route.Name, Match: route.Match, Action: build.UnavailableAction}
			}
		}
		host.Routes = routes
		if c.rejects(host.Name, config) {
			hosts[h] = closedHost(host.Name, host.Domains...)
		}
	}
	config.VirtualHosts = hosts
	return wire.WithMessage(c.resource, config)
}

// chains removes the filters of rejected filter chains, so that Envoy closes their connections. It returns nil if no chain is left.
func (c *partCloser) chains() *ir.Resource {
	listener := &listenerv3.Listener{}
	if proto.Unmarshal(c.resource.Value, listener) != nil {
		return nil
	}
	chains, open := listener.FilterChains, 0
	for i, chain := range chains {
		listener.FilterChains = chains[i : i+1]
		if c.rejects(chain.Name, listener) {
			chains[i] = &listenerv3.FilterChain{Name: chain.Name, FilterChainMatch: chain.FilterChainMatch}
		} else {
			open++
		}
	}
	if open == 0 {
		return nil
	}
	listener.FilterChains = chains
	return wire.WithMessage(c.resource, listener)
}
