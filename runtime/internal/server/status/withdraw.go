package status

import (
	"cmp"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	policyapi "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/installation"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// reasonIgnored is the reason of the Event for a chancery.dev object that the installation has stopped applying.
const reasonIgnored = "Ignored"

// withdrawal returns the outcome of a chancery.dev object that the installation ignores for the reason in the diagnostic.
func withdrawal(d *snapshot.Diagnostic) Outcome {
	return Outcome{APIVersion: d.APIVersion, Foreign: true, ownership: ownership{ignored: serving.Sentence(d)}}
}

// withdrawn reports whether the outcome comes from withdrawal.
func (o Outcome) withdrawn() bool { return o.ownership.ignored != "" }

// composeWithdrawal returns the merge patch that removes what this installation wrote to the status of an object that it ignores.
func (w *Writer) composeWithdrawal(o *unstructured.Unstructured, r snapshot.Ref, s *snapshot.Snapshot) (patch map[string]any, needed bool) {
	before, _ := o.Object["status"].(map[string]any)
	var status map[string]any
	if isRoutePolicy(r.GroupKind()) {
		ancestors, _ := before["ancestors"].([]any)
		kept := slices.DeleteFunc(slices.Clone(ancestors), func(entry any) bool { return w.isOnlyWriter(o, entry, s) })
		status, needed = map[string]any{"ancestors": kept}, len(kept) < len(ancestors)
	} else {
		kept := slices.DeleteFunc(parseConditions(before), func(c metav1.Condition) bool { return isOwnCondition(r, c) })
		status, needed = map[string]any{"conditions": kept, "observedGeneration": nil, writerField: nil}, before[writerField] == w.signature()
		if r.GroupKind() == policyapi.KindPolicy {
			policyStatus{}.addTo(status)
		}
		if r.GroupKind() == kindTranslator {
			status["liveDigest"] = nil
		}
	}
	return map[string]any{"metadata": map[string]any{"resourceVersion": o.GetResourceVersion()}, "status": status}, needed
}

// isOnlyWriter reports whether an entry of a RoutePolicy's ancestors is this installation's, and not also that of the policy's
// installation. Entries do not name their writer, so that follows from who serves the ancestor.
func (w *Writer) isOnlyWriter(policy *unstructured.Unstructured, item any, s *snapshot.Snapshot) bool {
	entry, _ := item.(map[string]any)
	controller, _ := entry["controllerName"].(string)
	ref, _ := entry["ancestorRef"].(map[string]any)
	isForeignTo := func(id string) bool {
		return composer{snapshot: s, id: cmp.Or(id, installation.Default), namespace: policy.GetNamespace()}.isForeignEntry(controller, ref)
	}
	return !isForeignTo(w.options.ID) && (isForeignTo(policy.GetAnnotations()[installation.Annotation]) || w.adopts(ref))
}

// adopts reports whether an ancestor is a Gateway or ListenerSet that this installation serves through an adopted GatewayClass.
func (w *Writer) adopts(ref map[string]any) bool {
	if ref["kind"] != api.KindGateway.Kind && ref["kind"] != api.KindListenerSet.Kind {
		return false
	}
	return slices.ContainsFunc(w.latest.Load().Statuses, func(s *ir.Status) bool {
		return s.Adopted && ref["kind"] == s.Object.Kind && ref["namespace"] == s.Object.Namespace && ref["name"] == s.Object.Name
	})
}
