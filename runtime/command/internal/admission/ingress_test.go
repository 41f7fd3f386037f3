package admission

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http/httptest"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/settings"
	"github.com/chancery-gateway/chancery/snapshot"
)

func TestTLSIngressDoesNotAffectAnotherHost(t *testing.T) {
	issuer := httptest.NewTLSServer(nil)
	issuer.Close()
	key, err := x509.MarshalPKCS8PrivateKey(issuer.TLS.Certificates[0].PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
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
			pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: issuer.Certificate().Raw}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})),
		object(ingress, "shop.test", ""),
	}, nil, nil))
	out, err := trial.Review(t.Context(), object(ingress, "example.com", `{"hosts": ["example.com"], "secretName": "s"}`))
	if err != nil {
		t.Fatal(err)
	}
	if e := out.Effects; e.Added == 0 || e.Removed > 0 || len(e.Sentences) > 0 {
		t.Errorf("got %+v, want only added routes", e)
	}
}
