package deploy_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
)

// The cluster has the CRDs of the previous release.
func TestCheckNamesTheRoutesAboveTheHeapLimitBeforeAnUpgrade(t *testing.T) {
	t.Parallel()
	released := filepath.Dir(previousRelease(t))
	c := kubetest.Dedicated(t)
	client := kubetest.NewClient(t, c.Config())
	for _, file := range []string{"crds.yaml", "chart/definitions/own.yaml"} {
		definitions, err := os.ReadFile(filepath.Join(released, file))
		if err != nil {
			t.Fatal(err)
		}
		client.Apply(string(definitions))
	}
	tenant := func(fields string) string {
		return "{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: shop}, " +
			"spec: {owner: o, namespaces: [shop], hosts: [shop.test]" + fields + "}}"
	}
	var headers []string
	for i := range 60 {
		headers = append(headers, fmt.Sprintf("x-%d: %s", i, strings.Repeat("a", 4000)))
	}
	objects := []string{
		"{apiVersion: v1, kind: Namespace, metadata: {name: shop}}",
		"{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {selector: {app: web}, ports: [{port: 80}]}}",
		"{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: c}, spec: {controller: chancery.dev/ingress-controller}}",
		"{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: headers, namespace: shop}, spec: {targetRefs: " +
			"[{group: networking.k8s.io, kind: Ingress, name: site}], responseHeaders: {set: {" + strings.Join(headers, ", ") + "}}}}",
		tenant(""),
	}
	var paths []string
	for i := range 220 {
		paths = append(paths, fmt.Sprintf("{path: /%d, pathType: Exact, backend: {service: {name: web, port: {number: 80}}}}", i))
	}
	objects = append(objects, "{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: site, namespace: shop}, "+
		"spec: {ingressClassName: c, rules: [{host: shop.test, http: {paths: ["+strings.Join(paths, ", ")+"]}}]}}")
	client.Apply(strings.Join(objects, "\n---\n"))

	check := fmt.Sprintf("check --cluster --kubeconfig %s --context x --namespace default --default-listeners --envoy none --state-dir %s",
		kubetest.Kubeconfig(t, c.Config()), t.TempDir())
	runCommand(t, "", check, 1, "CH-TENANT-020", "Ingress/shop/site", "spec.responseHeaders of RoutePolicy/shop/headers")

	t.Log("The check applies the Tenant's own limit.")
	client.Apply(tenant(", maxRouteHeapMiB: 100"))
	runCommand(t, "", check, 1, "(100 MiB plus")
}
