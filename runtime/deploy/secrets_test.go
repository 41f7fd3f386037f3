package deploy_test

import (
	"crypto/tls"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// TestOnlyNamedSecretsAreRead runs a gateway with --policies, a manifest directory and a default certificate.
func TestOnlyNamedSecretsAreRead(t *testing.T) {
	c, client, ns, port := newFixture(t)
	tlsPort, files, rules := porttest.Free(t, 1)[0], t.TempDir(), t.TempDir()
	for _, name := range []string{"object", "file", "later", "policy", "setting", "edit", "computed", "idle"} {
		cert, key := testenv.Certificate{Names: []string{name}}.Issue()
		client.Apply(fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: by-%s, namespace: %s}, type: kubernetes.io/tls, stringData: {tls.crt: %q, tls.key: %q}}", name, ns, cert, key))
	}
	host := func(name, secret, more string) string {
		const text = "{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: %s, namespace: %s}, spec: {hostname: %[1]s.test, tlsSecret: {name: %[3]s}%[4]s}}"
		return fmt.Sprintf(text, name, ns, secret, more)
	}
	client.Apply(fmt.Sprintf("{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: tls, namespace: %s},"+
		" spec: {port: %d, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: SELF}}}}", ns, tlsPort))
	client.Apply(host("a", "by-object", ""))
	replaceFile(t, filepath.Join(files, "b.yaml"), []byte(host("b", "by-file", "")))
	replaceFile(t, filepath.Join(rules, "deny.rego"), []byte("package chancery.admission.d\ndeny contains \"no\" if input.object.spec.prefix == \"by-policy\"\n"))

	var mu sync.Mutex
	requests := map[string]int{}
	proxy, config := kubetest.NewProxy(t, c), c.Config()
	proxy.Inject(func(_ string, r *http.Request) int {
		mu.Lock()
		defer mu.Unlock()
		if strings.Contains(r.URL.Path, "/secrets/by-") {
			requests[strings.TrimPrefix(path.Base(r.URL.Path), "by-")]++
		}
		return 0
	})
	expectRequests := func(when, names string) {
		t.Helper()
		mu.Lock()
		defer mu.Unlock()
		want := map[string]int{}
		for name := range strings.FieldsSeq(names) {
			want[name]++
		}
		if !maps.Equal(requests, want) {
			t.Errorf("requests for Secrets %s: got %v, want %v", when, requests, want)
		}
		clear(requests)
	}
	awaitCertificate := func(host, name string) {
		t.Helper()
		testenv.Eventually(t, host+" has the certificate "+name, func() bool {
			conn, err := tls.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", tlsPort), &tls.Config{ServerName: host + ".test", InsecureSkipVerify: true})
			if err != nil {
				return false
			}
			defer conn.Close()
			return conn.ConnectionState().PeerCertificates[0].DNSNames[0] == name
		})
	}
	config.Host = proxy.URL
	g := entrypoint(t, config, port, "--namespace", ns, "--single-namespace", "--shutdown-grace", "0s", "--config-dir", files, "--policies", rules,
		"--default-certificate", ns+"/by-setting")
	g.ready()
	expectRequests("at the start", "object file policy setting")
	awaitCertificate("a", "object")
	awaitCertificate("b", "file")

	replaceFile(t, filepath.Join(files, "c.yaml"), []byte(host("c", "by-later", "")))
	awaitCertificate("c", "later")
	expectRequests("after a new file", "later")

	// The invalid edit names another Secret, so only the previous version names the served one.
	client.Apply(host("a", "by-edit", ", tls: {cert_chain_file: /a}"))
	pods := &replicaPair{t: t, client: client, ns: ns, pods: []*gateway{g}}
	pods.awaitStored("objects", "by-object")
	awaitCertificate("a", "object")
	expectRequests("after an invalid edit", "edit")
	g.restart()
	expectRequests("after a restart", "object edit file later policy setting")
	awaitCertificate("a", "object")
	g.stop()
	if err := os.RemoveAll(g.state); err != nil {
		t.Fatal(err)
	}
	g.start()
	g.ready()
	expectRequests("in a new pod", "object edit file later policy setting")
	awaitCertificate("a", "object")

	mutation := `package chancery.admission.m
mutate contains {"op": "set", "path": "spec.tlsSecret.name", "value": concat("-", ["by", "computed"])} if input.object.metadata.name == "b"
`
	replaceFile(t, filepath.Join(rules, "mutate.rego"), []byte("# METADATA\n# custom: {match: {kinds: [Host]}, writes: [spec.tlsSecret.name]}\n"+mutation))
	awaitCertificate("b", "computed")
	testenv.Eventually(t, "a mutating policy causes all Secrets to be read", func() bool {
		mu.Lock()
		defer mu.Unlock()
		return len(requests) == 2
	})
	expectRequests("with a mutating policy", "computed idle")
}
