package wasm

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/fault"
	"github.com/chancery-gateway/chancery/wasm/internal/safetext"
)

// Status is the state of one configured module.
type Status struct {
	Name   string
	Source string
	// SpecErr is the validation error of the spec.
	SpecErr error
	// Live is the running version, or nil. Previous lists the versions available for rollback, newest first.
	Live     *Version
	Previous []Version
	// Revision is the Promotion.Revision of the live version.
	Revision string
	// Outdated is set while the live version was loaded for an earlier spec.
	Outdated bool
	// Candidate is the version of the most recent attempt. It is the live version if its stage is promoted and it has no error.
	Candidate Candidate
	// Breaker is the state of the live version's circuit breaker. While it is open, ProbeAt is the time of the next probe.
	Breaker BreakerState
	ProbeAt time.Time
	// Idle is the number of the live version's idle instances, and Made the total number created.
	Idle, Made int
	Counts     Counts
	Logs       []LogLine
	// Warnings are the live version's diagnostics about its grant and settings.
	Warnings []abi.Diagnostic
}

// Version is one version of a module.
type Version struct {
	Digest  Digest
	Name    string
	Version string
	// Guard is the mechanism that stops the module if it does not return.
	Guard  Guard
	Limits abi.Limits
	Phases []abi.Phase
	Since  time.Time
	// CompileTime is how long compiling, or loading from the cache, took.
	CompileTime time.Duration
}

// Candidate is the progress or result of loading a version.
type Candidate struct {
	Digest  *Digest
	Version string
	Stage   Stage
	// Err is the failure at Stage. RetryAt is the time of the next attempt, or zero if none is scheduled.
	Err     error
	RetryAt time.Time
	Since   time.Time
	// Signers are the trusted keys that signed it.
	Signers []string
	// Shadow is the report of its shadow run, or nil if it did not reach that stage.
	Shadow *ShadowReport
}

// Status returns the state of every configured module, sorted by name.
func (h *Host) Status() []Status {
	h.mu.Lock()
	defer h.mu.Unlock()
	out := make([]Status, 0, len(h.histories))
	for name, mh := range h.histories {
		s := Status{Name: name, SpecErr: mh.specErr}
		if mh.spec.Source != nil {
			s.Source = mh.spec.Source.String()
		}
		if c := cmp.Or(mh.retrying, &mh.candidate); c.stage != "" {
			s.Candidate = Candidate{c.digest, c.version, c.stage, c.err, c.retryAt, c.since, c.signers, c.shadow}
		}
		for _, m := range mh.previous {
			s.Previous = append(s.Previous, m.version(time.Time{}))
		}
		if m := mh.live; m != nil {
			v := m.version(mh.since)
			s.Live, s.Outdated = &v, m.fingerprint != mh.fingerprint && mh.candidate.stage != StagePromoted
			s.Revision = revision(v.Digest.String(), m.fingerprint[:])
			s.Breaker, s.ProbeAt = m.breakers.status()
			s.Idle, s.Made = m.pool.size()
			s.Counts, s.Logs = m.stats.read()
			s.Warnings = m.grantWarnings()
			if warnings := m.warnings.Load(); warnings != nil {
				s.Warnings = append(s.Warnings, *warnings...)
			}
		}
		out = append(out, s)
	}
	slices.SortFunc(out, func(a, b Status) int { return strings.Compare(a.Name, b.Name) })
	return out
}

// Find returns the state of one module.
func (h *Host) Find(name string) (Status, error) {
	for _, s := range h.Status() {
		if s.Name == name {
			return s, nil
		}
	}
	return Status{}, fault.New(fault.Unknown, "no translator %q is configured", safetext.Escape(name, 100))
}

func (m *module) version(since time.Time) Version {
	i := m.code.info
	return Version{i.Digest, i.Manifest.Name, i.Manifest.Version, m.code.guard, m.limits, m.phases, since, m.code.compileTime}
}

// Settle waits until every configured module is live, rejected or waiting for a retry. Commands that compile once need it; a
// long-running process can rely on Config.Changed.
func (h *Host) Settle(ctx context.Context) error {
	return h.settle(ctx, func(*moduleHistory) bool { return true })
}

// SettleNewRego is Settle for the Rego translators without a live version.
func (h *Host) SettleNewRego(ctx context.Context) error {
	return h.settle(ctx, func(mh *moduleHistory) bool { return mh.live == nil && mh.spec.IsRego() })
}

func (h *Host) settle(ctx context.Context, counts func(*moduleHistory) bool) error {
	for {
		if !h.busy(counts) {
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(time.Millisecond):
		}
	}
}

func (h *Host) busy(counts func(*moduleHistory) bool) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, mh := range h.histories {
		if mh.busy && counts(mh) {
			return true
		}
	}
	return false
}
