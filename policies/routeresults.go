package policies

import (
	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/policies/internal/effective"
	"github.com/chancery-gateway/chancery/snapshot"
)

// This file turns the answers of route policies into decisions and diagnostics.

// reportRoutes turns the answers into diagnostics, and evicts objects that have no inputs left.
func (a *Admitter) reportRoutes(pending map[snapshot.Ref]*routeDecision) {
	g := a.guardrails
	diagnosticsChanged := false
	for ref, d := range pending {
		diagnosticsChanged = diagnosticsChanged || g.reporting[ref] != nil
		reads := d.reads
		a.decideRoutes(d)
		g.readers.replace(ref, reads, d.reads)
		delete(g.reporting, ref)
		if len(d.decision.diags) > 0 {
			g.reporting[ref] = d
			diagnosticsChanged = true
		}
		if len(d.evaluations) == 0 {
			delete(g.decisions, ref)
		}
	}
	if !diagnosticsChanged {
		return
	}
	g.diagnostics, g.closed = nil, map[effective.Node]bool{}
	for _, d := range g.reporting {
		g.diagnostics = append(g.diagnostics, d.decision.diags...)
		for _, node := range d.closed {
			g.closed[node] = true
		}
	}
	g.diagnostics = snapshot.SortDiagnostics(g.diagnostics)
}

// decideRoutes applies enforcement modes and exceptions in the same way as admission does.
func (a *Admitter) decideRoutes(d *routeDecision) {
	now := a.options.Now()
	all := objectDecision{keepPrevious: true}
	onOtherHosts := false
	d.reads, d.closed = nil, nil
	for i := range d.evaluations {
		e := &d.evaluations[i]
		d.reads = append(d.reads, e.answer.Reads...)
		sel := d.selectionFor(e)
		v := a.state.enforceRoute(d.object, sel, e.JSON, a.state.withoutUnchecked(e, e.answer), now)
		if e.mayBeDeniedByHost(v) {
			v = a.decideByHost(d, i, v, now)
		}
		for _, diag := range v.diags {
			all.diags = a.state.appendForPlaces(all.diags, e.forSourceObject(diag, sel), e)
		}
		all.diags = append(all.diags, a.state.reportUnchecked(d.object, e)...)
		if !v.denied {
			continue
		}
		if e.Added != nil { // a Wasm module added the route, so the object's own routes stay
			d.closed = append(d.closed, e.Added...)
		} else {
			all.denied = true
			onOtherHosts = onOtherHosts || e.OnOtherHosts
			all.keepPrevious = all.keepPrevious && v.keepPrevious
		}
	}
	// The previous version may stay only if the denials of all routes allow it.
	for i := range all.diags {
		all.diags[i].KeepPrevious = all.diags[i].KeepPrevious && all.keepPrevious
		all.diags[i].OnOtherHosts = onOtherHosts
	}
	all.diags = snapshot.SortDiagnostics(all.diags)
	a.recordDecision(d, all)
}

// forSourceObject turns a diagnostic about a compiled route or host into one about the fields of its source object.
func (e *evaluation) forSourceObject(d snapshot.Diagnostic, sel *policySelection) snapshot.Diagnostic {
	addedByWasm := e.Added != nil
	if !sel.onlyBySource(d.Policy) { // otherwise the route is served at once, so the webhook must not admit it
		d.Missing = e.missing(&d)
	}
	if d.Help == "" && !addedByWasm {
		d.Help = e.Help(&d)
	}
	d.Path = e.Source.Cite(d.Path)
	if addedByWasm {
		d.Path = ""
		d.Message = "route added by a Wasm module: " + d.Message
		if d.Severity == snapshot.Error && !d.KeepServing {
			d.Code = codeModuleRoute
		}
	}
	d.Compiled = true
	return d
}

// missing returns the settings that another object could add to lift a denial, provided that the gateway withholds the route
// until then.
func (e *evaluation) missing(d *snapshot.Diagnostic) snapshot.Missing {
	if d.Code != engine.CodeDenied || e.Added != nil {
		return 0
	}
	for i := range e.withoutHeaders {
		r := &e.withoutHeaders[i]
		withholds := r.Policy.Spec.At(api.PointCompile) == api.EnforceDeny && r.Policy.Spec.OnDeny != onDenyReport
		causedDiagnostic := r.Policy.ID == d.Policy && r.Rule.Position == d.Rule && r.Path == d.Path && r.Message == d.Message
		if withholds && causedDiagnostic {
			return e.Missing(r.RouteFields)
		}
	}
	return 0
}
