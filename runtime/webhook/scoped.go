package webhook

import (
	"cmp"
	"context"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/scope"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
)

// diagnoseInScope diagnoses an edit without the routes that it cannot affect, if possible. It also returns the workspace that has
// the base of the result.
func (t *Trial) diagnoseInScope(ctx context.Context, e Edit, put []*snapshot.Object) (*workspace, *translators.Result, *Outcome, error) {
	live := t.prepareWorkspaces()
	if live == nil {
		return nil, nil, nil, ErrEarly
	}
	live = cmp.Or(e.Cluster, live)
	if history := t.gateway().History(); history != nil {
		t.scopes.Update(live, history)
		// A Tenant, policy or Wasm module can be newer than the gateway's last compile. The first attempt then finds its rules.
		rules := history.Rules
		for range 2 {
			part := t.scopes.Select(e.Object, e.Deletion, rules)
			if part == nil {
				break
			}
			r, out, err := t.scoped.diagnose(ctx, part.Snapshot(), e, put)
			if err != nil {
				return nil, nil, nil, err
			}
			rules = scope.RulesOf(r)
			if !part.Includes(t.scopes.Select(e.Object, e.Deletion, rules)) {
				continue
			}
			if part.Suffices(r, rules, slices.Concat(out.Others, out.Caused)) {
				return &t.scoped, r, out, nil
			}
			break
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
