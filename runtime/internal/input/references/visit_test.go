package references

import (
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
)

func TestRoutesAreNotDecodedAgain(t *testing.T) {
	t.Parallel()
	const route = `parentRefs: [{name: g, namespace: infra}, {name: s, group: "", kind: Service}], rules: [{}, {backendRefs: [{name: a, port: 80}],
 filters: [{type: RequestMirror, requestMirror: {backendRef: {name: b, port: 81}}}]}]`
	for _, c := range []struct {
		kind, spec string
		references int
	}{
		{"HTTPRoute", route, 4},
		{"GRPCRoute", route, 4},
		{"HTTPRoute", "rules: [{filters: [{type: ExternalAuth, externalAuth: {backendRef: {name: a, port: 80}}}]}]", 1},
		{"Mapping", "prefix: /, service: a.b, tls: c, resolver: d", 3},
		{"Ingress", `ingressClassName: c, tls: [{}, {secretName: s}], defaultBackend: {service: {name: a, port: {name: web}}},
 rules: [{}, {http: {paths: [{backend: {service: {name: b, port: {number: 80}}}}]}}]`, 4},
	} {
		untyped := objecttest.Decode(t, objecttest.Manifest(c.kind, "web", "unknown: 1, "+c.spec))
		untyped.Spec = nil
		want := Of(untyped)

		o := objecttest.Decode(t, objecttest.Manifest(c.kind, "web", c.spec))
		Of(o) // an Ingress is decoded on first use
		o.Raw = nil
		if got := Of(o); len(got) != c.references || !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %d references: %v", c.kind, got, c.references, want)
		}
	}
}
