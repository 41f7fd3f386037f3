package deploy_test

import (
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/chancery-gateway/chancery/runtime/deploy"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

func TestChartRendersEnvoyGatewayValues(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, values, text string
		// kinds lists the objects that contain the text.
		kinds string
	}{
		{"no permission by default", "{}", "httproutefilters", ""},
		{"no webhook for an adopted class", "{envoyGateway: {enabled: true, classes: [a]}}", "gateway.envoyproxy.io", "ConfigMap ClusterRole ValidatingAdmissionPolicy"},
		{"webhook", "{envoyGateway: {enabled: true}}", "gateway.envoyproxy.io", "ConfigMap ClusterRole ValidatingAdmissionPolicy ValidatingWebhookConfiguration"},
		{"single namespace", "{envoyGateway: {enabled: true}, scope: {singleNamespace: true}}", "httproutefilters", "Role ValidatingAdmissionPolicy"},
		{"classes", "{envoyGateway: {enabled: true, classes: [a, b]}}", `"CHANCERY_ADOPT_GATEWAY_CLASSES","value":"a,b"`, "Deployment"},
		{"classes while disabled", "{envoyGateway: {classes: [a]}}", "CHANCERY_ADOPT_GATEWAY_CLASSES", ""},
		{"harmless extensions", "{envoyGateway: {enabled: true, harmlessExtensions: [shop/lua]}}", "shop/lua", "ConfigMap"},
		{"no harmless extensions", "{envoyGateway: {enabled: true}}", "harmlessExtensions", ""},
		{"settings", "{envoyGateway: {enabled: true, clientIds: {shop/login: id}}, ingressNginx: {enabled: true}}", "shop/login", "ConfigMap"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			var kinds []string
			for _, o := range rendered(t, "chancery", "chancery", c.values) {
				if strings.Contains(asJSON(t, o.Object), c.text) {
					kinds = append(kinds, o.GetKind())
				}
			}
			if got := strings.Join(kinds, " "); got != c.kinds {
				t.Errorf("%s is in %q, want %q", c.text, got, c.kinds)
			}
		})
	}
}

func TestChartKeepsTheCRDsThatTheWasmModuleReads(t *testing.T) {
	t.Parallel()
	client := kubetest.NewClient(t, kubetest.Dedicated(t).Config())
	read, unread := fmt.Sprintf(envoyGatewayCRD, "securitypolicies", "SecurityPolicy"), fmt.Sprintf(envoyGatewayCRD, "envoyproxies", "EnvoyProxy")
	client.Apply(read + unread)
	for _, o := range rendered(t, "chancery", "chancery", "{envoyGateway: {enabled: true}}") {
		if strings.HasPrefix(o.GetKind(), "ValidatingAdmissionPolicy") {
			client.Apply(asJSON(t, o.Object))
			defer client.Delete(asJSON(t, o.Object))
		}
	}
	tryDeletion := func(crd string) error {
		o := kubetest.Objects(t, []byte(crd))[0]
		return client.Of(o).Delete(t.Context(), o.GetName(), metav1.DeleteOptions{DryRun: []string{metav1.DryRunAll}})
	}
	testenv.Eventually(t, "the denial", func() bool {
		return strings.Contains(fmt.Sprint(tryDeletion(read)), "envoyGateway.enabled")
	})
	if err := tryDeletion(unread); err != nil {
		t.Errorf("the deletion of another CRD: %v", err)
	}
}

// TestChartEnablesEnvoyGateway runs a gateway with the Translator and the roles that the chart renders.
func TestChartEnablesEnvoyGateway(t *testing.T) {
	t.Parallel()
	config := kubetest.Dedicated(t).Config() // Other tests expect a cluster without these CRDs.
	client := kubetest.NewClient(t, config)
	client.Apply(string(deploy.CRDs))
	client.Apply(kubetest.GatewayAPI(t, "gatewayclasses", "gateways", "httproutes"))
	client.Apply(fmt.Sprintf(envoyGatewayCRD, "securitypolicies", "SecurityPolicy") +
		fmt.Sprintf(envoyGatewayCRD, "backendtrafficpolicies", "BackendTrafficPolicy") +
		fmt.Sprintf(envoyGatewayCRD, "clienttrafficpolicies", "ClientTrafficPolicy") +
		fmt.Sprintf(envoyGatewayCRD, "envoyextensionpolicies", "EnvoyExtensionPolicy") +
		fmt.Sprintf(envoyGatewayCRD, "backends", "Backend") +
		fmt.Sprintf(envoyGatewayCRD, "httproutefilters", "HTTPRouteFilter"))
	port := porttest.Free(t, 1)[0]
	client.Apply(fmt.Sprintf(envoyGatewaySite, port))

	objects := rendered(t, "chancery", "chancery", "{envoyGateway: {enabled: true, classes: [eg]}}")
	for _, o := range objects {
		if strings.Contains(o.GetKind(), "Role") {
			client.Apply(asJSON(t, o.Object))
		}
	}
	config.Impersonate.UserName = "system:serviceaccount:chancery:chancery"
	client.Allows(config.Impersonate.UserName, "", "watch", "gateway.envoyproxy.io", "httproutefilters")
	translator, _, _ := unstructured.NestedString(find(t, objects, "ConfigMap", "chancery-file-config").Object, "data", "ambassadorConfig")
	dir := t.TempDir()
	for name, data := range map[string][]byte{
		"config.yaml":        []byte(strings.Replace(translator, "/usr/share/chancery/modules/envoy-gateway", dir, 1)),
		"envoy-gateway.wasm": wasmtest.Example(t, "../../envoygateway", "1.0.0"),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o600); err != nil {
			t.Fatal(err)
		}
	}

	setPolicy := func(kind, fields string) {
		client.Apply(fmt.Sprintf(`{apiVersion: gateway.envoyproxy.io/v1alpha1, kind: %s, metadata: {name: web, namespace: default},
			spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], %s}}`, kind, fields))
	}
	setPassword := func(secret, password string) {
		hash := sha1.Sum([]byte(password))
		client.Apply(fmt.Sprintf(`{apiVersion: v1, kind: Secret, metadata: {name: %s, namespace: default}, stringData: {.htpasswd: "anna:{SHA}%s"}}`,
			secret, base64.StdEncoding.EncodeToString(hash[:])))
	}
	await := func(password string, status int) {
		t.Helper()
		testenv.Eventually(t, fmt.Sprintf("the password %q gets %d", password, status), func() bool {
			response, err := http.Get(fmt.Sprintf("http://anna:%s@127.0.0.1:%d/", password, port))
			return err == nil && response.Body.Close() == nil && response.StatusCode == status
		})
	}
	setPassword("staff", "first")
	setPassword("admins", "admin")
	setPolicy("SecurityPolicy", "basicAuth: {users: {name: staff}}")
	g := entrypoint(t, config, port, "--namespace", "chancery", "--config-dir", dir, "--adopt-gateway-classes", "eg", "--external-name-backends")
	g.ready()
	await("first", 202)
	await("second", 401)

	client.Apply(loopbackBackend)
	testenv.Eventually(t, "the rejection of the Backend", func() bool { return strings.Contains(g.log.String(), "has a loopback address") })

	setPassword("staff", "second")
	await("second", 202)
	await("first", 401)

	setPolicy("SecurityPolicy", "basicAuth: {users: {name: staff}}, apiKeyAuth: {}")
	await("second", 503)

	setPolicy("SecurityPolicy", "basicAuth: {users: {name: admins}}")
	await("admin", 202)
	await("second", 401)

	setClientAddress := func(fields string) {
		client.Apply(`{apiVersion: gateway.envoyproxy.io/v1alpha1, kind: ClientTrafficPolicy, metadata: {name: edge, namespace: default},
			spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: edge}], clientIPDetection: {` + fields + `}}}`)
	}
	setPolicy("SecurityPolicy", "authorization: {rules: [{action: Allow, principal: {clientCIDRs: [127.0.0.0/8]}}]}")
	for range 2 { // The previous version must not keep the route open.
		setClientAddress("customHeader: {name: x-client}")
		await("admin", 503)
		setClientAddress("xForwardedFor: {numTrustedHops: 1}")
		await("admin", 202)
	}

	setPolicy("BackendTrafficPolicy", "rateLimit: {local: {rules: [{limit: {requests: 1, unit: Hour}}]}}")
	await("admin", 429)

	setPolicy("EnvoyExtensionPolicy", "lua: [{inline: check}]")
	await("admin", 503)
}

const envoyGatewayCRD = `---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: %[1]s.gateway.envoyproxy.io}
spec:
  group: gateway.envoyproxy.io
  names: {plural: %[1]s, kind: %[2]s}
  scope: Namespaced
  versions: [{name: v1alpha1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
`

const loopbackBackend = `
apiVersion: gateway.envoyproxy.io/v1alpha1
kind: Backend
metadata: {name: local, namespace: default}
spec: {endpoints: [{ip: {address: 127.0.0.1, port: 9}}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: local, namespace: default}
spec:
  parentRefs: [{name: edge}]
  hostnames: [local.test]
  rules: [{backendRefs: [{group: gateway.envoyproxy.io, kind: Backend, name: local}]}]
`

const envoyGatewaySite = `
{apiVersion: v1, kind: Namespace, metadata: {name: chancery}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: eg}
spec: {controllerName: gateway.envoyproxy.io/gatewayclass-controller}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: edge, namespace: default}
spec: {gatewayClassName: eg, listeners: [{name: http, port: %d, protocol: HTTP}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: web, namespace: default}
spec:
  parentRefs: [{name: edge}]
  rules: [{filters: [{type: ExtensionRef, extensionRef: {group: gateway.envoyproxy.io, kind: HTTPRouteFilter, name: accepted}}]}]
---
apiVersion: gateway.envoyproxy.io/v1alpha1
kind: HTTPRouteFilter
metadata: {name: accepted, namespace: default}
spec: {directResponse: {statusCode: 202}}
`
