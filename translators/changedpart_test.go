package translators

import (
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestOnlyTheChangedPartOfARouteConfigurationIsValidated(t *testing.T) {
	t.Parallel()
	// config has one virtual host, and the header stands for a patch outside it.
	config := func(host, header string, origins ...ir.Origin) *ir.Resource {
		text := `{"name": "r", "virtualHosts": [{"name": "h", "domains": ["` + host + `"]}], "responseHeadersToRemove": ["` + header + `"]}`
		r, err := envoy.Parse(ir.TypeRouteConfig, []byte(text), origins)
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	var e extensionState
	original, written := config("a.test", "own"), config("a.test", "patched")
	if e.changedPart(written, nil) != written {
		t.Error("an added configuration is not validated as a whole")
	}
	head := e.changedPart(written, original)
	if len(head.Value) >= len(written.Value) {
		t.Error("unchanged virtual hosts are validated")
	}
	if e.changedPart(written, config("b.test", "own")) != written {
		t.Error("changed virtual hosts are not validated")
	}
	original = config("b.test", "own")
	if e.changedPart(config("b.test", "patched"), original) != head {
		t.Error("an edit of a route repeats the validation of the patch")
	}
	other := e.changedPart(config("b.test", "other"), original)
	if other.Version == head.Version {
		t.Error("another patch is not validated")
	}
	origin := ir.Origin{Kind: "Host", Name: "b"}
	if got := e.changedPart(config("b.test", "other", origin), original); !slices.Equal(got.Origins, []ir.Origin{origin}) {
		t.Errorf("an error would be reported for %v", got.Origins)
	}
}

// declaredReads is an extension that declares its use of the program and of the resources.
type declaredReads struct {
	noExtension
	onlyHeads bool
}

func (declaredReads) ReadsResources(typeURL string) bool { return typeURL == ir.TypeRouteConfig }

func (declaredReads) Patches() bool { return true }

func (d declaredReads) UsesOnlyHeads() bool { return d.onlyHeads }

func TestExtensionDeclaresItsReads(t *testing.T) {
	t.Parallel()
	for _, onlyHeads := range []bool{false, true} {
		x := &compilation{extension: declaredReads{onlyHeads: onlyHeads}}
		if !x.isPatched() || x.reads(ir.TypeListener) || x.readsVirtualHosts() == onlyHeads {
			t.Errorf("with onlyHeads %t: patched %t, listeners %t, virtual hosts %t", onlyHeads, x.isPatched(), x.reads(ir.TypeListener), x.readsVirtualHosts())
		}
	}
}

// clusterReplacer is an extension that replaces the clusters, unless it has none. It records the rejections.
type clusterReplacer struct {
	adder
	optional bool
}

func (p *clusterReplacer) Emit(_ *snapshot.Snapshot, set ir.ResourceSet) (ir.ResourceSet, []snapshot.Diagnostic) {
	if p.add == nil {
		return set, nil
	}
	return ir.ResourceSet{ir.TypeCluster: p.add}, nil
}

func (p *clusterReplacer) Optional(*ir.Resource) bool { return p.optional }

func (p *clusterReplacer) Closed(r *ir.Resource, _ map[string]string, _ string) []snapshot.Diagnostic {
	p.refused = append(p.refused, r.Name+" is closed")
	return nil
}

func rewriteClusters(c *Compiler, x Extension, clusters ...*ir.Resource) *envoy.Output {
	out := &envoy.Output{Resources: ir.ResourceSet{ir.TypeCluster: clusters}}
	c.rewrite(x, snapshot.Empty(), out)
	return out
}

func TestInvalidPatchFallsBack(t *testing.T) {
	t.Parallel()
	original, untouched := written1(t, "a", "b"), written1(t, "b", "")
	for name, optional := range map[string]bool{"optional patch": true, "guard": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			want := envoy.Closed(original)
			if optional {
				want = original
			}
			x := &clusterReplacer{adder{add: []*ir.Resource{written1(t, "a", "missing"), untouched}}, optional}
			c := New(Options{})
			out := rewriteClusters(c, x, original, untouched)
			got := out.Resources[ir.TypeCluster]
			if len(got) != 2 || got[0].Version != want.Version || len(out.Changed) != 0 {
				t.Fatalf("got %+v with %d units to validate, want %+v first", got, len(out.Changed), want)
			}
			if again := rewriteClusters(c, x, original, untouched); again.Resources[ir.TypeCluster][0] != got[0] {
				t.Error("an equal fallback gets a new pointer")
			}
			x.add = nil
			if rewriteClusters(c, x, original, untouched); len(c.extensionState.rewritten) > 0 {
				t.Error("a removed patch is still cached")
			}
		})
	}
}

func TestAddedResourceThatEnvoyRejectsIsRemoved(t *testing.T) {
	t.Parallel()
	x := &clusterReplacer{adder{add: []*ir.Resource{written1(t, "a", "")}}, true}
	c := New(Options{})
	c.Refuse(map[*ir.Unit]string{rewriteClusters(c, x).Changed[0]: "invalid cluster"})
	if out := rewriteClusters(c, x); len(out.Resources) > 0 || !slices.Equal(x.refused, []string{"a: invalid cluster"}) {
		t.Errorf("got %v with the rejections %q", out.Resources, x.refused)
	}
}

func TestRemovedClusterOfAGuardIsRestoredClosed(t *testing.T) {
	t.Parallel()
	user, kept, removed := written1(t, "a", "b"), written1(t, "b", "c"), written1(t, "c", "")
	for optional, want := range map[bool]string{true: "c: it is still referenced", false: "c is closed"} {
		x := &clusterReplacer{optional: optional}
		now := ir.ResourceSet{ir.TypeCluster: {user, kept}}
		New(Options{}).restoreReferenced(x, ir.ResourceSet{ir.TypeCluster: {user, kept, removed}}, now)
		if got := now[ir.TypeCluster]; len(got) != 3 || (got[2] == removed) != optional || !slices.Equal(x.refused, []string{want}) {
			t.Errorf("optional is %t: got %d clusters with %q, want 3 with %q", optional, len(got), x.refused, want)
		}
	}
}
