// Package installation decides which objects belong to this installation in a cluster that has several.
//
// The annotation of a chancery.dev object names its installation, and "default" is assumed without it, as for an Ingress. Unlike a
// route, such an object can restrict access. Every installation in which its namespace has authority therefore applies it, unless
// it is annotated for another one and --ignore-other-installations is set. Even then, the guards of a RoutePolicy apply.
package installation

import (
	"cmp"
	"encoding/json"
	"slices"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
)

const (
	// Annotation names the installation of an object that has no field ambassador_id.
	Annotation = "getambassador.io/ambassador-id"
	// Default is the installation of an object that names none.
	Default = "default"
)

// Scope describes one installation.
type Scope struct {
	// ID is its ambassador_id; "" means Default.
	ID string
	// Platform lists its platform namespaces.
	Platform []string
	// IgnoreOthers is --ignore-other-installations.
	IgnoreOthers bool
	// Grants returns its tenants, or nil if there are none. If the field is nil, any namespace may be a tenant's.
	Grants func() *tenancy.Grants
}

// Of returns the scope that the settings describe.
func Of(s *settings.Settings) Scope {
	return Scope{ID: s.AmbassadorID, Platform: s.PlatformNamespaces(), IgnoreOthers: s.IgnoreOtherInstallations}
}

func (c Scope) id() string { return cmp.Or(c.ID, Default) }

// Annotated reports whether the object's annotation names an installation.
func Annotated(o *snapshot.Object) bool { return o.Annotations[Annotation] != "" }

func owner(o *snapshot.Object) string { return cmp.Or(o.Annotations[Annotation], Default) }

// Owns reports whether a chancery.dev object is annotated for this installation, or has no annotation and this is the default one.
func (c Scope) Owns(o *snapshot.Object) bool { return owner(o) == c.id() }

// HasAuthority reports whether this installation accepts a chancery.dev object from the object's namespace.
func (c Scope) HasAuthority(o *snapshot.Object) bool {
	namespace := o.Root().Namespace
	switch {
	case namespace == "", slices.Contains(c.Platform, namespace):
		return true
	case o.GroupKind() == policy.KindPolicy:
		return c.isTenant(namespace)
	case o.GroupKind() == policy.KindException, o.Kind == "Translator":
		return false
	}
	spec, ok := o.Spec.(*v1alpha1.RoutePolicySpec)
	return !ok || !slices.ContainsFunc(spec.TargetSelectors, leavesNamespace)
}

func leavesNamespace(s v1alpha1.TargetSelector) bool {
	return s.NamespaceSelector != nil || s.Tenants != nil
}

func (c Scope) isTenant(namespace string) bool {
	if c.Grants == nil {
		return true
	}
	grants := c.Grants()
	if grants == nil {
		return false
	}
	tenant := grants.Owner(namespace).Tenant
	return tenant != nil && tenant.Name != ""
}

// isForOther reports whether --ignore-other-installations concerns a chancery.dev object.
func (c Scope) isForOther(o *snapshot.Object) bool {
	return c.IgnoreOthers && Annotated(o) && !c.Owns(o)
}

// optedOut reports whether --ignore-other-installations excludes all of a chancery.dev object.
func (c Scope) optedOut(o *snapshot.Object) bool {
	if !c.isForOther(o) {
		return false
	}
	return !keepsGuards(o) || !c.HasAuthority(o)
}

// Foreign reports whether the object is meant only for other installations. It returns false if that depends on an object that
// the snapshot lacks.
func (c Scope) Foreign(s *snapshot.Snapshot, o *snapshot.Object) bool {
	foreign := func(ref snapshot.Ref) bool {
		other := s.Get(ref.GroupKind(), ref.Namespace, ref.Name)
		return other != nil && c.Foreign(s, other)
	}
	switch spec := o.Spec.(type) {
	case *gw.GatewayClassSpec:
		return slices.Contains(gatewayapi.Controllers, string(spec.ControllerName)) && gatewayapi.Ours(o, c.id()) == ""
	case *gw.GatewaySpec:
		return foreign(snapshot.Ref{Group: gw.GroupName, Kind: api.KindGatewayClass.Kind, Name: string(spec.GatewayClassName)})
	case *gw.ListenerSetSpec:
		parent, isGateway := api.GatewayOf(o)
		return isGateway && foreign(parent)
	case *v1alpha1.RoutePolicySpec:
		targetsOthers := len(spec.TargetSelectors) == 0 && all(spec.TargetRefs, func(t v1alpha1.TargetRef) bool {
			return t.Group != policy.Group && foreign(snapshot.Ref{Group: t.Group, Kind: t.Kind, Namespace: o.Namespace, Name: t.Name})
		})
		if targetsOthers {
			return true
		}
	}
	switch {
	case o.Group == policy.Group:
		return c.optedOut(o) || !c.Owns(o) && !c.HasAuthority(o)
	case o.Group == snapshot.EmissaryGroup:
		return c.hasOtherID(o.Raw)
	case o.GroupKind() == ingress.Kind:
		return !c.Owns(o)
	}
	return all(gatewayapi.ParentRefs(o.Spec), func(ref gw.ParentReference) bool {
		parent := gatewayapi.Parent(o, &ref).Ref()
		return api.HasListeners(parent.GroupKind()) && foreign(parent)
	})
}

// hasOtherID reports whether the ambassador_id of an Emissary resource is readable and excludes this installation.
func (c Scope) hasOtherID(raw []byte) bool {
	var doc struct {
		Spec struct {
			ID v3alpha1.AmbassadorID `json:"ambassador_id"`
		} `json:"spec"`
	}
	return json.Unmarshal(raw, &doc) == nil && !doc.Spec.ID.Matches(c.id())
}

// all reports whether the list has elements and each satisfies the condition.
func all[T any](list []T, condition func(T) bool) bool {
	return len(list) > 0 && !slices.ContainsFunc(list, func(x T) bool { return !condition(x) })
}
