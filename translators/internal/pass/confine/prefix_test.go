package confine

import (
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestMatchesAgainstAGrantedPrefix(t *testing.T) {
	for _, c := range []struct {
		match          ir.Match
		below, reaches bool
	}{
		{ir.Match{PathKind: ir.PathSegments, Path: "/shop"}, true, true},
		{ir.Match{PathKind: ir.PathPrefix, Path: "/shop/"}, true, true},
		{ir.Match{PathKind: ir.PathPrefix, Path: "/shop"}, false, true},
		{ir.Match{PathKind: ir.PathPrefix, Path: "/SHOP/", IgnoreCase: true}, false, true},
		{ir.Match{PathKind: ir.PathPrefix, Path: "/shopping"}, false, false},
		{ir.Match{PathKind: ir.PathRegex, Path: "/shop/.*|/bank"}, false, true},
		{ir.Match{PathKind: ir.PathRegex, Path: "/bank/(a|b)"}, false, false},
		{ir.Match{PathKind: ir.PathRegex, Path: ".*", Headers: []ir.ValueMatch{pathCondition("/shop")}}, true, true},
		{ir.Match{PathKind: ir.PathExact, Path: "/sh"}, false, false},
		{ir.Match{PathKind: ir.PathSegments, Path: "/sh"}, false, true}, // unlike MayOverlap
	} {
		if b, r := below(&c.match, "/shop"), reaches(&c.match, "/shop"); b != c.below || r != c.reaches {
			t.Errorf("%+v: below = %v, reaches = %v", c.match, b, r)
		}
	}
}
