package modules

import (
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/lastgood"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/object"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

// sourceObject is the state of one object during phase lower.
type sourceObject struct {
	*snapshot.Object
	sourceResult
	diagnostics []snapshot.Diagnostic
	state       lastgood.OutputState
	// isCustom is false for an object of a built-in kind that a Wasm module names as an origin.
	isCustom bool
	// mayGuard means that a required Wasm module may generate a guard from the object, and neverGuards that its kind has none.
	mayGuard, neverGuards bool
	// isBystander means that the errors in diagnostics are caused by another object.
	isBystander bool
	// inputs is the object's entry of inputVersions, followed by the lookupVersion of its unit.
	inputs string
	// last and previous come from the history.
	last     lastgood.Output
	previous *snapshot.Object
	// decoded and record cache the results of decodeOutput and output.
	decoded *decodedOutput
	record  *lastgood.Output
}

func (s *sourceObject) needsHistory() bool {
	return s.failure != noFailure || s.state != lastgood.Translated || s.Withheld
}

// UseHistory makes later compiles take the last outputs from the served configuration, instead of from the compile before.
func (m *Modules) UseHistory(h lastgood.History) { m.history = h }

// Outputs returns the output for each custom object of the last compile. The caller must not modify it.
func (m *Modules) Outputs() lastgood.Outputs { return m.outputs }

func (s *sourceObject) loadHistory(m *Modules) {
	s.last = lastgood.Output{}
	last := m.outputs[s.Ref]
	if m.history != nil {
		last, s.previous = m.history(s.Object)
	}
	if last != nil && !object.Recreated(last.UID, s.UID) {
		s.last = *last
	}
	if s.previous != nil && object.Recreated(s.previous.UID, s.UID) {
		s.previous = nil
	}
}

// classify sets mayGuard and neverGuards from the Wasm modules that read the object's kind.
func (s *sourceObject) classify(readers []wasm.Handle) {
	isPolicy := func(w abi.Scope) bool { return w.Kind == v1alpha1.KindRoutePolicy.String() || w.Kind == "*" }
	s.neverGuards = true
	for _, h := range readers {
		if api.HasOnlyTrafficSettings(s.GroupKind()) || !h.Granted(s.Namespace) || !h.Manifest.MayGuard(s.GroupKind().String()) {
			continue
		}
		s.neverGuards = false
		if s.isCustom && h.Required() && slices.ContainsFunc(h.Manifest.Writes, isPolicy) {
			s.mayGuard = true
		}
	}
}

func (s *sourceObject) isUnchanged() bool { return s.last.Version == s.Hash.String() }

// hasCurrentOutput reports whether the items come from a call of this compile.
func (s *sourceObject) hasCurrentOutput() bool {
	return s.state == lastgood.Translated || s.isBystander
}

// keepIfUnchanged lifts the failure of a call if the last good output is still valid.
func (l *lowering) keepIfUnchanged(k *loweredUnit, s *sourceObject) {
	if s.failure != crashed && s.failure != unitFailed {
		return
	}
	cannotLoseGuard := s.neverGuards || l.hasSameInputs(k, s)
	if s.isUnchanged() && cannotLoseGuard {
		s.items, s.failure, s.state = s.last.Good, noFailure, lastgood.Kept
	}
}

// failedItems returns the failed output. A crash must not end the claim that an earlier error showed.
func (s *sourceObject) failedItems() []abi.Item {
	if len(s.items) > 0 {
		return s.items
	}
	return s.last.Failed
}

// output returns the record for the history.
func (s *sourceObject) output() *lastgood.Output {
	o := s.last
	switch {
	case s.failure != noFailure, s.Withheld:
		o.Failed = s.failedItems()
	case s.hasCurrentOutput():
		o = lastgood.Output{Good: s.items, Version: s.Hash.String(), Inputs: s.inputs}
	}
	o.Source, o.UID, o.State = s.Ref, s.UID, s.state
	return &o
}

// finalDiagnostics adapts the errors of an object whose output is served despite a failed call.
func (s *sourceObject) finalDiagnostics() []snapshot.Diagnostic {
	if s.state != lastgood.Kept {
		return slices.Concat(s.diagnostics, s.conflicts)
	}
	if s.isBystander {
		return slices.DeleteFunc(s.diagnostics, isError)
	}
	for i := range s.diagnostics {
		if d := &s.diagnostics[i]; isError(*d) {
			d.KeepServing = true
			d.Message += "; the object and its inputs are unchanged, so its previous output is kept"
		}
	}
	return s.diagnostics
}

func isError(d snapshot.Diagnostic) bool { return d.Severity == snapshot.Error }

func objectsOf(sources []*sourceObject) (objects []*snapshot.Object) {
	for _, s := range sources {
		objects = append(objects, s.Object)
	}
	return objects
}
