package webhook

import (
	"context"
	"encoding/json"
	"maps"
	"reflect"

	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
)

// targetFields are the fields with which RoutePolicies, Gateway API's policies and those of other gateways select their targets.
var targetFields = []string{"targetRef", "targetRefs", "targetSelectors"}

// documentOf returns the decoded text of an object, and the spec in it. Both are nil if the object is absent or has no text.
func documentOf(o *snapshot.Object) (document, spec map[string]any) {
	if o == nil || json.Unmarshal(o.Raw, &document) != nil {
		return nil, nil
	}
	spec, _ = document["spec"].(map[string]any)
	return document, spec
}

// withTargetsOf returns the stored version of a policy with the targets of the edited one, or nil if their targets are equal.
func withTargetsOf(stored, edited *snapshot.Object) *snapshot.Object {
	document, spec := documentOf(stored)
	_, editedSpec := documentOf(edited)
	if spec == nil {
		return nil
	}
	original := maps.Clone(spec)
	for _, field := range targetFields {
		delete(spec, field)
		if targets, isSet := editedSpec[field]; isSet {
			spec[field] = targets
		}
	}
	if reflect.DeepEqual(spec, original) {
		return nil
	}
	text, _ := json.Marshal(document) // It was decoded from JSON.
	o, _ := api.Decode(text, stored.Source, nil)
	return o
}

// violationsOfRemovedTargets returns the violations that arise because a policy no longer applies to a route. Helm updates the
// policy before it deletes the route, so they must not reject. They are those that the change of targets alone would cause, and
// the policy's deletion too: the first excludes other edits of the policy, and the second excludes its new targets.
func (w *workspace) violationsOfRemovedTargets(ctx context.Context, o *snapshot.Object) (map[problem.ViolationKey]bool, error) {
	live := w.baseSnapshot
	retargeted := withTargetsOf(w.stored(o), o)
	if retargeted == nil {
		return nil, nil
	}
	moved, err := w.evaluate(ctx, live.Derive([]*snapshot.Object{retargeted}, nil, live.Findings()))
	if err != nil {
		return nil, err
	}
	deleted, err := w.evaluate(ctx, live.Derive(nil, []snapshot.Ref{o.Ref}, live.Findings()))
	if err != nil {
		return nil, err
	}
	found, afterDeletion := violationsOf(moved), violationsOf(deleted)
	maps.DeleteFunc(found, func(v problem.ViolationKey, _ bool) bool { return !afterDeletion[v] })
	return found, nil
}

// stored returns the version of an object in the base, or nil.
func (w *workspace) stored(o *snapshot.Object) *snapshot.Object {
	return w.baseSnapshot.Get(o.GroupKind(), o.Namespace, o.Name)
}
