package status

import (
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"
)

// subresourceRecheck is the time after which a CRD without a status subresource is tried again.
const subresourceRecheck = 5 * time.Minute

func (w *Writer) lacksSubresource(r schema.GroupVersionResource) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	at, missing := w.noSubresource[r]
	return missing && time.Since(at) < subresourceRecheck
}

func (w *Writer) markNoSubresource(r schema.GroupVersionResource) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if _, known := w.noSubresource[r]; !known {
		w.options.Log.Info("the CRD has no status subresource; skipping status updates", "kind", r.String())
	}
	w.noSubresource[r] = time.Now()
}
