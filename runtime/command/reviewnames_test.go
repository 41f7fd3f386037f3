package command

import "testing"

func TestReviewNamesTheServiceThatGainsAPlace(t *testing.T) {
	const file = "base/sso.yaml"
	guard := yamlObject("chancery.dev/v1alpha1", "RoutePolicy", "name: login",
		"spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: shop}], externalAuth: {http: {url: 'http://sso/check'}}}")
	service := yamlObject("v1", "Service", "name: sso", "spec:\n  selector: {app: sso}\n  ports: [{port: 80, targetPort: 4180}]")
	// Like the Service, the workload has no namespace.
	pods := yamlObject("apps/v1", "Deployment", "name: sso",
		"spec: {template: {metadata: {labels: {app: sso}}, spec: {containers: [{name: a, ports: [{name: http, containerPort: 4180}]}]}}}")
	text := service + pods + guard
	namedPort := editOfFile("name of the port", file, text, "targetPort: 4180", "targetPort: http", exitOK)
	otherDefault := namedPort
	otherDefault.name = "another default namespace"
	otherDefault.args = "base --default-namespace shop"
	runReviews(t, reviewedShop, []reviewCase{
		editOfFile("other Pods", file, text, "app: sso", "app: mock", exitErrors, "may widen: ",
			"cause: base/sso.yaml:6: spec.selector.app of Service/default/sso"),
		namedPort,
		otherDefault,
	})
}

func TestReviewFailsTheDeletionOfANamespaceThatAnUncheckedApplicationUses(t *testing.T) {
	const file = "base/blog.yaml"
	namespace := yamlObject("v1", "Namespace", "name: blog, labels: {team: blog}", "")
	tenant := yamlObject("chancery.dev/v1alpha1", "Tenant", "name: blog", "spec: {owner: a, namespaceSelector: {team: blog}, hosts: [blog.test]}")
	application := func(destination string) string {
		return yamlObject("argoproj.io/v1alpha1", "Application", "name: blog, namespace: argocd",
			"spec: {source: {repoURL: 'https://git.test/blog', path: k8s}, destination: {namespace: "+destination+"}}")
	}
	cases := []reviewCase{
		editOfFile("its destination", file, tenant+application("blog")+namespace, namespace, "", exitErrors, "namespace blog leaves"),
		editOfFile("another destination", file, tenant+application("wiki")+namespace, namespace, "", exitOK),
	}
	for i := range cases {
		cases[i].args = "base --follow"
	}
	runReviews(t, reviewedShop, cases)
}
