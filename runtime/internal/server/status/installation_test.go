package status

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/installation"
	"github.com/chancery-gateway/chancery/snapshot"
)

// Each installation's namespace has the name of its ID.
func TestStatusHasOneWriter(t *testing.T) {
	for _, x := range []struct {
		kind                  snapshot.GroupKind
		namespace, annotation string
		// The installations take turns in this order. wrote lists those that change the status.
		turns, wrote, writer string
	}{
		{policy.KindTenant, "", "", "i", "i", "internal/internal"},
		{policy.KindTenant, "", "", "didi", "d", "default/default"},
		{policy.KindTenant, "", "", "idid", "id", "default/default"},
		{policy.KindTenant, "", "internal", "didi", "i", "internal/internal"},
		{policy.KindPolicy, "default", "", "idid", "d", "default/default"},
		{policy.KindPolicy, "internal", "", "idid", "i", "internal/internal"},
		{policy.KindPolicy, "internal", "", "didi", "di", "internal/internal"},
		{policy.KindPolicy, "other", "", "idid", "d", ""},
		{kindTranslator, "default", "", "idid", "d", "default/default"},
		{kindTranslator, "internal", "internal", "didi", "i", "internal/internal"},
	} {
		object := &snapshot.Object{Ref: snapshot.Ref{Group: x.kind.Group, Kind: x.kind.Kind, Namespace: x.namespace, Name: "x"}, UID: "u",
			Annotations: map[string]string{installation.Annotation: x.annotation}}
		stored, wrote := &unstructured.Unstructured{Object: map[string]any{}}, ""
		for _, turn := range x.turns {
			id := map[rune]string{'d': "default", 'i': "internal"}[turn]
			s := installation.Scope{ID: id, Platform: []string{id}}.Select(snapshot.Empty().Derive([]*snapshot.Object{object}, nil, nil))
			w, outcomes := &Writer{options: Options{ID: id, Namespace: id}}, Outcomes(s, s.Findings(), id)
			w.assignOwnership(outcomes, Observation{Snapshot: s})
			want, writes := outcomes[object.Ref]
			if !writes {
				continue
			}
			if patch, _, needed := w.compose(stored, object.Ref, want, s); needed {
				stored.Object["status"], wrote = normalize(patch["status"]), wrote+string(turn)
			}
		}
		if writer, _, _ := unstructured.NestedString(stored.Object, "status", writerField); wrote != x.wrote || writer != x.writer {
			t.Errorf("%+v: %q wrote the status, which names %q", x, wrote, writer)
		}
	}
}
