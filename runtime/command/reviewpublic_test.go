package command

import (
	"strings"
	"testing"
)

func TestGatewayThatMayBecomePublicNeedsAnApproval(t *testing.T) {
	const (
		file     = "base/gateway.yaml"
		own      = "gatewayClassName: chancery"
		public   = "a Gateway may get a public address"
		private  = "addresses: [{value: 10.0.0.5}], "
		internal = "infrastructure: {annotations: {networking.gke.io/load-balancer-type: Internal}}, "
	)
	with := func(fields string) string { return strings.Replace(reviewedShop[file], own, fields+own, 1) }
	inClass := func(name string) string { return strings.Replace(with(""), own, "gatewayClassName: "+name, 1) }
	class := func(controller string) string {
		return yamlObject(gatewayV1, "GatewayClass", "name: office", "spec: {controllerName: "+controller+"/gateway-controller}")
	}
	ofOwnGateway := []reviewCase{
		editOfFile("public address", file, with(private), "10.0.0.5", "203.0.113.10", exitUsage, public),
		editOfFile("further address", file, with(private), "5}", "5}, {value: 203.0.113.10}", exitUsage, public),
		editOfFile("no address", file, with(private), private, "", exitUsage, public),
		editOfFile("no annotation", file, with(internal), internal, "", exitUsage, public),
		editOfFile("other private address", file, with(private), "10.0.0.5", "100.64.0.6", exitOK),
		editOfFile("other public address", file, with("addresses: [{value: 203.0.113.9}], "), "113.9", "113.10", exitOK),
		editOfFile("cost label", file, with(internal), "{annotations", "{labels: {team: a}, annotations", exitOK),
		editOfFile("DNS annotation", file, with(internal), "Internal", "Internal, external-dns.alpha.kubernetes.io/ttl: '60'", exitOK),
	}
	runReviews(t, reviewedShop, append(ofOwnGateway,
		editOfFile("from another controller", file, inClass("gke-l7-rilb"), "gke-l7-rilb", "chancery", exitUsage, public),
		editOfFile("controller of the class", file, inClass("office")+class("example.com"), "example.com", "chancery.dev", exitUsage, public),
		editOfFile("between own classes", file, inClass("office")+class("chancery.dev"), "Name: office", "Name: chancery", exitOK),
	))
	for _, c := range ofOwnGateway {
		t.Run("diff, "+c.name, func(t *testing.T) {
			quiet(t)
			route := reviewedShop["base/shop.yaml"]
			sides := writeFile(t, "a.yaml", c.base[file]+route) + " " + writeFile(t, "a.yaml", c.change[file]+route)
			expectCommand(t, "", "diff --access --gateway-service-template chancery "+sides, c.exit)
		})
	}
}
