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

// Count is the running check of one change against the limit.
type Count struct {
	brake  *Brake
	object *snapshot.Object
	// live is the snapshot without the change, and next the one with it.
	live, next *snapshot.Snapshot
	isDeletion bool
	// attempt is nil for a confirmed change.
	attempt *attempt
}

// CountObject starts to check whether storing o would stop too many of the routes of live. mentioned are the objects that o refers
// to and live lacks. An object may confirm its own change. ctx is that of the review.
func (b *Brake) CountObject(ctx context.Context, live *snapshot.Snapshot, o *snapshot.Object, mentioned []*snapshot.Object) *Count {
	next := live.Derive(append([]*snapshot.Object{o}, mentioned...), nil, diagnosticsOfOthers(live, o))
	c := &Count{brake: b, object: o, live: live, next: next}
	c.start(ctx)
	return c
}

// CountDeletion is CountObject for the deletion of a Policy. Its package then denies with the options of its METADATA, and its
// mutations no longer make routes comply with other policies.
func (b *Brake) CountDeletion(ctx context.Context, live *snapshot.Snapshot, o *snapshot.Object) *Count {
	next := live.Derive(nil, []snapshot.Ref{o.Ref}, diagnosticsOfOthers(live, o))
	c := &Count{brake: b, object: o, live: live, next: next, isDeletion: true}
	c.start(ctx)
	return c
}

func diagnosticsOfOthers(s *snapshot.Snapshot, o *snapshot.Object) []snapshot.Diagnostic {
	return slices.DeleteFunc(slices.Clone(s.Findings()), func(d snapshot.Diagnostic) bool { return d.Object == o.Ref })
}

func (c *Count) start(review context.Context) {
	b, o := c.brake, c.object
	id, _ := identify(o, c.isDeletion)
	isTranslator := o.GroupKind() == modules.KindTranslator // Its ID is that of its loaded version.
	if !isTranslator && b.isConfirmed(c.live, o, id) {
		return
	}
	c.attempt = b.lateAttempt(id, c.live)
	if c.attempt != nil {
		return
	}
	a := &attempt{live: c.live, done: make(chan struct{})}
	c.attempt = a
	if o.GroupKind() == policy.KindPolicy {
		b.keepIfLate(review, id, a)
	}
	go func() {
		defer close(a.done)
		bounded, cancel := context.WithTimeout(context.WithoutCancel(review), measureTime)
		defer cancel()
		if isTranslator {
			a.result, a.err = b.measureTranslator(bounded, review, c.live, c.next, o)
		} else {
			a.result, a.err = b.measureObject(bounded, review, c.live, c.next, id)
		}
	}()
}

// Wait returns an error diagnostic if the change stops too many routes, and otherwise nil. It returns a finished result even if
// ctx has ended, and is safe for concurrent use.
func (c *Count) Wait(ctx context.Context) (*snapshot.Diagnostic, error) {
	if c.attempt == nil {
		return nil, nil
	}
	select {
	case <-c.attempt.done:
	case <-ctx.Done():
	}
	if !c.attempt.isDone() {
		return nil, context.Cause(ctx)
	}
	b, o, m := c.brake, c.object, c.attempt.result
	if m == nil || confirms(o, m.id) || !b.holds(m, c.live) {
		return nil, c.attempt.err
	}
	_, action := identify(o, c.isDeletion)
	help := b.confirmation(m.id, "this object") + ", and repeat the " + action
	if o.GroupKind() == policy.KindPolicy {
		help = reportAdvice + "; " + help
	}
	if missing := missingSecrets(o, c.next); len(missing) > 0 {
		help = "apply " + strings.Join(missing, " and ") + " first, or the routes respond with 503; " + help
	}
	return new(o.About(snapshot.Error, codeHeld, "", "the "+action+" "+b.describe(m), help)), nil
}

// Uncounted returns the error for a change of a Policy whose count has no result, or nil if the change is confirmed.
func (b *Brake) Uncounted(live *snapshot.Snapshot, o *snapshot.Object, isDeletion bool) *snapshot.Diagnostic {
	id, action := identify(o, isDeletion)
	if b.isConfirmed(live, o, id) {
		return nil
	}
	message := "the " + action + " can stop routes, and the webhook has not counted them in time for --max-withdrawn-percent"
	help := "repeat the " + action + " in a minute; " + b.confirmation(id, "this object")
	if !isDeletion {
		help += "; a Policy with onDeny: report needs no count"
	}
	return new(o.About(snapshot.Error, codeHeld, "", message, help))
}

// identify returns the ID that confirms a change of an object, and the noun for that change.
func identify(o *snapshot.Object, isDeletion bool) (id, action string) {
	if isDeletion {
		return objectID("deletion", o), "deletion"
	}
	return objectID("object", o), "change"
}

func (b *Brake) isConfirmed(live *snapshot.Snapshot, o *snapshot.Object, id string) bool {
	return confirms(o, id) || platformConfirms(live, b.config().Settings, id)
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
