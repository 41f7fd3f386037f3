package translators

import (
	"maps"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// jwtExtension supplies a program, and replaces its clusters if clusters is set.
type jwtExtension struct {
	adder
	program     *ir.Program
	clusters    []*ir.Resource
	seenSecrets int
}

func (x *jwtExtension) Begin() Extension { return x }

func (x *jwtExtension) Link(*snapshot.Snapshot, *ir.Program) (*ir.Program, []snapshot.Diagnostic) {
	return x.program, nil
}

func (x *jwtExtension) Emit(_ *snapshot.Snapshot, set ir.ResourceSet) (ir.ResourceSet, []snapshot.Diagnostic) {
	x.seenSecrets += len(set[ir.TypeSecret])
	if x.clusters != nil {
		set = maps.Clone(set)
		set[ir.TypeCluster] = x.clusters
	}
	return set, nil
}

func TestKeysOfAnExtensionsGuard(t *testing.T) {
	guard := &ir.Feature{JWT: &ir.JWT{Providers: []ir.JWTProvider{{RemoteJWKS: &ir.Service{Cluster: "issuer"}}}}}
	route := &ir.Route{Name: "api", Match: ir.Match{PathKind: ir.PathPrefix, Path: "/"}, Features: []*ir.Feature{guard},
		Redirect: &ir.Redirect{Host: "api.test"}}
	x := &jwtExtension{program: &ir.Program{
		Clusters:     []*ir.Cluster{{Name: "issuer", Discovery: ir.DiscoveryStatic, Host: "127.0.0.1", Port: 80}},
		RouteConfigs: []*ir.RouteConfig{{Name: "routes", VirtualHosts: []*ir.VirtualHost{{Name: "all", Domains: []string{"*"}, Routes: []*ir.Route{route}}}}},
	}}
	c, keys := New(Options{Extender: x}), "first"
	c.UseKeys(func(*ir.Program, envoy.KeySource) []byte { return []byte(keys) })
	first := c.Compile(snapshot.Empty())
	if s := first.Intermediate.KeySources; len(s) != 1 || s[0].Rewritten {
		t.Fatalf("sources: %+v; diagnostics: %v", s, first.Diagnostics)
	}
	keys = "second"
	r := c.Compile(snapshot.Empty())
	if envoy.Version(r.Resources) == envoy.Version(first.Resources) || r.Counts.Emitted+len(r.Changed)+x.seenSecrets != 0 {
		t.Errorf("a rotation must change only a hidden secret: %d emitted, %d to validate, %d seen", r.Counts.Emitted, len(r.Changed), x.seenSecrets)
	}
	x.clusters = []*ir.Resource{written1(t, "issuer", "")}
	if !c.Compile(snapshot.Empty()).Intermediate.KeySources[0].Rewritten {
		t.Error("the rewritten cluster is not reported")
	}
}
