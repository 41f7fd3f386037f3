package preview

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	gw "sigs.k8s.io/gateway-api/apis/v1"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/internal/input/assume"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
)

// addUnknownSelections records the objects for which a selector needs a Namespace or Tenant that is not in the input. Such a
// selector matches nothing, and the compiler has no reason to report that.
func (f *gapFinder) addUnknownSelections() {
	var selecting string // an object that selects routes by the labels of their Namespaces
	for _, p := range f.Admitter.Policies() {
		if readsLabels(p.Spec.Match.NamespaceSelector) {
			selecting = "policy " + p.ID
		}
	}
	// A member has its own Tenant from the TenantReport, and another Tenant selects none of its routes.
	isMember := assume.IsTenantView(f.Snapshot)
	for o := range f.Snapshot.List(v1alpha1.KindRoutePolicy) {
		spec, ok := o.Spec.(*v1alpha1.RoutePolicySpec)
		if !ok {
			continue
		}
		for _, selector := range spec.TargetSelectors {
			if readsLabels(selector.NamespaceSelector) {
				selecting = o.Ref.String()
			}
			for _, name := range selector.Tenants {
				if tenant := refTo(policy.KindTenant, "", name); !isMember && f.lacks(tenant) {
					f.addUnserved(o, "spec.targetSelectors", tenant.String()+" is not in the input", helpFor(tenant))
				}
			}
		}
	}
	for ref, checked := range f.coverage.checked {
		o, namespace := f.get(ref), namespaceOf(ref)
		if !checked || o == nil {
			continue
		}
		if s := f.unknownAttachment(o); s != nil {
			f.addUnserved(o, "", describeSelection(s.parent.String(), s.namespace), namespaceHelp)
		} else if selecting != "" && f.lacks(namespace) {
			f.addUnserved(o, "", describeSelection(selecting, namespace), namespaceHelp)
		}
	}
}

const namespaceHelp = "pass the Namespace with --with PATH, or use --cluster"

// UnknownMatch returns a diagnostic if a Namespace that is not in the input decides whether a policy matches the object, or else nil.
func (r *Result) UnknownMatch(o *snapshot.Object) *snapshot.Diagnostic {
	namespace := namespaceOf(o.Ref)
	if o.Namespace == "" || !r.lacks(namespace) {
		return nil
	}
	for _, p := range r.Admitter.Policies() {
		if readsLabels(p.Spec.Match.NamespaceSelector) && r.Admitter.MayMatch(p, o) {
			return &snapshot.Diagnostic{Message: describeSelection("policy "+p.ID, namespace), Help: namespaceHelp}
		}
	}
	return nil
}

func describeSelection(selecting string, namespace snapshot.Ref) string {
	return selecting + " selects by the labels of " + namespace.String() + ", which is not in the input"
}

// lacksSelectedNamespace reports whether a parent may reject a route only because a Namespace is not in the input.
func (f *gapFinder) lacksSelectedNamespace(d snapshot.Diagnostic) bool {
	return overlaps(d.Path, "spec.parentRefs") && f.lacksObject(d) && f.unknownAttachment(f.get(d.Object)) != nil
}

func namespaceOf(ref snapshot.Ref) snapshot.Ref {
	return snapshot.Ref{Kind: snapshot.KindNamespace.Kind, Name: ref.Namespace}
}

// selection is a Gateway or ListenerSet with a Namespace whose labels it reads.
type selection struct{ parent, namespace snapshot.Ref }

// unknownAttachment returns the selection that needs a missing Namespace to attach a route or ListenerSet, or nil. o may be nil.
func (r *Result) unknownAttachment(o *snapshot.Object) (ofSet *selection) {
	if o == nil {
		return nil
	}
	namespace := namespaceOf(o.Ref)
	isUnknown := func(s *metav1.LabelSelector) bool { return readsLabels(s) && r.lacks(namespace) }
	if gateway, ok := api.GatewayOf(o); ok && isUnknown(setSelectorOf(r.get(gateway))) {
		return &selection{gateway, namespace}
	}
	for _, ref := range gatewayapi.ParentRefs(o.Spec) {
		to := gatewayapi.Parent(o, &ref)
		parent := r.get(to.Ref())
		for _, l := range api.Listeners(parent) {
			isNamed := to.SectionName == "" || to.SectionName == string(l.Name)
			if isNamed && isUnknown(routeSelectorOf(l)) {
				return &selection{parent.Ref, namespace}
			}
		}
		if to.Ref().GroupKind() == api.KindListenerSet {
			ofSet = cmp.Or(ofSet, r.unknownAttachment(parent))
		}
	}
	return ofSet
}

// namespaceSelectors returns the selectors with which RoutePolicies and listeners choose the namespaces of routes. Some can be nil.
func (r *Result) namespaceSelectors() (selectors []*metav1.LabelSelector) {
	for o := range r.Snapshot.List(v1alpha1.KindRoutePolicy) {
		if spec, ok := o.Spec.(*v1alpha1.RoutePolicySpec); ok {
			for _, target := range spec.TargetSelectors {
				selectors = append(selectors, target.NamespaceSelector)
			}
		}
	}
	for _, kind := range []snapshot.GroupKind{api.KindGateway, api.KindListenerSet} {
		for o := range r.Snapshot.List(kind) {
			for _, l := range api.Listeners(o) {
				selectors = append(selectors, routeSelectorOf(l))
			}
		}
	}
	return selectors
}

// setSelectorOf returns the selector for the namespaces of a Gateway's ListenerSets, or nil. The Gateway may be nil.
func setSelectorOf(gateway *snapshot.Object) *metav1.LabelSelector {
	if gateway == nil {
		return nil
	}
	spec, ok := gateway.Spec.(*gw.GatewaySpec)
	if !ok || spec.AllowedListeners == nil || spec.AllowedListeners.Namespaces == nil {
		return nil
	}
	return spec.AllowedListeners.Namespaces.Selector
}

// routeSelectorOf returns the selector for the namespaces of a listener's routes, or nil.
func routeSelectorOf(l gw.Listener) *metav1.LabelSelector {
	if l.AllowedRoutes == nil || l.AllowedRoutes.Namespaces == nil {
		return nil
	}
	return l.AllowedRoutes.Namespaces.Selector
}

// matchesNamespace reports whether a selector matches a Namespace, with the label that the API server adds. A nil selector matches none.
func matchesNamespace(s *metav1.LabelSelector, namespace *snapshot.Object) bool {
	selector, err := metav1.LabelSelectorAsSelector(s)
	return err == nil && selector.Matches(api.NamespaceLabels(namespace.Name, namespace.Labels))
}

// readsLabels reports whether a selector needs more of a Namespace than its name.
func readsLabels(s *metav1.LabelSelector) bool {
	if s == nil {
		return false
	}
	keys := slices.Collect(maps.Keys(s.MatchLabels))
	for _, e := range s.MatchExpressions {
		keys = append(keys, e.Key)
	}
	return slices.ContainsFunc(keys, func(key string) bool { return key != corev1.LabelMetadataName })
}
