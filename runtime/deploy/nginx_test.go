package deploy_test

import (
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// TestChartEnablesIngressNginx runs a gateway with the Translator and the setting that the chart renders.
func TestChartEnablesIngressNginx(t *testing.T) {
	c, client, ns, port := newFixture(t)
	objects := rendered(t, "chancery", ns, "{ingressNginx: {enabled: true, defaultCertificate: a/b, secretNamespaces: [a, b], config: {hsts-max-age: 63072000, hsts: true}}}")
	pod := asJSON(t, container(t, objects))
	translator, _, _ := unstructured.NestedString(find(t, objects, "ConfigMap", "chancery-file-config").Object, "data", "ambassadorConfig")
	for _, want := range []string{`"CHANCERY_ADOPT_INGRESS_CLASSES","value":"nginx"`, "/ambassador/ambassador-config", `"hsts-max-age":"63072000"`,
		`"CHANCERY_DEFAULT_CERTIFICATE","value":"a/b"`, `"CHANCERY_INGRESS_SECRET_NAMESPACES","value":"a,b"`} {
		if !strings.Contains(pod+translator, want) {
			t.Fatalf("the chart does not render %s:\n%s\n%s", want, pod, translator)
		}
	}
	dir := t.TempDir()
	for name, data := range map[string][]byte{
		"config.yaml":        []byte(strings.Replace(translator, "/usr/share/chancery/modules", dir, 1)),
		"ingress-nginx.wasm": wasmtest.Example(t, "../../ingressnginx", "1.0.0"),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	client.Apply(fmt.Sprintf(`
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: staff
  namespace: %s
  annotations: {nginx.ingress.kubernetes.io/auth-type: basic, nginx.ingress.kubernetes.io/auth-secret: users}
spec:
  ingressClassName: nginx
  rules: [{http: {paths: [{path: /staff, pathType: Prefix, backend: {service: {name: staff, port: {number: 80}}}}]}}]`, ns))
	g := entrypoint(t, c.Config(), port, "--namespace", ns, "--single-namespace", "--config-dir", dir, "--adopt-ingress-classes", "nginx")
	g.ready()
	g.awaitResponse("/staff", 503, "")
	hash := sha1.Sum([]byte("secret"))
	client.Apply(fmt.Sprintf(`{apiVersion: v1, kind: Secret, metadata: {name: users, namespace: %s}, stringData: {auth: "anna:{SHA}%s"}}`,
		ns, base64.StdEncoding.EncodeToString(hash[:])))
	g.awaitResponse("/staff", 401, "")
	g.stop()
	g.start()
	g.awaitResponse("/staff", 401, "")
}
