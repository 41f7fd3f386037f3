package deploy_test

import (
	"bytes"
	"cmp"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"

	"github.com/chancery-gateway/chancery/runtime/internal/dev/healthtest"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// This file writes objects with Helm 4, with Flux's library, and in Argo CD's order.

type objectList = []*unstructured.Unstructured

type applier struct {
	t          *testing.T
	client     *kubetest.Client
	kubeconfig string
	home       string
	checks     healthtest.Checks
	// whileWaiting is called before each round of health checks.
	whileWaiting func()
}

func newApplier(t *testing.T, config *rest.Config) *applier {
	config.WarningHandler, config.QPS = rest.NoWarnings{}, -1
	return &applier{t: t, client: kubetest.NewClient(t, config), kubeconfig: kubetest.Kubeconfig(t, config), home: t.TempDir(),
		checks: healthtest.Read(t, "gitops/argocd.yaml", "gitops/flux.yaml"), whileWaiting: func() {}}
}

func (a *applier) check(err error) {
	a.t.Helper()
	if err != nil {
		a.t.Fatal(err)
	}
}

func (a *applier) runProgram(path string, args ...string) []byte {
	a.t.Helper()
	var errs bytes.Buffer
	cmd := exec.CommandContext(a.t.Context(), path, args...)
	cmd.Env, cmd.Stderr = []string{"HOME=" + a.home, "KUBECONFIG=" + a.kubeconfig, "GOGC=400"}, &errs
	out, err := cmd.Output()
	if err != nil {
		a.t.Fatalf("%s: %v\n%s", cmd, err, errs.Bytes())
	}
	return out
}

func (a *applier) runHelm(args ...string) []byte {
	return a.runProgram(kubetest.Program(a.t, "helm", "helm-4.2.0"), args...)
}

func (a *applier) stream(objects objectList) (text []byte) {
	for _, o := range objects {
		text = append(text, "---\n# "+objectID(o)+"\n"+asJSON(a.t, o.Object)+"\n"...)
	}
	return text
}

func objectID(o *unstructured.Unstructured) string {
	return o.GetKind() + "/" + o.GetNamespace() + "/" + o.GetName()
}

func staleObjects(before, after objectList) objectList {
	return slices.DeleteFunc(slices.Clone(before), func(old *unstructured.Unstructured) bool {
		return slices.ContainsFunc(after, func(o *unstructured.Unstructured) bool { return objectID(o) == objectID(old) })
	})
}

func (a *applier) syncWithHelm(objects objectList) {
	chart := a.t.TempDir()
	a.check(os.CopyFS(chart, fstest.MapFS{
		"Chart.yaml":         {Data: []byte("{apiVersion: v2, name: app, version: 1.0.0}")},
		"templates/all.yaml": {Data: a.stream(objects)},
	}))
	a.runHelm("upgrade", "--install", "app", chart, "--namespace", objects[0].GetNamespace(), "--disable-openapi-validation")
}

// syncWithFlux returns a line for each object that it has changed.
func (a *applier) syncWithFlux(before, after objectList) string {
	testenv.Slow(a.t) // flux-sync is built from source.
	apply, prune := write(a.t, a.stream(after)), write(a.t, a.stream(staleObjects(before, after)))
	return string(a.runProgram(kubetest.Program(a.t, "flux-sync", "flux-sync"), a.kubeconfig, apply, prune))
}

// syncLikeArgo prunes, applies each wave when the previous one is healthy, and then prunes the objects with PruneLast.
// options are the Application's syncOptions. It always applies on the server side.
func (a *applier) syncLikeArgo(before, after objectList, options ...string) {
	var last objectList
	for _, o := range inArgoOrder(staleObjects(before, after)) {
		own := strings.Split(o.GetAnnotations()["argocd.argoproj.io/sync-options"], ",")
		if slices.Contains(append(own, options...), "PruneLast=true") {
			last = append(last, o)
		} else {
			a.pruneObject(o)
		}
	}
	waves := map[int]objectList{}
	for _, o := range inArgoOrder(after) {
		isSynced := slices.ContainsFunc(before, func(old *unstructured.Unstructured) bool { return asJSON(a.t, old) == asJSON(a.t, o) })
		if isSynced && slices.Contains(options, "ApplyOutOfSyncOnly=true") {
			continue
		}
		wave, err := strconv.Atoi(cmp.Or(o.GetAnnotations()["argocd.argoproj.io/sync-wave"], "0"))
		a.check(err)
		waves[wave] = append(waves[wave], o)
	}
	var applied objectList
	for _, wave := range slices.Sorted(maps.Keys(waves)) {
		a.awaitHealth(applied, a.argoHealth)
		applied = waves[wave]
		a.client.Apply(string(a.stream(applied)))
	}
	if len(last) > 0 && len(applied) > 0 {
		time.Sleep(2 * time.Second) // Argo CD's delay between waves, in which a route can become unhealthy.
		a.awaitHealth(applied, a.argoHealth)
	}
	for _, o := range last {
		a.pruneObject(o)
	}
}

// inArgoOrder puts Kubernetes' own kinds first, and sorts custom objects only by name.
func inArgoOrder(objects objectList) objectList {
	kinds := strings.Fields("Namespace ServiceAccount Secret ConfigMap CustomResourceDefinition ClusterRole ClusterRoleBinding " +
		"Role RoleBinding Service Deployment IngressClass Ingress")
	slices.Reverse(kinds)
	return slices.SortedStableFunc(slices.Values(objects), func(a, b *unstructured.Unstructured) int {
		return cmp.Or(slices.Index(kinds, b.GetKind())-slices.Index(kinds, a.GetKind()), strings.Compare(a.GetName(), b.GetName()))
	})
}

func (a *applier) pruneObject(o *unstructured.Unstructured) {
	a.check(a.client.Of(o).Delete(a.t.Context(), o.GetName(), metav1.DeleteOptions{}))
}

func (a *applier) liveObject(o *unstructured.Unstructured) *unstructured.Unstructured {
	live, err := a.client.Of(o).Get(a.t.Context(), o.GetName(), metav1.GetOptions{})
	a.check(err)
	return live
}

func (a *applier) fluxHealth(o *unstructured.Unstructured) string {
	return a.checks.Flux(a.t, o.GetKind(), o.Object)
}

// argoHealth uses Flux's checks in place of Argo CD's own checks of Gateways and Ingresses.
func (a *applier) argoHealth(o *unstructured.Unstructured) string {
	if health := a.checks.Argo(a.t, o.GroupVersionKind().Group, o.GetKind(), o.Object); health != "" {
		return health
	}
	return a.fluxHealth(o)
}

func (a *applier) awaitHealth(objects objectList, health func(*unstructured.Unstructured) string) {
	var unhealthy *unstructured.Unstructured
	// A timeout ends the goroutine, so only a deferred call can report the last attempt.
	defer func() {
		if unhealthy != nil {
			a.t.Errorf("%s has the status %v", objectID(unhealthy), unhealthy.Object["status"])
		}
	}()
	if len(objects) == 0 {
		return
	}
	testenv.Eventually(a.t, "all objects are healthy", func() bool {
		a.whileWaiting()
		for _, o := range objects {
			unhealthy = a.liveObject(o)
			if result := health(unhealthy); result != "" && result != "Healthy" {
				time.Sleep(200 * time.Millisecond)
				return false
			}
		}
		unhealthy = nil
		return true
	})
}
