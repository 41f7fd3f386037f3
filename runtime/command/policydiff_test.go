package command

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
)

func TestPolicyDiffNamesFallbacksOfRemovedRoutes(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	mapping := func(namespace, name, host, fields string) string {
		return fmt.Sprintf("---\n{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: %s, namespace: %s}, spec: {hostname: %q, service: web, %s}}\n", name, namespace, host, fields)
	}
	manifests := write("manifests.yaml", `
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: l, namespace: default}, spec: {port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: h, namespace: default}, spec: {hostname: "*", requestPolicy: {insecure: {action: Route}}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: p, namespace: shop}, spec: {targetRefs: [{group: getambassador.io, kind: Mapping, name: old-guarded}], ipAllow: [192.0.2.0/24]}}
`+mapping("other", "site", "a.test", "prefix: /")+mapping("shop", "old-taken", "a.test", "prefix: /taken/")+
		mapping("shop", "site", "b.test", "prefix: /")+mapping("shop", "old-guarded", "b.test", "prefix: /guarded/")+
		mapping("other", "posts", "c.test", "prefix: /, method: POST")+mapping("shop", "old-split", "c.test", "prefix: /split/")+
		mapping("shop", "old-token", "d.test", "prefix: /t/, headers: {x-key: TOKEN}, query_parameters: {key: TOKEN}"))
	before := write("before.rego", "package chancery.route.names\ndeny contains \"no\" if input.origin.name == \"none\"\n")
	after := write("after.rego", "package chancery.route.names\ndeny contains \"no\" if startswith(input.origin.name, \"old-\")\n")
	args := []string{"policy", "diff", before, after, "--from", manifests, "--envoy", "none"}

	code, out, errs := call(t, "", append(args, "--format", "json")...)
	var d struct {
		Removed []access.Removal `json:"removedRoutes"`
	}
	if err := json.Unmarshal([]byte(out), &d); err != nil || code != exitErrors {
		t.Fatal(code, err, out, errs)
	}
	if strings.Contains(out, "TOKEN") {
		t.Errorf("the output has the value of a match:\n%s", out)
	}
	var got []string
	for _, r := range d.Removed {
		got = append(got, fmt.Sprint(r.Object, " ", r.Match, ": ", r.Request.Method, " ", r.AnsweredBy, r.Backends, r.Status))
	}
	want := []string{
		"Mapping/shop/old-split prefix /split/: POST Mapping/other/posts[web.other:80] 0",
		"Mapping/shop/old-taken prefix /taken/: GET Mapping/other/site[web.other:80] 0",
		"Mapping/shop/old-guarded prefix /guarded/: GET [] 503",
		"Mapping/shop/old-split prefix /split/: GET [] 404",
		`Mapping/shop/old-token prefix /t/, header x-key = "(hidden)", query key = "(hidden)": GET [] 404`,
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	line := "  Mapping/shop/old-taken: GET http://a.test/taken/ (port 8080) would reach web.other:80 through Mapping/other/site\n"
	if _, out, _ := call(t, "", args...); !strings.Contains(out, line) {
		t.Errorf("the output lacks %q:\n%s", line, out)
	}

	for stage, name := range map[string]string{"route": "input.origin.name", "admission": "input.object.metadata.name"} {
		policy := func(onDeny string) string {
			rego := fmt.Sprintf("package chancery.%s.names\ndeny contains \"no\" if %s == \"old-taken\"", stage, name)
			return write(onDeny+".yaml", fmt.Sprintf("{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: names}, spec: {onDeny: %s, rego: %q}}", onDeny, rego))
		}
		keep, remove := policy("keepLastGood"), policy("remove")
		for _, c := range []struct {
			old, now      string
			code, removed int
		}{{before, keep, exitErrors, 0}, {keep, remove, exitErrors, 1}, {remove, keep, 0, 0}, {keep, before, 0, 0}} {
			code, out, errs := call(t, "", "policy", "diff", c.old, c.now, "--from", manifests, "--envoy", "none")
			if code != c.code || strings.Count(out, line) != c.removed || c.removed == 0 && strings.Contains(out, "/taken/") {
				t.Errorf("%s policy, from %s to %s: exit code %d\n%s%s", stage, filepath.Base(c.old), filepath.Base(c.now), code, out, errs)
			}
		}
	}
}
