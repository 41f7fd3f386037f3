package status

import (
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/cluster/tenantreport"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
)

// Permission is an RBAC rule that Chancery needs.
type Permission struct {
	Group     string
	Resources []string
	Verbs     []string
	// Names restricts it to objects with these names.
	Names []string
	// Own restricts it to Chancery's own namespace.
	Own bool
}

// KnativePermissions returns the permissions to read Knative's Ingresses and write their status.
func KnativePermissions() []Permission {
	return []Permission{
		{Group: snapshot.KindKnativeIngress.Group, Resources: []string{"ingresses"}, Verbs: []string{"get", "list", "watch"}},
		{Group: snapshot.KindKnativeIngress.Group, Resources: []string{"ingresses/status"}, Verbs: []string{"patch"}},
	}
}

// ServicePermissions returns the permissions that provisioning the Services of Gateways requires.
func ServicePermissions() []Permission {
	return []Permission{{Resources: []string{"services"}, Verbs: []string{"create", "patch", "delete"}, Own: true}}
}

// Permissions returns the permissions that the writer needs in addition to reading the objects.
func Permissions() []Permission {
	out := []Permission{
		{Resources: []string{"events"}, Verbs: []string{"create", "patch"}},
		{Group: "coordination.k8s.io", Resources: []string{"leases"}, Verbs: []string{"get", "create", "update"}, Own: true},
		{Group: reportVersion.Group, Resources: []string{"policyreports", "clusterpolicyreports"}, Verbs: []string{"list", "create", "patch", "delete"}},
		{Group: tenantreport.Resource.Group, Resources: []string{tenantreport.Resource.Resource}, Verbs: []string{"list", "create", "patch", "delete"}},
	}
	add := func(k kind) {
		at := slices.IndexFunc(out, func(p Permission) bool { return p.Group == k.Group && slices.Contains(p.Verbs, "patch") })
		if at < 0 {
			at, out = len(out), append(out, Permission{Group: k.Group, Verbs: []string{"patch"}})
		}
		out[at].Resources = append(out[at].Resources, k.plural+"/status")
	}
	for _, k := range slices.Concat(conditionKinds, gatewayKinds) {
		add(k)
	}
	add(byKind[ingress.Kind])
	return out
}
