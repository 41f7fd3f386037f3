package gateway

import (
	"cmp"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/matchtext"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/trace"
	"github.com/chancery-gateway/chancery/snapshot"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// RouteInfo describes one route of one virtual host. The fields from Key on have Emissary's names.
type RouteInfo struct {
	Hosts   []string `json:"hosts"`
	Match   string   `json:"match"`
	Action  string   `json:"action"`
	Origins []string `json:"origins"`

	Key        string          `json:"key"`
	Source     string          `json:"_source"`
	Host       string          `json:"host"`
	Prefix     string          `json:"prefix"`
	Rewrite    string          `json:"rewrite"`
	Method     string          `json:"method"`
	Headers    []ir.ValueMatch `json:"headers"`
	Precedence int64           `json:"precedence"`
	Clusters   []RouteCluster  `json:"clusters"`
}

// RouteCluster is a backend of a route. Name is its key in Overview.Clusters, and Weight is a percentage.
type RouteCluster struct {
	Name    string  `json:"name"`
	Service string  `json:"service"`
	Weight  float64 `json:"weight"`
	// Type is "shadow" for a mirror.
	Type string `json:"type_label,omitempty"`
}

// ClusterInfo describes one cluster with Emissary's field names.
type ClusterInfo struct {
	// Name is Emissary's name for the cluster of a Mapping if that is unique, and otherwise equals EnvoyName.
	Name           string          `json:"name"`
	EnvoyName      string          `json:"envoy_name"`
	StatsName      string          `json:"stats_name"`
	Service        string          `json:"service"`
	Type           ir.Discovery    `json:"type"`
	LoadBalancer   string          `json:"lb_type"`
	ConnectTimeout int64           `json:"connect_timeout_ms"`
	Targets        []ClusterTarget `json:"targets"`
	ReferencedBy   []string        `json:"_referenced_by"`
}

// ClusterTarget is a DNS name or an address of a cluster.
type ClusterTarget struct {
	IP   string `json:"ip"`
	Port uint32 `json:"port"`
}

// describeProgram fills in route_info and cluster_info. Endpoints come from served, which includes fast path updates.
func (v *Overview) describeProgram(r *translators.Result, served ir.ResourceSet) {
	endpoints := endpointTargets(served[ir.TypeEndpoint])
	byEnvoyName, byOrigin := map[string]*ClusterInfo{}, map[ir.Origin]*ClusterInfo{}
	for _, c := range r.Program.Clusters {
		info := &ClusterInfo{
			Name: emissaryClusterName(c, r.Admitted), EnvoyName: c.Name, StatsName: c.ObservedName(), Type: c.Discovery,
			LoadBalancer: c.LoadBalancer, ConnectTimeout: c.ConnectTimeoutMillis,
			Service: c.EndpointSet, Targets: append([]ClusterTarget{}, endpoints[c.EndpointSet]...),
		}
		if c.Host != "" {
			info.Service = net.JoinHostPort(c.Host, fmt.Sprint(c.Port))
		}
		if c.Host != "" && c.EndpointSet == "" {
			info.Targets = []ClusterTarget{{c.Host, c.Port}}
		}
		for _, t := range c.More {
			info.Targets = append(info.Targets, ClusterTarget{t.Host, t.Port})
		}
		for _, o := range c.Origins {
			info.ReferencedBy, byOrigin[o] = append(info.ReferencedBy, emissaryKey(o)), info
		}
		if v.Clusters[info.Name] != nil {
			info.Name = c.Name
		}
		v.Clusters[info.Name], byEnvoyName[c.Name] = info, info
	}
	for _, config := range r.Program.RouteConfigs {
		for _, host := range config.VirtualHosts {
			for _, route := range host.Routes {
				info := describeRoute(host, route, r.Admitted)
				info.Clusters = routeClusters(route, byEnvoyName)
				v.Routes = append(v.Routes, info)
			}
			v.Routes = append(v.Routes, idleCanaries(host, byOrigin, r.Admitted)...)
		}
	}
}

// idleCanaries describes the Mappings of a virtual host's canary groups that have no route, because their share is 0.
func idleCanaries(host *ir.VirtualHost, clusters map[ir.Origin]*ClusterInfo, s *snapshot.Snapshot) (idle []RouteInfo) {
	listed := map[ir.Origin]bool{}
	for _, route := range host.Routes {
		for _, o := range route.Origins {
			listed[o] = true
		}
	}
	for _, route := range host.Routes {
		for _, member := range route.Split {
			origins, cluster := []ir.Origin{member}, clusters[member]
			spec, _ := firstMapping(origins, s)
			if listed[member] || spec == nil || cluster == nil {
				continue
			}
			listed[member] = true
			branch := &ir.Route{Origins: origins, Match: route.Match,
				Forward: &ir.Forward{Clusters: []ir.WeightedCluster{{Cluster: cluster.EnvoyName}}, PrefixRewrite: cmp.Or(spec.Rewrite, new("/"))}}
			branch.Match.Fraction = &ir.Fraction{Denominator: 100}
			info := describeRoute(host, branch, s)
			info.Clusters = []RouteCluster{{Name: cluster.Name, Service: cluster.Service}}
			idle = append(idle, info)
		}
	}
	return idle
}

func endpointTargets(resources []*ir.Resource) map[string][]ClusterTarget {
	targets := map[string][]ClusterTarget{}
	for _, r := range resources {
		var assignment endpointv3.ClusterLoadAssignment
		if proto.Unmarshal(r.Value, &assignment) != nil {
			continue
		}
		for _, locality := range assignment.Endpoints {
			for _, e := range locality.LbEndpoints {
				if e.HealthStatus == corev3.HealthStatus_DRAINING {
					continue
				}
				at := e.GetEndpoint().GetAddress().GetSocketAddress()
				targets[r.Name] = append(targets[r.Name], ClusterTarget{at.GetAddress(), at.GetPortValue()})
			}
		}
	}
	return targets
}

func describeRoute(host *ir.VirtualHost, route *ir.Route, s *snapshot.Snapshot) RouteInfo {
	match := matchtext.HideValues(route.Match)
	info := RouteInfo{
		Hosts: host.Domains, Match: trace.Match(&match), Action: trace.Action(route), Origins: []string{},
		Host: cmp.Or(host.Domains...), Prefix: route.Match.Path, Method: "*", Headers: []ir.ValueMatch{},
	}
	for _, o := range route.Origins {
		info.Origins, info.Source = append(info.Origins, o.String()), cmp.Or(info.Source, emissaryKey(o))
	}
	for _, h := range match.Headers {
		switch {
		case h.Name == ir.HostHeader && h.Kind == ir.ValueExact && !h.Invert:
			info.Host = h.Value
		case h.Name == ":method" && !h.Invert:
			info.Method = h.Value
		default:
			info.Headers = append(info.Headers, h)
		}
	}
	if f := route.Forward; f != nil && f.PrefixRewrite != nil {
		info.Rewrite = *f.PrefixRewrite
	}
	if spec, _ := firstMapping(route.Origins, s); spec != nil && spec.Precedence != nil {
		info.Precedence = *spec.Precedence
	}
	info.Key = "http://" + info.Host + "/" + strings.TrimPrefix(info.Prefix, "/")
	return info
}

func routeClusters(route *ir.Route, byEnvoyName map[string]*ClusterInfo) []RouteCluster {
	clusters := []RouteCluster{}
	f := route.Forward
	if f == nil {
		return clusters
	}
	add := func(name, label string, share float64, of *ir.Fraction) {
		if of != nil && of.Denominator > 0 {
			share = share * float64(of.Numerator) / float64(of.Denominator)
		}
		if c := byEnvoyName[name]; c != nil {
			clusters = append(clusters, RouteCluster{Name: c.Name, Service: c.Service, Weight: share, Type: label})
		}
	}
	total := 0.0
	for _, c := range f.Clusters {
		total += float64(c.Weight)
	}
	for _, c := range f.Clusters {
		share := 100.0
		if total > 0 {
			share = share * float64(c.Weight) / total
		}
		add(c.Cluster, "", share, route.Match.Fraction)
	}
	for _, m := range f.Mirrors {
		add(m.Cluster, "shadow", 100, m.Fraction)
	}
	return clusters
}

func firstMapping(origins []ir.Origin, s *snapshot.Snapshot) (spec *api.MappingSpec, namespace string) {
	for _, ref := range origins {
		if o := s.Get(ref.GroupKind(), ref.Namespace, ref.Name); o != nil {
			if spec, ok := o.Spec.(*api.MappingSpec); ok {
				return spec, o.Namespace
			}
		}
	}
	return nil, ""
}

var notWordCharacter = regexp.MustCompile(`\W`)

// emissaryClusterName returns cluster_[TAG_]SERVICE_[otls_[CONTEXT_]]NAMESPACE for the cluster of a Mapping.
func emissaryClusterName(c *ir.Cluster, s *snapshot.Snapshot) string {
	spec, namespace := firstMapping(c.Origins, s)
	if spec == nil {
		return c.Name
	}
	service, _, _ := strings.Cut(spec.Service, "?")
	if name, _, _ := strings.Cut(c.Host, "."); !strings.Contains(service, ".") {
		service = strings.Replace(service, name, c.Host, 1) // qualified with the namespace
	}
	parts := []string{"cluster", spec.ClusterTag, service}
	if c.TLS != nil {
		parts = append(parts, "otls", spec.TLS)
	}
	parts = slices.DeleteFunc(append(parts, namespace), func(p string) bool { return p == "" })
	return notWordCharacter.ReplaceAllString(strings.Join(parts, "_"), "_")
}
