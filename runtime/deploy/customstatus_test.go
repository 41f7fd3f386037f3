package deploy_test

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

func exampleCRD(kind string) string {
	return fmt.Sprintf(`---
{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: %[2]ss.example.com},
 spec: {group: example.com, scope: Namespaced, names: {kind: %[1]s, plural: %[2]ss}, versions: [{name: v1, served: true, storage: true,
  subresources: {status: {}}, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}
`, kind, strings.ToLower(kind))
}

// The gateway has the chart's role and webhook.
func TestHelmInstallsCustomKindsAndKubectlWaits(t *testing.T) {
	c := kubetest.Dedicated(t)
	client, ports, dir := kubetest.NewClient(t, c.Config()), porttest.Free(t, 2), t.TempDir()
	const app = `{apiVersion: example.com/v1, kind: App, metadata: {name: web, namespace: default}, spec: {host: shop.test, keysSecret: keys, allowList: office}}`
	err := os.CopyFS(dir, fstest.MapFS{
		"app.wasm":                {Data: wasmtest.Example(t, "app", "1.0.0")},
		"shop/Chart.yaml":         {Data: []byte("{apiVersion: v2, name: shop, version: 1.0.0}")},
		"shop/templates/app.yaml": {Data: []byte("# The App comes before its AllowList.\n" + app)},
		"shop/templates/list.yaml": {Data: []byte(`apiVersion: example.com/v1
kind: AllowList
metadata: {name: office, annotations: {helm.sh/hook: post-install}}
spec: {cidr: 127.0.0.0/8}`)},
	})
	if err != nil {
		t.Fatal(err)
	}
	client.Apply(string(modules.Definition) + exampleCRD("App") + exampleCRD("AllowList"))
	client.Apply(kubetest.GatewayAPI(t, "gatewayclasses", "gateways", "httproutes"))
	client.Apply(fmt.Sprintf(`---
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: c}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: public, namespace: default}, spec: {gatewayClassName: c, listeners: [{name: http, port: %d, protocol: HTTP}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: default}, spec: {ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Secret, metadata: {name: keys, namespace: default}, stringData: {api-keys: "anna:open-sesame"}}
---
{apiVersion: chancery.dev/v1alpha1, kind: Translator, metadata: {name: app, namespace: default}, spec: {source: {file: %q},
 grant: {phases: [lower], reads: ["*"], writes: [{kind: "*"}], namespaces: ["*"], status: [App.example.com], limits: {milliseconds: 60000}}}}
`, ports[0], filepath.Join(dir, "app.wasm")))
	for _, o := range rendered(t, "edge", "default", "moduleKinds: [{apiGroup: example.com, resources: [apps, allowlists], status: true}]") {
		hooks, _ := o.Object["webhooks"].([]any)
		for _, hook := range hooks {
			hook.(map[string]any)["clientConfig"] = map[string]any{"url": fmt.Sprintf("https://127.0.0.1:%d", ports[1])}
		}
		if hooks != nil || strings.Contains(o.GetKind(), "Role") {
			if _, err := client.TryApply(o); err != nil {
				t.Fatal(err)
			}
		}
	}
	config := c.Config()
	config.Impersonate = rest.ImpersonationConfig{UserName: "system:serviceaccount:default:edge-chancery"}
	client.Allows(config.Impersonate.UserName, "default", "watch", "example.com", "apps")
	g := entrypoint(t, config, ports[0], "--namespace", "default", "--webhook-address", fmt.Sprintf("127.0.0.1:%d", ports[1]))
	g.ready()
	invalid := kubetest.Objects(t, []byte(strings.Replace(app, "keysSecret", "other", 1)))[0]
	kubetest.Eventually(t, waitTimeout, "the webhook rejects an error", func(ctx context.Context) bool {
		_, err := client.Of(invalid).Create(ctx, invalid, metav1.CreateOptions{DryRun: []string{"All"}})
		return err != nil && strings.Contains(err.Error(), "the field is not supported")
	})

	kubeconfig := []string{"--kubeconfig", kubetest.Kubeconfig(t, c.Config()), "--namespace", "default"}
	kubectl := func(args string) string {
		t.Helper()
		all := slices.Concat(kubeconfig, []string{"--cache-dir", dir}, strings.Fields(args))
		out, err := exec.CommandContext(t.Context(), kubetest.Program(t, "kubectl", "kubectl-1.34.3-etcd-3.6.8"), all...).CombinedOutput()
		if err != nil {
			t.Fatalf("kubectl %s: %v\n%s\n%s", args, err, out, g.log)
		}
		return string(out)
	}
	expect := func(condition string, status int, event string) {
		t.Helper()
		kubectl("wait app/web --timeout=90s --for=condition=" + condition)
		kubetest.Eventually(t, waitTimeout, fmt.Sprint("status ", status, " and the Event ", event), func(ctx context.Context) bool {
			request, _ := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("http://%s:%d/", g.host, g.port), nil)
			request.Host, request.Close = "shop.test", true
			response, err := http.DefaultClient.Do(request)
			if err != nil || response.Body.Close() != nil || response.StatusCode != status {
				return false
			}
			return strings.Contains(kubectl("get events --field-selector involvedObject.kind=App"), event)
		})
	}
	if _, err := helm(t, append([]string{"install", "shop", filepath.Join(dir, "shop")}, kubeconfig...)...); err != nil {
		t.Fatal(err)
	}
	expect("Ready", http.StatusUnauthorized, "")
	if status := kubectl("get allowlist/office -o jsonpath={.status}"); status != "" {
		t.Errorf("a kind outside grant.status has the status %s", status)
	}
	for args, want := range map[string]string{"app/web": "removes a route of App/default/web", "translator/app": "the effect on routes is not known"} {
		if out := kubectl("delete --dry-run=server " + args); !strings.Contains(out, want) {
			t.Errorf("deleting %s does not warn %q:\n%s", args, want, out)
		}
	}
	list := kubetest.Objects(t, []byte(`{apiVersion: example.com/v1, kind: AllowList, metadata: {name: office, namespace: default}, spec: {cidr: 127.0.0.0/8, depth: 1}}`))[0]
	if _, err := client.TryApply(list); err == nil || !strings.Contains(err.Error(), "AllowList/default/office spec.depth") {
		t.Errorf("an unsupported field in a looked-up object gives %v", err)
	}
	kubectl("delete service/web")
	expect("Ready=false", http.StatusUnauthorized, "Service default/web")
	kubectl("delete allowlist/office")
	expect("ResolvedRefs=false", http.StatusServiceUnavailable, "AllowList office does not exist")
	kubectl("wait app/web --timeout=90s --for=condition=Accepted")

	kubectl("delete validatingwebhookconfigurations --all")
	kubetest.Eventually(t, waitTimeout, "the looked-up object gets an Event", func(context.Context) bool {
		_, err := client.TryApply(list)
		return err == nil && strings.Contains(kubectl("get events --field-selector involvedObject.kind=AllowList"), "spec.depth")
	})
}
