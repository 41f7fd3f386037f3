package command

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/browser"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
)

// hundredTeams returns 30 routes for each of 100 teams. Team n has n%10 slow routes, and its last route is closed.
// All backends have the same port on loopback.
func hundredTeams(port string) string {
	const own = "chancery.dev/v1alpha1"
	documents := []string{
		objecttest.Manifest("Listener", "default/l", "port: PORT_CLEAR, protocol: HTTP, securityModel: INSECURE, hostBinding: {namespace: {from: ALL}}"),
		countedPolicy("default/slow", "onDeny: report", "route.slow"+denySlowRoutes),
		objecttest.Manifest("Policy", "default/auth", "library: require_auth, enforcement: warn"),
	}
	for n := range 100 {
		team := fmt.Sprint("team-", n)
		documents = append(documents,
			yamlObject(own, "Tenant", "name: "+team, fmt.Sprintf("spec: {owner: o, namespaces: [%s], hosts: [%[1]s.test]}", team)),
			objecttest.Manifest("Host", "default/"+team, "hostname: "+team+".test, requestPolicy: {insecure: {action: Route}}"),
			objecttest.Manifest("Service", team+"/"+team, "clusterIP: 127.0.0.1, ports: [{port: "+port+"}]"),
			objecttest.Manifest("RoutePolicy", team+"/keys", "targetRefs: [{group: getambassador.io, kind: Mapping, name: r29}], apiKey: {secretRef: {name: absent}}"),
			objecttest.Manifest("RoutePolicy", team+"/office", "targetRefs: [{group: getambassador.io, kind: Mapping, name: r28}], ipAllow: [192.0.2.0/24]"),
			yamlObject(own, "PolicyException", "namespace: default, name: "+team, fmt.Sprintf(
				`spec: {policy: auth, target: {kind: Mapping, namespace: %s, name: r0}, owner: anna, reason: public, expires: "2099-01-01T00:00:00Z"}`, team)),
			yamlObject("discovery.k8s.io/v1", "EndpointSlice", fmt.Sprintf("name: a, namespace: %s, labels: {kubernetes.io/service-name: %[1]s}", team),
				"addressType: IPv4\nports: [{port: "+port+"}]\nendpoints: [{addresses: [127.0.0.1]}]"))
		for i := range 30 {
			timeout := 1000
			if i < n%10 {
				timeout = 9000
			}
			spec := fmt.Sprintf("hostname: %s.test, prefix: /r%d/, service: '%[1]s:%[3]s', timeout_ms: %d", team, i, port, timeout)
			documents = append(documents, objecttest.Manifest("Mapping", fmt.Sprint(team, "/r", i), spec))
		}
	}
	return strings.Join(documents, "\n---\n")
}

func TestPageOfAHundredTeams(t *testing.T) {
	b := browser.Start(t)
	backend := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) }))
	defer backend.Close()
	port := backend.URL[strings.LastIndex(backend.URL, ":")+1:]
	s := start(t, map[string]string{"all.yaml": hundredTeams(port)})
	for range 30 {
		if status, body := s.get("team-7.test", "/r1/"); status != http.StatusServiceUnavailable {
			t.Fatalf("got %d %s", status, body)
		}
	}
	visits := 0
	visit := func(query string) {
		visits++
		b.Open("http://127.0.0.1:%d/ambassador/v0/diag/?%s&visit=%d.", s.health, query, visits)
		b.WaitFor(fmt.Sprintf("visit=%d.", visits))
	}
	expect := func(selector string, parts ...string) {
		t.Helper()
		got := strings.Join(strings.Fields(b.Eval(fmt.Sprintf("document.querySelector(%q)?.innerText", selector))), " ")
		for _, part := range parts {
			if !strings.Contains(got, part) {
				t.Errorf("%s: got %q, want %q", selector, got, part)
			}
		}
	}
	expectTrue := func(scripts ...string) {
		t.Helper()
		for _, script := range scripts {
			if b.Eval(script) != "true" {
				t.Errorf("%s is false at %s, which is %s pixels high", script, b.Eval("location.search"), b.Eval("document.body.scrollHeight"))
			}
		}
	}
	const viewport = `{"width": %d, "height": 900, "deviceScaleFactor": 1, "mobile": false}`
	b.Call("Emulation.setDeviceMetricsOverride", viewport, 1280)
	visit("")
	expect("[aria-labelledby=backends]", "Envoy of ", "from Envoy's start", "team-7.team-7:"+port+" 30 of 30 30 of 30 Mapping/team-7/r0")
	// The counts of the policies can take longer than one request waits.
	testenv.Eventually(t, "the grid", func() bool { visit(""); return b.Eval(`document.querySelector(".grid") != null`) == "true" })
	b.Screenshot("100-teams")
	expectTrue(`ask.getBoundingClientRect().top < 2 * innerHeight`, `document.body.scrollHeight < 6 * innerHeight`,
		`performance.getEntriesByType("navigation")[0].decodedBodySize < 300000`, `document.querySelectorAll("tr").length < 300`)
	expect(".cards", "2900 of 3000 served")
	expect(".grid", "slow deny · report", "auth warn · remove", "9 failing 1 skipped")

	b.Eval(`[...document.querySelectorAll(".grid a")].find(a => a.innerText == "9 failing").click()`)
	b.WaitFor("policy=slow&result=failing&tenant=team-19")
	expect("[aria-labelledby=matched]", "Policy slow: 9 failing", "Mapping/team-19/r0 slow")
	b.Eval(`document.querySelector("[aria-labelledby=matched] td a").click()`)
	b.WaitFor("object=")
	expect(".results-of", "slow deny · report failing slow", "auth warn · remove waived")
	expect(".path", "Host team-19.test", "Route prefix /r0/")
	expect(".rule", "timeouts.request 9s spec.timeout_ms")

	for query, want := range map[string][]string{
		"object=Mapping/team-7/r1":                 {"team-7.team-7:" + port, "30 of 30"},
		"policy=slow&result=skipped&tenant=team-7": {"Policy slow: 1 skipped", "Mapping/team-7/r29"},
		"tenant=team-7":                            {"29 of 30 served", "22 passing 7 failing 1 skipped", "anna 2099-01-01"},
		"url=team-7.test/r28/&client=198.51.100.1": {"Verdict: status 403, rejected by ipAllow"},
		"url=team-7.test/r28/&client=192.0.2.1":    {"Verdict: reaches team-7.team-7"},
	} {
		visit(query)
		expect("main", want...)
	}
	b.Call("Emulation.setDeviceMetricsOverride", viewport, 390)
	for view, rows := range map[string]int{"": 0, "grid": 100, "summary": 100, "tenants": 100, "exceptions": 100, "findings": 20} {
		visit("view=" + view)
		expectTrue(`document.documentElement.scrollWidth <= innerWidth`)
		if view != "" {
			expectTrue(fmt.Sprint(`document.querySelectorAll("tbody tr").length == `, rows))
		}
	}
}
