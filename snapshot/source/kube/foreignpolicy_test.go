package kube_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/source/kube"
)

func TestForeignPoliciesAreWatched(t *testing.T) {
	c, client, ns := newFixture(t)
	w := start(t, kube.Options{Config: c.Config(), Namespace: ns, LabelSelector: "shard=a"})
	w.first()
	for kind, version := range map[snapshot.GroupKind]string{api.KindSecurityPolicy: "v1alpha1", api.KindTrafficPolicy: "v1alpha1", api.KindAuthorizationPolicy: "v1beta1"} {
		crd := strings.NewReplacer("policys", "policies", "name: v1,", "name: "+version+",").Replace(schemalessCRD(kind.Kind, kind.Group))
		policy := fmt.Sprintf(`{apiVersion: %s/%s, kind: %s, metadata: {name: p, namespace: %s}, spec: {targetRef: {name: books}}}`, kind.Group, version, kind.Kind, ns)
		client.Apply(crd)
		client.Apply(policy)
		w.until("the policy with its target", func(s *snapshot.Snapshot) bool {
			o := s.Get(kind, ns, "p")
			return o != nil && strings.Contains(string(o.Raw), "books")
		})
		client.Delete(policy)
		w.until("its deletion", func(s *snapshot.Snapshot) bool { return s.Len(kind) == 0 })
		client.Delete(crd)
	}
}
