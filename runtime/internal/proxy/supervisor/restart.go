package supervisor

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/chancery-gateway/chancery/xds/envoyenv"
)

// restartRequest requests a hot restart with a new bootstrap.
type restartRequest struct {
	bootstrap func() ([]byte, error)
	done      chan error
}

// ErrCold is returned by HotRestart when hot restart is switched off.
var ErrCold = errors.New("hot restart is disabled by base id 0; set --envoy-base-id to a number that no other Envoy on this machine uses")

// takeOverTimeout is how long a new Envoy may take to become live in a hot restart.
const takeOverTimeout = 2 * time.Minute

// checkHotRestart fails if hot restart is enabled but the binary does not support it (Envoy docs:
// "--hot-restart-version").
func (s *Supervisor) checkHotRestart(ctx context.Context) error {
	if s.options.BaseID == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	cmd := exec.CommandContext(ctx, s.options.Path, "--hot-restart-version", "--base-id", fmt.Sprint(s.options.BaseID))
	cmd.Env = envoyenv.Environ()
	out, err := cmd.CombinedOutput()
	version := strings.TrimSpace(firstLine(string(out)))
	if err != nil || version == "" || version == "disabled" {
		return fmt.Errorf("%s does not support hot restart: --hot-restart-version printed %q (%v); set --envoy-base-id to 0, or use an Envoy that was built with hot restart", s.options.Path, version, err)
	}
	return nil
}

// HotRestart starts a new Envoy from the binary that is now on disk. It takes over the listening sockets, and the current
// Envoy drains and exits (Envoy docs: "Hot restart"). HotRestart waits for an Envoy that is still draining from an earlier
// restart, then calls bootstrap, and returns once the new Envoy serves. On failure, the current Envoy keeps serving. It
// returns ErrCold if hot restart is disabled, and the context's error if ctx is canceled.
func (s *Supervisor) HotRestart(ctx context.Context, bootstrap func() ([]byte, error)) error {
	if s.options.BaseID == 0 {
		return ErrCold
	}
	request := restartRequest{bootstrap, make(chan error, 1)}
	select {
	case s.restarts <- request:
	case <-ctx.Done():
		return ctx.Err()
	}
	select {
	case err := <-request.done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// takeOver starts the successor of the current Envoy and waits until it is live. It returns a nil child on failure. file
// is the path of the active bootstrap, which it replaces on success.
func (s *Supervisor) takeOver(ctx context.Context, current *child, bootstrap func() ([]byte, error), file *string) (*child, error) {
	o := s.options
	content, err := bootstrap()
	if err != nil {
		return nil, err
	}
	path, err := s.writeBootstrap(content)
	if err != nil {
		return nil, err
	}
	next, err := s.start(path, current.epoch+1)
	if err != nil {
		os.Remove(path)
		return nil, fmt.Errorf("starting Envoy: %w", err)
	}
	o.Log.Info("hot restarting Envoy", "pid", next.process.Pid, "before", current.process.Pid, "epoch", next.epoch)
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	limit := time.After(takeOverTimeout)
	for {
		select {
		case err := <-next.exited:
			os.Remove(path)
			return nil, fmt.Errorf("the new Envoy exited before it took over: %s; the current Envoy keeps serving", exitStatus(err))
		case <-limit:
			s.terminate(next)
			os.Remove(path)
			return nil, fmt.Errorf("the new Envoy was not live within %s; the current Envoy keeps serving", takeOverTimeout)
		case <-ctx.Done():
			s.terminate(next)
			os.Remove(path)
			return nil, ctx.Err()
		case <-tick.C:
		}
		if info, err := fetchServerInfo(ctx, o.AdminAddress); err != nil || info.State != "LIVE" || info.Options.Epoch != next.epoch {
			continue
		}
		os.Remove(*file)
		*file = path
		s.set(func(st *Status) {
			st.State, st.PID, st.Epoch, st.Since = Running, next.process.Pid, next.epoch, time.Now()
		})
		return next, nil
	}
}

// terminate stops a child other than the serving Envoy. It does nothing for nil.
func (s *Supervisor) terminate(c *child) {
	if c == nil {
		return
	}
	_ = c.process.Signal(syscall.SIGTERM) // it may already have exited
	select {
	case <-c.exited:
		return
	case <-time.After(s.options.Kill):
	}
	_ = c.process.Kill()
	<-c.exited
}
