package translators_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestHelpForARestrictedRewriteNamesTheWholePrefix(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ match, pattern, to, want string }{
		"prefix itself":           {`/app/.*`, `^/app/`, `/`, "/app/actuator"},
		"file type":               {`/app/.*\.css`, `^/app/`, `/`, "/app/actuator"},
		"further segments":        {`/app/[a-z]+/[a-z]+/.+`, `^/app/`, `/`, "/app/actuator"},
		"final slash":             {`/app/.*/`, `^/app/`, `/`, "/app/actuator"},
		"prefix from the rewrite": {`/app/[0-9]+`, `^/app`, `/actuator`, "/app"},
		"segment of the match":    {`/app/v1(/.*)?`, `^/app`, `/actuator`, "/app/v1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			route := routeOf("HTTPRoute", "r", "rules: [{matches: [{path: {type: RegularExpression, value: '"+c.match+"'}}], "+toWeb+"}]")
			help := func(prefixes string) string {
				fields := fmt.Sprintf("restrictedPaths: {prefixes: [%s]}, rewrite: {pattern: '%s', substitution: '%s'}", prefixes, c.pattern, c.to)
				st := newScenario(t, gatewayBase+gatewayWith(httpListener, "")+route+policyManifest("p", "HTTPRoute/r", fields))
				for _, d := range st.last.Diagnostics {
					if d.Code.ID == "CH-ATTACH-120" {
						return d.Help
					}
				}
				return ""
			}
			if got := help("/actuator"); !strings.HasPrefix(got, "add "+c.want+" to ") {
				t.Errorf("the help is %q, want the prefix %s", got, c.want)
			}
			if got := help("/actuator, " + c.want); got != "" {
				t.Errorf("the warning remains after its fix: %s", got)
			}
		})
	}
}
