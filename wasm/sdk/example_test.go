package sdk_test

import (
	"encoding/json"
	"fmt"

	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/sdk"
)

// An App becomes an HTTPRoute that admits only the addresses of an AllowList.
func ExampleLower() {
	translate := func(app *sdk.Object) {
		list := app.Require("AllowList.example.com", app.Namespace, app.Spec.At("allowList"))
		app.AddRoute(sdk.HTTPRoute{
			Name:      "app-" + app.Name,
			Parents:   []sdk.ParentRef{{Namespace: "chancery", Name: "public"}},
			Hostnames: []string{app.Spec.At("host").Text()},
			Rules:     []sdk.HTTPRule{{Backends: []sdk.BackendRef{{Name: app.Name, Port: 80}}}},
			Policies:  []sdk.RoutePolicy{sdk.RoutePolicy{}.IPAllow(list.At("spec", "ranges").Texts()...)},
		})
	}
	sdk.Register(sdk.Translator{Translate: sdk.Lower(translate)})

	// In a test, the objects to look up are read-only items of the request.
	var response abi.Response
	_ = json.Unmarshal(sdk.Run([]byte(`{"phase": "lower", "unit": "App.example.com", "items": [
		{"kind": "App.example.com", "namespace": "shop", "name": "web", "value": {"spec": {"host": "shop.example.com", "allowList": "office"}}},
		{"kind": "AllowList.example.com", "namespace": "shop", "name": "office", "readOnly": true, "value": {"spec": {"ranges": ["192.0.2.0/24"]}}}]}`)), &response)
	for _, op := range response.Operations {
		fmt.Println(op.Op, op.Kind, op.Name)
	}
	// Output:
	// add RoutePolicy.chancery.dev app-web-0
	// add HTTPRoute.gateway.networking.k8s.io app-web
}

// Every route of a virtual host gets a response header.
func ExampleEdit() {
	sdk.Register(sdk.Translator{Translate: func(in *sdk.Input, out *sdk.Output) error {
		return sdk.Edit(out, in.Items[0], "pages must not be framed", func(host *sdk.VirtualHost) error {
			for _, route := range host.Routes {
				route.ResponseHeaders.Set("x-frame-options", "DENY")
			}
			return nil
		})
	}})

	var response abi.Response
	_ = json.Unmarshal(sdk.Run([]byte(`{"phase": "ir", "unit": "any", "items": [
		{"kind": "ir/VirtualHost", "name": "shop", "value": {"name": "shop", "routes": [{"name": "web"}]}}]}`)), &response)
	step := response.Operations[0].Patch[0]
	fmt.Println(step.Op, step.Path)
	// Output: add /routes/0/responseHeaders
}

func ExampleField_Unread() {
	var item sdk.Item
	item.Value = []byte(`{"spec": {"host": "shop.example.com", "alowList": "office"}}`)
	spec := item.Field("spec")
	fmt.Printf("%q %q\n", spec.At("host").Text(), spec.At("allowList").Text())
	for _, f := range spec.Unread() {
		fmt.Println("not read:", f.Path())
	}
	// Output:
	// "shop.example.com" ""
	// not read: spec.alowList
}
