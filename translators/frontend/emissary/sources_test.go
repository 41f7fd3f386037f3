package emissary

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestMappingRecordsTheSettingsThatItInherits(t *testing.T) {
	t.Parallel()
	module := moduleDoc("gw", "ambassador", "cluster_request_timeout_ms: 0, retry_policy: {retry_on: 5xx, per_try_timeout: 1s}, "+
		"load_balancer: {policy: least_request}, circuit_breakers: [{max_requests: 1}, {priority: high, max_retries: 2}]")
	fields := []string{"timeouts.request", "retry", "retry.perTryTimeout", "loadBalancer", "circuitBreaker.maxRequests", "circuitBreaker.maxRetries"}
	for _, c := range []struct{ name, spec, want string }{
		{"no settings", "", "timeouts.request retry retry.perTryTimeout loadBalancer circuitBreaker.maxRequests"},
		{"high priority", "priority: high", "timeouts.request retry retry.perTryTimeout loadBalancer circuitBreaker.maxRetries"},
		{"own settings", "timeout_ms: 0, retry_policy: {retry_on: 5xx}, resolver: endpoint, load_balancer: {policy: least_request}, circuit_breakers: [{max_requests: 1}]", ""},
		{"redirect", "host_redirect: true", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			sources := route(t, translateMapping(t, "prefix: /, service: web, "+c.spec, module)).Route.Sources
			var inherited []string
			for _, field := range fields {
				if _, ok := sources.Of(field); ok {
					inherited = append(inherited, field)
				}
			}
			wantValue(t, "inherited", strings.Join(inherited, " "), c.want)
		})
	}
}

func TestOwnFieldsComeFromTheRuleOfARoute(t *testing.T) {
	t.Parallel()
	o := objecttest.Decode(t, objecttest.Manifest("HTTPRoute", "r", "rules: [{timeouts: {request: 1s}}]"))
	// Rules count from 1.
	wantValue(t, "no rule", ownFieldsOf(o, &ir.Route{}).timeout, false)
	wantValue(t, "first rule", ownFieldsOf(o, &ir.Route{Rule: 1}).timeout, true)
	wantValue(t, "rule that does not exist", ownFieldsOf(o, &ir.Route{Rule: 2}).timeout, false)
}
