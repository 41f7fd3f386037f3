package policies

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestJoinedRouteKeepsItsSettingsForTheAuthService(t *testing.T) {
	t.Parallel()
	for name, auth := range map[string]*ir.ExtAuthzRoute{"exemption": {Disabled: true}, "context": {Context: map[string]string{"a": "b"}}} {
		t.Run(name, func(t *testing.T) {
			route := &ir.Route{Filters: ir.RouteFilters{ir.FilterExtAuthz: auth}}
			claim := routeClaim(&objectState{object: &snapshot.Object{}, selection: &policySelection{}}, route, &resolution{})
			joined, err := withFields(&ir.RouteFragment{Route: &ir.Route{}}, claim.Spec)
			if err != nil {
				t.Fatal(err)
			}
			if !reflect.DeepEqual(joined.Route.Filters, route.Filters) {
				t.Errorf("got %+v, want %+v", joined.Route.Filters, route.Filters)
			}
		})
	}
}

func TestTimeoutIsOmittedOnlyIfNothingSetsOne(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		forward ir.Forward
		want    bool
	}{
		"no timeout":           {ir.Forward{}, true},
		"timeout":              {ir.Forward{TimeoutMillis: 1}, false},
		"written timeout of 0": {ir.Forward{IdleTimeoutMillis: new(int64(0))}, false},
	} {
		if got := omitsTimeout(&snapshot.Object{}, &ir.Route{Forward: &c.forward, Rule: 1}); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestMergedObjectMustBeValid(t *testing.T) {
	t.Parallel()
	original := syntheticClaims("Mapping")[0].object
	if _, err := withSpec(original, map[string]any{"prefix": 1}); !strings.HasPrefix(fmt.Sprint(err), "the merged object is invalid: ") {
		t.Errorf("got %v", err)
	}
}

func TestResultsAreComparedWithoutTheOrderOfRejections(t *testing.T) {
	t.Parallel()
	result := func(text string) *engine.Result { return &engine.Result{Value: []byte(text)} }
	for name, c := range map[string]struct {
		x, y *engine.Result
		want bool
	}{
		"order":           {result(`{"reject": [{"id": "a"}, {"id": "b"}]}`), result(`{"reject": [{"id": "b"}, {"id": "a"}]}`), true},
		"one undefined":   {result("{}"), nil, false},
		"invalid results": {result("1"), result("2"), false},
	} {
		if got := sameResult(c.x, c.y); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
