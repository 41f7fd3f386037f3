package kube_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/client-go/rest"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/kube"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
)

// faultyCluster is a namespace with a Mapping, a Host and its Secret, behind a proxy that injects errors.
type faultyCluster struct {
	*kubetest.Proxy
	t       *testing.T
	client  *kubetest.Client
	options kube.Options
}

func newFaultyCluster(t *testing.T) *faultyCluster {
	c, client, ns := newFixture(t)
	client.Apply(fmt.Sprintf(oneMapping+`---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: h, namespace: %[2]s}, spec: {hostname: a, tlsSecret: {name: behind-proxy}}}
---
{apiVersion: v1, kind: Secret, metadata: {name: behind-proxy, namespace: %[2]s}, stringData: {tls.crt: a, tls.key: b}}
`, "m", ns, "/m/"))
	f := &faultyCluster{Proxy: kubetest.NewProxy(t, c), t: t, client: client, options: kube.Options{Config: c.Config(), Namespace: ns, Rescan: 200 * time.Millisecond}}
	f.options.Config.Host = f.URL
	return f
}

// awaitErrors waits until each resource has had n injected errors.
func (f *faultyCluster) awaitErrors(n int, resources ...string) {
	f.t.Helper()
	kubetest.Eventually(f.t, waitTimeout, fmt.Sprint("injected errors for ", resources), func(context.Context) bool {
		injected := f.Injected()
		return !slices.ContainsFunc(resources, func(r string) bool { return injected[r] < n })
	})
}

// briefly ends a fault before discovery accepts it as permanent, however long a busy machine takes for the rest of the test.
func briefly(fault kubetest.Fault) kubetest.Fault {
	first := sync.OnceValue(time.Now)
	return func(resource string, r *http.Request) int {
		status := fault(resource, r)
		if status != 0 && time.Since(first()) > 7*time.Second {
			return 0
		}
		return status
	}
}

func failing(status int, resources ...string) kubetest.Fault {
	return func(resource string, _ *http.Request) int {
		if slices.Contains(resources, resource) {
			return status
		}
		return 0
	}
}

// differences returns the objects whose content differs between snapshots.
func differences(a, b *snapshot.Snapshot) (refs []snapshot.Ref) {
	for _, c := range a.Changes(b) {
		if c.Old == nil || c.New == nil || c.Old.Hash != c.New.Hash {
			refs = append(refs, c.Ref())
		}
	}
	return refs
}

func staleCodes(w *watching) string {
	var all []string
	_, found := w.Stale()
	for _, d := range found {
		all = append(all, strings.TrimSpace(d.Code.ID+" "+d.Object.Kind))
	}
	return strings.Join(all, ", ")
}

func (w *watching) logged() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.log.String()
}

const (
	authServices = "authservices.getambassador.io"
	mappings     = "mappings.getambassador.io"
)

func TestErrorsDoNotChangeListedKinds(t *testing.T) {
	f := newFaultyCluster(t)
	w := start(t, f.options)
	w.first()
	w.Also([]snapshot.GroupKind{{Group: "apps", Kind: "Deployment"}})
	w.WatchPods()
	w.until("all kinds", func(s *snapshot.Snapshot) bool { return w.Listed() && s.PodsListed() })
	var watches []string
	kubetest.Eventually(t, waitTimeout, "the watches", func(context.Context) bool {
		watches = slices.Compact(f.Watches())
		return !slices.ContainsFunc([]string{"pods", "deployments.apps", "secrets", authServices, mappings}, func(r string) bool { return !slices.Contains(watches, r) })
	})
	before, n := w.now(), w.delivered()
	for i, status := range []int{403, 404, 410, 429, 500} {
		time.Sleep(time.Second) // a watch that has lasted resets the backoff, which shortens the test
		f.Inject(failing(status, watches...))
		f.awaitErrors(2, watches...)
		f.Inject(nil)
		kubetest.Eventually(t, waitTimeout, fmt.Sprint("the watches after error ", i), func(context.Context) bool { return len(slices.Compact(f.Watches())) >= len(watches) })
	}
	for _, omitted := range [][]string{{"/apis"}, {"/apis/getambassador.io/v3alpha1"}, {"/apis/apps/v1", "/apis/getambassador.io/v3alpha1", "/apis/getambassador.io/v2", "/apis/getambassador.io/v1"}} {
		f.Inject(failing(404, omitted...))
		f.awaitErrors(3, omitted...)
	}
	f.Inject(nil)
	f.client.Apply(fmt.Sprintf(oneMapping, "late", f.options.Namespace, "/late/"))
	w.until("a later Mapping", func(s *snapshot.Snapshot) bool { return mapping(s, f.options.Namespace, "late") != nil })
	for _, s := range w.since(n) {
		if codes(s) != "" {
			t.Errorf("a snapshot has the diagnostics %q", codes(s))
		}
		for _, c := range s.Changes(before) {
			if c.Ref().Name != "late" {
				t.Errorf("errors changed %s", c.Ref())
			}
		}
	}
}

func TestWatchListFallbackIsSilent(t *testing.T) {
	f := newFaultyCluster(t)
	f.Inject(func(_ string, r *http.Request) int {
		if r.URL.Query().Has("sendInitialEvents") {
			return http.StatusUnprocessableEntity
		}
		return 0
	})
	w := start(t, f.options)
	first := w.first()
	f.awaitErrors(1, authServices, mappings)
	if codes(first) != "" || w.logged() != "" {
		t.Errorf("diagnostics %q, log %q", codes(first), w.logged())
	}
}

func TestStaleReportsLastingErrors(t *testing.T) {
	t.Parallel()
	f := newFaultyCluster(t)
	f.options.Rescan = time.Hour
	w := start(t, f.options)
	w.first()
	for _, step := range []struct {
		want  string
		fault kubetest.Fault
	}{
		{"CH-KUBE-001 AuthService", failing(403, authServices)},
		{"CH-KUBE-007", func(string, *http.Request) int { return kubetest.Hang }}, // open watches stay open and silent
	} {
		f.Inject(step.fault)
		kubetest.Eventually(t, waitTimeout, step.want, func(context.Context) bool { age, _ := w.Stale(); return age > 0 && staleCodes(w) == step.want })
		f.Inject(nil)
		kubetest.Eventually(t, waitTimeout, "the recovery", func(context.Context) bool { age, found := w.Stale(); return age == 0 && found == nil })
	}
	if codes(w.now()) != "" {
		t.Errorf("a snapshot has the diagnostics %q", codes(w.now()))
	}
}

func TestFirstSnapshotWaitsOutTransientErrors(t *testing.T) {
	const crds = "customresourcedefinitions.apiextensions.k8s.io"
	versions := []string{"/apis/getambassador.io/v3alpha1", "/apis/getambassador.io/v2", "/apis/getambassador.io/v1"}
	f := newFaultyCluster(t)
	want := start(t, f.options).first()
	getting := func(status int, of string) kubetest.Fault {
		return func(resource string, r *http.Request) int {
			if resource == of && !strings.HasSuffix(r.URL.Path, "s") {
				return status
			}
			return 0
		}
	}
	faults := map[string]kubetest.Fault{
		"403 that RBAC does not confirm": failing(403, authServices, mappings),
		"403 from a starting server":     failing(403, mappings, "selfsubjectaccessreviews.authorization.k8s.io"),
		"404 for a built-in kind":        failing(404, "services"),
		"500":                            failing(500, mappings),
		"403 for a Secret":               getting(403, "secrets"),
		"404 for a Secret":               getting(404, "secrets"),
		"500 for a CRD":                  getting(500, crds),
		"discovery without a version":    failing(404, versions[0]),
		"discovery without a group":      failing(404, versions...),
		"no group and no CRDs":           briefly(failing(404, append(versions, crds)...)),
	}
	proxies, sources := map[string]*kubetest.Proxy{}, map[string]*watching{}
	for name, fault := range faults {
		o := f.options
		o.Config, proxies[name] = rest.CopyConfig(o.Config), kubetest.NewProxy(t, kubetest.Shared(t))
		o.Config.Host = proxies[name].URL
		proxies[name].Inject(fault)
		sources[name] = start(t, o)
	}
	// Stale reports an error only after a permanent one would have ended the wait.
	for _, name := range []string{"403 that RBAC does not confirm", "404 for a built-in kind"} {
		kubetest.Eventually(t, waitTimeout, name, func(context.Context) bool { return staleCodes(sources[name]) != "" || sources[name].now() != nil })
	}
	for name, p := range proxies {
		kubetest.Eventually(t, waitTimeout, name, func(context.Context) bool { return len(p.Injected()) > 0 })
		p.Inject(nil)
	}
	for name, w := range sources {
		if got := w.first(); differences(got, want) != nil || codes(got) != "" {
			t.Errorf("%s: the first snapshot differs in %v and has the diagnostics %q", name, differences(got, want), codes(got))
		}
	}
}

func TestRestartWaitsForKindsThatWereListed(t *testing.T) {
	f := newFaultyCluster(t)
	f.options.StateDir = t.TempDir()
	start(t, f.options).first()
	f.Inject(failing(403, authServices, "selfsubjectaccessreviews.authorization.k8s.io"))
	w := start(t, f.options)
	kubetest.Eventually(t, waitTimeout, "the longer wait", func(context.Context) bool { return strings.Contains(w.logged(), "kind="+authServices+" for=10m0s") })
	f.Inject(nil)
	if s := w.first(); codes(s) != "" {
		t.Errorf("the first snapshot has the diagnostics %q", codes(s))
	}
}
