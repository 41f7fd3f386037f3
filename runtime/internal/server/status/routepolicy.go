package status

import (
	"slices"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func isRoutePolicy(k snapshot.GroupKind) bool { return k == v1alpha1.KindRoutePolicy }

// hasGatewayStatus reports whether the kind's status follows Gateway API's conventions.
func hasGatewayStatus(k snapshot.GroupKind) bool { return k.Group == gatewayGroup || isRoutePolicy(k) }

// rejectedAncestors returns the ancestors of a RoutePolicy for which any stage reported an error.
func rejectedAncestors(ancestors []ir.ParentStatus, message string) []ir.ParentStatus {
	out := slices.Clone(ancestors)
	for i := range out {
		out[i].Conditions = []ir.Condition{{Type: accepted, Reason: string(gw.PolicyReasonInvalid), Message: message}}
	}
	return out
}

// withoutUnusedEntries removes the entries of installations in which a RoutePolicy has no target, if it has one in any installation.
// Otherwise a policy would look broken in every cluster with two installations.
func withoutUnusedEntries(ancestors []any) []any {
	var kept []any
	hasTarget := false
	for _, item := range ancestors {
		entry, _ := normalize(item).(map[string]any)
		controller, _ := entry["controllerName"].(string)
		ref, _ := entry["ancestorRef"].(map[string]any)
		ours, self := slices.Contains(gatewayapi.Controllers, controller), ref["kind"] == v1alpha1.KindRoutePolicy.Kind
		hasTarget = hasTarget || ours && !self
		unused := ours && self && firstFailure(entry).Reason == string(gw.PolicyReasonTargetNotFound)
		if !unused {
			kept = append(kept, item)
		}
	}
	if !hasTarget {
		return ancestors
	}
	return kept
}

// ofOtherInstallation reports whether a Mapping, Host or Ingress belongs to another installation. o may be nil.
func ofOtherInstallation(s *snapshot.Snapshot, o *snapshot.Object, id string) bool {
	if o == nil {
		return false
	}
	if o.GroupKind() == ingress.Kind {
		return !ingress.Ours(o, id, snapshot.NewView(s))
	}
	ids, has := idsOf(o.Spec)
	return has && !ids.Matches(id)
}
