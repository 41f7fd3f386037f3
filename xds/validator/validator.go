// Package validator validates configuration on a real Envoy that serves no traffic. It runs Envoy as a child process in its
// own network namespace and sends it one unit, or a batch of units, per delta ADS response. Responses are pipelined, and
// Envoy's ACK or NACK of each is the validation result. One changed route takes a third of a millisecond, regardless of the
// size of the configuration.
//
// The child keeps no state between validations: clusters and listeners are removed afterwards, and routes, secrets and
// extension configurations are sent under fixed probe names. A child that crashes or hangs can therefore simply be replaced.
// The units that it did not answer are then sent again one response at a time, which identifies the unit that caused the
// failure.
package validator

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// Confinement selects whether the child runs in its own Linux namespaces.
type Confinement int

// The confinement modes.
const (
	// Confine uses namespaces, and falls back to running without them if they are forbidden.
	Confine Confinement = iota
	// Unconfined uses no namespaces. Instead, listeners do not bind, DNS is disabled and health checks are removed.
	Unconfined
)

// Options configure a Validator.
type Options struct {
	// Envoy is the path of the binary and Version the version that it reports. Cached results of another version are
	// ignored.
	Envoy, Version string
	// Runtime is the static runtime layer of the serving Envoy, which affects validation results.
	Runtime map[string]any
	// Dir is the directory that stores results between runs. If it is empty, they are cached only in memory.
	Dir         string
	Confinement Confinement
	// Deadline is the base timeout for one response (default 500 ms). DeadlinePerUnit is added for each unit in the response
	// (default 0.1 ms).
	Deadline, DeadlinePerUnit time.Duration
	Log                       *slog.Logger
}

// Verdicts is the result of one call to Judge. Units that it does not list are valid, or are filter chains of a rejected
// listener.
type Verdicts struct {
	// Refused maps each rejected unit to its error message.
	Refused map[*ir.Unit]string
	// Unjudged lists the units that were not validated because no Envoy was available.
	Unjudged []*ir.Unit
}

// Metrics are totals since the start.
type Metrics struct {
	// Judged counts the units sent to Envoy, Refused the rejected units, and CacheHits the units with a cached result.
	Judged, Refused, CacheHits uint64
	// Starts counts the children that became ready, Hangs those killed for not responding, and Deaths all other exits.
	Starts, Deaths, Hangs uint64
	// Responses counts the xDS responses that carried units. Took is the total time spent in Judge.
	Responses uint64
	Took      time.Duration
}

// Status is the current state of a Validator.
type Status struct {
	Running  bool `json:"running"`
	Confined bool `json:"confined"`
	PID      int  `json:"pid,omitempty"`
	// Problem explains why no Envoy is running. It is empty if one is.
	Problem string `json:"problem,omitempty"`
	Metrics
}

// Validator validates units. All methods are safe for concurrent use; calls to Judge are serialized.
type Validator struct {
	options      Options
	placeholders *placeholders
	cache        *cache

	// runMu is held for the whole of a validation or a child's start, and guards the fields up to mu. Lock it before mu.
	runMu sync.Mutex
	child *child
	// namespaces is the mode for the next start. It is reduced when the kernel forbids it.
	namespaces namespaceMode
	// nextStart and backoff delay the next start after a failed one.
	nextStart time.Time
	backoff   time.Duration

	// mu guards status and closed.
	mu          sync.Mutex
	status      Status
	closed      bool
	closing     chan struct{}
	supervisors sync.WaitGroup
}

// probeFormat is part of every cache key. Increment it when the encoding of probes or Envoy's flags change.
const probeFormat = "3"

// The bounds of the exponential backoff after a failed start.
const (
	minBackoff = 250 * time.Millisecond
	maxBackoff = 30 * time.Second
)

// New returns a validator that starts Envoy on first use. It fails if it cannot generate its placeholder certificate or
// encode o.Runtime.
func New(o Options) (*Validator, error) {
	if o.Deadline == 0 {
		o.Deadline = 500 * time.Millisecond
	}
	if o.DeadlinePerUnit == 0 {
		o.DeadlinePerUnit = 100 * time.Microsecond
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	valid, err := newPlaceholders()
	if err != nil {
		return nil, fmt.Errorf("validator: %w", err)
	}
	runtime, err := json.Marshal(o.Runtime) // keys are sorted
	if err != nil {
		return nil, fmt.Errorf("validator: Envoy runtime settings: %w", err)
	}
	binary := ""
	if info, err := os.Stat(o.Envoy); err == nil {
		binary = fmt.Sprint(info.Size(), info.ModTime().UnixNano())
	}
	fingerprint := sha256.Sum256([]byte(probeFormat + "\x00" + o.Version + "\x00" + binary + "\x00" + string(runtime)))
	path := ""
	if o.Dir != "" {
		path = filepath.Join(o.Dir, "verdicts")
	}
	v := &Validator{options: o, placeholders: valid, cache: newCache(path, fingerprint), backoff: minBackoff, closing: make(chan struct{})}
	if o.Confinement == Confine {
		v.namespaces = userAndNetworkNamespaces
	}
	removeStaleDirs(o.Log)
	if path != "" {
		removeStaleTempFiles(path)
	}
	if err := v.cache.load(); err != nil && !isNotExist(err) {
		o.Log.Warn("ignoring the stored validation results", "file", path, "error", err)
	}
	return v, nil
}

// Close kills Envoy and saves the cache. It waits for a running call to Judge, which can no longer start a new Envoy.
func (v *Validator) Close() error {
	v.mu.Lock()
	if v.closed {
		v.mu.Unlock()
		return nil
	}
	v.closed = true
	close(v.closing)
	v.mu.Unlock()
	v.runMu.Lock()
	if v.child != nil {
		v.child.kill()
		<-v.child.dead
	}
	v.runMu.Unlock()
	v.supervisors.Wait()
	return v.cache.save()
}

// Save writes the cache to disk if it has new results.
func (v *Validator) Save() error { return v.cache.save() }

// Status returns the current state and the totals.
func (v *Validator) Status() Status {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.status
}

func (v *Validator) updateStatus(change func(*Status)) {
	v.mu.Lock()
	defer v.mu.Unlock()
	change(&v.status)
}

var errClosed = errors.New("the validator is closed")

// ensureChild returns the running child, or starts one. The caller must hold runMu.
func (v *Validator) ensureChild(ctx context.Context) (*child, error) {
	if v.child != nil && v.child.alive() {
		return v.child, nil
	}
	v.child = nil
	select {
	case <-v.closing:
		return nil, errClosed
	default:
	}
	if time.Now().Before(v.nextStart) {
		return nil, errors.New(v.Status().Problem)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-v.closing:
			cancel()
		case <-ctx.Done():
		}
	}()
	c, err := startChild(ctx, &v.options, v.placeholders, v.namespaces)
	for v.namespaces != noNamespaces && err != nil && namespacesForbidden(err) {
		v.options.Log.Info("the validator runs with reduced isolation", "forbidden", v.namespaces.String(), "instead", v.namespaces.fallback().String(), "error", err)
		v.namespaces = v.namespaces.fallback()
		c, err = startChild(ctx, &v.options, v.placeholders, v.namespaces)
	}
	if err != nil {
		if ctx.Err() == nil {
			v.nextStart = time.Now().Add(v.backoff)
			v.backoff = min(2*v.backoff, maxBackoff)
		}
		v.updateStatus(func(s *Status) { s.Running, s.PID, s.Problem = false, 0, err.Error() })
		return nil, err
	}
	v.backoff, v.child = minBackoff, c
	v.updateStatus(func(s *Status) {
		s.Running, s.Confined, s.PID, s.Problem, s.Starts = true, c.confined, c.pid, "", s.Starts+1
	})
	v.options.Log.Debug("validator started", "pid", c.pid, "confined", c.confined)
	v.supervisors.Go(func() { v.supervise(c) })
	return c, nil
}

// supervise records the exit of a child and starts a replacement, unless a validation has already done so.
func (v *Validator) supervise(c *child) {
	<-c.dead
	v.updateStatus(func(s *Status) {
		if c.hung.Load() {
			s.Hangs++
		} else {
			s.Deaths++
		}
		if s.PID == c.pid {
			s.Running, s.PID, s.Problem = false, 0, "the validator exited: "+c.exit
		}
	})
	delay := time.Duration(0)
	for {
		select {
		case <-v.closing:
			return
		case <-time.After(delay):
		}
		if !v.runMu.TryLock() { // a running validation starts a child if it needs one
			delay = 100 * time.Millisecond
			continue
		}
		current := v.child == c || v.child == nil
		var err error
		if current {
			_, err = v.ensureChild(context.Background())
		}
		delay = max(minBackoff, time.Until(v.nextStart))
		v.runMu.Unlock()
		if !current || err == nil {
			return
		}
	}
}

// Judge validates the units. If some could not be validated, it lists them in Unjudged and returns the cause.
func (v *Validator) Judge(ctx context.Context, units []*ir.Unit) (Verdicts, error) {
	v.runMu.Lock()
	defer v.runMu.Unlock()
	start := time.Now()
	j := &validation{v: v, ctx: ctx, out: Verdicts{Refused: map[*ir.Unit]string{}}}
	err := j.run(units)
	v.updateStatus(func(s *Status) { s.Took += time.Since(start) })
	return j.out, err
}
