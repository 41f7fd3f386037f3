package deploy_test

import (
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/dynamic"

	"github.com/chancery-gateway/chancery/runtime/deploy"
	"github.com/chancery-gateway/chancery/runtime/internal/server/webhook"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// webhookConfigurations returns the stored validating and mutating configuration.
func webhookConfigurations(t *testing.T, client *kubetest.Client) (all objectList) {
	for _, kind := range []string{"Validating", "Mutating"} {
		o := kubetest.Objects(t, []byte("{apiVersion: admissionregistration.k8s.io/v1, kind: "+kind+"WebhookConfiguration}"))[0]
		stored, err := client.Of(o).Get(t.Context(), "chancery", metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, stored)
	}
	return all
}

// webhookPaths returns the path of each stored webhook.
func webhookPaths(t *testing.T, client *kubetest.Client) (paths []string) {
	for _, o := range webhookConfigurations(t, client) {
		for _, hook := range o.Object["webhooks"].([]any) {
			path, _, _ := unstructured.NestedString(hook.(map[string]any), "clientConfig", "service", "path")
			paths = append(paths, path)
		}
	}
	return paths
}

// The second upgrade stands for the self-heal of Argo CD and Flux, which apply the same manifests again with one of kubectl's methods.
// The webhook server keeps running during the rollback, as a pod of this version does.
func TestEachInstallerKeepsTheSecretPathAndRollsBack(t *testing.T) {
	t.Parallel()
	testenv.Slow(t) // The gate has no kubectl.
	released := filepath.Dir(previousRelease(t))
	helmSteps := func(version string) [3]string {
		helm := kubetest.Program(t, "helm", "helm-"+version)
		const flags = " --namespace chancery --create-namespace --set admissionWebhook.failurePolicy=Fail"
		return [3]string{helm + " install chancery " + released + "/chart" + flags, helm + " upgrade chancery chart" + flags, helm + " rollback chancery 1 --namespace chancery"}
	}
	kubectlSteps := func(flags string) [3]string {
		apply := kubetest.Program(t, "kubectl", "kubectl-1.34.3-etcd-3.6.8") + " apply " + flags + " --filename "
		return [3]string{apply + released + "/install.yaml", apply + "install.yaml", apply + released + "/install.yaml"}
	}
	for name, steps := range map[string][3]string{
		"Helm 3": helmSteps(kubetest.HelmVersion()), "Helm 4": helmSteps(newestHelm),
		"client-side apply": kubectlSteps(""), "server-side apply": kubectlSteps("--server-side"),
	} {
		t.Run(name, func(t *testing.T) {
			config := kubetest.Dedicated(t).Config()
			client := kubetest.NewClient(t, config)
			client.Apply(string(deploy.CRDs))
			run := func(line string) {
				t.Helper()
				words := strings.Fields(line)
				command := exec.Command(words[0], words[1:]...)
				command.Env = []string{"HOME=" + t.TempDir(), "KUBECONFIG=" + kubetest.Kubeconfig(t, config)}
				if output, err := command.CombinedOutput(); err != nil {
					t.Fatalf("%s: %v\n%s", line, err, output)
				}
			}
			install, upgrade, rollBack := steps[0], steps[1], steps[2]
			run(install)
			oldPod := liveObject(t, client, "apps/v1", "Deployment", "chancery")
			run(upgrade)
			newPod := liveObject(t, client, "apps/v1", "Deployment", "chancery")
			testenv.Same(t, "reviews reach both pods", webhookSelects(t, client, oldPod) && webhookSelects(t, client, newPod), true)

			serveWebhook(t, dynamic.NewForConfigOrDie(config))
			isOwned := func(o *unstructured.Unstructured) bool {
				return slices.ContainsFunc(o.GetManagedFields(), func(e metav1.ManagedFieldsEntry) bool { return e.Manager == "chancery" })
			}
			testenv.Eventually(t, "every webhook has its path", func() bool {
				return !slices.Contains(webhookPaths(t, client), "") && !slices.ContainsFunc(webhookConfigurations(t, client), isOwned)
			})
			secret := webhookPaths(t, client)
			for i, path := range secret {
				if !strings.HasPrefix(path, webhook.Path+"/") && !strings.HasPrefix(path, webhook.MutationPath+"/") {
					t.Errorf("webhook %d has the path %q", i, path)
				}
			}
			versions := func() (all []string) {
				for _, o := range webhookConfigurations(t, client) {
					all = append(all, o.GetName(), asJSON(t, o.GetGeneration()))
				}
				return all
			}
			before := versions()
			run(upgrade)
			testenv.Equal(t, "generations after the same upgrade", versions(), before)

			run(rollBack)
			testenv.Equal(t, "paths after the rollback", webhookPaths(t, client), secret)
			testenv.Same(t, "reviews reach both pods after the rollback", webhookSelects(t, client, oldPod) && webhookSelects(t, client, newPod), true)
		})
	}
}

func liveObject(t *testing.T, client *kubetest.Client, apiVersion, kind, name string) *unstructured.Unstructured {
	o := kubetest.Objects(t, []byte("{apiVersion: "+apiVersion+", kind: "+kind+", metadata: {namespace: chancery}}"))[0]
	live, err := client.Of(o).Get(t.Context(), name, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return live
}

// webhookSelects reports whether the webhook's Service selects the pods of the Deployment.
func webhookSelects(t *testing.T, client *kubetest.Client, deployment *unstructured.Unstructured) bool {
	selector, _, _ := unstructured.NestedStringMap(liveObject(t, client, "v1", "Service", "chancery-webhook").Object, "spec", "selector")
	return labels.SelectorFromSet(selector).Matches(labels.Set(podTemplate(t, objectList{deployment}, deployment.GetName()).Labels))
}

// serveWebhook keeps the configurations up to date until the test ends.
func serveWebhook(t *testing.T, client dynamic.Interface) {
	log := slog.New(slog.DiscardHandler)
	server := &webhook.Server{
		Authority:     &webhook.Authority{Client: client, Namespace: "chancery", Name: webhook.Secret, Log: log},
		Configuration: webhook.Configuration, Log: log, Every: 100 * time.Millisecond,
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- server.Serve(t.Context(), l) }()
	t.Cleanup(func() { <-ended })
}

// policyReview is a dry run of a Policy whose warnings quote every HTTPRoute.
const policyReview = `{"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": {"uid": "1", "operation": "CREATE", "dryRun": true,
 "kind": {"group": "chancery.dev", "version": "v1alpha1", "kind": "Policy"}, "name": "quote", "namespace": "chancery",
 "object": {"apiVersion": "chancery.dev/v1alpha1", "kind": "Policy", "metadata": {"name": "quote", "namespace": "chancery"}, "spec": {"enforcement": "warn",
  "match": {"kinds": ["HTTPRoute"]}, "rego": "package chancery.admission.quote\ndeny contains json.marshal(input.object.spec.rules[0].filters) if true"}}}}`

// call sends a request without credentials, and returns the response. The status is 0 if there is none.
func call(method, url, body string) (status int, text string) {
	client := http.Client{Timeout: waitTimeout, Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}}
	request, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		return 0, ""
	}
	response, err := client.Do(request)
	if err != nil {
		return 0, ""
	}
	defer response.Body.Close()
	content, _ := io.ReadAll(response.Body) // A part of the body is enough for the callers.
	return response.StatusCode, string(content)
}
