package supervisor

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// TestMain turns the test binary into a program that only supervises, for the test that kills it.
func TestMain(m *testing.M) {
	path := os.Getenv("SUPERVISOR_TEST_PATH")
	if path == "" {
		os.Exit(m.Run())
	}
	s := New(Options{Path: path, Bootstrap: []byte("{}"), Dir: os.Getenv("SUPERVISOR_TEST_DIR"), Outlives: os.Getenv("SUPERVISOR_TEST_OUTLIVES") != "",
		AdminAddress: "127.0.0.1:1", Stdout: io.Discard})
	go func() {
		for s.Status().PID == 0 {
			time.Sleep(time.Millisecond)
		}
		fmt.Println(s.Status().PID)
	}()
	if err := s.Run(context.Background()); err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
}

// TestEnvoyExitsWithKilledSupervisor kills the supervising process with SIGKILL.
func TestEnvoyExitsWithKilledSupervisor(t *testing.T) {
	for _, outlives := range []bool{false, true} {
		t.Run(fmt.Sprintf("outlives=%t", outlives), func(t *testing.T) {
			parent := exec.Command(os.Args[0])
			parent.Env = append(os.Environ(), "SUPERVISOR_TEST_PATH="+script(t, "exec sleep 300\n"), "SUPERVISOR_TEST_DIR="+t.TempDir())
			if outlives {
				parent.Env = append(parent.Env, "SUPERVISOR_TEST_OUTLIVES=1")
			}
			out, err := parent.StdoutPipe()
			if err != nil {
				t.Fatal(err)
			}
			if err := parent.Start(); err != nil {
				t.Fatal(err)
			}
			line := make([]byte, 32)
			n, err := out.Read(line)
			if err != nil {
				t.Fatal(err)
			}
			pid, err := strconv.Atoi(strings.TrimSpace(string(line[:n])))
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = syscall.Kill(pid, syscall.SIGKILL) })
			if err := parent.Process.Kill(); err != nil {
				t.Fatal(err)
			}
			_ = parent.Wait()
			if outlives {
				if err := syscall.Kill(pid, 0); err != nil {
					t.Errorf("the child died too: %v", err)
				}
				return
			}
			testenv.Eventually(t, "the child is gone", func() bool { return errors.Is(syscall.Kill(pid, 0), syscall.ESRCH) || zombie(pid) })
		})
	}
}

// zombie reports whether the process has exited, even if its new parent has not reaped it yet.
func zombie(pid int) bool {
	data, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return true
	}
	_, after, _ := strings.Cut(string(data), ") ")
	return strings.HasPrefix(after, "Z")
}

// An Envoy that misses a probe while it applies configuration is alive. A closed port is not.
func TestBusyEnvoyIsAlive(t *testing.T) {
	t.Parallel()
	var requests atomic.Int64
	admin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if requests.Add(1) == 1 {
			<-r.Context().Done() // the probe has timed out
			return
		}
		fmt.Fprint(w, `{"version":"x/1.40.0/y","state":"LIVE"}`)
	}))
	defer admin.Close()
	if !Alive(t.Context(), admin.Listener.Addr().String()) || requests.Load() < 2 {
		t.Errorf("Envoy is considered dead after %d probes", requests.Load())
	}
	if Alive(t.Context(), fmt.Sprint("127.0.0.1:", porttest.Free(t, 1)[0])) {
		t.Error("a closed port counts as a live Envoy")
	}
}

// An adopted Envoy that hangs is adopted again once it responds, so that no child keeps competing for its ports.
func TestAdoptedEnvoyThatHungIsKept(t *testing.T) {
	t.Parallel()
	testenv.Integration(t)
	var out log
	left, gone, o := startOrphan(t, &out)
	o.PauseMin, o.PauseMax = 10*time.Millisecond, 100*time.Millisecond
	s := New(o)
	end := run(t, s)
	testenv.Eventually(t, "Envoy is adopted", func() bool { return strings.Count(out.String(), "adopted the Envoy") == 1 })
	if err := left.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, "it seems to be gone", func() bool { return strings.Contains(out.String(), "the adopted Envoy exited") })
	if err := left.Process.Signal(syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, "Envoy is adopted again", func() bool {
		return strings.Count(out.String(), "adopted the Envoy") == 2 && s.Status().State == Running && s.Status().PID == 0
	})
	if err := end(nil); err != nil {
		t.Error(err)
	}
	if err := <-gone; err != nil {
		t.Errorf("the old Envoy ended with %v", err)
	}
}

// The shutdown must not interrupt the probe that finds the Envoy, which would then keep serving.
func TestShutdownDuringAdoptionStopsEnvoy(t *testing.T) {
	t.Parallel()
	var out log
	_, _, o := startOrphan(t, &out)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := New(o).Run(ctx); err != nil {
		t.Fatal(err)
	}
	if Alive(t.Context(), o.AdminAddress) {
		t.Errorf("Envoy still runs:\n%s", out.String())
	}
}
