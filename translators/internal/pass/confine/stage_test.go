package confine

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// testGrants has the tenants a and b, which share api.test. The namespace free has no Tenant.
func testGrants(mode tenancy.Mode) *tenancy.Grants {
	return tenancy.New(mode, []string{"platform"}, []*tenancy.Tenant{
		{Name: "a", Namespaces: []string{"a", "a2"}, Hosts: []string{"*.a.test", "a.test"}, Paths: []tenancy.Path{{Host: "api.test", Prefix: "/a"}},
			Ports: []int{7001}, Secrets: []string{"platform/shared", "certs/*"}, Limits: map[string]int{"Mapping": 2, "Host": 1},
			Backends: []string{"platform/auth", "b/alias", "common/*", "192.0.2.0/24", "*.example.com", "db.service.consul", "*.svc.other.local"}},
		{Name: "b", Namespaces: []string{"b"}, Hosts: []string{"b.test"}, Paths: []tenancy.Path{{Host: "api.test", Prefix: "/b"}}, Ports: []int{7002}},
	})
}

// newStage returns a stage that has seen the objects. It serves all except those named "foreign".
func newStage(mode tenancy.Mode, objects ...*snapshot.Object) *Stage {
	s := New(testGrants(mode), func(_ *snapshot.Snapshot, o *snapshot.Object) bool { return o.Name != "foreign" })
	all := snapshotOf(objects...)
	s.Objects(all, all)
	return s
}

func snapshotOf(objects ...*snapshot.Object) *snapshot.Snapshot {
	return snapshot.Empty().Derive(objects, nil, nil)
}

func mappingIn(namespace string) *snapshot.Object {
	return objecttest.WithSpec(v3alpha1.KindMapping, namespace+"/x", &v3alpha1.MappingSpec{})
}

func service(id string, spec snapshot.Service) *snapshot.Object {
	return objecttest.WithSpec(snapshot.KindService, id, &spec)
}

func alias(id, target string) *snapshot.Object {
	return service(id, snapshot.Service{Type: "ExternalName", ExternalName: target})
}

func prefix(path string) ir.Match { return ir.Match{PathKind: ir.PathPrefix, Path: path} }

// forward returns a route of a Mapping in the namespace.
func forward(namespace, cluster string) *ir.Route {
	return &ir.Route{Name: "r", Match: prefix("/"), Origins: []ir.Origin{mappingIn(namespace).Ref},
		Forward: &ir.Forward{Clusters: []ir.WeightedCluster{{Cluster: cluster}}}}
}

// codes returns the distinct numbers of the diagnostics' codes.
func codes(found []snapshot.Diagnostic) string {
	var out []string
	for _, d := range found {
		out = append(out, strings.TrimPrefix(d.Code.ID, "CH-TENANT-"))
	}
	slices.Sort(out)
	return strings.Join(slices.Compact(out), " ")
}

func TestRestrict(t *testing.T) {
	for _, c := range []struct {
		viewer  string // "" is the global configuration
		kind    snapshot.GroupKind
		visible string
	}{
		{"a", v3alpha1.KindTLSContext, "a a2 platform"},
		{"free", v3alpha1.KindTLSContext, "free platform"},
		{"platform", v3alpha1.KindTLSContext, "free platform"},
		{"a", snapshot.GroupKind{Group: "networking.k8s.io", Kind: "Ingress"}, "a a2 platform"},
		{"a", v3alpha1.KindHost, "a a2 free platform"},
		{"b", v3alpha1.KindTCPMapping, "b free platform"},
		{"b", v3alpha1.KindKubernetesEndpointResolver, "b free platform"},
		{"platform", v3alpha1.KindConsulResolver, "free platform"},
		{"", v3alpha1.KindKubernetesServiceResolver, "free platform"},
		{"a", snapshot.KindService, "a a2 b free platform"},
	} {
		var objects []*snapshot.Object
		for _, namespace := range []string{"a", "a2", "b", "free", "platform"} {
			objects = append(objects, objecttest.WithSpec(c.kind, namespace+"/o", nil))
		}
		var viewer *snapshot.Object
		if c.viewer != "" {
			viewer = mappingIn(c.viewer)
		}
		for mode, want := range map[tenancy.Mode]string{tenancy.Enforce: c.visible, tenancy.Warn: "a a2 b free platform"} {
			v := snapshot.NewView(snapshotOf(objects...))
			newStage(mode).Restrict(v, viewer)
			var got []string
			for o := range v.List(c.kind) {
				got = append(got, o.Namespace)
			}
			if strings.Join(got, " ") != want {
				t.Errorf("%s: %q sees the %s of %v, want %s", mode, c.viewer, c.kind.Kind, got, want)
			}
		}
	}
}
