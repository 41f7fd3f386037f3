package endtoend

import (
	"bytes"
	"cmp"
	"crypto/sha1"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/chancery-gateway/chancery/runtime/command"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

const nginxPrefix = "nginx.ingress.kubernetes.io/"

// nginxCase is one host of testdata/ingress-nginx.yaml, which describes the format.
type nginxCase struct {
	Ingresses []map[string]string
	Requests  [][]string
	Report    []string
}

func (c nginxCase) manifests(name string) (docs []string) {
	for i, fields := range c.Ingresses {
		annotations := map[string]string{"kubernetes.io/ingress.class": cmp.Or(fields["CLASS"], "nginx")}
		for key, value := range fields {
			if key == strings.ToLower(key) {
				annotations[nginxPrefix+key] = value
			}
		}
		text, _ := json.Marshal(annotations)
		path := toService(strconv.Quote(cmp.Or(fields["PATH"], "/")), cmp.Or(fields["TYPE"], "Prefix"), cmp.Or(fields["TO"], "a"), cmp.Or(fields["PORT"], "number: 80"))
		spec := fmt.Sprintf("rules: [{host: %s.test, http: {paths: [%s]}}]", name, path)
		if secret := fields["TLS"]; secret != "" {
			spec += fmt.Sprintf(", tls: [{hosts: [%s.test], secretName: %s}]", name, secret)
		}
		docs = append(docs, fmt.Sprintf("apiVersion: networking.k8s.io/v1\nkind: Ingress\nmetadata: {name: %s.%d, namespace: %s, annotations: %s}\nspec: {%s}\n",
			name, i, cmp.Or(fields["NAMESPACE"], "app"), text, spec))
	}
	return docs
}

// nginxBackend prints the request. It is also the auth service and the default backend.
func nginxBackend(t *testing.T, name string, secure *tls.Config) *backend {
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status := r.Header.Get("X-Code")
		switch {
		case r.Header.Get("Upgrade") != "":
			new(backend).ServeHTTP(w, r)
			return
		case r.URL.Path == "/silent":
			<-r.Context().Done()
		case r.URL.Path == "/auth":
			status = cmp.Or(r.Header.Get("X-Auth"), "401")
			w.Header().Set("X-User", "anna at "+r.Header.Get("X-Original-Url"))
			get := func(name string) string { return r.Header.Get("ssl-client-" + name) }
			w.Header().Set("X-Certificate", fmt.Sprintf("%s;%s;%t;%.10s", get("verify"), get("subject-dn"), get("issuer-dn") != "", get("cert")))
		case r.URL.Path == "/large-header":
			w.Header().Set("X-Large", strings.Repeat("x", 30<<10))
		}
		io.Copy(io.Discard, r.Body)
		w.Header().Set("X-Internal", "1")
		code, _ := strconv.Atoi(cmp.Or(status, "200"))
		w.WriteHeader(code)
		fmt.Fprintf(w, "backend %s\npath %s\n%s\n> host: %s\n%s", name, r.RequestURI, r.Proto, r.Host, headerLines("> ", r.Header))
		if r.TLS != nil {
			fmt.Fprintf(w, "sni %s\ncertificates %d\n", r.TLS.ServerName, len(r.TLS.PeerCertificates))
		}
	}))
	t.Cleanup(s.Close)
	s.Config.Protocols = new(http.Protocols)
	s.Config.Protocols.SetHTTP1(true)
	s.Config.Protocols.SetHTTP2(true)
	s.Config.Protocols.SetUnencryptedHTTP2(true)
	if s.TLS, s.EnableHTTP2 = secure, secure != nil; secure != nil {
		s.StartTLS()
	} else {
		s.Start()
	}
	return &backend{port: s.Listener.Addr().(*net.TCPAddr).Port}
}

func headerLines(prefix string, h http.Header) (text string) {
	for name, values := range h {
		text += prefix + strings.ToLower(name) + ": " + strings.Join(values, ",") + "\n"
	}
	return text
}

// nginxClient sends the requests of the cases.
type nginxClient struct {
	clear, secure int
	certificates  map[string]tls.Certificate
}

func (c nginxClient) roundTrip(name, request string) (*http.Response, error) {
	parts := strings.Split(request, " | ")
	r, err := http.NewRequest("GET", fmt.Sprintf("http://127.0.0.1:%d%s", c.clear, parts[0]), nil)
	if err != nil {
		return nil, err
	}
	r.Host = name + ".test"
	config := &tls.Config{ServerName: r.Host, InsecureSkipVerify: true}
	for _, part := range parts[1:] {
		switch key, value, _ := strings.Cut(part, ": "); key {
		case "TLS":
			r.URL.Scheme, r.URL.Host = "https", fmt.Sprint("127.0.0.1:", c.secure)
			config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return new(c.certificates[value]), nil }
		case "NAME":
			r.Host, config.ServerName = value, value
		case "METHOD":
			r.Method = value
		case "BODY", "CHUNKED":
			size, _ := strconv.Atoi(value)
			r.Method, r.Body = "POST", io.NopCloser(bytes.NewReader(make([]byte, size)))
			if key == "BODY" {
				r.ContentLength = int64(size)
			}
		case "LENGTH": // announces a body without sending it, which would race with the rejection
			body, unsent := io.Pipe()
			defer unsent.Close()
			r.Method, r.Body = "POST", body
			r.ContentLength, _ = strconv.ParseInt(value, 10, 64)
		case "host":
			r.Host = value
		default:
			r.Header.Set(key, value)
		}
	}
	transport := &http.Transport{TLSClientConfig: config, DisableKeepAlives: true, ResponseHeaderTimeout: testenv.Timeout}
	return transport.RoundTrip(r)
}

// send returns the lines that describe the response.
func (c nginxClient) send(name, request string) string {
	r, err := c.roundTrip(name, request)
	if err != nil {
		return "\nno response\n" + err.Error()
	}
	defer r.Body.Close()
	body, _ := io.ReadAll(r.Body)
	return fmt.Sprintf("\n%d\n%s%s\n", r.StatusCode, headerLines("< ", r.Header), body)
}

func (c nginxClient) expect(t *testing.T, name, request string, lines ...string) {
	t.Helper()
	got := c.send(name, request)
	for _, line := range lines {
		if prefix, absent := strings.CutPrefix(line, "not "); absent && strings.Contains(got, "\n"+prefix) || !absent && !strings.Contains(got, "\n"+line+"\n") {
			t.Errorf("%s: want %q, got:%s", request, line, got)
		}
	}
}

// backends counts the backends that receive n requests.
func (c nginxClient) backends(name, request string, n int) map[string]int {
	counts := map[string]int{}
	for range n {
		counts[lineAfter(c.send(name, request), "backend ")]++
	}
	return counts
}

func lineAfter(text, prefix string) string {
	_, text, _ = strings.Cut(text, "\n"+prefix)
	text, _, _ = strings.Cut(text, "\n")
	return text
}

func TestIngressNginx(t *testing.T) {
	testenv.Slow(t)
	testenv.Envoy(t)
	ports, ca, modules := porttest.Free(t, 3), newTestCA(t), t.TempDir()
	put(t, filepath.Join(modules, "ingress-nginx.wasm"), wasmtest.Example(t, "../../ingressnginx", "1.0.0"))
	configure := func(config string) {
		put(t, filepath.Join(modules, "ingress-nginx.json"), []byte(`{"settings": {"classes": ["nginx"], "sslPassthrough": true, "config": {`+config+`}}}`))
	}
	configure("")
	c := nginxClient{clear: ports[0], secure: ports[1], certificates: map[string]tls.Certificate{}}
	c.certificates["trusted"], _ = tls.X509KeyPair(ca.issue("anna"))
	c.certificates["ben"], _ = tls.X509KeyPair(ca.issue("ben", "CN=anna"))
	c.certificates["untrusted"], _ = tls.X509KeyPair(newTestCA(t).issue("mallory"))
	a, b := nginxBackend(t, "a", nil), nginxBackend(t, "b", nil)
	pair, _ := tls.X509KeyPair(ca.issue("backend.test"))
	verifiable := nginxBackend(t, "verifiable", &tls.Config{Certificates: []tls.Certificate{pair}, ClientAuth: tls.RequestClientCert})
	authURL := fmt.Sprintf("http://127.0.0.1:%d/auth", b.port)

	var cases map[string]nginxCase
	text, err := os.ReadFile("testdata/ingress-nginx.yaml")
	if err := cmp.Or(err, yaml.UnmarshalStrict(bytes.ReplaceAll(text, []byte("AUTH_URL"), []byte(authURL)), &cases)); err != nil {
		t.Fatal(err)
	}
	secret := func(name, key, value string) string {
		return fmt.Sprintf("apiVersion: v1\nkind: Secret\nmetadata: {name: %s, namespace: app}\ndata: {%s: %s}\n", name, key, base64.StdEncoding.EncodeToString([]byte(value)))
	}
	_, secondPod, _ := strings.Cut(strings.Replace(service("pool", b), "pool-1", "pool-2", 1), "---\n")
	hash := sha1.Sum([]byte("secret"))
	login := fmt.Sprintf("oidc: {authorizationUrl: %[1]q, token: {url: %[1]q}, clientId: a, clientSecretRef: {name: credentials}", authURL)
	docs := []string{
		object("Listener", "clear", fmt.Sprintf("port: %d, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}", c.clear)),
		object("Listener", "tls", fmt.Sprintf("port: %d, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: ALL}}", c.secure)),
		service("a", a), service("b", b), service("secure", nginxBackend(t, "secure", &tls.Config{})), service("pool", a), secondPod,
		service("down", &backend{port: ports[2]}), strings.Replace(service("errors", b), "port: 80,", "port: 8000,", 1),
		fmt.Sprintf("apiVersion: v1\nkind: Service\nmetadata: {name: virtual, namespace: app}\nspec: {clusterIP: 127.0.0.1, ports: [{name: web, port: %d}]}\n", b.port),
		fmt.Sprintf("apiVersion: v1\nkind: Service\nmetadata: {name: external, namespace: app}\nspec: {type: ExternalName, externalName: 127.0.0.1, ports: [{name: web, port: %d}]}\n", b.port),
		fmt.Sprintf("apiVersion: v1\nkind: Service\nmetadata: {name: a, namespace: localhost}\nspec: {ports: [{name: web, port: %d}]}\n", b.port),
		policyOn("office", "Ingress/passthrough-policy.0", officeOnly), policyOn("canary-policy.policy", "Ingress/canary-policy.1", officeOnly),
		policyOn("https-policy.policy", "Ingress/https-policy.0", "basicAuth: {secretRef: {name: login}}"), htpasswdSecret("login", "ann:"+apr1First),
		policyOn("small", "Ingress/body-policy.0 Ingress/body-policy.1 Ingress/body-policy.2 Ingress/body-policy.3", "bodyLimit: {maxBytes: 100}"),
		policyOn("larger", "Ingress/body-policy.4", "bodyLimit: {maxBytes: 2097152}"), policyOn("huge", "Ingress/body-policy.5", "bodyLimit: {maxBytes: 20971520}"),
		policyOn("regex-login.default", "Ingress/regex-login.0", login+"}"), policyOn("regex-login.own", "Ingress/regex-login.1", login+", redirectPath: /own/callback}"),
		policyOn("per-password", "Ingress/early-removal.0", "localRateLimit: {requests: 9, unit: Second, perHeader: authorization}"),
		service("verifiable", verifiable), guardSecret(guardKey),
		strings.Replace(secret("ca", "ca.crt", string(ca.pem())), "namespace: app", "namespace: shared", 1),
		strings.Replace(secret("staff", "auth", "anna:{SHA}"+base64.StdEncoding.EncodeToString(hash[:])), "namespace: app", "namespace: shared", 1),
		strings.Replace(secret("users", "auth", "anna:{SHA}"+base64.StdEncoding.EncodeToString(hash[:])), "namespace: app", "namespace: other", 1),
		ca.secret("cert", "*.test"), secret("ca", "ca.crt", string(ca.pem())),
		secret("users", "auth", "anna:{SHA}"+base64.StdEncoding.EncodeToString(hash[:])), secret("apr1", "auth", "anna:$apr1$LU3ZLs8U$HUMIeCfcgSU56EnNzycKK."),
	}
	for name, one := range cases {
		docs = append(docs, one.manifests(name)...)
	}
	slices.Sort(docs)
	flags := []string{"--modules", modules, "--adopt-ingress-classes", "nginx,other", "--ingress-secret-namespaces", "shared"}
	g := start(t, map[string]string{"all.yaml": join(docs...)}, flags...)
	report := migrationReport(t, append(flags, "--state-dir", g.state, g.dir))
	for name, one := range cases {
		t.Run(name, func(t *testing.T) {
			for _, r := range one.Requests {
				c.expect(t, name, r[0], r[1:]...)
			}
			if got := slices.Compact(slices.Sorted(slices.Values(report[name]))); !slices.Equal(got, one.Report) {
				t.Errorf("chancery check reports %q, want %q", got, one.Report)
			}
		})
	}
	if got := c.send("optional-certificate", "/ | TLS: trusted"); !strings.HasPrefix(lineAfter(got, "> ssl-client-cert: "), "-----BEGIN") {
		t.Errorf("the backend does not receive the client's certificate:%s", got)
	}
	t.Run("library", func(t *testing.T) { testNginxLibrary(t, append(flags, "--state-dir", g.state), ca) })
	t.Run("guardrails on added hosts", func(t *testing.T) { testNginxAddedHosts(t, append(flags, "--state-dir", g.state), ca) })
	t.Run("size", func(t *testing.T) { testNginxConfigSize(t, modules, g.state) })
	t.Run("error pages without a body", func(t *testing.T) { testNginxPagesWithoutBody(t, c) })
	t.Run("balancing", func(t *testing.T) { testNginxBalancing(t, c) })
	t.Run("limits", func(t *testing.T) { testNginxLimits(t, c, g) })
	t.Run("behind a proxy", func(t *testing.T) {
		await := func(status string) {
			testenv.Eventually(t, "an outside client gets "+status, func() bool {
				return strings.HasPrefix(c.send("addresses", "/in | x-forwarded-for: 198.51.100.7"), "\n"+status)
			})
		}
		configure(`"use-forwarded-headers": "true"`)
		await("503")
		c.expect(t, "addresses", "/any", "503")
		c.expect(t, "addresses", "/", "200")
		g.write("proxies.yaml", "{apiVersion: getambassador.io/v3alpha1, kind: Module, metadata: {name: ambassador}, spec: {config: {trusted_proxies: [127.0.0.1/32]}}}")
		await("403")
		c.expect(t, "addresses", "/in | x-forwarded-for: 192.0.2.7", "200")
	})
	t.Run("ConfigMap", func(t *testing.T) {
		configure(`"ssl-redirect": "false", "hsts-preload": "true", "global-auth-url": "` + authURL + `"`)
		for name, path := range map[string]string{"https": "/", "global-auth": "/in"} {
			testenv.Eventually(t, name+" has the new settings", func() bool { return strings.HasPrefix(c.send(name, path), "\n401") })
		}
		c.expect(t, "https", "/ | x-auth: 200", "200", "< strict-transport-security: max-age=31536000; includeSubDomains; preload")
		c.expect(t, "global-auth", "/", "200")
	})
	t.Run("ModSecurity in the ConfigMap", func(t *testing.T) {
		configure(`"enable-modsecurity": "true", "modsecurity-snippet": "SecAuditLog /dev/stdout"`)
		testenv.Eventually(t, "a plain Ingress closes", func() bool { return strings.HasPrefix(c.send("defaults", "/app"), "\n503") })
		c.expect(t, "modsecurity", "/", "200")
		c.expect(t, "modsecurity", "/off", "200")
		got := migrationReport(t, append(flags, "--state-dir", g.state, g.dir))["modsecurity"]
		if slices.Contains(got, "2 warning enable-modsecurity") || !slices.Contains(got, "0 warning modsecurity-snippet") {
			t.Errorf("chancery check reports %q, want no advice to remove the annotation that keeps /off open", got)
		}
	})
}

// migrationReport runs chancery check, and returns "INGRESS SEVERITY FIELD" for each diagnostic, by case.
func migrationReport(t *testing.T, args []string) map[string][]string {
	var out, errs bytes.Buffer
	code := command.Run(t.Context(), append([]string{"chancery", "check", "--format", "json"}, args...), strings.NewReader(""), &out, &errs)
	var document struct {
		Diagnostics []struct {
			Severity, Path string
			Object         struct{ Name string }
		}
	}
	if err := json.Unmarshal(out.Bytes(), &document); err != nil || code != 1 {
		t.Fatalf("chancery check: exit code %d, %v: %s", code, err, &errs)
	}
	report := map[string][]string{}
	for _, d := range document.Diagnostics {
		if name, index, _ := strings.Cut(d.Object.Name, "."); d.Severity != "info" {
			report[name] = append(report[name], strings.TrimSpace(index+" "+d.Severity+" "+strings.TrimPrefix(d.Path, "metadata.annotations."+nginxPrefix)))
		}
	}
	return report
}

// testNginxLibrary checks that library policies deny what an author asks for, and not the module's defaults.
func testNginxLibrary(t *testing.T, flags []string, ca *testCA) {
	var policies []string
	for name, parameters := range map[string]string{"tls_floor": "", "header_safety": "", "timeouts_bounded": "max: 4000", "retries_bounded": "max: 1", "safe_regex": "maxLength: 20"} {
		policies = append(policies, fmt.Sprintf("apiVersion: chancery.dev/v1alpha1\nkind: Policy\nmetadata: {name: %s}\nspec: {library: %s, parameters: {%s}}\n",
			strings.ReplaceAll(name, "_", "-"), name, parameters))
	}
	docs := []string{service("a", &backend{port: 80}), ca.secret("cert", "*.test"), policyOn("unlimited", "Ingress/policy.0", "timeouts: {request: 0s}")}
	cases := map[string]map[string]string{
		"plain": {}, "guarded": {"PATH": "/a/b/c", "whitelist-source-range": "192.0.2.0/24"}, "short": {"proxy-read-timeout": "4", "PATH": "/a/"},
		"clear": {"ssl-redirect": "false"}, "slow": {"proxy-read-timeout": "60"}, "connect": {"proxy-connect-timeout": "5"}, "policy": {},
		"tries": {"proxy-next-upstream-tries": "3"}, "header": {"configuration-snippet": "proxy_set_header X-Forwarded-For 10.0.0.1;"},
		"regex": {"use-regex": "true", "TYPE": "ImplementationSpecific", "PATH": "/(one|two|three|four|five)"},
	}
	for name, fields := range cases {
		fields["TLS"] = "cert"
		docs = append(docs, nginxCase{Ingresses: []map[string]string{fields}}.manifests(name)...)
	}
	dir := t.TempDir()
	put(t, filepath.Join(dir, "policies.yaml"), []byte(join(policies...)))
	put(t, filepath.Join(dir, "in.yaml"), []byte(join(docs...)))
	report := migrationReport(t, append(flags, "--envoy", "none", "--default-listeners", "--policies", filepath.Join(dir, "policies.yaml"), filepath.Join(dir, "in.yaml")))
	for name := range cases {
		denied := slices.ContainsFunc(report[name], func(d string) bool { return strings.HasPrefix(d, "0 error") })
		if admitted := slices.Contains([]string{"plain", "guarded", "short"}, name); admitted && report[name] != nil || !admitted && !denied {
			t.Errorf("%s: got %q, want admitted: %t", name, report[name], admitted)
		}
	}
}

// testNginxAddedHosts checks that guardrails deny an added host only for its name.
func testNginxAddedHosts(t *testing.T, flags []string, ca *testCA) {
	policy := func(name, spec string) string {
		return fmt.Sprintf("apiVersion: chancery.dev/v1alpha1\nkind: Policy\nmetadata: {name: %s}\nspec: {%s}\n", name, spec)
	}
	denying := func(input, condition string) string {
		return policy(input, fmt.Sprintf("rego: %q", "package chancery."+input+".names\ndeny contains \"reserved\" if "+condition))
	}
	policies := []string{
		denying("route", `"www.route.test" in input.route.hosts`), denying("host", `input.host.name == "www.host.test"`),
	}
	for _, name := range strings.Fields("tls_floor require_auth no_bypass_auth header_safety timeouts_bounded retries_bounded safe_regex " +
		"no_wildcard_hosts no_external_backend no_cross_namespace_backend canary_weights") {
		policies = append(policies, policy(strings.ReplaceAll(name, "_", "-"), "library: "+name))
	}
	docs := []string{service("a", &backend{port: 80}), ca.secret("cert", "*.test")}
	denied := map[string]bool{"implied": false, "listed": false, "route": true, "host": true, "clear": true}
	for name := range denied {
		ingresses := []map[string]string{{"from-to-www-redirect": "true", "server-alias": name + "-2.test"}, {"PATH": "/peer"}}
		for _, fields := range ingresses {
			fields["TLS"], fields["limit-rps"], fields["auth-url"] = "cert", "5", "http://a.app.svc.cluster.local/auth"
			fields["ssl-redirect"] = strconv.FormatBool(name != "clear")
		}
		docs = append(docs, nginxCase{Ingresses: ingresses}.manifests(name)...)
	}
	dir := t.TempDir()
	put(t, filepath.Join(dir, "in.yaml"), []byte(strings.ReplaceAll(join(docs...), "[listed.test]", "[listed.test, www.listed.test, listed-2.test]")))
	expect := func(denied map[string]bool, policies ...string) {
		file := filepath.Join(dir, "policies.yaml")
		put(t, file, []byte(join(policies...)))
		report := migrationReport(t, append(flags, "--envoy", "none", "--default-listeners", "--policies", file, filepath.Join(dir, "in.yaml")))
		for name, want := range denied {
			if got := strings.Contains(fmt.Sprint(report[name]), " error"); got != want {
				t.Errorf("%s: got %q, want denied: %t", name, report[name], want)
			}
		}
	}
	expect(denied, policies...)
	// The Wasm module's redirect to HTTPS has no limit, so only the host without one passes this policy.
	expect(map[string]bool{"clear": false, "route": true}, policies[0], policy("limits", "library: rate_limit_labels, parameters: {local: true}"))
}

func testNginxBalancing(t *testing.T, c nginxClient) {
	first := c.send("affinity", "/shop")
	cookie := lineAfter(first, "< set-cookie: ")
	for _, want := range []string{"route=", "Max-Age=3600", "Path=/shop", "SameSite=Lax", "Domain=affinity.test", "Secure", "HttpOnly"} {
		if !strings.Contains(cookie, want) {
			t.Fatalf("the cookie lacks %s:%s", want, first)
		}
	}
	cookie, _, _ = strings.Cut(cookie, ";")
	if got := c.backends("affinity", "/shop | cookie: "+cookie, 10); got[lineAfter(first, "backend ")] != 10 {
		t.Errorf("a session reached %v", got)
	}
	for _, request := range []string{"/hash | x-user: anna", "/query?Room=7"} {
		if got := c.backends("affinity", request, 10); max(got["a"], got["b"]) != 10 {
			t.Errorf("the hash key of %s reached %v", request, got)
		}
	}
	for _, name := range []string{"affinity", "canary-weight"} {
		for _, backend := range []string{"a", "b"} {
			testenv.Eventually(t, name+" reaches "+backend, func() bool { return c.backends(name, "/", 1)[backend] == 1 })
		}
	}
}

func testNginxLimits(t *testing.T, c nginxClient, g *gateway) {
	for _, path := range []string{"/second", "/minute"} {
		testenv.Eventually(t, "the rate limit of "+path, func() bool { return strings.HasPrefix(c.send("rate", path), "\n503") })
	}
	// The body limit must not count the data of a WebSocket.
	r, err := c.roundTrip("body", "/ | connection: Upgrade | upgrade: websocket")
	if err != nil || r.StatusCode != http.StatusSwitchingProtocols {
		t.Fatalf("WebSocket: %v, %v", r, err)
	}
	defer r.Body.Close()
	data := make([]byte, 4096)
	r.Body.(io.Writer).Write(data)
	if _, err := io.ReadFull(r.Body, data); err != nil {
		t.Errorf("WebSocket: %v", err)
	}
	// Settings about time are read from Envoy instead of being measured.
	admin := nginxClient{clear: g.admin}
	state := admin.send("admin", "/config_dump?resource=dynamic_active_clusters") + admin.send("admin", "/stats?usedonly")
	for _, want := range []string{`"connect_timeout": "17s"`, `"LEAST_REQUEST"`, "fault.response_rl_injected: 1\n", ".upstream_rq_retry: 6\n"} {
		if !strings.Contains(state, want) {
			t.Errorf("Envoy's clusters and statistics lack %q", want)
		}
	}
}

// testNginxPagesWithoutBody reads the connection itself, because Go's client would ignore a body after these responses.
func testNginxPagesWithoutBody(t *testing.T, c nginxClient) {
	for request, status := range map[string]string{"HEAD /x": "404", "HEAD /bare": "500", "HEAD /no-pods": "503", "GET /x": "304", "GET /bare": "304"} {
		conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", c.clear))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		fmt.Fprintf(conn, "%s HTTP/1.1\r\nhost: errors.test\r\nx-code: %s\r\nconnection: close\r\n\r\n", request, status)
		response, err := io.ReadAll(conn)
		head, body, _ := strings.Cut(string(response), "\r\n\r\n")
		hasLength := strings.Contains(head, "content-length")
		if err != nil || !strings.HasPrefix(head, "HTTP/1.1 "+status) || body != "" || hasLength != (status != "304") {
			t.Errorf("%s: got %q and error %v", request, response, err)
		}
	}
}
