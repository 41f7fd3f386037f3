package status

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestAdoptedClassGetsNoStatus(t *testing.T) {
	ref := func(kind, name string) snapshot.Ref {
		return snapshot.Ref{Group: gatewayGroup, Kind: kind, Namespace: "a", Name: name}
	}
	parent := func(name string, adopted bool) ir.ParentStatus {
		return ir.ParentStatus{Parent: ir.ParentRef{Group: gatewayGroup, Kind: "Gateway", Name: name}, Controller: gatewayapi.Controllers[0], Adopted: adopted,
			Conditions: []ir.Condition{{Type: accepted, True: true}}}
	}
	statuses := []*ir.Status{
		{Object: ref("Gateway", "theirs"), Adopted: true},
		{Object: ref("HTTPRoute", "both"), Parents: []ir.ParentStatus{parent("theirs", true), parent("own", false)}},
		{Object: ref("HTTPRoute", "theirs"), Parents: []ir.ParentStatus{parent("theirs", true)}},
	}
	outcomes, _ := gatewayOutcomes(selectAll(Observation{Snapshot: snapshot.Empty(), Statuses: statuses}), "default", "")
	omitAdopted(outcomes, statuses)
	if _, written := outcomes[statuses[0].Object]; written {
		t.Error("the adopted Gateway has an outcome")
	}
	for name, want := range map[string]int{"both": 1, "theirs": 0} {
		c := composer{want: outcomes[ref("HTTPRoute", name)], snapshot: snapshot.Empty()}
		if got := c.parents(nil, "parents", "parentRef"); len(got) != want {
			t.Errorf("route %s has the parents %v", name, got)
		}
	}
}
