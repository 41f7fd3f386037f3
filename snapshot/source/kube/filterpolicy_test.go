package kube_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/kube"
)

func TestFilterPoliciesAreWatched(t *testing.T) {
	c, client, ns := newFixture(t)
	w := start(t, kube.Options{Config: c.Config(), Namespace: ns})
	w.first()
	for kind, version := range map[snapshot.GroupKind]string{snapshot.KindFilterPolicy: "v1beta2", snapshot.KindGatewayFilterPolicy: "v1alpha1"} {
		crd := strings.NewReplacer("filterpolicys", "filterpolicies", "name: v1,", "name: "+version+",").Replace(schemalessCRD(kind.Kind, kind.Group))
		policy := fmt.Sprintf(`{apiVersion: %s/%s, kind: FilterPolicy, metadata: {name: p, namespace: %s}, spec: {rules: [{path: /books}]}}`, kind.Group, version, ns)
		client.Apply(crd)
		client.Apply(policy)
		w.until("the FilterPolicy with its rules", func(s *snapshot.Snapshot) bool {
			o := s.Get(kind, ns, "p")
			return o != nil && strings.Contains(string(o.Raw), "/books")
		})
		client.Delete(policy)
		w.until("its deletion", func(s *snapshot.Snapshot) bool { return s.Len(kind) == 0 })
		client.Delete(crd)
	}
}
