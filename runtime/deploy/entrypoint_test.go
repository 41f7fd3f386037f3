package deploy_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// issue writes a certificate for a name, with its key, as Istio's agent does.
func issue(t testing.TB, dir, name string, serial int64) {
	t.Helper()
	cert, key := testenv.Certificate{Names: []string{name}, Serial: serial}.Issue()
	for file, text := range map[string][]byte{"cert-chain.pem": cert, "key.pem": key} {
		if err := os.WriteFile(filepath.Join(dir, file), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// fetch sends a request to one of Chancery's own servers.
func fetch(t testing.TB, method, url string) (int, []byte) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, body
}

// In addition to the cluster, Emissary's entrypoint reads a directory of manifests and Istio's certificate. It also serves
// snapshots to tools, and accepts snapshots from them.
func TestDirectoriesAndSnapshots(t *testing.T) {
	c, client, ns, port := newFixture(t)
	address, backendPort := backend(t, "one")
	base, certs := t.TempDir(), t.TempDir()
	dir := filepath.Join(base, "ambassador-config")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	manifest := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	mapping := func(name, prefix string) string {
		return fmt.Sprintf("---\n{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: %s, namespace: %s}, spec: {hostname: \"*\", prefix: %s, service: \"http://%s:%d\", rewrite: \"\"}}\n",
			name, ns, prefix, address, backendPort)
	}
	manifest("a.yaml", mapping("from-file", "/file/"))
	issue(t, certs, "istio.example.com", 1)
	p := porttest.Free(t, 3)
	client.Apply(mapping("from-cluster", "/cluster/") + fmt.Sprintf(`---
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: tls, namespace: %[1]s}, spec: {port: %[2]d, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: SELF}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: istio, namespace: %[1]s}, spec: {hostname: istio.example.com, tlsSecret: {name: istio-certs}}}
---
{apiVersion: v1, kind: Secret, metadata: {name: other, namespace: %[1]s}, type: Opaque, stringData: {tls.crt: NOT-TO-BE-SHOWN}}
---
{apiVersion: getambassador.io/v3alpha1, kind: TLSContext, metadata: {name: other, namespace: %[1]s}, spec: {secret: other}}
`, ns, p[0]))
	external := fmt.Sprintf("127.0.0.1:%d", p[2])
	g := entrypoint(t, c.Config(), port, "--namespace", ns, "--single-namespace", "--snapshot-address", fmt.Sprintf("127.0.0.1:%d", p[1]),
		"--snapshot-external-address", external, "--accept-snapshots", "--istio-secret-dir", certs, "--config-dir", dir)
	g.ready()
	g.awaitResponse("/cluster/", 200, "one /cluster/")
	g.awaitResponse("/file/", 200, "one /file/")
	manifest("b.yaml", mapping("later", "/later/"))
	g.awaitResponse("/later/", 200, "one /later/")
	manifest("b.yaml", mapping("from-cluster", "/twice/"))
	g.awaitResponse("/later/", 404, "")
	g.awaitResponse("/cluster/", 200, "one /cluster/") // the cluster's object takes precedence

	serial := func() int64 {
		conn, err := tls.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", p[0]), &tls.Config{ServerName: "istio.example.com", InsecureSkipVerify: true})
		if err != nil {
			return 0
		}
		defer conn.Close()
		return conn.ConnectionState().PeerCertificates[0].SerialNumber.Int64()
	}
	kubetest.Eventually(t, waitTimeout, "Istio's certificate is served", func(context.Context) bool { return serial() == 1 })
	issue(t, certs, "istio.example.com", 2)
	kubetest.Eventually(t, waitTimeout, "the next one is served", func(context.Context) bool { return serial() == 2 })

	snapshotURL := fmt.Sprintf("http://127.0.0.1:%d/snapshot", p[1])
	for _, url := range []string{snapshotURL, "http://" + external + "/snapshot-external"} {
		status, body := fetch(t, http.MethodGet, url)
		var s struct {
			Kubernetes struct {
				Mapping []struct{ Metadata struct{ Name string } }
				Secret  []map[string]any `json:"secret"`
			}
			AmbassadorMeta struct {
				ClusterID string `json:"cluster_id"`
			}
		}
		if err := json.Unmarshal(body, &s); err != nil || status != 200 {
			t.Fatalf("%s: %d %v", url, status, err)
		}
		if len(s.Kubernetes.Mapping) != 2 || len(s.Kubernetes.Secret) < 1 || len(s.AmbassadorMeta.ClusterID) != 36 {
			t.Errorf("%s: %d Mappings, %d Secrets, cluster %q", url, len(s.Kubernetes.Mapping), len(s.Kubernetes.Secret), s.AmbassadorMeta.ClusterID)
		}
		for _, secret := range []string{"NOT-TO-BE-SHOWN", "Tk9ULVRPLUJFLVNIT1dO", "PRIVATE KEY"} {
			if bytes.Contains(body, []byte(secret)) {
				t.Errorf("%s shows a secret", url)
			}
		}
	}

	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	tool := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"Kubernetes":{"Mapping":[{"apiVersion":"getambassador.io/v3alpha1","kind":"Mapping","metadata":{"name":"handed","namespace":%q},"spec":{"hostname":"*","prefix":"/handed/","service":"http://%s:%d","rewrite":""}}]}}`,
			ns, address, backendPort)
	})}
	go tool.Serve(l)
	defer tool.Close()
	if status, body := fetch(t, http.MethodPost, fmt.Sprintf("http://127.0.0.1:%d/_internal/v0/watt?url=http://%s/snapshot", g.health, l.Addr())); status != 200 {
		t.Errorf("%d %s", status, body)
	}
	g.awaitResponse("/handed/", 200, "one /handed/")
	g.awaitResponse("/cluster/", 200, "one /cluster/")
}

// As in Emissary's image, kubestatus is the same binary under another name.
func TestKubestatusAsProgramName(t *testing.T) {
	c, client, ns, _ := newFixture(t)
	client.Apply(fmt.Sprintf(oneMapping, ns, "m"))
	name := filepath.Join(t.TempDir(), "kubestatus")
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(self, name); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(name, "mapping", "m", "-n", ns)
	cmd.Env = append(os.Environ(), asProgram+"=1", "KUBECONFIG="+kubetest.Kubeconfig(t, c.Config()))
	if out, err := cmd.Output(); err != nil || string(out) != "mapping/m."+ns+": null\n" {
		t.Errorf("%v: %s", err, out)
	}
}
