package validator

import (
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// TestSweep checks that a new validator removes only the directories whose owner has exited.
func TestSweep(t *testing.T) {
	temp, err := os.MkdirTemp("", "s") // short, because a socket path has at most 107 bytes
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(temp) })
	state := t.TempDir()
	t.Setenv("TMPDIR", temp)
	makeDir := func(name string) string {
		dir := filepath.Join(temp, name)
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		return dir
	}
	file := func(path string, age time.Duration) {
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(path, time.Time{}, time.Now().Add(-age)); err != nil {
			t.Fatal(err)
		}
	}
	listen := func(dir string) *net.UnixListener {
		l, err := net.ListenUnix("unix", &net.UnixAddr{Name: filepath.Join(dir, adsSocket), Net: "unix"})
		if err != nil {
			t.Fatal(err)
		}
		return l
	}
	// A killed owner leaves a socket without a listener.
	l := listen(makeDir(dirPrefix + "killed"))
	l.SetUnlinkOnClose(false)
	l.Close()
	defer listen(makeDir(dirPrefix + "alive")).Close()
	old := makeDir(dirPrefix + "emptied")
	file(filepath.Join(old, "bootstrap.json"), 0)
	if err := os.Chtimes(old, time.Time{}, time.Now().Add(-2*staleAfter)); err != nil {
		t.Fatal(err)
	}
	makeDir(dirPrefix + "begun")
	makeDir("somebody-else")
	if err := os.Symlink(old, filepath.Join(temp, dirPrefix+"link")); err != nil {
		t.Fatal(err)
	}
	file(filepath.Join(state, "verdicts.1.tmp"), 2*staleAfter)
	file(filepath.Join(state, "verdicts.2.tmp"), 0)
	file(filepath.Join(state, "other.tmp"), 2*staleAfter)
	v, err := New(Options{Dir: state})
	if err != nil {
		t.Fatal(err)
	}
	defer v.Close()
	names := func(dir string) (out []string) {
		entries, err := os.ReadDir(dir)
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range entries {
			out = append(out, e.Name())
		}
		return out
	}
	if got, want := names(temp), []string{dirPrefix + "alive", dirPrefix + "begun", dirPrefix + "link", "somebody-else"}; !slices.Equal(got, want) {
		t.Errorf("left are %v, want %v", got, want)
	}
	if got, want := names(state), []string{"other.tmp", "verdicts.2.tmp"}; !slices.Equal(got, want) {
		t.Errorf("left are %v, want %v", got, want)
	}
}

// TestSweepDuringStartup checks that the directory of a starting child never looks abandoned to another validator.
func TestSweepDuringStartup(t *testing.T) {
	temp, err := os.MkdirTemp("", "b")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(temp) })
	for i := range 1000 {
		dir := filepath.Join(temp, strconv.Itoa(i))
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		var listening atomic.Bool
		looks := make(chan bool)
		go func() {
			gone := false
			for !listening.Load() && !gone {
				gone = abandoned(dir, time.Now())
			}
			looks <- gone
		}()
		l, err := listen(dir)
		listening.Store(true)
		if <-looks {
			t.Fatalf("directory %d was taken for abandoned", i)
		}
		if err != nil {
			t.Fatal(err)
		}
		l.Close()
	}
}

// TestSweepAlive checks that a running child keeps its directory when another validator starts.
func TestSweepAlive(t *testing.T) {
	v := open(t, nil)
	mustValidate(t, v, prefix("a"))
	dir := v.child.dir
	removeStaleDirs(slog.New(slog.DiscardHandler))
	if _, err := os.Stat(dir); err != nil {
		t.Error(err)
	}
	if out, err := v.Judge(t.Context(), []*ir.Unit{prefix("b")}); err != nil || len(out.Unjudged) > 0 || v.Status().Starts != 1 {
		t.Errorf("%v %+v %+v", err, out, v.Status())
	}
}

// TestKilled checks that the child exits when its parent is killed, and that the next validator removes their files.
func TestKilled(t *testing.T) {
	if os.Getenv("CHANCERY_TEST_ELSEWHERE") != "" {
		v := open(t, nil)
		mustValidate(t, v, prefix("a"))
		fmt.Printf("child %d\n", v.Status().PID)
		time.Sleep(time.Minute)
		return
	}
	envoy := testenv.Envoy(t)
	temp, err := os.MkdirTemp("", "k")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(temp) })
	cmd := exec.Command(os.Args[0], "-test.run", "^TestKilled$")
	cmd.Env = append(os.Environ(), "CHANCERY_TEST_ELSEWHERE=1", "TMPDIR="+temp, "CHANCERY_ENVOY="+envoy)
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	var child int
	if _, err := fmt.Fscanf(out, "child %d\n", &child); err != nil {
		t.Error(err)
	}
	if err := cmd.Process.Kill(); err != nil {
		t.Error(err)
	}
	if err := cmd.Wait(); err == nil {
		t.Error("it was not killed")
	}
	for deadline := time.Now().Add(30 * time.Second); syscall.Kill(child, 0) == nil; time.Sleep(10 * time.Millisecond) {
		if state, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", child)); err == nil && strings.Contains(string(state), ") Z ") {
			break // a zombie that has not been reaped yet
		}
		if time.Now().After(deadline) {
			t.Fatal("the child lives on")
		}
	}
	left := func() int {
		found, err := filepath.Glob(filepath.Join(temp, dirPrefix+"*"))
		if err != nil {
			t.Fatal(err)
		}
		return len(found)
	}
	if left() != 1 {
		t.Fatalf("%d directories are left", left())
	}
	t.Setenv("TMPDIR", temp)
	removeStaleDirs(slog.New(slog.DiscardHandler))
	if left() != 0 {
		t.Error("its directory is still there")
	}
}
