package translators

import (
	"maps"
	"slices"
	"testing"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// adder is an extension that adds resources.
type adder struct {
	add     []*ir.Resource
	refused []string
}

// Begin, Fresh, Lower, Link, Emit, Refused and End implement Extender and Extension.
func (a *adder) Begin() Extension { return a }

func (a *adder) Fresh() bool { return true }

func (a *adder) Lower(*snapshot.Snapshot, func(snapshot.GroupKind) bool) Lowered { return Lowered{} }

func (a *adder) Link(_ *snapshot.Snapshot, p *ir.Program) (*ir.Program, []snapshot.Diagnostic) {
	return p, nil
}

func (a *adder) Emit(_ *snapshot.Snapshot, set ir.ResourceSet) (ir.ResourceSet, []snapshot.Diagnostic) {
	out := maps.Clone(set)
	out[ir.TypeCluster] = append(out[ir.TypeCluster][:len(out[ir.TypeCluster]):len(out[ir.TypeCluster])], a.add...)
	return out, nil
}

func (a *adder) Refused(r *ir.Resource, text string) []snapshot.Diagnostic {
	a.refused = append(a.refused, r.Name+": "+text)
	return nil
}

func (a *adder) End() [][]Written { return nil }

func written1(t *testing.T, name, member string) *ir.Resource {
	t.Helper()
	c := &clusterv3.Cluster{Name: name, ClusterDiscoveryType: &clusterv3.Cluster_Type{Type: clusterv3.Cluster_STATIC}}
	text, err := protojson.Marshal(c)
	if err != nil {
		t.Fatal(err)
	}
	if member != "" {
		text = []byte(`{"name":"` + name + `","lbPolicy":"CLUSTER_PROVIDED","clusterType":{"name":"envoy.clusters.aggregate","typedConfig":{"@type":"type.googleapis.com/envoy.extensions.clusters.aggregate.v3.ClusterConfig","clusters":["` + member + `"]}}}`)
	}
	r, err := envoy.Parse(ir.TypeCluster, text, nil)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// TestWrittenOnce checks that an extension's resource is decoded and submitted for validation only once, that a rejection extends to
// the resources that refer to it in any order, and that a resource is submitted once its missing dependency exists.
func TestWrittenOnce(t *testing.T) {
	a := &adder{add: []*ir.Resource{written1(t, "a", "b"), written1(t, "b", ""), written1(t, "c", "d"), written1(t, "d", "nope")}}
	c := New(Options{Extender: a})
	r := c.Compile(snapshot.Empty())
	if len(r.Resources[ir.TypeCluster]) != 2 || len(a.refused) != 2 || len(r.Changed) != 2 {
		t.Fatalf("%d clusters, %d units, rejected %v", len(r.Resources[ir.TypeCluster]), len(r.Changed), a.refused)
	}
	read := maps.Clone(c.extensionState.needs)
	a.refused = nil
	r = c.Compile(snapshot.Empty())
	if len(r.Changed) != 0 || len(a.refused) != 2 {
		t.Errorf("again %d units are submitted for validation, rejected %v", len(r.Changed), a.refused)
	}
	if !maps.Equal(read, c.extensionState.needs) {
		t.Error("an unchanged resource was decoded again")
	}
	a.add = append(a.add, written1(t, "nope", ""))
	a.refused = nil
	r = c.Compile(snapshot.Empty())
	if len(r.Resources[ir.TypeCluster]) != 5 || len(a.refused) != 0 || len(r.Changed) != 3 {
		t.Errorf("with the missing dependency: %d clusters, %d units, rejected %v", len(r.Resources[ir.TypeCluster]), len(r.Changed), a.refused)
	}
	a.add = nil
	if c.Compile(snapshot.Empty()); len(c.extensionState.needs) != 0 || len(c.extensionState.rewritten) != 0 {
		t.Error("removed resources are still cached")
	}
}

// A reference to a cluster that never existed must not hide the references to removed ones.
func TestRemovedResourcesAreRestoredWhileReferenced(t *testing.T) {
	first, second, unused := written1(t, "b", "c"), written1(t, "c", ""), written1(t, "d", "")
	user, broken := written1(t, "a", "b"), written1(t, "e", "unknown")
	a := &adder{}
	now := ir.ResourceSet{ir.TypeCluster: {user, broken}}
	New(Options{Extender: a}).restoreReferenced(a, ir.ResourceSet{ir.TypeCluster: {user, first, second, unused}}, now)
	if !slices.Equal(now[ir.TypeCluster], []*ir.Resource{user, first, second, broken}) {
		t.Errorf("%d clusters, want a, b, c and e", len(now[ir.TypeCluster]))
	}
	if want := []string{"b: it is still referenced", "c: it is still referenced"}; !slices.Equal(a.refused, want) {
		t.Errorf("reported %q, want %q", a.refused, want)
	}
}

func TestAcceptedClustersAreCheckedAgainWhenTheirInputsChange(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change  func(*Compiler, *adder, *Result)
		refused []string
	}{
		"nothing": {func(*Compiler, *adder, *Result) {}, nil},
		"a member is removed": {
			func(_ *Compiler, a *adder, _ *Result) { a.add = a.add[:1] },
			[]string{`a: there is no cluster "b"`},
		},
		"Envoy rejects one": {
			func(c *Compiler, _ *adder, first *Result) { c.Refuse(map[*ir.Unit]string{first.Changed[0]: "invalid"}) },
			[]string{"a: invalid"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := &adder{add: []*ir.Resource{written1(t, "a", "b"), written1(t, "b", "")}}
			compiler := New(Options{Extender: a})
			first := compiler.Compile(snapshot.Empty())
			compiler.Compile(snapshot.Empty())
			if rewritten := compiler.extensionState.rewritten; len(rewritten) != 2 {
				t.Errorf("a compile without a change keeps the state of %d clusters, want 2", len(rewritten))
			}
			c.change(compiler, a, first)
			r := compiler.Compile(snapshot.Empty())
			if !slices.Equal(a.refused, c.refused) || len(r.Changed) != 0 {
				t.Errorf("rejected %q, want %q; %d units are submitted again", a.refused, c.refused, len(r.Changed))
			}
		})
	}
}
