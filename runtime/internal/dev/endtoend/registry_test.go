package endtoend

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/registry"

	"github.com/chancery-gateway/chancery/policies/supply"
	"github.com/chancery-gateway/chancery/runtime/command"
	"github.com/chancery-gateway/chancery/snapshot/oci"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/snapshot/testenv/registrytest"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// privateRegistry is an OCI registry on loopback with a private CA and basic authentication, and a cosign key.
type privateRegistry struct {
	*httptest.Server
	t      *testing.T
	access oci.Access
	key    *ecdsa.PrivateKey
	// dir holds config.json, ca.crt and cosign.pub.
	dir, host, publicKey string
}

func startRegistry(t *testing.T) *privateRegistry {
	r, quiet := &privateRegistry{t: t, dir: t.TempDir()}, log.New(io.Discard, "", 0)
	handler := registry.New(registry.Logger(quiet))
	r.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		if _, password, _ := request.BasicAuth(); password != "test-password" {
			w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		handler.ServeHTTP(w, request)
	}))
	r.Config.ErrorLog = quiet
	r.StartTLS()
	t.Cleanup(r.Close)
	r.host = r.Listener.Addr().String()
	r.access.CA = certificateOf(r.Server)
	r.access.DockerConfig = fmt.Sprintf(`{"auths":{%q:{"auth":%q}}}`, r.host, base64.StdEncoding.EncodeToString([]byte("user:test-password")))
	r.key, _ = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	public, _ := x509.MarshalPKIXPublicKey(r.key.Public())
	r.publicKey = string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: public}))
	for name, content := range map[string]string{"config.json": r.access.DockerConfig, "ca.crt": r.access.CA, "cosign.pub": r.publicKey} {
		put(t, filepath.Join(r.dir, name), []byte(content))
	}
	t.Setenv("DOCKER_CONFIG", r.dir)
	return r
}

func certificateOf(s *httptest.Server) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}))
}

// expectCommand runs a command and checks its exit code and a part of its output.
func expectCommand(t *testing.T, code int, text string, args ...string) string {
	t.Helper()
	out := &buffer{}
	got := command.Run(t.Context(), slices.Concat([]string{"chancery"}, args, []string{"--state-dir", t.TempDir(), "--envoy", "none"}), strings.NewReader(""), out, out)
	if got != code || !strings.Contains(out.String(), text) {
		t.Fatalf("%v: exit code %d, want %d and %q:\n%s", args, got, code, text, out)
	}
	return strings.TrimSpace(out.String())
}

func tempFile(t *testing.T, name, content string) string {
	path := filepath.Join(t.TempDir(), name)
	put(t, path, []byte(content))
	return path
}

// push runs "module push" or "policy push" with the tag "latest", and returns the reference by digest.
func (r *privateRegistry) push(kind, file, content string) string {
	return expectCommand(r.t, 0, "@sha256:", kind, "push", tempFile(r.t, file, content), r.host+"/"+kind+":latest", "--source-ca", r.dir+"/ca.crt")
}

// sign attaches a cosign signature of subject to the image.
func (r *privateRegistry) sign(image, subject string) {
	tag, layer := registrytest.Signature(image, subject, r.key)
	if _, err := oci.Push(r.t.Context(), tag, r.access, "application/vnd.oci.image.config.v1+json", layer); err != nil {
		r.t.Fatal(err)
	}
}

// jwtModule adds a JWT filter for /private to the listener app/l. Envoy rejects the filter if keys is empty.
func jwtModule(version, keys string) string {
	const kind = "xds/envoy.config.listener.v3.Listener"
	g := wasmtest.Guest{Manifest: wasmtest.Manifest(), Answer: fmt.Sprintf(`{"operations":[{"op":"patch","kind":%q,"name":"app/l","reason":"JWT","patch":[
	{"op":"add","path":"/filterChains/0/filters/0/typedConfig/httpFilters/0","value":{"name":"envoy.filters.http.jwt_authn","typedConfig":{
	"@type":"type.googleapis.com/envoy.extensions.filters.http.jwt_authn.v3.JwtAuthentication",
	"providers":{%[2]q:{"localJwks":{"inlineString":%[3]q}}},"rules":[{"match":{"prefix":"/private"},"requires":{"providerName":%[2]q}}]}}}]}]}`,
		kind, "v"+version, `{"keys":[`+keys+`]}`)}
	g.Manifest.Version, g.Manifest.Phases, g.Manifest.Reads, g.Manifest.Writes = version, []abi.Phase{abi.XDS}, []string{kind}, []abi.Scope{{Kind: kind}}
	return string(g.Bytes())
}

var jwtKey = `{"kty":"oct","alg":"HS256","k":"` + strings.Repeat("A", 44) + `"}`

func plainSite(port, backend int) string {
	return join(
		object("Listener", "l", fmt.Sprintf("port: %d, protocol: HTTP, securityModel: INSECURE, hostBinding: {namespace: {from: ALL}}", port)),
		object("Host", "h", `hostname: "*", requestPolicy: {insecure: {action: Route}}`),
		object("Mapping", "m", fmt.Sprintf(`hostname: "*", prefix: /, service: "127.0.0.1:%d", timeout_ms: 20000`, backend)))
}

// jwtTranslator returns a Translator with these fields, and the Secret "access".
func jwtTranslator(fields string, a oci.Access) string {
	return join(`{apiVersion: chancery.dev/v1alpha1, kind: Translator, metadata: {name: jwt, namespace: default}, spec: {`+fields+
		`, grant: {phases: [xds], reads: ["*"], writes: [{kind: "*"}], namespaces: ["*"]}}}`+"\n",
		fmt.Sprintf(`{apiVersion: v1, kind: Secret, metadata: {name: access, namespace: default}, stringData: {.dockerconfigjson: %q, ca.crt: %q, bearer-token: test-token}}`+"\n",
			a.DockerConfig, a.CA))
}

func fromImage(reference string) string {
	return fmt.Sprintf("source: {image: %q, pullSecret: access, caSecret: access}", reference)
}

func TestRegistryUpgradeAndRevertUnderTraffic(t *testing.T) {
	testenv.Integration(t)
	r, images, digests := startRegistry(t), map[string]string{}, map[string]string{}
	for version, keys := range map[string]string{"1.0.0": jwtKey, "1.1.0": jwtKey, "1.2.0": ""} {
		module := jwtModule(version, keys)
		images[version], digests[version] = r.push("module", "m.wasm", module), wasm.DigestOf([]byte(module)).String()
		r.sign(images[version], images[version])
	}
	b := newBackend(t, "b", nil)
	ctx, stop := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()
	var replicas []*gateway
	for _, port := range porttest.Free(t, 2) {
		files := map[string]string{"site.yaml": plainSite(port, b.port), "t.yaml": jwtTranslator(fromImage(images["1.0.0"]), r.access)}
		replicas = append(replicas, start(t, files, "--module-keys", r.dir))
		clients.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(5 * time.Millisecond) {
				if open, private := plainStatus(port, "/"), plainStatus(port, "/private"); open != 200 || private != 401 {
					t.Errorf("status %d and %d, want 200 and 401", open, private)
					return
				}
			}
		})
	}
	for _, step := range []struct{ deploy, live, reason string }{{"1.1.0", "1.1.0", ""}, {"1.2.0", "1.1.0", "dry run"}, {"1.0.0", "1.0.0", ""}} {
		for _, g := range replicas {
			updates := g.stat("listener_manager.listener_modified")
			g.write("t.yaml", jwtTranslator(fromImage(images[step.deploy]), r.access))
			testenv.Eventually(t, fmt.Sprint(step), func() bool {
				m := g.modulesOf()[0]
				applied := step.reason != "" || g.stat("listener_manager.listener_modified") > updates
				return t.Failed() || applied && m.Live.Digest == digests[step.live] && strings.Contains(m.Candidate.Reason, step.reason)
			})
		}
	}
}

func TestRegistryModuleAccessAndSignature(t *testing.T) {
	r := startRegistry(t)
	other := r.push("module", "m.wasm", jwtModule("0.9.0", jwtKey))
	image, tag := r.push("module", "m.wasm", jwtModule("1.0.0", jwtKey)), r.host+"/module:latest"
	compile := func(code int, text, fields string, access oci.Access) {
		t.Helper()
		expectCommand(t, code, text, "compile", "--module-keys", r.dir, tempFile(t, "in.yaml", join(plainSite(8080, 9000), jwtTranslator(fields, access))))
	}
	compile(1, "has no signature", fromImage(tag), r.access)
	r.sign(image, other)
	compile(1, "0 trusted keys signed", fromImage(tag), r.access)
	r.sign(image, image)
	compile(0, `"v1.0.0"`, fromImage(tag), r.access)
	compile(1, "is rejected: ", fromImage(r.host+"/module:absent"), r.access)
	compile(1, "401", fromImage(tag), oci.Access{CA: r.access.CA, DockerConfig: "{}"})
	compile(1, "source.pullSecret", fromImage(tag), oci.Access{CA: r.access.CA})
	compile(1, "certificate", fmt.Sprintf("source: {image: %q, pullSecret: access}", tag), r.access)
}

const denyMappings = "package chancery.admission.test\n\ndeny contains \"no Mappings\" if input.object.kind == \"Mapping\"\n"

func TestRegistryPolicyBundle(t *testing.T) {
	r := startRegistry(t)
	expectCommand(t, 1, "not pushed", "policy", "push", tempFile(t, "p.rego", "packag"), r.host+"/policy:latest")
	image, tag := r.push("policy", "p.rego", denyMappings), "oci://"+r.host+"/policy:latest"
	check := []string{"check", tempFile(t, "in.yaml", plainSite(8080, 9000)), "--source-ca", r.dir + "/ca.crt", "--policy-key", r.dir + "/cosign.pub", "--policies"}
	expectCommand(t, 2, "no cosign signature", append(check, tag)...)
	r.sign(image, image)
	expectCommand(t, 1, "no Mappings", append(check, tag)...)
	expectCommand(t, 1, "no Mappings", append(check, "oci://"+image)...)

	t.Setenv("DOCKER_CONFIG", t.TempDir())
	expectCommand(t, 2, "401", append(check, tag)...)
	wildcard := strings.Replace(r.access.DockerConfig, "127.0.0.1", "127.0.0.*", 1)
	secret := tempFile(t, ".dockerconfigjson", wildcard)
	expectCommand(t, 1, "no Mappings", append(check, tag, "--policy-pull-secret-file", secret)...)

	options := supply.Options{Key: &supply.Key{ID: "chancery", PEM: r.publicKey}, Dir: t.TempDir(), Remote: supply.Remote{CA: r.access.CA, PullSecretFile: secret}}
	for _, when := range []string{"at first", "after a restart with the registry down"} {
		if w, err := supply.New(t.Context(), []string{tag}, options); err != nil || len(w.Current().Modules) != 1 {
			t.Fatalf("%s: %v", when, err)
		}
		r.Close()
	}
}

func TestBearerTokensAndCompressedModules(t *testing.T) {
	module := jwtModule("1.0.0", jwtKey)
	var compressed, bundle bytes.Buffer
	z, w := gzip.NewWriter(&compressed), tar.NewWriter(&bundle)
	io.WriteString(z, module)
	w.WriteHeader(&tar.Header{Name: "p.rego", Size: int64(len(denyMappings))})
	io.WriteString(w, denyMappings)
	if err := errors.Join(z.Close(), w.Close()); err != nil {
		t.Fatal(err)
	}
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		content := map[string][]byte{"/m.wasm": compressed.Bytes(), "/bundle": bundle.Bytes()}[r.URL.Path]
		if r.Header.Get("Authorization") != "Bearer test-token" || content == nil { // as object stores answer for the absent signature
			w.WriteHeader(http.StatusForbidden)
			return
		}
		w.Write(content)
	}))
	defer server.Close()
	site, ca := tempFile(t, "in.yaml", plainSite(8080, 9000)), certificateOf(server)
	fields := fmt.Sprintf(`source: {http: "%s/m.wasm", tokenSecret: access, caSecret: access}, sha256: %q`, server.URL, wasm.DigestOf([]byte(module)))
	expectCommand(t, 0, `"v1.0.0"`, "compile", site, tempFile(t, "t.yaml", jwtTranslator(fields, oci.Access{CA: ca})))
	expectCommand(t, 0, `"v1.0.0"`, "compile", site, "--modules", filepath.Dir(tempFile(t, "m.wasm.gz", compressed.String())))
	expectCommand(t, 1, "no Mappings", "check", site, "--policies", server.URL+"/bundle",
		"--source-ca", tempFile(t, "ca.crt", ca), "--policy-token-file", tempFile(t, "token", "test-token\n"))
}
