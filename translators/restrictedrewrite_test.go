package translators_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestHelpForARestrictedRewriteNamesTheWholePrefix(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ match, pattern, to, want string }{
		"prefix itself":           {`/app/.*`, `^/app/(\w+)$`, `/\1`, "/app/actuator"},
		"file type":               {`/app/.*\.css`, `^/app/(.*\.css)`, `/\1`, "/app/actuator"},
		"further segments":        {`/app/[a-z]+/[a-z]+/.+`, `^/app/([a-z/]+)$`, `/\1`, "/app/actuator"},
		"final slash":             {`/app/.*/`, `^/app/(.*/)$`, `/\1`, "/app/actuator"},
		"prefix from the rewrite": {`/app/[0-9]+`, `^/app`, `/actuator`, "/app"},
		"segment of the match":    {`/app/v1(/.*)?`, `^/app`, `/actuator`, "/app/v1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			help := func(prefixes string) string { return rewriteHelp(t, c.match, c.pattern, c.to, prefixes) }
			if got := help("/actuator"); !strings.HasPrefix(got, "add "+c.want+" to ") {
				t.Errorf("the help is %q, want the prefix %s", got, c.want)
			}
			if got := help("/actuator, " + c.want); got != "" {
				t.Errorf("the warning remains after its fix: %s", got)
			}
		})
	}
}

func TestListingOneExampleKeepsTheRewriteWarning(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ match, pattern, listed, want string }{
		"one file":    {`/app/.*\.css`, `^/app/(.*\.css)`, "/app/metrics/x.css", "/app/metrics"},
		"one version": {`/.*`, `^/v[0-9]+/(.*)`, "/v1/metrics", "/v11/metrics"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if got := rewriteHelp(t, c.match, c.pattern, `/\1`, "/metrics, "+c.listed); !strings.HasPrefix(got, "add "+c.want+" to ") {
				t.Errorf("the help is %q, want the prefix %s", got, c.want)
			}
		})
	}
}

// rewriteHelp returns the help of CH-ATTACH-120 for a route with a regular expression, or "".
func rewriteHelp(t *testing.T, match, pattern, to, prefixes string) string {
	route := routeOf("HTTPRoute", "r", "rules: [{matches: [{path: {type: RegularExpression, value: '"+match+"'}}], "+toWeb+"}]")
	fields := fmt.Sprintf("restrictedPaths: {prefixes: [%s]}, rewrite: {pattern: '%s', substitution: '%s'}", prefixes, pattern, to)
	st := newScenario(t, gatewayBase+gatewayWith(httpListener, "")+route+policyManifest("p", "HTTPRoute/r", fields))
	for _, d := range st.last.Diagnostics {
		if d.Code.ID == "CH-ATTACH-120" {
			return d.Help
		}
	}
	return ""
}
