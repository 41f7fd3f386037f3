package effective

import (
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestRouteIsExposedUnlessARedirectCoversIt(t *testing.T) {
	for _, c := range []struct {
		redirect, route ir.Match
		exposed         int
	}{
		{ir.Match{PathKind: ir.PathSegments, Path: "/a"}, ir.Match{PathKind: ir.PathExact, Path: "/a/b"}, 0},
		{ir.Match{PathKind: ir.PathPrefix, Path: "/a/"}, ir.Match{PathKind: ir.PathSegments, Path: "/a/"}, 1},
		{ir.Match{PathKind: ir.PathPrefix, Path: "/a"}, ir.Match{PathKind: ir.PathPrefix, Path: "/a", IgnoreCase: true}, 1},
	} {
		c.redirect.Headers = []ir.ValueMatch{{Name: "x-forwarded-proto", Kind: ir.ValueExact, Value: "https", Invert: true}}
		routes := []*ir.Route{{Match: c.redirect, Redirect: &ir.Redirect{HTTPS: true}}, {Match: c.route, Forward: &ir.Forward{}}}
		if got := len(exposedRoutes(routes)); got != c.exposed {
			t.Errorf("%+v before %+v: %d routes are exposed, want %d", c.redirect, c.route, got, c.exposed)
		}
	}
}
