package translators_test

import (
	"testing"

	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
)

func TestWildcardIngressYieldsOnlyToExactHostsOfThisInstallation(t *testing.T) {
	t.Parallel()
	r := compileAdoptedIngresses(t, emissary.Options{},
		manifestOf("Ingress", "wide", ingressRule("chancery", "*.shop.test", "/api", "web"))+
			manifestOf("Ingress", "ours", ingressRule("chancery", "a.shop.test", "/", "next"))+
			manifestOf("Ingress", "foreign", ingressRule("traefik", "b.shop.test", "/", "next")))
	expectRoutes(t, r, "a.shop.test/api => next.app:80", "b.shop.test/api => web.app:80", "c.shop.test/api => web.app:80")
}
