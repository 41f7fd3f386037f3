package endtoend

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// Each case has its own host, on which another IngressRoute serves all paths, and again those below /api, without a guard.
func TestTraefikExample(t *testing.T) {
	testenv.Integration(t)
	t.Parallel()
	const admin, service = "HOST && PathPrefix(`/admin`)", "services: [{name: b, port: 80}]"
	const uses, closed = service + ", middlewares: [{name: NAME}]", "/admin/x 503, /other 200 /other"
	cases := map[string]struct{ match, rule, middleware, want string }{
		"allowed":       {admin, uses, "ipAllowList: {sourceRange: [127.0.0.1]}", "/admin 200 /admin"},
		"rejected":      {admin, uses, "ipAllowList: {sourceRange: [192.0.2.0/24]}", "/admin 403, /admin.php 403, /other 200 /other"},
		"password":      {admin, uses, "basicAuth: {secret: users}", "/admin 401, /admin?login 200 /admin"},
		"strip":         {admin, uses, "stripPrefix: {prefixes: [/x, /admin]}", "/admin 200 /, /admin/a 200 /a, /admins 200 /s, /admin../a 200 /a"},
		"add":           {admin, uses, "addPrefix: {prefix: /v1}", "/admin/a 200 /v1/admin/a"},
		"alternatives":  {"(Host(`x.test`) || HOST) && (Path(`/a`) || PathPrefix(`/b/`))", uses, "basicAuth: {secret: users}", "/a 401, /a/x 200 /a/x, /b/x 401"},
		"missing":       {admin, uses, "", closed},
		"empty-list":    {admin, uses, "ipAllowList: {}", closed},
		"other-type":    {admin, uses, "forwardAuth: {address: auth}", closed},
		"invalid-range": {admin, uses, "ipAllowList: {sourceRange: [192.0.2.0/244]}", closed},
		"other-option":  {admin, uses, "ipAllowList: {sourceRange: [127.0.0.1], ipStrategy: {depth: 1}}", closed},
		"other-matcher": {admin + " && ClientIP(`192.0.2.1`)", service, "", closed},
		"negation":      {admin + " && !Path(`/admin/y`)", service, "", closed},
		"syntax":        {admin + " &&", service, "", closed},
		"misspelled":    {admin, service + ", middleware: [{name: x}]", "", closed},
		"taken-name":    {admin, uses, "ipAllowList: {sourceRange: [192.0.2.0/24]}", closed},
		"tls-port":      {admin, "services: [{name: b, port: 443}]", "", closed},
		"same-path":     {"HOST && PathPrefix(`/api`) && Method(`GET`)", service, "", "/api/x 503, /other 200 /other"},
		"other-path":    {"HOST && PathRegexp(`^/api/admin`)", service, "", "/api/admin 503"},
		"priority":      {"HOST", service + ", priority: 1000", "", "/api/x 503"},
		"encoded-path":  {"HOST && PathPrefix(`/büro`)", uses, "basicAuth: {secret: users}", "/b%C3%BCro 503"},
		"exact":         {"HOST && Path(`/api/x`)", uses, "basicAuth: {secret: users}", "/api/x 401, /api/xy 200 /api/xy"},
		"longer-rule":   {"HOST && PathPrefix(`/api/key`)", uses, "basicAuth: {secret: users}", "/api/key 401, /api/x 200 /api/x"},
		"named-port":    {admin, "services: [{name: b, port: http}]", "", closed},
	}
	const openRules = `routes: [{match: "HOST", ` + service + "}, {match: 'HOST && (PathPrefix(`/api`) || Path(`/api/key`))', " + service + "}]"
	object := func(kind, name, spec string) string {
		return customDocument("traefik.io/v1alpha1", kind, "app/"+name, "", spec)
	}
	port, b := porttest.Free(t, 1)[0], newBackend(t, "b", nil)
	site := officeSite(port, b.port) + officeRoute("traefik-taken-name-0-0") + `---
{apiVersion: v1, kind: Secret, metadata: {name: users, namespace: app}, stringData: {users: "u:{SHA}qUqP5cyxm6YcTAhz05Hph5gvu9M="}}
`
	for name, c := range cases {
		objects := object("IngressRoute", "NAME-all", openRules) +
			object("IngressRoute", "NAME", fmt.Sprintf("entryPoints: [http], routes: [{kind: Rule, match: %q, %s}]", c.match, c.rule))
		if c.middleware != "" {
			objects += object("Middleware", "NAME", c.middleware)
		}
		site += strings.NewReplacer("HOST", "Host(`"+name+".test`)", "NAME", name).Replace(objects)
	}
	module := wasmtest.Example(t, "traefik", "1.0.0", `Namespace: "chancery", Name: "public"`, `Namespace: "app", Name: "g"`)
	g := start(t, map[string]string{"site.yaml": site}, "--modules", filepath.Dir(tempFile(t, "traefik.wasm", string(module))))
	get := func(name, path string) string {
		request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, fmt.Sprintf("http://127.0.0.1:%d%s", port, path), nil)
		request.Host, request.Close = name+".test", true
		if request.URL.RawQuery == "login" {
			request.SetBasicAuth("u", "test")
		}
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return err.Error()
		}
		defer response.Body.Close()
		var seen echo
		_ = json.NewDecoder(response.Body).Decode(&seen)
		return strings.TrimSpace(fmt.Sprint(path, " ", response.StatusCode, " ", seen.Path))
	}
	testenv.Eventually(t, "the routes", func() bool { return get("allowed", "/") == "/ 200 /" })
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			for want := range strings.SplitSeq(c.want, ", ") {
				if got := get(name, strings.Fields(want)[0]); got != want {
					t.Errorf("got %q, want %q", got, want)
				}
			}
		})
	}
	testenv.Eventually(t, "the error on the Middleware", func() bool {
		return strings.Contains(g.log.String(), "in Middleware/app/invalid-range spec.ipAllowList.sourceRange[0]")
	})
	g.write("late.yaml", object("Middleware", "missing", "ipAllowList: {sourceRange: [192.0.2.0/24]}"))
	testenv.Eventually(t, "the new Middleware", func() bool { return get("missing", "/admin") == "/admin 403" })
}
