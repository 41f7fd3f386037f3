package command

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/dev/gatewaytest"
	"github.com/chancery-gateway/chancery/runtime/internal/dev/guidetest"
	"github.com/chancery-gateway/chancery/runtime/internal/server/demo"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// TestReadme follows the README's examples and the guide to incidents in the directory of a running demo.
func TestReadme(t *testing.T) {
	testenv.Slow(t)
	d := startDemo(t)
	// Without a path, the demo writes the quickstart there itself, but with fixed ports.
	if err := os.CopyFS(filepath.Join(d.tourDir, "quickstart"), os.DirFS(d.dir)); err != nil {
		t.Fatal(err)
	}
	shell := tutorialShell(t, nil, map[string]string{}) // The weekly workflow builds none of the programs of `make servers`.
	shell.Dir, shell.Replacer = d.tourDir, strings.NewReplacer("8080", strconv.Itoa(d.clear), "8443", strconv.Itoa(d.tls), "8877", strconv.Itoa(d.health))
	shell.Env = append(shell.Env, "CHANCERY_HEALTH_PORT="+strconv.Itoa(d.health), "CHANCERY_STATE_DIR="+filepath.Join(d.tourDir, ".state"))
	if _, out, errs := call(t, "", "check", "--envoy", "none", d.tourDir); strings.Contains(out+errs, "chancery.yaml") {
		t.Errorf("chancery.yaml counts as another program's: %s%s", out, errs)
	}
	shell.Follow(guidetest.Find(t, guidetest.ReadAll(t, "../.."), guidetest.IncidentGuide))
	shell.Follow(guidetest.Find(t, guidetest.Read(t, "../.."), "README"))
	expectOpeningReview(t, d.tourDir, shell.Replacer)
}

// expectOpeningReview repeats the failed review of the tour, whose output the README's first block quotes.
func expectOpeningReview(t *testing.T, repository string, ports *strings.Replacer) {
	readme, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(readme), "```text\n")
	quoted, _, found := strings.Cut(rest, "```")
	if !found {
		t.Fatal("the README quotes no review")
	}
	t.Chdir(repository)
	runShell(t, "git clean -qfd && git checkout -q . && rm manifests/local-only.yaml")
	_, out, _ := call(t, "", "review", "--base", "HEAD")
	if !strings.HasPrefix(strings.ReplaceAll(out, "\n\n", "\n"), ports.Replace(quoted)) {
		t.Errorf("the README quotes:\n%s\nbut the review prints:\n%s", quoted, out)
	}
}

// runningDemo is the demo on free ports.
type runningDemo struct {
	*served
	tourDir string
}

// otherAPIs adds an Ingress and a Mapping to the demo, with a port for them.
const otherAPIs = "../internal/server/demo/testdata/other-apis.yaml"

// startDemo serves the files in addition to those of the demo.
func startDemo(t *testing.T, files ...string) runningDemo {
	envoy := testenv.Envoy(t)
	quiet(t)
	t.Setenv("CHANCERY_STATE_DIR", "") // The demo then keeps its state where the commands in its directory look for it.
	original := slices.Clone(demo.Backends)
	t.Cleanup(func() { demo.Backends = original })
	ports := porttest.Free(t, 6+len(original))
	s := &served{t: t, dir: t.TempDir(), clear: ports[0], tls: ports[1], health: ports[2], errs: &text{}}
	moved := []string{"port: 8080", "port: PORT_CLEAR", "port: 8443", "port: PORT_TLS", "port: 8081", "port: " + strconv.Itoa(ports[5])}
	for i, b := range original {
		demo.Backends[i].Port = ports[6+i]
		moved = append(moved, strconv.Itoa(b.Port), strconv.Itoa(ports[6+i]))
	}
	quickstart, err := filepath.Glob("../../testdata/quickstart/*")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range append(quickstart, files...) {
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		s.write(filepath.Base(file), strings.NewReplacer(moved...).Replace(string(data)))
	}
	var out text
	s.process = gatewaytest.Run(t, Run, []string{"demo", "--tour", s.dir, "--envoy", envoy, "--health-port", strconv.Itoa(ports[2]),
		"--admin-port", strconv.Itoa(ports[3]), "--ready-port", strconv.Itoa(ports[4]), "--ads-address", "127.0.0.1:0",
		"--envoy-concurrency", "1", "--shutdown-grace", "1s"}, &out, s.errs)
	t.Cleanup(s.process.StopCleanly)
	testenv.Eventually(t, "the instructions", func() bool { return strings.Contains(out.String(), "Ctrl-C") })
	if strings.Contains(s.errs.String(), "error: ") {
		t.Fatal("the demo does not start cleanly")
	}
	if _, body := s.get("shop.localhost", "/cart"); !strings.Contains(body, "got GET /cart") {
		t.Errorf("the quickstart returns %q", body)
	}

	_, guide, _ := strings.Cut(out.String(), `  cd "`)
	dir, _, _ := strings.Cut(guide, `"`)
	return runningDemo{served: s, tourDir: dir}
}
