package webhook

import (
	"cmp"
	"context"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/scope"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// diagnoseInScope diagnoses an edit without the routes that it cannot affect, if that is cheaper. It also returns the workspace
// that has the base of the result.
func (t *Trial) diagnoseInScope(ctx context.Context, e Edit, put []*snapshot.Object) (*workspace, *translators.Result, *Outcome, error) {
	live := t.prepareWorkspaces()
	if live == nil {
		return nil, nil, nil, ErrEarly
	}
	live = cmp.Or(e.Cluster, live)
	if history := t.gateway().History(); history != nil {
		t.scopes.Update(live, history)
		part := t.scopes.Select(e.Object, e.Deletion, history.Rules, &ir.Program{})
		for attempt := 0; part != nil && attempt < 2; attempt++ {
			if !t.scopes.Afford(part, t.scoped.baseSnapshot) {
				break
			}
			r, out, err := t.scoped.diagnose(ctx, part.Snapshot(), e, put)
			if err != nil {
				return nil, nil, nil, err
			}
			// Only a compile shows the real backends, and the Tenants and policies that are newer than the gateway's.
			rules := scope.RulesOf(r)
			if needed := t.scopes.Select(e.Object, e.Deletion, rules, r.Program); !part.Includes(needed) {
				part = needed
				continue
			}
			if !part.Suffices(r, rules, slices.Concat(out.Others, out.Caused)) {
				break
			}
			return &t.scoped, r, out, nil
		}
	}
	r, out, err := t.whole.diagnose(ctx, live, e, put)
	return &t.whole, r, out, err
}

// prepareWorkspaces gives the workspaces the current validator, and returns the live snapshot.
func (t *Trial) prepareWorkspaces() *snapshot.Snapshot {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.whole.trial == nil {
		t.whole = workspace{trial: t}
		t.scoped = workspace{trial: t, isScoped: true}
	}
	if t.validatorChanged {
		for _, w := range []*workspace{&t.whole, &t.scoped} {
			w.validator = t.validator
			w.prepared = prepared{}
		}
		t.validatorChanged = false
	}
	return t.live
}

// gateway returns the gateway's previous versions, or nil.
func (t *Trial) gateway() *evaluate.Shared {
	if t.Gateway == nil {
		return nil
	}
	return t.Gateway()
}
