package emissary

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/destination"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/internal/clustername"
	"github.com/chancery-gateway/chancery/translators/internal/serviceport"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// upstream holds an object's settings for its cluster. Diagnostics use the field paths of a Mapping.
type upstream struct {
	service string
	// field names the spec field that holds service; "" means "service".
	field string
	// gatewayWide marks a gateway-wide service, such as an AuthService. The load balancer of the Module resource does not apply to
	// it.
	gatewayWide bool
	// trust, if set, verifies an https server.
	trust        *serverTrust
	resolver     string
	tls          string
	hostRewrite  string
	tag          string
	statsName    string
	dnsType      string
	respectTTL   bool
	grpc         bool
	ipv4, ipv6   *bool
	connect      *api.Milliseconds
	idle         *api.Milliseconds
	lifetime     *api.Milliseconds
	breakers     []api.CircuitBreaker
	keepalive    *api.KeepAlive
	balancer     *api.LoadBalancer
	healthChecks []api.HealthCheck
	outliers     string

	autoHostRewrite bool
	// ofGuard marks a server that a guard calls. A guard has no field for IP families, so it also uses IPv6 if there is no IPv4.
	ofGuard bool
	// followsTLSPolicy applies the BackendTLSPolicy of the Service, unless tls names a TLSContext.
	followsTLSPolicy bool
}

// at returns the path of the field that holds the service.
func (u *upstream) at() string {
	if u.field == "" {
		return "spec.service"
	}
	return "spec." + u.field
}

// cluster builds a cluster and adds it to the fragments, with the secrets and endpoint requests that it needs. It also
// returns the load balancer's hash policies and the parsed service. The cluster is nil if the object is invalid, or
// the BackendTLSPolicy of its Service is unusable.
func (l *translation) cluster(u upstream) (*ir.Cluster, []ir.HashPolicy, service) {
	at := u.at()
	svc, err := parseService(u.service)
	if err != nil {
		l.fail(codeClusterService, at, at+": "+err.Error()+" (in \""+u.service+"\")", "write [http://|https://]host[:port]")
	} else if svc.extra != "" {
		l.warn(codeClusterService, at, "\""+svc.extra+"\" is ignored: a service is a host and a port", "use rewrite for paths")
	}
	path, name := "spec.resolver", u.resolver
	if name == "" {
		path, name = "spec", l.set.resolver
	}
	kind, resolver := l.resolver(name)
	if kind == "" {
		l.fail(codeClusterResolver, path, "there is no resolver \""+name+"\"", "use the name of a resolver object, kubernetes-service or endpoint")
	}
	written := svc
	usesConsul := kind == api.KindConsulResolver.Kind
	if usesConsul && svc.port != 0 {
		l.warn(codeClusterService, at, "port "+strconv.Itoa(int(svc.port))+" is ignored: Consul provides the port of each instance", "remove the port")
		svc.port = 0
	}
	if !l.set.ownNamespaceServices && !usesConsul {
		svc = svc.qualify(l.o.Namespace, l.f.options.Namespace)
	}
	if !u.gatewayWide { // Emissary qualifies the service, and applies the default name, for routes only.
		written.host, u.statsName = svc.host, cmp.Or(u.statsName, l.set.statsName)
	}
	tls := l.upstreamTLS(u, svc.scheme)
	svc = svc.withPort(tls != nil)
	l.checkControlPort(at, svc)

	c := l.newCluster(tls, u.grpc)
	c.Host, c.Port, c.RespectDNSTTL = svc.host, svc.port, u.respectTTL
	c.ConnectTimeoutMillis = l.millis("spec.connect_timeout_ms", u.connect, c.ConnectTimeoutMillis)
	c.IdleTimeoutMillis = l.optionalMillis("spec.cluster_idle_timeout_ms", u.idle, c.IdleTimeoutMillis)
	c.MaxConnectionMillis = l.optionalMillis("spec.cluster_max_connection_lifetime_ms", u.lifetime, c.MaxConnectionMillis)
	if u.connect != nil && *u.connect == 0 {
		l.fail(codeClusterLimit, "spec.connect_timeout_ms", "the connect timeout must be greater than 0", "use a positive number of milliseconds")
	}
	if u.breakers != nil {
		c.CircuitBreakers = l.circuitBreakers("spec.circuit_breakers", u.breakers)
	}
	if u.keepalive != nil {
		c.Keepalive = l.keepalive("spec.keepalive", u.keepalive)
	}
	switch { // Continue after an invalid service or resolver, so that all errors are reported together.
	case err != nil || kind == "":
	case usesConsul:
		l.discoverByConsul(c, u, resolver, svc)
	default:
		l.discover(c, u, kind, svc)
	}
	if tls != nil {
		tls.SNI = l.serverName(c, u)
	}
	hasOwnTrust := tls != nil && u.trust != nil
	if hasOwnTrust {
		l.verify(c, u.trust)
	}
	usable := true
	hasOwnTLS := u.tls != "" || hasOwnTrust
	if u.followsTLSPolicy && !hasOwnTLS {
		usable = l.applyTLSPolicy(c, svc.port, at)
	}
	if !hasOwnTLS && c.TLS != nil && c.TLS.Validation == "" {
		l.report(snapshot.Info, codeClusterUnverified, at, "https:// without a TLSContext: the server's certificate is not verified", "name a TLSContext with ca_secret in tls")
	}
	hash := l.balance(c, u, kind, svc)
	l.healthChecks(c, u.healthChecks)
	if u.outliers != "" {
		l.outlierDetection(c, u.outliers)
	}
	if l.failed || !usable {
		return nil, nil, svc
	}
	c.StatName = statName(u.statsName, written)
	c.Name = clustername.Tagged(c, u.tag, l.scratch[:0])
	l.out.Clusters = append(l.out.Clusters, c)
	return c, hash, svc
}

// serverName returns the SNI of a cluster with TLS, or "".
func (l *translation) serverName(c *ir.Cluster, u upstream) string {
	if c.TLS.SNI != "" {
		return hostname.WithoutPort(c.TLS.SNI) // host_rewrite can have a port
	}
	fromDefaults := l.o.GroupKind() == snapshot.KindConfigMap
	if c.Service != "" {
		o := l.v.Service(c.Namespace, c.Service)
		usesURL := fromDefaults && serviceport.ExternalName(o) == ""
		if o != nil && !usesURL {
			return serviceport.ExternalServerName(o)
		}
	}
	sendsHostName := u.autoHostRewrite || fromDefaults
	if sendsHostName && c.Discovery != ir.DiscoveryStatic {
		return strings.TrimSuffix(c.Host, ".")
	}
	return ""
}

// discover decides how the endpoints are found.
func (l *translation) discover(c *ir.Cluster, u upstream, kind string, svc service) {
	c.Discovery = ir.DiscoveryStrictDNS
	switch u.dnsType {
	case "", "strict_dns":
	case "logical_dns":
		c.Discovery = ir.DiscoveryLogicalDNS
	default:
		l.report(snapshot.Error, codeClusterLimit, "spec.dns_type", "unknown DNS type \""+u.dnsType+"\"; strict_dns is used", "use strict_dns or logical_dns")
	}
	if svc.ip {
		c.Discovery, c.RespectDNSTTL = ir.DiscoveryStatic, false
		return
	}
	own := l.o.Namespace
	if l.set.ownNamespaceServices || own == "" {
		own = l.f.options.Namespace
	}
	// As in Emissary, the endpoint resolver ignores the domain. It always routes to this cluster.
	byEndpoints := kind == api.KindKubernetesEndpointResolver.Kind
	if to := destination.Parse(svc.host, l.f.options.ClusterDomain); to.Service != "" && to.Pod == "" && (byEndpoints || to.Form != destination.OtherDomain) {
		c.Namespace, c.Service = cmp.Or(to.Namespace, own), to.Service
	}
	if byEndpoints && c.Service != "" {
		l.out.EndpointSets = append(l.out.EndpointSets, useEndpoints(c, svc.port))
		l.followService(c, l.checkService(c.Namespace, c.Service, svc.port), svc.port)
		return
	}
	if l.derived != nil && l.derived.ServicePort && l.useTargetPort(c) {
		return
	}
	c.DNSFamily = l.dnsFamily(u)
	if u.dnsType == "" && !u.respectTTL && !u.gatewayWide {
		l.bypassDNS(c, u)
	}
	if l.derived != nil && l.derived.Checked && c.Service != "" {
		l.checkService(c.Namespace, c.Service, svc.port)
	}
}

// discoverByConsul makes the cluster use the endpoints that the Consul source found for the resolver.
func (l *translation) discoverByConsul(c *ir.Cluster, u upstream, resolver *snapshot.Object, svc service) {
	if u.dnsType != "" {
		l.warn(codeClusterLimit, "spec.dns_type", "has no effect: Consul provides the endpoints", "")
	}
	c.Discovery, c.Host, c.Port, c.RespectDNSTTL = ir.DiscoveryEDS, "", 0, false
	c.EndpointSet = ir.ConsulSet(resolver.Ref, svc.host)
	l.out.EndpointSets = append(l.out.EndpointSets, ir.EndpointRequest{
		Name: c.EndpointSet, Namespace: resolver.Namespace, Service: snapshot.ConsulSlices(resolver.Name, svc.host), Resolver: resolver.Ref,
	})
}

func (l *translation) dnsFamily(u upstream) string {
	v4, v6 := l.set.ipv4, l.set.ipv6
	if u.ipv4 != nil {
		v4 = *u.ipv4
	}
	if u.ipv6 != nil {
		v6 = *u.ipv6
	}
	switch {
	case v4 && v6:
		return "auto"
	case v6:
		return "v6"
	case u.ofGuard:
		return "v4_preferred"
	case !v4 && u.ipv4 != nil:
		l.warn(codeMappingNoEffect, "spec.enable_ipv4", withoutIPv6, "set enable_ipv6: true")
	}
	return "v4"
}

// millis returns a timeout, or the fallback if it is absent or invalid.
func (l *translation) millis(path string, m *api.Milliseconds, fallback int64) int64 {
	if m == nil {
		return fallback
	}
	if l.checkMillis(path, m) {
		return int64(*m)
	}
	return fallback
}

// optionalMillis reads a timeout that may be absent.
func (l *translation) optionalMillis(path string, m *api.Milliseconds, fallback *int64) *int64 {
	if m == nil || !l.checkMillis(path, m) {
		return fallback
	}
	n := int64(*m)
	return &n
}

// maxMillis is about 3,000 years, well within the range of a protobuf duration.
const maxMillis = 1e14

func (l *translation) checkMillis(path string, m *api.Milliseconds) bool {
	if *m < 0 || *m > maxMillis {
		l.fail(codeClusterLimit, path, fmt.Sprintf("%d is not a valid duration", *m), "use a number of milliseconds from 0 to 10^14")
		return false
	}
	return true
}

// statName returns alt_stat_name: the user's, or Emissary's default. That is the service without its scheme, with a port only
// if one was written, and with "_" for everything but letters and digits.
func statName(user string, svc service) string {
	if user != "" {
		return user
	}
	name := svc.host
	if svc.port != 0 || svc.ip {
		name = strings.TrimSuffix(svc.hostPort(), ":0")
	}
	return string(clustername.AppendMangled(make([]byte, 0, 64), name))
}

// checkNumber converts an optional number to uint32, and reports an error if it is out of range.
func (l *translation) checkNumber(path string, n *int64) *uint32 {
	return inRange[uint32](l, codeClusterLimit, path, n, math.MaxUint32, "is out of range", "use an integer from 0 to 4294967295")
}

// inRange converts an optional number from 0 to most. For another value, it reports the problem and returns nil.
func inRange[N uint32 | int | float64](l *translation, code *snapshot.Code, path string, n *int64, limit int64, problem, help string) *N {
	if n == nil {
		return nil
	}
	if *n < 0 || *n > limit {
		l.fail(code, path, fmt.Sprintf("%d %s", *n, problem), help)
		return nil
	}
	return new(N(*n))
}

func (l *translation) circuitBreakers(path string, list []api.CircuitBreaker) []ir.CircuitBreaker {
	out := make([]ir.CircuitBreaker, 0, len(list))
	for i, b := range list {
		at := path + "[" + strconv.Itoa(i) + "]"
		priority := cmp.Or(b.Priority, "default")
		if priority != "default" && priority != "high" {
			l.fail(codeClusterLimit, at+".priority", "unknown priority \""+priority+"\"", "use default or high")
			continue
		}
		if slices.ContainsFunc(out, func(other ir.CircuitBreaker) bool { return other.Priority == priority }) {
			l.fail(codeClusterLimit, at+".priority", "priority \""+priority+"\" appears twice", "use at most one entry for default and one for high")
			continue
		}
		out = append(out, ir.CircuitBreaker{
			Priority:           priority,
			MaxConnections:     l.checkNumber(at+".max_connections", b.MaxConnections),
			MaxPendingRequests: l.checkNumber(at+".max_pending_requests", b.MaxPendingRequests),
			MaxRequests:        l.checkNumber(at+".max_requests", b.MaxRequests),
			MaxRetries:         l.checkNumber(at+".max_retries", b.MaxRetries),
		})
	}
	slices.SortFunc(out, func(a, b ir.CircuitBreaker) int { return strings.Compare(a.Priority, b.Priority) })
	return out
}

func (l *translation) keepalive(path string, k *api.KeepAlive) *ir.Keepalive {
	return &ir.Keepalive{
		Probes:   l.checkNumber(path+".probes", k.Probes),
		Time:     l.checkNumber(path+".idle_time", k.IdleTime),
		Interval: l.checkNumber(path+".interval", k.Interval),
	}
}
