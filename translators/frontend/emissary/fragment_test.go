package emissary

import (
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestFragmentIsOrderedLikeAMapping(t *testing.T) {
	t.Parallel()
	got, err := Fragment(&snapshot.Object{}, "a.test", &ir.Route{Match: ir.Match{PathKind: ir.PathExact, Path: "/a"}})
	if err != nil {
		t.Fatal(err)
	}
	const spec = "hostname: a.test, prefix: /a, prefix_exact: true, service: web"
	mapping := route(t, translateMapping(t, spec))
	wantValue(t, "hosts", got.Hosts, ir.HostPattern{Kind: ir.HostGlob, Value: "a.test"})
	wantValue(t, "group", got.Group, mapping.Group)
	wantValue(t, "order", got.Order, mapping.Order)

	Reorder(got)
	wantValue(t, "order of an exact Ingress path", got.Order, route(t, translateMapping(t, spec+", precedence: 1")).Order)
}

func TestWildcardHostKeepsItsPort(t *testing.T) {
	t.Parallel()
	r := route(t, translateMapping(t, "hostname: '*:8080', prefix: /, service: web"))
	equal(t, "authority", r.Authority, compact(t, ir.ValueMatch{Name: ":authority", Kind: ir.ValueSuffix, Value: ":8080", IgnoreCase: true}))
}

func TestSecretsOfAWasmModule(t *testing.T) {
	t.Parallel()
	cert, key := newPair(time.Time{})
	secrets := documents(
		secretDoc("app/pair", "Opaque", "tls.crt", cert, "tls.key", key, "ca.crt", cert),
		secretDoc("certs/pair", "Opaque", "tls.crt", cert, "tls.key", key, "ca.crt", cert),
		secretDoc("app/ca", "Opaque", "ca.crt", cert),
		secretDoc("app/keyless", "Opaque", "tls.crt", cert, "ca.crt", cert),
	)
	const (
		missing  = "there is no Secret app/absent"
		notOwn   = "the Secret must be in namespace app"
		unlisted = "the Secret is in namespace blog; copy it to app, or list its namespace in the setting ingress-secret-namespaces"
	)
	describe := func(s *ir.Secret, err error) string {
		switch {
		case err != nil:
			return err.Error()
		case s == nil:
			return "none"
		}
		return s.Name
	}
	for _, c := range []struct{ name, kind, reference, ca, certificate string }{
		{"own namespace", "Ingress", "pair", "app/pair/client-ca", "app/pair"},
		{"listed namespace", "Ingress", "certs/pair", "certs/pair/client-ca", "certs/pair"},
		{"listed namespace for another kind", "HTTPRoute", "certs/pair", notOwn, notOwn},
		{"other namespace", "Ingress", "blog/pair", unlisted, unlisted},
		{"missing", "Ingress", "absent", missing, missing},
		{"only a CA", "Ingress", "ca", "app/ca/client-ca", "none"},
		{"no key", "Ingress", "keyless", "app/keyless/client-ca", "the key (tls.key) of Secret app/keyless is empty or missing"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := newFixture(t, secrets, func(o *Options) { o.IngressSecretNamespaces = []string{"certs"} })
			o := &snapshot.Object{Ref: snapshot.Ref{Kind: c.kind, Namespace: "app", Name: "shop"}}
			wantValue(t, "CA", describe(w.ClientCA(o, c.reference, w.view())), c.ca)
			wantValue(t, "certificate", describe(w.ClientCertificate(o, c.reference, w.view())), c.certificate)
		})
	}
}
