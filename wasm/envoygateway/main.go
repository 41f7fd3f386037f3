// Command envoygateway is the Wasm module that translates the policies and filters of Envoy Gateway. It uses only the public SDK.
// See docs/guides/envoy-gateway-migration.md.
//
// Start with lower.go, which turns each policy into RoutePolicies. A field that no code reads is reported by its class in
// fields.go, so read a field only to apply it or to report it.
package main

import (
	"encoding/json"

	"github.com/chancery-gateway/chancery/wasm/sdk"
)

const (
	groupEnvoyGateway = "gateway.envoyproxy.io"
	groupGatewayAPI   = "gateway.networking.k8s.io"

	kindClientPolicy    = "ClientTrafficPolicy." + groupEnvoyGateway
	kindExtensionPolicy = "EnvoyExtensionPolicy." + groupEnvoyGateway
	kindPatchPolicy     = "EnvoyPatchPolicy." + groupEnvoyGateway

	kindSecurityPolicy = "SecurityPolicy." + groupEnvoyGateway
	kindTrafficPolicy  = "BackendTrafficPolicy." + groupEnvoyGateway
	kindRouteFilter    = "HTTPRouteFilter." + groupEnvoyGateway
)

// settings supply what Envoy Gateway reads from the network or from a Secret, which a Wasm module cannot.
var settings struct {
	Issuers map[string]issuerEndpoints `json:"issuers"`
	// ClientIDs has keys of the form NAMESPACE/SECRET.
	ClientIDs map[string]string `json:"clientIds"`
	// HarmlessExtensions lists the EnvoyExtensionPolicies and EnvoyPatchPolicies that limit no access, as NAMESPACE/NAME.
	HarmlessExtensions []string `json:"harmlessExtensions"`
}

type issuerEndpoints struct {
	Authorization string `json:"authorizationUrl"`
	Token         string `json:"tokenUrl"`
	EndSession    string `json:"endSessionUrl"`
}

func main() {}

func init() {
	sdk.UseLookups()
	sdk.Register(sdk.Translator{Configure: configure, Translate: translate})
}

func configure(text json.RawMessage) error {
	if text == nil {
		return nil
	}
	return json.Unmarshal(text, &settings)
}

func translate(in *sdk.Input, out *sdk.Output) error {
	switch {
	case in.Phase == "attach":
		return sdk.Attach("an HTTPRouteFilter", applyFilters)(in, out)
	case in.Unit == kindBackend:
		lowerBackends(in, out)
	case in.Unit == kindClientPolicy:
		lowerClients(in, out)
	case in.Unit == kindExtensionPolicy, in.Unit == kindPatchPolicy:
		lowerExtensions(in, out)
	case in.Unit == kindSecurityPolicy:
		lower(in, out, (*translation).security)
	case in.Unit == kindTrafficPolicy:
		lower(in, out, (*translation).traffic)
	}
	return nil
}
