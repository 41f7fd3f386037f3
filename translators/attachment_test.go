package translators_test

import (
	"fmt"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
)

// benchPolicy guards one Mapping of benchDocuments. Every fourth policy also changes the backend.
func benchPolicy(i, requests int) string {
	extra := ""
	if i%40 == 0 {
		extra = `,"circuitBreaker":{"maxConnections":100}`
	}
	return fmt.Sprintf(`{"apiVersion":"chancery.dev/v1alpha1","kind":"RoutePolicy","metadata":{"name":"policy-%[1]d","namespace":"team-%[2]d"},"spec":{
		"targetRefs":[{"group":"getambassador.io","kind":"Mapping","name":"mapping-%06[1]d"}],
		"ipAllow":["10.%[3]d.%d.0/24"],"localRateLimit":{"requests":%d,"unit":"Second"}%s}}`, i, i%20, i/256, i%256, requests, extra)
}

// withPolicies returns n Mappings with a policy on every tenth.
func withPolicies(tb testing.TB, n int) *snapshot.Snapshot {
	objects := decodeAll(tb, benchDocuments(n, n/20, false))
	for i := 0; i < n; i += 10 {
		objects = append(objects, decodeAll(tb, []string{benchPolicy(i, 100+i)})...)
	}
	return snapshot.Empty().Derive(objects, nil, nil)
}

func TestRoutePolicyEditRecompilesOnlyItsTargets(t *testing.T) {
	var emitted []int
	for _, n := range []int{200, 1000} {
		s := withPolicies(t, n)
		c := newCompiler()
		if r := c.Compile(s); r.Counts.Attached != n/10 {
			t.Fatalf("%d routes have a policy, want %d: %v", r.Counts.Attached, n/10, r.Diagnostics)
		}
		s = s.Derive(decodeAll(t, []string{benchPolicy(40, 7)}), nil, nil)
		counts := c.Compile(s).Counts
		if emitted = append(emitted, counts.Emitted); counts.Lowered != 1 || counts.Linked != 0 || counts.Attached != 1 {
			t.Errorf("editing one policy among %d routes: %+v", n, counts)
		}
		if counts := c.Compile(s.Derive(decodeAll(t, []string{benchMapping(41, n/20, false, 1)}), nil, nil)).Counts; counts.Attached != 0 {
			t.Errorf("editing a route without a policy: %+v", counts)
		}
	}
	if emitted[0] != emitted[1] {
		t.Errorf("the number of emitted units grows with the input: %v", emitted)
	}
}
