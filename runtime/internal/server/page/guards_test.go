package page

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestGuardsOfSeveralChains(t *testing.T) {
	chains := []*ir.FilterChain{{HTTP: &ir.HTTPChain{Filters: []*ir.Filter{{Name: ir.FilterExtAuthz, Config: &ir.ExtAuthz{}}}}}, {HTTP: &ir.HTTPChain{}}}
	auth := &ir.Feature{ExternalAuth: &ir.ExternalAuth{Service: ir.Service{URL: "http://auth"}, FailOpen: true}}
	route := &ir.Route{Features: []*ir.Feature{auth, auth, {BodyLimit: &ir.BodyLimit{MaxBytes: 1}}}}
	want := []string{"AuthService (not on every listener)", auth.String() + " (fails open)"}
	if got := guards(chains, route); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRequestPath(t *testing.T) {
	const object = "\n---\napiVersion: getambassador.io/v3alpha1\n"
	s := compiled(t, object+`kind: Listener
metadata: {name: l}
spec: {port: 8080, protocol: HTTP, securityModel: SECURE, hostBinding: {namespace: {from: ALL}}}`+object+`kind: AuthService
metadata: {name: auth}
spec: {auth_service: auth}`+object+`kind: Mapping
metadata: {name: cart, namespace: shop}
spec: {hostname: "*", prefix: /cart/, service: cart}`+object+`kind: Mapping
metadata: {name: open, namespace: shop}
spec: {hostname: "*", prefix: /open/, service: cart, bypass_auth: true}`)
	for url, want := range map[string]string{
		"http://a/cart/": `Guards AuthService Route prefix "/cart/" Mapping/shop/cart Backends cart.shop:80`,
		"http://a/open/": `Guards none Route prefix "/open/"`,
		"http://a/other": "Route status 404",
		"https://a/":     "Listener connection rejected",
	} {
		page, _ := load(t, s, "?url="+url)
		if got, _, _ := strings.Cut(text(page), "Full trace"); !strings.Contains(got, want) {
			t.Errorf("%s: want %q in %s", url, want, got)
		}
		if got := strings.Contains(text(page), "rejected by authService"); got != (url == "http://a/cart/") {
			t.Errorf("%s: the result depends on guards: %v", url, got)
		}
	}
}
