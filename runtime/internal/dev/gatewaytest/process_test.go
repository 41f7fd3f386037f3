package gatewaytest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"runtime"
	"sync"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// recorder is a test whose failure is only recorded.
type recorder struct {
	testing.TB
	name, failure string
}

func (r *recorder) Name() string { return r.name }

func (r *recorder) Fatalf(format string, args ...any) {
	r.failure = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

// failureOf returns the message with which a wait fails in the test of that name, or "".
func failureOf(t *testing.T, name string, wait func(testing.TB)) string {
	r := &recorder{TB: t, name: name}
	var waiting sync.WaitGroup
	waiting.Go(func() { wait(r) })
	waiting.Wait()
	return r.failure
}

func pollThreeTimes(t testing.TB) {
	polls := 0
	testenv.Eventually(t, "the third poll", func() bool {
		polls++
		return polls == 3
	})
}

func TestWaitsEndWhenTheProcessDoes(t *testing.T) {
	fail := func(context.Context, []string, io.Reader, io.Writer, io.Writer) int { return 3 }
	waits := map[string]func(testing.TB){
		"testenv": func(t testing.TB) { testenv.Eventually(t, "never", func() bool { return false }) },
		"kubetest": func(t testing.TB) {
			kubetest.Eventually(t, testenv.Timeout, "never", func(context.Context) bool { return false })
		},
	}
	for name, start := range map[string]func(testing.TB){
		"Run":  func(t testing.TB) { Run(t, fail, nil, io.Discard, &Log{}) },
		"Exec": func(t testing.TB) { Exec(t, exec.Command("sh", "-c", "exit 3")) },
	} {
		t.Run(name, func(t *testing.T) {
			start(t)
			for kind, wait := range waits {
				for _, test := range []string{t.Name(), t.Name() + "/subtest"} {
					if got := failureOf(t, test, wait); got != "the program exited with code 3 while waiting until: never" {
						t.Errorf("the wait of %s in %s ends with %q", kind, test, got)
					}
				}
			}
			if got := failureOf(t, t.Name()+"Other", pollThreeTimes); got != "" {
				t.Errorf("another test's wait ends with %q", got)
			}
		})
	}
}

func TestWaitsContinueAfterADeliberateExit(t *testing.T) {
	serve := func(ctx context.Context, _ []string, _ io.Reader, _, errs io.Writer) int {
		<-ctx.Done()
		fmt.Fprint(errs, context.Cause(ctx))
		return 4
	}
	log := &Log{}
	code := Run(t, serve, nil, io.Discard, log).StopWithCause(errors.New("hurry"))
	if code != 4 || log.String() != "hurry" {
		t.Errorf("exit code %d, log %q", code, log)
	}
	Run(t, serve, nil, io.Discard, log).Stop()
	Exec(t, exec.Command("sleep", "600")).Stop()
	Exec(t, exec.Command("sleep", "600")).Kill()
	if got := failureOf(t, t.Name(), pollThreeTimes); got != "" {
		t.Errorf("the wait ends with %q", got)
	}
}
