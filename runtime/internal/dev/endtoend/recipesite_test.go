package endtoend

import (
	"cmp"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/maxmind/mmdbwriter"
	"github.com/maxmind/mmdbwriter/mmdbtype"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// recipe is one section of docs/guides/translator-recipes.md.
type recipe struct {
	name, manifest string
	drains, envoy  string
	// annotation is the example that selects a route, as `key: "value"`. It is empty in the phase xds.
	annotation string
}

var (
	recipeFacts      = regexp.MustCompile(`(?m)^\*\*Drains:\*\* ([a-z ]+)\. \*\*Envoy:\*\* (1\.36|1\.40)\. \*\*Can admit requests:\*\* (?:yes|no)\.$`)
	recipeManifest   = regexp.MustCompile("(?s)```yaml\n# recipes/([\\w-]+)\\.yaml\n(.*?)```")
	recipeAnnotation = regexp.MustCompile("`([\\w-]+\\.example\\.com/[\\w-]+: \"[^\"]+\")`")
)

func readRecipes(t testing.TB) (all []recipe) {
	page, err := os.ReadFile("../../../../docs/guides/translator-recipes.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, section := range strings.Split(string(page), "\n### ")[1:] {
		facts, manifest := recipeFacts.FindStringSubmatch(section), recipeManifest.FindStringSubmatch(section)
		if facts == nil || manifest == nil {
			t.Fatalf("this recipe lacks its three facts or its manifest:\n%s", section)
		}
		r := recipe{name: manifest[1], manifest: manifest[2], drains: facts[1], envoy: facts[2]}
		if match := recipeAnnotation.FindStringSubmatch(section); match != nil {
			r.annotation = match[1]
		}
		all = append(all, r)
	}
	return all
}

// Clients with these loopback addresses are in the test's database of countries.
const (
	swedishClient = "127.0.0.2"
	danishClient  = "127.0.0.3"
)

// localRecipeValues replaces the recipes' database and collector with the test's own.
func localRecipeValues(t testing.TB, collectorPort int) *strings.Replacer {
	tree, err := mmdbwriter.New(mmdbwriter.Options{DatabaseType: "GeoLite2-City", IncludeReservedNetworks: true})
	if err != nil {
		t.Fatal(err)
	}
	for address, code := range map[string]mmdbtype.String{swedishClient: "SE", danishClient: "DK"} {
		network := &net.IPNet{IP: net.ParseIP(address).To4(), Mask: net.CIDRMask(32, 32)}
		if err := tree.Insert(network, mmdbtype.Map{"country": mmdbtype.Map{"iso_code": code}}); err != nil {
			t.Fatal(err)
		}
	}
	var database strings.Builder
	if _, err := tree.WriteTo(&database); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	put(t, filepath.Join(dir, "GeoLite2-City.mmdb"), []byte(database.String()))
	return strings.NewReplacer("/geoip/", dir+"/", "otel-collector.monitoring", "127.0.0.1", "4317", strconv.Itoa(collectorPort))
}

// recipeSite is a gateway with something to change for each recipe.
type recipeSite struct {
	*gateway
	clearPort, tlsPort, proxyPort, tcpPort int
	// received has all bytes that the clear-text backend has read. That backend is also the collector of logs and traces.
	received *buffer
	values   *strings.Replacer
}

const recipeSiteManifests = `
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: c}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: chancery-defaults, namespace: chancery}, data: {defaults.yaml: 'tracing: {url: "http://127.0.0.1:$web"}'}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: clients, namespace: shop}, data: {client.yaml: '{http3: true, ports: {$proxy: {proxyProtocol: true}}}'}}
---
{apiVersion: v1, kind: Secret, metadata: {name: site, namespace: shop}, type: kubernetes.io/tls, stringData: {tls.crt: $cert, tls.key: $key}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: g, namespace: shop}, spec: {gatewayClassName: c,
 infrastructure: {parametersRef: {group: "", kind: ConfigMap, name: clients}}, listeners: [{name: clear, port: $clear, protocol: HTTP},
 {name: proxy, port: $proxy, protocol: HTTP}, {name: tcp, port: $tcp, protocol: TCP},
 {name: tls, port: $tls, protocol: HTTPS, tls: {certificateRefs: [{name: site}]}}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: web, namespace: shop}, spec: {parentRefs: [{name: g}], rules: [
 {backendRefs: [{name: web, port: 80}]},
 {matches: [{path: {type: Exact, value: /healthz}}], backendRefs: [{name: web, port: 80}]},
 {matches: [{headers: [{name: x-debug, value: "1"}]}], filters: [{type: RequestRedirect, requestRedirect: {hostname: debug.test}}]}]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: web, namespace: shop},
 spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], compression: {}}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: ca, namespace: shop}, data: {ca.crt: $cert}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: BackendTLSPolicy, metadata: {name: tls, namespace: shop}, spec: {
 targetRefs: [{group: "", kind: Service, name: tls12}, {group: "", kind: Service, name: tls13}],
 validation: {hostname: shop.test, caCertificateRefs: [{group: "", kind: ConfigMap, name: ca}]}}}
---
{apiVersion: v1, kind: Service, metadata: {name: named, namespace: shop}, spec: {type: ExternalName, externalName: localhost, ports: [{port: $web}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: blog, namespace: shop}, spec: {parentRefs: [{name: g}],
 hostnames: [blog.example.com, shop.test], rules: [{matches: [{path: {value: /blog}}], backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: TCPRoute, metadata: {name: stalled, namespace: shop},
 spec: {parentRefs: [{name: g, sectionName: tcp}], rules: [{backendRefs: [{name: stalled, port: 80}]}]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: servers, namespace: shop}, spec: {
 targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: servers}], externalAuth: {grpc: {url: "http://localhost:$web"}}}}
---
{apiVersion: v1, kind: Secret, metadata: {name: login, namespace: shop}, stringData: {client-secret: secret}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: login, namespace: shop}, spec: {
 targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: login}],
 oidc: {authorizationUrl: "https://id.test/", token: {url: "http://127.0.0.1:$tokens/", timeout: 1m}, clientId: shop, clientSecretRef: {name: login}}}}
`

func shopGateway(port int) string {
	return fmt.Sprintf(`{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: c}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: g, namespace: shop},
 spec: {gatewayClassName: c, listeners: [{name: clear, port: %d, protocol: HTTP}]}}
`, port)
}

func shopService(name string, port int, protocol string) string {
	return fmt.Sprintf(`{apiVersion: v1, kind: Service, metadata: {name: %[1]s, namespace: shop}, spec: {ports: [{port: 80, appProtocol: %[3]s}]}}
---
{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: %[1]s, namespace: shop, labels: {kubernetes.io/service-name: %[1]s}},
 addressType: IPv4, ports: [{port: %[2]d}], endpoints: [{addresses: [127.0.0.1]}]}
`, name, port, protocol)
}

// shopRoute serves the path /NAME.
func shopRoute(name, annotation, service string, port int) string {
	return fmt.Sprintf(`{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: %[1]s, namespace: shop, annotations: {%s}},
 spec: {parentRefs: [{name: g}], rules: [{matches: [{path: {value: /%[1]s}}], backendRefs: [{name: %[3]s, port: %d}]}]}}
`, name, annotation, service, port)
}

// startRecipeSite serves the site without Translators. For each annotation, it has the routes /NAME and /NAME-typo.
func startRecipeSite(t *testing.T, recipes []recipe, args ...string) *recipeSite {
	ports := porttest.Free(t, 5)
	s := &recipeSite{clearPort: ports[0], tlsPort: ports[1], proxyPort: ports[2], tcpPort: ports[4], received: &buffer{}}
	web := startTappedBackend(t, s.received)
	s.values = localRecipeValues(t, web)
	cert, key := testenv.Certificate{Names: []string{"shop.test"}}.Issue()
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	tlsBackend := func(version uint16) int {
		return newBackend(t, "tls", &tls.Config{Certificates: []tls.Certificate{pair}, MaxVersion: version}).port
	}
	pages := backendOf(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/504.html" {
			w.WriteHeader(http.StatusNotFound)
		}
		fmt.Fprint(w, "page ", r.URL.Path, r.Header.Get("Cookie"))
	})
	tokens := backendOf(t, func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"access_token": "token", "expires_in": 3600}`)
	})
	values := map[string]any{"web": web, "tokens": tokens.port, "clear": s.clearPort, "tls": s.tlsPort, "proxy": s.proxyPort,
		"tcp": s.tcpPort, "cert": strconv.Quote(string(cert)), "key": strconv.Quote(string(key))}
	const errorPages = `error-pages.example.com/service: pages`
	documents := []string{
		os.Expand(recipeSiteManifests, func(name string) string { return fmt.Sprint(values[name]) }),
		shopService("web", web, "http"),
		shopService("pages", pages.port, "http"),
		shopService("processor", startRejectingProcessor(t), "kubernetes.io/h2c"),
		shopService("dead", ports[3], "http"),
		shopService("h2", web, "kubernetes.io/h2c"), shopRoute("h2", "", "h2", 80),
		shopService("tls12", tlsBackend(tls.VersionTLS12), "https"), shopRoute("tls12", "", "tls12", 80),
		shopService("tls13", tlsBackend(tls.VersionTLS13), "https"), shopRoute("tls13", "", "tls13", 80),
		shopService("guard-api", web, "http"), shopRoute("guard-api", "", "guard-api", 80), // Its statistics start like those of a guard.
		shopRoute("named", "", "named", web),
		shopRoute("servers", "", "web", 80),
		shopService("stalled", startStalledBackend(t), "tcp"),
		shopRoute("dead-backend", errorPages, "dead", 80),
		shopRoute("dead-processor", "ext-proc.example.com/service: dead", "web", 80),
		shopRoute("login", "login-cookies.example.com/same-site: None", "web", 80),
		shopRoute("no-debug", "query.example.com/edit: debug-", "web", 80),
		shopRoute("invalid-query", `query.example.com/edit: "lang=en, a=b&c"`, "web", 80),
		shopRoute("no-country", "countries.example.com/allow: Sweden", "web", 80),
	}
	for _, r := range recipes {
		if r.annotation != "" {
			misspelled := strings.Replace(r.annotation, ".com/", ".com/x", 1)
			documents = append(documents, shopRoute(r.name, r.annotation, "web", 80), shopRoute(r.name+"-typo", misspelled, "web", 80))
		}
	}
	s.gateway = start(t, map[string]string{"site.yaml": join(documents...)}, append(args, "--namespace", "chancery", "--external-name-backends")...)
	return s
}

// startStalledBackend accepts no connection, so the kernel acknowledges data only until the socket's buffer is full.
func startStalledBackend(t testing.TB) (port int) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l.Addr().(*net.TCPAddr).Port
}

// startTappedBackend serves HTTP/1 and HTTP/2, and copies all bytes that it reads to tap.
func startTappedBackend(t testing.TB, tap io.Writer) (port int) {
	server := httptest.NewUnstartedServer(http.HandlerFunc(describeRequest))
	server.Listener = tappedListener{server.Listener, tap}
	server.Config.Protocols = new(http.Protocols)
	server.Config.Protocols.SetHTTP1(true)
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Start()
	t.Cleanup(server.Close)
	return server.Listener.Addr().(*net.TCPAddr).Port
}

// describeRequest returns each header and trailer of the request as Got-NAME. The query sets the status, a cookie and the size of the body.
// It rejects a request for /too-large without reading the body.
func describeRequest(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/too-large" {
		w.WriteHeader(http.StatusRequestEntityTooLarge)
		return
	}
	if _, err := io.Copy(io.Discard, r.Body); err != nil {
		return
	}
	for _, fields := range []http.Header{r.Header, r.Trailer} {
		for name, values := range fields {
			w.Header()["Got-"+name] = values
		}
	}
	// An absent parameter gives 0.
	size, _ := strconv.Atoi(r.URL.Query().Get("size"))
	status, _ := strconv.Atoi(r.URL.Query().Get("status"))
	w.Header()["X-MiXed-Response"] = []string{"1"}
	if name := r.URL.Query().Get("cookie"); name != "" {
		w.Header().Set("Set-Cookie", name+"=1; SameSite=Lax")
	}
	w.Header().Set("Peer", r.RemoteAddr)
	w.Header().Set("Query", r.URL.RawQuery)
	w.Header().Set("Server", "backend")
	w.Header().Set("X-Powered-By", "PHP")
	w.Header().Set("Content-Type", "text/plain")
	w.Header().Set("Content-Length", strconv.Itoa(size))
	w.WriteHeader(cmp.Or(status, http.StatusOK))
	fmt.Fprint(w, strings.Repeat("a", size))
}

type tappedListener struct {
	net.Listener
	tap io.Writer
}

func (l tappedListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return tappedConn{conn, io.TeeReader(conn, l.tap)}, nil
}

type tappedConn struct {
	net.Conn
	reader io.Reader
}

func (c tappedConn) Read(p []byte) (int, error) { return c.reader.Read(p) }

// startRejectingProcessor starts an external processor that responds to each request with 410. It does not use the generated
// package, which would link a filter into the tests that the program lacks.
func startRejectingProcessor(t testing.TB) (port int) {
	nested := func(field protowire.Number, content []byte) []byte {
		return protowire.AppendBytes(protowire.AppendTag(nil, field, protowire.BytesType), content)
	}
	const immediateResponseField, statusField, codeField = 7, 1, 1
	code := protowire.AppendVarint(protowire.AppendTag(nil, codeField, protowire.VarintType), http.StatusGone)
	process := grpc.StreamDesc{StreamName: "Process", ClientStreams: true, ServerStreams: true, Handler: func(_ any, stream grpc.ServerStream) error {
		if err := stream.RecvMsg(&emptypb.Empty{}); err != nil {
			return err
		}
		response := &emptypb.Empty{}
		response.ProtoReflect().SetUnknown(nested(immediateResponseField, nested(statusField, code)))
		return stream.SendMsg(response)
	}}
	return grpcServer(t, func(s *grpc.Server) {
		s.RegisterService(&grpc.ServiceDesc{ServiceName: "envoy.service.ext_proc.v3.ExternalProcessor", Streams: []grpc.StreamDesc{process}}, nil)
	})
}

// activeResources has the JSON of Envoy's active resources by name.
type activeResources struct{ listeners, clusters, routes map[string]string }

func (s *recipeSite) activeResources() activeResources {
	var dump struct {
		Configs []struct {
			Listeners []struct {
				Active struct{ Listener map[string]any } `json:"active_state"`
			} `json:"dynamic_listeners"`
			Clusters []struct{ Cluster map[string]any } `json:"dynamic_active_clusters"`
			Routes   []struct {
				Config map[string]any `json:"route_config"`
			} `json:"dynamic_route_configs"`
		}
	}
	if err := json.Unmarshal([]byte(s.envoy("/config_dump")), &dump); err != nil {
		s.t.Fatal(err)
	}
	all := activeResources{map[string]string{}, map[string]string{}, map[string]string{}}
	add := func(to map[string]string, resource map[string]any) {
		text, _ := json.Marshal(resource) // It was JSON before.
		to[fmt.Sprint(resource["name"])] = string(text)
	}
	for _, config := range dump.Configs {
		for _, l := range config.Listeners {
			add(all.listeners, l.Active.Listener)
		}
		for _, c := range config.Clusters {
			add(all.clusters, c.Cluster)
		}
		for _, r := range config.Routes {
			add(all.routes, r.Config)
		}
	}
	return all
}

func (a activeResources) guardClusters() map[string]string {
	guards := maps.Clone(a.clusters)
	maps.DeleteFunc(guards, func(_, text string) bool { return !strings.Contains(text, `"alt_stat_name":"guard_shop__`) })
	return guards
}

func hasChangedResource(before, after map[string]string) bool {
	for name, text := range before {
		if after[name] != text {
			return true
		}
	}
	return false
}

// contain ignores additional clusters and route configurations, which stay while their filter chains drain.
func (a activeResources) contain(before activeResources) bool {
	return a.drainedSince(before) == "nothing" && !hasChangedResource(before.routes, a.routes)
}

// drainedSince returns, in the page's words, the connections that Envoy replaces because a resource has changed.
func (a activeResources) drainedSince(before activeResources) string {
	var drained []string
	if hasChangedResource(before.listeners, a.listeners) {
		drained = append(drained, "client connections")
	}
	if hasChangedResource(before.clusters, a.clusters) {
		drained = append(drained, "backend connections")
	}
	return cmp.Or(strings.Join(drained, " and "), "nothing")
}
