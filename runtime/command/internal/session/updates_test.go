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

// decodeAlone returns an object, and a snapshot with only that object.
func decodeAlone(t *testing.T, text string) (*snapshot.Object, *snapshot.Snapshot) {
	t.Helper()
	o, found := api.Decode([]byte(text), snapshot.Source{}, nil)
	if o == nil {
		t.Fatal(found)
	}
	return o, snapshot.Empty().Derive([]*snapshot.Object{o}, nil, nil)
}

func TestManifestKeepsTheAnnotationsAndDefaultsOfTheCluster(t *testing.T) {
	t.Parallel()
	const manifest = `{"apiVersion": "gateway.networking.k8s.io/v1", "kind": "HTTPRoute",
		"metadata": {"name": "web", "namespace": "shop", "uid": "1"}, "spec": {"hostnames": ["a.test"], "rules": [{}]}}`
	stored := strings.NewReplacer(`"uid"`, `"annotations": {"by": "controller"}, "uid"`,
		`[{}]`, `[{"matches": [{"path": {"type": "PathPrefix", "value": "/"}}]}]`).Replace(manifest)
	for host, isUnchanged := range map[string]bool{"a.test": true, "b.test": false} {
		in := &input.Revision{}
		_, in.Stored = decodeAlone(t, stored)
		o, applied := decodeAlone(t, strings.Replace(manifest, "a.test", host, 1))
		in.Snapshot = applied
		update := newUpdates(evaluate.Config{}, in).of(o)
		testenv.Same(t, host+" is unchanged", update.Old == update.New, isUnchanged)
		if text := string(update.New.Raw); !isUnchanged && !(strings.Contains(text, "controller") && strings.Contains(text, "PathPrefix")) {
			t.Errorf("the update lacks an annotation or a default: %s", text)
		}
	}
}

func TestStoredDefaultsOfGatewayAPI17AreNoEdit(t *testing.T) {
	t.Parallel()
	const session = `"sessionPersistence": {"cookie": {"name": "s"}}`
	const storedSession = `"sessionPersistence": {"cookie": {"name": "s", "path": "/", "lifetimeType": "Session"}}`
	for name, c := range map[string]struct {
		stored, written string
		isUnchanged     bool
	}{
		"attempts":         {`"retry": {"attempts": 1}`, `"retry": {}`, true},
		"cookie":           {storedSession, session, true},
		"older CRDs":       {`"retry": {}`, `"retry": {}`, true},
		"removed attempts": {`"retry": {"attempts": 3}`, `"retry": {}`, false},
		"removed retry":    {`"retry": {"attempts": 1}`, ``, false},
		"added attempts":   {`"retry": {}`, `"retry": {"attempts": 1}`, false},
		"other path":       {storedSession, `"sessionPersistence": {"cookie": {"name": "s", "path": "/a"}}`, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			route := func(rule string) string {
				return `{"apiVersion": "gateway.networking.k8s.io/v1", "kind": "HTTPRoute",
					"metadata": {"name": "web", "namespace": "shop", "uid": "1"}, "spec": {"rules": [{` + rule + `}]}}`
			}
			in := &input.Revision{}
			_, in.Stored = decodeAlone(t, route(c.stored))
			o, applied := decodeAlone(t, route(c.written))
			in.Snapshot = applied
			update := newUpdates(evaluate.Config{}, in).of(o)
			testenv.Same(t, "unchanged", update.Old == update.New, c.isUnchanged)
		})
	}
}

func TestDefaultClassOfAStoredIngressIsNoEdit(t *testing.T) {
	t.Parallel()
	ingress := func(class, host string) string {
		return `{"apiVersion": "networking.k8s.io/v1", "kind": "Ingress", "metadata": {"name": "web", "namespace": "shop", "uid": "1"},
			"spec": {` + class + `"rules": [{"host": "` + host + `"}]}}`
	}
	_, stored := decodeAlone(t, ingress(`"ingressClassName": "nginx",`, "a.test"))
	for written, isEdit := range map[string]bool{
		ingress("", "a.test"):                             false,
		ingress("", "b.test"):                             true,
		ingress(`"ingressClassName": "other",`, "a.test"): true,
	} {
		in := &input.Revision{}
		in.Stored = stored
		o, _ := decodeAlone(t, written)
		testenv.Same(t, written+" is an edit", writeOf(in, o).IsEdit, isEdit)
	}
}
