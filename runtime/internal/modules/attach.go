package modules

import (
	"context"
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/modules/wasmroutes"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

// Attach implements translators.AttachingExtension.
func (r *run) Attach(s *snapshot.Snapshot, fronts []translators.FrontEnd, previous translators.Attacher) (translators.Attacher, []snapshot.Ref) {
	r.inputs.fronts = fronts
	handles := r.set.Handles(abi.Attach)
	if len(handles) == 0 && previous == nil {
		return nil, nil
	}
	if r.attached, _ = previous.(*wasmroutes.Stage); r.attached == nil {
		r.attached = wasmroutes.New(fronts)
	}
	return r.attached, r.attached.Begin(r.inputs.snapshot, s, handles, func(h wasm.Handle, u wasm.Unit) wasm.Outcome { return r.runner.Attach(context.Background(), h, u) })
}

// finishAttach completes phase attach on the linked IR.
func (r *run) finishAttach(p *ir.Program) (*ir.Program, []snapshot.Diagnostic) {
	if r.attached == nil {
		return p, nil
	}
	writes, diagnostics, retry := r.attached.Report()
	r.writes, r.failed = append(r.writes, writes...), r.failed || retry
	p, restricted := r.attached.RestrictPassthrough(r.attached.Link(p))
	closedHosts := r.attached.ClosedHosts(p)
	p, proxied := r.attached.CloseBehindProxy(r.attached.KeepForwardingHeaders(p))
	return p, slices.Concat(restricted, diagnostics, closedHosts, proxied)
}

// unusable returns the granted namespaces, by name, of the required modules that cannot apply their guards: those without a usable
// version, and those that attach a kind by targetRefs which the API server does not let Chancery list. s may be nil.
func unusable(set *wasm.Set, s *snapshot.Snapshot) map[string][]string {
	modules := set.Missing()
	for _, h := range set.Handles(abi.Attach) {
		unlisted := func(d snapshot.Diagnostic) bool {
			kind := d.Object.GroupKind()
			return d.Object.Name == "" && d.Code.Class == snapshot.Unresolved && !problem.IsAbsentKind(d.Code) && s.Len(kind) == 0 &&
				slices.Contains(h.Manifest.Attach.TargetRefs, kind.String())
		}
		if s != nil && h.Required() && slices.ContainsFunc(s.Findings(), unlisted) {
			more := map[string][]string{h.Name: h.Namespaces()}
			maps.Copy(more, modules)
			modules = more
		}
	}
	return modules
}
