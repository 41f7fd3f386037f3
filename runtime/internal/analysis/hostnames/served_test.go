package hostnames

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestServedOmitsOnlyWhollyExcludedNames(t *testing.T) {
	t.Parallel()
	not := func(kind ir.ValueKind, value string) ir.ValueMatch {
		return ir.ValueMatch{Name: ir.HostHeader, Kind: kind, Value: value, Invert: true, IgnoreCase: kind != ir.ValueRegex}
	}
	for name, c := range map[string]struct {
		conditions []ir.ValueMatch
		want       string
	}{
		"a name":           {[]ir.ValueMatch{not(ir.ValueRegex, `(?i)a\.test\.?(:[0-9]*)?`)}, "x.a.test x.y.a.test *.a.test *.test"},
		"a name, twice":    {[]ir.ValueMatch{not(ir.ValueExact, "a.test"), not(ir.ValuePrefix, "a.test:")}, "x.a.test x.y.a.test *.a.test *.test"},
		"not with a port":  {[]ir.ValueMatch{not(ir.ValueExact, "a.test")}, "a.test x.a.test x.y.a.test *.a.test *.test"},
		"a wildcard":       {[]ir.ValueMatch{not(ir.ValueRegex, `(?i).+\.a\.test\.?(:[0-9]*)?`)}, "a.test *.test"},
		"a one-label rule": {[]ir.ValueMatch{not(ir.ValueRegex, `(?i)[^.]+\.a\.test\.?(?::[0-9]*)?`)}, "a.test x.y.a.test *.a.test *.test"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			names := Served(&ir.Match{Headers: c.conditions}, strings.Fields("a.test x.a.test x.y.a.test *.a.test *.test"))
			if got := strings.Join(names, " "); got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}
