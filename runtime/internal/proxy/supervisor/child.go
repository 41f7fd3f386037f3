package supervisor

import (
	"context"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"syscall"
	"time"

	"github.com/chancery-gateway/chancery/xds/envoyenv"
)

// child is an Envoy process that this supervisor started.
type child struct {
	process *os.Process
	epoch   int
	// exited receives the process's exit result once.
	exited chan error
}

// arguments returns Envoy's command line. It carries no configuration but the bootstrap's name.
func (s *Supervisor) arguments(bootstrap string, epoch int) []string {
	o := s.options
	// Skipping the check for unknown fields halves the time that Envoy needs for a large route table. The validating Envoy
	// has already run that check on every update.
	args := []string{"-c", bootstrap, "--log-format", logFormat, "--log-format-escaped", "--ignore-unknown-dynamic-fields"}
	// A draining filter chain can have outdated routes and guards. By default, Envoy would keep using its connections for minutes.
	args = append(args, "--drain-strategy", "immediate")
	if o.LogLevel != "" {
		args = append(args, "-l", o.LogLevel)
	}
	drain := 0
	if o.DrainTime > 0 {
		drain = max(1, int(o.DrainTime.Round(time.Second)/time.Second))
		args = append(args, "--drain-time-s", strconv.Itoa(drain))
	}
	if o.BaseID > 0 {
		args = append(args, "--base-id", strconv.Itoa(o.BaseID), "--restart-epoch", strconv.Itoa(epoch))
		if drain > 0 {
			args = append(args, "--parent-shutdown-time-s", strconv.Itoa(drain+max(1, drain/2)))
		}
	} else {
		args = append(args, "--disable-hot-restart")
	}
	if o.Concurrency > 0 {
		args = append(args, "--concurrency", strconv.Itoa(o.Concurrency))
	}
	return args
}

// start starts a child.
func (s *Supervisor) start(bootstrap string, epoch int) (*child, error) {
	o := s.options
	cmd := exec.Command(o.Path, s.arguments(bootstrap, epoch)...)
	cmd.Env = envoyenv.Environ(o.Variables...)
	cmd.Stdout = s.stdout
	output := &lineLog{log: o.Log}
	cmd.Stderr = output
	cmd.WaitDelay = time.Second // do not block on pipes that Envoy's own children keep open
	// With its own process group, Envoy does not receive a terminal's Ctrl-C, so the supervisor can drain it.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if !o.Outlives {
		exitWithParent(cmd.SysProcAttr)
	}
	started, exited := make(chan error), make(chan error, 1)
	go func() {
		// The kernel sends Pdeathsig when the thread that forked ends, so this thread must live as long as the child.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		if err := cmd.Start(); err != nil {
			started <- err
			return
		}
		started <- nil
		err := cmd.Wait()
		output.flush()
		exited <- err
	}()
	if err := <-started; err != nil {
		return nil, err
	}
	return &child{process: cmd.Process, epoch: epoch, exited: exited}, nil
}

// runUntilExit runs one child and its hot restart successors, and returns the exit status of the last one.
func (s *Supervisor) runUntilExit(ctx context.Context, bootstrap *string) (exit string, err error) {
	o := s.options
	current, err := s.start(*bootstrap, 0)
	if err != nil {
		return "", err
	}
	s.set(func(st *Status) { st.State, st.PID, st.Epoch, st.Since = Running, current.process.Pid, 0, time.Now() })
	o.Log.Info("Envoy started", "pid", current.process.Pid, "path", o.Path)
	var previous *child // draining after a hot restart
	defer func() { s.terminate(previous) }()
	for {
		// Envoy crashes if it is hot restarted while its predecessor is still draining, so only one hot restart runs at a
		// time.
		var previousExited chan error
		restarts := s.restarts
		if previous != nil {
			previousExited, restarts = previous.exited, nil
		}
		select {
		case err = <-current.exited:
		case <-ctx.Done():
			err = s.stop(context.Cause(ctx), current.process, current.exited)
		case err := <-previousExited:
			o.Log.Info("the previous Envoy exited", "pid", previous.process.Pid, "exit", exitStatus(err))
			previous = nil
			continue
		case request := <-restarts:
			next, err := s.takeOver(ctx, current, request.bootstrap, bootstrap)
			if next != nil {
				previous, current = current, next
			}
			request.done <- err
			continue
		}
		return exitStatus(err), nil
	}
}

func exitStatus(err error) string {
	if err != nil {
		return err.Error()
	}
	return "exit status 0"
}
