package admission

import (
	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/installation"
	"github.com/chancery-gateway/chancery/runtime/internal/server/webhook"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
)

// scope returns the installation with its current tenants.
func (a *Reviewer) scope() installation.Scope {
	c := a.config()
	scope := installation.Of(c.Settings)
	scope.Grants = func() *tenancy.Grants {
		return policies.NewGrantReader(policies.Options{Supply: c.Policies, Namespaces: scope.Platform, Tenancy: tenancy.Enforce}).Read(a.live())
	}
	return scope
}

// ownRequest returns the request as it applies to this installation, or nil if it concerns only other installations. An update
// that moves an object to another installation becomes a deletion.
func (a *Reviewer) ownRequest(q *admissionRequest) *admissionRequest {
	if q.SubResource != "" || q.Operation == "CONNECT" || classify(q) == noChange {
		return nil
	}
	if a.usesServiceRules(q) {
		if a.reviewsService(q) {
			return q
		}
		return nil
	}
	if a.ours(a.live(), q) {
		return q
	}
	deletion := *q
	deletion.Operation, deletion.Object = "DELETE", nil
	if q.Operation == "UPDATE" && a.ours(a.live(), &deletion) {
		return &deletion
	}
	return nil
}

// warnAboutInstallation adds a warning if this installation does not treat a chancery.dev object as its annotation suggests.
func (a *Reviewer) warnAboutInstallation(q *admissionRequest, r *admissionResponse) {
	if q.SubResource != "" || q.Operation != "CREATE" && q.Operation != "UPDATE" || classify(q) == noChange {
		return
	}
	s := a.config().Settings
	if o, _ := decodeRequest(q.Object); o != nil && !(s.SingleNamespace && o.Namespace != s.Namespace) {
		if d := a.scope().Warning(o); d != nil {
			r.warn(webhook.Sentence(d))
		}
	}
}
