package command

import (
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/browser"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
)

func countedPolicy(id, options, rego string) string {
	return objecttest.Manifest("Policy", id, fmt.Sprintf("%s, rego: %q", options, "package chancery."+rego)) + "\n---\n"
}

func countedMapping(namespace string, n, timeout int) string {
	spec := fmt.Sprintf("hostname: %s.test, prefix: /%d/, service: web, timeout_ms: %d", namespace, n, timeout)
	return objecttest.Manifest("Mapping", fmt.Sprint(namespace, "/m", n), spec) + "\n---\n"
}

func countedException(policy, name string) string {
	return yamlObject("chancery.dev/v1alpha1", "PolicyException", "namespace: default, name: "+policy, fmt.Sprintf(
		`spec: {policy: %s, target: {kind: Mapping, namespace: shop, name: %q}, owner: a, reason: b, expires: "2099-01-01T00:00:00Z"}`, policy, name))
}

const denySlowRoutes = "\ndeny contains \"slow\" if input.route.timeout_ms > 5000"

var countedPlatform = strings.Join([]string{
	objecttest.Manifest("Listener", "default/l", "port: PORT_CLEAR, protocol: HTTP, securityModel: INSECURE, hostBinding: {namespace: {from: ALL}}"),
	objecttest.Manifest("Host", "default/h", "hostname: '*', requestPolicy: {insecure: {action: Route}}"),
	objecttest.Manifest("Service", "shop/web", "ports: [{port: 80}]"),
	objecttest.Manifest("Service", "blog/web", "ports: [{port: 80}]"),
	"{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: shop}, spec: {owner: o, namespaces: [shop], hosts: [shop.test]}}",
	countedPolicy("default/typo", "match: {namespaces: [shpo]}", "route.typo"+denySlowRoutes),
}, "\n---\n")

// awaitStatus waits until `chancery status` prints all lines.
func (s *served) awaitStatus(t *testing.T, lines ...string) {
	t.Helper()
	last := ""
	defer func() {
		if t.Failed() {
			t.Log(last)
		}
	}()
	for _, line := range lines {
		testenv.Eventually(t, line, func() bool {
			if !strings.Contains(last, "  "+line) {
				_, last, _ = call(t, "", "status", "--health-port", fmt.Sprint(s.health))
			}
			return strings.Contains(last, "  "+line)
		})
	}
}

func TestLiveCountsEqualTheAudit(t *testing.T) {
	const denySlowObjects = "\ndeny contains \"slow\" if input.object.spec.timeout_ms > 2000"
	s := start(t, map[string]string{"base.yaml": countedPlatform +
		countedPolicy("default/hosts", "enforcement: warn", "host.hosts\ndeny contains \"no TLS\" if not input.host.tls") +
		countedPolicy("shop/own", "onDeny: report", "tenants.shop.own"+denySlowRoutes) +
		objecttest.Manifest("Module", "default/ambassador", "config: {cluster_request_timeout_ms: 6000}") + "\n---\n" +
		objecttest.Manifest("Policy", "default/defaults", "library: default_timeout")})
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(values ...string) string { return values[random.IntN(len(values))] }
	documents := make([]string, 12)
	edit := func(i int) {
		options := pick("onDeny: report", "enforcement: warn", "enforcement: audit") +
			", match: {kinds: [Mapping], namespaces: [" + pick("shop", "'*'") + "]}"
		switch i {
		case 0:
			documents[i] = countedPolicy("default/routes", options, "route.routes"+denySlowRoutes)
		case 1:
			documents[i] = countedPolicy("default/objects", options, "admission.objects"+denySlowObjects)
		case 2:
			documents[i] = countedException(pick("routes", "objects"), pick("*", "*", "m5")) + "\n---\n"
		case 3:
			const ceiling = `resolve := {"fields": {"spec.timeout_ms": "parent-ceiling"}} if input.kind == "Defaults"`
			documents[i] = countedPolicy("default/ceiling", pick("enforcement: deny", "enforcement: warn"), "merge.ceiling\n"+ceiling)
		case 4:
			documents[i] = countedException("ceiling", pick("*", "m5", "m6")) + "\n---\n"
		default:
			mapping := countedMapping(pick("shop", "blog"), i, 1000+3000*random.IntN(4))
			documents[i] = pick(mapping, mapping, mapping, "")
		}
	}
	for i := range documents {
		edit(i)
	}
	seen := map[string]int{}
	for range 15 {
		edit(random.IntN(len(documents)))
		edit(random.IntN(len(documents)))
		s.write("edits.yaml", strings.Join(documents, ""))
		_, out, errs := call(t, "", "--envoy", "none", "policy", "audit", "--from", s.dir, "--format", "json")
		var audit struct{ Policies map[string]map[string]int }
		if err := json.Unmarshal([]byte(out), &audit); err != nil {
			t.Fatal(err, errs)
		}
		var lines []string
		for id, n := range audit.Policies {
			matched := n["pass"] + n["fail"] + n["waived"] + n["skipped"]
			lines = append(lines, fmt.Sprintf("%s: %d matched, %d failing, %d waived, %d skipped", id, matched, n["fail"], n["waived"], n["skipped"]))
			seen[id] += n["fail"]
			seen["waived"] += n["waived"]
			seen["skipped"] += n["skipped"]
		}
		s.awaitStatus(t, lines...)
	}
	for _, name := range []string{"routes", "objects", "ceiling", "shop/own", "waived", "skipped"} {
		if seen[name] == 0 {
			t.Errorf("the series has no violation for %q: %v", name, seen)
		}
	}
}

func TestAuditNamesEmptyMatchesAndWaivesTrials(t *testing.T) {
	for _, mode := range []string{"warn", "audit"} {
		enterRepository(t, "in/a.yaml", strings.Replace(countedPlatform, "PORT_CLEAR", "8080", 1)+countedMapping("shop", 1, 9000)+
			countedPolicy("default/trial", "enforcement: "+mode, "route.trial"+denySlowRoutes)+
			countedPolicy("default/advice", "enforcement: "+mode, "route.advice\nwarn contains \"w\" if input.route")+
			countedException("trial", "m1")+countedException("advice", "m1"))
		out := expectCommand(t, "", "policy audit --from in", 0, "1 fail, 0 skipped, 1 waived", "info: the policy matches no object", `did you mean "shop"?`)
		if n := strings.Count(out, "CH-POLICY-120"); n != 1 {
			t.Errorf("got %d notes:\n%s", n, out)
		}
	}
}

func TestPageLeadsFromAPolicyToItsObjects(t *testing.T) {
	b := browser.Start(t)
	var routes strings.Builder
	for i := range 120 {
		routes.WriteString(countedMapping("blog", i, 1000))
	}
	s := start(t, map[string]string{"routes.yaml": routes.String(), "base.yaml": countedPlatform +
		countedMapping("shop", 1, 9000) + countedMapping("shop", 2, 9000) +
		countedPolicy("default/slow", "onDeny: remove", "route.slow"+denySlowRoutes) +
		countedPolicy("default/ci", "points: [cli]", "route.ci"+denySlowRoutes) + countedException("slow", "m2")})
	s.awaitStatus(t, "slow: 122 matched, 1 failing, 1 waived", "typo: 0 matched", "ci has no counts")
	response, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/metrics?envoy=false", s.health))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	metrics, err := io.ReadAll(response.Body)
	for series, want := range map[string]bool{`"slow",state="failing",tenant=""} 1`: true, `"typo",state="matched",tenant=""} 0`: true, `"ci"`: false} {
		if strings.Contains(string(metrics), "chancery_policy_objects{policy="+series) != want {
			t.Errorf("the presence of %s is not %t (error %v)", series, want, err)
		}
	}

	expect := func(script string, parts ...string) {
		t.Helper()
		for _, part := range parts {
			if got := b.Eval(script); !strings.Contains(got, part) {
				t.Errorf("%s: got %q, want %q", script, got, part)
			}
		}
	}
	b.Call("Emulation.setDeviceMetricsOverride", `{"width": 1280, "height": 900, "deviceScaleFactor": 1, "mobile": false}`)
	b.Open("http://127.0.0.1:%d/", s.health)
	b.WaitFor("/diag/")
	b.Screenshot("policies")
	expect("coverage.parentNode.innerText", "not evaluated", "matches nothing", `did you mean "shop"?`, "120 passing 1 failing 1 waived")
	expect("coverage.parentNode.getBoundingClientRect().bottom < innerHeight", "true")
	expect(`scrollTo(0, 1e6); document.querySelector("nav").getBoundingClientRect().top == 0`, "true")
	for result, want := range map[string]string{"passing": "1 to 100 of 120", "failing": "Mapping/shop/m1", "waived": "Mapping/shop/m2"} {
		b.Eval(`document.querySelector("a.` + result + `").click()`)
		b.WaitFor("result=" + result)
		expect("matched.parentNode.innerText", want)
	}
	b.Open("http://127.0.0.1:%d/?object=Mapping/shop/m1", s.health)
	b.WaitFor("object=")
	expect("object.parentNode.innerText", "policy slow")
}

func TestDeniedRouteKeepsTheResultsOfOtherRules(t *testing.T) {
	manifests := countedPlatform + countedMapping("shop", 1, 9000) +
		countedPolicy("default/slow", "enforcement: deny", "route.slow"+denySlowRoutes) +
		countedPolicy("default/advice", "enforcement: deny", "route.advice\nwarn contains \"add retries\" if input.route") +
		countedPolicy("default/staged", "onDeny: report", "route.staged\ndeny contains \"add a login\" if input.route")
	expectCommand(t, strings.Replace(manifests, "PORT_CLEAR", "8080", 1), "check -", exitErrors,
		"error: slow", "warning: add retries", "add a login")
}
