package command

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/chancery-gateway/chancery/snapshot/api"
)

func TestSilentNullGetsOneWarning(t *testing.T) {
	t.Parallel()
	const platform = `{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: c}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: g}, spec: {gatewayClassName: c,
 infrastructure: {parametersRef: {group: "", kind: ConfigMap, name: clients}}, listeners: [{name: http, port: 8081, protocol: HTTP}]}}
---
`
	own := func(kind, spec string) string {
		return fmt.Sprintf("{apiVersion: chancery.dev/v1alpha1, kind: %s, metadata: {name: a, namespace: default}, spec: %s}", kind, spec)
	}
	configMap := func(name, key, text string) string {
		return fmt.Sprintf("{apiVersion: v1, kind: ConfigMap, metadata: {name: %s}, data: {%s: %q}}", name, key, text)
	}
	for name, c := range map[string]struct{ file, text, path string }{
		"RoutePolicy":     {"in.yaml", own("RoutePolicy", "{backend: {routing: null}}"), "spec.backend.routing"},
		"whole spec":      {"in.yaml", own("RoutePolicy", "null"), "spec"},
		"Tenant":          {"in.yaml", own("Tenant", "{owner: o, namespaces: [a], limits: null}"), "spec.limits"},
		"Policy":          {"in.yaml", own("Policy", "{library: tls_floor, match: {kinds: null}}"), "spec.match.kinds"},
		"policy source":   {"rules/a.yaml", own("Policy", "{library: tls_floor, match: null}"), "spec.match"},
		"Translator":      {"in.yaml", own("Translator", "{sha256: null, settings: {a: null}}"), "spec.sha256"},
		"defaults":        {"in.yaml", configMap("chancery-defaults", "defaults.yaml", "tracing:"), "data.defaults.yaml.tracing"},
		"Ingress clients": {"in.yaml", configMap("chancery-defaults", "client.yaml", "httpsRedirect:"), "data.client.yaml.httpsRedirect"},
		"Gateway clients": {"in.yaml", platform + configMap("clients", "client.yaml", "ports: {8081: {trustedHops: }}"), "ports.8081.trustedHops"},
		"settings file":   {"settings.yaml", "label-selector:", "label-selector"},

		"parameters":        {"in.yaml", own("Policy", "{library: tls_floor, parameters: {a: null}}"), ""},
		"another ConfigMap": {"in.yaml", configMap("app", "client.yaml", "a:"), ""},
		"decoding error":    {"in.yaml", own("RoutePolicy", "{ipAllow: null}"), ""},
		"backend TLS":       {"in.yaml", own("RoutePolicy", "{backend: {tls: null}}"), ""},
		"later error":       {"in.yaml", own("Tenant", "{owner: null, namespaces: [a]}"), ""},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			files := fstest.MapFS{"settings.yaml": {}, "in.yaml": {Data: []byte(platform)},
				"rules/b.rego": {Data: []byte("package chancery.route.b\ndeny contains \"x\" if false")}}
			files[c.file] = &fstest.MapFile{Data: []byte(c.text)}
			if err := os.CopyFS(dir, files); err != nil {
				t.Fatal(err)
			}
			var out, errs strings.Builder
			Run(t.Context(), []string{"chancery", "check", "--envoy=none", "--namespace=default", "--state-dir", t.TempDir(),
				"--config", filepath.Join(dir, "settings.yaml"), "--policies", filepath.Join(dir, "rules"), filepath.Join(dir, "in.yaml")}, nil, &out, &errs)
			got, want := out.String()+errs.String(), min(len(c.path), 1)
			if strings.Count(got, api.CodeNoValue.ID) != want || !strings.Contains(got, c.path) || !strings.Contains(got, " read") {
				t.Errorf("want %d warnings about %q, got:\n%s", want, c.path, got)
			}
		})
	}
}
