package page

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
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

// listedRoutes returns the names of the Mappings in the view of routes, sorted.
func listedRoutes(t *testing.T, s State, query string) string {
	page, _ := load(t, s, "?view=routes&"+query)
	var names []string
	for _, match := range regexp.MustCompile(`Mapping/\w+/(\S+)`).FindAllStringSubmatch(text(page), -1) {
		names = append(names, match[1])
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

func TestHostOrURLFindsTheRoutesThatServeIt(t *testing.T) {
	t.Parallel()
	on := func(id, host, prefix string) string {
		return objecttest.Manifest("Mapping", id, fmt.Sprintf("hostname: '%s', prefix: %s, service: web", host, prefix))
	}
	manifests := []string{on("app/shop", "shop.test", "/"), on("app/any", "*", "/"), on("app/web.v2", "v2.test", "/"),
		on("app/wild", "*.apps.test", "/"), on("team/blog", "blog.apps.test", "/"), on("team/myblog", "myblog.apps.test", "/"),
		on("app/api", "part.apps.test", "/api/"), on("app/port", "port.test:8080", "/"),
		objecttest.Manifest("Mapping", "app/regex", `host: '(a|b)\.re\.test', host_regex: true, prefix: /re/, service: web`),
		objecttest.Manifest("Host", "app/all", "hostname: '*', requestPolicy: {insecure: {action: Route}}")}
	s := site(t, manifests...)
	for query, want := range map[string]string{
		"host=shop.test":                "shop",
		"q=Shop.test":                   "shop",
		"q=x.apps.test":                 "wild",
		"q=log.apps.test":               "wild",
		"q=blog.apps.test":              "blog",
		"q=http://blog.apps.test/posts": "blog",
		"host=blog.apps.test":           "blog",
		"host=part.apps.test":           "api wild",
		"host=port.test":                "any port",
		"q=port.test:8080":              "any port", // The port does not narrow the list.
		"q=other.example":               "any",
		"host=http://apps.test":         "any",
		"host=a.re.test":                "any regex",
		"host=c.re.test":                "any",

		// These are not hosts.
		"q=team":         "blog myblog",
		"q=blo":          "blog myblog",
		"q=blog.ap":      "blog myblog",
		"q=.apps.test":   "api blog myblog wild",
		"q=web.v2":       "web.v2",
		"q=web.team:80":  "blog myblog",
		"q=/api":         "api",
		"q=my apps.test": "myblog",
		"host=blo":       "any blog myblog",
	} {
		t.Run(query, func(t *testing.T) {
			t.Parallel()
			if got := listedRoutes(t, s, strings.ReplaceAll(query, " ", "+")); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
	expectText(t, s, "?q=shop.test:8080", "Mapping/app/shop", "Explain this request")
	expectText(t, s, "?q=x.apps.test", "Explain this request")
	expectText(t, s, "?q=web.v2", "!Explain this request")
}
