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

// This file decides how a denial affects the served configuration.

const onDenyReport = "report"

// deny adds a denial. The previous version may stay only if every denial allows it.
func (v *objectDecision) deny(platform, keep bool) {
	allowedSoFar := v.keepPrevious || !v.denied
	v.keepPrevious = allowedSoFar && keep
	v.denied = true
	v.platform = v.platform || platform
}

// reportOnly marks an error of a policy with onDeny: report. It stays an error for commands and for the webhook, whose dry-run
// compile has its own routePoint.
func (ps *policyState) reportOnly(d *snapshot.Diagnostic, p *engine.Policy) {
	d.KeepServing = true
	if ps.routePoint == api.PointCompile || p.Spec.At(ps.routePoint) != api.EnforceDeny {
		d.Severity = snapshot.Warning
		d.Help = helpServedByReport
	}
}

const helpServedByReport = "the object is served because the policy has onDeny: report"

// appendForPlaces appends a diagnostic about a route or host. The webhook tolerates an error under onDeny: report only where the
// stored version has it too, so its dry run gets one copy for each parent, host and match, with a key for these in Detail.
func (ps *policyState) appendForPlaces(diags []snapshot.Diagnostic, d snapshot.Diagnostic, e *evaluation) []snapshot.Diagnostic {
	isDryRun := ps.point == api.PointCompile && ps.routePoint == api.PointWebhook
	if !isDryRun || !d.KeepServing || d.Severity != snapshot.Error {
		return append(diags, d)
	}
	for _, place := range e.Places() {
		d.Detail = place
		diags = append(diags, d)
	}
	return diags
}

// reportForSource marks an error of a policy that matches only through a custom object, and has match.sources: false.
func (ps *policyState) reportForSource(d *snapshot.Diagnostic, p *engine.Policy) {
	help := d.Help
	ps.reportOnly(d, p)
	d.Help = help
	d.Message += "; this acts as onDeny: report, because the policy has match.sources: false"
}

// describesCluster reports whether the object only describes the cluster. Compliant routes depend on such an object, so a denial
// does not remove it. Kinds that grant access or trust, such as ReferenceGrant, IngressClass and ConfigMap, are removed.
func describesCluster(o *snapshot.Object) bool {
	return o.GroupKind() == snapshot.KindNamespace || o.GroupKind() == snapshot.KindService
}

// wouldRemove reports whether the gateway would stop serving an object that the policy denies.
func (ps *policyState) wouldRemove(p *engine.Policy, e *objectState) bool {
	isOnlyReported := ps.onlyReports(p) || e.selection.onlyBySource(p.ID) || e.deniesOnlyCreation[p.ID]
	staysServed := isOnlyReported || p.Spec.KeepsLastGood() || describesCluster(e.object)
	return !staysServed && p.Spec.At(api.PointCompile) == api.EnforceDeny
}

// markErrors records in each error which fallback the evaluator may choose.
func (v *objectDecision) markErrors(o *snapshot.Object) {
	for i := range v.diags {
		if d := &v.diags[i]; d.Severity == snapshot.Error {
			d.KeepPrevious = v.keepPrevious
			d.KeepServing = d.KeepServing || describesCluster(o)
		}
	}
}

// keepsPrevious reports whether the last admitted version, if there is one, replaces the object.
func (e *objectState) keepsPrevious() bool {
	if describesCluster(e.object) {
		return e.decision.incomplete
	}
	return e.decision.denied && e.decision.keepPrevious && !e.object.Withheld
}

// decideAll decides on the given objects, and on those that are embedded in a Service whose denial has changed. It returns
// both.
func (a *Admitter) decideAll(entries []*objectState, now time.Time) []*objectState {
	changed := map[snapshot.Ref]bool{}
	var embedded []*objectState // decided last, because they inherit the denial of their Service
	for _, e := range entries {
		if e.object.Parent != nil {
			embedded = append(embedded, e)
			continue
		}
		before := e.decision
		a.decide(e, now)
		same := before.denied == e.decision.denied && before.keepPrevious == e.decision.keepPrevious && before.platform == e.decision.platform
		if !same && e.object.GroupKind() == snapshot.KindService {
			changed[e.object.Ref] = true
		}
	}
	if len(changed) > 0 {
		listed := make(map[*objectState]bool, len(embedded))
		for _, e := range embedded {
			listed[e] = true
		}
		for _, e := range a.objects {
			if e.object.Parent != nil && changed[e.object.Root().Ref] && !listed[e] {
				embedded = append(embedded, e)
				entries = append(entries, e)
			}
		}
		slices.SortFunc(embedded, compareByRef)
	}
	for _, e := range embedded {
		a.decide(e, now)
	}
	return entries
}

// inheritDenial denies an object in the annotation of a denied Service. It spares the platform's global configuration, without
// which compliant routes would change or close.
func (a *Admitter) inheritDenial(e *objectState, v *objectDecision) {
	o, root := e.object, e.object.Root()
	inService := root != o && root.GroupKind() == snapshot.KindService
	if !inService {
		return
	}
	if isGlobalConfig := a.Platform(root.Namespace) && !o.IsRoute(); isGlobalConfig {
		return
	}
	service := a.objects[root.Ref]
	if service == nil || !service.decision.denied {
		return
	}
	v.deny(service.decision.platform, service.decision.keepPrevious)
	v.diags = append(v.diags, o.About(snapshot.Error, tenancy.CodeParentDenied, "",
		fmt.Sprintf("a policy denied %s, which defines this object", root.Ref), "fix "+root.Ref.String()))
	v.markErrors(o)
}
