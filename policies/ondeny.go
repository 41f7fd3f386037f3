package policies

import (
	"fmt"
	"slices"
	"time"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
)

// This file decides what a denial does to the served configuration.

const onDenyReport = "report"

// deny adds a denial. The previous version may stay only if every denial allows it.
func (v *verdict) deny(platform, keep bool) {
	v.keep = (v.keep || !v.denied) && keep
	v.denied, v.platform = true, v.platform || platform
}

// reportOnly marks an error of a policy with onDeny: report. It stays an error for commands and for the webhook, whose dry-run
// compile has its own routePoint.
func (w *world) reportOnly(d *snapshot.Diagnostic, p *engine.Policy) {
	d.KeepServing = true
	if w.routePoint == api.PointCompile || p.Spec.At(w.routePoint) != api.EnforceDeny {
		d.Severity, d.Help = snapshot.Warning, "the object is served because the policy has onDeny: report"
	}
}

// isFact reports whether the object only describes the cluster. Compliant routes depend on such an object, so a denial does not
// remove it. Kinds that grant access or trust, such as ReferenceGrant, IngressClass and ConfigMap, are not facts.
func isFact(o *snapshot.Object) bool {
	return o.GroupKind() == snapshot.KindNamespace || o.GroupKind() == snapshot.KindService
}

// markErrors records in each error which fallback the evaluator may choose.
func (v *verdict) markErrors(o *snapshot.Object) {
	for i := range v.findings {
		if d := &v.findings[i]; d.Severity == snapshot.Error {
			d.KeepPrevious, d.KeepServing = v.keep, d.KeepServing || isFact(o)
		}
	}
}

// keepsPrevious reports whether the last admitted version, if there is one, replaces the object.
func (e *entry) keepsPrevious() bool {
	if isFact(e.object) {
		return e.verdict.incomplete
	}
	return e.verdict.denied && e.verdict.keep && !e.object.Withheld
}

// decideAll decides on the entries, and on the objects that are embedded in a Service whose denial has changed. It returns both.
func (a *Admitter) decideAll(entries []*entry, now time.Time) []*entry {
	changed := map[snapshot.Ref]bool{}
	var embedded []*entry
	for _, e := range entries {
		if e.object.Parent != nil {
			embedded = append(embedded, e)
			continue
		}
		before := e.verdict
		a.decide(e, now)
		same := before.denied == e.verdict.denied && before.keep == e.verdict.keep && before.platform == e.verdict.platform
		if !same && e.object.GroupKind() == snapshot.KindService {
			changed[e.object.Ref] = true
		}
	}
	if len(changed) > 0 {
		listed := make(map[*entry]bool, len(embedded))
		for _, e := range embedded {
			listed[e] = true
		}
		for _, e := range a.entries {
			if e.object.Parent != nil && changed[e.object.Root().Ref] && !listed[e] {
				embedded, entries = append(embedded, e), append(entries, e)
			}
		}
		slices.SortFunc(embedded, func(x, y *entry) int { return x.object.Ref.Compare(y.object.Ref) })
	}
	for _, e := range embedded {
		a.decide(e, now)
	}
	return entries
}

// inheritDenial denies an object in the annotation of a denied Service. It spares the platform's global configuration, without
// which compliant routes would change or close.
func (a *Admitter) inheritDenial(e *entry, v *verdict) {
	o, root := e.object, e.object.Root()
	if root == o || root.GroupKind() != snapshot.KindService || a.Platform(root.Namespace) && !o.IsRoute() {
		return
	}
	service := a.entries[root.Ref]
	if service == nil || !service.verdict.denied {
		return
	}
	v.deny(service.verdict.platform, service.verdict.keep)
	v.findings = append(v.findings, o.About(snapshot.Error, tenancy.CodeParentDenied, "",
		fmt.Sprintf("a policy denied %s, which defines this object", root.Ref), "fix "+root.Ref.String()))
	v.markErrors(o)
}
