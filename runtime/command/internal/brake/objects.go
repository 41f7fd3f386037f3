package brake

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/modules"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
)

// Covers reports whether the admission webhook applies the brake to objects of the kind.
func Covers(k snapshot.GroupKind) bool {
	return k == policy.KindPolicy || k == policy.KindTenant || k == modules.KindTranslator || k == v1alpha1.KindRoutePolicy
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
	diagnostics := slices.DeleteFunc(slices.Clone(live.Findings()), func(d snapshot.Diagnostic) bool { return d.Object == o.Ref })
	next := live.Derive(append([]*snapshot.Object{o}, mentioned...), nil, diagnostics)
	var m *measurement
	done := make(chan error, 1)
	go func() {
		bounded, cancel := context.WithTimeout(context.WithoutCancel(ctx), measureTime)
		defer cancel()
		var err error
		if o.GroupKind() == modules.KindTranslator {
			m, err = b.measureTranslator(bounded, ctx, live, next, o)
		} else {
			m, err = b.measureObject(bounded, ctx, live, next, o)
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
	return new(o.About(snapshot.Error, codeHeld, "", "the change "+b.describe(m), confirmation(m.id, "this object"))), nil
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

func (b *Brake) measureObject(ctx, review context.Context, live, next *snapshot.Snapshot, o *snapshot.Object) (*measurement, error) {
	release, err := b.acquire(review)
	if err != nil {
		return nil, err
	}
	defer release()
	if b.warm == nil {
		b.warm = b.newEvaluation(b.dryRunConfig(), nil)
		time.AfterFunc(warmTime, b.dropWarm)
	}
	m, err := b.warm.measure(ctx, objectID(o), live, func() *snapshot.Snapshot { return next })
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

// objectID covers the object's name and spec. It leaves out the metadata, which holds the confirmation.
func objectID(o *snapshot.Object) string {
	var body struct{ Spec any }
	_ = json.Unmarshal(o.Raw, &body) // The object has been decoded.
	spec, _ := json.Marshal(body.Spec)
	return changeID("object", o.Ref.String(), string(spec))
}
