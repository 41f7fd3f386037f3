package session

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestManifestKeepsTheAnnotationsAndDefaultsOfTheCluster(t *testing.T) {
	t.Parallel()
	const manifest = `{"apiVersion": "gateway.networking.k8s.io/v1", "kind": "HTTPRoute",
		"metadata": {"name": "web", "namespace": "shop", "uid": "1"}, "spec": {"hostnames": ["a.test"], "rules": [{}]}}`
	stored := strings.NewReplacer(`"uid"`, `"annotations": {"by": "controller"}, "uid"`,
		`[{}]`, `[{"matches": [{"path": {"type": "PathPrefix", "value": "/"}}]}]`).Replace(manifest)
	decode := func(text string) (*snapshot.Object, *snapshot.Snapshot) {
		o, found := api.Decode([]byte(text), snapshot.Source{}, nil)
		if o == nil {
			t.Fatal(found)
		}
		return o, snapshot.Empty().Derive([]*snapshot.Object{o}, nil, nil)
	}
	for host, isUnchanged := range map[string]bool{"a.test": true, "b.test": false} {
		in := &input.Revision{}
		_, in.Stored = decode(stored)
		o, applied := decode(strings.Replace(manifest, "a.test", host, 1))
		in.Snapshot = applied
		update := newUpdates(evaluate.Config{}, in).of(o)
		testenv.Same(t, host+" is unchanged", update.Old == update.New, isUnchanged)
		if text := string(update.New.Raw); !isUnchanged && !(strings.Contains(text, "controller") && strings.Contains(text, "PathPrefix")) {
			t.Errorf("the update lacks an annotation or a default: %s", text)
		}
	}
}
