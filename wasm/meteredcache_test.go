package wasm

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/statefile"
)

func TestModuleIsInstrumentedOnce(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "cache")
	binary := guest{Manifest: versioned("1.0.0", nil), Answer: setHeader("one")}.Bytes()
	// start returns the number of functions that a new host instruments, and the fuel of its calls.
	start := func() (instrumented int, fuel int64) {
		h := newTestHost(t, func(c *Config) { c.CacheDir = dir })
		applyOne(t, h, Spec{Name: "m", Source: &memorySource{module: binary}, Grant: grantAll()})
		if got := note(t, runOne(h, unitOf("a", "a"))); got != "one" {
			t.Fatalf("the module wrote %q", got)
		}
		fuel = find(t, h, "m").Counts.Fuel
		h.mu.Lock()
		defer h.mu.Unlock()
		for _, e := range h.codes {
			instrumented += e.code.info.Report.Functions
		}
		return instrumented, fuel
	}
	functions, wantFuel := start()
	if functions == 0 || wantFuel == 0 {
		t.Fatalf("first start: %d functions instrumented, %d fuel", functions, wantFuel)
	}
	c := &cache{dir: dir}
	path, key := c.meteredFile(DigestOf(binary))
	_, otherModule := c.meteredFile(Digest{})
	otherBuild := bytes.Replace(key, []byte(executableID()), []byte("other"), 1)
	for name, damage := range map[string]func() error{
		"truncated":        func() error { return os.Truncate(path, 300) },
		"not instrumented": func() error { return os.WriteFile(path, binary, 0o600) },
		"another module":   func() error { return meteredFormat.Write(path, append(otherModule, binary...)) },
		"another build":    func() error { return meteredFormat.Write(path, append(otherBuild, binary...)) },
	} {
		if err := damage(); err != nil {
			t.Fatal(err)
		}
		for _, want := range []int{functions, 0} {
			if got, fuel := start(); got != want || fuel != wantFuel {
				t.Errorf("%s: %d functions instrumented and %d fuel, want %d and %d", name, got, fuel, want, wantFuel)
			}
		}
	}
}

// Another build's binary is never used, but its file must not count as damaged.
func TestReleasedMeteredModuleIsReadable(t *testing.T) {
	fixtures, err := filepath.Glob("../testdata/state-*/metered-module")
	if err != nil || len(fixtures) == 0 {
		t.Fatalf("got the fixtures %q, %v", fixtures, err)
	}
	for _, fixture := range fixtures {
		t.Run(filepath.Base(filepath.Dir(fixture)), func(t *testing.T) { testReleasedMeteredModule(t, fixture) })
	}
}

func testReleasedMeteredModule(t *testing.T, fixture string) {
	path := filepath.Join(t.TempDir(), "module")
	released, err := os.ReadFile(fixture)
	if err := errors.Join(err, os.WriteFile(path, released, 0o600)); err != nil {
		t.Fatal(err)
	}
	body, err := statefile.Read(meteredFormat, path, func(body []byte) ([]byte, error) { return body, nil })
	if err != nil || !bytes.Contains(body, []byte("\n\x00asm")) {
		t.Errorf("got %.100q, %v", body, err)
	}
}
