package wasm

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/wasm/fault"
)

// taggedSource is a memorySource with a name.
type taggedSource struct {
	*memorySource
	tag string
}

func (s taggedSource) String() string { return s.tag }

func tagged(tag, version string) Spec {
	module := guest{Manifest: versioned(version, nil), Answer: setHeader(version)}.Bytes()
	return Spec{Name: "m", Source: taggedSource{&memorySource{module: module}, tag}, Grant: grantAll()}
}

// replicaUnderTest is a durable host that a test can replace.
type replicaUnderTest struct {
	*Host
	t *testing.T
}

func newReplica(t *testing.T) *replicaUnderTest {
	r := &replicaUnderTest{t: t}
	r.start(filepath.Join(t.TempDir(), "state"))
	return r
}

func (r *replicaUnderTest) start(dir string) {
	r.Host = newTestHost(r.t, func(c *Config) { c.CacheDir, c.Durable, c.ShareLive = dir, true, true })
}

func (r *replicaUnderTest) restart() {
	r.Close()
	r.start(r.config.CacheDir)
}

// replace starts a new pod. omitted matches the part of the shared state that it does not get.
func (r *replicaUnderTest) replace(omitted string) {
	shared := r.Exchange("m", SharedState{}, time.Minute)
	shared.Data = regexp.MustCompile(omitted).ReplaceAll(shared.Data, nil)
	r.Host = newReplica(r.t).Host
	r.Seed("m", shared)
}

func (r *replicaUnderTest) rollBack() {
	if err := r.Rollback("m"); err != nil {
		r.t.Fatal(err)
	}
}

// expect makes a tag provide a version, which must be rejected as a downgrade unless it is the wanted one.
func (r *replicaUnderTest) expect(tag, version, want string) {
	r.t.Helper()
	s := applyOne(r.t, r.Host, tagged(tag, version))
	if s.Live == nil || s.Live.Version != want || fault.Is(s.Candidate.Err, fault.Downgrade) != (version != want) {
		r.t.Fatalf("%s with %s: live is %+v, want %s; error: %v", tag, version, s.Live, want, s.Candidate.Err)
	}
}

func TestOnlyAnEditedSourceLowersTheVersion(t *testing.T) {
	for name, beforeEdit := range map[string]func(*replicaUnderTest){
		"running":          func(*replicaUnderTest) {},
		"restart":          (*replicaUnderTest).restart,
		"after a rollback": (*replicaUnderTest).rollBack,
		"new pod":          func(r *replicaUnderTest) { r.replace("^$") },
		"state of 0.7.0":   func(r *replicaUnderTest) { r.replace(`,"source":"next"`) },
	} {
		t.Run(name, func(t *testing.T) {
			r := newReplica(t)
			r.expect("stable", "1.0.0", "1.0.0")
			r.expect("next", "2.0.0", "2.0.0")
			r.expect("next", "1.5.0", "2.0.0")
			beforeEdit(r)
			r.expect("stable", "1.0.0", "1.0.0")
			r.restart()
			r.expect("stable", "1.0.1", "1.0.1")
			r.replace("^$")
			r.expect("stable", "1.0.0", "1.0.1")
		})
	}
}

//test:race
func TestRollbackKeepsTheDowngradeRule(t *testing.T) {
	r := newReplica(t)
	r.expect("stable", "1.0.0", "1.0.0")
	r.expect("next", "2.0.0", "2.0.0")
	r.rollBack()
	r.expect("next", "0.5.0", "1.0.0")
}

//test:race
func TestStateKeepsOnlyVersionsForRollbacks(t *testing.T) {
	r := newReplica(t)
	expectVersions := func(want int) {
		t.Helper()
		for _, pattern := range []string{"modules/*", "code/*/*"} {
			if files, err := filepath.Glob(filepath.Join(r.config.CacheDir, pattern)); err != nil || len(files) != want {
				t.Errorf("%s: got %v, %v; want %d entries", pattern, files, err, want)
			}
		}
	}
	for major := 1; major <= 5; major++ {
		version := fmt.Sprint(major, ".0.0")
		r.expect("latest", version, version)
	}
	expectVersions(3)
	r.rollBack()
	r.rollBack()
	r.restart()
	if s := applyOne(t, r.Host, tagged("latest", "5.0.0")); s.Live == nil || s.Live.Version != "3.0.0" {
		t.Fatalf("live is %+v, want 3.0.0", s.Live)
	}
	expectVersions(1)
	r.Apply(nil)
	expectVersions(0)
}

func TestFailedWritesOfTheStateAreRepeated(t *testing.T) {
	t.Parallel()
	r := newReplica(t)
	r.expect("latest", "1.0.0", "1.0.0")
	// No user can create a file below a file.
	dir := r.config.CacheDir
	if err := errors.Join(os.Rename(dir, dir+".away"), os.WriteFile(dir, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	r.expect("latest", "2.0.0", "2.0.0")
	if err := errors.Join(os.Remove(dir), os.Rename(dir+".away", dir)); err != nil {
		t.Fatal(err)
	}
	r.Look()
	settle(t, r.Host)
	r.restart()
	r.expect("latest", "1.0.0", "2.0.0")
}
