package admission

import (
	"fmt"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/server/webhook"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestTLSIngressDoesNotAffectAnotherHost(t *testing.T) {
	cert, key := testenv.Certificate{Names: []string{"example.com"}}.Issue()
	object := func(format string, args ...any) *snapshot.Object {
		o, found := decodeRequest(fmt.Appendf(nil, format, args...))
		if o == nil {
			t.Fatal(found)
		}
		return o
	}
	const ingress = `{"apiVersion": "networking.k8s.io/v1", "kind": "Ingress", "metadata": {"name": %[1]q}, "spec": {"ingressClassName": "c", "tls": [%[2]s],
		"rules": [{"host": %[1]q, "http": {"paths": [{"path": "/", "pathType": "Prefix", "backend": {"service": {"name": "web", "port": {"number": 80}}}}]}}]}}`
	trial := reviewerFor(&settings.Settings{AmbassadorID: "default", Namespace: "default", DefaultListeners: true}).Trial
	trial.Observe(snapshot.Empty().Derive([]*snapshot.Object{
		object(`{"apiVersion": "networking.k8s.io/v1", "kind": "IngressClass", "metadata": {"name": "c"}, "spec": {"controller": "chancery.dev/ingress-controller"}}`),
		object(`{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "s"}, "type": "kubernetes.io/tls", "stringData": {"tls.crt": %q, "tls.key": %q}}`,
			cert, key),
		object(ingress, "shop.test", ""),
	}, nil, nil))
	edit := webhook.Edit{Object: object(ingress, "example.com", `{"hosts": ["example.com"], "secretName": "s"}`)}
	out, err := trial.DecideEdit(t.Context(), edit, func(*webhook.Outcome) bool { return true })
	if err != nil {
		t.Fatal(err)
	}
	if e := out.Effects; e.Added == 0 || e.Removed > 0 || len(e.Sentences) > 0 {
		t.Errorf("got %+v, want only added routes", e)
	}
}
