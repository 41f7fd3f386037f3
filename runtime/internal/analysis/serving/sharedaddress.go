package serving

import (
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var codeEndsSharing = snapshot.Forbidden.Code("CH-RUN-022", "An edit would take a Gateway off the address of Ingresses",
	"The edit removes the annotation chancery.dev/serves-ingresses, or ends its effect, while Ingresses are served. "+
		"The Gateway would move to another address or compete for their ports, so either its routes or the Ingresses would go offline. "+
		"Only the admission webhook and `chancery review` report this.",
	"Undo the edit. To stop sharing, move the Gateway's paths back to Ingresses, and then delete the Gateway.")

// EndedSharing returns an error for each Gateway that an edit keeps, but takes off the listeners of served Ingresses.
func EndedSharing(before, after *translators.Result) (found []snapshot.Diagnostic) {
	for gateway := range after.Snapshot.List(api.KindGateway) {
		was, is := FindStatus(before.Statuses, gateway.Ref), FindStatus(after.Statuses, gateway.Ref)
		// Without a status, the Gateway is left to another controller, or has an error of its own.
		if was == nil || is == nil || !was.ServesIngresses || is.ServesIngresses {
			continue
		}
		if served, ok := remainingIngress(before.Program, after.Snapshot); ok {
			const path = "metadata.annotations[" + gatewayapi.AnnotationServesIngresses + "]"
			message := "the Gateway would no longer share the address of Ingresses such as " + served.String() +
				", so its routes or theirs would go offline there"
			found = append(found, gateway.About(snapshot.Error, codeEndsSharing, path, message, codeEndsSharing.Cure))
		}
	}
	return snapshot.SortDiagnostics(found)
}

// remainingIngress returns an Ingress that has a route in the program, and that the snapshot still has.
func remainingIngress(p *ir.Program, s *snapshot.Snapshot) (snapshot.Ref, bool) {
	remains := func(o ir.Origin) bool {
		return o.GroupKind() == ingress.Kind && s.Get(ingress.Kind, o.Namespace, o.Name) != nil
	}
	for r := range ir.AllRoutes(p.RouteConfigs) {
		if i := slices.IndexFunc(r.Origins, remains); i >= 0 {
			return r.Origins[i], true
		}
	}
	return snapshot.Ref{}, false
}
