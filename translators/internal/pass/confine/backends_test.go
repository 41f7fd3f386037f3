package confine

import (
	"cmp"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func backendObjects() []*snapshot.Object {
	embedded := service("a/embedded", snapshot.Service{ClusterIP: "10.96.0.9"})
	embedded.Parent = mappingIn("a")
	return []*snapshot.Object{
		service("a/web", snapshot.Service{ClusterIP: "10.96.0.1"}), service("b/web", snapshot.Service{ClusterIP: "10.96.0.2"}), embedded,
		objecttest.WithSpec(snapshot.KindNamespace, "/com", nil),
		alias("a/to-own", "web.a.svc.cluster.local"), alias("a/to-b", "web.b.svc.cluster.local"), alias("a/twice", "to-b.a.svc"),
		alias("a/to-granted", "www.example.com"), alias("a/to-other", "www.example.org"), alias("a/to-ip", "192.0.2.1"), alias("a/loop", "loop.a.svc"),
		alias("b/alias", "www.example.com"), alias("common/alias", "www.example.org"),
	}
}

func referrerOfA(objects ...*snapshot.Object) referrer {
	g := testGrants(tenancy.Enforce)
	return referrer{g, snapshot.NewView(snapshotOf(objects...)), mappingIn("a").Ref, g.Owner("a").Tenant}
}

// forbidden returns the subject of a violation's message, or "" for nil.
func forbidden(v *violation) string {
	if v == nil {
		return ""
	}
	subject, _, _ := strings.Cut(v.message, " is not granted")
	return subject
}

func TestCheckBackendHost(t *testing.T) {
	for _, c := range []struct{ host, domain, forbidden string }{
		{host: "web.a"}, {host: "missing.a2"}, {host: "WEB.a.svc"}, {host: "web-0.web.a.svc.cluster.local."}, {host: "10.96.0.1"},
		{host: "auth.platform"}, {host: "any.common.svc"},
		{host: "web.b", forbidden: "Service b/web"},
		{host: "web-0.web.b", forbidden: "Service b/web"},
		{host: "_http._tcp.web.b.svc", forbidden: "Service b/web"},
		{host: "::ffff:10.96.0.2", forbidden: "Service b/web"},
		{host: "admin.platform", forbidden: "Service platform/admin"},

		{host: "web.a.svc.corp.local", domain: "corp.local"},
		{host: "web.a.svc.other.local"},
		{host: "web.a.svc.corp.local", forbidden: "DNS name web.a.svc.corp.local"},
		{host: "web.a.svc.cluster.local", domain: "corp.local", forbidden: "DNS name web.a.svc.cluster.local"},
		{host: "web.a.svc.", forbidden: "DNS name web.a.svc"},
		{host: "web.a.", forbidden: "DNS name web.a"},
		{host: "web.b.svc.other.local", forbidden: "Service b/web"},

		{host: "a.b.example.com"}, {host: "WWW.example.com."}, {host: "db.service.consul"},
		{host: "www.example.com", forbidden: "Service com/example"}, // the namespace com exists
		{host: "example.com.", forbidden: "DNS name example.com"},
		{host: "www.notexample.com.", forbidden: "DNS name www.notexample.com"},
		{host: "web", forbidden: "DNS name web"},
		{host: "10-96-0-2.a.pod", forbidden: "DNS name 10-96-0-2.a.pod"},
		{host: "other.service.consul", forbidden: "Consul service other.service.consul"},

		{host: "192.0.2.7"}, {host: "::ffff:192.0.2.7"}, {host: "127.0.0.1"}, {host: "app.localhost"},
		{host: "198.51.100.1", forbidden: "address 198.51.100.1/32"},
		{host: "0.0.0.0", forbidden: "address 0.0.0.0/32"},
		{host: "10.96.0.9", forbidden: "address 10.96.0.9/32"}, // only the API server assigns cluster IPs

		{host: "to-own.a"}, {host: "to-ip.a"}, {host: "loop.a"},
		{host: "alias.common"}, // its owner is not a tenant
		{host: "to-b.a", forbidden: "Service b/web"},
		{host: "twice.a", forbidden: "Service b/web"},
		{host: "to-other.a", forbidden: "DNS name www.example.org"},
	} {
		r := referrerOfA(backendObjects()...)
		r.grants.ClusterDomain = c.domain
		if _, v := r.checkBackend(&ir.Cluster{Host: c.host}); forbidden(v) != c.forbidden {
			t.Errorf("%s in domain %q: forbids %q, want %q", c.host, c.domain, forbidden(v), c.forbidden)
		}
	}
}

func TestOwnerOfAliasNeedsTheGrant(t *testing.T) {
	r := referrerOfA(alias("a/alias", "www.example.com"), alias("b/alias", "www.example.com"))
	if _, v := r.checkBackend(&ir.Cluster{Host: "alias.a"}); v != nil {
		t.Errorf("own alias: %s", v.message)
	}
	if _, v := r.checkBackend(&ir.Cluster{Host: "alias.b"}); v == nil || !strings.Contains(v.message, "not granted to tenant b") {
		t.Errorf("alias of b: got %+v", v)
	}
}

func TestLoopbackNeedsGrantInCluster(t *testing.T) {
	for _, host := range []string{"127.0.0.1", "127.9.9.9", "::1", "localhost", "app.localhost."} {
		r := referrerOfA(snapshot.PodList())
		if _, v := r.checkBackend(&ir.Cluster{Host: host}); v == nil {
			t.Errorf("%s is admitted", host)
		}
		r.tenant.Backends = []string{"127.0.0.0/8", "::1/128"}
		if _, v := r.checkBackend(&ir.Cluster{Host: host}); v != nil {
			t.Errorf("%s with a grant: %s", host, v.message)
		}
	}
}

func TestCheckBackendReadsEveryAddress(t *testing.T) {
	r := referrerOfA(backendObjects()...)
	for _, c := range []struct {
		cluster   ir.Cluster
		forbidden string
	}{
		{ir.Cluster{Host: "web", Service: "web", Namespace: "a", ClusterIP: "10.96.0.1", DNSName: "web.a.svc"}, ""},
		{ir.Cluster{EndpointSet: "k8s/a/web/80"}, ""},
		{ir.Cluster{EndpointSet: "consul/a/dc/db"}, ""},
		{ir.Cluster{Host: "web", Service: "web", Namespace: "b"}, "Service b/web"},
		{ir.Cluster{Host: "web.b", Service: "web", Namespace: "a"}, "Service b/web"},
		{ir.Cluster{Host: "web.a", EndpointSet: "k8s/b/web/80"}, "Service b/web"},
		{ir.Cluster{Host: "web.a", ClusterIP: "10.96.0.2"}, "Service b/web"},
		{ir.Cluster{Host: "web.a", DNSName: "web.b.svc"}, "Service b/web"},
		{ir.Cluster{Host: "web.a", More: []ir.Target{{Host: "web.a2"}, {Host: "web.b"}}}, "Service b/web"},
		{ir.Cluster{EndpointSet: "consul/a/dc/other"}, "Consul service other.service.consul"},
	} {
		if _, v := r.checkBackend(&c.cluster); forbidden(v) != c.forbidden {
			t.Errorf("%+v: forbids %q, want %q", c.cluster, forbidden(v), c.forbidden)
		}
	}
}

func TestReferenceGrant(t *testing.T) {
	mappings := gw.ReferenceGrantFrom{Group: snapshot.EmissaryGroup, Kind: "Mapping", Namespace: "a"}
	services := gw.ReferenceGrantTo{Kind: "Service"}
	for _, c := range []struct {
		name, namespace string
		from            gw.ReferenceGrantFrom
		to              gw.ReferenceGrantTo
		allows          bool
	}{
		{"every Service", "b", mappings, services, true},
		{"by name", "b", mappings, gw.ReferenceGrantTo{Kind: "Service", Name: new(gw.ObjectName("web"))}, true},
		{"another name", "b", mappings, gw.ReferenceGrantTo{Kind: "Service", Name: new(gw.ObjectName("db"))}, false},
		{"Secrets", "b", mappings, gw.ReferenceGrantTo{Kind: "Secret"}, false},
		{"another group", "b", mappings, gw.ReferenceGrantTo{Group: "serving.knative.dev", Kind: "Service"}, false},
		{"written by the referrer", "a", mappings, services, false},
		{"from another kind", "b", gw.ReferenceGrantFrom{Group: snapshot.EmissaryGroup, Kind: "TCPMapping", Namespace: "a"}, services, false},
		{"from another namespace of the tenant", "b", gw.ReferenceGrantFrom{Group: snapshot.EmissaryGroup, Kind: "Mapping", Namespace: "a2"}, services, false},
	} {
		r := referrerOfA(objecttest.WithSpec(api.KindReferenceGrant, c.namespace+"/g", &gw.ReferenceGrantSpec{From: []gw.ReferenceGrantFrom{c.from}, To: []gw.ReferenceGrantTo{c.to}}))
		if got := r.allows(serviceRef("b", "web"), nil); got != c.allows {
			t.Errorf("%s: got %t", c.name, got)
		}
	}
}

func secretFrom(ids ...string) *ir.Secret {
	s := &ir.Secret{Name: strings.Join(ids, "+")}
	for _, id := range ids {
		s.Origins = append(s.Origins, objecttest.WithSpec(snapshot.KindSecret, id, nil).Ref)
	}
	return s
}

func TestCheckSecret(t *testing.T) {
	for _, c := range []struct {
		secret    *ir.Secret
		forbidden string
	}{
		{secretFrom("a/cert", "a2/cert", "platform/shared", "certs/any"), ""},
		{secretFrom("b/cert"), "Secret b/cert"},
		{secretFrom("a/cert", "platform/private"), "Secret platform/private"},
		{secretFrom("platform/auth"), "Secret platform/auth"}, // granted only as a backend
		{&ir.Secret{Name: "TLSContext/platform/shared", KeyFile: "/key.pem"}, ""},
		{&ir.Secret{Name: "TLSContext/a/own", KeyFile: "/key.pem"}, "the key file of a/own"},
	} {
		if got := forbidden(referrerOfA().checkSecret(c.secret)); got != c.forbidden {
			t.Errorf("%s: forbids %q, want %q", c.secret.Name, got, c.forbidden)
		}
	}
}

func TestClustersArePinned(t *testing.T) {
	objects := append(backendObjects(), alias("a/to-public", "www.example.org"))
	for _, c := range []struct{ namespace, host, domain, want string }{
		{"a", "web.a", "", "k8s/a/web/80/as/web.a"},
		{"a", "10.96.0.1", "", "k8s/a/web/80/as/10.96.0.1"},
		{"a", "to-own.a", "", "k8s/a/web/80/as/to-own.a"},
		{"a", "web.a.svc.corp.local", "corp.local", "k8s/a/web/80/as/web.a.svc.corp.local"},
		{"a", "to-public.a", "", "www.example.org."},
		{"a", "to-ip.a", "", "192.0.2.1"},
		{"a", "auth.platform", "", "auth.platform.svc"},
		{"a", "auth.platform.svc", "", ""},
		{"a", "web.a.svc.other.local", "", ""},
		{"a", "www.example.org", "", ""},
		{"platform", "web.a", "", ""},
		{"free", "to-own.a", "", ""},
	} {
		p := &ir.Program{Clusters: []*ir.Cluster{{Name: "c", Host: c.host, Port: 80, Origins: []ir.Origin{mappingIn(c.namespace).Ref}}}}
		s := newStage(tenancy.Enforce, append(objects, snapshot.PodList())...)
		s.grants.ClusterDomain = c.domain
		out, requests := s.Clusters(p, nil, nil)
		pinned := out.Clusters[0]
		if got := cmp.Or(pinned.EndpointSet, pinned.ClusterIP, pinned.DNSName); got != c.want || (len(requests) == 1) != (pinned.Discovery == ir.DiscoveryEDS) {
			t.Errorf("%s of %s: got %q with %d requests, want %q", c.host, c.namespace, got, len(requests), c.want)
		}
		for name, s := range map[string]*Stage{"files": newStage(tenancy.Enforce, objects...), "warn": newStage(tenancy.Warn, append(objects, snapshot.PodList())...)} {
			if out, _ := s.Clusters(p, nil, nil); out.Clusters[0] != p.Clusters[0] {
				t.Errorf("%s of %s is changed with %s", c.host, c.namespace, name)
			}
		}
	}
}

func TestEndpointFilter(t *testing.T) {
	pods := []*snapshot.Object{snapshot.PodList()}
	for i, namespace := range []string{"a", "a2", "common", "b", "platform"} {
		pods = append(pods, snapshot.PodAddress(namespace, netip.MustParseAddr(fmt.Sprint("10.0.0.", i+1))))
	}
	selector := service("a/web", snapshot.Service{HasSelector: true})
	for _, c := range []struct {
		name, namespace string
		mode            tenancy.Mode
		objects         []*snapshot.Object
		keeps, drops    string
	}{
		{"cluster", "a", tenancy.Enforce, append(pods, selector), "10.0.0.1 ::ffff:10.0.0.1 10.0.0.2 10.0.0.3 192.0.2.7", "10.0.0.4 ::ffff:10.0.0.4 10.0.0.5 10.0.0.6 127.0.0.1"},
		{"files", "a", tenancy.Enforce, nil, "127.0.0.1 192.0.2.7", "10.0.0.1"},
		{"files with a selector", "a", tenancy.Enforce, []*snapshot.Object{selector}, "10.0.0.4", ""},
		{"no Tenant", "free", tenancy.Enforce, pods, "10.0.0.4 127.0.0.1", ""},
		{"warn", "a", tenancy.Warn, pods, "10.0.0.4", ""},
	} {
		f := NewEndpointFilter(testGrants(c.mode), snapshotOf(c.objects...), Service{c.namespace, "web"})
		for want, addresses := range map[bool]string{true: c.keeps, false: c.drops} {
			for address := range strings.FieldsSeq(addresses) {
				if f.Keeps(netip.MustParseAddr(address)) != want {
					t.Errorf("%s: want Keeps(%s) = %t", c.name, address, want)
				}
			}
		}
	}
}

func TestBackendWarnings(t *testing.T) {
	for _, c := range []struct {
		host     string
		endpoint snapshot.Endpoint
		want     string
	}{
		{"web.a", snapshot.Endpoint{Addresses: []string{"192.0.2.7"}, Ready: true}, ""},
		{"web.a", snapshot.Endpoint{Addresses: []string{"10.0.0.4"}, Ready: true}, "010"},
		{"web.a", snapshot.Endpoint{Addresses: []string{"10.0.0.4"}}, ""},
		{"web.a", snapshot.Endpoint{Addresses: []string{"10.0.0.4"}, Serving: true, Terminating: true}, ""},
		{"missing.a", snapshot.Endpoint{}, "011"},
	} {
		slice := objecttest.WithSpec(snapshot.KindEndpointSlice, "a/web-1", &snapshot.EndpointSlice{Service: "web", Endpoints: []snapshot.Endpoint{c.endpoint}})
		s := newStage(tenancy.Enforce, snapshot.PodList(), service("a/web", snapshot.Service{}), slice)
		s.Clusters(&ir.Program{Clusters: []*ir.Cluster{{Host: c.host, Origins: []ir.Origin{mappingIn("a").Ref}}}}, nil, nil)
		s.Endpoints(nil, map[Service]bool{})
		if got := codes(s.BackendWarnings()); got != c.want {
			t.Errorf("%s with %+v: got %q, want %q", c.host, c.endpoint, got, c.want)
		}
	}
}
