package brake

import (
	"context"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"time"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/internal/input/references"
	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/listutil"
)

// Covers reports whether the admission webhook applies the brake to storing o. stored is nil for a new object.
func Covers(o, stored *snapshot.Object) bool {
	switch o.GroupKind() {
	case policy.KindPolicy, policy.KindTenant, modules.KindTranslator:
		return true
	case v1alpha1.KindRoutePolicy:
		// A guard whose Secret arrives later closes its routes. A rejection would leave them open instead.
		return !mayAddGuard(o, stored)
	}
	return false
}

// mayAddGuard reports whether a RoutePolicy has a guard that its stored version lacks, or has guards for other targets or paths.
func mayAddGuard(o, stored *snapshot.Object) bool {
	now, _ := o.Spec.(*v1alpha1.RoutePolicySpec)
	if now == nil {
		return false
	}
	was := &v1alpha1.RoutePolicySpec{}
	if stored != nil {
		if spec, isDecoded := stored.Spec.(*v1alpha1.RoutePolicySpec); isDecoded {
			was = spec
		}
	}
	if now.RestrictedPaths != nil && !reflect.DeepEqual(now.RestrictedPaths, was.RestrictedPaths) {
		return true
	}
	keepsTargets := slices.Equal(now.TargetRefs, was.TargetRefs) && reflect.DeepEqual(now.TargetSelectors, was.TargetSelectors)
	if !keepsTargets {
		return api.HasGuard(o)
	}
	return !listutil.Subset(api.GuardFields(o), api.GuardFields(stored))
}

const (
	// measureTime bounds a measurement that outlasts its review. Finishing it makes the next review faster.
	measureTime = time.Minute
	// warmTime is how long an evaluation is reused. It does not follow the gateway's previous versions during that time.
	warmTime = time.Minute
)

// ReviewObject returns an error diagnostic if storing o would stop too many of the routes of live, and otherwise nil. mentioned
// are the objects that o refers to and live lacks. An object may confirm its own change.
func (b *Brake) ReviewObject(ctx context.Context, live *snapshot.Snapshot, o *snapshot.Object, mentioned []*snapshot.Object) (*snapshot.Diagnostic, error) {
	next := live.Derive(append([]*snapshot.Object{o}, mentioned...), nil, diagnosticsOfOthers(live, o))
	return b.reviewChange(ctx, live, next, o, objectID("object", o), "change")
}

// ReviewDeletion is ReviewObject for the deletion of a Policy. Its package then denies with the options of its METADATA, and its
// mutations no longer make routes comply with other policies.
func (b *Brake) ReviewDeletion(ctx context.Context, live *snapshot.Snapshot, o *snapshot.Object) (*snapshot.Diagnostic, error) {
	next := live.Derive(nil, []snapshot.Ref{o.Ref}, diagnosticsOfOthers(live, o))
	return b.reviewChange(ctx, live, next, o, objectID("deletion", o), "deletion")
}

func diagnosticsOfOthers(s *snapshot.Snapshot, o *snapshot.Object) []snapshot.Diagnostic {
	return slices.DeleteFunc(slices.Clone(s.Findings()), func(d snapshot.Diagnostic) bool { return d.Object == o.Ref })
}

// reviewChange compares live with next, which differs in o. id confirms that difference, and action is the noun for it.
func (b *Brake) reviewChange(ctx context.Context, live, next *snapshot.Snapshot, o *snapshot.Object, id, action string) (*snapshot.Diagnostic, error) {
	var m *measurement
	done := make(chan error, 1)
	go func() {
		bounded, cancel := context.WithTimeout(context.WithoutCancel(ctx), measureTime)
		defer cancel()
		var err error
		if o.GroupKind() == modules.KindTranslator {
			m, err = b.measureTranslator(bounded, ctx, live, next, o)
		} else {
			m, err = b.measureObject(bounded, ctx, live, next, id)
		}
		done <- err
	}()
	select {
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	case err := <-done:
		if m == nil || confirms(o, m.id) || !b.holds(m, live) {
			return nil, err
		}
	}
	help := b.confirmation(m.id, "this object") + ", and repeat the " + action
	if o.GroupKind() == policy.KindPolicy {
		help = reportAdvice + "; " + help
	}
	if missing := missingSecrets(o, next); len(missing) > 0 {
		help = "apply " + strings.Join(missing, " and ") + " first, or the routes respond with 503; " + help
	}
	return new(o.About(snapshot.Error, codeHeld, "", "the "+action+" "+b.describe(m), help)), nil
}

// missingSecrets returns the Secrets that a RoutePolicy names and that the snapshot lacks.
func missingSecrets(o *snapshot.Object, s *snapshot.Snapshot) (names []string) {
	if o.GroupKind() != v1alpha1.KindRoutePolicy {
		return nil
	}
	for _, r := range references.Of(o) {
		isMissing := r.To.GroupKind() == snapshot.KindSecret && s.Get(snapshot.KindSecret, r.To.Namespace, r.To.Name) == nil
		if isMissing && !slices.Contains(names, r.To.String()) {
			names = append(names, r.To.String())
		}
	}
	return names
}

// measureTranslator returns nil unless the Translator has inline Rego that loads. The gateway measures other sources once it has
// fetched them.
func (b *Brake) measureTranslator(ctx, review context.Context, live, next *snapshot.Snapshot, o *snapshot.Object) (m *measurement, err error) {
	host, ok := b.config().Extender.(*modules.Modules)
	if !ok {
		return nil, nil
	}
	host.Stage(ctx, o, next, func(c modules.Change) {
		if err = review.Err(); err == nil {
			m, err = b.measureModule(ctx, c, live, "")
		}
	})
	return m, err
}

func (b *Brake) measureObject(ctx, review context.Context, live, next *snapshot.Snapshot, id string) (*measurement, error) {
	release, err := b.acquire(review)
	if err != nil {
		return nil, err
	}
	defer release()
	if b.warm == nil {
		b.warm = b.newEvaluation(b.dryRunConfig(), nil)
		time.AfterFunc(warmTime, b.dropWarm)
	}
	m, err := b.warm.measure(ctx, id, live, func() *snapshot.Snapshot { return next })
	if err != nil || len(m.stopped) > 0 { // The evaluation may have lost previous versions that the gateway still serves.
		b.warm = nil
	}
	return m, err
}

func (b *Brake) dropWarm() {
	b.turn <- struct{}{}
	b.warm = nil
	<-b.turn
}

// objectID covers a prefix, and the object's name and spec. It leaves out the metadata, which holds the confirmation.
func objectID(prefix string, o *snapshot.Object) string {
	var body struct{ Spec any }
	_ = json.Unmarshal(o.Raw, &body) // The object has been decoded.
	spec, _ := json.Marshal(body.Spec)
	return changeID(prefix, o.Ref.String(), string(spec))
}
