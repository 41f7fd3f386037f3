package translators_test

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestIngressDefaultsSkipTheRoutesOfNginx(t *testing.T) {
	t.Parallel()
	site := servicesNamed("web") + manifestOf("IngressClass", "own", "controller: chancery.dev/ingress-controller") +
		"---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: chancery-defaults, namespace: default}, " +
		"data: {defaults.yaml: 'ingressDefaults: HTTPRoute'}}\n"
	front := ingress.New(emissary.New(emissary.Options{Namespace: "default", AdoptIngressClasses: []string{"nginx"}}))
	module := ingress.Claims{Annotation: func(*snapshot.Object, string) bool { return true }}
	for _, c := range []struct {
		name, class, annotation string
		applies                 bool
	}{
		{"own class", "own", "", true},
		{"class of nginx", "nginx", "", false},
		{"applied annotation", "own", "nginx.ingress.kubernetes.io/service-upstream: 'true'", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := load(t, "in.yaml", site+manifestOf("Ingress", "web, annotations: {"+c.annotation+"}",
				"ingressClassName: "+c.class+", defaultBackend: {service: {name: web, port: {number: 80}}}"))
			out := front.LowerWith(s.Get(ingress.Kind, "app", "web"), snapshot.NewView(s), module)
			usesEndpoints, noTimeout := out.Clusters[0].Discovery == ir.DiscoveryEDS, out.Routes[0].Route.Defaults.NoTimeout
			if usesEndpoints != c.applies || noTimeout != c.applies {
				t.Errorf("endpoints: %t, no timeout: %t, want %t", usesEndpoints, noTimeout, c.applies)
			}
		})
	}
}
