package modules

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
	"github.com/chancery-gateway/chancery/snapshot/statefile"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/trust"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// process simulates one process that runs Modules with a module directory and a state directory.
type process struct {
	*Modules
	t        *testing.T
	compiler *translators.Compiler
	source   *extendedSource
}

func startProcess(t *testing.T, dir, state string) *process {
	return startTrusting(t, dir, state, nil)
}

func startTrusting(t *testing.T, dir, state string, keys *trust.Root) *process {
	m, err := New(Options{Trust: keys, Folder: dir, CacheDir: filepath.Join(state, "modules"), Durable: true, Namespaces: []string{"gw"}})
	must(t, err)
	t.Cleanup(m.Close)
	m.ValidateWith(func(_ context.Context, candidate translators.Extender) ([]snapshot.Diagnostic, error) {
		return newCompiler(candidate.(*Modules)).Compile(m.Snapshot()).Diagnostics, nil
	})
	return &process{m, t, newCompiler(m), m.Extend(nil).(*extendedSource)}
}

// serve reads the directory again and compiles the input. It returns nil if the snapshot is withheld.
func (p *process) serve(input string) (r *translators.Result) {
	s := snapshotOf(p.t, base+custom("Page", "red", "page")+input)
	p.mu.Lock()
	p.specs.initialized = false
	p.mu.Unlock()
	p.Take(s)
	must(p.t, p.Settle(p.t.Context()))
	p.source.forward(p.t.Context(), s, func(s *snapshot.Snapshot) { r = p.compiler.Compile(s) })
	return r
}

func (p *process) expectVersion(input, version string) {
	p.t.Helper()
	r := p.serve(input)
	if r == nil || !strings.Contains(everything(p.t, r)["program"], "version "+version) {
		p.t.Fatalf("version %s is not served (ready: %v): %v", version, r != nil, p.Findings())
	}
}

func pageGuest(version string) wasmtest.Guest {
	g := fragileGuest(abi.Lower, operations(addPage("red", "page", "version "+version)), kindPage)
	g.Manifest.Version = version
	return g
}

func translator(namespace, fields string) string {
	return fmt.Sprintf("\n---\n{apiVersion: chancery.dev/v1alpha1, kind: Translator, metadata: {name: t, namespace: %s}, spec: {%s}}", namespace, fields)
}

const fullGrantYAML = `grant: {phases: [lower], reads: ["*"], writes: [{kind: "*"}], namespaces: ["*"]}`

func TestBrokenModuleKeepsTheAcceptedVersion(t *testing.T) {
	write := func(name, content string) func(string) error {
		return func(dir string) error { return os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600) }
	}
	trapping := pageGuest("1.1.0")
	trapping.Translate = wasmtest.Trap
	// Without keys, a signature is ignored.
	keys := new(trust.Root)
	keys.Add(make(ed25519.PublicKey, ed25519.PublicKeySize))
	for name, c := range map[string]struct {
		damage func(dir string) error
		// undetectable is set if a process without state cannot distinguish the damage from a valid configuration.
		undetectable bool
		keys         *trust.Root
	}{
		"not a module":             {damage: write("m.wasm", "text")},
		"misspelled field":         {damage: write("m.json", `{"setings": {}}`)},
		"misspelled policy":        {damage: write("m.json", `{"failurePolicy": "skipp"}`)},
		"wrong digest":             {damage: write("m.json", `{"sha256": "`+strings.Repeat("ab", 32)+`"}`)},
		"bad signature":            {damage: write("m.wasm.sig", "{}"), keys: keys},
		"grant without phases":     {damage: write("m.json", `{"grant": {"namespaces": ["shop"]}}`)},
		"grant without namespaces": {damage: write("m.json", `{"grant": {"phases": ["lower"], "reads": ["*"], "writes": [{"kind": "*"}]}}`)},
		"dangling link":            {damage: func(dir string) error { return os.Symlink("absent", dir+"/m.json") }},
		"only the document":        {damage: func(dir string) error { return errors.Join(write("m.json", "{}")(dir), os.Remove(dir+"/m.wasm")) }},
		"no directory":             {damage: os.RemoveAll},
		"emptied":                  {damage: func(dir string) error { return os.Remove(dir + "/m.wasm") }, undetectable: true},
		"traps on the object":      {damage: write("m.wasm", string(trapping.Bytes())), undetectable: true},
	} {
		t.Run(name, func(t *testing.T) {
			dir, state, stopped := t.TempDir(), t.TempDir(), t.TempDir()
			must(t, os.WriteFile(dir+"/m.wasm", pageGuest("1.0.0").Bytes(), 0o600))
			start := func(state string) *process { return startTrusting(t, dir, state, c.keys) }
			running, other := start(state), start(stopped)
			running.expectVersion("", "1.0.0")
			other.expectVersion("", "1.0.0")
			other.Close()
			must(t, c.damage(dir))
			running.expectVersion("", "1.0.0")
			running.Close()
			start(state).expectVersion("", "1.0.0")
			start(stopped).expectVersion("", "1.0.0")
			fresh := start(t.TempDir())
			if ready := fresh.serve("") != nil; ready != c.undetectable {
				t.Errorf("a process without state is ready: %v", ready)
			}
			if !c.undetectable { // as a one-shot command would
				r := fresh.compiler.Compile(snapshotOf(t, base))
				expectStatus(t, r, map[string]uint32{"/m/": 503})
				expectErrorsOn(t, r, "")
			}
		})
	}
}

func TestMarkerUnloadsTheLastModule(t *testing.T) {
	dir := t.TempDir()
	must(t, os.WriteFile(dir+"/m.wasm", pageGuest("1.0.0").Bytes(), 0o600))
	p := startProcess(t, dir, t.TempDir())
	p.expectVersion("", "1.0.0")
	must(t, os.Rename(dir+"/m.wasm", filepath.Join(dir, emptyMarker)))
	expectStatus(t, p.serve(""), map[string]uint32{"/page": 404, "/m/": 200})
}

func TestOnlyRequiredPlatformModulesBlockTheStart(t *testing.T) {
	absent := fmt.Sprintf("source: {file: %s/absent.wasm}, ", t.TempDir())
	for input, ready := range map[string]bool{
		translator("gw", absent+fullGrantYAML):             false,
		translator("gw", "sorce: {}"):                      false,
		translator("gw", absent+"failurePolicy: skip"):     true,
		translator("gw", "sorce: {}, failurePolicy: skip"): true,
		translator("blue", absent+fullGrantYAML):           true,
	} {
		r := startProcess(t, "", t.TempDir()).serve(input)
		if (r != nil) != ready {
			t.Errorf("ready is %v with %s", !ready, input)
		} else if ready {
			expectStatus(t, r, map[string]uint32{"/m/": 200})
		}
	}
}

func TestOnlyAGeneralFailureBlocksTheStart(t *testing.T) {
	dir, g := t.TempDir(), fragileGuest(abi.IR, "", kindVirtualHost)
	must(t, os.WriteFile(dir+"/m.wasm", g.Bytes(), 0o600))
	if startProcess(t, dir, t.TempDir()).serve(mapping("blue", "bad", "/boom")) == nil {
		t.Error("a tenant's object keeps the process unready")
	}
	g.Translate = wasmtest.Trap
	must(t, os.WriteFile(dir+"/m.wasm", g.Bytes(), 0o600))
	if startProcess(t, dir, t.TempDir()).serve("") != nil {
		t.Error("the process is ready with a module that always traps")
	}
}

func TestAddingAnUnusableModuleOpensNothing(t *testing.T) {
	broken := translator("gw", fmt.Sprintf("source: {file: %s/absent.wasm}, grant: {phases: [ir], namespaces: [shop]}", t.TempDir()))
	auth := "\n---\n{apiVersion: getambassador.io/v3alpha1, kind: AuthService, metadata: {name: a, namespace: gw}, spec: {auth_service: auth}}"
	p := startProcess(t, "", t.TempDir())
	p.serve(auth)
	r := p.serve(auth + broken + mapping("shop", "new", "/new") + mapping("blue", "other", "/other"))
	expectStatus(t, r, map[string]uint32{"/m/": 200, "/new": 503, "/other": 200})
	expectErrorsOn(t, r, "new")
	expectStatus(t, p.serve(broken), map[string]uint32{"/m/": 503}) // the module was to replace the AuthService
	expectStatus(t, p.serve(""), map[string]uint32{"/m/": 200})
}

func TestManualRollbackSurvivesARestart(t *testing.T) {
	dir, state := t.TempDir(), t.TempDir()
	p := startProcess(t, dir, state)
	for _, version := range []string{"1.0.0", "1.1.0"} {
		must(t, os.WriteFile(dir+"/m.wasm", pageGuest(version).Bytes(), 0o600))
		p.expectVersion("", version)
	}
	must(t, p.host.Rollback("m"))
	for range 2 {
		p.Close()
		p = startProcess(t, dir, state)
		p.expectVersion("", "1.0.0")
	}
	must(t, p.host.Reset("m"))
	p.expectVersion("", "1.1.0")
}

func TestRevertRollsBackEveryReplica(t *testing.T) {
	dir := t.TempDir()
	pinned := func(version string) string {
		binary, path := pageGuest(version).Bytes(), filepath.Join(dir, version)
		must(t, os.WriteFile(path, binary, 0o600))
		return translator("gw", fmt.Sprintf("source: {file: %s}, sha256: %q, %s", path, wasm.DigestOf(binary), fullGrantYAML))
	}
	inputs := map[string]string{"1.0.0": pinned("1.0.0"), "2.0.0": pinned("2.0.0")}
	for _, history := range [][]string{{"1.0.0", "2.0.0", "1.0.0"}, {"2.0.0", "1.0.0"}} {
		state := t.TempDir()
		p := startProcess(t, "", state)
		for _, version := range history {
			p.expectVersion(inputs[version], version)
		}
		p.Close()
		startProcess(t, "", state).expectVersion(inputs["1.0.0"], "1.0.0")
	}
}

func TestDamagedModuleStateIsSetAside(t *testing.T) {
	for _, pattern := range []string{"accepted.json", "modules/*.wasm", "code/*/*/*/*"} {
		dir, state := t.TempDir(), t.TempDir()
		must(t, os.WriteFile(dir+"/m.wasm", pageGuest("1.0.0").Bytes(), 0o600))
		p := startProcess(t, dir, state)
		p.expectVersion("", "1.0.0")
		p.Close()
		files, _ := filepath.Glob(filepath.Join(state, "modules", pattern))
		must(t, os.Truncate(files[0], 100))
		startProcess(t, dir, state).expectVersion("", "1.0.0")
		aside, _ := filepath.Glob(filepath.Join(state, "modules", strings.TrimSuffix(pattern, "/*/*")+statefile.DamagedSuffix))
		if len(aside) != 1 {
			t.Errorf("%s: set aside: %v", pattern, aside)
		}
	}
}

func TestDirectoryBehindASymbolicLink(t *testing.T) {
	link := filepath.Join(t.TempDir(), "current")
	p := startProcess(t, link, t.TempDir())
	p.serve("")
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { _ = p.Run(t.Context(), func([]snapshot.Diagnostic) {}) })
	for _, version := range []string{"1.0.0", "1.1.0"} {
		dir := t.TempDir()
		must(t, errors.Join(os.WriteFile(dir+"/m.wasm", pageGuest(version).Bytes(), 0o600), os.Symlink(dir, link+".new"), os.Rename(link+".new", link)))
		for s, _ := p.host.Find("m"); s.Live == nil || s.Live.Version != version; s, _ = p.host.Find("m") {
			select {
			case <-p.Changed():
			case <-time.After(2 * time.Minute):
				t.Fatalf("version %s was not loaded", version)
			}
		}
	}
}

func TestNamelessTranslatorBlocksTheStart(t *testing.T) {
	for input, ready := range map[string]bool{
		translator("gw", "source: ["):                                        false,
		strings.Replace(translator("gw", ""), "name: t", "nme: t", 1):        false,
		"apiVersion: chancery.dev/v1alpha1\nkind: Translator\n\"\n":          false,
		translator("gw", "failurePolicy: skip, source: ["):                   true,
		translator("gw", "# failurePolicy: skip\n source: ["):                false,
		strings.Replace(translator("gw", ""), "Translator", "Translater", 1): false,
		translator("blue", "source: ["):                                      true,
	} {
		s, err := files.Load([]string{"-"}, strings.NewReader(input))
		must(t, err)
		p, delivered := startProcess(t, "", t.TempDir()), false
		p.source.forward(t.Context(), s, func(*snapshot.Snapshot) { delivered = true })
		if delivered != ready {
			t.Errorf("ready is %v with %s", delivered, input)
		}
		if p.serve("") == nil {
			t.Errorf("not ready after removing %s", input)
		}
	}
}
