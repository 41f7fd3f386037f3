package page

import (
	"fmt"
	"regexp"
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetable"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestBackendNameOfAnEndpointSet(t *testing.T) {
	t.Parallel()
	for set, want := range map[string]string{
		"k8s/app/web/80":                         "web.app:80",
		"k8s/app/web/80/pods":                    "web.app:80",
		"k8s/app/web/80/named/web.app/all-zones": "web.app:80",
		"consul/app/dc/web":                      "consul/app/dc/web",
	} {
		t.Run(set, func(t *testing.T) {
			t.Parallel()
			if got := routetable.BackendName(&ir.Cluster{Namespace: "app", Service: "web", EndpointSet: set}); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		})
	}
}

func TestRouteTableNamesTheCustomObject(t *testing.T) {
	app := &snapshot.Object{Ref: snapshot.Ref{Group: "example.com", Kind: "App", Namespace: "shop", Name: "web"}}
	generated := &snapshot.Object{Ref: snapshot.Ref{Group: "gateway.networking.k8s.io", Kind: "HTTPRoute", Namespace: "shop", Name: "web-0"}, Parent: app}
	objects := snapshot.Empty().Derive([]*snapshot.Object{app, generated}, nil, nil)
	if got := routetable.WrittenOrigins(objects, []ir.Origin{generated.Ref, app.Ref}); len(got) != 1 || got[0] != app.Ref {
		t.Errorf("got %v, want only the App", got)
	}
}

func TestRouteFilters(t *testing.T) {
	t.Parallel()
	s := site(t, objecttest.Manifest("AuthService", "default/auth", "auth_service: auth"),
		objecttest.Manifest("Host", "app/wide", "hostname: '*.wide.test', requestPolicy: {insecure: {action: Route}}"),
		objecttest.Manifest("Mapping", "app/wide", "hostname: '*.wide.test', prefix: /, service: wide"),
		objecttest.Manifest("TCPMapping", "app/db", "port: 5432, service: 'db:5432'"),
		mapping("app/open", "prefix: /open/v1.0/users, service: web, bypass_auth: true"),
		mapping("app/login", "prefix: /login/, service: web"),
		mapping("app/moved", "prefix: /moved/, service: other.test, host_redirect: true"),
		mapping("app/invalid", "prefix: /pay/, service: pay, tls: missing"))
	for query, want := range map[string][]string{
		"":                                    {"Public routes: 2 of 7", "authenticated authService", "tcp:5432 public"},
		"access=public":                       {"app/open", "app/db", "unknown error CH-", "!app/login", "!app/moved", "!app/wide"},
		"host=a.wide.test:8080":               {"Mapping/app/wide", "!app/open"},
		"host=wide.test&q=authServic":         {"Mapping/app/wide", "!app/db"},
		"q=https://A.wide.test:8443/cart?x=1": {"Mapping/app/wide", "!app/open", "Explain this request"},
		"q=A.wide.test:8443/cart?x=1":         {"Mapping/app/wide", "!app/open", "Explain this request"},
		"host=a.wide.test/cart":               {"Mapping/app/wide", "!app/open"},
		"q=v1.0/users":                        {"Mapping/app/open"},
		"host=https://a.wide.test/cart":       {"Mapping/app/wide", "!app/open"},
		"q=Mapping/app/open":                  {"Public routes: 1 of 1", "!Explain this request"},
		"access=public&q=login":               {"No routes match the filter."},
	} {
		expectText(t, s, "?view=routes&"+query, want...)
	}
}

func TestOverviewStartsWithTheNumberOfMatches(t *testing.T) {
	t.Parallel()
	s := site(t, mapping("app/cart", "prefix: /cart/, service: web, colour: red"), mapping("app/pay", "prefix: /pay/, service: web"))
	expectText(t, s, "?q=app/cart", "Envoy proxies The filter matches 1 route and 1 diagnostic .")
	expectText(t, s, "?q=Mapping/app", "The filter matches 2 routes and")
	expectText(t, s, "?", "!The filter matches")
}

func TestPagesOfRoutesHaveEachRejectedRouteOnce(t *testing.T) {
	t.Parallel()
	var manifests, want, got []string
	for i := range 94 {
		manifests = append(manifests, mapping(fmt.Sprint("app/served", i), fmt.Sprintf("prefix: /%d/, service: web", i)))
	}
	for i := range 12 {
		name := fmt.Sprint("app/rejected", 10+i)
		manifests = append(manifests, mapping(name, "prefix: '/(', prefix_regex: true, service: web"))
		want = append(want, name)
	}
	s := site(t, manifests...)
	for _, query := range []string{"?view=routes", "?view=routes&rp=2"} {
		page, _ := load(t, s, query)
		got = append(got, regexp.MustCompile(`app/rejected\d+`).FindAllString(text(page), -1)...)
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
