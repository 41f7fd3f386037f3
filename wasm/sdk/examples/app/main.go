// A Wasm module of phase lower. It translates a company's App kind to an HTTPRoute, and to a RoutePolicy that requires an API key.
// An App can also name an AllowList:
//
//	apiVersion: example.com/v1
//	kind: App
//	metadata: {name: web, namespace: shop}
//	spec: {host: shop.example.com, keysSecret: clients, allowList: office}
//	---
//	apiVersion: example.com/v1
//	kind: AllowList
//	metadata: {name: office, namespace: shop}
//	spec: {cidr: 192.0.2.0/24}
package main

import "github.com/chancery-gateway/chancery/wasm/sdk"

func main() {}

func init() { sdk.Register(sdk.Translator{Translate: sdk.Lower(translate)}) }

func translate(app *sdk.Object) {
	guards := sdk.RoutePolicy{}.APIKey(app.Spec.At("keysSecret").Text())
	if name := app.Spec.At("allowList"); name.IsSet() {
		// If the list is missing, Require reports that, and the route returns 503.
		list := app.Require("AllowList.example.com", app.Namespace, name)
		guards = guards.IPAllow(list.At("spec", "cidr").Text())
	}
	host := app.Spec.At("host")
	if host.Text() == "" {
		app.Error(host, "the host is missing", "set a name such as shop.example.com")
		return // After any other error, still add the route, so that it returns 503.
	}
	app.AddRoute(sdk.HTTPRoute{
		Name:      "app-" + app.Name,
		Parents:   []sdk.ParentRef{{Namespace: "default", Name: "public"}},
		Hostnames: []string{host.Text()},
		Rules:     []sdk.HTTPRule{{Backends: []sdk.BackendRef{{Name: app.Name, Port: 80}}}},
		Policies:  []sdk.RoutePolicy{guards},
	})
}
