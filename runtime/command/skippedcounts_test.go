package command

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// liveOutcomes returns the outcome of each policy that matches one object, once the gateway has counted the marker policy.
func (s *served) liveOutcomes(t *testing.T, marker string) map[string]string {
	t.Helper()
	var status string
	testenv.Eventually(t, "the counts of "+marker, func() bool {
		_, status, _ = call(t, "", "status", "--health-port", fmt.Sprint(s.health))
		return strings.Contains(status, "  "+marker+": 0 matched")
	})
	names := map[string]string{
		"0 failing, 0 waived, 0 skipped": "pass",
		"1 failing, 0 waived, 0 skipped": "fail",
		"0 failing, 0 waived, 1 skipped": "skipped",
	}
	outcomes := map[string]string{}
	for _, line := range regexp.MustCompile(`(\S+): 1 matched, (.*)`).FindAllStringSubmatch(status, -1) {
		outcomes[line[1]] = names[line[2]]
	}
	return outcomes
}

func TestRouteThatItsTenantRejectsIsSkippedLiveAndInTheAudit(t *testing.T) {
	outsideGrant := strings.Replace(countedMapping("shop", 2, 1000), "shop.test", "other.test", 1)
	s := start(t, map[string]string{"all.yaml": countedPlatform + countedMapping("shop", 1, 1000) + outsideGrant +
		countedPolicy("default/slow", "match: {kinds: [Mapping]}", "route.slow"+denySlowRoutes)})
	s.awaitStatus(t, "slow: 2 matched, 0 failing, 0 waived, 1 skipped")
	_, out, errs := call(t, "", "--envoy", "none", "policy", "audit", "--from", s.dir)
	if want := "0 fail, 1 skipped, 0 waived, 1 pass"; !strings.Contains(out, want) {
		t.Errorf("want %q in %s%s", want, out, errs)
	}
}

func TestNoObjectPassesLiveThatFailsInTheAudit(t *testing.T) {
	const (
		gatewayV1 = "gateway.networking.k8s.io/v1"
		ownV1     = "chancery.dev/v1alpha1"
		target    = "targetRefs: [{group: gateway.networking.k8s.io, kind: %s, name: %s}]"
		ceiling   = "\nresolve := {\"fields\": {\"spec.timeout_ms\": \"parent-ceiling\"}} if input.kind == \"Defaults\""
		routes    = 6
	)
	object := func(apiVersion, kind, metadata, body string) string {
		return yamlObject(apiVersion, kind, "namespace: default, name: "+metadata, body) + "\n---\n"
	}
	// Each route has its own policies, so that their counts are its outcomes.
	fixed := yamlObject(gatewayV1, "GatewayClass", "name: chancery", "spec: {controllerName: chancery.dev/gateway-controller}") + "\n---\n"
	for i := range routes {
		options := fmt.Sprintf("onDeny: report, match: {labels: {route: r%d}}", i)
		fixed += countedPolicy(fmt.Sprint("default/rule", i), options, fmt.Sprint("route.rule", i, denySlowRoutes))
		fixed += countedPolicy(fmt.Sprint("default/ceiling", i), options, fmt.Sprint("merge.ceiling", i, ceiling))
	}
	removable := []string{
		object(gatewayV1, "Gateway", "public", "spec: {gatewayClassName: chancery, listeners: [{name: http, port: PORT_CLEAR, protocol: HTTP}]}"),
		object(ownV1, "RoutePolicy", "limit", "spec: {"+fmt.Sprintf(target, "Gateway", "public")+", timeouts: {request: 5s}}"),
		object("v1", "Service", "web", "spec: {ports: [{port: 80}]}"),
		object("v1", "Service", "api", "spec: {ports: [{port: 80}]}"),
		object("v1", "Secret", "keys", "stringData: {api-keys: 'tester:example'}"),
	}
	random := rand.New(rand.NewPCG(3, 4))
	pick := func(values ...string) string { return values[random.IntN(len(values))] }
	route := func(i int) string {
		var rules []string
		for _, path := range []string{"/a", "/b"} {
			filters := pick("", "", "", "", "", "filters: [{type: ExtensionRef, extensionRef: {group: example.net, kind: Unknown, name: x}}], ")
			rules = append(rules, fmt.Sprintf("{matches: [{path: {value: %s}}], %sbackendRefs: [{name: %s, port: 80}], timeouts: {request: %s}}",
				path, filters, pick("web", "api"), pick("1s", "1s", "9s")))
		}
		name := fmt.Sprint("r", i)
		spec := fmt.Sprintf("spec: {parentRefs: [{name: public}], hostnames: [%s.test], rules: [%s]}", name, strings.Join(rules, ", "))
		guard := object(ownV1, "RoutePolicy", name, "spec: {"+fmt.Sprintf(target, "HTTPRoute", name)+", apiKey: {secretRef: {name: keys}}}")
		return object(gatewayV1, "HTTPRoute", name+", labels: {route: "+name+"}", spec) + pick("", guard)
	}
	documents := make([]string, routes)
	for i := range documents {
		documents[i] = route(i)
	}

	s := start(t, map[string]string{"all.yaml": fixed + strings.Join(removable, "")})
	seen := map[string]int{}
	for step := range testenv.Effort(12, 24, 200) {
		for range 2 {
			i := random.IntN(routes)
			documents[i] = route(i)
		}
		marker := fmt.Sprint("step", step)
		all := fixed + strings.Join(documents, "") + countedPolicy("default/"+marker, "match: {namespaces: [none]}", "route.step"+denySlowRoutes)
		for i, text := range removable {
			if i != step%(len(removable)+1) {
				all += text
			}
		}
		s.write("all.yaml", all)
		_, out, errs := call(t, "", "--envoy", "none", "policy", "audit", "--from", s.dir, "--format", "json")
		var audit struct {
			Results []struct{ Policy, Object, Result string }
		}
		if err := json.Unmarshal([]byte(out), &audit); err != nil {
			t.Fatal(err, errs)
		}
		live := s.liveOutcomes(t, marker)
		for _, r := range audit.Results {
			if r.Result == "fail" && live[r.Policy] == "pass" {
				t.Fatalf("step %d: %s passes %s live, but fails in the audit:\n%s", step, r.Object, r.Policy, all)
			}
			seen[fmt.Sprint(strings.TrimRight(r.Policy, "0123456789"), ": ", r.Result, " and ", live[r.Policy])]++
		}
	}
	t.Log(seen)
	for _, policy := range []string{"rule", "ceiling"} {
		for _, pair := range []string{"pass and pass", "fail and fail", "fail and skipped", "skipped and skipped"} {
			if seen[policy+": "+pair] == 0 {
				t.Errorf("the series has no %s with the results %s in the audit and live", policy, pair)
			}
		}
	}
}
