package gatewayapi

import (
	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
)

// backendKey identifies a Service or a custom backend.
func backendKey(r snapshot.Ref) string {
	return r.Group + "/" + r.Kind + "/" + r.Namespace + "/" + r.Name
}

// policiesByService finds the BackendTLSPolicies that target a Service.
var policiesByService = snapshot.NewIndex("gatewayapi/policies", func(o *snapshot.Object) (keys []string) {
	if spec, ok := o.Spec.(*gw.BackendTLSPolicySpec); ok {
		for _, t := range spec.TargetRefs {
			keys = append(keys, backendKey(policyTarget(o, t)))
		}
	}
	return keys
}, api.KindBackendTLSPolicy)

// routesByService finds the routes that could use TLS to a Service.
var routesByService = snapshot.NewIndex("gatewayapi/routes", func(o *snapshot.Object) (keys []string) {
	for _, b := range referencedBackends(o.Spec) {
		keys = append(keys, backendKey(backendTarget(b, o)))
	}
	return keys
}, api.KindHTTPRoute, api.KindGRPCRoute, api.KindTLSRoute, api.KindTCPRoute)

// grantsByNamespaces finds ReferenceGrants by "namespace of the grant/namespace of the referrer".
var grantsByNamespaces = snapshot.NewIndex("gatewayapi/grants", func(o *snapshot.Object) (keys []string) {
	if spec, ok := o.Spec.(*gw.ReferenceGrantSpec); ok {
		for _, from := range spec.From {
			keys = append(keys, o.Namespace+"/"+string(from.Namespace))
		}
	}
	return keys
}, api.KindReferenceGrant)

// parentsByName finds the Gateways and ListenerSets of all namespaces by "kind/name".
var parentsByName = snapshot.NewIndex("gatewayapi/parents", func(o *snapshot.Object) []string {
	return []string{o.Kind + "/" + o.Name}
}, api.KindGateway, api.KindListenerSet)
