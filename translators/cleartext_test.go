package translators

import (
	"testing"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestBackendTLSPolicyThatAMappingIgnores(t *testing.T) {
	t.Parallel()
	policy := func(group gw.Group, kind gw.Kind) *snapshot.Object {
		ref := gw.LocalPolicyTargetReferenceWithSectionName{SectionName: new(gw.SectionName("https"))}
		ref.LocalPolicyTargetReference = gw.LocalPolicyTargetReference{Group: group, Kind: kind, Name: "web"}
		return objecttest.WithSpec(api.KindBackendTLSPolicy, "p", &gw.BackendTLSPolicySpec{TargetRefs: []gw.LocalPolicyTargetReferenceWithSectionName{ref}})
	}
	mapping := objecttest.Mapping(t, "m", "/", "web")
	p := &ir.Program{Clusters: []*ir.Cluster{{Namespace: "app", Service: "web", Port: 80, Origins: []ir.Origin{mapping.Ref}}}}
	for _, c := range []struct {
		name  string
		input *snapshot.Snapshot
		want  int
	}{
		{"the port of a missing Service may be the target", snapshotWith(mapping, policy("", "Service")), 1},
		{"another group", snapshotWith(mapping, policy("serving.knative.dev", "Service")), 0},
		{"another kind", snapshotWith(mapping, policy("", "Pod")), 0},
		{"unreadable policy", snapshotWith(mapping, objecttest.WithSpec(api.KindBackendTLSPolicy, "p", nil)), 0},
		{"synthesized Mapping", snapshotWith(policy("", "Service")), 0},
	} {
		if got := ignoredTLSPolicies(c.input, p, nil); len(got) != c.want {
			t.Errorf("%s: got %v, want %d warnings", c.name, got, c.want)
		}
	}
}
