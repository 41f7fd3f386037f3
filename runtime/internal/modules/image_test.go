package modules

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// image is an OCI image layout in a directory.
type image struct {
	t   *testing.T
	dir string
}

func (i image) put(name string, text []byte) {
	i.t.Helper()
	path := filepath.Join(i.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		i.t.Fatal(err)
	}
	if err := os.WriteFile(path, text, 0o600); err != nil {
		i.t.Fatal(err)
	}
}

// blob stores bytes and returns their descriptor.
func (i image) blob(media string, text []byte) map[string]any {
	sum := fmt.Sprintf("%x", sha256.Sum256(text))
	i.put("blobs/sha256/"+sum, text)
	return map[string]any{"mediaType": media, "digest": "sha256:" + sum, "size": len(text)}
}

// tag replaces all tags with the given single-layer images.
func (i image) tag(layers map[string]map[string]any) {
	i.t.Helper()
	var all []any
	for tag, layer := range layers {
		manifest := i.blob("application/vnd.oci.image.manifest.v1+json", i.json(map[string]any{
			"schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json",
			"config": i.blob("application/vnd.oci.empty.v1+json", []byte("{}")), "layers": []any{layer},
		}))
		manifest["annotations"] = map[string]string{"org.opencontainers.image.ref.name": tag}
		all = append(all, manifest)
	}
	i.put("oci-layout", []byte(`{"imageLayoutVersion":"1.0.0"}`))
	i.put("index.json", i.json(map[string]any{"schemaVersion": 2, "manifests": all}))
}

func (i image) json(v any) []byte {
	i.t.Helper()
	text, err := json.Marshal(v)
	if err != nil {
		i.t.Fatal(err)
	}
	return text
}

// packed returns a container image layer: a gzipped tar archive that contains the module.
func (i image) packed(module []byte) []byte {
	i.t.Helper()
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	w := tar.NewWriter(z)
	if err := w.WriteHeader(&tar.Header{Name: "plugin.wasm", Mode: 0o644, Size: int64(len(module)), Typeflag: tar.TypeReg}); err != nil {
		i.t.Fatal(err)
	}
	for _, write := range []func() error{func() error { _, err := w.Write(module); return err }, w.Close, z.Close} {
		if err := write(); err != nil {
			i.t.Fatal(err)
		}
	}
	return b.Bytes()
}

// TestImage follows a Translator that refers to a tag in an OCI image layout. The module is loaded, replaced when the tag moves to
// an image of another format, and kept when the tag moves to a broken layer or is deleted.
func TestImage(t *testing.T) {
	testenv.Integration(t)
	i := image{t, t.TempDir()}
	translator := fmt.Sprintf(`
apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: t, namespace: gateways}
spec:
  source: {oci: {dir: %q, tag: live}}
  grant: {phases: [ir], reads: ["*"], writes: [{kind: ir/VirtualHost}], namespaces: ["*"], limits: {milliseconds: 60000}}
  settings: {label: team, header: x-team}
  shadow: {}
`, i.dir)
	first := i.blob("application/wasm", wasmtest.Example(t, "header", "1.0.0"))
	i.tag(map[string]map[string]any{"live": first, "other": i.blob("application/wasm", []byte("no module"))})

	// Use a separate cache directory, because it records the highest version.
	m, err := New(Options{Namespaces: []string{"gateways"}, CacheDir: filepath.Join(t.TempDir(), "modules")})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	s := snapshotOf(t, base+"---"+translator)
	c := newCompiler(m)
	expect := func(version, header string, wants ...string) {
		t.Helper()
		m.Host().Look()
		if err := m.Settle(t.Context()); err != nil {
			t.Fatal(err)
		}
		found := m.Findings()
		if len(wants) == 0 && len(found) > 0 {
			t.Error(found)
		}
		if len(wants) > 0 {
			if len(found) != 1 || found[0].Object.Kind != "Translator" {
				t.Fatalf("found %v", found)
			}
			contains(t, "the finding", found[0].Message+m.Reports()[0].Candidate.Code, wants...)
		}
		if live := m.Host().Status()[0].Live; live == nil || live.Version != version {
			t.Errorf("live is %+v, not %s", live, version)
		}
		contains(t, "the program", everything(t, c.Compile(s))["program"], header)
	}
	m.Take(s)
	expect("1.0.0", `{"name":"x-team","value":"red"}`)

	second := wasmtest.Example(t, "header", "1.1.0", "(settings.Header, value)", `(settings.Header, "second " + value)`)
	i.tag(map[string]map[string]any{"live": i.blob("application/vnd.oci.image.layer.v1.tar+gzip", i.packed(second))})
	expect("1.1.0", `{"name":"x-team","value":"second red"}`)

	broken := i.blob("application/wasm", wasmtest.Example(t, "header", "1.2.0"))
	i.put("blobs/sha256/"+strings.TrimPrefix(broken["digest"].(string), "sha256:"), []byte("\x00asm, cut off"))
	i.tag(map[string]map[string]any{"live": broken})
	expect("1.1.0", `{"name":"x-team","value":"second red"}`, "is rejected", "CH-WASM-003", "version 1.1.0")

	i.tag(map[string]map[string]any{"one": first, "other": first})
	expect("1.1.0", `{"name":"x-team","value":"second red"}`, "is rejected", "CH-WASM-002", ":live", "version 1.1.0")
}
