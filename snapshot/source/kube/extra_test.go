package kube_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/rest"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/kube"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
)

// schemalessCRD is a CustomResourceDefinition without a schema.
func schemalessCRD(kind, group string) string {
	plural := strings.ToLower(kind) + "s"
	return fmt.Sprintf(`
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: %[1]s.%[2]s}
spec:
  group: %[2]s
  scope: Namespaced
  names: {kind: %[3]s, plural: %[1]s}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
`, plural, group, kind)
}

// An extra kind is watched once the API server serves it, and leaves the snapshot when it is no longer requested.
func TestExtraKinds(t *testing.T) {
	c, client, ns := newFixture(t)
	page := snapshot.GroupKind{Group: "also.example.com", Kind: "Page"}
	w := start(t, kube.Options{Config: c.Config()})
	w.first()
	kubetest.Eventually(t, waitTimeout, "an empty set of extra kinds counts as listed", func(context.Context) bool { return w.Listed() })
	about := func(s *snapshot.Snapshot) int {
		n := 0
		for _, d := range s.Findings() {
			if d.Code.ID == "CH-KUBE-006" && d.Object.GroupKind() == page {
				n++
			}
		}
		return n
	}
	w.Also([]snapshot.GroupKind{page, {Kind: "Secret"}, {Group: "getambassador.io", Kind: "Mapping"}})
	w.until("a diagnostic about the absent kind", func(s *snapshot.Snapshot) bool { return about(s) == 1 })

	client.Apply(schemalessCRD("Page", page.Group))
	client.Apply(fmt.Sprintf(`{apiVersion: also.example.com/v1, kind: Page, metadata: {name: one, namespace: %s}, spec: {body: hello}}`, ns))
	w.until("its object", func(s *snapshot.Snapshot) bool { return s.Get(page, ns, "one") != nil && about(s) == 0 })
	if raw := string(w.now().Get(page, ns, "one").Raw); !strings.Contains(raw, `"body":"hello"`) {
		t.Errorf("the object's text is %s", raw)
	}
	client.Apply(fmt.Sprintf(`{apiVersion: also.example.com/v1, kind: Page, metadata: {name: one, namespace: %s}, spec: {body: changed}}`, ns))
	w.until("its change", func(s *snapshot.Snapshot) bool {
		o := s.Get(page, ns, "one")
		return o != nil && strings.Contains(string(o.Raw), "changed")
	})

	w.Also(nil)
	w.until("its end", func(s *snapshot.Snapshot) bool { return s.Get(page, ns, "one") == nil })
	client.Apply(fmt.Sprintf(`{apiVersion: also.example.com/v1, kind: Page, metadata: {name: two, namespace: %s}}`, ns))
	client.Apply(fmt.Sprintf(oneMapping, "later", ns, "/later/"))
	w.until("an object of a built-in kind", func(s *snapshot.Snapshot) bool { return mapping(s, ns, "later") != nil })
	if w.now().Get(page, ns, "two") != nil {
		t.Error("a kind that is no longer requested is still watched")
	}

	// Requesting it again causes one delivery, even without objects.
	client.Delete(fmt.Sprintf(`{apiVersion: also.example.com/v1, kind: Page, metadata: {name: one, namespace: %s}}`, ns))
	client.Delete(fmt.Sprintf(`{apiVersion: also.example.com/v1, kind: Page, metadata: {name: two, namespace: %s}}`, ns))
	before := w.delivered()
	w.Also([]snapshot.GroupKind{page})
	kubetest.Eventually(t, waitTimeout, "a delivery", func(context.Context) bool { return w.delivered() > before })
	kubetest.Eventually(t, waitTimeout, "the kind is listed", func(context.Context) bool { return w.Listed() })
	client.Delete(schemalessCRD("Page", page.Group))
}

// An extra kind that RBAC denies gets a diagnostic and does not block snapshots. Its objects appear once access is granted as the
// documentation of Wasm modules describes.
func TestExtraKindsNeedPermission(t *testing.T) {
	c, client, ns := newFixture(t)
	page := snapshot.GroupKind{Group: "grant.example.com", Kind: "Page"}
	client.Apply(schemalessCRD("Page", page.Group))
	client.Apply(fmt.Sprintf(`{apiVersion: grant.example.com/v1, kind: Page, metadata: {name: one, namespace: %s}}`, ns))
	var rules []string
	for _, r := range kube.Resources() {
		rules = append(rules, fmt.Sprintf(`{apiGroups: [%q], resources: [%q], verbs: [get, list, watch]}`, r.Group, r.Name))
	}
	role := func(name, rules string) string {
		return fmt.Sprintf(`
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: %[1]s}
rules: [%[2]s]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: %[1]s}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: %[1]s}
subjects: [{kind: User, name: %[3]s, apiGroup: rbac.authorization.k8s.io}]
`, name, rules, ns)
	}
	client.Apply(role(ns, strings.Join(rules, ", ")))
	config := c.Config()
	config.Impersonate = rest.ImpersonationConfig{UserName: ns}
	w := start(t, kube.Options{Config: config, Rescan: time.Second})
	w.first()
	w.Also([]snapshot.GroupKind{page})
	w.until("a diagnostic that names the kind", func(s *snapshot.Snapshot) bool { return codes(s) == "CH-KUBE-001 Page" })
	for _, d := range w.now().Findings() {
		if d.Code.ID == "CH-KUBE-001" && (d.Severity != snapshot.Warning || !strings.Contains(d.Message, "pages.grant.example.com")) {
			t.Errorf("the diagnostic is %s", d)
		}
	}
	kubetest.Eventually(t, waitTimeout, "the kind does not block snapshots", func(context.Context) bool { return w.Listed() })
	client.Apply(fmt.Sprintf(oneMapping, "meanwhile", ns, "/meanwhile/"))
	w.until("other objects", func(s *snapshot.Snapshot) bool { return mapping(s, ns, "meanwhile") != nil })
	client.Apply(role(ns+"-pages", `{apiGroups: [grant.example.com], resources: [pages], verbs: [get, list, watch]}`))
	w.until("its object once access is granted", func(s *snapshot.Snapshot) bool { return s.Get(page, ns, "one") != nil && codes(s) == "" })
}
