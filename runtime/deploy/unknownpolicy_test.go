package deploy_test

import (
	"fmt"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
)

func TestCheckFindsUnknownPoliciesInTheCluster(t *testing.T) {
	t.Parallel()
	config := kubetest.Dedicated(t).Config() // In the shared cluster, check would inherit the settings of another test.
	kubetest.NewClient(t, config).Apply(`
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: loginpolicies.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: LoginPolicy, plural: loginpolicies}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
---
apiVersion: example.com/v1
kind: LoginPolicy
metadata: {name: staff, namespace: default}
spec: {targetRefs: [{kind: Gateway, name: lan}]}
`)
	const local = `
{apiVersion: v1, kind: Service, metadata: {name: payroll}, spec: {ports: [{port: 80}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: lan}, spec: {gatewayClassName: old, listeners: [{name: l, port: 80, protocol: HTTP}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: payroll}, spec: {parentRefs: [{name: lan}], rules: [{backendRefs: [{name: payroll, port: 80}]}]}}
`
	line := fmt.Sprintf("check --cluster --envoy none --kubeconfig %s --state-dir %s --adopt-gateway-classes old -", kubetest.Kubeconfig(t, config), t.TempDir())
	runCommand(t, local, line, 2, "LoginPolicy/default/staff", "stay open: HTTPRoute/default/payroll")
}
