package teamview

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/plan"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/tenantreport"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const (
	maxInherited = 50
	// routesPerDescriber bounds the memory of a Describer, which keeps every source object that it has decoded.
	routesPerDescriber = 1000
)

// quantities are the durations, sizes and counts other than a plan.Limit. A value's text does not decide that, because a header
// value or a client ID can be a number too.
var quantities = strings.Fields(`retry.attempts retry.backoff retry.maxBodyBytes localRateLimit.unit circuitBreaker.maxRetries
	outlierDetection.consecutive5xx outlierDetection.interval outlierDetection.baseEjectionTime outlierDetection.maxEjectionPercent
	healthCheck.interval healthCheck.healthyThreshold healthCheck.unhealthyThreshold cors.maxAge sessionPersistence.ttl
	backend.idleTimeout backend.maxConnectionLifetime backend.slowStart
	backend.tcpKeepalive.idleTime backend.tcpKeepalive.interval backend.tcpKeepalive.probes`)

// listedByMember are the fields whose members are independent settings.
var listedByMember = []string{"backend", "requestHeaders", "responseHeaders"}

var guards = v1alpha1.FieldNames(v1alpha1.ClassGuard)

// inheritance has the inherited settings of a tenant, and the nodes of the program that they were computed from. An unchanged
// node keeps its pointer.
type inheritance struct {
	nodes    nodeSet
	settings []tenantreport.Setting
}

// nodeSet has the keys *ir.Route, stream and *ir.Cluster.
type nodeSet map[any]bool

// stream is the route of a TCP or UDP chain.
type stream struct {
	listener *ir.Listener
	chain    *ir.FilterChain
}

// update computes the settings of the tenants whose routes or backends have changed.
func (b *Builder) update(r *translators.Result) {
	before := b.byTenant
	b.byTenant = map[string]*inheritance{}
	describer := plan.New(r)
	for tenant, nodes := range nodesByTenant(r.Program, r.Intermediate.Grants) {
		if old := before[tenant]; old != nil && maps.Equal(old.nodes, nodes) {
			b.byTenant[tenant] = old
			continue
		}
		distinct := map[tenantreport.Setting]bool{}
		for node := range nodes {
			var settings []plan.Setting
			switch n := node.(type) {
			case *ir.Route:
				settings = slices.DeleteFunc(describer.Route(n), func(s plan.Setting) bool { return isClosingResponse(n, s) })
			case stream:
				settings = describer.Stream(n.listener, n.chain)
			default:
				continue
			}
			for _, s := range settings {
				if from := s.Source().Object; isPlatformSource(from, r.Intermediate.Grants) {
					distinct[published(s, from.String())] = true
				}
			}
			b.Described++
			if b.Described%routesPerDescriber == 0 {
				describer = plan.New(r)
			}
		}
		sorted := slices.SortedFunc(maps.Keys(distinct), guardsFirst)
		b.byTenant[tenant] = &inheritance{nodes, sorted[:min(len(sorted), maxInherited)]}
	}
}

func nodesByTenant(p *ir.Program, grants *tenancy.Grants) map[string]nodeSet {
	all := map[string]nodeSet{}
	add := func(node any, origins []ir.Origin, backends []ir.WeightedCluster) {
		if len(origins) == 0 {
			return
		}
		tenant := grants.Owner(origins[0].Namespace).Tenant
		if tenant == nil || all[tenant.Name][node] {
			return
		}
		if all[tenant.Name] == nil {
			all[tenant.Name] = nodeSet{}
		}
		all[tenant.Name][node] = true
		for _, backend := range backends {
			all[tenant.Name][ir.Find(p.Clusters, backend.Cluster)] = true
		}
	}
	for _, config := range p.RouteConfigs {
		for _, host := range config.VirtualHosts {
			for _, route := range host.Routes {
				switch {
				case route.Own: // A redirect to HTTPS follows from the client settings.
				case route.Forward != nil:
					add(route, route.Origins, route.Forward.Clusters)
				default:
					add(route, route.Origins, nil)
				}
			}
		}
	}
	for _, l := range p.Listeners {
		for _, chain := range l.Chains {
			if chain.TCP != nil {
				add(stream{l, chain}, chain.RouteOrigins(l), chain.TCP.Clusters)
			}
		}
	}
	return all
}

// isClosingResponse reports whether s describes the error with which the gateway closes r. Its source has written no such field.
func isClosingResponse(r *ir.Route, s plan.Setting) bool {
	return r.Rejects() && !r.HasPolicyResponse() && strings.HasPrefix(s.Field, "response.")
}

// isPlatformSource is false for a default, and for a Secret, whose name is not for teams. The setting that refers to a Secret has
// its own source.
func isPlatformSource(source snapshot.Ref, grants *tenancy.Grants) bool {
	if source == (snapshot.Ref{}) || source.GroupKind() == snapshot.KindSecret {
		return false
	}
	return grants.Owner(source.Namespace).Platform
}

// published returns the part of a setting that a team may read.
func published(s plan.Setting, from string) tenantreport.Setting {
	// Without the name of the backend, a new canary does not change the report.
	field := s.FieldWithoutBackend()
	if s.Effect == plan.Limit || slices.Contains(quantities, field) {
		return tenantreport.Setting{Field: field, Value: s.Value, From: from}
	}
	// The other members of a field count as one, because a login alone has a dozen of them, and some exist only in the IR.
	if name, _, _ := strings.Cut(field, "."); !slices.Contains(listedByMember, name) {
		field = name
	}
	return tenantreport.Setting{Field: field, From: from}
}

// guardsFirst keeps the guards in a list that is cut off, and then the values.
func guardsFirst(a, b tenantreport.Setting) int {
	rank := func(s tenantreport.Setting) int {
		switch name, _, _ := strings.Cut(s.Field, "."); {
		case slices.Contains(guards, name):
			return 0
		case s.Value != "":
			return 1
		}
		return 2
	}
	return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a.Field, b.Field), cmp.Compare(a.From, b.From), cmp.Compare(a.Value, b.Value))
}
