package routepolicy

import (
	"encoding/json"
	"fmt"
	"slices"
	"sync"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var codeProxyAddress = snapshot.Notice.Code("CH-ATTACH-102", "A route sees the proxy's address instead of the client's",
	"Another gateway's policy takes the client's address from a header or from the PROXY protocol. Chancery does not apply that policy, so the route's IP lists, "+
		"skipAuthenticationFrom and rate limits see the address of the proxy in front of the Gateway. A list that contains the proxy allows every client.",
	"Before you move traffic, give the Gateway Chancery's class and the equivalent client settings.")

// The fields with which the policies of Envoy Gateway and kgateway find the client's address.
var (
	addressHeaderFields = []string{"clientIPDetection", "xffNumTrustedHops", "xffTrustedCIDRs"}
	proxyProtocolFields = []string{"proxyProtocol", "enableProxyProtocol"}
)

// proxiedRoutes finds the routes that depend on the client's address, on listeners that trust no proxy.
type proxiedRoutes struct {
	view *snapshot.View
	// http and streams list those routes under each target that covers them.
	http, streams func() map[policyTarget][]snapshot.Ref
}

func (f *FrontEnd) newProxiedRoutes(p *ir.Program, v *snapshot.View) proxiedRoutes {
	return proxiedRoutes{
		view:    v,
		http:    sync.OnceValue(func() map[policyTarget][]snapshot.Ref { return f.routesByTarget(proxiedHTTPPlaces(p), v) }),
		streams: sync.OnceValue(func() map[policyTarget][]snapshot.Ref { return f.routesByTarget(proxiedStreamPlaces(p), v) }),
	}
}

// warnings returns a warning for each route that would get the client's address from an ignored policy with these targets.
func (x proxiedRoutes) warnings(policy *snapshot.Object, targets []policyTarget) (warnings []snapshot.Diagnostic) {
	// A BackendTrafficPolicy has a field proxyProtocol too, which concerns the backend.
	if len(targets) == 0 || policy.Kind == "BackendTrafficPolicy" {
		return nil
	}
	var doc struct{ Spec any }
	_ = json.Unmarshal(policy.Raw, &doc) // The targets were decoded from it.
	field := findKey(doc.Spec, slices.Concat(addressHeaderFields, proxyProtocolFields)...)
	if field == "" {
		return nil
	}
	var routes []snapshot.Ref
	for _, target := range targets {
		routes = append(routes, x.http()[target]...)
		if findKey(doc.Spec, proxyProtocolFields...) != "" {
			routes = append(routes, x.streams()[target]...)
		}
	}
	slices.SortFunc(routes, snapshot.Ref.Compare)
	for _, ref := range slices.Compact(routes) {
		message := fmt.Sprintf("Chancery does not apply %s of %s, so the guards of %s see the proxy's address instead of the client's", field, policy.Ref, ref)
		route := x.view.Get(ref.GroupKind(), ref.Namespace, ref.Name)
		warnings = append(warnings, route.About(snapshot.Warning, codeProxyAddress, "", message,
			"before you move traffic, give the Gateway Chancery's class and the equivalent client settings"))
	}
	return warnings
}

func proxiedHTTPPlaces(p *ir.Program) map[routePlace]bool {
	places, visited := map[routePlace]bool{}, map[string]bool{}
	for _, l := range p.Listeners {
		for _, c := range l.Chains {
			if c.HTTP == nil || visited[c.HTTP.RouteConfig] || l.TrustsProxy(c.HTTP) {
				continue
			}
			visited[c.HTTP.RouteConfig] = true
			if config := ir.Find(p.RouteConfigs, c.HTTP.RouteConfig); config != nil {
				addHTTPPlaces(places, config, func(r *ir.Route) bool { return readsClientAddress(ir.GuardsOf(c, r)) })
			}
		}
	}
	return places
}

func proxiedStreamPlaces(p *ir.Program) map[routePlace]bool {
	places := map[routePlace]bool{}
	for _, l := range p.Listeners {
		if l.UDP {
			continue // Datagrams have no PROXY header.
		}
		for _, c := range l.Chains {
			if c.TCP != nil && len(c.TCP.Features) > 0 && !l.ProxyProtocol {
				places[streamPlace(l, c)] = true
			}
		}
	}
	return places
}

// readsClientAddress reports whether the guards treat clients differently by their address.
func readsClientAddress(g ir.Guards) bool {
	countsByAddress := func(d ir.RateLimitDescriptor) bool {
		return slices.ContainsFunc(d.Actions, func(a ir.RateLimitAction) bool { return a.Kind == ir.RateLimitRemoteAddress })
	}
	return g.Addresses != nil || slices.ContainsFunc(g.Descriptors, countsByAddress) || slices.ContainsFunc(g.Features, featureReadsAddress)
}

func featureReadsAddress(f *ir.Feature) bool {
	limitsEachClient := f.LocalRateLimit != nil && f.LocalRateLimit.PerClientAddress
	return f.GuardsByAddress() || limitsEachClient || len(f.SkipFrom) > 0
}
