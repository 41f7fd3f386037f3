package translators_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// withAddedHosts translates the Ingress app/shop, as if a Wasm module asked for its added hosts.
func withAddedHosts(t *testing.T, o emissary.Options, grants *tenancy.Grants, input string) *ir.Fragments {
	f, v := ingress.New(emissary.New(o)), snapshot.NewView(load(t, "in.yaml", ingressBase+input))
	shop := v.Get(ingress.Kind, "app", "shop")
	out := f.Lower(shop, v)
	f.AddHosts(out, f.Outline(shop, v, &ingress.HostCache{}), v, grants, func(string) bool { return true })
	return out
}

func aliasedIngress(id, host, more string) string {
	return manifestOf("Ingress", id+", annotations: {"+nginx+"server-alias: store.example}", ingressRule("chancery", host, "/", "web")+more)
}

func TestAliasIsSkippedOnConflicts(t *testing.T) {
	t.Parallel()
	rule := func(id, host, path string) string {
		return manifestOf("Ingress", id, ingressRule("chancery", host, path, "web"))
	}
	mapping := func(id, host string) string { return manifestOf("Mapping", id, host+", prefix: /admin, service: web") }
	granting := func(hosts ...string) *tenancy.Grants {
		return tenancy.New(tenancy.Enforce, nil, []*tenancy.Tenant{{Name: "app", Namespaces: []string{"app"}, Hosts: hosts}})
	}
	const filterPolicy = "---\n{apiVersion: getambassador.io/v3alpha1, kind: FilterPolicy, metadata: {name: x, namespace: app}, " +
		"spec: {rules: [{host: shop.test, path: '*', filters: [{name: login}]}]}}\n"
	for name, c := range map[string]struct {
		others, warning string
		grants          *tenancy.Grants
	}{
		"route for all hosts":      {others: mapping("other/x", "hostname: '*'")},
		"challenge":                {others: rule("other/x", "store.example", "/.well-known/acme-challenge/x")},
		"Ingress of the host":      {others: rule("x", "shop.test", "/x")},
		"name in tls":              {others: manifestOf("Ingress", "other/x", "ingressClassName: chancery, tls: [{hosts: [store.example, '*.example']}]")},
		"newer alias":              {others: aliasedIngress("z", "z.test", "")},
		"rival without a grant":    {others: rule("other/x", "store.example", "/"), grants: granting("shop.test", "store.example")},
		"no grant":                 {warning: "no grant", grants: granting("shop.test")},
		"older alias":              {others: aliasedIngress("a", "a.test", ""), warning: "already adds it"},
		"name":                     {others: rule("other/x", "store.example", "/x"), warning: "uses that name"},
		"wildcard":                 {others: manifestOf("Host", "x", "hostname: '*.example'"), warning: "uses that name"},
		"regular expression":       {others: mapping("x", "host: 'store.*', host_regex: true"), warning: "uses that name"},
		"shared host":              {others: rule("other/x", "shop.test", "/x"), warning: "namespace other shares"},
		"Mapping of the host":      {others: mapping("x", "hostname: shop.test"), warning: "would lack"},
		"Host of the host":         {others: manifestOf("Host", "x", "hostname: '*.test'"), warning: "would lack"},
		"wildcard Ingress":         {others: rule("x", "*.test", "/x")},
		"client certificates":      {others: rule("x, annotations: {"+nginx+"auth-tls-secret: app/ca}", "*.test", "/x"), warning: "would lack"},
		"FilterPolicy of the host": {others: filterPolicy, warning: "would lack"},
	} {
		t.Run(name, func(t *testing.T) {
			out := withAddedHosts(t, emissary.Options{}, c.grants, aliasedIngress("shop", "shop.test", "")+c.others)
			served := slices.ContainsFunc(out.Routes, func(r *ir.RouteFragment) bool { return r.Hosts.Value == "store.example" })
			if served != (c.warning == "") || !strings.Contains(fmt.Sprint(out.Diagnostics), c.warning) {
				t.Errorf("served: %t, with %v", served, out.Diagnostics)
			}
			for _, d := range out.Diagnostics {
				if strings.Contains(d.Message, "is not added") && !strings.Contains(d.Help, "remove the annotation") {
					t.Errorf("the help %q does not fit every obstacle", d.Help)
				}
			}
		})
	}
}

func TestCertificateOfAnAlias(t *testing.T) {
	t.Parallel()
	secrets := certificateFor("app", "shop", "shop.test") + certificateFor("app", "store", "store.example")
	for name, c := range map[string]struct{ tls, byDefault, want string }{
		"listed":                 {"shop}, {hosts: [store.example], secretName: store", "", "[app/store]"},
		"valid for the alias":    {"store", "app/shop", "[app/store]"},
		"default certificate":    {"shop", "app/store", "[]"},
		"missing default Secret": {"shop", "app/missing", "[app/shop]"},
		"no default certificate": {"shop", "", "[app/shop]"},
	} {
		t.Run(name, func(t *testing.T) {
			input := secrets + aliasedIngress("shop", "shop.test", ", tls: [{hosts: [shop.test], secretName: "+c.tls+"}]")
			var got []string
			for _, h := range withAddedHosts(t, emissary.Options{DefaultCertificate: c.byDefault}, nil, input).Hosts {
				if h.SNI == "store.example" {
					got = append(got, h.TLS.Certificates...)
				}
			}
			if fmt.Sprint(got) != c.want {
				t.Errorf("got %v, want %s", got, c.want)
			}
		})
	}
}
