package endtoend

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	jwt "github.com/golang-jwt/jwt/v5"
	"github.com/oauth2-proxy/mockoidc"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// sitePart is a part of an editedSite that has its own version.
type sitePart string

const (
	partGuards      sitePart = "guards"
	partLogin       sitePart = "OIDC guard"
	partSecrets     sitePart = "Secrets"
	partCertificate sitePart = "certificate"
	partRoutes      sitePart = "routes"
	partBackends    sitePart = "backends"
	partWasm        sitePart = "Wasm module"
	partOtherTenant sitePart = "other tenant"
	// partKeyURL moves the remote JWKS, so that Chancery has no keys for it.
	partKeyURL sitePart = "JWKS URL"
	// partClientSecret ends all OIDC sessions. Every second version also has another client ID.
	partClientSecret sitePart = "OIDC client secret"
)

var editedParts = []sitePart{partGuards, partLogin, partSecrets, partCertificate, partRoutes, partBackends, partWasm, partOtherTenant}

// editedSite has every kind of guard, on each kind of route, over HTTP and HTTPS. Two tenants share its hosts. All its versions
// accept the same credentials, so a request has one correct status during any edit.
type editedSite struct {
	t       *testing.T
	servers *holdingServers
	// ports are those of the HTTP Listener, the HTTP Gateway listener, and the same for HTTPS.
	ports       []int
	versions    map[sitePart]int
	ca          *testCA
	jwks, token string

	chancery *gatewayProcess
	// modules is the directory of the Wasm module.
	modules     string
	newestEnvoy bool
	// mayLoseGuards lets a held request fail closed.
	mayLoseGuards bool
}

func newEditedSite(t *testing.T, ports []int) *editedSite {
	keys, err := mockoidc.DefaultKeypair()
	if err != nil {
		t.Fatal(err)
	}
	jwks, err := keys.JWKS()
	if err != nil {
		t.Fatal(err)
	}
	token, err := keys.SignJWT(jwt.MapClaims{"iss": "a", "sub": "ann"})
	if err != nil {
		t.Fatal(err)
	}
	return &editedSite{t: t, servers: newHoldingServers(t, jwks), ports: ports, versions: map[sitePart]int{}, ca: newTestCA(t), jwks: string(jwks), token: token}
}

// startEditedSite serves a new site with --envoy-outlives. envoyArgs come from onBothEnvoys.
func startEditedSite(t *testing.T, envoyArgs []string) *editedSite {
	s := newEditedSite(t, porttest.Free(t, 4))
	s.modules, s.newestEnvoy = t.TempDir(), len(envoyArgs) == 0
	if len(envoyArgs) > 0 {
		t.Setenv("CHANCERY_ENVOY", envoyArgs[1])
	}
	t.Setenv("CHANCERY_MODULES", s.modules)
	s.writeModule()
	files := s.files()
	files["filter.yaml"] = "{apiVersion: example.com/v1, kind: Extra, metadata: {name: extra, namespace: a}, spec: {" +
		"targetRefs: [{kind: Mapping, name: wasm}, {kind: Ingress, name: wasm}, {kind: HTTPRoute, name: wasm}]}}\n"
	s.chancery = startGatewayProcess(t, files)
	return s
}

func (s *editedSite) files() map[string]string {
	return map[string]string{"platform.yaml": s.platform(), "certificate.yaml": s.certificate(), "a.yaml": s.tenantA(), "b.yaml": s.tenantB(),
		"auth.yaml": inPlatformNamespace(object("AuthService", "auth", fmt.Sprintf(
			"auth_service: '127.0.0.1:%d', path_prefix: /auth-service, allowed_request_headers: [x-hold, x-session], "+
				"allowed_authorization_headers: [x-checked], timeout_ms: 60000", s.servers.httpPort)))}
}

func (s *editedSite) platform() string {
	const allNamespaces = "allowedRoutes: {namespaces: {from: All}}"
	const hostSettings = ".test, tlsSecret: {name: tls}, requestPolicy: {insecure: {action: Route}}"
	listeners := strings.Replace(guardedSite{s.t, s.ports}.listeners(), "protocol: HTTP}]", fmt.Sprintf(
		"protocol: HTTP, %s}, {name: https, port: %d, protocol: HTTPS, tls: {certificateRefs: [{name: tls}]}, %[1]s}]", allNamespaces, s.ports[3]), 1)
	return inPlatformNamespace(join(patientModule, listeners,
		object("Listener", "secure", fmt.Sprintf("port: %d, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: ALL}}", s.ports[2])),
		object("Host", "mapping", "hostname: mapping"+hostSettings), object("Host", "ingress", "hostname: ingress"+hostSettings),
		object("RateLimitService", "limits", fmt.Sprintf("service: '127.0.0.1:%d', protocol_version: v3, timeout_ms: 60000", s.servers.grpcPort)),
		tenantWithPaths("a", "all", "salted", "remote", "login", "wasm", "office", "open", "moving"), tenantWithPaths("b", "other")))
}

func (s *editedSite) certificate() string {
	return inPlatformNamespace(s.ca.secret("tls", "mapping.test", "ingress.test", "httproute.test", s.certificateName()))
}

func (s *editedSite) certificateName() string {
	return fmt.Sprintf("v%d.test", s.versions[partCertificate])
}

// movingPath belongs to routes that the next edit of the routes deletes.
func (s *editedSite) movingPath() string { return fmt.Sprint("/moving/", s.versions[partRoutes]) }

// credentials returns a version of a tenant's Secrets. The name of the API key's client is the version.
func (s *editedSite) credentials(version int) string {
	jwks := strings.Replace(s.jwks, "[", fmt.Sprintf(`[{"kty": "oct", "alg": "HS256", "kid": "k%d", "k": "%s"}, `, version, strings.Repeat("A", 44)), 1)
	return join(fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: credentials, namespace: app}, stringData: "+
		"{api-keys: 'v%d:%s', jwks: '%s', client-secret: secret-%d}}\n", version, guardKey, jwks, s.versions[partClientSecret]),
		htpasswdSecret("sha", "ann:{SHA}"+guardHash, fmt.Sprintf("v%d:{SHA}%s", version, guardHash)),
		htpasswdSecret("salted", "ann:"+apr1First, heldUser+":"+apr1First, fmt.Sprintf("v%d:%s", version, apr1Second)))
}

// guardFields returns a version of the named RoutePolicy fields. The API key's clientHeader shows the version.
func (s *editedSite) guardFields(version int, names string) (fields []string) {
	var ranges []string
	for i := range 100 {
		ranges = append(ranges, fmt.Sprintf("10.%d.%d.0/24", version%256, 2*i))
	}
	const provider = "jwt: {providers: [{issuer: a, from: [{header: x-jwt}], requiredClaims: [{name: sub, values: [ann, v$N]}], claimsToHeaders: [{claim: sub, header: x-sub-$N}], "
	templates := map[string]string{
		"allow":      "ipAllow: [127.0.0.0/8, '2001:db8:$N::/48']",
		"office":     "ipAllow: ['2001:db8:$N::/48']",
		"deny":       "ipDeny: [" + strings.Join(ranges, ", ") + "]",
		"jwt":        provider + "jwksSecretRef: {name: credentials}}]}",
		"remote-jwt": provider + "remoteJwks: {url: '$HTTP/keys/$KEYS', timeout: 1m}}]}",
		"key":        "apiKey: {secretRef: {name: credentials}, clientHeader: x-client-$N}",
		"sha":        "basicAuth: {secretRef: {name: sha}, userHeader: x-user-$N}",
		"salted":     "basicAuth: {secretRef: {name: salted}, userHeader: x-salted-$N}",
		"http-auth":  "externalAuth: {http: {url: '$HTTP/external/$N', timeout: 1m}, requestHeaders: [x-token, x-hold], maxBodyBytes: 10$N}",
		"grpc-auth":  "externalAuth: {grpc: {url: '$GRPC', timeout: 1m}, responseHeaders: [x-auth-$N]}",
		"oidc": "oidc: {authorizationUrl: 'https://id.test/authorize', token: {url: 'http://id/token/', timeout: 1m}, logoutPath: /login/out-$N, " +
			"clientId: $CLIENT, clientSecretRef: {name: credentials}}",
		"hour-limit":   "localRateLimit: {requests: 9000$N, unit: Hour}",
		"second-limit": "localRateLimit: {requests: 9000$N, unit: Second, perHeader: x-quota, skipFrom: ['2001:db8:$N::/48']}",
		"client-limit": "localRateLimit: {requests: 9000$N, unit: Minute, perClientAddress: true}",
		"exempt-limit": "localRateLimit: {requests: 1, unit: Hour, skipFrom: [127.0.0.0/8, '2001:db8:$N::/48']}",
		"global-limit": "globalRateLimit: {descriptors: [{entries: [{key: version, value: v$N}, {key: hold, header: x-hold}, {key: quota, header: x-quota}]}]}",
		"body":         "bodyLimit: {maxBytes: 100$N}",
		"session":      "sessionPersistence: {cookie: session-$N}",
		"cors":         "cors: {allowOrigins: ['https://v$N.test']}",
	}
	values := strings.NewReplacer("$N", fmt.Sprint(version), "$KEYS", fmt.Sprint(s.versions[partKeyURL]),
		"$CLIENT", fmt.Sprint("shop-", s.versions[partClientSecret]/2),
		"$HTTP", fmt.Sprint("http://127.0.0.1:", s.servers.httpPort), "$GRPC", fmt.Sprint("http://127.0.0.1:", s.servers.grpcPort))
	for name := range strings.FieldsSeq(names) {
		fields = append(fields, values.Replace(templates[name]))
	}
	return fields
}

func (s *editedSite) tenantA() string {
	routes, backends := s.versions[partRoutes], s.versions[partBackends]
	// An edit of the backends changes the routes' Service, its endpoint and its cluster settings.
	endpoint := s.servers.backends[backends%3]
	documents := []string{s.credentials(s.versions[partSecrets]), service("web-0", endpoint), service("web-1", endpoint),
		service("id", &backend{port: s.servers.httpPort})}
	add := func(name, guards string, more ...string) {
		fields := append(s.guardFields(s.versions[partGuards], guards), fmt.Sprintf("timeouts: {request: %ds}", 60+routes),
			fmt.Sprintf("circuitBreaker: {maxRequests: %d}", 1000+backends))
		documents = append(documents, routeOfEachKind(name, fmt.Sprint("web-", backends%2)), policyOnEachKind(name, append(fields, more...)...))
	}
	add("all", "allow deny jwt key sha http-auth hour-limit global-limit body session cors")
	add("salted", "client-limit salted grpc-auth")
	add("remote", "remote-jwt key second-limit")
	add("login", "key hour-limit", s.guardFields(s.versions[partLogin], "oidc")...)
	add("wasm", "key http-auth exempt-limit")
	add("office", "office")
	add("open", "", fmt.Sprintf("sessionPersistence: {header: x-keys-%d}", s.versions[partKeyURL]))
	add(fmt.Sprint("moving-", routes), "key http-auth hour-limit")
	return inTenant("a", strings.NewReplacer("/moving-", "/moving/", "resolver: endpoint", errorResponse(routes)).Replace(join(documents...)))
}

// tenantB also adds and removes guards, so that the set of filters changes.
func (s *editedSite) tenantB() string {
	version := s.versions[partOtherTenant]
	guards := []string{"key", "key allow deny jwt sha http-auth hour-limit global-limit body session", "key client-limit grpc-auth", "key jwt second-limit"}[version%4]
	routes := routeOfEachKind("other", "web")
	if version%2 == 1 {
		routes = strings.Replace(routes, "resolver: endpoint", errorResponse(version), 1)
	}
	return inTenant("b", join(s.credentials(version), service("web", s.servers.backends[version%3]), routes,
		policyOnEachKind("other", s.guardFields(version, guards)...)))
}

func errorResponse(version int) string {
	return fmt.Sprintf("error_response_overrides: [{on_status_code: 410, body: {text_format: v%d}}]", version)
}

func inTenant(namespace, documents string) string {
	// A route that names the HTTP listener keeps its passwords and logins in clear text.
	const bothListeners = "[{name: edge, namespace: default, sectionName: http}, {name: edge, namespace: default, sectionName: https}]"
	return strings.NewReplacer("namespace: app", "namespace: "+namespace, "[{name: edge}]", bothListeners).Replace(documents)
}

// writeModule writes a Wasm module that adds filters to /wasm, and its version as a request header.
func (s *editedSite) writeModule() {
	const kind = "Extra.example.com"
	version := s.versions[partWasm]
	// A version with a higher limit would be held.
	features := fmt.Sprintf(`{"localRateLimit": {"requests": %d, "intervalMillis": 60000}}`, 90000-version)
	if s.newestEnvoy { // The oldest does not support custom filters.
		features += fmt.Sprintf(`, {"custom": {"name": "envoy.filters.http.lua", "config": {"@type": "type.googleapis.com/envoy.extensions.filters.http.lua.v3.Lua",
			"defaultSourceCode": {"inlineString": "function envoy_on_response(h) h:headers():add('x-lua', '%d') end"}}}}`, version)
	}
	header := fmt.Sprintf(`{"add": [{"name": "x-wasm", "value": "%d"}]}`, version)
	patch := func(routes int) []abi.Operation {
		var steps []abi.Step
		for i := range routes {
			route := fmt.Sprintf("/routes/%d/route/", i)
			steps = append(steps, abi.Step{Op: "add", Path: route + "features", Value: []byte("[" + features + "]")},
				abi.Step{Op: "add", Path: route + "requestHeaders", Value: []byte(header)})
		}
		return []abi.Operation{{Op: "patch", Kind: abi.KindTarget, Namespace: "a", Name: "wasm", Reason: "test", Patch: steps}}
	}
	manifest := abi.Manifest{ABI: "1.0", Name: "extra", Version: fmt.Sprint("1.0.", version), Phases: []abi.Phase{abi.Attach},
		Reads: []string{abi.KindTarget, kind}, Writes: []abi.Scope{{Kind: abi.KindTarget}}, Attach: &abi.Attachment{TargetRefs: []string{kind}}}
	// An HTTPRoute has a route for each listener.
	guest := wasmtest.Replying(manifest, wasmtest.Reply{Markers: []string{groupOf("HTTPRoute")}, Operations: patch(2)}, wasmtest.Reply{Operations: patch(1)})
	put(s.t, filepath.Join(s.modules, "extra.wasm"), guest.Bytes())
}

// write writes the next version of the parts.
func (s *editedSite) write(parts ...sitePart) {
	for _, part := range parts {
		s.versions[part]++
	}
	if slices.Contains(parts, partWasm) {
		s.writeModule()
	}
	if slices.Contains(parts, partCertificate) {
		s.chancery.write("certificate.yaml", s.certificate())
	}
	s.chancery.write("a.yaml", s.tenantA())
	s.chancery.write("b.yaml", s.tenantB())
}

// await waits until every listener serves the current version of the parts.
func (s *editedSite) await(parts ...sitePart) {
	s.t.Helper()
	for _, part := range parts {
		for _, origin := range s.origins() {
			testenv.Eventually(s.t, fmt.Sprint(origin, " has version ", s.versions[part], " of the ", part), func() bool {
				if s.isServed(origin, part) {
					return true
				}
				s.expectFirstEnvoy()
				return false
			})
		}
	}
	// The admin interface runs on Envoy's main thread. Once it responds, that thread has passed the update to every worker.
	s.expectFirstEnvoy()
}

func (s *editedSite) isServed(origin siteOrigin, part sitePart) bool {
	get := func(path string) answer {
		a, _ := sendRequest(s.t, http.MethodGet, origin.url+path, origin.host, nil, s.validHeaders(path)...)
		return a
	}
	version := fmt.Sprint(s.versions[part])
	switch part {
	case partGuards, partSecrets:
		return get("/all").echo.Header.Get(fmt.Sprint("x-client-", s.versions[partGuards])) == fmt.Sprint("v", s.versions[partSecrets])
	case partLogin:
		return strings.HasSuffix(get("/login/out-"+version).header.Get("Location"), origin.host+"/")
	case partCertificate:
		a := get("/open")
		if a.cert == nil {
			return a.status == http.StatusOK
		}
		return slices.Contains(a.cert.DNSNames, s.certificateName())
	case partRoutes:
		return get(s.movingPath()).status == http.StatusOK
	case partBackends:
		return get("/open").echo.Backend == fmt.Sprint(s.versions[part]%3)
	case partWasm:
		return get("/wasm").echo.Header.Get("x-wasm") == version
	case partOtherTenant:
		return get("/other").echo.Header.Get("x-client-"+version) == "v"+version
	case partKeyURL: // A request for /remote would wait.
		return get("/open").header.Get("x-keys-"+version) != ""
	}
	panic("no response shows the version of the " + part)
}

// expectFirstEnvoy ends the test unless the Envoy that started first still runs.
func (s *editedSite) expectFirstEnvoy() {
	s.t.Helper()
	responds := s.chancery.envoy("/ready") != ""
	if !responds || strings.Contains(s.chancery.logText(), "Envoy exited") {
		s.t.Fatal("Envoy died")
	}
}
