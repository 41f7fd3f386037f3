package ingress_test

import (
	"testing"

	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestDefaultBackendOfNginxFollowsARuleWithoutAHost(t *testing.T) {
	t.Parallel()
	w := newFixture(t, emissary.Options{}, ingressDoc("shop", "", "defaultBackend: "+webBackend+", "+rules("/a")))
	f := w.Lower(w.shop(), w.view())
	wantValue(t, "routes", formatRoutes(f), "*/a, */")
	wantValue(t, "the path is a default backend", ingress.IsDefaultBackend(f.Routes[0].Route), false)
	wantValue(t, "the last route is a default backend", ingress.IsDefaultBackend(f.Routes[1].Route), true)
	wantValue(t, "nil is a default backend", ingress.IsDefaultBackend(nil), false)
}

func TestOnlyThePlatformsDefaultBackendCoversOtherNamespaces(t *testing.T) {
	t.Parallel()
	for platform, want := range map[string]ir.Yield{"app": 0, "blog": ir.YieldToOtherNamespaces} {
		t.Run(platform, func(t *testing.T) {
			t.Parallel()
			w := newFixture(t, emissary.Options{PlatformNamespaces: []string{platform}}, inClass("chancery", ingressDoc("shop", "", "defaultBackend: "+webBackend)))
			wantValue(t, "yields", w.Lower(w.shop(), w.view()).Routes[0].Yields, want)
		})
	}
}

func TestRoutesOfADefaultBackend(t *testing.T) {
	t.Parallel()
	const others = ir.YieldToOtherNamespaces
	for _, c := range []struct {
		name, class, annotations, spec, routes string
		// yields is that of the last route.
		yields      ir.Yield
		diagnostics int
	}{
		{"ingress-nginx without rules", "nginx", "", "", "*/", others | ir.YieldToIngresses, 0},
		{"wildcard rule", "nginx", "", rules("*.test/a"), "*.test/a, *.test/", others, 0},
		{"guarded", "nginx", snippet, rules("a.test/a"), "a.test/a 503, a.test/ 503", 0, 1},
		{"platform's Ingress with rules", "chancery", "", rules("a.test/a"), "a.test/a, a.test/, */", others, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := newFixture(t, emissary.Options{PlatformNamespaces: []string{"app"}},
				inClass(c.class, ingressDoc("shop", c.annotations, "defaultBackend: "+webBackend+", "+c.spec)))
			f := w.Lower(w.shop(), w.view())
			wantValue(t, "routes", formatRoutes(f), c.routes)
			wantValue(t, "yields", f.Routes[len(f.Routes)-1].Yields, c.yields)
			wantValue(t, "diagnostics", len(f.Diagnostics), c.diagnostics)
		})
	}
}
