package assume

import (
	"github.com/chancery-gateway/chancery/runtime/internal/input/objects"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/runtime/internal/input/references"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators"
)

// HeapEstimator keeps its compiler between estimates, so that the next one compiles only the changed routes. The zero value is
// ready. It is not safe for concurrent use.
type HeapEstimator struct {
	// preview was derived from source.
	source, preview *translators.Compiler
}

// WeighWithCertificates estimates the heap of the tenants' routes once the Secrets of their listeners exist. No webhook reviews those
// Secrets, and each adds a route table. The result has only the routes of the tenants that lack one, and is nil if there are none.
func (e *HeapEstimator) WeighWithCertificates(r *translators.Result, tenants ...*tenancy.Tenant) (*translators.Result, error) {
	var missing []snapshot.Ref
	isWaiting := map[string]bool{}
	for _, t := range tenants {
		secrets := references.MissingCertificates(r.Admitted, t.Namespaces)
		missing = append(missing, secrets...)
		for _, namespace := range t.Namespaces {
			isWaiting[namespace] = len(secrets) > 0
		}
	}
	if len(missing) == 0 || r.Intermediate.Compiler == nil {
		return nil, nil
	}
	// All Secrets get the same content, because a gateway would otherwise cache a key for each name that it has ever reviewed.
	doc, err := placeholder(snapshot.Ref{Kind: snapshot.KindSecret.Kind}, "")
	if err != nil {
		return nil, err
	}
	var put []*snapshot.Object
	for _, ref := range missing {
		doc["metadata"] = plain.Object{"namespace": ref.Namespace, "name": ref.Name}
		put = appendAssumed(put, doc)
	}
	// The routes of other teams add nothing to an estimate.
	var remove []snapshot.Ref
	for _, kind := range r.Admitted.Kinds() {
		for o := range r.Admitted.List(kind) {
			if !o.IsRoute() {
				break
			}
			if !isWaiting[o.Namespace] {
				remove = append(remove, o.Ref)
			}
		}
	}
	if e.source != r.Intermediate.Compiler {
		e.source = r.Intermediate.Compiler
		e.preview = e.source.PreviewWithHeapLimit()
	}
	return e.preview.Compile(objects.Derive(r.Admitted, put, remove, nil)), nil
}
