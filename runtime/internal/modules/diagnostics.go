package modules

import (
	"fmt"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/modules/wasmroutes"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/fault"
)

// failureKey identifies a failure of a module on an object, which may be part of several units.
type failureKey struct {
	module   string
	object   snapshot.Ref
	excluded bool
}

// firstReport reports whether the compile has no diagnostic for the failure yet.
func (r *run) firstReport(k failureKey) bool {
	if r.reported == nil {
		r.reported = map[failureKey]bool{}
	}
	first := !r.reported[k]
	r.reported[k] = true
	return first
}

// failsClosed reports whether a module's failure leaves the part that it was given without the module's guards.
func failsClosed(f wasm.Failure) bool { return f.Action != wasm.OnFailureSkip }

// blockedEffect describes what is served for a blocked unit.
func blockedEffect(p abi.Phase, action snapshot.Fallback) string {
	switch {
	case action == snapshot.UsePrevious:
		return "the previous configuration is kept"
	case p == abi.Lower:
		return "nothing is generated from these objects"
	}
	return "the unit fails closed"
}

// diagnostics converts the modules' diagnostics and failures for a unit. blocked describes the effect of blocking it, and sources
// returns its source objects.
func (r *run) diagnostics(o *wasm.Outcome, unit, blocked string, sources func() []snapshot.Ref) []snapshot.Diagnostic {
	var out []snapshot.Diagnostic
	for _, f := range o.Findings {
		d := snapshot.Diagnostic{Severity: wasmroutes.Severities[f.Severity], Code: wasmroutes.CodeOf(f, codeReported), Path: f.Path, Message: "translator " + f.Module + ": " + f.Message, Help: f.Help}
		if f.Item != nil {
			d.Object = refOf(*f.Item)
		}
		if f.Cause != nil {
			d.Related, d.Detail = refOf(f.Cause.Item), f.Cause.Path
		}
		if d.Object.Kind == "" || strings.HasPrefix(d.Object.Kind, kindPrefixIR) || strings.HasPrefix(d.Object.Kind, kindPrefixXDS) {
			d.Object, d.Message = snapshot.Ref{}, d.Message+" ("+unit+")"
			if refs := sources(); len(refs) > 0 {
				d.Object = refs[0]
			}
		}
		out = append(out, d)
	}
	for _, f := range o.Failures {
		r.failed = true
		effect := map[wasm.FailurePolicy]string{
			wasm.OnFailureKeep: "its last good output is kept", wasm.OnFailureSkip: "the translator is skipped",
			wasm.OnFailureBlock: blocked,
		}[f.Action]
		d := snapshot.Diagnostic{Severity: snapshot.Error, Code: codeFailed, Message: fmt.Sprintf("translator %s (%s) failed on %s, %s: %s", f.Module, f.Digest.Short(), unit, effect, fault.Text(f.Err))}
		if f.Action == wasm.OnFailureSkip {
			d.Severity = snapshot.Warning
		}
		if c := fault.CodeOf(f.Err); c != nil {
			d.Help = c.Cure
		}
		// No single object causes this failure, so the affected objects get a warning and need no fallback.
		out = append(out, d)
		d.Severity, d.Message, d.Help = snapshot.Warning, fmt.Sprintf("translator %s failed on %s, %s", f.Module, unit, effect), ""
		refs := sources()
		for _, d.Object = range refs[:min(len(refs), 20)] {
			if r.firstReport(failureKey{f.Module, d.Object, false}) {
				out = append(out, d)
			}
		}
	}
	for _, e := range o.Excluded {
		r.failed = r.failed || fault.Is(e.Err, fault.Deadline)
		if !r.firstReport(failureKey{e.Module, e.Object, true}) {
			continue
		}
		d := snapshot.Diagnostic{Severity: snapshot.Error, Code: codeFailed, Object: e.Object,
			Message: fmt.Sprintf("translator %s (%s) failed on this object: %s", e.Module, e.Digest.Short(), fault.Text(e.Err))}
		if e.Action == wasm.OnFailureSkip {
			d.Severity, d.Message = snapshot.Warning, d.Message+"; the object is compiled without the translator"
		}
		if c := fault.CodeOf(e.Err); c != nil {
			d.Help = c.Cure
		}
		out = append(out, d)
	}
	return out
}

// recordWrites records the fields that modules wrote in one unit.
func (r *run) recordWrites(list []translators.Written) {
	if len(list) > 0 {
		r.writes = append(r.writes, list)
	}
}
