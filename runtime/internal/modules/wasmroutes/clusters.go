package wasmroutes

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"net"
	"reflect"
	"slices"
	"strconv"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/ir"
)

type cluster struct {
	ir.Cluster
	Backend *backend `json:"backend,omitempty"`
}

type backend struct {
	Service           string   `json:"service,omitempty"`
	Namespace         string   `json:"namespace,omitempty"`
	Host              string   `json:"host,omitempty"`
	Port              uint32   `json:"port,omitempty"`
	PortName          string   `json:"portName,omitempty"`
	Endpoints         bool     `json:"endpoints,omitempty"`
	CASecret          string   `json:"caSecret,omitempty"`
	CertificateSecret string   `json:"certificateSecret,omitempty"`
	Standby           *standby `json:"standby,omitempty"`
}

// resolvedCluster is a cluster of a module's output under its final name.
type resolvedCluster struct {
	name  string
	needs ir.Fragments
	// err closes the routes that use the cluster.
	err error
}

// withAddress returns c with the fields of from that determine the destination.
func withAddress(c ir.Cluster, from *ir.Cluster) ir.Cluster {
	c.Discovery, c.Host, c.Port, c.More, c.EndpointSet = from.Discovery, from.Host, from.Port, from.More, from.EndpointSet
	c.Service, c.Namespace, c.ClusterIP, c.DNSName = from.Service, from.Namespace, from.ClusterIP, from.DNSName
	return c
}

// readClusters returns the clusters of a module's output by the names that it uses.
func (t *translation) readClusters(in *input, clusters []cluster) (map[string]*resolvedCluster, error) {
	out := map[string]*resolvedCluster{}
	hasDefaults := func(f *ir.RouteFragment) bool { return f.Route.Defaults.Backends }
	for _, c := range clusters {
		r := &resolvedCluster{name: c.Name}
		out[c.Name] = r
		if slices.ContainsFunc(in.Clusters, func(given cluster) bool { return reflect.DeepEqual(given, c) }) {
			continue
		}
		like := slices.IndexFunc(in.Clusters, func(given cluster) bool { return reflect.DeepEqual(withAddress(c.Cluster, &given.Cluster), c.Cluster) })
		moved := c.Backend != nil && c.Backend.Service+c.Backend.Host != ""
		if like < 0 && !moved {
			return nil, fmt.Errorf("cluster %q: a new address must be given in backend", c.Name)
		}
		if c.TLS != nil && !(t.hasSecret(c.TLS.Certificate) && t.hasSecret(c.TLS.Validation)) {
			return nil, fmt.Errorf("cluster %q: tls names a Secret that the route object does not use", c.Name)
		}
		if len(c.SecretHeaders) > 0 {
			return nil, fmt.Errorf("cluster %q: only a RoutePolicy can set secretHeaders", c.Name)
		}
		hasStandby := c.Backend != nil && c.Backend.Standby != nil
		if hasStandby {
			c.Backend.Endpoints = true
		}
		if moved || c.Backend != nil && c.Backend.Endpoints && c.Discovery != ir.DiscoveryEDS {
			r.err = t.resolveBackend(&c, &r.needs)
		}
		if r.err == nil && c.Backend != nil && c.TLS != nil {
			r.err = t.resolveBackendTLS(&c, &r.needs)
		}
		if r.err == nil && hasStandby {
			t.addStandby(&c, &r.needs)
		}
		c.TrafficDefaults = slices.ContainsFunc(t.fragments.Routes, hasDefaults)
		c.Origins = []ir.Origin{t.source.Ref}
		if !moved && reflect.DeepEqual(c.TLS, in.Clusters[like].TLS) {
			c.Sources = t.sourcesOfCluster(in.Clusters[like].Name)
		}
		c.Name = emissary.ClusterName(&c.Cluster)
		r.name, r.needs.Clusters = c.Name, []*ir.Cluster{&c.Cluster}
		if moved || slices.Contains(t.fragments.ModuleClusters, in.Clusters[like].Name) {
			r.needs.ModuleClusters = []string{c.Name}
		}
	}
	return out, nil
}

func (t *translation) hasSecret(name string) bool {
	return name == "" || slices.ContainsFunc(t.fragments.Secrets, func(s *ir.Secret) bool { return s.Name == name })
}

// resolveBackend gives the cluster the address that a Mapping for its backend would have, and adds the request for its endpoints.
func (t *translation) resolveBackend(c *cluster, needs *ir.Fragments) error {
	b := c.Backend
	host, port, byDNS := cmp.Or(b.Host, c.Host), cmp.Or(b.Port, c.Port), b.Host != ""
	namespace, name := c.Namespace, c.Service
	if b.Service != "" {
		namespace, name = cmp.Or(b.Namespace, t.source.Namespace), b.Service
		host = name + "." + namespace
	}
	service := t.service(namespace, name)
	if b.Service != "" && (b.PortName != "" || port == 0) {
		i := slices.IndexFunc(service.Ports, func(p snapshot.ServicePort) bool { return b.PortName == "" || p.Name == b.PortName })
		if i < 0 {
			t.withoutEndpoints(c, namespace, name, needs)
			return nil
		}
		port = uint32(service.Ports[i].Port)
	}
	ofIngress := b.Service != "" && t.outline != nil
	if ofIngress {
		port = uint32(t.stage.ingress.BackendPort(t.source, t.view.Service(namespace, name), int32(port), t.view))
	}
	if service.ExternalName != "" && !byDNS { // It has no endpoints.
		host, byDNS = service.ExternalName, true
	}
	spec := &v3alpha1.MappingSpec{Hostname: "*", Prefix: "/", Service: net.JoinHostPort(host, strconv.Itoa(int(port)))}
	if byDNS {
		spec.Resolver = "kubernetes-service"
	} else if b.Endpoints || c.Discovery == ir.DiscoveryEDS {
		spec.Resolver = "endpoint"
	}
	f := t.stage.emissary.LowerMapping(t.source, &emissary.Derived{Spec: spec, ServicePort: ofIngress && !byDNS}, t.view)
	if len(f.Clusters) == 0 {
		i := slices.IndexFunc(f.Diagnostics, func(d snapshot.Diagnostic) bool { return d.Severity == snapshot.Error })
		return fmt.Errorf("backend %q: %s", spec.Service, f.Diagnostics[i].Message)
	}
	resolved := f.Clusters[0]
	c.Cluster, needs.EndpointSets = withAddress(c.Cluster, resolved), f.EndpointSets
	// Another Service, such as a canary's, has its own BackendTLSPolicy.
	if b.Service != "" && b.CASecret == "" && resolved.TLS != nil {
		c.TLS = resolved.TLS
		needs.Secrets = append(needs.Secrets, f.Secrets...)
	}
	c.StatName, c.DNSFamily = resolved.StatName, resolved.DNSFamily
	c.ConnectTimeoutMillis, c.LoadBalancer = cmp.Or(c.ConnectTimeoutMillis, resolved.ConnectTimeoutMillis), cmp.Or(c.LoadBalancer, resolved.LoadBalancer)
	return nil
}

// service returns an empty Service if there is none.
func (t *translation) service(namespace, name string) *snapshot.Service {
	if o := t.view.Get(snapshot.KindService, namespace, name); o != nil {
		if s, ok := o.Spec.(*snapshot.Service); ok {
			return s
		}
	}
	return &snapshot.Service{}
}

// withoutEndpoints resolves a cluster whose port is unknown, so that only the requests for that cluster fail.
func (t *translation) withoutEndpoints(c *cluster, namespace, name string, needs *ir.Fragments) {
	empty, request := t.stage.emissary.Backend(t.source, emissary.Backend{Namespace: namespace, Service: name}, t.view)
	effect := "return 503"
	if c.Backend.Standby != nil { // The standby needs the cluster's settings, such as TLS.
		empty, effect = new(withAddress(c.Cluster, empty)), "go to its standby"
	}
	c.Cluster, needs.EndpointSets = *empty, []ir.EndpointRequest{request}
	t.diagnostics = append(t.diagnostics, t.source.About(snapshot.Warning, CodeUnresolved, "",
		fmt.Sprintf("Service %s/%s or its port was not found; requests to it %s", namespace, name, effect), "create the Service, or correct the port"))
}

// linkClusters replaces the module's cluster names in a filter's configuration, and lists them among its services.
func linkClusters(f *ir.CustomFilter, clusters map[string]*resolvedCluster) {
	for _, name := range slices.Sorted(maps.Keys(clusters)) {
		from, to := []byte(strconv.Quote(name)), []byte(strconv.Quote(clusters[name].name))
		if !bytes.Contains(f.Config, from) && !bytes.Contains(f.RouteConfig, from) {
			continue
		}
		f.Config, f.RouteConfig = bytes.ReplaceAll(f.Config, from, to), bytes.ReplaceAll(f.RouteConfig, from, to)
		if !slices.ContainsFunc(f.Services, func(s ir.Service) bool { return s.Cluster == name }) {
			f.Services = append(f.Services, ir.Service{Cluster: name})
		}
	}
}

// pruneClusters removes the clusters and endpoint sets that no route uses any more.
func (t *translation) pruneClusters() {
	f, used := t.fragments, map[string]bool{}
	for _, r := range f.Routes {
		for _, name := range r.Route.Clusters() {
			used[name] = true
		}
	}
	for _, r := range f.TCPRoutes {
		used[r.Cluster] = true
	}
	f.Clusters = slices.DeleteFunc(f.Clusters, func(c *ir.Cluster) bool { return !used[c.Name] })
	f.EndpointSets = slices.DeleteFunc(f.EndpointSets, func(e ir.EndpointRequest) bool {
		return !slices.ContainsFunc(f.Clusters, func(c *ir.Cluster) bool { return c.EndpointSet == e.Name })
	})
}
