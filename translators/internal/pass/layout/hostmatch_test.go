package layout

import (
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestOnlyDNSNamesAndTheirWildcardsArePlain(t *testing.T) {
	t.Parallel()
	for pattern, want := range map[string]bool{
		"a.test": true, "*.test": true, "a-b_c.test": true, "a.test1": true,
		"": false, "*.": false, ".test": false, "A.test": false, "www.*": false,
		"*.test1": false, // The digit could be the end of a port.
	} {
		if got := isPlainPattern(pattern); got != want {
			t.Errorf("isPlainPattern(%q) = %t, want %t", pattern, got, want)
		}
	}
}

func TestNarrowestConditionGivesARouteItsHost(t *testing.T) {
	t.Parallel()
	type row struct {
		route *ir.Route
		want  string
	}
	runRows(t, map[string]row{
		"the first of two names":     {route("/", exactHost("a.test"), exactHost("b.test")), "a.test"},
		"the first of two wildcards": {route("/", hostSuffix(".a.test"), hostSuffix(".test")), "*.a.test"},
		"a name after a wildcard":    {route("/", hostSuffix(".test"), exactHost("a.test")), "a.test"},
		"another header":             {route("/", ir.ValueMatch{Name: "origin", Kind: ir.ValueExact, Value: "a.test"}), "*"},
		"only an upper bound":        {route("/", hostPrefix("a.test:8")), "*"},
		"a prefix of the name":       {route("/", hostPrefix("www.")), "*"},
	}, func(t *testing.T, c row) {
		testenv.Equal(t, "result", newTable(nil).info(c.route).host.Name, c.want)
	})
}

func TestOptionalTrailingDotSelectsBothNames(t *testing.T) {
	t.Parallel()
	withDot := hostRegex(`(?i)a\.test\.?(?::[0-9]*)?`)
	type row struct {
		condition ir.ValueMatch
		want      []string
	}
	runRows(t, map[string]row{
		"required with a dot":    {withDot, []string{"a.test", "a.test."}},
		"required without a dot": {exactHost("a.test"), []string{"a.test"}},
		"excluded with a dot":    {inverted(withDot), []string{"b.test"}},
		"excluded without a dot": {inverted(exactHost("a.test")), []string{"a.test.", "b.test"}},
	}, func(t *testing.T, c row) {
		info := newTable(nil).info(route("/", c.condition))
		got := slices.DeleteFunc([]string{"a.test", "a.test.", "b.test"}, func(name string) bool {
			return !info.mayMatch(name, ir.WithoutPort)
		})
		testenv.Equal(t, "result", got, c.want)
	})
}

func TestEachVariantHasItsOwnConditions(t *testing.T) {
	t.Parallel()
	l, r := newTable(nil), route("/", exactHost("a.test:80"))
	for _, c := range []struct {
		stripped bool
		selector selector
		want     []ir.ValueMatch
	}{
		{true, selector{domain: "a.test"}, []ir.ValueMatch{hostPrefix("a.test")}},
		{false, selector{domain: "a.test"}, []ir.ValueMatch{hostPrefix("a.test"), exactHost("a.test:80")}},
		{true, selector{domain: "*.test"}, []ir.ValueMatch{hostSuffix(".test")}},
		{true, selector{domain: "*.test", anyPort: true}, []ir.ValueMatch{hostRegex(`(?i).*\.test(?::[^:\]]*)?`)}},
	} {
		got := l.variant(r, c.stripped, c.selector)
		testenv.Equal(t, "result", got.Match.Headers, c.want)
		if l.variant(r, c.stripped, c.selector) != got {
			t.Errorf("the variant for %+v does not keep its pointer", c.selector)
		}
	}
}
