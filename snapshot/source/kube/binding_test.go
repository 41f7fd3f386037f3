package kube_test

import (
	"context"
	"fmt"
	"log/slog"
	"runtime"
	"slices"
	"strings"
	"testing"

	"k8s.io/client-go/rest"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/secretreach"
	"github.com/chancery-gateway/chancery/snapshot/source/kube"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

const rbac = "rbac.authorization.k8s.io"

// boundCluster has an installation that may read everything but Secrets, and those of its own namespace. Its namespace, user, role
// for Secrets and RoleBindings all have the same name.
type boundCluster struct {
	*kubetest.Client
	t       testing.TB
	cluster *kubetest.Cluster
	name    string
}

func newBoundCluster(t testing.TB) *boundCluster {
	cluster, client, name := newFixture(t)
	c := &boundCluster{Client: client, t: t, cluster: cluster, name: name}
	var rules []string
	for _, r := range kube.Resources() {
		if r.Name != "secrets" {
			rules = append(rules, fmt.Sprintf("{apiGroups: [%q], resources: [%q], verbs: [get, list, watch]}", r.Group, r.Name))
		}
	}
	rules = append(rules, "{apiGroups: [apiextensions.k8s.io], resources: [customresourcedefinitions], verbs: [get, list, watch]}")
	c.grant("objects", strings.Join(rules, ", "))
	c.Apply(secretRole(name, "get, list, watch") + c.binding(name, name, name))
	c.Apply(fmt.Sprintf(oneSecret, "site", name, "Opaque", name))
	c.Allows(name, "", "watch", "", "services")
	c.Allows(name, name, "watch", "", "secrets")
	return c
}

func secretRole(name, verbs string) string {
	return fmt.Sprintf("---\n{apiVersion: %s/v1, kind: ClusterRole, metadata: {name: %s}, rules: [{apiGroups: [''], resources: [secrets], verbs: [%s]}]}\n",
		rbac, name, verbs)
}

// grant gives the installation rights in the whole cluster.
func (c *boundCluster) grant(suffix, rules string) {
	c.Apply(fmt.Sprintf(`{apiVersion: %[1]s/v1, kind: ClusterRole, metadata: {name: %[2]s-%[3]s}, rules: [%[4]s]}
---
{apiVersion: %[1]s/v1, kind: ClusterRoleBinding, metadata: {name: %[2]s-%[3]s}, subjects: [{kind: User, name: %[2]s}],
 roleRef: {apiGroup: %[1]s, kind: ClusterRole, name: %[2]s-%[3]s}}`, rbac, c.name, suffix, rules))
}

// allowBindings grants the rule of the chart. Allows cannot name an object, so it waits for a second rule of the same role.
func (c *boundCluster) allowBindings() {
	c.grant("bindings", fmt.Sprintf("{apiGroups: [%s], resources: [rolebindings], verbs: [list, watch], resourceNames: [%s]}, ", rbac, c.name)+
		"{apiGroups: [''], resources: [nodes], verbs: [get]}")
	c.Allows(c.name, "", "get", "", "nodes")
}

func (c *boundCluster) binding(namespace, role, user string) string {
	return fmt.Sprintf("---\n{apiVersion: %[1]s/v1, kind: RoleBinding, metadata: {name: %[2]s, namespace: %[3]s}, subjects: [{kind: User, name: %[5]s}], "+
		"roleRef: {apiGroup: %[1]s, kind: ClusterRole, name: %[4]s}}\n", rbac, c.name, namespace, role, user)
}

// team creates a namespace whose Secret "site" has the namespace's name as its certificate.
func (c *boundCluster) team(suffix string) string {
	namespace := c.name + "-" + suffix
	c.Apply("{apiVersion: v1, kind: Namespace, metadata: {name: " + namespace + "}}\n" + fmt.Sprintf(oneSecret, "site", namespace, "Opaque", namespace))
	return namespace
}

func (c *boundCluster) boundTeam(suffix string) string {
	namespace := c.team(suffix)
	c.Apply(c.binding(namespace, c.name, c.name))
	c.Allows(c.name, namespace, "watch", "", "secrets")
	return namespace
}

func (c *boundCluster) options() kube.Options {
	config := c.cluster.Config()
	config.Impersonate = rest.ImpersonationConfig{UserName: c.name}
	return kube.Options{Config: config, SecretNamespace: c.name, SecretBinding: c.name, AllSecrets: true}
}

// reachOf returns the certificate of a namespace's Secret, or why that is out of reach.
func reachOf(s *snapshot.Snapshot, namespace string) string {
	text := crt(s, namespace, "site")
	if err := secretreach.Check(snapshot.NewView(s), namespace); err != nil {
		text += "(" + err.Error() + ")"
	}
	return text
}

func (w *watching) untilReach(namespace, prefix string) {
	w.t.Helper()
	w.until(namespace+" has "+prefix, func(s *snapshot.Snapshot) bool { return strings.HasPrefix(reachOf(s, namespace), prefix) })
}

func expectReach(t *testing.T, s *snapshot.Snapshot, prefixes map[string]string) {
	t.Helper()
	for namespace, want := range prefixes {
		if got := reachOf(s, namespace); !strings.HasPrefix(got, want) || want == "" && got != "" {
			t.Errorf("namespace %s has %q, want %q", namespace, got, want)
		}
	}
}

const (
	unbound  = "(namespace "
	denied   = "(the gateway may not list the Secrets"
	unlisted = "(the gateway may not list the RoleBindings"
)

func TestSecretsFollowTheBinding(t *testing.T) {
	c := newBoundCluster(t)
	c.allowBindings()
	shop, blog := c.boundTeam("shop"), c.team("blog")
	c.Apply(fmt.Sprintf(oneSecret, "custom", shop, "example.com/custom", "unread"))
	o := c.options()
	o.FieldSelector = "metadata.name!=" + c.name // It does not apply to the bindings.
	w := start(t, o)
	expectReach(t, w.first(), map[string]string{shop: shop, blog: unbound})
	testenv.Equal(t, "the Secret of another type", crt(w.first(), shop, "custom"), "")

	binding := c.binding(blog, c.name, c.name)
	c.Apply(binding)
	w.untilReach(blog, blog)
	c.Apply(fmt.Sprintf(oneSecret, "site", blog, "Opaque", "renewed"))
	w.untilReach(blog, "renewed")

	t.Log("An edit of the binding revokes the access, and restores it.")
	c.Apply(c.binding(blog, c.name, "nobody"))
	w.untilReach(blog, denied)
	c.Apply(binding)
	w.untilReach(blog, "renewed")

	t.Log("An edit that keeps the access has no effect, and a deletion evicts the Secrets.")
	c.Apply(strings.Replace(c.binding(shop, c.name, c.name), "metadata: {", "metadata: {labels: {a: b}, ", 1))
	c.Delete(binding)
	w.untilReach(blog, unbound)
	for _, s := range w.since(0) {
		expectReach(t, s, map[string]string{shop: shop})
		testenv.Equal(t, "own Secret", crt(s, c.name, "site"), c.name)
	}
}

func TestWrongBindingAffectsOnlyItsNamespace(t *testing.T) {
	c := newBoundCluster(t)
	c.allowBindings()
	shop, subject, role, noGet := c.boundTeam("shop"), c.team("subject"), c.team("role"), c.team("get")
	c.Apply(c.binding(subject, c.name, "nobody") + c.binding(role, "missing", c.name))
	c.Apply(secretRole(noGet, "list, watch") + c.binding(noGet, noGet, c.name))
	c.Allows(c.name, noGet, "watch", "", "secrets")
	// While a peer serves Secrets, an error about that kind delays the first snapshot without limit.
	w := start(t, c.options(), func(s *kube.Source) { s.RequireKinds(func(context.Context, string) bool { return true }) })
	expectReach(t, w.first(), map[string]string{shop: shop, subject: denied, role: denied, noGet: ""})
	if slices.ContainsFunc(w.first().Findings(), func(d snapshot.Diagnostic) bool { return d.Object.Name == "" }) {
		t.Errorf("a whole kind is reported: %v", w.first().Findings())
	}
	testenv.Eventually(t, "only the binding without get is reported", func() bool {
		stale, found := w.Stale()
		return stale == 0 && len(found) == 1 && found[0].Code.ID == "CH-KUBE-031" && found[0].Object.Namespace == noGet
	})
}

func TestRoleWithoutBindingsReadsOwnSecrets(t *testing.T) {
	c := newBoundCluster(t)
	shop := c.boundTeam("shop")
	w := start(t, c.options())
	expectReach(t, w.first(), map[string]string{shop: unlisted})
	testenv.Equal(t, "own Secret", crt(w.first(), c.name, "site"), c.name)
	if slices.ContainsFunc(w.first().Findings(), func(d snapshot.Diagnostic) bool { return d.Object.Name == "" }) {
		t.Errorf("a whole kind is reported: %v", w.first().Findings())
	}
	c.allowBindings()
	w.untilReach(shop, shop)
}

func TestListReadsBoundNamespaces(t *testing.T) {
	c := newBoundCluster(t)
	shop, blog := c.boundTeam("shop"), c.team("blog")
	list := func(o kube.Options) *snapshot.Snapshot {
		s, err := kube.List(t.Context(), o, nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	o := c.options()
	o.Fallback = shop + " " + blog
	t.Log("A hidden binding may exist.")
	expectReach(t, list(o), map[string]string{shop: shop, blog: ""})
	t.Log("An administrator gets only the Secrets that Chancery gets.")
	o.Config = c.cluster.Config()
	expectReach(t, list(o), map[string]string{shop: shop, blog: unbound})
}

// BenchmarkBoundNamespaces compares the live heap and stacks of a source for 500 bound namespaces with those of a cluster-wide one.
func BenchmarkBoundNamespaces(b *testing.B) {
	const namespaces, limitMB = 500, 50
	c := newBoundCluster(b)
	c.allowBindings()
	var teams []string
	for i := range namespaces {
		teams = append(teams, c.boundTeam(fmt.Sprint(i)))
	}
	usedMB := func() float64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.GC() // The first collection leaves the content of each sync.Pool.
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc+m.StackInuse) / 1e6
	}
	measure := func(o kube.Options) (used float64) {
		o.Logger = slog.New(slog.DiscardHandler)
		before := usedMB()
		source, err := kube.New(o)
		if err != nil {
			b.Fatal(err)
		}
		ctx, cancel := context.WithCancel(b.Context())
		defer cancel()
		err = source.Run(ctx, func(s *snapshot.Snapshot) {
			for _, team := range teams {
				testenv.Equal(b, "certificate", crt(s, team, "site"), team)
			}
			used = max(used, usedMB()-before)
			cancel()
		})
		if err != nil {
			b.Fatal(err)
		}
		return used
	}
	for b.Loop() {
		wide := measure(kube.Options{Config: c.cluster.Config(), AllSecrets: true})
		bound := measure(c.options())
		b.ReportMetric(wide, "MB-cluster-wide")
		b.ReportMetric(bound, "MB-bound")
		if bound-wide > limitMB {
			b.Errorf("bound namespaces need %.0f MB more, want at most %d", bound-wide, limitMB)
		}
	}
}
