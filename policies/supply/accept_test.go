package supply

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/open-policy-agent/opa/v1/ast"
	"github.com/open-policy-agent/opa/v1/bundle"
	"github.com/open-policy-agent/opa/v1/compile"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

const policyObject = "apiVersion: chancery.dev/v1alpha1\nkind: Policy\nmetadata: {name: floor}\nspec: {library: tls_floor}\n"

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// TestRejectedRevision breaks a source for a running process, a restarted one and a new pod.
func TestRejectedRevision(t *testing.T) {
	valid := map[string]string{"a.rego": rego, "p.yaml": policyObject, "data.json": `{"a": 1}`}
	edit := func(old, new string) string { return strings.Replace(policyObject, old, new, 1) }
	for name, c := range map[string]struct{ file, text, code string }{
		"Rego syntax":   {"a.rego", rego + "{", "020"},
		"not Rego":      {"a.rego", "<html>", "020"},
		"package":       {"a.rego", strings.Replace(rego, "admission", "admision", 1), "021"},
		"YAML syntax":   {"p.yaml", policyObject + "a: [", "084"},
		"data":          {"data.json", "{", "084"},
		"field":         {"p.yaml", edit("library", "libary"), "001"},
		"kind":          {"p.yaml", edit("Policy", "Polcy"), "001"},
		"group":         {"p.yaml", edit(".dev", ".io"), "001"},
		"no apiVersion": {"p.yaml", edit("apiVersion", "version"), "084"},
		"metadata":      {"p.yaml", edit("name: floor", "name: [floor]"), "084"},
		"library":       {"p.yaml", edit("tls_floor", "unknown"), "028"},
	} {
		t.Run(name, func(t *testing.T) {
			dir, state, code := writeDir(t, valid), t.TempDir(), "CH-POLICY-"+c.code
			running := run(t, dir, state, nil)
			want := running.Current().Digest
			put(t, dir, c.file, c.text)
			running.look(t.Context(), false)
			for _, w := range []*Watcher{running, run(t, dir, state, nil)} {
				if s := w.Current(); !w.Ready() || s.Digest != want || !strings.Contains(found(s), code) {
					t.Errorf("digest %s, want %s; diagnostics %v", s.Digest, want, s.Findings)
				}
			}
			var log bytes.Buffer
			pod, err := New(t.Context(), []string{dir}, Options{Wait: true, Log: slog.New(slog.NewTextHandler(&log, nil))})
			if must(t, err); pod.Ready() || !strings.Contains(log.String(), code) {
				t.Errorf("ready %t, log %s", pod.Ready(), &log)
			}
			put(t, dir, c.file, valid[c.file])
			for _, w := range []*Watcher{running, pod} {
				if !w.look(t.Context(), false) || !w.Ready() || w.Current().Digest != want || found(w.Current()) != "" {
					t.Errorf("no recovery: %v", w.Current().Findings)
				}
			}
		})
	}
}

func TestBrokenDryRunDoesNotRejectRevision(t *testing.T) {
	dir := writeDir(t, map[string]string{"a.rego": rego, "b.rego": "# METADATA\n# custom: {enforcement: dryrun}\npackage chancery.admission.b\n{"})
	if w := run(t, dir, "", nil); len(w.Current().Modules) != 2 {
		t.Error(w.Current().Findings)
	}
}

func TestBrokenDryRunConstraintDoesNotRejectRevision(t *testing.T) {
	dir, state := writeDir(t, map[string]string{"a.rego": rego}), t.TempDir()
	running := run(t, dir, state, nil)
	before := running.Current().Digest
	put(t, dir, "c.yaml", "{apiVersion: constraints.gatekeeper.sh/v1beta1, kind: T, metadata: {name: c}, spec: {enforcementAction: dryrun}}")
	running.look(t.Context(), false)
	for _, w := range []*Watcher{running, run(t, dir, state, nil), run(t, dir, "", nil)} {
		if s := w.Current(); !w.Ready() || s.Digest == before || found(s) != "CH-POLICY-084" {
			t.Errorf("ready %t, digest %s, diagnostics %v", w.Ready(), s.Digest, s.Findings)
		}
	}
}

func TestEmptySource(t *testing.T) {
	for _, files := range []map[string]string{{}, {"README.md": "x"}, {"p.yaml": "\n"}, {".manifest": "{}", "data.json": "{}\n"}} {
		if _, err := Read(t.Context(), []string{writeDir(t, files)}, nil); !errors.Is(err, ErrEmpty) {
			t.Errorf("%v: %v", files, err)
		}
	}
	_, err := Read(t.Context(), []string{writeDir(t, map[string]string{"none.yaml": ""})}, nil)
	must(t, err)
	for _, name := range []string{"", "p.yaml"} {
		dir := writeDir(t, map[string]string{"a.rego": rego, "p.yaml": policyObject})
		w := run(t, filepath.Join(dir, name), "", nil)
		put(t, dir, "p.yaml", "")
		if w.look(t.Context(), false); len(w.Current().Objects) != 1 || found(w.Current()) != "CH-POLICY-086" {
			t.Errorf("truncated file in source %q: %v", name, w.Current())
		}
	}
}

func TestSymbolicLinks(t *testing.T) {
	for _, source := range []string{"", "rules", "..data"} {
		dir := writeDir(t, map[string]string{"..1/rules/a.rego": rego, "..2/rules/a.rego": rego, "..2/rules/b.rego": rego})
		link := func(target, name string) {
			must(t, os.Symlink(target, dir+"/.new"), os.Rename(dir+"/.new", filepath.Join(dir, name)))
		}
		link("..1", "..data")
		link("..data/rules", "rules")
		link(".", "..1/rules/cycle")
		w := run(t, filepath.Join(dir, source), "", nil)
		for _, step := range [][2]string{{"..1", "1 "}, {"..2", "2 "}, {"..missing", "2 CH-POLICY-080"}} {
			link(step[0], "..data")
			w.look(t.Context(), false)
			if got := fmt.Sprint(len(w.Current().Modules), " ", found(w.Current())); got != step[1] {
				t.Errorf("source %q at %s: got %q, want %q", source, step[0], got, step[1])
			}
		}
	}
}

func TestRevisionOrder(t *testing.T) {
	for _, sequence := range []string{ // "!" marks a rejected revision
		"9f2c1ab 4071593 1234567 c81d0e2", "4071593 c81d0e2 1234567", "5 c81d0e2 !4 6", "1766626000 !1766625000 1766627000 !latest",
		"v1.2 1.2 v1.10 !v1.9", "main latest 1",
	} {
		dir, state := writeDir(t, map[string]string{"a.rego": rego}), t.TempDir()
		for _, step := range strings.Fields(sequence) {
			revision, rejected := strings.CutPrefix(step, "!")
			put(t, dir, ".manifest", fmt.Sprintf(`{"revision": %q}`, revision))
			if got := run(t, dir, state, nil).Current().Revision; (got != revision) != rejected {
				t.Errorf("%s: revision %s is active after %s", sequence, got, step)
			}
		}
	}
}

// TestOPABundle signs and writes bundles with the functions that `opa build` calls.
func TestOPABundle(t *testing.T) {
	private, public := keys(t)
	for name, c := range map[string]struct {
		alg, signing, verifying string
		proto, accepted         bool
	}{
		"EC":                   {"ES256", private, public.PEM, false, true},
		"protobuf manifest":    {"ES256", private, public.PEM, true, true},
		"HMAC":                 {"HS512", "a shared secret", "a shared secret", false, true},
		"public key as secret": {"HS256", strings.ReplaceAll(public.PEM, "\n", " "), strings.ReplaceAll(public.PEM, "\n", " "), false, false},
	} {
		t.Run(name, func(t *testing.T) {
			b := bundle.Bundle{Manifest: bundle.Manifest{Revision: "9f2c1ab"}, Data: map[string]any{"allowed": []any{"a"}},
				Modules:     []bundle.ModuleFile{{URL: "rules/a.rego", Path: "rules/a.rego", Raw: []byte("package chancery.admission.p\ndeny[m] { m := data.allowed[_] }\n")}},
				PlanModules: []bundle.PlanModuleFile{{URL: "/plan.json", Path: "/plan.json", Raw: []byte("{}")}}}
			b.SetRegoVersion(ast.RegoV0)
			if b.SetManifestProto(c.proto); c.proto {
				b.PlanModules[0].URL, b.PlanModules[0].Path = "/plan.pb", "/plan.pb"
			}
			var out bytes.Buffer
			must(t, b.GenerateSignature(bundle.NewSigningConfig(c.signing, c.alg, ""), "default", false), bundle.NewWriter(&out).Write(b))
			file := filepath.Join(writeDir(t, map[string]string{"bundle.tar.gz": out.String()}), "bundle.tar.gz")
			if s := run(t, file, "", nil).Current(); s.Revision != "9f2c1ab" || s.Data.String() != `{"allowed": ["a"]}` {
				t.Errorf("revision %q, data %v", s.Revision, s.Data)
			}
			if _, err := New(t.Context(), []string{file}, Options{Key: &Key{ID: "chancery", PEM: c.verifying}}); (err == nil) != c.accepted {
				t.Errorf("with a key: %v", err)
			}
		})
	}
}

func TestCompiledAndScopedBundles(t *testing.T) {
	const source = "# METADATA\n# custom: {enforcement: warn}\npackage chancery.route.slow\n\ndeny contains \"slow\" if input.route.timeout_ms > 1\n"
	private, public := keys(t)
	t.Chdir(writeDir(t, map[string]string{"rules/a.rego": source, "claims.json": `{"scope": "prod"}`}))
	for _, c := range []struct{ target, entrypoint, scope, problem string }{
		{"rego", "chancery/route/slow/deny", "prod", ""},
		{"plan", "chancery/route/slow/deny", "prod", ""},
		{"wasm", "chancery/route/slow", "prod", ""},
		{"wasm", "chancery", "prod", ""},
		{"wasm", "chancery/route/slow/deny", "prod", "removed the source of chancery/route/slow/deny"},
		{"rego", "chancery", "test", `has scope "prod"`},
		{"rego", "chancery", "", `has scope "prod"`},
	} {
		var out bytes.Buffer
		must(t, compile.New().WithAsBundle(true).WithPaths("rules").WithTarget(c.target).WithEntrypoints(c.entrypoint).WithRegoAnnotationEntrypoints(true).
			WithBundleSigningConfig(bundle.NewSigningConfig(private, "ES256", "claims.json")).WithOutput(&out).Build(t.Context()))
		must(t, os.WriteFile("bundle.tar.gz", out.Bytes(), 0o600))
		s, err := Read(t.Context(), []string{"bundle.tar.gz"}, &Key{ID: "chancery", PEM: public.PEM, Scope: c.scope})
		switch {
		case (err == nil) != (c.problem == "") || !strings.Contains(fmt.Sprint(err), c.problem):
			t.Errorf("%+v: %v", c, err)
		case err == nil && (len(s.Findings) > 0 || len(s.Modules) != 1 || string(s.Modules[0].Text) != source):
			t.Errorf("%+v: loaded %v: %v", c, s.Modules, s.Findings)
		}
	}
}

func TestURLCredentialsAreNotReported(t *testing.T) {
	body := archive(t, map[string]string{"a.rego": rego})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Write(body) }))
	w := run(t, strings.Replace(server.URL, "//", "//hunter2:hunter2@", 1)+"/b.tar.gz?token=hunter2", "", nil)
	server.Close()
	w.readAll(t.Context(), time.Hour)
	if s := w.Current(); found(s) != "CH-POLICY-080" || strings.Contains(fmt.Sprint(s.Findings, s.Modules[0].File), "hunter2") {
		t.Error(s.Findings, s.Modules[0].File)
	}
}

func TestFailedSaveIsRepeated(t *testing.T) {
	t.Parallel()
	dir, state := writeDir(t, map[string]string{"a.rego": rego}), filepath.Join(t.TempDir(), "state")
	must(t, os.WriteFile(state, nil, 0o600)) // No user can create a file below a file.
	w := run(t, dir, filepath.Join(state, "policies"), nil)
	must(t, os.Remove(state))
	_, stop := runWatcher(t, w)
	testenv.Eventually(t, "the record is stored", func() bool {
		_, err := os.Stat(filepath.Join(state, "policies", recordName))
		return err == nil
	})
	stop()
	put(t, dir, "a.rego", "not Rego")
	if got := run(t, dir, filepath.Join(state, "policies"), nil).Current(); got.Digest != w.Current().Digest {
		t.Errorf("a restart has the revision %q, want %q", got.Digest, w.Current().Digest)
	}
}
