package modules

import (
	"cmp"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/object"
	"github.com/chancery-gateway/chancery/runtime/internal/modules/wasmroutes"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/wasm"
)

// reportCauses repeats each diagnostic about a field of a looked-up object on that object. The copy selects no fallback.
func (l *lowering) reportCauses() {
	type problem struct {
		object        snapshot.Ref
		path, message string
	}
	isReported := map[problem]bool{}
	for _, d := range l.out.Diagnostics {
		isReported[problem{d.Object, d.Path, d.Message}] = true
	}
	for _, k := range l.units {
		for _, f := range k.latest.Findings {
			o := l.causeOf(f)
			if o == nil {
				continue
			}
			severity := wasmroutes.Severities[f.Severity]
			if f.Unresolved {
				severity = snapshot.Warning // The missing object may be part of the same apply.
			}
			p := problem{o.Ref, f.Cause.Path, "translator " + f.Module + ": " + f.Cause.Message}
			if !isReported[p] {
				isReported[p] = true
				l.out.Diagnostics = append(l.out.Diagnostics, o.About(severity, codeCause, p.path, p.message, f.Help))
			}
		}
	}
}

// causeOf returns the looked-up custom object that a diagnostic is about, or nil. An object of another namespace does not count,
// because a tenant could otherwise block its edits by referring to it.
func (l *lowering) causeOf(f wasm.Finding) *snapshot.Object {
	if f.Cause == nil || f.Item == nil {
		return nil
	}
	ref := refOf(f.Cause.Item)
	o := object.Get(l.snapshot, ref)
	if o == nil || !l.isCustom[ref.GroupKind()] {
		return nil
	}
	isClusterScoped := o.Namespace == "" && o.UID != ""
	if isClusterScoped || cmp.Or(o.Namespace, "default") != cmp.Or(f.Item.Namespace, "default") {
		return nil
	}
	return o
}
