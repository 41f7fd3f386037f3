package ingress_test

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
)

func TestGuardsOfAdoptedClasses(t *testing.T) {
	t.Parallel()
	const (
		ignore = "chancery.dev/ignore-annotations: "
		open   = "a.test/"
		closed = "a.test/ 503"
	)
	root := rules("a.test/")
	service := func(annotation string) string {
		return withMetadata(objecttest.Manifest("Service", "web", "ports: [{port: 80}]"), "annotations: {"+annotation+"}")
	}
	peer := func(annotation string) string {
		return inClass("traefik", ingressDoc("other", annotation, rules("a.test/other")))
	}
	for _, c := range []struct{ name, class, annotations, other, routes, codes string }{
		{"guard of the host", "traefik", "", peer("traefik.ingress.kubernetes.io/router.tls.options: mtls"), closed, "CH-INGRESS-010"},
		{"guard of another path", "traefik", "", peer("traefik.ingress.kubernetes.io/router.middlewares: auth"), open, ""},
		{"another controller's guard of a Service", "traefik", "", service("konghq.com/plugins: jwt"), open, "CH-ATTACH-023"},
		{"ignored guard", "traefik", "traefik.ingress.kubernetes.io/router.middlewares: auth, " + ignore + "traefik.ingress.kubernetes.io/router.middlewares", "", open, ""},
		{"ignored scheme", "alb", ignore + "alb.ingress.kubernetes.io/scheme", "", open, ""},
		{"guard without a scheme", "alb", "alb.ingress.kubernetes.io/auth-type: oidc", "", closed, "CH-INGRESS-010"},
		{"HAProxy's use of the legacy prefix", "haproxy", "ingress.kubernetes.io/oauth: proxy", "", closed, "CH-INGRESS-010"},
		{"allow list for everyone", "nginx", nginx + "whitelist-source-range: '0.0.0.0/0,::/0'", "", open, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := newFixture(t, emissary.Options{AdoptIngressClasses: []string{"traefik", "alb", "haproxy"}}, inClass(c.class, ingressDoc("shop", c.annotations, root)), c.other)
			f := w.Lower(w.shop(), w.view())
			var codes []string
			for _, d := range f.Diagnostics {
				codes = append(codes, d.Code.ID)
			}
			wantValue(t, "routes", formatRoutes(f), c.routes)
			wantValue(t, "codes", strings.Join(codes, " "), c.codes)
		})
	}
}

func TestSolverSkipsTheGuardsOfItsIngress(t *testing.T) {
	t.Parallel()
	spec := strings.Replace(rules("a.test"+challenge, "a.test/"), "name: web", "name: cm-acme-http-solver-a", 1)
	w := newFixture(t, emissary.Options{}, ingressDoc("shop", nginx+"auth-url: http://auth", spec))
	wantValue(t, "routes", formatRoutes(w.Lower(w.shop(), w.view())), "a.test"+challenge+", a.test/ 503")
	wantValue(t, "solvers", strings.Join(w.outline().Solvers, " "), "spec.rules[0].http.paths[0]")
}
