package access

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func randomMatch(r *rand.Rand) *ir.Match {
	kinds := []ir.PathKind{ir.PathPrefix, ir.PathExact, ir.PathSegments, ir.PathRegex}
	m := &ir.Match{PathKind: kinds[r.IntN(len(kinds))], Path: "/", IgnoreCase: r.IntN(5) == 0}
	for range 1 + r.IntN(4) {
		m.Path += string("abB/"[r.IntN(4)])
	}
	if m.PathKind == ir.PathRegex {
		m.Path = fmt.Sprintf([]string{"%s.*", "(%s)", "(?i)%s", ".*%s"}[r.IntN(4)], m.Path)
	}
	if host := []string{"", "a.test", "b.test"}[r.IntN(3)]; host != "" {
		m.Headers = []ir.ValueMatch{{Name: hostField, Kind: ir.ValueExact, Value: host}}
	}
	return m
}

func TestMatchSetAgreesWithEachPair(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for size := range 12 {
		var matches []*ir.Match
		for range size {
			matches = append(matches, randomMatch(r))
		}
		set := NewMatchSet(matches)
		for range 50 {
			narrow := randomMatch(r)
			want := slices.ContainsFunc(matches, func(wide *ir.Match) bool { return Contains(wide, narrow) })
			testenv.Equal(t, fmt.Sprintf("a set of %d contains %+v", size, *narrow), set.Contains(narrow), want)
		}
	}
}

func TestEditCountsTheFieldsThatItOmits(t *testing.T) {
	labeled := func(value string) string {
		var labels []string
		for i := range 130 {
			labels = append(labels, fmt.Sprintf("l%03d: %s", i, value))
		}
		return "---\n{apiVersion: v1, kind: Service, metadata: {name: s, namespace: shop, labels: {" + strings.Join(labels, ", ") + "}}, spec: {ports: [{port: 80}]}}\n"
	}
	edit := newCauses(compile(t, labeled("a")), compile(t, labeled("b"))).edit(snapshot.Ref{Kind: "Service", Namespace: "shop", Name: "s"})
	testenv.Equal(t, "listed and omitted fields", [2]int{len(edit.Fields), edit.MoreFields}, [2]int{100, 30})
	if text := edit.String(); !strings.HasSuffix(text, "l004 and 125 more of Service/shop/s") {
		t.Errorf("got %q", text)
	}
}
