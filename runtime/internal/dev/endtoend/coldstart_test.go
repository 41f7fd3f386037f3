package endtoend

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// TestColdStartWithABrokenModule starts with a script that Envoy or Chancery rejects, and without a last known good version. The
// listener must serve all requests without the script.
func TestColdStartWithABrokenModule(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ script, code, wantMessage string }{
		"refused by Envoy":     {"function envoy_on_request(h) if end", "CH-PROOF-010", "Envoy reports: "},
		"refused by our rules": {"while true do end", "CH-ENVOY-020", "a loop (while)"},
	} {
		t.Run(name, func(t *testing.T) {
			port := porttest.Free(t, 1)[0]
			b := newBackend(t, "b", nil)
			module := func(script string) string {
				return object("Module", "ambassador", fmt.Sprintf("config: {lua_scripts: %q, gzip: {content_type: [application/json], min_content_length: 1}}", script))
			}
			g := start(t, map[string]string{
				"base.yaml": join(object("Listener", "l", fmt.Sprintf("port: %d, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}", port)),
					object("Host", "h", `hostname: "*", requestPolicy: {insecure: {action: Route}}`),
					object("Mapping", "m", fmt.Sprintf(`hostname: "*", prefix: /, service: "127.0.0.1:%d"`, b.port))),
				"module.yaml": module(c.script),
			})
			served := func() (status int, scripted string, encoding string) {
				a, err := sendRequest(t, "GET", fmt.Sprintf("http://127.0.0.1:%d/", port), "any.example.com", nil, "Accept-Encoding", "br")
				if err != nil {
					return 0, err.Error(), ""
				}
				return a.status, a.echo.Header.Get("X-Lua"), a.header.Get("Content-Encoding")
			}
			testenv.Eventually(t, "requests are served", func() bool { status, _, _ := served(); return status == 200 })
			testenv.Eventually(t, "the Module resource has a diagnostic", func() bool {
				text := g.diagnosticMessage(c.code, "Module/ambassador")
				return strings.Contains(text, `HTTP filter "envoy.filters.http.lua" is omitted: `) && strings.Contains(text, c.wantMessage)
			})
			if strings.Contains(g.log.String(), "Envoy rejected a resource") {
				t.Error("a rejected resource reached the serving Envoy")
			}
			g.write("module.yaml", module("function envoy_on_request(h) h:headers():add('x-lua', 'ran') end"))
			testenv.Eventually(t, "the corrected script runs", func() bool { _, scripted, _ := served(); return scripted == "ran" })
			testenv.Eventually(t, "the diagnostic is resolved", func() bool { return g.diagnosticMessage(c.code, "Module/ambassador") == "" })
		})
	}
}
