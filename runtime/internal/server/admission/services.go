package admission

import (
	"cmp"
	"encoding/json"
	"slices"
	"sync"

	"github.com/chancery-gateway/chancery/policies"
	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
)

// This file reviews Services. Most of them have nothing to do with the gateway, so a review evaluates only the policies that name
// the kind, and compiles nothing.

// serviceAdmitter has its own lock, so that a slow policy for routes delays no Service.
type serviceAdmitter struct {
	mu       sync.Mutex
	admitter *policies.Admitter
}

// usesServiceRules reports whether this file decides a request. Without --webhook-services, a Service that embeds routes can only
// come from check --admission-review or a custom webhook configuration, and gets the full review for those routes.
func (a *Reviewer) usesServiceRules(q *admissionRequest) bool {
	text := q.Object
	if q.Operation == "DELETE" {
		text = q.OldObject
	}
	var o struct {
		APIVersion, Kind string
		Metadata         struct{ Annotations map[string]string }
	}
	if json.Unmarshal(text, &o) != nil {
		return false // The full review reports the error.
	}
	isService := o.APIVersion == "v1" && o.Kind == snapshot.KindService.Kind // Knative has that kind too.
	if !isService {
		return false
	}
	return a.config().Settings.WebhookServices || o.Metadata.Annotations["getambassador.io/config"] == ""
}

// reviewsService reports whether a request creates or edits a team's Service. Chancery itself creates load balancers in the
// platform's namespaces. --label-selector does not apply, because the Service's author chooses its labels.
func (a *Reviewer) reviewsService(q *admissionRequest) bool {
	o, s := q.subject(), a.config().Settings
	if o == nil || q.Operation == "DELETE" || s.SingleNamespace {
		return false
	}
	return o.Namespace != "kube-system" && !slices.Contains(s.PlatformNamespaces(), o.Namespace)
}

// validateService rejects only the violations that the stored version does not have, whatever the policy's onDeny is.
func (a *Reviewer) validateService(q *admissionRequest) *admissionResponse {
	r := &admissionResponse{UID: q.UID, Allowed: true}
	// The diagnostics of decoding are about annotations that only the gateway reads.
	o := q.subject()
	old, _ := decodeRequest(q.OldObject)
	cluster := cmp.Or(q.cluster, a.live())

	s := &a.services
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.admitter == nil {
		c := a.config().ForDryRun()
		c.Point = policy.PointWebhook
		c.ServicesOnly = true
		s.admitter = c.NewAdmitter()
	}
	results := s.admitter.Review(cluster, o, old, q.Operation).Findings
	var stored []snapshot.Diagnostic
	if old != nil && len(results) > 0 {
		stored = slices.Clone(s.admitter.Review(cluster, old, old, q.Operation).Findings)
	}
	r.policies = s.admitter.Policies()
	for _, d := range results {
		isSame := func(known snapshot.Diagnostic) bool {
			return known.Severity == d.Severity && problem.SameResult(&known, &d)
		}
		if i := slices.IndexFunc(stored, isSame); i >= 0 && d.Severity == snapshot.Error {
			stored = slices.Delete(stored, i, i+1) // A second port with the same violation is new.
			d.Severity = snapshot.Warning
		}
		r.addDiagnostic(&d)
	}
	r.policyWarnings = len(r.Warnings)
	return r
}
