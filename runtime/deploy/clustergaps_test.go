package deploy_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
)

func TestClusterFlagComparesFluxObjectsAndAssumesNothing(t *testing.T) {
	c, client, ns, _ := newFixture(t)
	client.Apply(fluxCRD("kustomize", "Kustomization") + fluxCRD("helm", "HelmRelease"))
	object := func(apiVersion, kind, name, body string) string {
		return fmt.Sprintf("---\n{apiVersion: %s, kind: %s, metadata: {name: %s, namespace: %s}, %s}\n", apiVersion, kind, name, ns, body)
	}
	flux := object("kustomize.toolkit.fluxcd.io/v1", "Kustomization", "apps", "spec: {path: ./apps, postBuild: {substituteFrom: [{kind: ConfigMap, name: vars}]}}") +
		object("v1", "ConfigMap", "vars", "data: {OFFICE: 192.0.2.1}") +
		object("helm.toolkit.fluxcd.io/v1", "HelmRelease", "blog", "spec: {values: {tag: one, ingress: {hosts: [blog.test]}}}")
	diff := func(manifests string, exit int, texts ...string) {
		t.Helper()
		againstCluster(t, c.Config(), ns, manifests, "diff --access --cluster --envoy none -", exit, texts...)
	}
	diff(flux, 2, "Kustomization/"+ns+"/apps")
	client.Apply(flux)
	diff(flux, 0)
	diff(strings.Replace(flux, "tag: one", "tag: two", 1), 0)
	diff(strings.Replace(flux, "./apps", "./other", 1), 2, "Kustomization/"+ns+"/apps")
	diff(strings.Replace(flux, "192.0.2.1", "0.0.0.0/0", 1), 2, "ConfigMap/"+ns+"/vars")
	diff(strings.Replace(flux, "blog.test", "www.test", 1), 2, "HelmRelease/"+ns+"/blog")

	t.Log("A Service or Gateway that the cluster lacks is really missing.")
	client.Apply(kubetest.GatewayAPI(t, "gatewayclasses", "gateways", "httproutes"))
	const gatewayV1 = "gateway.networking.k8s.io/v1"
	route := object(gatewayV1, "HTTPRoute", "web", "spec: {parentRefs: [{name: edge}], rules: [{backendRefs: [{name: absent, port: 80}]}]}")
	gateway := object(gatewayV1, "Gateway", "edge", "spec: {gatewayClassName: gaps, listeners: [{name: l, port: 18080, protocol: HTTP}]}")
	const check = "check --cluster --envoy none --format json --adopt-gateway-classes gaps -"
	againstCluster(t, c.Config(), ns, route, check, 0, `"complete": true`)
	if out := againstCluster(t, c.Config(), ns, gateway+route, check, 0, `"complete": true`, "absent"); strings.Contains(out, "CH-FILE-303") {
		t.Errorf("the Service is assumed:\n%s", out)
	}
}

func fluxCRD(controller, kind string) string {
	return fmt.Sprintf(`---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: %[3]ss.%[1]s.toolkit.fluxcd.io}
spec:
  group: %[1]s.toolkit.fluxcd.io
  scope: Namespaced
  names: {kind: %[2]s, plural: %[3]ss}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
`, controller, kind, strings.ToLower(kind))
}
