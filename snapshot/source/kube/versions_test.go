package kube_test

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/source/kube"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
)

// An object means what its manifest means, in the source and in dumps, after patches in every version.
func TestLastWriterDoesNotChangeMeaning(t *testing.T) {
	c, client, ns := newFixture(t)
	w := start(t, kube.Options{Config: c.Config(), Namespace: ns})
	const route = "prefix: /admin/, service: s, "
	want := map[snapshot.Ref]*snapshot.Object{}
	for i, x := range []struct{ version, kind, spec string }{
		{"v3alpha1", "Mapping", route + "hostname: internal.example.com"},
		{"v3alpha1", "Mapping", route},
		{"v3alpha1", "Mapping", route + "hostname: a, host: b, stats_name: s, labels: {d: [{g: [{remote_address: {key: remote_address}}]}]}"},
		{"v2", "Mapping", route},
		{"v1", "Mapping", route + "host: '*.example.com', v3StatsName: s"},
		{"v2", "Mapping", route + "tls: true, headers: {x-a: true}, cors: {origins: 'a,b'}"},
		{"v3alpha1", "Host", "hostname: a, mappingSelector: {matchLabels: {a: b}}, tls: {crl_secret: c}"},
		{"v2", "Host", "hostname: a, selector: {matchLabels: {a: b}}, tls: {v3CRLSecret: c}"},
		{"v3alpha1", "TLSContext", "crl_secret: c"},
		{"v2", "TLSContext", "v3CRLSecret: c"},
		{"v3alpha1", "TracingService", "driver: zipkin, service: s, tag_headers: [a]"},
		{"v2", "TracingService", "driver: zipkin, service: s, tag_headers: [a]"},
	} {
		for _, verb := range []string{"create", "apply"} {
			manifest := func(extra string) []byte {
				return fmt.Appendf(nil, "{apiVersion: getambassador.io/%s, kind: %s, metadata: {name: %s-%d, namespace: %s}, spec: {%s%s}}",
					x.version, x.kind, verb, i, ns, extra, x.spec)
			}
			o := kubetest.Objects(t, manifest(""))[0]
			if verb == "apply" {
				client.Apply(string(manifest("")))
			} else if _, err := client.Of(o).Create(t.Context(), o, metav1.CreateOptions{}); err != nil {
				t.Fatal(err)
			}
			for n, version := range []string{"v2", "v3alpha1", map[bool]string{true: "v2", false: "v3alpha1"}[x.version == "v3alpha1"]} {
				id := fmt.Sprintf(`"ambassador_id": ["id-%d"]`, n)
				o.SetAPIVersion("getambassador.io/" + version)
				patched, err := client.Of(o).Patch(t.Context(), o.GetName(), types.MergePatchType, []byte(`{"spec": {`+id+`}}`), metav1.PatchOptions{FieldManager: "kubectl-patch"})
				if err != nil {
					t.Fatalf("%s in %s: %v", o.GetName(), version, err)
				}
				file, _ := kubetest.Objects(t, manifest(id+", "))[0].MarshalJSON()
				dump, _ := patched.MarshalJSON()
				intended, _ := api.Decode(file, snapshot.Source{}, nil)
				got, found := api.Decode(dump, snapshot.Source{}, nil)
				// The API server drops managedFields if the object does not fit the schema of the patch's version.
				if got == nil || len(found) > 0 && (patched.GetManagedFields() != nil || found[0].Code.ID != "CH-API-011") {
					t.Fatalf("%s: %v", dump, found)
				}
				if diff := cmp.Diff(intended.Spec, got.Spec); diff != "" {
					t.Errorf("dump of %s in %s:\n%s", o.GetName(), version, diff)
				}
				want[got.Ref] = got
			}
		}
	}
	for r, o := range want {
		w.until("the last patch", func(s *snapshot.Snapshot) bool {
			got := s.Get(r.GroupKind(), ns, r.Name)
			return got != nil && got.Generation == o.Generation
		})
		if diff := cmp.Diff(o.Spec, w.now().Get(r.GroupKind(), ns, r.Name).Spec); diff != "" {
			t.Errorf("%s in the source:\n%s", r, diff)
		}
	}
}
