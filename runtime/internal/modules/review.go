package modules

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/lastgood"
	"github.com/chancery-gateway/chancery/runtime/internal/modules/wasmroutes"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/fault"
)

// ValidateWith makes every promotion depend on a dry run. dryRun must evaluate Snapshot with the given extender, including
// validation by Envoy, and return all diagnostics. Call ValidateWith before Take.
func (m *Modules) ValidateWith(dryRun func(ctx context.Context, candidate translators.Extender) ([]snapshot.Diagnostic, error)) {
	m.dryRun = dryRun
}

// Snapshot returns the last argument of Take. Unlike the served snapshot, it is available before the first compile.
func (m *Modules) Snapshot() *snapshot.Snapshot { return m.lastSnapshot.Load() }

func (m *Modules) review(ctx context.Context, p wasm.Promotion) error {
	hadStarted := m.started.Load()
	if err := m.rejectErrors(ctx, p); err != nil {
		return err
	}
	compare := sync.OnceValue(func() Comparison { return m.compare(ctx, p) })
	if m.options.Review != nil {
		c := m.change(p)
		switch {
		case p.HoldWidening:
			c.Widening = cmp.Or(compare().Widenings...)
		case p.HoldOpening:
			c.Widening = compare().Opening
		}
		if err := m.options.Review(ctx, c); err != nil {
			return err
		}
	}
	// Options.Review takes a snapshot for complete once the process has started, but this one may lack the kinds that modules read.
	if p.Replaces && !hadStarted && m.started.Load() {
		return m.review(ctx, p)
	}
	accepted := replacement{p.Revision, compare()}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.replacements[p.Name] = accepted
	return nil
}

// rejectErrors rejects a candidate that introduces errors.
//
// An upgrade may introduce none. A first version or a revert may fail on single objects, because one tenant's object must
// not keep a required module from loading. Their rejection is retried, since it may depend on a module that is still loading.
func (m *Modules) rejectErrors(ctx context.Context, p wasm.Promotion) error {
	if m.dryRun == nil {
		return nil
	}
	introduced, outages, err := m.errorsWith(ctx, p.After)
	if err != nil {
		return err
	}
	if reason := outages[p.Name]; reason != "" && !p.Upgrade {
		return fault.Retry(fault.Result, "%s", reason)
	}
	if !p.Upgrade {
		// Before the first compile, a rejection would only keep the process unready.
		starting, lowers := m.baseline.Load() == nil, p.After.Len(abi.Lower) > p.Before.Len(abi.Lower)
		attaches := p.After.Len(abi.Attach) > p.Before.Len(abi.Attach)
		maps.DeleteFunc(introduced, func(k errorKey, _ snapshot.Diagnostic) bool {
			return starting || lowers || attaches || k.code == codeFailed || k.code == codeRejected || k.code == wasmroutes.CodeFailed
		})
	}
	// Discard the errors that the live modules have too, and then those that an edit fixed between the two runs.
	for _, set := range []*wasm.Set{p.Before, p.After} {
		if len(introduced) == 0 {
			return nil
		}
		found, _, err := m.errorsWith(ctx, set)
		if err != nil {
			return err
		}
		maps.DeleteFunc(introduced, func(k errorKey, _ snapshot.Diagnostic) bool {
			_, present := found[k]
			return present == (set == p.Before)
		})
	}
	if len(introduced) == 0 {
		return nil
	}
	d := slices.MinFunc(slices.Collect(maps.Values(introduced)), snapshot.Diagnostic.Compare)
	if d.Object != (snapshot.Ref{}) {
		d.Message = d.Object.String() + ": " + d.Message
	}
	rejection := fault.New(fault.Result, "in a dry run: %s [%s]", d.Message, d.Code.ID)
	rejection.Temporary = !p.Upgrade
	return rejection
}

// errorKey identifies an error across versions of a module. Messages differ because they contain digests.
type errorKey struct {
	code   *snapshot.Code
	object snapshot.Ref
	path   string
	// module is set for an omitted filter, because two modules can each have one on the same route.
	module string
}

func errorKeyOf(d snapshot.Diagnostic) errorKey {
	key := errorKey{code: d.Code, object: d.Object, path: d.Path}
	if d.Code == codeRejected {
		key.module = d.Detail
	}
	return key
}

// errorsWith returns the errors and the outages of a dry run with a set of modules. Errors that a module itself reports are
// omitted, so that a new version can validate objects more strictly.
func (m *Modules) errorsWith(ctx context.Context, set *wasm.Set) (map[errorKey]snapshot.Diagnostic, map[string]string, error) {
	extender := m.fork()
	extender.fixed, extender.outages = set, map[string]string{}
	found, err := m.dryRun(ctx, extender)
	if err != nil {
		return nil, nil, fault.Retry(fault.Host, "cannot validate the translator's output: %w", err)
	}
	errs := map[errorKey]snapshot.Diagnostic{}
	for _, d := range found {
		isReported := d.Code == codeReported || d.Code == codeCause || d.Code == wasmroutes.CodeReported || d.Code == wasmroutes.CodeUnresolved
		// The claimed routes of a failed object have further errors, such as a missing policy.
		state := extender.outputs.State(d.Object)
		hasFailed := state == lastgood.Closed || state == lastgood.Discarded
		isAboutClaim := hasFailed && d.Code != codeFailed && d.Code != codeInvalid
		// The module asks for this error. Rejecting it would leave the address lists open until the next restart.
		isRequested := d.Code == wasmroutes.CodeUntrustedProxy
		if d.Severity == snapshot.Error && !isReported && !isAboutClaim && !isRequested {
			errs[errorKeyOf(d)] = d
		}
	}
	return errs, extender.outages, nil
}

// recordOutage records, during a review, that a module fails in a way that no single tenant causes.
func (r *run) recordOutage(module, reason string) {
	if r.modules.outages != nil {
		r.modules.outages[module] = reason
	}
}

// isPlatformObject reports whether an object is outside the tenants' namespaces.
func (r *run) isPlatformObject(o ir.Origin) bool {
	return o.Namespace == "" || slices.Contains(r.modules.options.Namespaces, o.Namespace)
}

// isPlatformListener reports whether the platform has a share in a listener. A default listener has no origin.
func (r *run) isPlatformListener(l *ir.Listener) bool {
	return len(l.Origins) == 0 || slices.ContainsFunc(l.Origins, r.isPlatformObject)
}

// recordListenerOutage records an outage if a module's failure closes one of the platform's listeners, or a filter chain that the
// platform's Gateway or Listener itself defines. A new process would otherwise replace the pods that serve it.
func (r *run) recordListenerOutage(l *ir.Listener, o *wasm.Outcome) {
	record := func(f wasm.Failure) {
		r.recordOutage(f.Module, fmt.Sprintf("the translator fails on listener %s: %s", l.Name, fault.Text(f.Err)))
	}
	if o.Blocked && r.isPlatformListener(l) {
		record(o.Failures[len(o.Failures)-1])
	}
	for _, e := range o.Excluded {
		if failsClosed(e.Failure) && r.isPlatformObject(e.Object) && slices.Contains(l.Origins, e.Object) {
			record(e.Failure)
		}
	}
}

// listenerOf returns the listener of a unit of phase ir or xds, or nil if the unit has another kind.
func (r *run) listenerOf(u *wasm.Unit) *ir.Listener {
	kind, name, _ := strings.Cut(u.Key, " ")
	if kind != "listener" && typePrefix+kind != ir.TypeListener {
		return nil
	}
	return ir.Find(r.inputs.program.Listeners, name)
}

// recordOutages records an outage for each module that blocks every unit of one kind, or fails on one of the platform's listeners.
func (r *run) recordOutages(units []wasm.Unit, outcomes []wasm.Outcome) {
	if r.modules.outages == nil {
		return
	}
	r.recordServiceOutages(units, outcomes)
	blocked, passed := map[string]wasm.Failure{}, map[string]bool{}
	for i, o := range outcomes {
		if l := r.listenerOf(&units[i]); l != nil {
			r.recordListenerOutage(l, &o)
		}
		switch kind, _, _ := strings.Cut(units[i].Key, " "); {
		case o.Blocked:
			blocked[kind] = o.Failures[len(o.Failures)-1]
		case kind == "clusters" && r.regoClosesAll(&units[i], o.Excluded):
			blocked[kind] = o.Excluded[0].Failure
		default:
			passed[kind] = true
		}
	}
	for kind, f := range blocked {
		if !passed[kind] {
			r.recordOutage(f.Module, "the translator fails on every input: "+fault.Text(f.Err))
		}
	}
}
