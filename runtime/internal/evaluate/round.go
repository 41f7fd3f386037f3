package evaluate

import (
	"cmp"
	"slices"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/lastgood"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/object"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
)

// round is one compile, with its errors indexed by object.
type round struct {
	// given is the source's snapshot. result.Snapshot is the same after Substitute, and result.Admitted after admission.
	given    *snapshot.Snapshot
	result   *translators.Result
	compiler *translators.Compiler // nil if the result is from another implementation
	errors   errorIndex
	// guardrails has the errors of route and host policies. These run after linking, so unlike admission policies they cannot
	// remove an object by themselves.
	guardrails errorIndex
	// outputs has an entry for each custom object that Wasm modules translate.
	outputs lastgood.Outputs
}

type errorIndex map[snapshot.Ref][]snapshot.Diagnostic

func newRound(given *snapshot.Snapshot, r *translators.Result) *round {
	errors := indexErrors(r.Diagnostics)
	// A stage that ignores one entry of an allow list already allows less, so the rest of the new version is served.
	for ref, list := range errors {
		errors[ref] = slices.DeleteFunc(list, func(d snapshot.Diagnostic) bool { return d.EntryOnly })
	}
	in := &round{given: given, result: r, compiler: r.Intermediate.Compiler, errors: errors, guardrails: indexErrors(r.Intermediate.Guardrails)}
	if t := customTranslatorOf(in.compiler); t != nil {
		in.outputs = t.Outputs()
	}
	return in
}

// indexErrors returns the errors that can lead to a fallback. The stages handle the other classes, such as conflicts, completely.
func indexErrors(diagnostics []snapshot.Diagnostic) errorIndex {
	index := errorIndex{}
	for i := range diagnostics {
		d := &diagnostics[i]
		if d.Severity != snapshot.Error || d.KeepServing {
			continue
		}
		switch d.Code.Class {
		case snapshot.Invalid, snapshot.Denied, snapshot.Unresolved, snapshot.Unreadable:
			index[d.Object] = append(index[d.Object], *d)
		}
	}
	return index
}

func hasClass(errors []snapshot.Diagnostic, class snapshot.Class) bool {
	return slices.ContainsFunc(errors, func(d snapshot.Diagnostic) bool { return d.Code.Class == class })
}

// forbidsPrevious reports whether a policy wants the object dropped.
func forbidsPrevious(errors []snapshot.Diagnostic) bool {
	return slices.ContainsFunc(errors, func(d snapshot.Diagnostic) bool { return d.Code.Class == snapshot.Denied && !d.KeepPrevious })
}

// contributes reports whether any part of the object is in the program.
func (in *round) contributes(ref snapshot.Ref) bool {
	return in.compiler != nil && in.compiler.Contributes(ref)
}

// admitted returns the version of an object that passed admission, or nil.
func (in *round) admitted(ref snapshot.Ref) *snapshot.Object {
	if in.result.Admitted == nil {
		return object.Get(in.result.Snapshot, ref)
	}
	return object.Get(in.result.Admitted, ref)
}

// admission returns what the admission stage of the round passed on.
func (in *round) admission() *policies.Admitted {
	if in.compiler != nil {
		if a, ok := in.compiler.Admitter().(*policies.Admitter); ok {
			return a.Admitted()
		}
	}
	return &policies.Admitted{Objects: cmp.Or(in.result.Admitted, in.result.Snapshot)}
}

// retained returns the earlier version that the source or the admission stage supplies for a rejected one, or nil. Those stages
// cache it, but it is subject to the same access check as a previous version.
func (in *round) retained(x *rejection) *snapshot.Object {
	if x.action != asWritten || x.claimIsClosed {
		return nil
	}
	if x.class == snapshot.Unreadable {
		return object.Get(in.given, x.ref)
	}
	deniedAtAdmission := x.class == snapshot.Denied && !hasClass(in.guardrails[x.ref], snapshot.Denied)
	if deniedAtAdmission && x.mayKeep {
		return in.admitted(x.ref)
	}
	return nil
}

// earlierVersion returns the previous or retained version that the round compiled in place of the rejected one, or nil.
func (in *round) earlierVersion(x *rejection) *snapshot.Object {
	if x.action == usePrevious {
		return x.previous
	}
	return in.retained(x)
}

// tenant returns the Tenant of a namespace, or "".
func (in *round) tenant(namespace string) (name string) {
	if in.compiler != nil {
		name, _ = in.compiler.Owner(namespace)
	}
	return name
}

// isCustomKind reports whether only a Wasm module can read the object. o may be nil.
func isCustomKind(o *snapshot.Object) bool { return o != nil && o.Spec == nil }
