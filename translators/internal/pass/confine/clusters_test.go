package confine

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// backendScenario passes a sequence of snapshots with the same linked cluster through a stage, as the compiler does.
type backendScenario struct {
	stage    *Stage
	last     *snapshot.Snapshot
	findings []snapshot.Diagnostic
	linked   *ir.Program
}

// newBackendScenario links the cluster for a Mapping of the tenant a.
func newBackendScenario(cluster ir.Cluster) *backendScenario {
	cluster.Name = "c"
	cluster.Port = 80
	cluster.Origins = []ir.Origin{mappingIn("a").Ref}
	return &backendScenario{stage: newStage(tenancy.Enforce), last: snapshot.Empty(), linked: &ir.Program{Clusters: []*ir.Cluster{&cluster}}}
}

// put adds or replaces objects, and returns the resulting cluster.
func (b *backendScenario) put(objects ...*snapshot.Object) *ir.Cluster {
	return b.advance(b.last.Derive(objects, nil, b.findings))
}

func (b *backendScenario) advance(next *snapshot.Snapshot) *ir.Cluster {
	changes := next.Changes(b.last)
	b.last = next
	b.stage.Objects(next, next)
	p, _ := b.stage.Clusters(b.linked, nil, changes)
	b.stage.Endpoints(changes, map[Service]bool{})
	return p.Clusters[0]
}

func (b *backendScenario) move(grants *tenancy.Grants) {
	previous := b.stage
	b.stage = New(grants, previous.serves)
	b.stage.Inherit(previous, grants.MoveSince(previous.grants))
}

// edited returns the object with another hash, so that a snapshot treats it as changed.
func edited(o *snapshot.Object) *snapshot.Object {
	o.Hash[0]++
	return o
}

func webSlice(addresses ...string) *snapshot.Object {
	return objecttest.WithSpec(snapshot.KindEndpointSlice, "a/web-1",
		&snapshot.EndpointSlice{Service: "web", Endpoints: []snapshot.Endpoint{{Addresses: addresses, Ready: true}}})
}

func podIn(namespace, address string) *snapshot.Object {
	return snapshot.PodAddress(namespace, netip.MustParseAddr(address))
}

// grantsWith returns grants in which the tenant a has these namespaces.
func grantsWith(namespaces ...string) *tenancy.Grants {
	tenants := testGrants(tenancy.Enforce).Tenants
	tenants[0].Namespaces = namespaces
	return tenancy.New(tenancy.Enforce, []string{"platform"}, tenants)
}

func TestPinnedClusterFollowsItsService(t *testing.T) {
	t.Parallel()
	b := newBackendScenario(ir.Cluster{Host: "web.a"})
	first := b.put(snapshot.PodList(), service("a/web", snapshot.Service{}))
	if got := b.put(edited(service("a/web", snapshot.Service{ClusterIP: "10.96.0.1"}))); got != first {
		t.Errorf("an irrelevant edit replaces the cluster with %+v", got)
	}
	if got := b.put(alias("a/web", "www.example.com")); got.DNSName != "www.example.com." {
		t.Errorf("an ExternalName Service gives %+v", got)
	}
}

func TestNewNamespaceQualifiesAShortName(t *testing.T) {
	t.Parallel()
	b := newBackendScenario(ir.Cluster{Host: "web.shop"})
	if got := b.put(snapshot.PodList()); got.DNSName != "" {
		t.Errorf("without the namespace, the DNS name is %q", got.DNSName)
	}
	if got := b.put(objecttest.WithSpec(snapshot.KindNamespace, "/shop", nil)); got.DNSName != "web.shop.svc" {
		t.Errorf("with the namespace, the DNS name is %q", got.DNSName)
	}
}

func TestClustersWithoutDNSKeepTheirTarget(t *testing.T) {
	t.Parallel()
	for name, cluster := range map[string]ir.Cluster{
		"endpoints":                          {Discovery: ir.DiscoveryEDS, EndpointSet: ir.ServiceSet("a", "web", "80")},
		"cluster IP of a platform's Service": {Host: "auth.platform", ClusterIP: "10.96.0.1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBackendScenario(cluster)
			if got := b.put(snapshot.PodList()); got != b.linked.Clusters[0] {
				t.Errorf("got %+v", got)
			}
		})
	}
}

func TestEndpointsAreCheckedOncePodsAreListed(t *testing.T) {
	t.Parallel()
	b := newBackendScenario(ir.Cluster{Host: "web.a"})
	b.findings = []snapshot.Diagnostic{{Object: snapshot.Ref{Kind: "Pod"}, Code: &snapshot.Code{Class: snapshot.Unresolved}}}
	b.put(service("a/web", snapshot.Service{HasSelector: true}), webSlice("10.0.0.1", "10.0.0.2"))
	if got := codes(b.stage.BackendWarnings()); got != "011" {
		t.Errorf("without Pods, got %q, want 011", got)
	}
	b.put(snapshot.PodList())
	if got := b.stage.BackendWarnings(); len(got) != 1 || !strings.HasPrefix(got[0].Message, "endpoint 10.0.0.1 from EndpointSlice/a/web-1 ") {
		t.Errorf("with Pods, got %v, want a warning about the first address", got)
	}
}

func TestEndpointIsReportedWhenItsPodIsDeleted(t *testing.T) {
	t.Parallel()
	b := newBackendScenario(ir.Cluster{Host: "web.a"})
	pod := podIn("a", "10.0.0.1")
	b.put(snapshot.PodList(), pod, service("a/web", snapshot.Service{}), webSlice("10.0.0.1"))
	withPod := b.last
	b.advance(withPod.Derive(nil, []snapshot.Ref{pod.Ref}, nil))
	if got := codes(b.stage.BackendWarnings()); got != "010" {
		t.Errorf("got %q, want 010", got)
	}

	// The compiler abandons a snapshot that changes the warnings, so its next changes are relative to the one before.
	b.last = withPod
	b.advance(withPod)
	if got := b.stage.BackendWarnings(); len(got) > 0 {
		t.Errorf("with the Pod, got %v", got)
	}

	b.linked = &ir.Program{Clusters: []*ir.Cluster{{Name: "other"}}}
	b.put()
	if len(b.stage.audit.listing) > 0 {
		t.Errorf("the addresses of an unused Service are still cached: %v", b.stage.audit.listing)
	}
}

func TestForbiddenConsulEndpointNamesTheResolver(t *testing.T) {
	t.Parallel()
	f := filterFor(testGrants(tenancy.Enforce), snapshot.Empty(), Service{"a", snapshot.ConsulSlices("consul", "db")})
	if got := f.violation(webSlice(), netip.MustParseAddr("10.0.0.1")).message; !strings.HasPrefix(got, "endpoint 10.0.0.1 from the tenant's ConsulResolver ") {
		t.Error(got)
	}
}

func TestMoveOfANamespaceChecksItsTenantsEndpointsAgain(t *testing.T) {
	t.Parallel()
	b := newBackendScenario(ir.Cluster{Host: "web.a"})
	before := b.put(snapshot.PodList(), podIn("a2", "10.0.0.1"), service("a/web", snapshot.Service{}), webSlice("10.0.0.1"))
	b.move(grantsWith("a"))
	if after := b.put(); after != before {
		t.Errorf("a cluster that does not depend on a2 is replaced with %+v", after)
	}
	if got := codes(b.stage.BackendWarnings()); got != "010" {
		t.Errorf("got %q, want 010 for the Pod in a2", got)
	}
}

func TestMoveOfANamespaceChecksItsObjectsAgain(t *testing.T) {
	t.Parallel()
	b := newBackendScenario(ir.Cluster{})
	auth := objecttest.Decode(t, objecttest.Manifest("AuthService", "free/auth", "auth_service: auth"))
	b.put(auth)
	b.move(grantsWith("a", "a2", "free"))
	if out, found := b.stage.Objects(b.last, b.last); get(out, auth.Ref) != nil || codes(found) != "004" {
		t.Errorf("the AuthService of the tenant's new namespace gets %v", found)
	}
}

func TestStandbyNeedsAGrant(t *testing.T) {
	t.Parallel()
	cluster := &ir.Cluster{EndpointSet: ir.ServiceSet("a", "web", "80") + "/or:" + ir.ServiceSet("b", "web", "80")}
	if _, v := referrerOfA().checkBackend(cluster); forbidden(v) != "Service b/web" {
		t.Errorf("got %+v", v)
	}
}

func TestBackendOfACustomKind(t *testing.T) {
	t.Parallel()
	backendIn := func(namespace string) ir.Origin {
		return ir.Origin{Group: "example.com", Kind: "Backend", Namespace: namespace, Name: "x"}
	}
	more := []ir.Target{{Host: "192.0.2.1"}}
	for _, c := range []struct {
		name, namespace string
		cluster         ir.Cluster
		isReferrer      bool
		want            string
	}{
		{name: "of another tenant, for a private Service", namespace: "b", cluster: ir.Cluster{Host: "web.a.svc"}, want: "Service a/web"},
		{name: "of the platform", namespace: "platform", cluster: ir.Cluster{Host: "web.a.svc"}},
		{name: "the caller checks the tenant's own", namespace: "a", cluster: ir.Cluster{Host: "web.b.svc"}},
		{name: "several addresses", namespace: "a", cluster: ir.Cluster{Host: "192.0.2.2", More: more}},
		{
			name: "a Service among several", namespace: "a", cluster: ir.Cluster{Host: "web.a.svc", More: more},
			want: "Backend/a/x has Service/a/web as one of several endpoints, which a tenant cannot use",
		},
		{name: "the custom object's own route", namespace: "a", cluster: ir.Cluster{Host: "web.a.svc", More: more}, isReferrer: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			r := referrerOfA()
			c.cluster.Origins = []ir.Origin{backendIn(c.namespace)}
			if c.isReferrer {
				r.from = c.cluster.Origins[0]
			}
			if got := forbidden(r.checkCustomBackend(&c.cluster)); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestTenantGetsItsOwnClusterForASharedBackend(t *testing.T) {
	t.Parallel()
	guarded := forward("a", "shared")
	guarded.Features = []*ir.Feature{{ExternalAuth: &ir.ExternalAuth{Service: ir.Service{Cluster: "shared"}}}}
	redirect := &ir.Route{Match: prefix("/"), Redirect: &ir.Redirect{}}
	out := confine(t, mappingIn("a"), &ir.Fragments{
		Routes:   []*ir.RouteFragment{onHost("a.test", guarded), onHost("a.test", redirect), onHost("a.test", forward("a", "hostless"))},
		Clusters: []*ir.Cluster{{Name: "shared", Host: "auth.platform"}, {Name: "hostless"}},
	})
	// The guard still refers to the original name.
	if got, want := describe(out.Clusters, func(c *ir.Cluster) string { return c.Name }), "shared-a hostless shared"; got != want {
		t.Errorf("got the clusters %q, want %q", got, want)
	}
	if got := out.Routes[0].Route.Forward.Clusters; !slices.EqualFunc(got, []string{"shared-a"}, func(c ir.WeightedCluster, name string) bool { return c.Cluster == name }) {
		t.Errorf("the route forwards to %+v", got)
	}
}
