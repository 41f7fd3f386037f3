package serving

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strings"

	networking "k8s.io/api/networking/v1"
	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/hostnames"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/proof"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// listeners holds what happens to traffic before a route is chosen.
type listeners struct {
	// entrances are those of the route configurations that have a filter chain.
	entrances map[string]entrance
	// streams is the usage of the objects that forward whole connections.
	streams map[snapshot.Ref]usage
	// A closed host or filter chain no longer has its routes. These find it from the route object's hostname, parent or port.
	closedHosts   map[string]cause
	closedDomains *hostname.Index[string]
	closedParents map[snapshot.Ref]cause
	closedPorts   map[int64]cause
}

// entrance describes the filter chains that lead to a route configuration. The zero value lets requests through.
type entrance struct {
	// blocked is set if no connection reaches the route configuration.
	blocked cause
	// guarded is set if a filter of the chain rejects all the requests to which it applies.
	guarded *ir.FilterChain
}

func (t *Tracker) indexListeners() listeners {
	x := listeners{entrances: map[string]entrance{}, streams: map[snapshot.Ref]usage{},
		closedHosts: map[string]cause{}, closedParents: map[snapshot.Ref]cause{}, closedPorts: map[int64]cause{}}
	closedConfigs := t.closedResources(ir.TypeRouteConfig)
	for _, l := range t.program.Listeners {
		unbound := t.listenerFailure(l)
		for _, c := range l.Chains {
			if c.TCP != nil {
				x.addStream(t.program, l, c, unbound)
				continue
			}
			e := entrance{blocked: unbound}
			if closedConfigs[c.HTTP.RouteConfig] {
				e.blocked = cause{reason: Closed, status: http.StatusServiceUnavailable, note: noteWasm}
			}
			if slices.ContainsFunc(c.HTTP.Filters, func(f *ir.Filter) bool { return rejectionStatus(f) != 0 }) {
				e.guarded = c
			}
			if _, known := x.entrances[c.HTTP.RouteConfig]; !known {
				x.entrances[c.HTTP.RouteConfig] = e
			}
		}
	}
	for _, c := range t.program.RouteConfigs {
		for _, v := range c.VirtualHosts {
			if n := len(v.Routes); n > 0 && closesHost(v.Routes[n-1]) {
				x.addClosedHost(v, t.get)
			}
		}
	}
	x.closedDomains = hostname.NewIndex(slices.Sorted(maps.Keys(x.closedHosts)), func(domain string) string { return domain })
	return x
}

// listenerFailure returns the cause if Envoy lacks the listener or cannot bind its port. After any other NACK, the previous listener
// keeps serving.
func (t *Tracker) listenerFailure(l *ir.Listener) cause {
	if t.isOmitted(l) {
		return cause{reason: Closed, by: cmp.Or(l.Origins...)}
	}
	for _, origin := range l.Origins {
		for _, d := range t.explanations(origin) {
			if d.Code == proof.NotAccepted && strings.Contains(d.Message, "cannot bind") && strings.Contains(d.Message, l.Name) {
				return cause{reason: RefusedByEnvoy, by: origin}
			}
		}
	}
	return cause{}
}

func (x *listeners) addStream(p *ir.Program, l *ir.Listener, chain *ir.FilterChain, blocked cause) {
	if slices.ContainsFunc(chain.TCP.Clusters, func(c ir.WeightedCluster) bool { return c.Cluster == ir.ClosedCluster }) {
		blocked = cause{reason: Closed}
		x.closedPorts[int64(l.Port)], x.closedParents[cmp.Or(chain.Origins...)] = blocked, blocked
	}
	for _, ref := range chain.RouteOrigins(l) {
		u := x.streams[ref]
		if blocked.reason != "" {
			u.failures = append(u.failures, failure{cause: blocked})
		} else { // the chain may also have the backends of other objects
			u.served = true
			for _, target := range chain.TCP.Clusters {
				if c := ir.Find(p.Clusters, target.Cluster); c != nil && slices.Contains(c.Origins, ref) {
					u.clusters = append(u.clusters, c.Name)
				}
			}
		}
		x.streams[ref] = u
	}
}

// closesHost reports whether the route stands for all routes of a closed host.
func closesHost(r *ir.Route) bool {
	return r.Role == ir.RoleRejection && (r.Direct.Reason == ir.ReasonInvalidHost || r.Direct.Reason == ir.ReasonModuleFailed)
}

func (x *listeners) addClosedHost(v *ir.VirtualHost, get func(snapshot.Ref) *snapshot.Object) {
	closed := cause{reason: Closed, status: http.StatusServiceUnavailable}
	if parent := cmp.Or(v.Origins...); parent.Group == gw.GroupName {
		closed.by = parent
		x.closedParents[parent] = closed
		return
	}
	owners := map[string]snapshot.Ref{} // closed Hosts share a virtual host
	for _, origin := range v.Origins {
		for _, name := range hostnames.Of(get(origin)) {
			owners[name] = origin
		}
	}
	for _, domain := range v.Domains {
		closed.domain = hostname.WithoutPort(domain)
		closed.by = owners[closed.domain]
		x.closedHosts[closed.domain] = closed
	}
}

// closedFor returns the closed hosts and filter chains that would have routes of the object. For an object that has routes elsewhere,
// only the hosts that it names exactly count.
func (x *listeners) closedFor(o *snapshot.Object, u usage) (found []failure) {
	routed := !u.absent()
	add := func(c cause) {
		if c.reason != "" {
			found = append(found, failure{cause: c})
		}
	}
	switch spec, isTCP := o.Spec.(*v3alpha1.TCPMappingSpec); {
	case isTCP && !routed:
		add(x.closedPorts[spec.Port])
	case o.Group == gw.GroupName && !routed:
		for _, ref := range gatewayapi.ParentRefs(o.Spec) {
			add(x.closedParents[gatewayapi.Parent(o, &ref).Ref()])
		}
	case o.Group != gw.GroupName && len(x.closedHosts) > 0:
		if !routed {
			u.hostnames = hostnames.Of(o)
		}
		for _, name := range u.hostnames {
			if c, exact := x.closedHosts[name]; exact && !strings.Contains(name, "*") {
				add(c)
			} else if !routed {
				for _, domain := range x.closedDomains.Covering(name) {
					add(x.closedHosts[domain])
				}
			}
		}
	}
	return found
}

// rejectionStatus returns the status with which a filter that cannot work rejects requests, or 0.
func rejectionStatus(f *ir.Filter) uint32 {
	switch c := f.Config.(type) {
	case *ir.AddressRules:
		if c.Closed != "" {
			return http.StatusForbidden
		}
	case *ir.ExtAuthz:
		if c.Closed != "" {
			return http.StatusInternalServerError
		}
	case *ir.RateLimit:
		if c.Cluster == "" && c.FailureModeDeny {
			return http.StatusInternalServerError
		}
	}
	return 0
}

// brokenGuard returns the cause if a filter of the chain rejects all requests of the route. The chain may be nil.
func brokenGuard(chain *ir.FilterChain, r *ir.Route) cause {
	if chain == nil {
		return cause{}
	}
	g := ir.GuardsOf(chain, r)
	for _, f := range chain.HTTP.Filters {
		applies := any(f.Config) == any(g.Addresses) || any(f.Config) == any(g.Auth) || any(f.Config) == any(g.RateLimit)
		if status := rejectionStatus(f); applies && status != 0 {
			return cause{reason: Closed, by: cmp.Or(f.Origins...), status: status, note: "a gateway-wide guard is invalid"}
		}
	}
	return cause{}
}

// declaresRoutes is false for an Ingress that only supplies certificates, and for a canary, whose routes belong to its main Ingress.
func declaresRoutes(o *snapshot.Object) bool {
	if o.GroupKind() != ingress.Kind {
		return true
	}
	spec := ingress.Spec(o)
	hasPaths := func(r networking.IngressRule) bool { return r.HTTP != nil && len(r.HTTP.Paths) > 0 }
	return (spec.DefaultBackend != nil || slices.ContainsFunc(spec.Rules, hasPaths)) && !ingress.IsCanary(o)
}
