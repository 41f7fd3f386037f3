package status

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/abbreviate"
)

// notice is the content of a Warning Event. The zero value means the Normal Event of an object without a failure.
type notice struct{ reason, message string }

// reasonRejected is the reason of the Event for an object's own error.
const reasonRejected = "Rejected"

// noticeOf returns the Event for an outcome.
func noticeOf(o Outcome) notice {
	reason, message := o.failure()
	if reason == serving.Invalid {
		reason = reasonRejected
	}
	return notice{reason, message}
}

// statusNotice returns the Event for an object whose conditions have been patched.
func statusNotice(r snapshot.Ref, patch map[string]any, want Outcome) notice {
	if !hasGatewayStatus(r.GroupKind()) {
		return noticeOf(want)
	}
	switch c := firstFailure(normalize(patch["status"])); {
	case c.Type == "":
		return notice{}
	case c.Type == ready:
		return noticeOf(Outcome{problem: want.problem})
	case want.Refused:
		return notice{serving.RefusedByEnvoy, c.Type + " is false: " + c.Message}
	default:
		return notice{reasonRejected, c.Type + " is false: " + c.Message}
	}
}

// ingressNotice returns the Event for an Ingress, which has no conditions for its warnings either.
func ingressNotice(o Outcome) notice {
	if n := noticeOf(o); n.reason != "" || o.Warnings == "" {
		return n
	}
	return notice{reasonRejected, o.Warnings}
}

// announceChange creates the Events for the changes of an outcome that no condition of a built-in kind shows.
func (w *Writer) announceChange(ctx context.Context, o *unstructured.Unstructured, stored, want Outcome) {
	isOwnIngress := o.GetKind() == "Ingress" && !want.Foreign // Knative's kind has the same name.
	if isOwnIngress && ingressNotice(want) != ingressNotice(stored) {
		w.event(ctx, o, ingressNotice(want))
	}
	for _, n := range newWarnings(stored, want) {
		w.event(ctx, o, n)
	}
	if want.ownWarnings != "" && want.ownWarnings != stored.ownWarnings && !w.yields(o, want) {
		w.logEventError(ctx, o, renewEvent(ctx, w.client, w.newEvent(o, notice{reasonWarning, want.ownWarnings})))
	}
}

// event creates an Event for the object.
func (w *Writer) event(ctx context.Context, o *unstructured.Unstructured, n notice) {
	e := w.newEvent(o, n)
	if n.reason == reasonPolicyWarning {
		w.logEventError(ctx, o, renewEvent(ctx, w.client, e))
		return
	}
	e.SetGenerateName(o.GetName() + ".")
	_, err := w.client.Resource(eventResource).Namespace(e.GetNamespace()).Create(ctx, e, metav1.CreateOptions{})
	w.logEventError(ctx, o, err)
}

var eventResource = schema.GroupVersionResource{Version: "v1", Resource: "events"}

// eventName returns a name that depends only on the object and the message. No status records that such an Event exists, so a new
// leader and each renewal write it again.
func eventName(e *unstructured.Unstructured) string {
	uid, _, _ := unstructured.NestedString(e.Object, "involvedObject", "uid")
	return fmt.Sprintf("chancery.%.12x", sha256.Sum256(fmt.Append(nil, uid, e.Object["message"])))
}

// renewEvent keeps one Event for an object and a message. It creates the Event, or else updates its time, which delays its expiry.
func renewEvent(ctx context.Context, client dynamic.Interface, e *unstructured.Unstructured) error {
	e.SetName(cmp.Or(e.GetName(), eventName(e)))
	events := client.Resource(eventResource).Namespace(e.GetNamespace())
	if _, err := events.Create(ctx, e, metav1.CreateOptions{}); !apierrors.IsAlreadyExists(err) {
		return err
	}
	// For an Event with the count 1, `kubectl describe` shows the age of firstTimestamp.
	patch := fmt.Appendf(nil, `{"firstTimestamp": %[1]q, "lastTimestamp": %[1]q}`, e.Object["lastTimestamp"])
	_, err := events.Patch(ctx, e.GetName(), types.MergePatchType, patch, metav1.PatchOptions{})
	return err
}

func (w *Writer) logEventError(ctx context.Context, o *unstructured.Unstructured, err error) {
	if err != nil && ctx.Err() == nil {
		w.options.Log.Debug("cannot write an Event", "object", o.GetKind()+"/"+o.GetNamespace()+"/"+o.GetName(), "error", err)
	}
}

// involvedObject returns the part of an object that its Events need.
func involvedObject(r snapshot.Ref, apiVersion, uid string) *unstructured.Unstructured {
	o := &unstructured.Unstructured{Object: map[string]any{"apiVersion": apiVersion, "kind": r.Kind}}
	o.SetNamespace(r.Namespace)
	o.SetName(r.Name)
	o.SetUID(types.UID(uid))
	return o
}

// newEvent returns an Event without a name.
func (w *Writer) newEvent(o *unstructured.Unstructured, n notice) *unstructured.Unstructured {
	kind, reason, message := "Normal", "Accepted", "the object is active"
	if n.reason != "" {
		kind, reason, message = "Warning", n.reason, n.message
	}
	message = abbreviate.Text(message, 1024-len(abbreviate.Ellipsis)) // the limit in the Kubernetes API reference, Event v1
	namespace := o.GetNamespace()
	if namespace == "" {
		namespace = metav1.NamespaceDefault // holds the Events of cluster-scoped objects
	}
	now := time.Now().UTC().Format(time.RFC3339)
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "v1", "kind": "Event",
		"metadata": map[string]any{"namespace": namespace},
		"involvedObject": map[string]any{"apiVersion": o.GetAPIVersion(), "kind": o.GetKind(), "namespace": o.GetNamespace(),
			"name": o.GetName(), "uid": string(o.GetUID())},
		"type": kind, "reason": reason, "message": message, "count": int64(1), "firstTimestamp": now, "lastTimestamp": now,
		"source": map[string]any{"component": "chancery"}, "reportingComponent": "chancery", "reportingInstance": w.options.Identity,
	}}
}
