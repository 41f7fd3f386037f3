// Package gatewaytest runs Chancery's servers for tests, inside the test's process or as a child process.
//
// If a server exits although the test has not stopped it, every wait of that test fails at once, with the exit code.
package gatewaytest

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// raceExitCode is the exit code of a program in which the race detector has found a race.
const raceExitCode = 66

// Main is the type of command.Run. This package cannot import it, because the tests of that package import this one.
type Main func(ctx context.Context, args []string, in io.Reader, out, errs io.Writer) int

// Process is one run of a server.
type Process struct {
	t testing.TB
	// Run sets cancel, and Exec sets child.
	cancel context.CancelCauseFunc
	child  *os.Process
	// stopping is set once the test expects the exit.
	stopping atomic.Bool
	// exited is closed after code is set.
	exited chan struct{}
	code   int
}

// Run runs a command, such as "serve DIR", inside the test's process until the test ends. A failed test prints the log.
func Run(t testing.TB, main Main, args []string, stdout io.Writer, log *Log) *Process {
	// The test's own context would end before the cleanups that still need the server.
	ctx, cancel := context.WithCancelCause(context.Background())
	args = slices.Concat([]string{"chancery"}, WithOverrides(args))
	p := watch(t, func() int { return main(ctx, args, strings.NewReader(""), stdout, log) })
	p.cancel = cancel
	t.Cleanup(func() {
		p.Stop()
		PrintIfFailed(t, log.String())
	})
	return p
}

// Exec starts a child process, which a test can kill and measure. The caller must end it, so that a restart does not change the
// order of the test's cleanups.
func Exec(t testing.TB, cmd *exec.Cmd) *Process {
	t.Helper()
	cmd.Args = WithOverrides(cmd.Args)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	p := watch(t, func() int {
		_ = cmd.Wait() // The exit code has the result.
		return cmd.ProcessState.ExitCode()
	})
	p.child = cmd.Process
	return p
}

// watch returns a Process that exits when run returns.
func watch(t testing.TB, run func() int) *Process {
	p := &Process{t: t, exited: make(chan struct{})}
	go func() {
		p.code = run()
		close(p.exited)
	}()
	testenv.FailWaitsOn(t, p.unexpectedExit)
	return p
}

func (p *Process) unexpectedExit() error {
	select {
	case <-p.exited:
		if !p.stopping.Load() {
			return fmt.Errorf("the program exited with code %d", p.code)
		}
	default:
	}
	return nil
}

// Interrupt begins a graceful shutdown, and does not wait for it.
func (p *Process) Interrupt() {
	wasStopping := p.stopping.Swap(true)
	switch {
	case wasStopping: // A second signal would end the program at once.
	case p.child != nil:
		_ = p.child.Signal(syscall.SIGTERM) // It may have exited.
	default:
		p.cancel(nil)
	}
}

// Stop shuts the server down gracefully, unless it has exited. It returns the exit code, which is -1 if a signal ended the process.
func (p *Process) Stop() int {
	p.t.Helper()
	p.Interrupt()
	select {
	case <-p.exited:
	case <-time.After(testenv.Timeout):
		p.t.Error("the program does not end")
		if p.child != nil {
			p.Kill()
		}
		return -1
	}
	if p.code == raceExitCode {
		p.t.Error("the race detector found something; the log has it")
	}
	return p.code
}

// StopCleanly is Stop, and fails the test unless the exit code is 0.
func (p *Process) StopCleanly() {
	p.t.Helper()
	code := p.Stop()
	if code != 0 {
		p.t.Errorf("the program exited with code %d", code)
	}
}

// StopWithCause is Stop for a Process from Run, with a cause such as supervisor.ErrHurry.
func (p *Process) StopWithCause(cause error) int {
	p.t.Helper()
	p.stopping.Store(true)
	p.cancel(cause)
	return p.Stop()
}

// Kill ends a Process from Exec without a shutdown.
func (p *Process) Kill() {
	p.stopping.Store(true)
	_ = p.child.Kill() // It may have exited.
	<-p.exited
}

// PID returns the ID of a Process from Exec.
func (p *Process) PID() int { return p.child.Pid }
