package endtoend

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/browser"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

func secretValidUntil(end time.Time) string {
	cert, key := testenv.Certificate{Names: []string{"secure.test"}, NotAfter: end}.Issue()
	return fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: tls, namespace: app}, type: kubernetes.io/tls, stringData: {tls.crt: %q, tls.key: %q}}\n", cert, key)
}

// TestIncidents stages a Service without ready pods, an expired certificate and a failing issuer at once, and fixes each in turn.
func TestIncidents(t *testing.T) {
	t.Parallel()
	binary, tab := kubetest.Program(t, "prometheus", "prometheus"), browser.Start(t)
	var issuerIsUp atomic.Bool
	issuer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if !issuerIsUp.Load() {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		_, _ = fmt.Fprint(w, `{"keys": [{"kty": "oct", "k": "YSBzeW1tZXRyaWMgc2lnbmluZyBrZXkh"}]}`)
	}))
	defer issuer.Close()
	s, web := guardedSite{t, porttest.Free(t, 3)}, newBackend(t, "web", nil)
	g := start(t, map[string]string{
		"cart.yaml": service("cart", web), "tls.yaml": secretValidUntil(time.Now().Add(-time.Minute)),
		"site.yaml": join(s.listeners(), patientModule, tenantWith("shop", "namespaces: [app], hosts: ['*.test']"), service("web", web),
			routeOfEachKind("cart", "cart"), routeOfEachKind("api", "web"), routeOfEachKind("healthy", "web"),
			policyOnEachKind("api", fmt.Sprintf("jwt: {providers: [{issuer: a, remoteJwks: {url: %q, timeout: 1m}, cacheDuration: 1s}]}", issuer.URL)),
			v1Object("Gateway", "secure", fmt.Sprintf("gatewayClassName: chancery, listeners: [{name: tls, port: %d, protocol: HTTPS, tls: {certificateRefs: [{name: tls}]}}]", s.ports[2])),
			v1Object("HTTPRoute", "secure", "parentRefs: [{name: secure}], hostnames: [secure.test], rules: [{backendRefs: [{name: web, port: 80}]}]")),
	}, "--route-metrics", "--tenancy=warn")
	p := startPrometheus(t, binary, g, "")
	s.await("/cart", 200)
	fastUpdates := g.series(t, "chancery_endpoint_updates_total")
	g.write("cart.yaml", strings.Replace(service("cart", web), "[127.0.0.1]", "[127.0.0.1], conditions: {ready: false}", 1))
	s.await("/cart", 503)
	testenv.Eventually(t, "the fast path", func() bool { return g.series(t, "chancery_endpoint_updates_total") != fastUpdates })

	visits := 0
	onPage := func(selector string) string {
		visits++
		tab.Open("http://127.0.0.1:%d/ambassador/v0/diag/?url=mapping.test:%d/cart&headers=host:mapping.test&visit=%d", g.health, s.ports[0], visits)
		tab.WaitFor(fmt.Sprint("visit=", visits))
		return tab.Eval(fmt.Sprintf(`[...document.querySelectorAll(%q)].map(e => e.innerText).join("\n")`, selector))
	}
	const top = "main > section:first-child .incident"
	incidents := []struct {
		alert, row string
		fix        func()
	}{
		{"NoReadyEndpoints", `Service app/cart has no ready endpoints. Routes:( \w+/app/cart,?){3}$`, func() { g.write("cart.yaml", service("cart", web)) }},
		{"CertificateExpired", `Secret app/tls expired at .* Routes: HTTPRoute/app/secure$`, func() { g.write("tls.yaml", secretValidUntil(time.Now().AddDate(1, 0, 0))) }},
		{"KeysNotFetched", `RoutePolicy/app/api: cannot fetch .* Routes:( \w+/app/api,?){3}$`, func() { issuerIsUp.Store(true) }},
	}
	expectFixed := func(fixed int) {
		for i, x := range incidents {
			// A failed scrape would end the alert too.
			query := fmt.Sprintf(`ALERTS{alertname="ChanceryTenant%s",audience="tenant",tenant="shop"}`, x.alert)
			if i < fixed {
				query = "up == 1 unless on () " + query
			}
			testenv.Eventually(t, query, func() bool { n, _ := p.query(query); return n == 1 })
			row := regexp.MustCompile("(?m)" + x.row)
			testenv.Eventually(t, fmt.Sprintf("the row %s, with %d incidents fixed", x.row, fixed), func() bool { return row.MatchString(onPage(top)) == (i >= fixed) })
		}
	}
	expectFixed(0)
	if got := onPage(".cards > :first-child, .answer"); !strings.Contains(got, "3 of 10 served") || !strings.Contains(got, "app/cart has no ready endpoints") {
		t.Errorf("the summary and the explained request are %q", got)
	}
	tab.Screenshot("incidents")
	checkRouteQueries(t, p, s)
	for i, x := range incidents {
		x.fix()
		expectFixed(i + 1)
	}
	if got := onPage(top + ", .cards > :first-child strong"); got != "10 of 10 served" {
		t.Errorf("after the fixes, the page has %q", got)
	}
}

// checkRouteQueries waits for data from the dashboard's queries about routes, backends and diagnostics, and from those of the guide.
func checkRouteQueries(t *testing.T, p prometheus, s guardedSite) {
	guide, err := os.ReadFile("../../../../docs/reference/monitoring.md")
	if err != nil {
		t.Fatal(err)
	}
	queries, checked := dashboardQueries(t), 0
	for _, block := range regexp.MustCompile("(?s)```promql(.*?)```").FindAllStringSubmatch(string(guide), -1) {
		queries = append(queries, strings.NewReplacer(`"shop"`, `"app"`, `"web"`, `"healthy"`).Replace(block[1]))
	}
	for _, query := range queries {
		if !strings.Contains(query, "route_name") && !strings.Contains(query, `tenant=~`) {
			continue
		}
		if strings.Contains(query, "envoy_tenant_") {
			continue
		}
		checked++
		testenv.Eventually(t, "a value of "+query, func() bool {
			for _, path := range []string{"/cart", "/api", "/healthy"} {
				s.get("HTTPRoute", path)
			}
			n, _ := p.query(query)
			return n > 0
		})
	}
	if checked < 8 {
		t.Errorf("only %d queries were checked", checked)
	}
}
