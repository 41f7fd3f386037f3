package translators_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// TestOwnResourcesPassTheChecksForExtensions ensures that a Wasm module is not blamed for the parts of a resource that it leaves alone.
func TestOwnResourcesPassTheChecksForExtensions(t *testing.T) {
	t.Parallel()
	testenv.Integration(t)
	files, err := filepath.Glob("../testdata/cases/*/input.yaml")
	if err != nil || len(files) == 0 {
		t.Fatalf("no cases: %v", err)
	}
	for _, file := range files {
		input, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		isUnreadable := func(d manifest.Document) bool { return d.Err != nil }
		if slices.ContainsFunc(manifest.Documents(file, input), isUnreadable) { // Only the evaluator handles such a case.
			continue
		}
		emitter := envoy.NewEmitter(envoy.Options{})
		emitter.SeparateChains(true)
		emitter.SeparateRoutes(true)
		set := emitter.Emit(newCompiler().Compile(load(t, "input.yaml", string(input))).Program).Resources
		for _, url := range []string{ir.TypeCluster, ir.TypeEndpoint, ir.TypeListener, ir.TypeRouteConfig} {
			for _, r := range set[url] {
				if problem := problemAfterRewrite(t, set, r, "", ""); problem != "" {
					t.Errorf("%s: %s: %s", file, r.Name, problem)
				}
			}
		}
	}
}

// problemAfterRewrite returns why a resource is rejected if an extension replaces a part of its JSON, or "".
func problemAfterRewrite(t *testing.T, set ir.ResourceSet, r *ir.Resource, from, to string) string {
	t.Helper()
	text, err := envoy.Text(r)
	if err != nil {
		t.Fatal(err)
	}
	written, err := envoy.Parse(r.Type, []byte(strings.ReplaceAll(string(text), from, to)), nil)
	if err != nil {
		return err.Error()
	}
	return envoy.NewEmitter(envoy.Options{}).Against(written, envoy.Around(set, envoy.NeedsOf))
}

func TestOnlyOwnDisabledFiltersMayBeAbsent(t *testing.T) {
	t.Parallel()
	const routes = `
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: l, namespace: shop},
 spec: {port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: m, namespace: shop}, spec: {hostname: "*", prefix: /, service: web}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: p, namespace: shop},
 spec: {targetRefs: [{group: getambassador.io, kind: Mapping, name: m}], SETTING}}
`
	for filter, setting := range map[string]string{
		ir.FilterCompressor:     "compression: {}",
		ir.FilterCustomResponse: "errorPages: [{codes: [502], body: Back soon}]",
	} {
		set := newCompiler().Compile(load(t, "input.yaml", strings.Replace(routes, "SETTING", setting, 1))).Resources
		config := set[ir.TypeRouteConfig][0]
		if problem := problemAfterRewrite(t, set, config, "", ""); problem != "" {
			t.Errorf("%s: %s", setting, problem)
		}
		if problem := problemAfterRewrite(t, set, config, `"`+filter+`"`, `"misspelled"`); !strings.Contains(problem, `the filter "misspelled"`) {
			t.Errorf("%s: disabling an unknown filter gives %q", setting, problem)
		}
	}
}

func TestUnavailableClusterAcceptsSettingsButNoEndpoints(t *testing.T) {
	t.Parallel()
	for fields, isValid := range map[string]bool{
		`"type":"STATIC","perConnectionBufferLimitBytes":1`: true,
		`"type":"EDS"`: false,
		`"loadAssignment":{"clusterName":"c","endpoints":[{}]}`: false,
	} {
		_, err := envoy.Parse(ir.TypeCluster, []byte(`{"name":"chancery_unavailable",`+fields+`}`), nil)
		if (err == nil) != isValid {
			t.Errorf("%s: %v", fields, err)
		}
	}
}
