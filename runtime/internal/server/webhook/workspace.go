package webhook

import (
	"context"
	"slices"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/input/assume"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// A workspace is released after idleTime without a review, unless compiling a base has taken longer than slowPreparation.
const (
	idleTime        = 10 * time.Minute
	slowPreparation = time.Second
)

// workspace is a compiler, and the base with which it compares edits. The queue of its Trial guards it.
type workspace struct {
	trial     *Trial
	validator evaluate.Validator
	// isScoped is set if its snapshots lack some of the gateway's routes.
	isScoped  bool
	idleTimer *time.Timer
	prepared
}

// prepared is the part of a workspace that is released when idle.
type prepared struct {
	evaluator       *evaluate.Evaluator
	baseSnapshot    *snapshot.Snapshot  // live at the last review
	base            *translators.Result // the result for baseSnapshot
	baseDiagnostics map[problem.FieldKey]bool
	baseViolations  map[problem.ViolationKey]bool
	baseUnevaluated map[snapshot.Ref]string
	comparer        access.Comparer
	heapEstimator   assume.HeapEstimator
	isSlow          bool
}

// diagnose compiles the edit, and runs every check that can reject it. put starts with the object, and is empty for a deletion.
func (w *workspace) diagnose(ctx context.Context, live *snapshot.Snapshot, e Edit, put []*snapshot.Object) (*translators.Result, *Outcome, error) {
	about := e.Object.Ref
	if err := w.prepareBase(ctx, live); err != nil {
		return nil, nil, err
	}
	var remove []snapshot.Ref
	if len(put) == 0 {
		remove = append(remove, about)
	}
	// The object replaces its stored version, together with the embedded objects and the source's diagnostics.
	own := map[snapshot.Ref]bool{about: true}
	replaced, obsolete := embedded(live, live.Get(about.GroupKind(), about.Namespace, about.Name))
	for _, o := range replaced {
		remove, own[o.Ref] = append(remove, o.Ref), true
	}
	diagnostics := slices.DeleteFunc(slices.Clone(live.Findings()), func(d snapshot.Diagnostic) bool { return own[d.Object] || slices.Contains(obsolete, d) })
	if len(put) > 0 {
		children, found := embedded(live, put[0])
		for _, o := range children {
			put, own[o.Ref] = append(put, o), true
		}
		for _, d := range found {
			own[d.Object] = own[d.Object] || live.Get(d.Object.GroupKind(), d.Object.Namespace, d.Object.Name) == nil
		}
		diagnostics = append(diagnostics, found...)
	}
	if e.invalid != nil {
		diagnostics = append(diagnostics, e.invalid.Found...)
	}
	r, err := w.evaluate(ctx, live.Derive(put, remove, diagnostics))
	if err != nil {
		return nil, nil, err
	}
	policyWarnings := append(emptyMatchWarnings(r, about), expiryWarnings(r, e.Object)...)
	unevaluated := unevaluatedPolicies(r)
	if e.Deletion {
		unevaluated = w.baseUnevaluated
	}
	if err := w.confirmBase(ctx, e, r, own); err != nil {
		return nil, nil, err
	}
	caused, err := w.caused(ctx, e, r, own)
	if err != nil {
		return nil, nil, err
	}
	excess, err := w.raisedExcess(e, r)
	if err != nil {
		return nil, nil, err
	}
	out := &Outcome{Caused: caused, Unevaluated: unevaluated[about], RaisedExcess: excess}
	out.KeepsGuards = e.CompareGuards && keepsGuards(w.base, r, put)
	if len(put) > 0 {
		out.Own = evictions(w.base, r, put[0])
	}
	if about.GroupKind() == api.KindGateway {
		out.Own = append(out.Own, serving.EndedSharing(w.base, r)...)
	}
	if about.GroupKind() == tenancy.Kind && !e.Deletion {
		out.Unconfirmed = serving.StoppedByExceptions(w.base, r)
	}
	for _, d := range r.Diagnostics {
		switch {
		case own[d.Object] && d.Code == tenancy.CodeRouteHeap && excess != nil: // That error has the same cause.
		case own[d.Object]:
			// Such a field rejects only the edit that adds it, because the
			// object may have other users that work.
			if problem.IsLookedUpField(d.Code) && w.baseDiagnostics[problem.FieldKeyOf(&d)] {
				d.Severity = max(d.Severity, snapshot.Warning)
			}
			if d.Code == tenancy.CodeRouteHeap { // RaisedExcess decides, so that a team can shrink a closed object step by step.
				d.Severity = snapshot.Warning
			}
			out.Own = append(out.Own, e.tolerate(d, w.baseViolations))
		case !w.baseDiagnostics[problem.FieldKeyOf(&d)]:
			out.Others = append(out.Others, d)
		}
	}
	out.Own = append(out.Own, policyWarnings...)
	deferErrors(out.Own, func() bool { return access.Serving(r, about) < access.Serving(w.base, about) })
	return r, out, w.assumeBackends(ctx, e, r, out)
}

// prepareBase compiles the live snapshot as the base for comparisons, unless that has been done. It also restarts the idle timer.
func (w *workspace) prepareBase(ctx context.Context, live *snapshot.Snapshot) error {
	if w.evaluator == nil {
		w.evaluator = evaluate.DryRun(w.trial.NewCompiler(), func(ctx context.Context, b *ir.Bootstrap) (evaluate.Validator, error) {
			if w.validator == nil && w.trial.OpenValidator != nil {
				return w.trial.OpenValidator(ctx, b)
			}
			return w.validator, nil
		})
	}
	if w.idleTimer == nil {
		w.idleTimer = time.AfterFunc(idleTime, w.releaseCompiler)
	}
	w.idleTimer.Reset(idleTime)
	if w.baseSnapshot == live {
		return nil
	}
	return w.compileBase(ctx, live)
}

func (w *workspace) compileBase(ctx context.Context, live *snapshot.Snapshot) error {
	start := time.Now()
	fallback := w.evaluator.Fallback
	fallback.Follow(w.trial.gateway(), live)
	if w.isScoped {
		fallback.CompareWith(&ir.Program{})
	}
	// The next review needs the base too, so it is completed even after this one's deadline.
	base, err := w.evaluate(context.WithoutCancel(ctx), live)
	if err != nil {
		w.baseSnapshot = nil
		return err
	}
	if w.isScoped {
		fallback.CompareWith(base.Intermediate.Unrestricted)
	}
	w.isSlow = w.isSlow || time.Since(start) > slowPreparation
	w.baseSnapshot = live
	w.base = base
	w.baseUnevaluated = unevaluatedPolicies(base)
	w.baseViolations = violationsOf(base)
	w.baseDiagnostics = make(map[problem.FieldKey]bool, len(w.base.Diagnostics))
	for i := range w.base.Diagnostics {
		w.baseDiagnostics[problem.FieldKeyOf(&w.base.Diagnostics[i])] = true
	}
	return context.Cause(ctx)
}

func (w *workspace) evaluate(ctx context.Context, s *snapshot.Snapshot) (*translators.Result, error) {
	defer func(before int64) { w.trial.compiles.Add(w.evaluator.Rounds - before) }(w.evaluator.Rounds)
	return w.evaluator.Evaluate(ctx, s)
}

// releaseCompiler frees the compiler and its results.
func (w *workspace) releaseCompiler() {
	_ = w.trial.queue.lock(context.Background()) // This context never ends.
	defer w.trial.queue.unlock()
	if !w.isSlow {
		w.prepared = prepared{}
	}
}
