// A Wasm module of phase attach. It sends the requests of every HTTPRoute and Ingress to a web application firewall.
package main

import "github.com/chancery-gateway/chancery/wasm/sdk"

type fields = map[string]any

func main() {}

func init() {
	sdk.Register(sdk.Translator{Translate: sdk.Attach("every route needs the firewall", protect)})
}

func protect(target *sdk.Target, out *sdk.Output) error {
	server := target.AddCluster(sdk.Backend{Namespace: "chancery", Service: "firewall", Endpoints: true}, nil)
	server.HTTP2 = true
	config := sdk.Message("envoy.extensions.filters.http.ext_proc.v3.ExternalProcessor", fields{
		"grpcService":    fields{"envoyGrpc": fields{"clusterName": server.Name, "authority": "firewall.chancery"}},
		"processingMode": fields{"requestBodyMode": "BUFFERED", "responseHeaderMode": "SKIP"},
		"messageTimeout": "5s",
		// The server must not move a request to a route whose guards have not checked it.
		"routeCacheAction": "RETAIN",
	})
	for _, route := range target.Routes {
		// With Guard, "chancery diff --access" reports the filter's removal.
		route.AddFeature(sdk.Feature{Custom: &sdk.CustomFilter{Name: "envoy.filters.http.ext_proc", Config: config, Guard: true}})
	}
	return nil
}
