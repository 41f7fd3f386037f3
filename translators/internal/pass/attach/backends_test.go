package attach

import (
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func serviceObject(name string, spec snapshot.Service) *snapshot.Object {
	return &snapshot.Object{Ref: refTo(snapshot.KindService, name), Spec: &spec}
}

var port80 = []snapshot.ServicePort{{Port: 80, Protocol: "TCP"}}

// webBackend returns a backend of the route with the endpoints of the Service web.
func webBackend(how addressing) *backend {
	request := &ir.EndpointRequest{Name: "k8s/app/web/80", Namespace: "app", Service: "web", Port: 80}
	cluster := &ir.Cluster{Name: "web", Discovery: ir.DiscoveryEDS, EndpointSet: request.Name, Namespace: "app", Service: "web"}
	return &backend{cluster: cluster, request: request, source: httpRef, addressing: how}
}

func TestBackendGetsItsStandby(t *testing.T) {
	t.Parallel()
	web, sorry := serviceObject("web", snapshot.Service{Ports: port80}), serviceObject("sorry", snapshot.Service{Ports: port80})
	owner := policy("p").Origin
	for name, c := range map[string]struct {
		objects []*snapshot.Object
		change  func(*backend)
		want    bool
		warning string
	}{
		"no endpoints":       {objects: []*snapshot.Object{owner, web, sorry}, change: func(b *backend) { b.request = nil }},
		"a deleted policy":   {objects: []*snapshot.Object{web, sorry}},
		"an assumed standby": {objects: []*snapshot.Object{owner, web, {Ref: sorry.Ref, Spec: &snapshot.Service{}, Assumed: true}}, want: true},
		"a missing backend":  {objects: []*snapshot.Object{owner, sorry}, want: true, warning: "there is no Service app/web, so it gets no requests"},
		"a port of the pods": {objects: []*snapshot.Object{owner, serviceObject("web", snapshot.Service{}), sorry}, change: func(b *backend) { b.request.PodPort = true }, want: true},
	} {
		t.Run(name, func(t *testing.T) {
			p, b := passWith(c.objects...), webBackend(addressing{standby: &ir.Standby{Policy: owner.Ref, Service: "sorry", Port: 80}})
			if c.change != nil {
				c.change(b)
			}
			if got := p.checkStandby(b); got != c.want {
				t.Errorf("got %t, want %t", got, c.want)
			}
			wantMessages(t, p.result.Diagnostics, c.warning)
		})
	}
}

func TestCachedCopiesOfAClusterFollowItsEndpointRequest(t *testing.T) {
	t.Parallel()
	p, b := newPass(), webBackend(addressing{standby: &ir.Standby{Service: "sorry", Port: 80}})
	for _, port := range []uint32{80, 8080} {
		b.request.Port = port
		if _, got := p.withStandby(b); got.Port != port {
			t.Errorf("the request with a standby has the port %d, want %d", got.Port, port)
		}
		if _, got := p.withDraining(b, b.cluster, b.request); got.Port != port {
			t.Errorf("the request with terminating pods has the port %d, want %d", got.Port, port)
		}
	}
}

func TestOnlyAServiceHasTerminatingPods(t *testing.T) {
	t.Parallel()
	for name, request := range map[string]*ir.EndpointRequest{
		"a DNS name": nil,
		"a resolver": {Name: "consul/web", Resolver: ir.Origin{Kind: "ConsulResolver", Name: "consul"}},
	} {
		t.Run(name, func(t *testing.T) {
			b := webBackend(addressing{drains: true})
			if cluster, got := newPass().withDraining(b, b.cluster, request); cluster != b.cluster || got != request {
				t.Errorf("got the cluster %+v and the request %+v", cluster, got)
			}
		})
	}
}

func TestClusterIPNeedsAServiceWithThePort(t *testing.T) {
	t.Parallel()
	ref := refTo(snapshot.KindService, "web")
	for name, c := range map[string]struct {
		service *snapshot.Object
		want    bool
		warning string
	}{
		"a cluster IP":         {service: serviceObject("web", snapshot.Service{ClusterIP: "10.0.0.1", Ports: port80}), want: true},
		"another port":         {service: serviceObject("web", snapshot.Service{ClusterIP: "10.0.0.1"})},
		"an external name":     {service: serviceObject("web", snapshot.Service{Type: "ExternalName", ExternalName: "web.test", Ports: port80})},
		"an undecoded Service": {service: &snapshot.Object{Ref: ref}},
		"no Service":           {service: serviceObject("other", snapshot.Service{})},
		"a headless Service": {service: serviceObject("web", snapshot.Service{ClusterIP: "None", Ports: port80}),
			warning: "backend.routing of a RoutePolicy cannot work: Service app/web is headless, so Envoy connects to its endpoints"},
	} {
		t.Run(name, func(t *testing.T) {
			p, b := passWith(c.service), webBackend(addressing{byClusterIP: true})
			if got := p.checkClusterIP(b); got != c.want {
				t.Errorf("got %t, want %t", got, c.want)
			}
			if got, want := p.hasEndpoints(b.request), c.want || c.warning != ""; got != want {
				t.Errorf("has endpoints: %t, want %t", got, want)
			}
			wantMessages(t, p.result.Diagnostics, c.warning)
		})
	}
}

func TestRetriesOfAnIngressFollowItsAddressing(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		backend       backend
		before, after bool // ByClusterIP
	}{
		"moved to the cluster IP": {backend{cluster: &ir.Cluster{Discovery: ir.DiscoveryEDS}, addressing: addressing{byClusterIP: true}}, false, true},
		"a DNS name":              {backend{cluster: &ir.Cluster{Discovery: ir.DiscoveryStrictDNS}, addressing: addressing{byClusterIP: true}}, false, false},
		"moved to the endpoints":  {backend{byEndpoints: &ir.Cluster{}}, true, false},
		"still on the endpoints":  {backend{cluster: &ir.Cluster{Discovery: ir.DiscoveryEDS}}, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			defaults := ir.TrafficDefaults{Retry: true, ByClusterIP: c.before}
			c.backend.source = ingressRef
			c.backend.adjustRetries(&defaults)
			if defaults.ByClusterIP != c.after {
				t.Errorf("ByClusterIP is %t, want %t", defaults.ByClusterIP, c.after)
			}
		})
	}
}

func TestServicesOfAnObjectIncludeItsStandby(t *testing.T) {
	t.Parallel()
	other := webBackend(addressing{})
	other.source = mappingRef
	s := &Stage{lastBackends: map[string]*backend{"own": webBackend(addressing{standby: &ir.Standby{Service: "sorry"}}), "other": other}}
	want := []snapshot.Ref{refTo(snapshot.KindService, "web"), refTo(snapshot.KindService, "sorry")}
	if got := s.ServicesOf(httpRef); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestMissingClusterIsLeftToTheBackEnd(t *testing.T) {
	t.Parallel()
	r := forwarding(ir.PathPrefix, "/", httpRef)
	r.Forward.Clusters = []ir.WeightedCluster{{Cluster: "missing"}}
	layers := []layer{settingsLayer(levelRoute, "p", ir.TrafficSettings{BackendSettings: ir.BackendSettings{ConnectTimeoutMillis: new(int64(5))}})}
	if a := newPass().attach(r, layers, layers); a.route.Forward.Clusters[0].Cluster != "missing" || a.backends != nil {
		t.Errorf("got the clusters %v and the backends %v", a.route.Forward.Clusters, a.backends)
	}
}
