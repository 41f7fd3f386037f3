package endtoend

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

func TestHashOrLimitOnAnUnseenHeaderIsReported(t *testing.T) {
	t.Parallel()
	const (
		split   = "backendRefs: [{name: web, port: 80, weight: 1}, {name: next, port: 80, weight: 1}]"
		drained = "backendRefs: [{name: web, port: 80, weight: 1}, {name: next, port: 80, weight: 0}]"
		setPlan = "requestHeaders: {set: {x-plan: '%DOWNSTREAM_REMOTE_PORT%'}}"
		noPlan  = "requestHeaders: {remove: [x-plan]}"
		skipKey = "skipGuards: [apiKey]"
	)
	hash := func(name string) string { return "loadBalancer: {type: RingHash, header: " + name + "}" }
	limit := func(name string) string {
		return "localRateLimit: {requests: 1, unit: Second, perHeader: " + name + "}"
	}
	for name, c := range map[string]struct{ rule, first, second, want string }{
		"hash of an identity":                {toWeb, withKey, hash("x-user"), ""},
		"hash of an identity with weights":   {split, withKey, hash("X-User"), "warning.*weighted backends"},
		"hash with one weight above 0":       {drained, withKey, hash("x-user"), ""},
		"hash of another header":             {split, withKey, hash("x-cart"), ""},
		"hash of an API key":                 {toWeb, withKey, hash("x-api-key"), "warning.*removes credentials"},
		"hash of a password":                 {toWeb, "basicAuth: {secretRef: {name: credentials}}", hash("authorization"), "warning.*removes credentials"},
		"hash of a removed header":           {toWeb, noPlan, hash("x-plan"), "warning.*the route removes it"},
		"hash of a set header":               {toWeb, setPlan, hash("x-plan"), ""},
		"hash of a set header with weights":  {split, setPlan, hash("x-plan"), "info.*weighted backends"},
		"hash of a skipped guard's identity": {toWeb, skipKey, hash("x-user"), "info.*none of its guards"},
		"limit by an identity":               {toWeb, withKey, limit("x-user"), ""},
		"limit by an API key":                {toWeb, withKey, limit("x-api-key"), ""},
		"limit by a removed header":          {toWeb, noPlan, limit("x-plan"), ""},
		"limit by a set header":              {toWeb, setPlan, limit("x-plan"), "info.*after its limits"},
		"limit by a matched and set header":  {toWeb + ", matches: [{headers: [{name: x-plan, value: a}]}]", setPlan, limit("x-plan"), ""},
		"limit by a replaced token":          {toWeb, "requestHeaders: {set: {authorization: a}}", limit("authorization"), ""},
		"limit by a skipped identity":        {toWeb, skipKey, limit("x-user"), "info.*none of its guards"},
		"global limit by a set header":       {toWeb, setPlan, "globalRateLimit: {descriptors: [{entries: [{key: k, header: x-plan}]}]}", "info.*after its limits"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			site := join(guardedSite{ports: []int{8080, 8081}}.listeners(), guardSecret(guardKey),
				inPlatformNamespace(object("RateLimitService", "limits", "service: limits, protocol_version: v3")),
				service("web", &backend{port: 1}), service("next", &backend{port: 2}),
				gatewayRoute("HTTPRoute", "web", "", "http", "rules: [{"+c.rule+"}]"), policyOn("p", "HTTPRoute/web", c.first, c.second))
			if c.first == skipKey {
				site = join(site, policyOn("wide", "Gateway/edge", withKey, "optionalGuards: [apiKey]"))
			}
			plane := newControlPlane(t, "", nil)
			if got := treatment(t, plane.serve(manifests{"all": site}.load(t)), "a.test:8081/"); got == "503" {
				t.Fatalf("the route is closed: %v", plane.result.Diagnostics)
			}
			var messages []string
			for _, d := range plane.result.Diagnostics {
				if d.Code.ID == "CH-ENVOY-501" {
					messages = append(messages, fmt.Sprint(d.Severity, ": ", d.Message))
				}
			}
			if got := strings.Join(messages, "\n"); (got == "") != (c.want == "") || !regexp.MustCompile("^"+c.want).MatchString(got) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

// The warnings rest on this order: Envoy applies a route's header changes before it chooses an endpoint.
func TestHashSeesTheHeaderChangesOfItsRoute(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s, hash := guardedSite{t, porttest.Free(t, 2)}, "loadBalancer: {type: RingHash, header: x-cart}"
		start(t, map[string]string{"all.yaml": join(s.listeners(), patientModule, serviceOf("web", newBackend(t, "a", nil), newBackend(t, "b", nil)),
			routeOfEachKind("set", "web"), policyOnEachKind("set", hash, "requestHeaders: {set: {x-cart: '7'}}"),
			routeOfEachKind("removed", "web"), policyOnEachKind("removed", hash, "requestHeaders: {remove: [x-cart]}"))}, args...)
		s.await("/set", 200)
		s.await("/removed", 200)
		for path, c := range map[string]struct {
			headers []string
			want    int
		}{"/set": {nil, 1}, "/removed": {[]string{"x-cart", "7"}, 2}} {
			pods := map[string]bool{}
			for range 60 {
				pods[s.get("HTTPRoute", path, c.headers...).echo.Backend] = true
			}
			if len(pods) != c.want {
				t.Errorf("%s reaches the pods %v, want %d", path, pods, c.want)
			}
		}
	})
}
