package brake

import (
	"encoding/json"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
)

func TestLimitSparesAResponseThatBlocks(t *testing.T) {
	t.Parallel()
	responding := func(status int64, route string) *snapshot.Object {
		spec := &v1alpha1.RoutePolicySpec{
			TargetRefs: []v1alpha1.TargetRef{{Kind: "HTTPRoute", Name: route}},
			Response:   &v1alpha1.Response{Status: status},
		}
		kind := v1alpha1.KindRoutePolicy
		raw, _ := json.Marshal(map[string]any{"spec": spec}) // plain data
		return &snapshot.Object{Ref: snapshot.Ref{Group: kind.Group, Kind: kind.Kind}, Spec: spec, Raw: raw}
	}
	for name, c := range map[string]struct {
		object, stored *snapshot.Object
		isCovered      bool
	}{
		"a new 403":             {responding(403, "metrics"), nil, false},
		"a 404 in place of 200": {responding(404, "metrics"), responding(200, "metrics"), false},
		"another target":        {responding(403, "admin"), responding(403, "metrics"), false},
		"a maintenance page":    {responding(503, "web"), nil, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if got := Covers(c.object, c.stored); got != c.isCovered {
				t.Errorf("covered is %t, want %t", got, c.isCovered)
			}
		})
	}
}
