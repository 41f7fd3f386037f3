// Package supervisor runs Envoy as a child process. It forwards Envoy's output to the log, restarts it with exponential
// backoff after a crash, and shuts it down gracefully.
package supervisor

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"sync"
	"time"
)

// ErrHurry, as a cancellation cause (context.WithCancelCause), makes Run wait only for requests in flight and not for idle
// connections.
var ErrHurry = errors.New("stop as soon as no request is in flight")

// Options configure a Supervisor.
type Options struct {
	// Path is the Envoy binary.
	Path string
	// Bootstrap is the JSON content of Envoy's bootstrap file. Dir is the directory for that file.
	Bootstrap []byte
	Dir       string
	// AdminAddress is host:port of Envoy's admin interface, as in Bootstrap. ReadyAddress is that of the ready listener, whose own
	// connections do not count as traffic.
	AdminAddress string
	ReadyAddress string
	// Concurrency is the number of workers, 0 for one per core. BaseID distinguishes this Envoy from others on the machine
	// that use hot restart; 0 disables hot restart.
	Concurrency int
	BaseID      int
	// Variables names environment variables that Envoy inherits in addition to the allowlist of package envoyenv.
	Variables []string
	// LogLevel is one of Envoy's log levels.
	LogLevel string
	// DrainTime is --drain-time-s, in whole seconds. Grace limits draining during shutdown. Kill is the wait between
	// SIGTERM and SIGKILL.
	DrainTime time.Duration
	Grace     time.Duration
	Kill      time.Duration
	// Delay is how long Envoy keeps accepting connections after its health check fails, before Grace begins. ErrHurry skips it.
	Delay time.Duration
	// Outlives keeps Envoy running if this process dies, and adopts an Envoy that an earlier process left running.
	Outlives bool
	// PauseMin and PauseMax bound the backoff before a restart. It doubles each time Envoy exits after running for less
	// than Stable. Zero values mean 250 ms, 30 s and 10 s.
	PauseMin, PauseMax, Stable time.Duration
	// Stdout receives Envoy's standard output, which carries access logs. The default is os.Stdout. Envoy inherits a file that it
	// can open again by name. The supervisor relays any other output.
	Stdout io.Writer
	Log    *slog.Logger
}

// State is the state of the child process.
type State string

// The states.
const (
	Waiting  State = "waiting"
	Running  State = "running"
	Crashed  State = "crashed"
	Draining State = "draining"
	Stopped  State = "stopped"
	Unwanted State = "none" // there is no Envoy to run
)

// Status describes the child process.
type Status struct {
	State    State     `json:"state"`
	PID      int       `json:"pid,omitempty"`
	Since    time.Time `json:"since,omitzero"`
	Restarts int       `json:"restarts"`
	// Epoch counts the hot restarts since the last cold start.
	Epoch int `json:"epoch,omitempty"`
	// LastExit is the exit status of the last child, or "" if none has exited.
	LastExit string `json:"lastExit,omitempty"`
}

// Supervisor runs one Envoy.
type Supervisor struct {
	options  Options
	restarts chan restartRequest
	// stdout is the standard output of the children during Run.
	stdout io.Writer

	mu     sync.Mutex
	status Status
}

// New returns a supervisor that has not started anything.
func New(o Options) *Supervisor {
	if o.PauseMin == 0 {
		o.PauseMin = 250 * time.Millisecond
	}
	if o.PauseMax == 0 {
		o.PauseMax = 30 * time.Second
	}
	if o.Stable == 0 {
		o.Stable = 10 * time.Second
	}
	if o.Kill == 0 {
		o.Kill = 5 * time.Second
	}
	if o.Stdout == nil {
		o.Stdout = os.Stdout
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	return &Supervisor{options: o, restarts: make(chan restartRequest), status: Status{State: Waiting}}
}

// Status returns the present state.
func (s *Supervisor) Status() Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.status
}

func (s *Supervisor) set(change func(*Status)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.status)
}

// Run keeps Envoy running until ctx is canceled, then shuts it down gracefully and returns nil. It returns an error only
// if Envoy cannot be started at all, for example if the bootstrap cannot be written or the first exec fails.
func (s *Supervisor) Run(ctx context.Context) error {
	o := s.options
	defer s.set(func(st *Status) { st.State, st.PID = Stopped, 0 })
	if err := s.checkHotRestart(ctx); err != nil {
		return err
	}
	removeLeftBootstraps(o.Dir)
	path, err := s.writeBootstrap(o.Bootstrap)
	if err != nil {
		return err
	}
	defer func() { os.Remove(path) }()
	closeStdout, err := s.openStdout()
	if err != nil {
		return err
	}
	defer closeStdout()
	pause := o.PauseMin
	for first := true; ; first = false {
		if o.Outlives && Alive(context.WithoutCancel(ctx), o.AdminAddress) { // possibly an Envoy that hung and was considered dead
			s.adopt(ctx)
			if ctx.Err() != nil {
				return nil
			}
		}
		started := time.Now()
		exit, err := s.runUntilExit(ctx, &path)
		if err != nil && first {
			return fmt.Errorf("starting Envoy: %w", err)
		}
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			exit = err.Error()
		}
		if time.Since(started) >= o.Stable {
			pause = o.PauseMin
		}
		s.set(func(st *Status) {
			st.State, st.PID, st.Epoch, st.LastExit, st.Since = Crashed, 0, 0, exit, time.Now()
			st.Restarts++
		})
		o.Log.Error("Envoy exited; restarting it", "exit", exit, "after", time.Since(started).Round(time.Millisecond), "pause", pause)
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(pause):
		}
		pause = min(2*pause, o.PauseMax)
	}
}
