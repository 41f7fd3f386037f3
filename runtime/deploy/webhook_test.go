package deploy_test

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// warnings collects the API server's warnings.
type warnings struct {
	mu  sync.Mutex
	all []string
}

func (w *warnings) HandleWarningHeader(_ int, _ string, text string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.all = append(w.all, text)
}

func (w *warnings) take() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	all := strings.Join(w.all, "\n")
	w.all = nil
	return all
}

// hook sends all objects of one namespace to the webhook, and admits none without a review.
const hook = `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: chancery}
webhooks:
- name: admission.chancery.dev
  admissionReviewVersions: [v1]
  sideEffects: None
  failurePolicy: Fail
  matchPolicy: Exact
  timeoutSeconds: 30
  clientConfig: {url: "https://127.0.0.1:%[1]d"}
  namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: %[2]s}}
  rules:
  - {apiGroups: [getambassador.io, chancery.dev], apiVersions: ["*"], operations: [CREATE, UPDATE, DELETE], resources: ["*"], scope: Namespaced}
  - {apiGroups: [networking.k8s.io], apiVersions: ["*"], operations: [CREATE, UPDATE, DELETE], resources: [ingresses], scope: Namespaced}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: chancery}
webhooks:
- name: mutation.chancery.dev
  admissionReviewVersions: [v1]
  sideEffects: None
  failurePolicy: Fail
  matchPolicy: Exact
  reinvocationPolicy: IfNeeded
  timeoutSeconds: 30
  clientConfig: {url: "https://127.0.0.1:%[1]d"}
  namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: %[2]s}}
  rules: [{apiGroups: [getambassador.io, chancery.dev], apiVersions: ["*"], operations: [CREATE, UPDATE], resources: ["*"], scope: Namespaced}]
`

// author applies objects that a running webhook reviews.
type author struct {
	*kubetest.Client
	t      testing.TB
	ns     string
	hook   string
	warned *warnings
}

// guarded starts Chancery as the namespace's webhook, and waits until the API server calls it.
func guarded(t *testing.T, c *kubetest.Cluster, client *kubetest.Client, ns string, port int, args ...string) (*gateway, *author) {
	t.Helper()
	at := porttest.Free(t, 1)[0]
	g := entrypoint(t, c.Config(), port, append([]string{"--namespace", ns, "--single-namespace", "--webhook-address", fmt.Sprintf("127.0.0.1:%d", at)}, args...)...)
	g.ready()
	return g, guard(t, c, client, ns, at)
}

// guard registers the webhook on the port for all objects of the namespace.
func guard(t testing.TB, c *kubetest.Cluster, client *kubetest.Client, ns string, at int) *author {
	t.Helper()
	a := &author{t: t, ns: ns, hook: fmt.Sprintf(hook, at, ns), warned: &warnings{}}
	client.Apply(a.hook)
	t.Cleanup(func() { client.Delete(a.hook) })
	config := c.Config()
	config.WarningHandler = a.warned
	a.Client = kubetest.NewClient(t, config)
	a.awaitWebhook()
	return a
}

// editHook changes the stored validating webhook. Applying the manifest again would remove the secret path from its URL.
func (a *author) editHook(edit func(hook map[string]any)) {
	a.t.Helper()
	configurations := a.Of(kubetest.Objects(a.t, []byte(a.hook))[0])
	testenv.Eventually(a.t, "the webhook is edited without a conflict", func() bool {
		o, err := configurations.Get(a.t.Context(), "chancery", metav1.GetOptions{})
		if err != nil {
			return false
		}
		edit(o.Object["webhooks"].([]any)[0].(map[string]any))
		_, err = configurations.Update(a.t.Context(), o, metav1.UpdateOptions{})
		return err == nil
	})
}

// awaitWebhook waits until the API server calls the webhook, for which Chancery must have written its CA and path to the configuration.
func (a *author) awaitWebhook() {
	a.t.Helper()
	kubetest.Eventually(a.t, waitTimeout, "the API server calls the webhook", func(context.Context) bool {
		_, err := a.try(a.object("v3alpha1", "Mapping", "probe", `hostname: "*", prefix: "/(", prefix_regex: true, service: s`))
		return err != nil && strings.Contains(err.Error(), "CH-MAPPING-002")
	})
	a.warned.take()
}

func (a *author) object(version, kind, name, spec string) *unstructured.Unstructured {
	return kubetest.Objects(a.t, fmt.Appendf(nil, "{apiVersion: getambassador.io/%s, kind: %s, metadata: {name: %s, namespace: %s}, spec: {%s}}", version, kind, name, a.ns, spec))[0]
}

// try applies an object without storing it, and returns the warnings.
func (a *author) try(o *unstructured.Unstructured) (string, error) {
	a.t.Helper()
	a.warned.take()
	body, err := json.Marshal(o)
	if err != nil {
		a.t.Fatal(err)
	}
	force := true
	_, err = a.Of(o).Patch(a.t.Context(), o.GetName(), types.ApplyPatchType, body, metav1.PatchOptions{FieldManager: "kubetest", Force: &force, DryRun: []string{"All"}})
	return a.warned.take(), err
}

//test:race
func TestAdmission(t *testing.T) {
	c, client, ns, port := newFixture(t)
	_, author := guarded(t, c, client, ns, port)
	mapping := func(version, name, spec string) *unstructured.Unstructured {
		return author.object(version, "Mapping", name, spec)
	}
	for _, x := range []struct {
		name, version, spec string
		refused, warned     string
	}{
		{"good", "v3alpha1", `hostname: "*", prefix: /a/, service: "http://127.0.0.1:1"`, "", ""},
		{"good v2", "v2", `prefix: /b/, service: "127.0.0.1:1", headers: {a: true}`, "", ""},
		{"regex", "v3alpha1", `hostname: "*", prefix: "/(", prefix_regex: true, service: "http://127.0.0.1:1"`, "CH-MAPPING-002", ""},
		{"type in v2", "v2", `prefix: [/c/], service: s`, ".spec.prefix", ""},
		{"typing mistake", "v3alpha1", `hostname: "*", prefix: /d/, prefx: /, service: "http://127.0.0.1:1"`, "", `unknown field "prefx"`},
	} {
		t.Run(x.name, func(t *testing.T) {
			o := mapping(x.version, strings.ReplaceAll(x.name, " ", "-"), x.spec)
			reported, err := author.try(o)
			_, again := author.TryApply(o)
			for _, err := range []error{err, again} {
				if x.refused == "" && err != nil || x.refused != "" && (err == nil || !strings.Contains(err.Error(), x.refused)) {
					t.Errorf("the response is %v, not %q", err, x.refused)
				}
			}
			if x.refused != "" {
				return
			}
			reported, summed, _ := strings.Cut(reported, "Mapping/"+ns+"/"+o.GetName()+": would ")
			reported, _, exposed := strings.Cut(reported, "Mapping/"+ns+"/"+o.GetName()+": access exposed: GET ")
			if !exposed || !strings.Contains(reported, x.warned) || x.warned == "" && reported != "" || summed != "add 1, change 0 and remove 0 routes; no connection would be drained" {
				t.Errorf("the warnings are %q and %q, not %q", reported, summed, x.warned)
			}
			if reported := author.warned.take(); !strings.Contains(reported, x.warned) || x.warned == "" && reported != "" {
				t.Errorf("the warnings for the stored object are %q, not %q", reported, x.warned)
			}
		})
	}
	t.Run("labels of a wrong object may change", func(t *testing.T) {
		// This object was stored before the webhook existed.
		client.Delete(author.hook)
		wrong := mapping("v3alpha1", "wrong", `hostname: "*", prefix: "/(", prefix_regex: true, service: s`)
		kubetest.Eventually(t, waitTimeout, "it is stored", func(context.Context) bool {
			_, err := client.TryApply(wrong)
			return err == nil
		})
		kubetest.Eventually(t, waitTimeout, "its status reports the error", func(context.Context) bool { return state(t, client, "Mapping", ns, "wrong") == "Inactive" })
		client.Apply(author.hook)
		author.awaitWebhook()
		patch := []byte(`{"metadata": {"labels": {"a": "b"}}}`)
		if _, err := author.Of(wrong).Patch(t.Context(), "wrong", types.MergePatchType, patch, metav1.PatchOptions{}); err != nil {
			t.Error(err)
		}
	})
}

var _ rest.WarningHandler = (*warnings)(nil)
