package command

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// newModule creates a project with "module new" and builds it with the standard toolchain.
func newModule(t *testing.T, name string, flags ...string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), name)
	if code, out := runText(t, append([]string{"module", "new", dir}, flags...)...); code != 0 {
		t.Fatalf("module new exits with %d\n%s", code, out)
	}
	build := exec.Command("go", "build", "-buildmode=c-shared", "-trimpath", "-ldflags", "-s -w", "-o", "module.wasm", ".")
	build.Dir, build.Env = dir, append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm", "GOFLAGS=-mod=mod", "GOWORK=off")
	if text, err := build.CombinedOutput(); err != nil {
		t.Fatalf("go build: %v\n%s", err, text)
	}
	if code, out := runText(t, "module", "pack", filepath.Join(dir, "module.wasm"), "--manifest", filepath.Join(dir, "manifest.json")); code != 0 || strings.Contains(out, "\nimport") {
		t.Fatalf("module pack exits with %d\n%s", code, out)
	}
	return dir
}

func TestMakeFailsAgainAfterAFailedPack(t *testing.T) {
	testenv.Integration(t)
	dir := filepath.Join(t.TempDir(), "greeter")
	if code, out := runText(t, "module", "new", dir); code != 0 {
		t.Fatalf("module new exits with %d\n%s", code, out)
	}
	tools := t.TempDir()
	if err := os.WriteFile(filepath.Join(tools, "go"), []byte("#!/bin/sh\necho built >module.wasm\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", tools+string(os.PathListSeparator)+os.Getenv("PATH"))
	for attempt := range 2 {
		out, err := exec.Command("make", "-C", dir, "CHANCERY=false").CombinedOutput()
		if err == nil || !strings.Contains(string(out), "false module pack") {
			t.Errorf("attempt %d: got %v\n%s", attempt+1, err, out)
		}
	}
}

// runText runs a command and returns its exit code and all that it printed.
func runText(t *testing.T, args ...string) (int, string) {
	t.Helper()
	var out strings.Builder
	code := Run(t.Context(), append([]string{"chancery"}, args...), strings.NewReader(""), &out, &out)
	return code, out.String()
}

// TestModuleCommands follows an author's workflow, with its error cases: new, build, inspect, verify, test, run, bench,
// sign.
func TestModuleCommands(t *testing.T) {
	testenv.Slow(t)
	dir := newModule(t, "greeter")
	module := filepath.Join(dir, "module.wasm")
	t.Setenv("CHANCERY_STATE_DIR", t.TempDir())
	in := filepath.Join(dir, "testdata", "first", "input.yaml")
	broken := filepath.Join(t.TempDir(), "broken.wasm")
	if err := os.WriteFile(broken, []byte("\x00asm\x01\x00\x00\x00"), 0o600); err != nil {
		t.Fatal(err)
	}
	keys := t.TempDir()
	narrow := filepath.Join(t.TempDir(), "narrow.json")
	if err := os.WriteFile(narrow, []byte(`{"grant": {"phases": ["ir"], "reads": ["*"], "namespaces": ["*"]}}`), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		args []string
		code int
		want []string
	}{
		{[]string{"module", "new", dir}, 2, []string{"exists"}},
		{[]string{"module", "new", filepath.Join(dir, "Not A Name")}, 2, []string{"lower-case"}},
		{[]string{"module", "new", "x", "--phase", "link"}, 2, []string{"lower, attach, ir or xds"}},
		{[]string{"module", "inspect"}, 2, []string{"takes one module"}},
		{[]string{"module", "inspect", filepath.Join(dir, "nothing.wasm")}, 2, []string{"nothing.wasm"}},
		{[]string{"module", "inspect", broken}, 1, []string{"CH-WASM-023", "help: "}},
		{[]string{"module", "inspect", module}, 0, []string{"greeter 0.1.0", "sha256:", "Greeting.example.com", "greeting-*", "guard", "fuel"}},
		{[]string{"module", "verify", module}, 0, []string{"is valid"}},
		{[]string{"module", "verify", module, "--sha256", strings.Repeat("ab", 32)}, 1, []string{"CH-WASM-003"}},
		{[]string{"module", "verify", module, "--sha256", "abc"}, 2, []string{"--sha256"}},
		{[]string{"module", "verify", module, "--translator", narrow}, 1, []string{"CH-WASM-030", "phase lower"}},
		{[]string{"module", "test", dir}, 0, []string{"ok", "1 case, 0 failed"}},
		{[]string{"module", "test", keys}, 2, []string{"no module"}},
		{[]string{"module", "run", module, "--from", in}, 0, []string{"add HTTPRoute.gateway.networking.k8s.io default/greeting-hello", "/hello", "answer 200", "no connection would be drained"}},
		{[]string{"module", "run", module}, 2, []string{"--from"}},
		{[]string{"module", "run", module, "--from", in, "--settings", "{"}, 2, []string{"not valid JSON"}},
		{[]string{"module", "run", module, "--from", in, "--settings", `{"x": 1}`}, 1, []string{"settings"}},
		{[]string{"module", "bench", module, "--from", in, "--rounds", "2"}, 0, []string{"Greeting.example.com", "fuel", "none", "PAGES"}},
		{[]string{"module", "sign", module}, 2, []string{"--key"}},
		{[]string{"module", "sign", module, "--generate", filepath.Join(t.TempDir(), "new", "me")}, 0, []string{".sig"}},
		{[]string{"module", "sign", module, "--generate", filepath.Join(keys, "me")}, 0, []string{".sig"}},
		{[]string{"module", "sign", module, "--generate", filepath.Join(keys, "me")}, 2, []string{"exists"}},
		{[]string{"module", "sign", module, "--generate", filepath.Join(t.TempDir(), "keys", "me")}, 0, []string{".sig"}},
		{[]string{"module", "verify", module, "--module-keys", keys}, 0, []string{"signature good"}},
		{[]string{"explain", in, "--modules", dir, "--module-keys", keys, "--object", "Greeting/default/hello"}, 0, []string{"greeting-hello", "module module", "phase lower", "generated from Greeting hello"}},
		{[]string{"check", in, "--envoy", "none"}, 0, []string{"skipped input for other programs: 1 Greeting"}},
		{[]string{"module", "rollback", "x", "--health-port", "1"}, 3, []string{"cannot reach Chancery"}},
	} {
		code, out := runText(t, c.args...)
		if code != c.code {
			t.Errorf("%v exits with %d, want %d\n%s", c.args, code, c.code, out)
		}
		for _, w := range c.want {
			if !strings.Contains(out, w) {
				t.Errorf("%v lacks %q:\n%s", c.args, w, out)
			}
		}
	}
	if _, out := runText(t, "module", "run", module, "--from", in); strings.Contains(out, "skipped") {
		t.Errorf("module run calls the module's own kind skipped:\n%s", out)
	}
	if code, out := runText(t, "check", in, "--modules", dir, "--module-keys", keys, "--envoy", "none"); code != 0 || strings.Contains(out, "skipped") {
		t.Errorf("check with the module exits with %d\n%s", code, out)
	}

	// Changing one byte invalidates the signature.
	text, err := os.ReadFile(module)
	if err == nil {
		text[len(text)-1] ^= 1
		err = os.WriteFile(module, text, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	if code, out := runText(t, "module", "verify", module, "--module-keys", keys); code != 1 || !strings.Contains(out, "CH-WASM-0") {
		t.Errorf("a changed module verifies: %d\n%s", code, out)
	}
	if code, out := runText(t, "check", in, "--modules", dir, "--module-keys", keys, "--envoy", "none"); code != 1 || !strings.Contains(out, "is rejected: ") {
		t.Errorf("check with a changed module exits with %d\n%s", code, out)
	}
}

// TestScaffolds checks that "module new" writes a complete project for every phase.
func TestScaffolds(t *testing.T) {
	testenv.Integration(t)
	for _, phase := range []string{"lower", "attach", "ir", "xds"} {
		dir := filepath.Join(t.TempDir(), "a-"+phase)
		if code, out := runText(t, "module", "new", dir, "--phase", phase); code != 0 {
			t.Fatalf("%s: %d\n%s", phase, code, out)
		}
		vet := exec.Command("go", "test", ".")
		vet.Dir, vet.Env = dir, append(os.Environ(), "GOWORK=off")
		if text, err := vet.CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", phase, err, text)
		}
		names := []string{"manifest.json", "testdata/first/want.json"}
		if phase == "ir" || phase == "xds" { // The others have an input.yaml.
			names = append(names, "testdata/first/request.json")
		}
		for _, name := range names {
			text, err := os.ReadFile(filepath.Join(dir, name))
			if err != nil || !json.Valid(text) {
				t.Errorf("%s: %s: %v\n%s", phase, name, err, text)
			}
		}
		if formatted, err := exec.Command("gofmt", "-l", dir).CombinedOutput(); err != nil || len(formatted) > 0 {
			t.Errorf("%s: not formatted: %s %v", phase, formatted, err)
		}
	}
}

func TestGoldenCaseOfManifests(t *testing.T) {
	testenv.Integration(t)
	dir := newModule(t, "headers", "--phase", "attach")
	t.Setenv("CHANCERY_STATE_DIR", t.TempDir())
	t.Chdir(dir)
	expectCommand(t, "", "module test .", 0, "1 case, 0 failed")
	input, err := os.ReadFile("testdata/first/input.yaml")
	if err == nil {
		err = os.WriteFile("testdata/first/input.yaml", []byte(strings.Replace(string(input), "name: x-team, ", "", 1)), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	expectCommand(t, "", "module test .", 1, "FAIL")
	expectCommand(t, "", "module test . --update", 0)
	if want, _ := os.ReadFile("testdata/first/want.json"); !strings.Contains(string(want), "error CH-EXTEND-010 ResponseHeader/default/team spec.name") {
		t.Errorf("want.json lacks the error:\n%s", want)
	}
}

func TestUpdateSDK(t *testing.T) {
	const sdkGoModule = "module github.com/chancery-gateway/chancery\n"
	enterRepository(t, "checkout/chancery/go.mod", sdkGoModule, "checkout/chancery/main.go", "package main",
		"old/chancery/go.mod", sdkGoModule, "old/chancery/wasm/sdk/obsolete.go", "package sdk")
	expectCommand(t, "", "module update-sdk checkout", 2, "not a copy of the SDK")
	expectCommand(t, "", "module update-sdk", 2, "not a copy of the SDK")
	expectCommand(t, "", "module update-sdk old", 0, "from 0.2.0 or earlier to "+Version)
	if _, err := os.Stat("old/chancery/wasm/sdk/obsolete.go"); err == nil {
		t.Error("a file of the old SDK remains")
	}
	expectCommand(t, "", "module update-sdk old", 0, "up to date: "+Version)

	expectCommand(t, "", "module new fresh", 0)
	t.Chdir("fresh")
	expectCommand(t, "", "module update-sdk", 0, "up to date")
	if err := os.WriteFile("chancery/wasm/sdk/sdk.go", []byte("package sdk"), 0o600); err != nil {
		t.Fatal(err)
	}
	expectCommand(t, "", "module update-sdk", 2, "--force")
	expectCommand(t, "", "module update-sdk --force", 0, "updated")

	// An unedited copy of another release needs no --force.
	enterRepository(t, "chancery/go.mod", sdkGoModule, "chancery/wasm/sdk.go", "package sdk", "chancery/VERSION", "9.0.0 8c5f160c1f99")
	expectCommand(t, "", "module update-sdk", 0, "from 9.0.0 (")
}
