package command

import "testing"

func TestReviewOfARouteThatRemovesAnotherHostsIdentityHeader(t *testing.T) {
	admin := yamlObject(gatewayV1, "HTTPRoute", "name: admin",
		"spec: {parentRefs: [{name: public, namespace: edge}], hostnames: [admin.example.com], rules: [{backendRefs: [{name: blog, port: 80}]}]}") +
		yamlObject("chancery.dev/v1alpha1", "RoutePolicy", "name: password",
			"spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: admin}], basicAuth: {secretRef: {name: users}, userHeader: x-user}}")
	base := fileTexts{"base/admin.yaml": admin, "base/blog.yaml": deployedRoute("blog", "blog.example.com")}
	runReviews(t, reviewedShop, []reviewCase{
		{name: "gains a guard", base: base, change: fileTexts{"base/guard.yaml": officeGuard("blog", "192.0.2.0/24")}, want: []string{"Passed"}},
		{name: "strangers can send it again", base: base, script: "rm base/admin.yaml", exit: exitErrors, want: []string{"request header x-user"}},
	})
}
