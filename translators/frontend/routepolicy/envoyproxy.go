package routepolicy

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var (
	kindEnvoyProxy = snapshot.GroupKind{Group: api.KindSecurityPolicy.Group, Kind: "EnvoyProxy"}

	codePublicCopy = snapshot.Notice.Code("CH-ATTACH-106", "The copy of a private Gateway may be public",
		"An EnvoyProxy restricts the Service of an adopted Gateway. A Gateway of Chancery's class has one of the same routes, and the input does not show that restriction on its Service.",
		"Repeat the setting in the chart's service values, or an annotation in the Gateway's infrastructure.annotations. check --cluster sees the resulting Service.")

	// privateAnnotation matches the key or value with which an annotation asks for a private load balancer.
	privateAnnotation = regexp.MustCompile(`(?i)internal|intranet|private|source-ranges`)
)

// publicCopies warns about each Gateway of Chancery's class that shares a route with an adopted Gateway, but not its private Service.
func (f *FrontEnd) publicCopies(p *ir.Program, v *snapshot.View) (warnings []snapshot.Diagnostic) {
	originals := f.originalGateways(v)
	for _, l := range gatewayListeners(p, v) {
		for _, original := range originals[l.gateway] {
			if lost := lostRestrictions(envoyServiceOf(original, v), f.exposureOf(l.port, v), l.gateway); lost != nil {
				message := fmt.Sprintf("its Service may lack %s, which the EnvoyProxy of %s sets", strings.Join(lost, " and "), original.Ref)
				warnings = append(warnings, l.gateway.About(snapshot.Warning, codePublicCopy, "", message, codePublicCopy.Cure))
			}
		}
		delete(originals, l.gateway)
	}
	return warnings
}

// originalGateways returns the adopted Gateways with which each Gateway of Chancery's class shares a route.
func (f *FrontEnd) originalGateways(v *snapshot.View) map[*snapshot.Object][]*snapshot.Object {
	originals := map[*snapshot.Object][]*snapshot.Object{}
	for _, kind := range foreignTargetKinds {
		for route := range v.List(kind) {
			parents := map[gatewayapi.Ownership][]*snapshot.Object{}
			for _, ref := range gatewayapi.ParentRefs(route.Spec) {
				if g := gatewayOf(gatewayapi.Parent(route, &ref).Ref(), v); g != nil {
					ownership := gatewayapi.OwnershipOf(g, &f.options, v)
					parents[ownership] = append(parents[ownership], g)
				}
			}
			for _, g := range parents[gatewayapi.Owned] {
				all := append(originals[g], parents[gatewayapi.Adopted]...)
				slices.SortFunc(all, snapshot.OldestFirst)
				originals[g] = slices.Compact(all)
			}
		}
	}
	return originals
}

// envoyServiceOf returns the Service settings of a Gateway's EnvoyProxy. They can be merged over those of its class.
func envoyServiceOf(gateway *snapshot.Object, v *snapshot.View) serviceExposure {
	var doc struct {
		Spec struct {
			Provider struct {
				Kubernetes struct{ EnvoyService serviceExposure }
			}
		}
	}
	for _, o := range envoyProxiesOf(gateway, v) {
		_ = json.Unmarshal(o.Raw, &doc) // The other fields are still decoded.
	}
	return doc.Spec.Provider.Kubernetes.EnvoyService
}

// envoyProxiesOf returns the EnvoyProxy of a Gateway's class and then its own, as far as they exist.
func envoyProxiesOf(gateway *snapshot.Object, v *snapshot.View) (proxies []*snapshot.Object) {
	read := func(namespace, name string) {
		// In a file, an object of an unknown kind may have no namespace.
		if o := cmp.Or(v.Get(kindEnvoyProxy, namespace, name), v.Get(kindEnvoyProxy, "", name)); o != nil {
			proxies = append(proxies, o)
		}
	}
	class := cmp.Or(v.Get(api.KindGatewayClass, "", string(gatewaySpec(gateway).GatewayClassName)), &snapshot.Object{})
	if spec, ok := class.Spec.(*gw.GatewayClassSpec); ok && spec.ParametersRef != nil && spec.ParametersRef.Namespace != nil {
		read(string(*spec.ParametersRef.Namespace), spec.ParametersRef.Name)
	}
	read(gateway.Namespace, parametersRef(gateway).Name)
	return proxies
}

// lostRestrictions names the settings that keep the old Service private, and that neither the new one nor its Gateway has.
func lostRestrictions(was, now serviceExposure, gateway *snapshot.Object) (lost []string) {
	if now.Type == "ClusterIP" {
		return nil
	}
	if cmp.Or(was.Type, "LoadBalancer") != "LoadBalancer" && was.Type != now.Type {
		lost = append(lost, "type: "+was.Type)
	}
	if was.LoadBalancerClass != "" && was.LoadBalancerClass != now.LoadBalancerClass {
		lost = append(lost, "loadBalancerClass: "+was.LoadBalancerClass)
	}
	if len(was.LoadBalancerSourceRanges) > 0 && len(now.LoadBalancerSourceRanges) == 0 {
		lost = append(lost, "loadBalancerSourceRanges")
	}
	requested := cmp.Or(gatewaySpec(gateway).Infrastructure, &gw.GatewayInfrastructure{}).Annotations
	for _, key := range slices.Sorted(maps.Keys(was.Annotations)) {
		value := was.Annotations[key]
		isKept := cmp.Or(now.Annotations[key], string(requested[gw.AnnotationKey(key)])) == value
		// A DNS name such as internal.example.com restricts nothing.
		if !isKept && privateAnnotation.MatchString(key+"="+value) && !strings.HasPrefix(key, "external-dns.") {
			lost = append(lost, "the annotation "+key)
		}
	}
	return lost
}
