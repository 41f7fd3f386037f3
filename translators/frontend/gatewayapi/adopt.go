package gatewayapi

import (
	"slices"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
)

// Ownership is the relation of an installation to a GatewayClass.
type Ownership int

// The kinds of ownership, weakest first.
const (
	// Foreign classes are not served.
	Foreign Ownership = iota
	// Adopted classes are served, but their statuses, parameters and addresses belong to another controller.
	Adopted
	// Owned classes name one of Controllers.
	Owned
)

// ClassOwnership returns the installation's relation to the named class. An adopted class does not have to exist, because
// controllers such as Cilium and Istio create their own.
func ClassOwnership(name string, options *emissary.Options, v *snapshot.View) Ownership {
	if class := v.Get(api.KindGatewayClass, "", name); class != nil && Ours(class, options.AmbassadorID) != "" {
		return Owned
	}
	if slices.Contains(options.AdoptGatewayClasses, name) {
		return Adopted
	}
	return Foreign
}

// OwnershipOf returns the strongest ownership among the Classes of an object.
func OwnershipOf(o *snapshot.Object, options *emissary.Options, v *snapshot.View) (strongest Ownership) {
	for _, name := range Classes(o, v) {
		strongest = max(strongest, ClassOwnership(name, options, v))
	}
	return strongest
}

// Classes returns the name of a GatewayClass, the class of a Gateway or ListenerSet, or the distinct classes of a route's parents.
func Classes(o *snapshot.Object, v *snapshot.View) (names []string) {
	var parents []snapshot.Ref
	switch spec := o.Spec.(type) {
	case *gw.GatewayClassSpec:
		return []string{o.Name}
	case *gw.GatewaySpec:
		return []string{string(spec.GatewayClassName)}
	case *gw.ListenerSetSpec:
		if to, ok := api.GatewayOf(o); ok {
			parents = append(parents, to)
		}
	default:
		for _, ref := range ParentRefs(spec) {
			if to := Parent(o, &ref).Ref(); api.HasListeners(to.GroupKind()) {
				parents = append(parents, to)
			}
		}
	}
	for _, to := range parents {
		if parent := v.Get(to.GroupKind(), to.Namespace, to.Name); parent != nil {
			names = append(names, Classes(parent, v)...)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// adopts reports whether the installation serves the class although it belongs to another controller.
func (f *FrontEnd) adopts(class gw.ObjectName, v *snapshot.View) bool {
	return len(f.options.AdoptGatewayClasses) > 0 && ClassOwnership(string(class), &f.options, v) == Adopted
}

func (t *translation) isAdopted(gateway *snapshot.Object) bool {
	spec, isGateway := gateway.Spec.(*gw.GatewaySpec)
	return isGateway && t.frontEnd.adopts(spec.GatewayClassName, t.view)
}

// adoptedPlan plans a Gateway without the fields that configure the other controller's proxies and load balancer. Applying them
// could take over that load balancer's address or DNS record.
func (f *FrontEnd) adoptedPlan(o *snapshot.Object, spec gw.GatewaySpec, v *snapshot.View) *gatewayPlan {
	spec.Addresses, spec.Infrastructure = nil, nil
	g := &gatewayPlan{object: o, spec: &spec, adopted: true, listeners: listenerPlans(o, spec.Listeners, portNumbering{}), services: f.adoptedServices}
	g.client = translatedClientSettings(o, v, portNumbering{}, isEnvoyGatewayClass(spec.GatewayClassName, v))
	if g.services != nil {
		g.service = g.services.ownName(o)
	}
	return g
}

// reportAdopted notes the fields that adoptedPlan leaves out.
func (t *translation) reportAdopted(spec *gw.GatewaySpec) {
	if len(spec.Addresses) > 0 {
		t.ignoredForAdoption("spec.addresses", "addresses")
	}
	infra := value(spec.Infrastructure, gw.GatewayInfrastructure{})
	if infra.ParametersRef != nil {
		t.ignoredForAdoption("spec.infrastructure.parametersRef", "parameters")
	}
	if len(infra.Labels)+len(infra.Annotations) > 0 {
		t.ignoredForAdoption("spec.infrastructure", "labels and annotations")
	}
}

func (t *translation) ignoredForAdoption(path, what string) {
	t.report(snapshot.Info, codeAdopted, path, "the class is adopted, so the "+what+" for its own controller are ignored", "")
}

// adoptedLast orders the installation's own Gateways before adopted ones, so that adopting a class displaces no listener.
func adoptedLast(a, b *gatewayPlan) int {
	switch {
	case a.adopted == b.adopted:
		return 0
	case a.adopted:
		return 1
	}
	return -1
}
