package compiler_test

import (
	"context"
	"fmt"
	"log"

	"github.com/chancery-gateway/chancery/runtime/compiler"
)

func ExampleCompile() {
	result, err := compiler.Compile(context.Background(), compiler.Options{Manifests: []byte(`
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: chancery}
spec: {controllerName: chancery.dev/gateway-controller}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: public, namespace: shop}
spec:
  gatewayClassName: chancery
  listeners: [{name: http, port: 8080, protocol: HTTP}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: old, namespace: shop}
spec:
  parentRefs: [{name: public}]
  hostnames: [old.example.com]
  rules:
  - filters: [{type: RequestRedirect, requestRedirect: {hostname: new.example.com}}]
`)})
	if err != nil {
		log.Fatal(err)
	}
	if result.HasErrors() {
		log.Fatal(result.Diagnostics)
	}
	for _, config := range result.Routes {
		for _, host := range config.VirtualHosts {
			for _, route := range host.Routes {
				if redirect := route.GetRedirect(); redirect != nil {
					fmt.Println(host.Domains[0], "redirects to", redirect.HostRedirect)
				}
			}
		}
	}
	// Output: old.example.com redirects to new.example.com
}

// A Rego policy denies the RoutePolicy that guards /admin. That path then fails closed.
func ExampleCompile_deniedGuard() {
	result, err := compiler.Compile(context.Background(), compiler.Options{
		Paths:    []string{"testdata/site.yaml", "testdata/denied.yaml"},
		Policies: []string{"testdata/guardrails"},
	})
	if err != nil {
		log.Fatal(err)
	}
	for _, d := range result.Diagnostics {
		if d.Policy != nil {
			fmt.Printf("%s %s: %s\n", d.Object.Kind, d.Object.Name, d.Message)
		}
	}
	for _, config := range result.Routes {
		for _, host := range config.VirtualHosts {
			for _, route := range host.Routes {
				if route.Match.GetPath() == "/admin" {
					fmt.Println("/admin returns", route.GetDirectResponse().GetStatus())
				}
			}
		}
	}
	// Output:
	// RoutePolicy office: the label owner is missing
	// /admin returns 503
}
