package endtoend

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// previewSite has one listener for HTTPS and one for clear text.
type previewSite struct {
	t             testing.TB
	secure, clear int
	ca            *testCA
	// keys are inline, because fetched ones outlast their guard by ten minutes.
	keys []byte
}

func newPreviewSite(t testing.TB) (*previewSite, map[string]string) {
	ports := porttest.Free(t, 2)
	keys, err := newOIDCProvider(t).Keypair.JWKS()
	if err != nil {
		t.Fatal(err)
	}
	s := &previewSite{t, ports[0], ports[1], newTestCA(t), keys}
	listener := object("Listener", "secure", fmt.Sprintf("port: %d, protocol: HTTPS, securityModel: SECURE, hostBinding: {namespace: {from: ALL}}", s.secure))
	byEndpoints := object("Module", "ambassador", "config: {resolver: endpoint}")
	class := "{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: c}, spec: {controller: chancery.dev/ingress-controller}}\n"
	return s, map[string]string{"base.yaml": join(clearTextListener(s.clear), inPlatformNamespace(join(listener, byEndpoints)), class,
		service("web", newBackend(t, "web", nil)))}
}

// ingress serves NAME.pr.test, with the certificate of the Secret unless that is "".
func (s *previewSite) ingress(name, secret string) string {
	spec := fmt.Sprintf("ingressClassName: c, rules: [{host: %s.pr.test, http: {paths: [%s]}}]", name, toService("/", "Prefix", "web", "number: 80"))
	if secret != "" {
		spec += fmt.Sprintf(", tls: [{hosts: [%s.pr.test], secretName: %s}]", name, secret)
	}
	return v1Object("Ingress", name, spec)
}

func (s *previewSite) guard(name string) string {
	jwt := fmt.Sprintf("jwt: {providers: [{issuer: a, jwks: %q, audiences: [%s]}]}", s.keys, name)
	return policyOn(name, "Ingress/"+name, jwt, "localRateLimit: {requests: 1000, unit: Second}")
}

// await waits until the host has a route.
func (s *previewSite) await(scheme, name string) (status int) {
	port := map[string]int{"http": s.clear, "https": s.secure}[scheme]
	testenv.Eventually(s.t, name+" is served", func() bool {
		a, err := sendRequest(s.t, "GET", fmt.Sprintf("%s://127.0.0.1:%d/", scheme, port), name+".pr.test", nil)
		status = a.status
		return err == nil && status != http.StatusNotFound && status != http.StatusMisdirectedRequest
	})
	return status
}

func readLocalPage(t testing.TB, port int, path string) []byte {
	r, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d%s", port, path))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	if err != nil || r.StatusCode != http.StatusOK {
		t.Fatal(path, r.Status, err)
	}
	return body
}

// liveHeap reads the heap's size from a profile, which records it right after a collection. The metric includes newer garbage.
func liveHeap(t *testing.T, port int) (size float64) {
	for range 2 { // Pools and weak pointers need more than one collection.
		readLocalPage(t, port, "/debug/pprof/heap?gc=1")
	}
	_, rest, _ := strings.Cut(string(readLocalPage(t, port, "/debug/pprof/heap?gc=1&debug=1")), "# HeapAlloc = ")
	if _, err := fmt.Sscan(rest, &size); err != nil {
		t.Fatal(err)
	}
	return size
}

// Each cycle replaces the module's version and all previews, which have new namespaces, hosts, certificates and JWT audiences.
// Only `make soak` has enough cycles to compare the heap.
func TestPreviewsLeaveNothingBehind(t *testing.T) {
	testenv.Integration(t)
	// The bounded caches of verdicts and key pairs take about 800 bytes for each preview. A kept module result takes 6,000.
	const window, allowedBytes = 6, 2500
	cycles, previews := testenv.Effort(2, 2, 5*window), testenv.Effort(3, 3, 50)
	modules := t.TempDir()
	t.Setenv("CHANCERY_MODULES", modules)
	t.Setenv("CHANCERY_DRAIN_TIME", "1s")
	const kind = "Ingress.networking.k8s.io"
	guest := wasmtest.Guest{Pages: 80, Manifest: abi.Manifest{ABI: "1.0", Name: "test", Phases: []abi.Phase{abi.Attach},
		Reads: []string{abi.KindTarget, kind}, Writes: []abi.Scope{{Kind: abi.KindTarget}}, Attach: &abi.Attachment{Always: []string{kind}}}}
	s, files := newPreviewSite(t)
	files["tenant.yaml"] = "{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: pr}, spec: {owner: o, namespaceSelector: {team: pr}, hosts: ['*.pr.test']}}"
	g, web := startGatewayProcess(t, files), newBackend(t, "web", nil)
	var heaps []float64
	var counters []int
	for cycle := range cycles {
		guest.Manifest.Version = fmt.Sprint("1.0.", cycle)
		put(t, filepath.Join(modules, "test.wasm"), guest.Bytes())
		testenv.Eventually(t, "the module is live", func() bool {
			all := g.modulesOf()
			return len(all) == 1 && all[0].Live != nil && all[0].Live.Version == guest.Manifest.Version
		})
		var documents []string
		for i := range previews {
			name := fmt.Sprintf("pr%d-%d", cycle, i)
			objects := join(service("web", web), s.ca.secret("tls", name+".pr.test"), s.ingress(name, "tls"), s.guard(name))
			documents = append(documents, strings.ReplaceAll(objects, "namespace: app", "namespace: "+name),
				"{apiVersion: v1, kind: Namespace, metadata: {name: "+name+", labels: {team: pr}}}\n")
		}
		g.write("previews.yaml", join(documents...))
		testenv.Eventually(t, "the guard rejects", func() bool { return s.await("https", fmt.Sprintf("pr%d-0", cycle)) == http.StatusUnauthorized })
		counters = append(counters, strings.Count(string(readLocalPage(t, g.admin, "/stats?filter=jwt_cache_hit")), "\n"))
		heaps = append(heaps, liveHeap(t, g.health))
	}
	if first, last := counters[0], counters[cycles-1]; first == 0 || last-first >= previews {
		t.Errorf("Envoy's sets of JWT counters by cycle: %v", counters)
	}
	if cycles > 2*window {
		// The first window is for warming up. Some caches are swept only in every few cycles, so the median counts.
		median := func(start int) float64 { return slices.Sorted(slices.Values(heaps[start : start+window]))[window/2] }
		growth := median(cycles-window) - median(window)
		each := growth / float64((cycles-2*window)*previews)
		t.Logf("%.0f bytes for each deleted preview; heaps: %.0f", each, heaps)
		if each > allowedBytes {
			t.Errorf("the heap may grow by at most %d bytes for each", allowedBytes)
		}
	}
}

// reportEnvoyGrowth reports the bytes that stay allocated in Envoy after each step.
func reportEnvoyGrowth(b *testing.B, g *gateway, step func(name string)) {
	allocated := func() float64 {
		time.Sleep(2 * time.Second) // Envoy frees replaced resources on its workers.
		var memory struct {
			Allocated float64 `json:"allocated,string"`
		}
		if err := json.Unmarshal(readLocalPage(b, g.admin, "/memory"), &memory); err != nil {
			b.Fatal(err)
		}
		return memory.Allocated
	}
	step("warm-up")
	before := allocated()
	for i := 0; b.Loop(); i++ {
		step(fmt.Sprint("new", i))
	}
	b.ReportMetric((allocated()-before)/1000/float64(b.N), "envoy-kB/op")
}

// BenchmarkAddedCertificate adds Ingresses to a listener with many certificates, within one drain time.
func BenchmarkAddedCertificate(b *testing.B) {
	for _, certificates := range []int{60, 300} {
		for _, secret := range []string{"own", "named", "wildcard"} {
			b.Run(fmt.Sprint(secret, "-", certificates), func(b *testing.B) {
				s, files := newPreviewSite(b)
				withOwn := func(name string) string { return join(s.ca.secret(name, name+".pr.test"), s.ingress(name, name)) }
				// The clear-text listener's Host for "*" would take the place of the default certificate.
				files["base.yaml"] = strings.Replace(files["base.yaml"], clearTextListener(s.clear), s.ca.secret("wildcard", "*.pr.test"), 1)
				var documents []string
				for i := range certificates {
					documents = append(documents, withOwn(fmt.Sprint("h", i)))
				}
				files["hosts.yaml"] = join(documents...)
				g := start(b, files, "--default-certificate", "app/wildcard")
				reportEnvoyGrowth(b, g, func(name string) {
					g.write(name+".yaml", map[string]string{
						"own":      withOwn(name),
						"named":    s.ingress(name, "wildcard"), // The new server name changes the listener too.
						"wildcard": strings.Replace(s.ingress(name, ""), "rules:", "tls: [{hosts: ["+name+".pr.test]}], rules:", 1),
					}[secret])
					s.await("https", name)
				})
			})
		}
	}
}

// BenchmarkHeldRouteTable opens one WebSocket on each version of a route table with 500 hosts.
func BenchmarkHeldRouteTable(b *testing.B) {
	for _, routes := range []string{"plain", "guarded"} {
		b.Run(routes, func(b *testing.B) {
			s, files := newPreviewSite(b)
			documents := []string{object("Mapping", "socket", "hostname: socket.test, prefix: /, service: web, resolver: endpoint, allow_upgrade: [websocket]")}
			for i := range 500 {
				name := fmt.Sprint("h", i)
				documents = append(documents, s.ingress(name, ""))
				if routes == "guarded" {
					documents = append(documents, s.guard(name))
				}
			}
			files["hosts.yaml"] = join(documents...)
			g := start(b, files)
			reportEnvoyGrowth(b, g, func(name string) {
				conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", s.clear))
				if err != nil {
					b.Fatal(err)
				}
				b.Cleanup(func() { conn.Close() })
				fmt.Fprint(conn, "GET / HTTP/1.1\r\nHost: socket.test\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
				if status, err := bufio.NewReader(conn).ReadString('\n'); !strings.Contains(status, " 101 ") {
					b.Fatal(status, err)
				}
				g.write("edited.yaml", s.ingress(name, ""))
				s.await("http", name)
			})
		})
	}
}
