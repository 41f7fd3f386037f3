package webhook

import (
	"cmp"
	"context"
	"slices"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/coverage"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// InvalidGuard is a new RoutePolicy that has errors.
type InvalidGuard struct {
	Ref snapshot.Ref
	// Object is nil if the policy cannot be decoded. Found are the diagnostics of decoding.
	Object *snapshot.Object
	Found  []snapshot.Diagnostic
	// Denials are those of the webhook's admission policies.
	Denials []snapshot.Diagnostic
	// SkipsGuards is set if the policy has the field skipGuards.
	SkipsGuards bool
}

// MayStore reports whether the gateway would enforce each denial of the policy, and the policy would neither weaken a guard nor close
// a route of another namespace.
func (t *Trial) MayStore(ctx context.Context, g InvalidGuard) (bool, error) {
	var put []*snapshot.Object
	if g.Object != nil {
		put = t.withMentioned(ctx, g.Object)
	}
	if err := t.queue.lock(ctx); err != nil {
		return false, err
	}
	defer t.queue.unlock()
	live := t.prepareWorkspaces()
	if live == nil {
		return false, ErrEarly
	}
	// Only the whole cluster shows the targets of a policy that cannot be decoded.
	e := Edit{Object: cmp.Or(g.Object, &snapshot.Object{Ref: g.Ref}), CompareGuards: true, invalid: &g}
	r, out, err := t.whole.diagnose(ctx, live, e, put)
	if err != nil {
		return false, err
	}
	isUnenforced := func(d snapshot.Diagnostic) bool { return isDenial(&d) && !isEnforced(&d, r) }
	if !out.KeepsGuards || slices.ContainsFunc(slices.Concat(g.Denials, out.Own, out.Caused), isUnenforced) {
		return false, nil
	}
	// In the reversed comparison, the exposed requests are those that the policy closes.
	return !slices.ContainsFunc(new(access.Comparer).Compare(r.Program, t.whole.base.Program), g.mustNotClose), nil
}

// isEnforced reports whether the gateway has a denial too, and does not only report it.
func isEnforced(denial *snapshot.Diagnostic, dryRun *translators.Result) bool {
	isSame := func(d snapshot.Diagnostic) bool {
		return d.Policy == denial.Policy && d.Object == denial.Object && isDenial(&d) && !d.KeepServing
	}
	// The dry run evaluates route policies as the webhook does.
	isOnlyForWebhook := func(p *engine.Policy) bool {
		return p.ID == denial.Policy && p.Spec.At(policy.PointCompile) != policy.EnforceDeny
	}
	admitter := coverage.AdmitterOf(dryRun)
	if admitter == nil || slices.ContainsFunc(admitter.Policies(), isOnlyForWebhook) {
		return false
	}
	return slices.ContainsFunc(dryRun.Diagnostics, isSame)
}

// mustNotClose reports whether the requests belong to another namespace, or have a guard that the policy may be meant to skip.
// The errors of the policy hide that loss in the comparison.
func (g InvalidGuard) mustNotClose(w access.Widening) bool {
	if w.Kind != access.Exposed {
		return false
	}
	isGuarded := w.Route != nil && slices.ContainsFunc(w.Route.Features, func(f *ir.Feature) bool { return f.Traits().Protects() })
	isOutside := func(o ir.Origin) bool { return o.IsRoute() && o.Namespace != g.Ref.Namespace }
	maySkipGuard := g.SkipsGuards && isGuarded
	return maySkipGuard || slices.ContainsFunc(w.Origins, isOutside)
}
