package admission

import (
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/wasm/fault"
)

// checkRego rejects a Translator whose source.rego cannot be loaded. The dry run cannot, because it uses the live modules.
func (a *Reviewer) checkRego(q *admissionRequest, r *admissionResponse) {
	if !r.Allowed || q.Operation == "DELETE" {
		return
	}
	s := a.config().Settings
	o, _ := decodeRequest(q.Object)
	// The gateway ignores a tenant's Translator, so its text gets no time in the compiler.
	if o == nil || !slices.Contains(s.PlatformNamespaces(), o.Namespace) {
		return
	}
	spec, isRego, err := modules.RegoSpec(o)
	if isRego && err == nil {
		_, err = modules.TryRego(spec, s.ModuleKeys != "") // The result holds no resources.
	}
	if err != nil {
		r.addDiagnostic(new(o.About(snapshot.Error, modules.CodeSpec, "spec", fault.Text(err), "")))
	}
}
