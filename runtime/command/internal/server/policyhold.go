package server

import (
	"log/slog"
	"slices"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/snapshot"
)

// policyHold keeps a new process unready while a Tenant or a platform Policy has no readable name. Such an object has no previous
// version to fall back to.
type policyHold struct {
	platform []string
	log      *slog.Logger
}

func (h policyHold) holds(s *snapshot.Snapshot, starting bool) bool {
	if !starting {
		return false
	}
	for _, d := range policy.Undecoded(s) {
		kind, _ := policy.Intended(d.Object.GroupKind())
		namespace := d.OwnerNamespace()
		isPlatform := namespace == "" || slices.Contains(h.platform, namespace)
		if d.Object.Name == "" && kind != policy.KindException && isPlatform {
			h.log.Error("not ready: a policy object has no readable name", "kind", kind.Kind, "file", d.Position.File, "line", d.Position.Line, "error", d.Message)
			return true
		}
	}
	return false
}
