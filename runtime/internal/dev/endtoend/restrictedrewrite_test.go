package endtoend

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

func TestRewriteWarningAgreesWithEnvoy(t *testing.T) {
	t.Parallel()
	const regex, prefix, exact = "RegularExpression", "PathPrefix", "Exact"
	rewrites := []struct {
		// Without a pattern, the route's own filter replaces the prefix.
		kind, match, pattern, to string
		delivers                 bool
	}{
		// The restriction follows a rewrite that strips a literal prefix.
		{regex, `/app/.*`, `^/app/`, `/`, false},
		{regex, `/app/.*\.css`, `^/app/`, `/`, false},
		{regex, `/app/.*\.(js|png)`, `^/app/`, `/`, false},
		{regex, `/app/[^/]+/.+`, `^/app/`, `/`, false},
		{regex, `/app/.*/`, `^/app/`, `/`, false},
		{regex, `/app/[a-z]+/[a-z]+`, `^/app/`, `/`, false},
		{regex, `/app/[a-z]+/[0-9]+`, `^/app/`, `/`, false},
		{regex, `/app/(health|[a-z]+/[a-z]+/[a-z]+)`, `^/app/`, `/`, false},
		{regex, `/app/[0-9]+`, `^/app`, `/actuator`, true},
		{regex, `/static/(.*\.css)`, `/static/(.*\.css)`, `/\1`, true},
		{regex, `(?i)/app(/|$)(.*)`, `(?i)^/app(/|$)(.*)`, `/\2`, false},
		{regex, `/v[0-9]+/.*\.js`, `^/v[0-9]+`, ``, true},
		{prefix, `/static`, `^/static/(.*\.css)$`, `/\1`, true},
		{prefix, `/`, `^(.*)\.css$`, `\1`, true},
		{prefix, `/app`, ``, `/`, false},
		{prefix, `/app`, ``, `/actuator/app`, true},
		{exact, `/app`, `^.*$`, `/actuator/health`, true},

		{regex, `/app/[0-9]+`, `^/app/`, `/`, false},
		{regex, `/app/(orders|cart)/.*`, `^/app/`, `/`, false},
		{regex, `/app/[^/]+\.css`, `^/app/`, `/`, false},
		{regex, `/app/[a-z]{1,5}/.+`, `^/app/`, `/`, false},
		{regex, `/app/[^/]+/.+`, `^/app/`, `/static/`, false},
		{regex, `/app/.*\.css`, `^/app/`, `/actuator-`, false},
		{regex, `/static/(.*\.css)`, `/static/(.*\.css)`, `/assets/\1`, false},
		{regex, `/static/.*\.css`, `^/app/`, `/`, false},
		{prefix, `/static`, `^/static/([0-9]+/.*\.css)$`, `/\1`, false},
		{prefix, `/`, `^/(.*)`, `/\1`, false},
		{prefix, `/app`, ``, `/api`, false},
		{exact, `/app`, `^/app`, `/`, false},
	}
	s := guardedSite{t, porttest.Free(t, 2)}
	site := []string{s.listeners(), patientModule, service("web", newBackend(t, "web", nil)),
		policyOn("private", "Gateway/edge", "restrictedPaths: {prefixes: [/actuator]}")}
	for i, c := range rewrites {
		name, filter := fmt.Sprint("r", i), ""
		if c.pattern == "" {
			filter = "{type: URLRewrite, urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: " + c.to + "}}}"
		} else {
			site = append(site, policyOn(name, "HTTPRoute/"+name, fmt.Sprintf("rewrite: {pattern: '%s', substitution: '%s'}", c.pattern, c.to)))
		}
		site = append(site, v1Object("HTTPRoute", name, fmt.Sprintf("parentRefs: [{name: edge}], hostnames: [%s.test], "+
			"rules: [{matches: [{path: {type: %s, value: '%s'}}], filters: [%s], %s}]", name, c.kind, c.match, filter, toWeb)))
	}
	g := start(t, map[string]string{"site.yaml": join(site...)})

	// received returns the path that the backend receives, or "".
	received := func(t *testing.T, name, path string) string {
		a, _ := sendRequest(t, "GET", fmt.Sprint("http://127.0.0.1:", s.ports[1], path), name+".test", nil)
		return a.echo.Path
	}
	testenv.Eventually(t, "the routes are served", func() bool { return received(t, "r0", "/app/a") == "/a" })
	var paths []string
	for _, start := range []string{"", "/app", "/static", "/v2"} {
		for _, end := range strings.Fields(`/actuator /actuator/ /actuator/env /actuator/env/a /actuator/7 /actuator/a.css /actuator/a.js
/actuator.css /7 /7/a.css /cart/actuator /cart/7 /cart/ /cart/a/b /a.js`) {
			paths = append(paths, start+end)
		}
	}
	paths = append(paths, "/app")

	for i, c := range rewrites {
		t.Run(c.match+" "+c.pattern+" "+c.to, func(t *testing.T) {
			name, served, delivers := fmt.Sprint("r", i), 0, false
			for _, path := range paths {
				if got := received(t, name, path); got != "" {
					served++
					delivers = delivers || strings.HasPrefix(got+"/", "/actuator/")
				}
			}
			warning := g.diagnosticMessage("CH-ATTACH-120", "HTTPRoute/"+name)
			if warns := warning != ""; served == 0 || delivers != c.delivers || warns != delivers {
				t.Fatalf("Envoy serves %d paths, and delivers a restricted one: %t, want %t; the warning is %q", served, delivers, c.delivers, warning)
			}
			if !delivers {
				return
			}
			words := strings.Fields(strings.TrimPrefix(warning, ": "))
			path, forwarded := words[0], words[len(words)-1]
			if got := received(t, name, path); got != forwarded {
				t.Errorf("the backend receives %q, but the warning is %q", got, warning)
			}
		})
	}
}
