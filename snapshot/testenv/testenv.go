// Package testenv holds the fixtures that tests in every top-level directory share.
package testenv

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/internal/poll"
)

// Timeout bounds a wait for something that must happen. It is long, so that a busy machine does not fail a test.
const Timeout = 2 * time.Minute

// Eventually polls until ok returns true, and fails the test after Timeout.
func Eventually(t testing.TB, what string, ok func() bool) {
	t.Helper()
	for begun := time.Now(); !ok(); poll.Pause(begun) {
		poll.CheckPreconditions(t, what)
		if time.Since(begun) > Timeout {
			t.Fatalf("timed out waiting until: %s", what)
		}
	}
}

// FailWaitsOn makes the waits of a test and of its subtests fail as soon as check returns an error, such as for a server that has
// exited. That includes kubetest.Eventually. check must be fast and safe for concurrent use.
func FailWaitsOn(t testing.TB, check func() error) { poll.Require(t, check) }

// AwaitMore waits until a counter has grown by n. Use it in place of a sleep, in which a busy machine may do nothing.
func AwaitMore(t testing.TB, n int64, what string, count func() int64) {
	t.Helper()
	want := count() + n
	Eventually(t, "there are more "+what, func() bool { return count() >= want })
}

// PaceTraffic pauses between two background requests of one client. Tests have several such clients, which would otherwise take
// most of the CPU time.
func PaceTraffic() { time.Sleep(Effort[time.Duration](8, 8, 2) * time.Millisecond) }

// soaking is read at startup, because tests clear Chancery's environment variables.
var soaking = os.Getenv("CHANCERY_SOAK") != ""

// Effort selects how many seeds or steps a test runs, or for how long: short with -short, as in `make test` and the gate, soak in
// `make soak`, and usual otherwise, as in the release run.
func Effort[T any](short, usual, soak T) T {
	switch {
	case soaking:
		return soak
	case testing.Short():
		return short
	default:
		return usual
	}
}

// Integration marks a test that `make test` leaves to `make test-integration`. A plain `go test` runs it.
func Integration(t testing.TB) {
	t.Helper()
	skipIfSet(t, "SKIP_INTEGRATION", "make test-integration")
}

// Slow marks a test that the gate leaves to the release run. A plain `go test` runs it. Each costly fixture calls Slow, and so does
// any other test that takes over 20 CPU seconds with -short.
func Slow(t testing.TB) {
	t.Helper()
	const command = "make test-integration SKIP_SLOW="
	skipIfSet(t, "SKIP_INTEGRATION", command)
	skipIfSet(t, "SKIP_SLOW", command)
}

// skipIfSet names the variable in its message, so that .ci/tally can tell this skip from that of a test that cannot run.
func skipIfSet(t testing.TB, variable, command string) {
	t.Helper()
	if os.Getenv(variable) != "" {
		t.Skipf("%s is set; `%s` runs this test", variable, command)
	}
}

// Missing skips a test whose prerequisite is not installed. If CI is set, it fails the test instead.
func Missing(t testing.TB, problem string) {
	t.Helper()
	if os.Getenv("CI") != "" {
		t.Fatal(problem)
	}
	t.Skip(problem)
}

// Envoy returns the Envoy that Chancery would run: CHANCERY_ENVOY, the first on PATH, or the one from `make envoy`.
func Envoy(t testing.TB) string {
	t.Helper()
	named := os.Getenv("CHANCERY_ENVOY")
	path, err := exec.LookPath(cmp.Or(named, "envoy"))
	if err != nil && named == "" {
		return downloaded(t, "venv/lib/python3*/site-packages")
	}
	if err == nil {
		path, err = filepath.Abs(path)
	}
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// OldestEnvoy returns the oldest supported Envoy.
func OldestEnvoy(t testing.TB) string {
	t.Helper()
	return downloaded(t, "oldest")
}

// packageDir is read at startup, because tests change the working directory.
var packageDir, _ = os.Getwd()

func downloaded(t testing.TB, pattern string) string {
	t.Helper()
	for dir := packageDir; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if found, _ := filepath.Glob(filepath.Join(dir, ".cache", pattern, "envoy/_bin/envoy")); len(found) > 0 {
			_, _ = os.Stat(found[0]) // A cached test result depends on the files that the test inspects.
			return found[0]
		}
	}
	Missing(t, "Envoy was not found; run `make envoy`")
	return ""
}
