package routepolicy

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/internal/annotations"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var codeStaysOpen = snapshot.Notice.Code("CH-ATTACH-022", "Routes stay open without another controller's policy",
	"A policy of an unknown kind, or a guard that attaches in a way that Chancery does not resolve, covers served routes that have neither authentication nor an allow list. "+
		"A RoutePolicy with only ipDeny does not count as a replacement. "+
		"Chancery assumes that an Istio selector covers a Gateway if it matches the Gateway's labels, or contains the word ingress or gateway. "+
		"To find policies in a cluster, check --cluster reads every custom kind whose name ends in Policy, "+
		"provided that --adopt-gateway-classes or --adopt-ingress-classes is set.",
	"If the policy restricts access, guard the routes with a RoutePolicy before you move traffic.")

// istioRootNamespace is the default namespace of the policies that Istio applies in all namespaces.
const istioRootNamespace = "istio-system"

// warnUnresolved warns if a guard covers a served Gateway API object that it is not attached to. The message names no object,
// because the author of the policy may have no access to the other namespace.
func (f *FrontEnd) warnUnresolved(policy *snapshot.Object, attached []ir.Attachment, v *snapshot.View) []snapshot.Diagnostic {
	isAttached := map[snapshot.Ref]bool{}
	for _, a := range attached {
		isAttached[a.Target] = true
	}
	for _, t := range f.policyTargets(policy, v) {
		o := v.Get(snapshot.GroupKind{Group: gw.GroupName, Kind: t.kind}, t.namespace, t.name)
		if o != nil && !isAttached[o.Ref] && gatewayapi.OwnershipOf(o, &f.options, v) != gatewayapi.Foreign {
			return []snapshot.Diagnostic{policy.About(snapshot.Warning, codeStaysOpen, "spec",
				"Chancery does not resolve how this guard attaches to a served "+o.Kind+", so it blocks no route there", "chancery check lists the routes that stay open")}
		}
	}
	return nil
}

// WithOpenRoutes adds a warning for each policy or guard of another controller that covers open routes of the program, except
// for the kinds that Wasm modules read. It also reports the routes that lose the client's address, and adopted classes of unknown
// controllers. It visits every object and route, so it is for commands and not for a server.
func (f *FrontEnd) WithOpenRoutes(compiled []snapshot.Diagnostic, s *snapshot.Snapshot, p *ir.Program, moduleKinds []snapshot.GroupKind) []snapshot.Diagnostic {
	// The warnings of warnUnresolved and about annotations are replaced with ones that name the routes.
	warnings := slices.DeleteFunc(slices.Clone(compiled), func(d snapshot.Diagnostic) bool { return d.Code == codeStaysOpen })
	v := snapshot.NewView(s)
	open := sync.OnceValue(func() map[policyTarget][]snapshot.Ref { return f.routesByTarget(unguardedPlaces(p), v) })
	proxied := f.newProxiedRoutes(p, v)
	warn := func(o *snapshot.Object, path, subject string, targets []policyTarget) {
		routes := map[string]snapshot.Ref{}
		for _, target := range targets {
			for _, route := range open()[target] {
				routes[route.String()] = route
			}
		}
		if len(routes) > 0 {
			warnings = slices.DeleteFunc(warnings, func(d snapshot.Diagnostic) bool {
				return d.Code == annotations.CodeUnapplied && d.Object == o.Ref && d.Path == path
			})
			message := fmt.Sprintf("Chancery does not apply %s, so these routes stay open: %s", subject, strings.Join(slices.Sorted(maps.Keys(routes)), ", "))
			d := o.About(snapshot.Warning, codeStaysOpen, path, message, "if it restricts access, guard the routes with a RoutePolicy")
			d.Related = f.mostAffected(slices.SortedFunc(maps.Values(routes), snapshot.Ref.Compare), v)
			warnings = append(warnings, d)
		}
	}
	for _, kind := range s.Kinds() {
		for o := range s.List(kind) {
			for key := range o.Annotations {
				warn(o, "metadata.annotations."+key, "annotation "+key, f.annotationTargets(o, key))
			}
			if kind == ingress.KindClass {
				warn(o, "spec.parameters", "the parameters of this class", f.parameterTargets(o))
			} else if !slices.Contains(moduleKinds, kind) {
				targets := f.policyTargets(o, v)
				warn(o, "", "this "+o.Kind, targets)
				warnings = append(warnings, proxied.warnings(o, targets)...)
			} else if kind == api.KindClientTrafficPolicy { // A route with only a rate limit stays open.
				warnings = append(warnings, proxied.warnings(o, f.policyTargets(o, v))...)
				warnings = append(warnings, f.lostDefaults(o, v)...)
			}
		}
	}
	warnings = slices.Concat(warnings, f.unknownControllerNotes(v), f.unguardedCopies(p, v), f.clearCallbacks(p, v), f.lostFeatures(s, p))
	if s.Len(kindEnvoyProxy) > 0 {
		warnings = append(warnings, f.publicCopies(p, v)...)
	}
	return snapshot.SortDiagnostics(warnings)
}

// mostAffected returns the first route whose class is not adopted, so that only Chancery serves it, or else the first route.
func (f *FrontEnd) mostAffected(routes []snapshot.Ref, v *snapshot.View) snapshot.Ref {
	for _, ref := range routes {
		o := v.Get(ref.GroupKind(), ref.Namespace, ref.Name)
		isOwnIngress := o.GroupKind() == ingress.Kind && !slices.Contains(f.options.AdoptIngressClasses, ingress.ClassOf(o))
		if isOwnIngress || gatewayapi.OwnershipOf(o, &f.options, v) == gatewayapi.Owned {
			return ref
		}
	}
	return routes[0]
}

// annotationTargets returns the targets of a guard annotation that the Ingress front end may not have closed.
func (f *FrontEnd) annotationTargets(o *snapshot.Object, key string) []policyTarget {
	switch scope := annotations.Classify(o, key, annotations.AnyController); {
	case !scope.Restricts():
	case o.Group == api.KindGateway.Group, o.GroupKind() == snapshot.KindService:
		return []policyTarget{targetOf(o.Ref, "")}
	case o.GroupKind() != ingress.Kind, !slices.Contains(f.options.AdoptIngressClasses, ingress.ClassOf(o)):
	case scope == annotations.Host:
		return hostTargets(o)
	case scope == annotations.LoadBalancer:
		return []policyTarget{groupTarget(o)}
	}
	return nil
}

// parameterTargets returns an adopted IngressClass if it has parameters. Those of AWS can have inboundCIDRs, for example.
func (f *FrontEnd) parameterTargets(class *snapshot.Object) []policyTarget {
	var doc struct{ Spec struct{ Parameters any } }
	_ = json.Unmarshal(class.Raw, &doc) // A spec that is not an object has no parameters.
	if doc.Spec.Parameters == nil || !slices.Contains(f.options.AdoptIngressClasses, class.Name) {
		return nil
	}
	return []policyTarget{targetOf(class.Ref, "")}
}

// policyTargets returns everything that an object of an unknown kind, or another gateway's guard, may apply to. It only leads to
// a warning, so it needs no grant for another namespace.
func (f *FrontEnd) policyTargets(o *snapshot.Object, v *snapshot.View) []policyTarget {
	isGuard := api.IsForeignPolicy(o.GroupKind()) && len(foreignGuards(o)) > 0
	if api.Known(o.GroupKind()) && !isGuard {
		return nil
	}
	return f.writtenTargets(o, v)
}

// ForeignTargets returns everything that another gateway's policy may apply to, whether or not it exists. The targets have no API
// group, and the attachments have no Policy.
func (f *FrontEnd) ForeignTargets(o *snapshot.Object, v *snapshot.View) (attachments []ir.Attachment) {
	for _, t := range f.writtenTargets(o, v) {
		attachments = append(attachments, ir.Attachment{Target: snapshot.Ref{Kind: t.kind, Namespace: t.namespace, Name: t.name}, Section: t.section})
	}
	slices.SortStableFunc(attachments, func(a, b ir.Attachment) int { return a.Target.Compare(b.Target) })
	return attachments
}

func (f *FrontEnd) writtenTargets(o *snapshot.Object, v *snapshot.View) (targets []policyTarget) {
	if o.Kind == "KongClusterPlugin" && o.Labels["global"] == "true" {
		for _, class := range f.options.AdoptGatewayClasses {
			targets = append(targets, policyTarget{kind: api.KindGatewayClass.Kind, name: class})
		}
		return append(targets, policyTarget{kind: ingress.KindClass.Kind, name: cmp.Or(ingress.ClassOf(o), "kong")})
	}
	var doc struct{ Spec foreignSpec }
	_ = json.Unmarshal(o.Raw, &doc)             // The other fields are still decoded.
	namespace := cmp.Or(o.Namespace, "default") // Objects of unknown kinds get no default namespace.
	for _, t := range slices.Concat(doc.Spec.TargetRefs, doc.Spec.TargetRef) {
		target := policyTarget{t.Kind, cmp.Or(t.Namespace, namespace), t.Name, t.SectionName}
		switch t.Kind {
		case api.KindGatewayClass.Kind, ingress.KindClass.Kind:
			target.namespace = ""
		case snapshot.KindService.Kind:
			target.section = "" // a port
		}
		targets = append(targets, target)
	}
	if o.GroupKind() == api.KindAuthorizationPolicy && len(targets) == 0 {
		return istioGateways(namespace, doc.Spec.Selector, v)
	}
	for _, t := range doc.Spec.TargetSelectors {
		// kgateway applies the selectors of its global policy namespace everywhere, and installs into kgateway-system.
		everywhere := cmp.Or(t.Namespaces.From, "Same") != "Same" || namespace == "kgateway-system"
		selector := parseForeignSelector(&t.LabelSelector)
		for _, kind := range t.kinds() {
			candidates := v.ListIn(kind, namespace)
			if everywhere {
				candidates = v.List(kind)
			}
			for candidate := range candidates {
				if selector.Matches(labels.Set(candidate.Labels)) {
					targets = append(targets, targetOf(candidate.Ref, t.SectionName))
				}
			}
		}
	}
	return targets
}

// istioGateways returns the Gateways and the Ingress class whose pods an Istio policy without targetRefs may select.
func istioGateways(namespace string, s *metav1.LabelSelector, v *snapshot.View) (targets []policyTarget) {
	selector := parseForeignSelector(cmp.Or(s, &metav1.LabelSelector{}))
	// The labels of pods that are deployed separately are not in the input, but usually read like "istio: ingressgateway".
	text := selector.String()
	looksLikeGateway := strings.Contains(text, "ingress") || strings.Contains(text, "gateway")
	maySelectAny := looksLikeGateway && !strings.Contains(text, "/gateway-name")
	if maySelectAny {
		targets = append(targets, policyTarget{kind: ingress.KindClass.Kind, name: "istio"})
	}
	gateways := v.ListIn(api.KindGateway, namespace)
	if namespace == istioRootNamespace {
		gateways = v.List(api.KindGateway)
	}
	for gateway := range gateways {
		if maySelectAny || selector.Matches(istioPodLabels(gateway)) {
			targets = append(targets, targetOf(gateway.Ref, ""))
		}
	}
	return targets
}

// istioPodLabels returns the labels that Istio can copy from a Gateway to its pods.
func istioPodLabels(gateway *snapshot.Object) labels.Set {
	set := labels.Merge(gateway.Labels, nil)
	for _, key := range gatewayPodLabels {
		set[key] = gateway.Name
	}
	if spec, ok := gateway.Spec.(*gw.GatewaySpec); ok && spec.Infrastructure != nil {
		for key, value := range spec.Infrastructure.Labels {
			set[string(key)] = string(value)
		}
	}
	return set
}
