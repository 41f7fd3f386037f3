package wasm

import (
	"cmp"
	"context"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/fault"
)

// Set is an immutable set of modules. One compile uses one set from its start to its end.
type Set struct {
	host    *Host
	modules []*module
	missing map[string][]string
	// refs counts the calls of Acquire that are not yet released, plus one while this is the current set. Host.mu guards it.
	refs int
	// dryRun is set for runs that must not affect the result cache, statistics or circuit breakers.
	dryRun bool
	// preview leaves failing members unchanged.
	preview bool
	// stopped is set in the view that one call of Run uses.
	stopped *stoppedCalls
}

// Aside returns a view of the set for dry runs. Modules behave as usual, but their results are not cached or counted, and failures
// cause no suspension or rollback. The view is valid until s is released.
func (s *Set) Aside() *Set {
	return &Set{host: s.host, modules: s.modules, missing: s.missing, dryRun: true}
}

// Preview is like Aside, but a route, filter chain or cluster that a module fails on passes unchanged. The result shows what
// the source object asks for and must never be served.
func (s *Set) Preview() *Set {
	preview := s.Aside()
	preview.preview = true
	return preview
}

// Missing returns the granted namespaces, by module name, of each configured module that has no usable version and whose
// failure policy is not skip. The caller must not modify the result.
func (s *Set) Missing() map[string][]string { return s.missing }

// Required returns the names of the live modules whose failure policy is not skip.
func (s *Set) Required() []string {
	var names []string
	for _, m := range s.modules {
		if m.spec.Failure != OnFailureSkip {
			names = append(names, m.spec.Name)
		}
	}
	return names
}

// phase returns the modules of a phase in the order in which they run.
func (s *Set) phase(p abi.Phase) []*module {
	var out []*module
	for _, m := range s.modules {
		if slices.Contains(m.phases, p) {
			out = append(out, m)
		}
	}
	slices.SortFunc(out, func(a, b *module) int {
		return cmp.Or(cmp.Compare(a.spec.Priority, b.spec.Priority), strings.Compare(a.spec.Name, b.spec.Name))
	})
	return out
}

// Len returns the number of modules that run in the phase. If it is 0, callers need not build units.
func (s *Set) Len(p abi.Phase) int { return len(s.phase(p)) }

// Reads returns the sorted kinds that the modules of a phase read.
func (s *Set) Reads(p abi.Phase) []string {
	var kinds []string
	for _, m := range s.phase(p) {
		kinds = append(kinds, m.manifest.Reads...)
	}
	slices.Sort(kinds)
	return slices.Compact(kinds)
}

// Digests returns the digest of every module, in the order of their names.
func (s *Set) Digests() []Digest {
	out := make([]Digest, len(s.modules))
	for i, m := range s.modules {
		out[i] = m.code.info.Digest
	}
	return out
}

// Revisions returns the Status.Revision of every module, by its name.
func (s *Set) Revisions() map[string]string {
	all := make(map[string]string, len(s.modules))
	for _, m := range s.modules {
		all[m.spec.Name] = revision(m.code.info.Digest.String(), m.fingerprint[:])
	}
	return all
}

// Run passes the units through the modules of a phase in parallel, and returns the outcomes in the order of the units. A failure
// affects only its unit, where the module's failure policy applies.
func (s *Set) Run(ctx context.Context, p abi.Phase, units []Unit) []Outcome {
	s = &Set{host: s.host, modules: s.modules, dryRun: s.dryRun, preview: s.preview, stopped: &stoppedCalls{}}
	out := make([]Outcome, len(units))
	modules := s.phase(p)
	workers := min(runtime.GOMAXPROCS(0), len(units))
	if workers <= 1 {
		for i := range units {
			out[i] = s.runUnit(ctx, p, modules, &units[i])
		}
		return out
	}
	var next atomic.Int64
	var group sync.WaitGroup
	for range workers {
		group.Go(func() {
			for i := next.Add(1) - 1; i < int64(len(units)); i = next.Add(1) - 1 {
				out[i] = s.runUnit(ctx, p, modules, &units[i])
			}
		})
	}
	group.Wait()
	return out
}

// runUnit passes one unit through the modules in order. Each module receives the output of the one before.
func (s *Set) runUnit(ctx context.Context, p abi.Phase, modules []*module, u *Unit) Outcome {
	if last := s.settledOutcome(p, modules, u); last != nil {
		return *last
	}
	out := Outcome{Hash: u.Hash}
	items := sync.OnceValue(func() []abi.Item {
		all := slices.Clone(u.Items())
		sortItems(all)
		return all
	})
	var written *writeChain
	var receivers []int
	isSettled := true
	for i, m := range modules {
		if !m.receives(p, u) {
			continue
		}
		current := func() []abi.Item {
			if out.Changed {
				return out.Items
			}
			return items()
		}
		a, err := s.resultFor(ctx, m, p, u, out.Hash, written, current)
		receivers = append(receivers, i)
		isSettled = isSettled && err == nil && a.isFinal()
		if err != nil {
			a = m.applyFailurePolicy(p, u, err, &out, s.dryRun)
			if out.Blocked {
				break
			}
			if a == nil {
				continue
			}
		}
		if a.after != nil {
			out.Changed, out.Items = true, a.after
			written = a.writesAfter(written)
		}
		out.Hash = a.out
		out.Excluded = append(out.Excluded, a.excluded...)
		for _, d := range a.diagnostics {
			out.Findings = append(out.Findings, Finding{m.spec.Name, d})
		}
	}
	out.Writes = written.cachedList()
	if isSettled {
		s.settle(p, modules, receivers, u, out)
	}
	return out
}

// resultFor returns the module's result for the unit's current content, which has the hash in, from the cache if that is unchanged.
func (s *Set) resultFor(ctx context.Context, m *module, p abi.Phase, u *Unit, in snapshot.Hash, earlier *writeChain, items func() []abi.Item) (a *unitResult, err error) {
	k := unitKey{phase: p, key: u.Key}
	a = m.results.get(k)
	if s.preview && (a == nil || a.in != in || len(a.excluded) > 0) {
		k.preview = true
		a = m.results.get(k)
	}
	origins := m.originsOf(u).Hash
	isReusable := a != nil && !a.stale && a.origins == origins && !a.division.expired(s.host.config.Now())
	if isReusable && a.in == in && m.sameAnswers(u, a.lookups) {
		if !s.dryRun {
			m.countCacheHit()
		}
		return s.reuse(m, k, a, earlier)
	}
	if m.looksUp(p) && s.stopped.of(m, u.Tenant).Load() >= maxStoppedCalls {
		return nil, tooManyFailures(u.Tenant)
	}
	breaker := m.breakers.of(u.Tenant)
	if !s.dryRun && !breaker.allow() {
		_, until := breaker.status()
		return nil, fault.Retry(fault.Open, "%s is suspended until %s", m.spec.Name, until.Format("15:04:05"))
	}
	healthy := true
	defer func() { // a panic in the host or in a hook fails only this unit
		if reason := recover(); reason != nil {
			a, err = nil, fault.New(fault.Host, "running the translator failed: %v", reason)
			s.host.log.Error("running a module failed", "module", m.spec.Name, "panic", reason, "stack", string(debug.Stack()))
		}
		if !s.dryRun {
			breaker.done(healthy)
		}
	}()
	input := items()
	t := &translation{host: s.host, module: m, phase: p, unit: u, earlier: earlier.list(), skip: s.preview && p != abi.Lower}
	if isReusable {
		t.previous = a.division
	}
	a, err = t.run(ctx, in, input, pooledInstance)
	spent := t.spent
	if err == nil && m.looksUp(p) && slices.ContainsFunc(a.excluded, wasStopped) {
		s.stopped.of(m, u.Tenant).Add(1)
	}
	if err == nil {
		a.origins = origins
	}
	if err == nil && u.Sources != nil {
		a.sources = u.Sources()
	}
	if s.dryRun {
		if err != nil {
			return nil, err
		}
		if k.preview { // previews repeat for as long as an object stays rejected
			m.results.put(k, a)
		}
		return a, nil
	}
	if err == nil && len(a.excluded) > 0 {
		// Failures on single objects are counted, but they neither open a breaker nor roll a version back.
		m.stats.recordCall(spent, a.excluded[0].Err)
		m.countFailure(a.excluded[0].Action)
	} else {
		m.stats.recordCall(spent, err)
		healthy = err == nil || fault.Is(err, fault.Conflict) || fault.Is(err, fault.Canceled)
		s.host.observeCall(m, spent, healthy)
	}
	if err != nil {
		return nil, err
	}
	m.results.put(k, a)
	if !m.looksUp(p) {
		m.recorder.add(p, m.withFixedOrigins(u), in, input, a, spent)
	}
	return a, nil
}

// applyFailurePolicy records a failure on a whole unit. It returns the module's last output if that is the fallback.
func (m *module) applyFailurePolicy(p abi.Phase, u *Unit, err error, out *Outcome, dryRun bool) *unitResult {
	kept := m.results.get(unitKey{phase: p, key: u.Key})
	f := m.failure(err, kept != nil)
	if !dryRun {
		m.countFailure(f.Action)
	}
	out.Failures = append(out.Failures, f)
	out.Blocked = f.Action == OnFailureBlock
	if f.Action != OnFailureKeep {
		return nil
	}
	// The whole unit returns to its last output, so that no change bypasses the module.
	fallback := *kept
	if fallback.after == nil {
		fallback.after = kept.before
	}
	return &fallback
}

func (m *module) failure(err error, hasOutput bool) Failure {
	return Failure{Module: m.spec.Name, Digest: m.code.info.Digest, Err: err, Action: m.spec.Failure.action(hasOutput)}
}

func (m *module) countFailure(action FailurePolicy) {
	m.stats.update(func(c *Counts) {
		switch action {
		case OnFailureKeep:
			c.Kept++
		case OnFailureSkip:
			c.Skipped++
		default:
			c.Blocked++
		}
	})
}

// Asks reports whether a module of the phase exports a validate function.
func (s *Set) Asks(p abi.Phase) bool {
	return slices.ContainsFunc(s.phase(p), func(m *module) bool { return m.validates() })
}

// Validate calls the validate function of each module of a phase that exports one, for the admission webhook and the check command.
// It changes no unit, caches nothing, and does not count failures against a module.
func (s *Set) Validate(ctx context.Context, p abi.Phase, u Unit) ([]Finding, []Failure) {
	var diagnostics []Finding
	var failures []Failure
	for _, m := range s.phase(p) {
		found, err := m.validate(ctx, p, &u, m.grantedItems(&u))
		if err != nil {
			failures = append(failures, Failure{Module: m.spec.Name, Digest: m.code.info.Digest, Err: err, Action: OnFailureSkip})
		}
		for _, d := range found {
			diagnostics = append(diagnostics, Finding{m.spec.Name, d})
		}
	}
	return diagnostics, failures
}

// Declares reports whether the manifest of the named live module lists one of the kinds among its writes.
func (s *Set) Declares(name string, kinds ...string) bool {
	return slices.ContainsFunc(s.modules, func(m *module) bool {
		return m.spec.Name == name && slices.ContainsFunc(m.code.info.Manifest.Writes, func(w abi.Scope) bool { return slices.Contains(kinds, w.Kind) })
	})
}
