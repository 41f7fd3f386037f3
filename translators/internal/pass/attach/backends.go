package attach

import (
	"cmp"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/internal/serviceport"
	"github.com/chancery-gateway/chancery/translators/internal/traffic"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// backend is a copy of a cluster with the settings of policies. It belongs to one source object, so that other routes to the same
// Service share neither the settings nor the circuit breaker's counters.
type backend struct {
	cluster *ir.Cluster
	// byEndpoints replaces cluster while the Service exists. It is set if the settings concern single endpoints.
	byEndpoints *ir.Cluster
	request     *ir.EndpointRequest
	// followsService is set if the cluster has backend.tls without a serverName. byExternalName then replaces cluster while the
	// Service has the type ExternalName.
	followsService bool
	byExternalName *ir.Cluster

	source snapshot.Ref
	addressing
	// adapted and adaptedRequest are the last results of the addressing, so that unchanged ones keep their pointers.
	adapted        *ir.Cluster
	adaptedRequest *ir.EndpointRequest
	draining       drainingCopy
}

// separateBackends points the route at copies of its clusters that have the settings.
func (p *pass) separateBackends(a *attachedRoute, r *traffic.Route, s ir.TrafficSettings) {
	f := a.route.Forward
	f.Clusters = slices.Clone(f.Clusters)
	secrets := secretHeaders(a.route)
	if len(secrets) > 0 {
		p.separateMirrors(a, secrets)
	}
	for i, target := range f.Clusters {
		shared := ir.Find(p.linked.Clusters, target.Cluster)
		if shared == nil {
			continue // the back end reports it
		}
		c := new(*shared)
		c.TrafficDefaults = a.route.Defaults.Backends
		c.SecretHeaders = secrets
		r.Apply(s, c)
		applied := s
		applied.Standby = r.StandbyFor(s.Standby, c)
		how := addressing{standby: applied.Standby, byClusterIP: r.UsesClusterIP(applied, c)}
		how.drains = s.SessionPersistence != nil && s.SessionPersistence.SessionPersistence.Drain
		b := newBackend(c, r.Source, how, traffic.ConcernsEndpoints(applied), f.AutoHostRewrite)
		b.adjustRetries(&a.route.Defaults)
		b.followsService = shared.TLS == nil && s.TLS != nil && s.TLS.SNI == ""
		f.Clusters[i].Cluster = p.useBackend(a, b)
	}
}

// useBackend records that the route needs the backend, and returns its name. An equal backend keeps its pointer.
func (p *pass) useBackend(a *attachedRoute, b *backend) string {
	name := b.cluster.Name
	last := p.lastBackends[name]
	if last != nil && last.cluster.TrafficDefaults != b.cluster.TrafficDefaults { // The Ingress has changed its class.
		last = nil
	}
	if last != nil && !reflect.DeepEqual(last.cluster.Sources, b.cluster.Sources) { // An equal BackendTLSPolicy has replaced another.
		last = nil
	}
	b = cmp.Or(last, p.backends[name], b)
	p.backends[name] = b
	a.backends = append(a.backends, b)
	return name
}

// adjustRetries updates the default retries of an Ingress that a policy moves to the endpoints or to the cluster IP.
func (b *backend) adjustRetries(d *ir.TrafficDefaults) {
	switch {
	case b.source.Kind != "Ingress", !d.Retry:
	case b.byEndpoints != nil:
		d.ByClusterIP = false
	case b.byClusterIP && b.cluster.Discovery == ir.DiscoveryEDS:
		d.ByClusterIP = true
	}
}

// newBackend names the cluster. Backends with equal names are equal.
func newBackend(c *ir.Cluster, source *snapshot.Object, how addressing, needsEndpoints, needsHostname bool) *backend {
	// The runtime decides by the origins whether a cluster may reach the control plane, so they include an annotation's carrier.
	c.Origins = slices.Compact([]ir.Origin{source.Ref, source.Root().Ref})
	slices.SortFunc(c.Origins, ir.Origin.Compare)
	needsEndpoints = needsEndpoints && c.Discovery != ir.DiscoveryEDS && c.Service != ""
	var hostname string
	if needsEndpoints && needsHostname {
		hostname = c.Host
	}
	owner := xxhash.Sum64String(source.Ref.String() + " " + source.Root().Ref.String() + " " + strconv.FormatBool(needsEndpoints) + hostname + how.key())
	c.Name = emissary.ClusterName(c) + "-" + strconv.FormatUint(owner, 16)
	b := &backend{cluster: c, source: source.Ref, addressing: how}
	if needsEndpoints {
		b.byEndpoints = new(*c)
		b.request = new(emissary.UseEndpoints(b.byEndpoints))
	}
	if hostname != "" { // an automatic host rewrite takes the name of the endpoint
		b.byEndpoints.EndpointSet += "/named/" + hostname
		b.request.Name, b.request.Hostname = b.byEndpoints.EndpointSet, hostname
	}
	return b
}

// addBackends adds the clusters and endpoint requests of this pass to the result.
func (p *pass) addBackends() {
	var clusters []*ir.Cluster
	var requests []*ir.EndpointRequest
	for _, b := range p.backends {
		c, request := p.resolveBackend(b)
		if b.drains {
			c, request = p.withDraining(b, c, request)
		}
		clusters = append(clusters, c)
		if request != nil {
			requests = append(requests, request)
		}
	}
	r := &p.result
	r.Program.Clusters = union(r.Program.Clusters, clusters, func(a, b *ir.Cluster) int { return strings.Compare(a.Name, b.Name) })
	r.Requests = union(r.Requests, requests, func(a, b *ir.EndpointRequest) int { return strings.Compare(a.Name, b.Name) })
}

// resolveBackend returns the cluster for the present Services, and the request for its endpoint set if the linker may lack that.
func (p *pass) resolveBackend(b *backend) (*ir.Cluster, *ir.EndpointRequest) {
	switch {
	case b.standby != nil && p.checkStandby(b):
		return p.withStandby(b)
	case b.byClusterIP && p.checkClusterIP(b):
		return p.withClusterIP(b), nil
	case b.request != nil && p.hasEndpoints(b.request):
		return b.byEndpoints, b.request
	}
	return p.withExternalName(b), nil
}

// ServicesOf returns the Services that the last pass may have read for the backends of an object.
func (s *Stage) ServicesOf(source snapshot.Ref) (services []snapshot.Ref) {
	for _, b := range s.lastBackends {
		if b.source != source {
			continue
		}
		service := snapshot.Ref{Kind: snapshot.KindService.Kind, Namespace: b.cluster.Namespace, Name: b.cluster.Service}
		services = append(services, service)
		if b.standby != nil {
			service.Name = b.standby.Service
			services = append(services, service)
		}
	}
	return services
}

// withExternalName returns the backend's cluster, with the external name of its Service as the default server name. A route's
// cached result does not depend on the Service, so each pass reads it.
func (p *pass) withExternalName(b *backend) *ir.Cluster {
	if !b.followsService {
		return b.cluster
	}
	name := serviceport.ExternalName(p.snapshot.Get(snapshot.KindService, b.cluster.Namespace, b.cluster.Service))
	if name == "" {
		return b.cluster
	}
	tls := traffic.TLSFor(b.cluster.TLS, name)
	if b.byExternalName == nil || !reflect.DeepEqual(b.byExternalName.TLS, tls) {
		b.byExternalName = new(*b.cluster)
		b.byExternalName.TLS = tls
	}
	return b.byExternalName
}

// hasEndpoints tells a Service from an external name such as "example.com".
func (p *pass) hasEndpoints(r *ir.EndpointRequest) bool {
	o := p.snapshot.Get(snapshot.KindService, r.Namespace, r.Service)
	if o == nil {
		return false
	}
	s, ok := o.Spec.(*snapshot.Service)
	return ok && s.ExternalName == "" && serviceport.Find(o, int32(r.Port), serviceport.TCP) != nil
}

// union returns the sorted list with the further nodes that it lacks.
func union[T any](sorted, further []*T, compare func(a, b *T) int) []*T {
	if len(further) == 0 {
		return sorted
	}
	slices.SortFunc(further, compare)
	out := make([]*T, 0, len(sorted)+len(further))
	for _, node := range slices.CompactFunc(further, func(a, b *T) bool { return compare(a, b) == 0 }) {
		i, present := slices.BinarySearchFunc(sorted, node, compare)
		out = append(out, sorted[:i]...)
		sorted = sorted[i:]
		if !present {
			out = append(out, node)
		}
	}
	return append(out, sorted...)
}
