package webhook

import (
	"cmp"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/provision"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
)

// describeServiceLoss warns if an edit of a Gateway or GatewayClass deletes a Service, or drops its source ranges.
func describeServiceLoss(after *translators.Result, o *snapshot.Object, deletion bool) (lines []string) {
	switch o.GroupKind() {
	case api.KindGateway:
		edit := provision.Edit{Gateway: o.Ref, Leaves: deletion || hasForeignClass(after, o)}
		if s := serving.FindStatus(after.Statuses, o.Ref); s != nil {
			edit.Want = s.Service
		}
		return edit.Warnings(after.Snapshot)
	case api.KindGatewayClass:
		for _, s := range after.Statuses {
			if s.Service != nil && s.Service.Class == o.Name {
				lines = append(lines, provision.Edit{Gateway: s.Object, Want: s.Service}.Warnings(after.Snapshot)...)
			}
		}
	}
	return lines
}

// hasForeignClass reports whether the Gateway's class exists, and gets no status from this installation.
func hasForeignClass(r *translators.Result, gateway *snapshot.Object) bool {
	class := r.Snapshot.Get(api.KindGatewayClass, "", cmp.Or(gatewayapi.Classes(gateway, nil)...))
	return class != nil && serving.FindStatus(r.Statuses, class.Ref) == nil
}
