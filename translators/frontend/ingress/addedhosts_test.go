package ingress_test

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const (
	alias     = nginx + "server-alias: b.example"
	www       = nginx + "from-to-www-redirect: 'true'"
	canary    = nginx + "canary: 'true'"
	snippet   = nginx + "server-snippet: 'deny all;'"
	challenge = "/.well-known/acme-challenge/token"
)

// addHosts adds the hosts that annotations ask for to the fragments of app/shop.
func (w *fixture) addHosts(f *ir.Fragments, grants *tenancy.Grants) *ir.Fragments {
	w.AddHosts(f, w.outline(), w.view(), grants, func(string) bool { return true })
	return f
}

func TestAnnotationsAddHosts(t *testing.T) {
	t.Parallel()
	root := rules("a.test/")
	for _, c := range []struct{ name, annotations, spec, other, routes, messages string }{
		{name: "two aliases", annotations: nginx + "server-alias: 'b.example, c.example'", spec: root, routes: "a.test/, b.example/, c.example/"},
		{name: "alias of the first host", annotations: alias, spec: rules("/any", "a.test/", "c.test/c"), routes: "*/any, a.test/, c.test/c, b.example/"},
		{name: "alias of an older Ingress", annotations: alias, spec: root, other: ingressDoc("older", alias, rules("a.test/older")), routes: "a.test/, b.example/"},
		{name: "alias of a canary", spec: root, other: ingressDoc("canary", alias+", "+canary, root), routes: "a.test/"},
		{name: "challenge for the alias", annotations: alias, spec: rules("a.test/", "b.example"+challenge), routes: "a.test/, b.example" + challenge + ", b.example/"},
		{name: "no host", annotations: alias, spec: rules("/"), routes: "*/", messages: `host "b.example" is not added: "*" is not an exact host name`},
		{name: "redirect from www", annotations: www, spec: root, routes: "a.test/, www.a.test/ 308 a.test"},
		{name: "redirect to www", annotations: www, spec: rules("www.a.test/"), routes: "www.a.test/, a.test/ 308 www.a.test"},
		{name: "redirect of another Ingress", spec: root, other: ingressDoc("other", www, rules("a.test/other")), routes: "a.test/"},
		{name: "redirect although a Mapping has the host", annotations: www, spec: root,
			other: objecttest.Manifest("Mapping", "m", "hostname: a.test, prefix: /m, service: web"), routes: "a.test/, www.a.test/ 308 a.test"},
		{name: "alias and redirect for one name", annotations: www + ", " + nginx + "server-alias: www.a.test", spec: root, routes: "a.test/, www.a.test/",
			messages: `host "www.a.test" is not added: Ingress/app/shop already adds it`},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := newFixture(t, emissary.Options{}, ingressDoc("shop", c.annotations, c.spec), c.other)
			f := w.addHosts(w.translateClaimed(), nil)
			wantValue(t, "routes", formatRoutes(f), c.routes)
			wantValue(t, "messages", formatMessages(f), c.messages)
		})
	}
}

func TestOtherObjectsPreventAnAlias(t *testing.T) {
	t.Parallel()
	const (
		uses        = " uses that name"
		shares      = `namespace blog shares the host "a.test"`
		unusable    = "Ingress/blog/other asks for client certificates on that name, but one of its Secrets is unusable"
		clientCheck = nginx + "auth-tls-secret: pair"
		listsAlias  = "tls: [{hosts: [b.example], secretName: pair}]"
		listsHost   = "tls: [{hosts: [a.test], secretName: pair}]"
	)
	other := func(annotations, spec string) string { return ingressDoc("blog/other", annotations, spec) }
	pair := secretDoc("blog", "pair", "b.example")
	onlyCA := strings.Replace(secretDoc("blog", "ca"), "tls.", "unused.", 2)
	for _, c := range []struct{ name, other, reason string }{
		{"rule", other("", rules("b.example/")), "Ingress/blog/other" + uses},
		{"rule of another controller", inClass("other", other("", rules("b.example/"))), ""},
		{"rule of a canary", other(canary, rules("b.example/")), ""},
		{"Mapping with host", objecttest.Manifest("Mapping", "m", "host: B.example, prefix: /, service: web"), "Mapping/app/m" + uses},
		{"Mapping with host_regex", objecttest.Manifest("Mapping", "m", "host: b.*, host_regex: true, prefix: /, service: web"), "Mapping/app/m" + uses},
		{"Mapping whose hostname overrides host_regex", objecttest.Manifest("Mapping", "m", "hostname: c.test, host: b.*, host_regex: true, prefix: /, service: web"), ""},
		{"certificate for the alias", other("", listsAlias), ""},
		{"rule for the original host", other("", rules("a.test/other")), shares},
		{"usable client check", other(clientCheck, listsAlias), ""},
		{"missing CA", other(nginx+"auth-tls-secret: absent", listsAlias), unusable},
		{"ignored client check", other(nginx+"auth-tls-secret: absent, chancery.dev/ignore-annotations: "+nginx+"auth-tls-secret", listsAlias), ""},
		{"client check without a key pair", other(clientCheck, "tls: [{hosts: [b.example], secretName: ca}]"), unusable},
		{"certificate for the original host", other("", listsHost), ""},
		{"certificate and a rule without a host", other("", listsHost+", "+rules("/")), shares},
		{"certificate and a guard", other(snippet, listsHost), shares},
		{"wildcard for the original host", other("", rules("*.test/")), ""},
		{"guarded wildcard", other(snippet, rules("*.test/")), `it would lack the routes and guards that Ingress/blog/other has for "a.test"`},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := newFixture(t, emissary.Options{}, ingressDoc("shop", alias, rules("a.test/")), c.other, pair, onlyCA)
			f := w.addHosts(w.translateClaimed(), nil)
			routes, messages := "a.test/, b.example/", ""
			if c.reason != "" {
				routes, messages = "a.test/", `host "b.example" is not added: `+c.reason
			}
			wantValue(t, "routes", formatRoutes(f), routes)
			wantValue(t, "messages", formatMessages(f), messages)
		})
	}
}

// The Wasm module closes the routes of the original host, and so their copies.
func TestUnusableClientCheckOfTheOriginalHostDoesNotPreventItsAlias(t *testing.T) {
	t.Parallel()
	w := newFixture(t, emissary.Options{}, secretDoc("app", "pair"),
		ingressDoc("shop", alias+", "+nginx+"auth-tls-secret: absent", "tls: [{hosts: [a.test, b.example], secretName: pair}], "+rules("a.test/")))
	f := w.LowerWith(w.shop(), w.view(), ingress.Claims{Failed: true})
	wantValue(t, "routes", formatRoutes(w.addHosts(f, nil)), "a.test/ 503, b.example/ 503")
}

func TestTenantWithoutAGrantCannotPreventAnAlias(t *testing.T) {
	t.Parallel()
	grants := tenancy.New(tenancy.Enforce, []string{"gw"}, []*tenancy.Tenant{
		{Name: "shop", Namespaces: []string{"app"}, Hosts: []string{"a.test", "b.example"}},
		{Name: "blog", Namespaces: []string{"blog"}, Paths: []tenancy.Path{{Host: "api.test", Prefix: "/blog"}}},
	})
	w := newFixture(t, emissary.Options{}, ingressDoc("shop", alias, rules("a.test/")), ingressDoc("blog/other", "", rules("b.example/")))
	wantValue(t, "routes", formatRoutes(w.addHosts(w.translateClaimed(), grants)), "a.test/, b.example/")
}

func TestAliasRedirectsOnlyToHTTPSUnderItsOwnName(t *testing.T) {
	t.Parallel()
	w := newFixture(t, emissary.Options{}, ingressDoc("shop", alias, rules("a.test/https", "a.test/plain", "a.test/away")))
	f := w.translateClaimed()
	f.Routes[0].Route.Redirect = &ir.Redirect{Code: 308, HTTPS: true, Host: "a.test"}
	f.Routes[1].Route.Redirect = &ir.Redirect{Code: 301, Host: "a.test"}
	f.Routes[2].Route.Redirect = &ir.Redirect{Code: 301, HTTPS: true, Host: "c.test"}
	wantValue(t, "routes", formatRoutes(w.addHosts(f, nil)),
		"a.test/https 308 a.test, a.test/plain 301 a.test, a.test/away 301 c.test, b.example/https 308 b.example, b.example/plain 301 a.test, b.example/away 301 c.test")
}

func TestAliasGetsThePassthroughRouteOfItsHost(t *testing.T) {
	t.Parallel()
	w := newFixture(t, emissary.Options{}, ingressDoc("shop", alias, rules("a.test/")))
	f := &ir.Fragments{TCPRoutes: []*ir.TCPRouteFragment{{SNI: "a.test", Cluster: "a"}, {SNI: "c.test", Cluster: "c"}}}
	var got []string
	for _, r := range w.addHosts(f, nil).TCPRoutes {
		got = append(got, r.SNI+" "+r.Cluster)
	}
	wantValue(t, "TCP routes", strings.Join(got, ", "), "a.test a, c.test c, b.example a")
}

func TestCertificateOfAnAlias(t *testing.T) {
	t.Parallel()
	const (
		listed = "{hosts: [a.test], secretName: a}"
		copied = "[a.test app/a] [b.example app/a]"
	)
	secrets := []string{secretDoc("app", "a", "a.test"), secretDoc("app", "both", "a.test", "b.example"), secretDoc("gw", "default")}
	for _, c := range []struct {
		name, tls, context string
		want               string
	}{
		{name: "default certificate", tls: listed, want: "[a.test app/a]"},
		{name: "valid for both names", tls: "{hosts: [a.test], secretName: both}", want: "[a.test app/both] [b.example app/both]"},
		{name: "valid certificate of another host", tls: listed + ", {hosts: [c.test], secretName: both}", want: "[a.test app/a] [c.test app/both]"},
		{name: "own certificate", tls: listed + ", {hosts: [b.example], secretName: both}", context: "ca_secret: a", want: "[a.test app/a] [b.example app/both]"},
		{name: "missing Secret", tls: "{hosts: [a.test], secretName: absent}", want: "[a.test]"},
		// The default certificate would bypass these settings.
		{name: "client CA", tls: listed, context: "ca_secret: a", want: copied},
		{name: "lowest TLS version", tls: listed, context: "min_tls_version: v1.3", want: copied},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			docs := []string{ingressDoc("shop", alias, "tls: ["+c.tls+"], "+rules("a.test/")), objecttest.Manifest("TLSContext", "shop-0-0-context", c.context)}
			w := newFixture(t, emissary.Options{DefaultCertificate: "gw/default"}, append(docs, secrets...)...)
			wantValue(t, "hosts", formatHosts(w.addHosts(w.translateClaimed(), nil)), c.want)
		})
	}
}

func TestHostThatOnlyRedirectsPointsToTheAnnotation(t *testing.T) {
	t.Parallel()
	w := newFixture(t, emissary.Options{}, secretDoc("app", "a"), ingressDoc("shop", www, "tls: [{hosts: [a.test], secretName: a}], "+rules("a.test/")))
	f := w.addHosts(w.translateClaimed(), nil)
	wantValue(t, "hosts", formatHosts(f), "[a.test app/a] [www.a.test app/a]")
	wantValue(t, "original", f.Hosts[0].At, "spec.tls[0].hosts[0]")
	wantValue(t, "added", f.Hosts[1].At, "metadata.annotations."+nginx+"from-to-www-redirect")
}
