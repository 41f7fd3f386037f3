package status

import (
	"cmp"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/destination"
	"github.com/chancery-gateway/chancery/translators/frontend/knative"
)

// The conditions that Knative waits for. Source: knative.dev/networking, pkg/apis/networking/v1alpha1.
const (
	networkConfigured = "NetworkConfigured"
	balancerReady     = "LoadBalancerReady"
	ready             = "Ready"
)

// knativeOutcomes returns the outcome of each Knative Ingress of the installation id: whether it is served, and under which
// cluster-local name.
func knativeOutcomes(s *snapshot.Snapshot, diagnostics []snapshot.Diagnostic, id, domain string) map[snapshot.Ref]Outcome {
	if s.Len(snapshot.KindKnativeIngress) == 0 {
		return nil
	}
	out := map[snapshot.Ref]Outcome{}
	for o := range s.List(snapshot.KindKnativeIngress) {
		if o.UID != "" && knative.Ours(o, id) {
			out[o.Ref] = Outcome{APIVersion: o.APIVersion, UID: o.UID, Generation: o.Generation, Addresses: domain}
		}
	}
	for i := range diagnostics {
		d := &diagnostics[i]
		if outcome, ours := out[d.Object]; ours && d.Severity == snapshot.Error {
			outcome.Fault, outcome.Refused = join(outcome.Fault, serving.Sentence(d)), outcome.Refused || serving.RejectedByEnvoy(d.Code)
			out[d.Object] = outcome
		}
	}
	return out
}

// serviceDomain returns the cluster-local name of the gateway's Service, or "" if it is unknown. That Service is PublishService,
// or else the first in our namespace with Emissary's label.
func (w *Writer) serviceDomain(s *snapshot.Snapshot) string {
	namespace, name := w.options.Namespace, ""
	if before, after, found := strings.Cut(w.options.PublishService, "/"); found {
		namespace, name = before, after
	} else if w.options.PublishService != "" {
		name = w.options.PublishService
	} else {
		for o := range snapshot.NewView(s).ListIn(snapshot.KindService, namespace) {
			if o.Labels["app.kubernetes.io/component"] == "ambassador-service" {
				name = o.Name
				break
			}
		}
	}
	if name == "" {
		return ""
	}
	return name + "." + namespace + ".svc." + cmp.Or(w.options.ClusterDomain, destination.DefaultClusterDomain)
}

// composeKnative returns the merge patch for a Knative Ingress's status.
func composeKnative(o *unstructured.Unstructured, want Outcome, now time.Time) (patch map[string]any, needed bool) {
	before, _ := o.Object["status"].(map[string]any)
	old := map[string]metav1.Condition{}
	for _, c := range parseConditions(before) {
		old[c.Type] = c
	}
	var all []any
	for _, kind := range []string{balancerReady, networkConfigured, ready} {
		good := !want.inactive() || kind == balancerReady
		c := newCondition(old, kind, good, "", "", 0, now)
		entry := map[string]any{"type": kind, "status": string(c.Status), "lastTransitionTime": c.LastTransitionTime.UTC().Format(time.RFC3339)}
		if !good {
			entry["reason"], entry["message"] = want.failure()
		}
		all = append(all, entry)
	}
	status := map[string]any{"observedGeneration": want.Generation, "conditions": all}
	if want.Addresses != "" {
		balancer := map[string]any{"ingress": []any{map[string]any{"domainInternal": want.Addresses}}}
		status["publicLoadBalancer"], status["privateLoadBalancer"], status["loadBalancer"] = balancer, balancer, balancer
	}
	return map[string]any{"metadata": map[string]any{"resourceVersion": o.GetResourceVersion()}, "status": status}, !isUpToDate(before, status)
}
