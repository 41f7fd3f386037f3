package command

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

func policyDirectory(t *testing.T, files map[string]string) string {
	dir, content := t.TempDir(), fstest.MapFS{}
	for name, text := range files {
		content[name] = &fstest.MapFile{Data: []byte(text)}
	}
	if err := os.CopyFS(dir, content); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestPolicyWithoutPackageFailsClosed(t *testing.T) {
	quiet(t)
	for line, want := range map[string]int{"package chancery.route.p": exitOK, "pakage chancery.route.p": exitFailure, "package chancery..p": exitFailure, "": exitFailure} {
		dir := policyDirectory(t, map[string]string{"p.rego": line + "\ndeny contains \"slow\" if input.route.timeout_ms > 30000"})
		code, out, errs := call(t, tenantManifests(tenantPlatform), "compile", "--envoy", "none", "--policies", dir, "-")
		if served := strings.Contains(out, "/cart/"); code != want || served != (want == exitOK) {
			t.Errorf("%q: exit code %d, want %d; route served: %t\n%s", line, code, want, served, errs)
		}
	}
}

func TestPolicyCoverageOmitsAdapters(t *testing.T) {
	quiet(t)
	dir := policyDirectory(t, map[string]string{
		"p.rego": "package main\ndeny contains \"no\" if input.bad",
		"p_test.rego": `package main
test_conftest if count(deny) == 1 with input as {"bad": true}
test_template if count(data.gatekeeper.Never.template.violation) == 1`,
		"gatekeeper.yaml": `apiVersion: templates.gatekeeper.sh/v1
kind: ConstraintTemplate
metadata: {name: never}
spec:
  crd: {spec: {names: {kind: Never}}}
  targets: [{target: admission.k8s.gatekeeper.sh, rego: "package never\nviolation[{\"msg\": \"no\"}] { true }"}]
---
{apiVersion: constraints.gatekeeper.sh/v1beta1, kind: Never, metadata: {name: all}}`,
	})
	if code, out, errs := call(t, "", "policy", "test", dir, "--threshold", "100"); code != exitOK || !strings.Contains(out, "of 2 rules") {
		t.Errorf("exit code %d\n%s%s", code, out, errs)
	}
}
