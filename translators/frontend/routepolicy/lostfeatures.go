package routepolicy

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var codeLostFeature = snapshot.Notice.Code("CH-ATTACH-108", "A feature of Envoy Gateway does not carry over",
	"Envoy Gateway translates gRPC-Web for every GRPCRoute, and applies the routing type, tracing and access logs of an EnvoyProxy. "+
		"Chancery does neither for an adopted Gateway.",
	"Set grpcWeb or backend.routing in a RoutePolicy, and configure Chancery's own tracing and access log.")

// lostFeatures reports the behavior of Envoy Gateway that the routes of adopted Gateways lose.
func (f *FrontEnd) lostFeatures(s *snapshot.Snapshot, p *ir.Program) (found []snapshot.Diagnostic) {
	if len(f.options.AdoptGatewayClasses) == 0 {
		return nil
	}
	v := snapshot.NewView(s)
	withoutWeb := routesWithout(p, v, func(spec *v1alpha1.RoutePolicySpec) bool { return spec.GRPCWeb != nil })
	withoutRouting := routesWithout(p, v, func(spec *v1alpha1.RoutePolicySpec) bool { return spec.Backend != nil && spec.Backend.Routing != "" })
	for gateway := range v.List(api.KindGateway) {
		if gatewayapi.OwnershipOf(gateway, &f.options, v) != gatewayapi.Adopted {
			continue
		}
		found = append(found, lostProxySettings(gateway, v, len(withoutRouting[gateway]) > 0)...)
		if !isOfEnvoyGateway(gateway, s) || f.translatesAllGRPCWeb(gateway, v) {
			continue
		}
		for _, route := range withoutWeb[gateway] {
			if route.GroupKind() == api.KindGRPCRoute {
				found = append(found, route.About(snapshot.Warning, codeLostFeature, "",
					"Envoy Gateway translates gRPC-Web for this route by default, and Chancery does not",
					"in a RoutePolicy, set grpcWeb: true if browsers call the route, or else grpcWeb: false"))
			}
		}
	}
	return found
}

// routesWithout lists, by Gateway, the objects with a forwarding route for which no RoutePolicy has a setting.
func routesWithout(p *ir.Program, v *snapshot.View, isSet func(*v1alpha1.RoutePolicySpec) bool) map[*snapshot.Object][]*snapshot.Object {
	get := func(ref snapshot.Ref) *snapshot.Object {
		return cmp.Or(v.Get(ref.GroupKind(), ref.Namespace, ref.Name), &snapshot.Object{})
	}
	hasSetting := func(policy snapshot.Ref) bool {
		spec, ok := get(policy).Spec.(*v1alpha1.RoutePolicySpec)
		return ok && isSet(spec)
	}
	places := map[routePlace]bool{}
	for _, config := range p.RouteConfigs {
		addHTTPPlaces(places, config, func(r *ir.Route) bool { return r.Forward != nil && !slices.ContainsFunc(r.Policies, hasSetting) })
	}
	routes := map[*snapshot.Object][]*snapshot.Object{}
	for place := range places {
		gateway := gatewayOf(place.parent, v)
		routes[gateway] = append(routes[gateway], get(place.route))
	}
	return routes
}

// isOfEnvoyGateway decides by the Gateway's class or, if the input lacks that, by the presence of Envoy Gateway's kinds.
func isOfEnvoyGateway(gateway *snapshot.Object, s *snapshot.Snapshot) bool {
	class := cmp.Or(s.Get(api.KindGatewayClass, "", string(gatewaySpec(gateway).GatewayClassName)), &snapshot.Object{})
	if spec, ok := class.Spec.(*gw.GatewayClassSpec); ok {
		return strings.HasPrefix(string(spec.ControllerName), kindEnvoyProxy.Group+"/")
	}
	return slices.ContainsFunc(s.Kinds(), func(k snapshot.GroupKind) bool { return k.Group == kindEnvoyProxy.Group })
}

// translatesAllGRPCWeb reports whether the Module resource has enable_grpc_web.
func (f *FrontEnd) translatesAllGRPCWeb(gateway *snapshot.Object, v *snapshot.View) bool {
	return slices.ContainsFunc(f.emissary.Frame(gateway, v).Chain.Filters, func(x *ir.Filter) bool { return x.Name == ir.FilterGRPCWeb })
}

// lostProxySettings reports the fields of a Gateway's EnvoyProxies. Telemetry gets only a note, because it changes no request,
// and the field has to stay for as long as Envoy Gateway runs.
func lostProxySettings(gateway *snapshot.Object, v *snapshot.View, lacksRouting bool) (found []snapshot.Diagnostic) {
	for _, o := range slices.Backward(envoyProxiesOf(gateway, v)) {
		var doc struct {
			Spec struct {
				RoutingType string
				Telemetry   struct{ Tracing, AccessLog any }
			}
		}
		_ = json.Unmarshal(o.Raw, &doc) // The other fields are still decoded.
		report := func(severity snapshot.Severity, field, help string) {
			found = append(found, o.About(severity, codeLostFeature, "spec."+field, "Chancery does not apply "+field+" to "+gateway.Ref.String(), help))
		}
		if doc.Spec.RoutingType == "Service" && lacksRouting {
			report(snapshot.Warning, "routingType", "to connect to cluster IPs instead of pods, set backend.routing: Service in a RoutePolicy on the Gateway")
		}
		lacksRouting = lacksRouting && doc.Spec.RoutingType == "" // The Gateway's own value overrides that of its class.
		if doc.Spec.Telemetry.Tracing != nil {
			report(snapshot.Info, "telemetry.tracing", "configure Chancery's own tracing before you move traffic")
		}
		if doc.Spec.Telemetry.AccessLog != nil {
			report(snapshot.Info, "telemetry.accessLog", "configure Chancery's own access log before you move traffic")
		}
	}
	return found
}
