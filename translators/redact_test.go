package translators

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// generator is an extension that generates one object.
type generator struct {
	adder
	object *snapshot.Object
}

func (g *generator) Begin() Extension { return g }

func (g *generator) Lower(*snapshot.Snapshot, func(snapshot.GroupKind) bool) Lowered {
	return Lowered{Objects: []*snapshot.Object{g.object}}
}

// The messages about a generated object get a prefix.
func TestDiagnosticsOfGeneratedObjectsHideEnvironmentValues(t *testing.T) {
	t.Setenv("BACKEND", "hunter2")
	source := objecttest.Decode(t, objecttest.Manifest("Service", "source", ""))
	generated := objecttest.Decode(t, objecttest.Manifest("Mapping", "m", "prefix: /, resolver: endpoint, service: $BACKEND"))
	generated.Parent = source
	c := New(Options{FrontEnds: []FrontEnd{emissary.New(emissary.Options{Namespace: "app"})}, Extender: &generator{object: generated}})
	r := c.Compile(snapshot.Empty().Derive([]*snapshot.Object{source}, nil, nil))
	if got := fmt.Sprint(r.Diagnostics); strings.Contains(got, "hunter2") || !strings.Contains(got, "CH-CLUSTER-009") {
		t.Error(got)
	}
	for name, origin := range map[string]ir.Origin{"source": source.Ref, "generated": generated.Ref} {
		if got := r.Redact("invalid cluster hunter2", []ir.Origin{origin}); strings.Contains(got, "hunter2") {
			t.Errorf("Envoy's error about the %s object is %q", name, got)
		}
	}
}
