package attach

import (
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestRewriteToARestrictedPathNamesThePrefixToAdd(t *testing.T) {
	t.Parallel()
	const help = "add /shop/metrics to restrictedPaths.prefixes in a RoutePolicy for this route, or change the rewrite"
	restricted := guardOf("p", "restrictedPaths", ir.Feature{RestrictedPaths: &ir.RestrictedPaths{Prefixes: []string{"/metrics"}}})
	for name, c := range map[string]struct {
		forward ir.Forward
		want    string
	}{
		"a prefix":          {ir.Forward{PrefixRewrite: new("/")}, help},
		"a literal pattern": {ir.Forward{RegexRewrite: &ir.RegexRewrite{Pattern: "^/shop/", Substitution: "/"}}, help},
		"a variable pattern": {ir.Forward{RegexRewrite: &ir.RegexRewrite{Pattern: "^/shop/(.*)", Substitution: `/\1`}},
			help + "; a pattern with a variable part, such as /v[0-9]+/, has more paths than a list can cover"},
	} {
		t.Run(name, func(t *testing.T) {
			a := &attachedRoute{route: forwarding(ir.PathPrefix, "/shop/", httpRef).WithFeatures(restricted)}
			a.route.Forward = &c.forward
			newPass().checkRestrictedRewrite(a)
			if len(a.diagnostics) != 1 || a.diagnostics[0].Help != c.want {
				t.Errorf("got %v, want the help %q", a.diagnostics, c.want)
			}
		})
	}
}

func TestPrefixToListOmitsTheSegmentsThatTheClientChooses(t *testing.T) {
	t.Parallel()
	restricted := guardOf("p", "restrictedPaths", ir.Feature{RestrictedPaths: &ir.RestrictedPaths{Prefixes: []string{"/metrics"}}})
	for _, c := range []struct{ match, path, forwarded, want string }{
		{"/shop/", "/shop/metrics/x.css", "/metrics/x.css", "/shop/metrics"},
		{"/shop/", "/shop/stats", "/metrics/all", "/shop/stats"},
		{"/shop/a", "/shop/a", "/metrics/a", "/shop/a"},
		{"/", "/a", "/metrics/a", "/a"},
	} {
		t.Run(c.path, func(t *testing.T) {
			if got := prefixToList(forwarding(ir.PathPrefix, c.match).WithFeatures(restricted), c.path, c.forwarded); got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}
