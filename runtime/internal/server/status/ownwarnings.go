package status

import (
	"github.com/chancery-gateway/chancery/policies"
	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
)

// reasonWarning is the reason of the Event for the warnings that addOwnWarnings records.
const reasonWarning = "ConfigurationWarning"

// unusedReasons has the reason of a PolicyException's condition Active, by the code of its warning.
var unusedReasons = map[*snapshot.Code]string{policies.CodeExpired: "Expired", policies.CodeUnknownPolicy: "NoEffect", engine.CodeNoEffect: "NoEffect"}

// addOwnWarnings records the warnings about Chancery's kinds whose conditions stay true, ignored address lists, lowered buffers,
// lost hosts, and patterns in literal paths.
func addOwnWarnings(outcomes map[snapshot.Ref]Outcome, diagnostics []snapshot.Diagnostic) {
	for i := range diagnostics {
		d := &diagnostics[i]
		kind := d.Object.GroupKind()
		isOwnKind := kind == policy.KindPolicy || kind == policy.KindException || kind == kindTranslator
		needsEvent := isOwnKind || problem.IsIgnoredLists(d.Code) || problem.IsLoweredBuffer(d.Code)
		if d.Severity != snapshot.Warning {
			continue
		}
		outcome, ok := outcomes[d.Object]
		losesHost := problem.IsNarrowed(d.Code) && d.Object.IsRoute()
		// The other controller of an adopted route may read the path as a pattern, and knows no Tenants.
		explainsNotFound := (problem.IsLiteralPattern(d.Code) || losesHost) && !outcome.Foreign
		if !needsEvent && !explainsNotFound {
			continue
		}
		if !ok {
			continue
		}
		outcome.ownWarnings = join(outcome.ownWarnings, serving.Sentence(d))
		if reason := unusedReasons[d.Code]; reason != "" && kind == policy.KindException {
			outcome.unused = notice{reason, d.Message}
		}
		outcomes[d.Object] = outcome
	}
}

// addRuleNotes puts the effects of other rules' guards into a route's status. An Ingress has no conditions, so it gets an Event.
func addRuleNotes(outcomes map[snapshot.Ref]Outcome, diagnostics []snapshot.Diagnostic) {
	for i := range diagnostics {
		d := &diagnostics[i]
		outcome, ok := outcomes[d.Object]
		if !ok || outcome.Foreign || d.Severity != snapshot.Info || !problem.IsFromOtherRule(d.Code) {
			continue
		}
		if d.Object.GroupKind() == ingress.Kind {
			outcome.ownWarnings = join(outcome.ownWarnings, serving.Sentence(d))
		} else {
			outcome.Warnings = join(outcome.Warnings, serving.Sentence(d))
		}
		outcomes[d.Object] = outcome
	}
}
