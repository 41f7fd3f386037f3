package translators_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
)

const selectingPolicies = 100

// labelledMapping returns a Mapping of benchDocuments with the label that one of its namespace's policies selects.
func labelledMapping(i, n, group int) string {
	return strings.Replace(benchMapping(i, n/20, false, 3000), `"metadata":{`, fmt.Sprintf(`"metadata":{"labels":{"group":"g%d"},`, group), 1)
}

// selectedRoutes compiles n Mappings, each of which one of the policies selects. edit moves one Mapping to another policy.
func selectedRoutes(tb testing.TB, n int) (edit func() *translators.Result) {
	var documents []string
	for i := range n {
		documents = append(documents, labelledMapping(i, n, i%selectingPolicies))
	}
	for i := range selectingPolicies {
		documents = append(documents, fmt.Sprintf(`{"apiVersion":"chancery.dev/v1alpha1","kind":"RoutePolicy","metadata":{"name":"policy-%[1]d","namespace":"team-%[2]d"},
			"spec":{"targetSelectors":[{"matchLabels":{"group":"g%[1]d"}}],"ipAllow":["10.0.%[1]d.0/24"]}}`, i, i%20))
	}
	s := snapshot.Empty().Derive(decodeAll(tb, benchDocuments(n, n/20, false)), nil, nil).Derive(decodeAll(tb, documents), nil, nil)
	c := newCompiler()
	if r := c.Compile(s); r.Counts.Attached != n || r.Errors() > 0 {
		tb.Fatalf("%d routes have a policy, want %d: %v", r.Counts.Attached, n, r.Diagnostics)
	}
	versions, edits := decodeAll(tb, []string{labelledMapping(41, n, 61), labelledMapping(41, n, 41)}), 0
	return func() *translators.Result {
		s = s.Derive(versions[edits%2:][:1], nil, nil)
		edits++
		r := c.Compile(s)
		if counts := r.Counts; counts.Lowered != 1 || counts.Linked != 1 || counts.Attached != 1 {
			tb.Fatalf("editing one label among %d routes: %+v", n, counts)
		}
		return r
	}
}

func TestLabelEditRecompilesOnlyItsRoute(t *testing.T) {
	small, large := selectedRoutes(t, 200)(), selectedRoutes(t, 10_000)()
	if small.Counts.Emitted == 0 || small.Counts.Emitted != large.Counts.Emitted {
		t.Errorf("%d units are emitted among 200 routes, and %d among 10,000", small.Counts.Emitted, large.Counts.Emitted)
	}
	for _, s := range large.Statuses {
		if len(s.Parents) != 16 {
			t.Fatalf("%s has %d ancestors, want 16", s.Object, len(s.Parents))
		}
	}
	if len(large.Statuses) != selectingPolicies {
		t.Errorf("%d policies have a status", len(large.Statuses))
	}
}

// BenchmarkLabelEdit moves one of 10,000 routes from one of 100 selecting policies to another.
func BenchmarkLabelEdit(b *testing.B) {
	edit := selectedRoutes(b, 10_000)
	for b.Loop() {
		edit()
	}
}
