package session

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/preview"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

func yamlObject(apiVersion, kind, metadata, body string) string {
	return "---\napiVersion: " + apiVersion + "\nkind: " + kind + "\nmetadata: {" + metadata + "}\n" + body + "\n"
}

const emissary = "getambassador.io/v3alpha1"

var working = yamlObject(emissary, "Listener", "name: clear", "spec: {port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}") +
	yamlObject(emissary, "Host", "name: shop", "spec: {hostname: shop.example.com, requestPolicy: {insecure: {action: Route}}}") +
	yamlObject(emissary, "Mapping", "name: shop", "spec: {hostname: shop.example.com, prefix: /shop/, service: '127.0.0.1:9000'}")

func TestWasmModuleInPodsIsNotChecked(t *testing.T) {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	settings.AddFlags(flags)
	s, err := settings.Load(flags)
	if err != nil {
		t.Fatal(err)
	}
	s.Envoy, s.StateDir = "none", t.TempDir()
	sess := New(&cli.Env{Err: io.Discard, Settings: s})
	sess.Input.FromCluster, sess.Input.Preview = true, true
	compile := func(manifests string) *preview.Result {
		sides, err := input.Load(t.Context(), input.Options{Preview: true, Stdin: strings.NewReader(manifests)}, []string{"-"})
		if err == nil {
			sides[0].Snapshot, err = sess.withoutUnseenModules(t.Context(), sides[0].Snapshot)
		}
		if err != nil {
			t.Fatal(err)
		}
		r, err := sess.Preview(t.Context(), sess.Config(), sides[0], nil)
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	translator := func(file string) string {
		return yamlObject("chancery.dev/v1alpha1", "Translator", "name: t, namespace: default", "spec: {source: {file: "+file+"}, grant: {phases: [ir], namespaces: ['*']}}")
	}
	routes := working + yamlObject("networking.k8s.io/v1", "Ingress",
		"name: i, annotations: {kubernetes.io/ingress.class: ambassador, nginx.ingress.kubernetes.io/whitelist-source-range: 10.0.0.0/8}",
		"spec: {rules: [{host: shop.example.com, http: {paths: [{path: /admin, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}")
	r := compile(routes + translator("/only/in/pods.wasm"))
	if r.Errors() > 0 {
		t.Errorf("want no error, got %v", r.Diagnostics)
	}
	for path, needsModule := range map[string]bool{"/shop/": false, "/admin": true} {
		request, _ := simulator.ParseRequest("", "http://shop.example.com"+path, nil)
		trace := simulator.Simulate(r.Effective(), request)
		notes, unknown := UncheckedOnPath(r.Result, &trace)
		if len(notes) == 0 || unknown != needsModule || strings.Contains(trace.Text(), "forwarded") == needsModule {
			t.Errorf("%s: got %q and unknown=%t for\n%s", path, notes, unknown, trace.Text())
		}
	}
	widens := func(now *preview.Result) bool {
		return preview.Compare(r, now).Access(access.Report{}, nil, false).Widens
	}
	if widens(r) || !widens(compile(routes)) {
		t.Error("access may widen only if the Translator is removed")
	}
	invalid := filepath.Join(t.TempDir(), "invalid.wasm")
	if err := os.WriteFile(invalid, []byte("text"), 0o600); err != nil {
		t.Fatal(err)
	}
	if compile(working+translator(invalid)).Errors() == 0 {
		t.Error("an invalid Wasm module that can be read must stay an error")
	}
}
