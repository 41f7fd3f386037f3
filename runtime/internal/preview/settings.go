package preview

import (
	"slices"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/certnames"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/plan"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
)

// ChangedSettings compares the effective settings of the two sides, including those of the partial routes.
func (c *Comparison) ChangedSettings() []plan.Change {
	changes := plan.CompareAdopted(c.old.compared, c.now.compared, c.old.controllers(), c.now.controllers(), &c.routes)
	changes = plan.Without(changes, c.now.Input.Unrendered)
	plan.NameTeams(changes, c.now.Admitter.Tenant)
	return changes
}

func (r *Result) controllers() plan.Controllers {
	controllers := plan.Controllers{}
	for ref := range r.coverage.checked {
		route := r.coverage.view.Get(ref.GroupKind(), ref.Namespace, ref.Name)
		if !r.coverage.isAdopted(route) {
			continue
		}
		controllers[ref] = ""
		if ref.Group != api.KindGateway.Group {
			continue
		}
		for _, name := range gatewayapi.Classes(route, r.coverage.view) {
			if class := r.coverage.view.Get(api.KindGatewayClass, "", name); class != nil {
				if spec, ok := class.Spec.(*gw.GatewayClassSpec); ok {
					controllers[ref] = string(spec.ControllerName)
				}
			}
		}
	}
	return controllers
}

// CertificateWarnings describes the hosts that keep a route, but lose their certificate or its renewal.
func (c *Comparison) CertificateWarnings() []snapshot.Diagnostic {
	if len(c.now.Input.Unrendered) > 0 { // The source that failed to render may have the certificate, and is a gap already.
		return nil
	}
	lost := certnames.Warnings(c.old.compared, c.now.compared, func(snapshot.Ref) bool { return true })
	found := append(lost, c.now.Input.EndedRenewals(&c.old.Input.Revision, c.now.compared.Program)...)
	for i, d := range found {
		if o := c.now.Snapshot.Get(d.Object.GroupKind(), d.Object.Namespace, d.Object.Name); o != nil {
			manifest.Resolve(o.Source, &found[i])
		}
	}
	return found
}

// LostHosts returns the hosts that lose their last route. It omits those of a source that failed to render.
func (c *Comparison) LostHosts() []plan.LostHost {
	isUnread := func(h plan.LostHost) bool { return c.now.Input.Unrendered[h.Route.Object] }
	return slices.DeleteFunc(plan.LostHosts(c.old.compared, c.now.compared), isUnread)
}
