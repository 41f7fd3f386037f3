package command

import (
	"fmt"
	"regexp"
	"testing"
)

func TestDenialAndExplainCiteTheSameField(t *testing.T) {
	quiet(t)
	base := writeFile(t, "base.yaml", everyAPI)
	mapping := func(spec string) string {
		return yamlObject(emissaryV3, "Mapping", "name: x", "spec: {hostname: '*', prefix: /x/, service: web, "+spec+"}")
	}
	rule := func(spec string) string {
		return yamlObject(gatewayV1, "HTTPRoute", "name: x", "spec: {parentRefs: [{name: gw}], rules: [{backendRefs: [{name: web, port: 80}], "+spec+"}]}")
	}
	filters := rule("filters: [{type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: a, value: b}]}}, {type: URLRewrite, urlRewrite: {hostname: b.test}}]")
	twoMatches := rule("matches: [{path: {value: /a}}, {path: {value: /b}, queryParams: [{name: q, value: v}]}]")
	for name, c := range map[string]struct {
		kind, object string
		// path is a Rego expression, and setting the name that explain prints. It prints a match as a heading, without a source.
		path, setting, want string
	}{
		"timeout of a Mapping": {"Mapping", mapping("timeout_ms: 5000"), `"timeout_ms"`, "timeouts.request", "spec.timeout_ms"},
		"second spelling":      {"Mapping", mapping("use_websocket: true"), `"upgrades"`, "upgrades", "spec.use_websocket"},
		"regular expression":   {"Mapping", mapping("regex_headers: {x-a: b.*}"), `"match.headers"`, "", "spec.regex_headers"},
		"timeout of one try": {"Mapping", mapping("retry_policy: {retry_on: 5xx, per_try_timeout: 1s}"),
			`"retries.per_try_timeout_ms"`, "retry.perTryTimeout", "spec.retry_policy.per_try_timeout"},
		"timeout of a rule": {"HTTPRoute", rule("timeouts: {request: 5s}"), `"timeout_ms"`, "timeouts.request", "spec.rules[0].timeouts.request"},
		"backendRequest":    {"HTTPRoute", rule("timeouts: {backendRequest: 5s}"), `"timeout_ms"`, "timeouts.request", "spec.rules[0].timeouts.backendRequest"},
		"second filter":     {"HTTPRoute", filters, `"rewrite.host"`, "urlRewrite.hostname", "spec.rules[0].filters[1].urlRewrite.hostname"},
		"header change":     {"HTTPRoute", filters, "input.route.header_changes[0].field", "requestHeaders.set.a", "spec.rules[0].filters[0].requestHeaderModifier"},
		"second match":      {"HTTPRoute", twoMatches, `"match.query"`, "", "spec.rules[0].matches[1].queryParams"},
	} {
		t.Run(name, func(t *testing.T) {
			file := writeFile(t, "x.yaml", c.object)
			ref := c.kind + "/default/x"
			policy := writeFile(t, "all.rego", fmt.Sprintf("package chancery.route.all\n\ndeny contains {\"msg\": \"denied\", \"path\": %s} if input.route\n", c.path))
			expectCommand(t, "", "check --policies "+policy+" "+base+" "+file, exitErrors, ref+" "+c.want+"\n")
			if c.setting == "" {
				return
			}
			explained := expectCommand(t, "", "explain --object "+ref+" "+base+" "+file, exitOK)
			line := regexp.MustCompile(`\s` + regexp.QuoteMeta(c.setting) + ` .*\s+` + regexp.QuoteMeta(c.want) + `\s`)
			if !line.MatchString(explained) {
				t.Errorf("explain does not cite %s for %s:\n%s", c.want, c.setting, explained)
			}
		})
	}
}
