package webhook

import (
	"fmt"
	"time"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/classes"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/coverage"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
)

var codeRemovesAtExpiry = snapshot.Notice.Code("CH-POLICY-210", "Policy removes objects when their exceptions expire",
	"The admission webhook admits a Policy that denies objects which only PolicyExceptions keep in service. When an exception "+
		"expires, the gateway stops serving its objects. --max-withdrawn-percent does not limit that.",
	"Correct the objects or renew their exceptions before that date, or set onDeny: report.")

// expiryWarnings returns a warning if the edited object is a Policy that will remove objects once their exceptions expire.
// It must run before the next compile of the result's compiler.
func expiryWarnings(r *translators.Result, edited *snapshot.Object) []snapshot.Diagnostic {
	a := coverage.AdmitterOf(r)
	if a == nil || edited.GroupKind() != policy.KindPolicy {
		return nil
	}
	isEdited := map[string]bool{}
	for _, p := range policiesOf(a, edited.Ref) {
		isEdited[p.ID] = true
	}
	expiries := map[snapshot.Ref]time.Time{}
	for _, x := range a.Exceptions() {
		expiries[x.Object.Ref] = x.Expiry
	}
	served := classes.Of(r)
	removed := map[snapshot.Ref]bool{}
	var first *snapshot.Diagnostic
	for i := range r.Diagnostics {
		d := &r.Diagnostics[i]
		if !isEdited[d.Policy] || d.Code != engine.CodeWaived || d.Detail != engine.RemovedAtExpiry {
			continue
		}
		if o := r.Snapshot.Get(d.Object.GroupKind(), d.Object.Namespace, d.Object.Name); o != nil && served.IsOnlyAdopted(o) {
			continue // Another controller serves it.
		}
		removed[d.Object] = true
		if first == nil || expiries[d.Related].Before(expiries[first.Related]) {
			first = d
		}
	}
	if first == nil {
		return nil
	}
	message := fmt.Sprintf("the gateway will stop serving %s as exceptions expire, starting with %s at %s",
		report.Count(len(removed), "object"), first.Object, expiries[first.Related].Format(time.RFC3339))
	help := "correct the objects or renew their exceptions before then, or set onDeny: report"
	return []snapshot.Diagnostic{edited.About(snapshot.Warning, codeRemovesAtExpiry, "", message, help)}
}
