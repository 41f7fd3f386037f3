package api

import "github.com/chancery-gateway/chancery/snapshot"

// The policies of other gateways that can guard a route. Objects of these kinds have no decoded Spec.
var (
	KindSecurityPolicy      = snapshot.GroupKind{Group: "gateway.envoyproxy.io", Kind: "SecurityPolicy"}
	KindTrafficPolicy       = snapshot.GroupKind{Group: "gateway.kgateway.dev", Kind: "TrafficPolicy"}
	KindAuthorizationPolicy = snapshot.GroupKind{Group: "security.istio.io", Kind: "AuthorizationPolicy"}
)

// The policies of Envoy Gateway that close their routes only while the Wasm module envoy-gateway reads them.
var (
	KindClientTrafficPolicy  = snapshot.GroupKind{Group: KindSecurityPolicy.Group, Kind: "ClientTrafficPolicy"}
	KindEnvoyExtensionPolicy = snapshot.GroupKind{Group: KindSecurityPolicy.Group, Kind: "EnvoyExtensionPolicy"}
	KindEnvoyPatchPolicy     = snapshot.GroupKind{Group: KindSecurityPolicy.Group, Kind: "EnvoyPatchPolicy"}
)

// IsEnvoyExtension reports whether the kind is a policy of Envoy Gateway that can add any filter, and so any guard.
func IsEnvoyExtension(k snapshot.GroupKind) bool {
	return k == KindEnvoyExtensionPolicy || k == KindEnvoyPatchPolicy
}

// IsForeignPolicy reports whether the kind is a policy of Envoy Gateway, kgateway or Istio that can guard a route.
func IsForeignPolicy(k snapshot.GroupKind) bool {
	return k == KindSecurityPolicy || k == KindTrafficPolicy || k == KindAuthorizationPolicy
}

// HasOnlyTrafficSettings reports whether a custom kind is known not to limit access, so that its failure must close no route.
func HasOnlyTrafficSettings(k snapshot.GroupKind) bool {
	ofEnvoyGateway := snapshot.GroupKind{Group: KindSecurityPolicy.Group, Kind: "BackendTrafficPolicy"}
	ofGatewayAPI := snapshot.GroupKind{Group: "gateway.networking.x-k8s.io", Kind: "XBackendTrafficPolicy"}
	return k == ofEnvoyGateway || k == ofGatewayAPI
}
