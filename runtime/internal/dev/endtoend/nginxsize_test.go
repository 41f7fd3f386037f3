package endtoend

import (
	"bytes"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/command"
)

// testNginxConfigSize compares Envoy's configuration with and without the module. state has the module's machine code.
func testNginxConfigSize(t *testing.T, modules, state string) {
	var docs []string
	for i := range 200 { // enough that the listener's size does not matter
		name := fmt.Sprint("web", i)
		var paths []string
		for p := range 4 {
			paths = append(paths, toService(fmt.Sprint("/p", p), "Prefix", name, "number: 80"))
		}
		metadata := "metadata: {name: " + name + ", namespace: app}\n"
		spec := fmt.Sprintf("spec: {ingressClassName: nginx, rules: [{host: %s.test, http: {paths: [%s]}}]}\n", name, strings.Join(paths, ", "))
		docs = append(docs, "apiVersion: v1\nkind: Service\n"+metadata+"spec: {ports: [{port: 80}]}\n")
		docs = append(docs, "apiVersion: networking.k8s.io/v1\nkind: Ingress\n"+metadata+spec)
	}
	input := filepath.Join(t.TempDir(), "ingresses.yaml")
	put(t, input, []byte(join(docs...)))
	compile := strings.Fields("chancery compile --envoy none --emit ads --format json --adopt-ingress-classes nginx --default-listeners")
	size := func(flags ...string) int {
		var out, errs, compact bytes.Buffer
		code := command.Run(t.Context(), slices.Concat(compile, flags, []string{"--state-dir", state, input}), strings.NewReader(""), &out, &errs)
		if err := json.Compact(&compact, out.Bytes()); err != nil || code != 0 {
			t.Fatalf("exit code %d, %v: %s", code, err, &errs)
		}
		return compact.Len()
	}
	with, without := size("--modules", modules), size()
	if with <= without || with > 3*without {
		t.Errorf("got %d bytes with the module and %d without, want a ratio above 1 and at most 3", with, without)
	}
}
