package deploy_test

import (
	"bytes"
	"compress/gzip"
	"crypto/tls"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/dynamic"

	"github.com/chancery-gateway/chancery/runtime/internal/cluster/secretdata"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// replicaPair is two replicas under the chart's roles. The first is the leader at the start.
type replicaPair struct {
	t      *testing.T
	client *kubetest.Client
	ns     string
	pods   []*gateway
	// web is a backend on loopback.
	web *httptest.Server
}

func startReplicas(t *testing.T, crds string, args ...string) *replicaPair {
	c, client, ns, port := newFixture(t)
	p := &replicaPair{t: t, client: client, ns: ns, web: httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))}
	t.Cleanup(p.web.Close)
	client.Apply(crds)
	for _, o := range rendered(t, ns, ns, "{scope: {singleNamespace: true}, moduleKinds: [{apiGroup: replicas.example.com, resources: [maintenancepages]}], fullnameOverride: "+ns+"}") {
		if strings.Contains(o.GetKind(), "Role") {
			client.Apply(asJSON(t, o.Object))
		}
	}
	config := c.Config()
	config.Impersonate.UserName = "system:serviceaccount:" + ns + ":" + ns
	client.Allows(config.Impersonate.UserName, "", "watch", "gateway.networking.k8s.io", "gatewayclasses")
	client.Allows(config.Impersonate.UserName, ns, "watch", "getambassador.io", "mappings")
	for _, address := range []string{"127.0.0.1", "127.0.0.2"} {
		g := entrypoint(t, config, port, append(args, "--namespace", ns, "--single-namespace", "--bind-address", address, "--publish-addresses", "192.0.2.1", "--shutdown-grace", "0s")...)
		g.ready()
		p.pods = append(p.pods, g)
	}
	return p
}

// replace stops all pods and starts them without state. Each must have its predecessor's configuration as soon as it is ready.
func (p *replicaPair) replace() (hashes []string) {
	p.t.Helper()
	hash := func(g *gateway) string {
		return regexp.MustCompile(`config_info\{hash="(\w+)"`).FindStringSubmatch(g.metrics())[1]
	}
	for _, g := range p.pods {
		hashes = append(hashes, hash(g))
		g.stop()
	}
	for i, g := range p.pods {
		if err := os.RemoveAll(g.state); err != nil {
			p.t.Fatal(err)
		}
		g.start()
		if g.ready(); hash(g) != hashes[i] {
			p.t.Fatalf("the replacement of pod %d serves another configuration", i)
		}
	}
	return hashes
}

func (p *replicaPair) awaitResponse(path string, status int, body string) {
	p.t.Helper()
	for _, g := range p.pods {
		g.awaitResponse(path, status, body)
	}
}

// awaitText waits until the objects of a kind contain a text, or no longer do.
func (p *replicaPair) awaitText(apiVersion, kind, fields, text string, want bool) {
	p.t.Helper()
	o := kubetest.Objects(p.t, fmt.Appendf(nil, "{apiVersion: %s, kind: %s, metadata: {name: any, namespace: %s}}", apiVersion, kind, p.ns))[0]
	testenv.Eventually(p.t, fmt.Sprintf("%s contains %q: %t", kind, text, want), func() bool {
		list, err := p.client.Of(o).List(p.t.Context(), metav1.ListOptions{FieldSelector: fields})
		return err == nil && strings.Contains(asJSON(p.t, list), text) == want
	})
}

// awaitStored waits until a section holds every text.
func (p *replicaPair) awaitStored(section string, texts ...string) {
	p.t.Helper()
	secret := secretdata.Secret{Client: dynamic.NewForConfigOrDie(kubetest.Shared(p.t).Config()), Namespace: p.ns, Name: "chancery-last-good-" + section + "-0"}
	testenv.Eventually(p.t, fmt.Sprint(secret.Name, " holds ", texts), func() bool {
		var archive strings.Builder
		data, _ := secret.Read(p.t.Context())
		for _, packed := range data {
			if z, err := gzip.NewReader(bytes.NewReader(packed)); err == nil {
				io.Copy(&archive, z)
			}
		}
		return !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(archive.String(), text) })
	})
}

// awaitErrors waits until every pod reports an error for each text, which is a part of "CODE KIND". A pod that has not seen a
// failure yet would remove the stored fallback when it becomes the leader.
func (p *replicaPair) awaitErrors(texts ...string) {
	p.t.Helper()
	for _, g := range p.pods {
		testenv.Eventually(p.t, fmt.Sprint(g.host, " reports ", texts), func() bool {
			var diagnostics []struct {
				Severity, Code string
				Object         struct{ Kind string }
			}
			_, body := (&gateway{host: "127.0.0.1", port: g.health}).get("/ambassador/v0/diag/?filter=diagnostics")
			err, missing := json.Unmarshal([]byte(body), &diagnostics), slices.Clone(texts)
			for _, d := range diagnostics {
				missing = slices.DeleteFunc(missing, func(text string) bool {
					return d.Severity == "error" && strings.Contains(d.Code+" "+d.Object.Kind, text)
				})
			}
			return err == nil && len(missing) == 0
		})
	}
}

// exec runs a command as in the second pod.
func (p *replicaPair) exec(args ...string) string {
	p.t.Helper()
	g := p.pods[1]
	cmd := exec.Command(os.Args[0], append(args, "--namespace", p.ns, "--health-port", fmt.Sprint(g.health), "--state-dir", g.state)...)
	cmd.Env = append(os.Environ(), g.env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		p.t.Fatalf("%v: %v\n%s", args, err, out)
	}
	return string(out)
}

const replicaObjects = `
{apiVersion: v1, kind: Secret, metadata: {name: site, namespace: $ns}, type: kubernetes.io/tls, stringData: {tls.crt: $cert, tls.key: $key}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: tls, namespace: $ns}, spec: {port: $tls, protocol: HTTPS, securityModel: SECURE, hostBinding: {namespace: {from: SELF}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: site, namespace: $ns}, spec: {hostname: example.com, tlsSecret: {name: site}}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: $ns}, spec: {ports: [{port: $web}]}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Module, metadata: {name: ambassador, namespace: $ns}, spec: {config: {resolver: endpoint}}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: $ns}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: g, namespace: $ns}, spec: {gatewayClassName: $ns, listeners: [{name: http, port: $gateway, protocol: HTTP}]}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: m, namespace: $ns}, spec: {hostname: "*", prefix: /mapping/, resolver: kubernetes-service, service: "127.0.0.1:$web$typo"}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: i, namespace: $ns, labels: {denied: "$denied"}, annotations: {kubernetes.io/ingress.class: ambassador}},
 spec: {rules: [{http: {paths: [{path: /ingress/, pathType: Prefix, backend: {service: {name: web, port: {number: $web}}}}]}}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: r, namespace: $ns}, spec: {parentRefs: [{name: g}],
 rules: [{matches: [{path: {type: RegularExpression, value: "/route/$typo"}}], filters: [{type: RequestRedirect, requestRedirect: {hostname: 127.0.0.1, port: $web}}]}]}}
`

const keepLastGood = `{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: p}, spec: {match: {kinds: [Ingress]}, onDeny: keepLastGood,
 rego: "package chancery.admission.p\ndeny contains \"no\" if input.object.metadata.labels.denied == \"true\""}}`

func replaceFile(t *testing.T, path string, content []byte) {
	t.Helper()
	staged := filepath.Join(t.TempDir(), "staged")
	if err := errors.Join(os.WriteFile(staged, content, 0o600), os.Rename(staged, path)); err != nil {
		t.Fatal(err)
	}
}

func TestReplicasSharePreviousVersions(t *testing.T) {
	policies := filepath.Join(t.TempDir(), "policy.yaml")
	replaceFile(t, policies, []byte(keepLastGood))
	p, ports := startReplicas(t, kubetest.GatewayAPI(t, "gatewayclasses", "gateways", "httproutes"), "--policies", policies), porttest.Free(t, 2)
	cert, key := testenv.Certificate{Names: []string{"example.com"}}.Issue()
	block, _ := pem.Decode(cert)
	apply := func(broken bool) {
		values := map[string]any{"ns": p.ns, "tls": ports[0], "gateway": ports[1], "web": p.web.Listener.Addr().(*net.TCPAddr).Port,
			"cert": fmt.Sprintf("%q", cert), "key": fmt.Sprintf("%q", key), "typo": "", "denied": broken}
		if broken {
			values["cert"], values["typo"] = "invalid", "("
		}
		p.client.Apply(os.Expand(replicaObjects, func(name string) string { return fmt.Sprint(values[name]) }))
	}
	served := func() {
		p.awaitResponse("/mapping/", 200, "")
		p.awaitResponse("/ingress/", 503, "no healthy upstream")
		for _, g := range p.pods {
			(&gateway{t: t, host: g.host, port: ports[1]}).awaitResponse("/route/", 200, "")
			testenv.Eventually(t, "the certificate is served", func() bool {
				c, err := tls.Dial("tcp", fmt.Sprint(g.host, ":", ports[0]), &tls.Config{ServerName: "example.com", InsecureSkipVerify: true})
				return err == nil && c.Close() == nil && bytes.Equal(c.ConnectionState().PeerCertificates[0].Raw, block.Bytes)
			})
		}
	}
	apply(false)
	served()

	apply(true)
	const notice = "the previous version is served"
	p.awaitErrors("Secret", "Mapping", "Ingress", "HTTPRoute")
	p.awaitStored("objects", "/Secret.", "/Mapping.", "/Ingress.", "/HTTPRoute.")
	p.awaitText("getambassador.io/v3alpha1", "Mapping", "", notice, true)
	p.awaitText("gateway.networking.k8s.io/v1", "HTTPRoute", "", notice, true)
	p.awaitText("v1", "Event", "involvedObject.kind=Ingress", notice, true)
	hashes := p.replace()
	served()
	table := regexp.MustCompile(`^NAMESPACE.*\n.* Ready,Leader +` + hashes[0] + ` +1 .*\n.* Ready +` + hashes[1] + ` +1 .*\n\n.*different`) // in their bind addresses
	testenv.Eventually(t, "status lists both replicas", func() bool { return table.MatchString(p.exec("status", "--cluster")) })

	apply(false)
	p.awaitText("v1", "Secret", "", "chancery-last-good", false)
}

// versionModule serves its version at /version/.
func versionModule(ns, version string) []byte {
	g := wasmtest.Guest{Manifest: wasmtest.Manifest(), Answer: fmt.Sprintf(`{"operations":[{"op":"add","kind":"ir/RouteFragment","namespace":%q,"name":"v",`+
		`"value":{"name":"v","hostname":"*","route":{"name":"v","match":{"pathKind":"prefix","path":"/version/"},"direct":{"status":200,"body":%q}}},`+
		`"origin":{"kind":"MaintenancePage.replicas.example.com","namespace":%[1]q,"name":"v"},"reason":"a test"}]}`, ns, version)}
	g.Manifest.Name, g.Manifest.Version, g.Manifest.Phases = "version", version, []abi.Phase{abi.Lower}
	g.Manifest.Reads, g.Manifest.Writes = []string{"MaintenancePage.replicas.example.com"}, []abi.Scope{{Kind: "ir/RouteFragment"}}
	return g.Bytes()
}

func TestReplicasShareRevisions(t *testing.T) {
	testenv.Slow(t)
	dir, ns := t.TempDir(), strings.ToLower(t.Name())
	rules, module := filepath.Join(dir, "p.rego"), filepath.Join(dir, "v.wasm")
	release := func(n int) {
		replaceFile(t, rules, fmt.Appendf(nil, "package chancery.admission.p\ndeny contains \"no\" if input.object.metadata.name == \"m%d\"\n", n))
		replaceFile(t, module, versionModule(ns, fmt.Sprint(n, ".0.0")))
	}
	release(1)
	p := startReplicas(t, strings.ReplaceAll(pages, "pages.example.com", "replicas.example.com"), "--policies", rules, "--modules", dir)
	p.client.Apply(`{apiVersion: replicas.example.com/v1, kind: MaintenancePage, metadata: {name: v, namespace: ` + ns + `}, spec: {}}`)
	for n := 1; n <= 2; n++ {
		p.client.Apply(fmt.Sprintf(`{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: m%d, namespace: %s}, spec: {hostname: "*", prefix: /m%[1]d/, service: %[3]q}}`, n, ns, p.web.URL))
	}
	active := func(release int) {
		t.Helper()
		p.awaitResponse("/version/", 200, fmt.Sprint(release, ".0.0"))
		for n := 1; n <= 2; n++ {
			p.awaitResponse(fmt.Sprintf("/m%d/", n), map[bool]int{true: 404, false: 200}[n == release], "")
		}
	}
	active(1)

	t.Log("New pods use the accepted revisions while the sources are broken.")
	replaceFile(t, rules, []byte("package {"))
	replaceFile(t, module, []byte("not Wasm"))
	p.awaitErrors("CH-POLICY-020", "CH-EXTEND-007")
	p.awaitStored("policies", "contents")
	p.awaitStored("modules", "/version/")
	p.replace()
	active(1)
	release(2)
	active(2)
	p.awaitText("v1", "Secret", "", "chancery-last-good", false)

	t.Log("A rollback on a follower reaches the leader and new pods.")
	p.exec("policy", "rollback")
	p.exec("module", "rollback", "v")
	active(1)
	p.replace()
	active(1)

	t.Log("So does its end.")
	p.exec("policy", "rollback", regexp.MustCompile(`chancery policy rollback (\w{12})`).FindStringSubmatch(p.pods[1].log.String())[1])
	p.exec("module", "reset", "v")
	active(2)
}
