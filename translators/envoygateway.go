package translators

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/internal/targets"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// EnvoyGatewayExtension is an Extension that can have a Wasm module for Envoy Gateway.
type EnvoyGatewayExtension interface {
	// EnvoyGatewayNamespaces returns the namespaces in which such a module reads a kind. "*" means all.
	EnvoyGatewayNamespaces(*snapshot.Snapshot, snapshot.GroupKind) []string
}

// clientChecker is the part of the RoutePolicy front end that needs the linked listeners.
type clientChecker interface {
	UnappliedGuards(policies []*snapshot.Object, s *snapshot.Snapshot, p *ir.Program) map[snapshot.Ref]*ir.Fragments
	BalancerWarnings(*snapshot.Snapshot, *ir.Program) []snapshot.Diagnostic
}

// envoyGatewayNamespaces returns the namespaces in which that module reads a kind. "*" means all.
func (x *compilation) envoyGatewayNamespaces(kind snapshot.GroupKind) []string {
	if e, ok := x.extension.(EnvoyGatewayExtension); ok {
		return e.EnvoyGatewayNamespaces(x.Snapshot, kind)
	}
	return nil
}

// attachUnappliedGuards attaches closed policies for the ClientTrafficPolicies, extensions and patches that the program lacks.
// It takes them from the input, so that neither a failed translation nor a denial opens their routes.
func (c *Compiler) attachUnappliedGuards(x *compilation) {
	front, ok := c.byKind[v1alpha1.KindRoutePolicy].(clientChecker)
	if !ok {
		return
	}
	var policies []*snapshot.Object
	for _, kind := range []snapshot.GroupKind{api.KindClientTrafficPolicy, api.KindEnvoyExtensionPolicy, api.KindEnvoyPatchPolicy} {
		namespaces := x.envoyGatewayNamespaces(kind)
		for o := range x.Snapshot.List(kind) {
			if slices.Contains(namespaces, "*") || slices.Contains(namespaces, targets.SourceNamespace(o)) {
				policies = append(policies, o)
			}
		}
	}
	last, now := c.unappliedGuards, front.UnappliedGuards(policies, x.Admitted, x.linked.Program)
	for ref, f := range now {
		if reflect.DeepEqual(f, last[ref]) {
			now[ref] = last[ref]
		} else {
			c.attachments.Update(last[ref], f)
		}
		delete(last, ref)
		x.report(cmp.Or(f, &ir.Fragments{}).Diagnostics)
	}
	for _, f := range last {
		c.attachments.Update(f, nil)
	}
	c.unappliedGuards = now
}

func (c *Compiler) reportBalancerWarnings(x *compilation) {
	if front, ok := c.byKind[v1alpha1.KindRoutePolicy].(clientChecker); ok {
		x.report(front.BalancerWarnings(x.Admitted, x.linked.Program))
	}
}
