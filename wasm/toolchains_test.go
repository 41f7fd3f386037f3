package wasm

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

// buildWith runs a shell command in a directory. The command leaves its result in $OUT/module.wasm.
func buildWith(t *testing.T, dir, command string) (module []byte, out string) {
	out = t.TempDir()
	c := exec.CommandContext(t.Context(), "sh", "-ec", command)
	c.Dir, c.Env = dir, append(os.Environ(), "OUT="+out)
	if text, err := c.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	module, err := os.ReadFile(filepath.Join(out, "module.wasm"))
	if err != nil {
		t.Fatal(err)
	}
	return module, out
}

func (e example) try(t *testing.T, module []byte) *Trial {
	trial, err := Try(t.Context(), module, Spec{Settings: e.spec(nil).Settings})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(trial.Close)
	out, _, err := trial.Translate(t.Context(), e.phase, e.unit())
	if text, _ := json.Marshal(out.Items); err != nil || !strings.Contains(string(text), e.want[0]) {
		t.Errorf("got %s and error %v, want %s", text, err, e.want[0])
	}
	return trial
}

// The archive holds the sources of the SDK and of the header example from the first release.
func TestGuestOfFirstSDK(t *testing.T) {
	module, dir := buildWith(t, "testdata", `tar -xzf first-sdk.tar.gz -C "$OUT"; cd "$OUT"; go mod init github.com/chancery-gateway/chancery
		GOOS=wasip1 GOARCH=wasm go build -buildmode=c-shared -trimpath -o module.wasm ./wasm/sdk/examples/header`)
	manifest, err := os.ReadFile(filepath.Join(dir, "wasm/sdk/examples/header/manifest.json"))
	if err == nil {
		module, err = SetManifest(module, manifest)
	}
	if err != nil {
		t.Fatal(err)
	}
	examples()[1].try(t, module)
}

func TestRustExample(t *testing.T) {
	testenv.Integration(t)
	library, _ := exec.Command("rustc", "--print", "target-libdir", "--target", "wasm32-unknown-unknown").Output()
	if _, err := os.Stat(strings.TrimSpace(string(library))); err != nil {
		testenv.Missing(t, "install Rust, then run: rustup target add wasm32-unknown-unknown")
	}
	module, _ := buildWith(t, "sdk/examples/rust", `cargo build --locked --target wasm32-unknown-unknown --target-dir "$OUT"
		cp "$OUT/wasm32-unknown-unknown/debug/maintenance.wasm" "$OUT/module.wasm"`)
	notice := node("Notice.example.com", "noon", `,"spec":{"text":"Back at noon."}`)
	notice.ReadOnly = true
	e := example{phase: abi.Lower, want: []string{`"response":{"body":"Back at noon.","status":503}`}, items: []abi.Item{
		notice, node("Maintenance.example.com", "shop", `,"spec":{"host":"shop.example.com","notice":"noon"}`),
	}}
	trial := e.try(t, module)
	// serde_json does not parse this depth, so the module panics.
	e.items[1] = node("Maintenance.example.com", "deep", `,"spec":`+strings.Repeat("[", 150)+strings.Repeat("]", 150))
	_, _, err := trial.Translate(t.Context(), e.phase, e.unit())
	if want := regexp.MustCompile(`src/lib.rs:\d+.*the request is not JSON`); err == nil || !want.MatchString(err.Error()) {
		t.Errorf("got the error %v, want %s", err, want)
	}
}
