// A Wasm module of phase lower. It translates a company's App kind to an HTTPRoute, and to a RoutePolicy that requires an API key:
//
//	apiVersion: example.com/v1
//	kind: App
//	metadata: {name: web, namespace: shop}
//	spec: {host: shop.example.com, service: web, port: 80, keysSecret: clients}
package main

import "github.com/chancery-gateway/chancery/wasm/sdk"

// Every App attaches to this Gateway.
const gatewayNamespace, gatewayName = "default", "public"

func main() {}

func init() { sdk.Register(sdk.Translator{Translate: translate}) }

type appSpec struct {
	Host       string `json:"host"`
	Service    string `json:"service"`
	Port       int    `json:"port"`
	KeysSecret string `json:"keysSecret"`
}

type fields = map[string]any

// translate reports an invalid App with out.Error, which rejects only that App.
func translate(in *sdk.Input, out *sdk.Output) error {
	for _, item := range in.Of("App.example.com") {
		app := struct{ Spec appSpec }{appSpec{Service: item.Name, Port: 80}}
		err := item.Decode(&app)
		switch {
		case err != nil:
			out.Error(item, "spec", err.Error(), "")
		case app.Spec.Host == "":
			out.Error(item, "spec.host", "the host is missing", "set a name such as shop.example.com")
		case app.Spec.KeysSecret == "":
			out.Error(item, "spec.keysSecret", "the Secret is missing", "name a Secret with the key api-keys")
		default:
			addObjects(item, app.Spec, out)
		}
	}
	return nil
}

func addObjects(app sdk.Item, spec appSpec, out *sdk.Output) {
	name := "app-" + app.Name
	out.Add("RoutePolicy.chancery.dev", app.Namespace, name, fields{
		"apiVersion": "chancery.dev/v1alpha1",
		"kind":       "RoutePolicy",
		"metadata":   fields{"name": name, "namespace": app.Namespace},
		"spec":       fields{"apiKey": fields{"secretRef": fields{"name": spec.KeysSecret}}},
	}, app, "the guard of App "+app.Name)

	// A route that names its policy returns 503 while the policy is unusable.
	annotations := fields{"chancery.dev/route-policies": name}
	out.Add("HTTPRoute.gateway.networking.k8s.io", app.Namespace, name, fields{
		"apiVersion": "gateway.networking.k8s.io/v1",
		"kind":       "HTTPRoute",
		"metadata":   fields{"name": name, "namespace": app.Namespace, "annotations": annotations},
		"spec": fields{
			"parentRefs": []fields{{"name": gatewayName, "namespace": gatewayNamespace}},
			"hostnames":  []string{spec.Host},
			"rules":      []fields{{"backendRefs": []fields{{"name": spec.Service, "port": spec.Port}}}},
		},
	}, app, "the route of App "+app.Name)
}
