package command

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"sync"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/compiler"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

//test:race
func TestConcurrentEmbeddedCompilesEqualTheCommand(t *testing.T) {
	const data = "../compiler/testdata/"
	o := compiler.Options{
		Paths:    []string{data + "site.yaml", data + "denied.yaml", "../../testdata/quickstart", "../internal/server/demo/tour/manifests"},
		Policies: []string{data + "guardrails"}, Modules: "../internal/server/demo/tour/modules", Envoy: testenv.Envoy(t),
	}
	dir := t.TempDir()
	args := []string{"compile", "-o", dir, "--policies", o.Policies[0], "--modules", o.Modules, "--envoy", o.Envoy, "--cluster-domain=cluster.local"}
	_, log := runText(t, append(args, o.Paths...)...)
	static, _ := os.ReadFile(filepath.Join(dir, "static.json"))
	diagnostics, _ := os.ReadFile(filepath.Join(dir, "diagnostics.json"))
	var want report.Document
	if json.Unmarshal(diagnostics, &want) != nil || !bytes.Contains(static, []byte("greet")) {
		t.Fatalf("the command wrote no route of the Wasm module:\n%s", log)
	}
	var calls sync.WaitGroup
	for range 3 {
		calls.Go(func() {
			result, err := compiler.Compile(t.Context(), o)
			if err != nil {
				t.Error(err)
				return
			}
			var got bytes.Buffer
			if err := result.WriteStatic(&got); err != nil || !bytes.Equal(got.Bytes(), static) {
				t.Errorf("the configuration differs from the command's: %v", err)
			}
			if !result.HasErrors() || !reflect.DeepEqual(result.Diagnostics, want.Diagnostics) {
				t.Errorf("got the diagnostics %v, want %v", result.Diagnostics, want.Diagnostics)
			}
		})
	}
	calls.Wait()
}
