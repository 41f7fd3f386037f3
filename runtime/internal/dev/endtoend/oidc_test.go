package endtoend

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	jwt "github.com/golang-jwt/jwt/v5"
	"github.com/oauth2-proxy/mockoidc"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/browser"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// identityProvider is mockoidc with one current user, counters, and control over the token response.
type identityProvider struct {
	*mockoidc.MockOIDC
	t                    *testing.T
	user                 atomic.Pointer[mockoidc.MockUser]
	lifetime             atomic.Int64 // of a session, in seconds
	refreshOmitsIDToken  atomic.Bool
	logins, refreshes    atomic.Int64
	accessToken, idToken atomic.Pointer[string]
}

func newIdentityProvider(t *testing.T, middleware ...func(http.Handler) http.Handler) *identityProvider {
	p := &identityProvider{t: t}
	p.lifetime.Store(3600)
	p.signIn("ann", "admins")
	p.MockOIDC = newOIDCProvider(t, append(middleware, func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch r.URL.Path {
			case mockoidc.TokenEndpoint:
				p.issueTokens(w, r, next)
				return
			case mockoidc.AuthorizationEndpoint:
				p.logins.Add(1)
				p.QueueUser(p.user.Load())
			}
			next.ServeHTTP(w, r)
		})
	})...)
	return p
}

func (p *identityProvider) signIn(name string, groups ...string) {
	p.user.Store(&mockoidc.MockUser{Subject: name, Email: name + "@example.com", EmailVerified: true, Groups: groups})
}

func (p *identityProvider) issueTokens(w http.ResponseWriter, r *http.Request, next http.Handler) {
	response, tokens := httptest.NewRecorder(), map[string]any{}
	next.ServeHTTP(response, r)
	if err := json.Unmarshal(response.Body.Bytes(), &tokens); err != nil {
		p.t.Error(err)
	}
	p.accessToken.Store(new(fmt.Sprint(tokens["access_token"])))
	p.idToken.Store(new(fmt.Sprint(tokens["id_token"])))
	tokens["expires_in"] = p.lifetime.Load() // mockoidc writes nanoseconds
	if r.Form.Get("grant_type") == "refresh_token" {
		if p.refreshes.Add(1); p.refreshOmitsIDToken.Load() {
			delete(tokens, "id_token")
		}
	}
	maps.Copy(w.Header(), response.Header())
	w.WriteHeader(response.Code)
	json.NewEncoder(w).Encode(tokens)
}

// bearer returns the Authorization header of an API client.
func (p *identityProvider) bearer(audience, group string) string {
	token, err := p.Keypair.SignJWT(jwt.MapClaims{"iss": p.Issuer(), "aud": audience, "sub": "robot", "groups": []string{group}})
	if err != nil {
		p.t.Fatal(err)
	}
	return "Bearer " + token
}

func (p *identityProvider) oidc(fields string) string {
	return fmt.Sprintf("oidc: {authorizationUrl: %q, token: {url: %q, timeout: 1m}, clientId: shop, clientSecretRef: {name: credentials}, scopes: [groups], %s}",
		p.AuthorizationEndpoint(), p.TokenEndpoint(), fields)
}

// admins returns the fields of a JWT provider that accepts the group admins.
func (p *identityProvider) admins() string {
	return fmt.Sprintf("issuer: %q, remoteJwks: {url: %q, timeout: 1m}, requiredClaims: [{name: groups, values: [admins]}], claimsToHeaders: [{claim: sub, header: x-user}]",
		p.Issuer(), p.JWKSEndpoint())
}

func (p *identityProvider) jwt() string {
	return "jwt: {providers: [{audiences: [api], " + p.admins() + "}]}"
}

// httpsSite serves /app and /public below example.test.
func httpsSite(t *testing.T, port int) string {
	cert, key := testenv.Certificate{}.Issue()
	route := func(name string) string {
		return v1Object("HTTPRoute", name, "parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /"+name+"}}], "+toWeb+"}]")
	}
	return join(patientModule, guardSecret(guardKey), service("web", newBackend(t, "web", nil)), route("app"), route("public"),
		fmt.Sprintf("{apiVersion: v1, kind: Secret, type: kubernetes.io/tls, metadata: {name: tls, namespace: app}, stringData: {tls.crt: %q, tls.key: %q}}\n", cert, key),
		"{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}\n",
		v1Object("Gateway", "edge", fmt.Sprintf("gatewayClassName: chancery, listeners: [{name: https, port: %d, protocol: HTTPS, tls: {certificateRefs: [{name: tls}]}}]", port)))
}

// navigate opens a URL and returns the last response.
func navigate(tab *browser.Tab, address string) (a answer) {
	tab.Call("Page.navigate", `{"url": %q}`, address)
	tab.WaitFor("://")
	fmt.Sscan(tab.Eval(`performance.getEntriesByType("navigation")[0].responseStatus`), &a.status)
	json.Unmarshal([]byte(tab.Eval(`document.querySelector("pre")?.textContent`)), &a.echo) // only the backend responds with JSON
	return a
}

func TestOIDCInBrowser(t *testing.T) {
	tab, provider, port := browser.Start(t), newIdentityProvider(t), porttest.Free(t, 1)[0]
	at := func(host, path string) string { return fmt.Sprintf("https://%s.example.test:%d%s", host, port, path) }
	start(t, map[string]string{"all.yaml": join(httpsSite(t, port), policyOn("login", "HTTPRoute/app", provider.jwt(),
		provider.oidc(fmt.Sprintf("cookieDomain: example.test, endSessionUrl: %q, idToken: {%s}", at("shop", "/public/end?realm=staff"), provider.admins()))))})
	testenv.Eventually(t, "the listener", func() bool {
		a, _ := sendRequest(t, "GET", fmt.Sprintf("https://127.0.0.1:%d/app", port), "shop.example.test", nil)
		return a.status == 302
	})
	fetch := func(what, options, want string) {
		t.Helper()
		if got := tab.Eval(`fetch("/app/data", {` + options + `}).then(r => r.status, String)`); got != want {
			t.Fatalf("%s: got %s, want %s", what, got, want)
		}
	}
	open := func(what, host string, status int, user string, logins int64) answer {
		t.Helper()
		a := navigate(tab, at(host, "/app/page?q=1"))
		if got := strings.Join(a.echo.Header["X-User"], ","); a.status != status || got != user || provider.logins.Load() != logins {
			t.Fatalf("%s: status %d as %q after %d logins, want %d as %q after %d", what, a.status, got, provider.logins.Load(), status, user, logins)
		}
		return a
	}
	logout := func() url.Values {
		query, _ := url.ParseQuery(navigate(tab, at("shop", "/app/oauth2/logout")).echo.Query)
		return query
	}

	navigate(tab, at("shop", "/public"))
	fetch("a script without a session", "", "401")
	fetch("a bearer token", fmt.Sprintf("headers: {authorization: %q}", provider.bearer("api", "admins")), "200")

	provider.signIn("bob", "guests")
	open("a rejected group", "shop", 403, "", 1)
	logout()

	groups := []string{"admins"}
	for len(groups) < 100 {
		groups = append(groups, fmt.Sprintf("%036d", len(groups)))
	}
	provider.signIn("ann", groups...)
	a := open("a user in 100 groups", "shop", 200, "ann", 2)
	if size := len(*provider.idToken.Load()); size < 4096 || a.echo.Query != "q=1" || strings.Contains(fmt.Sprint(a.echo.Header), *provider.accessToken.Load()) {
		t.Errorf("with an ID token of %d bytes, the backend got %+v", size, a.echo)
	}
	fetch("a script with a session", "", "200")
	open("another host of the cookie domain", "wiki", 200, "ann", 2)

	if query := logout(); query.Get("realm") != "staff" || query.Get("id_token_hint") != *provider.idToken.Load() {
		t.Errorf("the provider's logout page got %v", query)
	}
	fetch("a script after the logout", "", "401")

	provider.lifetime.Store(1)
	open("a short session", "shop", 200, "ann", 3)
	testenv.Eventually(t, "a refresh", func() bool {
		fetch("a script during the refresh", "", "200")
		return provider.refreshes.Load() > 0
	})
	open("a refreshed session", "shop", 200, "ann", 3)

	provider.refreshOmitsIDToken.Store(true)
	provider.lifetime.Store(3600)
	testenv.Eventually(t, "a new login after a refresh without an ID token", func() bool {
		if a := navigate(tab, at("shop", "/app/page")); a.status != 200 {
			t.Fatalf("status %d", a.status)
		}
		return provider.logins.Load() > 3
	})
}

// session logs in without a browser and returns the cookies.
func (s guardedSite) session(kind, path string) string {
	s.t.Helper()
	first := s.get(kind, path)
	granted, err := sendRequest(s.t, "GET", first.header.Get("Location"), "", nil)
	if err != nil {
		s.t.Fatalf("%s %s: status %d, then %v", kind, path, first.status, err)
	}
	_, callback, _ := strings.Cut(granted.header.Get("Location"), ".test")
	return cookiesOf(s.get(kind, callback, "Cookie", cookiesOf(first)))
}

func TestTwoLoginsOnOneRoute(t *testing.T) {
	t.Parallel()
	s, first, second := guardedSite{t, porttest.Free(t, 2)}, newIdentityProvider(t), newIdentityProvider(t)
	admins := func(p *identityProvider, callback string) string {
		return p.oidc("redirectPath: /both/" + callback + ", idToken: {" + p.admins() + "}")
	}
	g := start(t, map[string]string{"all.yaml": join(s.listeners(), patientModule, guardSecret(guardKey), service("web", newBackend(t, "web", nil)),
		routeOfEachKind("both", "web"))})
	s.await("/both", 200)
	g.write("policies.yaml", join(policyOn("first", "Mapping/both", admins(first, "one")), policyOn("second", "Mapping/both", admins(second, "two"))))
	// signIn follows the redirects of one login, and returns its cookies.
	signIn := func(cookies string) string {
		redirect := s.get("Mapping", "/both", "Cookie", cookies)
		granted, err := sendRequest(t, "GET", redirect.header.Get("Location"), "", nil)
		if err != nil {
			t.Fatalf("status %d, then %v", redirect.status, err)
		}
		_, callback, _ := strings.Cut(granted.header.Get("Location"), ".test")
		return cookiesOf(s.get("Mapping", callback, "Cookie", cookies+"; "+cookiesOf(redirect)))
	}
	testenv.Eventually(t, "Envoy has both logins and their secrets", func() bool {
		_, names := getLocal(t, g.admin, "/config_dump?resource=dynamic_active_secrets&mask=name")
		return strings.Count(names, "chancery.oidc/") == 4 && s.get("Mapping", "/both").status == 302
	})
	one := signIn("theme=dark")
	other := signIn(one)
	for cookies, want := range map[string]int{one: 302, other: 302, one + "; " + other: 200} {
		if a := s.get("Mapping", "/both", "Cookie", cookies); a.status != want || strings.Contains(a.echo.Header.Get("Cookie"), "AccessToken") {
			t.Errorf("with the cookies %.40q: status %d, want %d; the backend got %.40q", cookies, a.status, want, a.echo.Header.Get("Cookie"))
		}
	}
	if first.logins.Load() != 1 || second.logins.Load() != 1 {
		t.Errorf("the providers had %d and %d logins", first.logins.Load(), second.logins.Load())
	}
}

func TestOIDCWithAPIClients(t *testing.T) { onBothEnvoys(t, testOIDCWithAPIClients) }

func testOIDCWithAPIClients(t *testing.T, args ...string) {
	s, p := guardedSite{t, porttest.Free(t, 2)}, newIdentityProvider(t)
	const forward = "forwardAccessToken: true, "
	idToken := "idToken: {" + p.admins() + "}"
	good := p.bearer("api", "admins")
	// The access tokens of mockoidc have the client's audience and no groups.
	tests := []struct {
		name   string
		fields []string
		// The statuses for the sessions of an admin and a guest, and for a good bearer token.
		admin, guest, bearer int
		forwarded            bool
	}{
		{"login", []string{p.oidc("")}, 200, 200, 401, false},
		{"claims", []string{p.oidc(idToken)}, 200, 403, 401, false},
		{"either", []string{p.oidc(""), p.jwt()}, 200, 403, 200, false},
		{"forwarded", []string{p.oidc(forward + idToken), p.jwt()}, 200, 403, 200, true},
		{"access-token", []string{p.oidc(forward), p.jwt()}, 403, 403, 200, true},
		{"two-policies", []string{p.oidc("")}, 401, 401, 401, false},
		{"skips-jwt", []string{"skipGuards: [jwt]"}, 200, 200, 401, false},
	}
	labelled := strings.NewReplacer("name: skips-jwt,", "name: skips-jwt, labels: {parent: login},").Replace
	documents := []string{s.listeners(), patientModule, guardSecret(guardKey), service("web", newBackend(t, "web", nil)),
		strings.Replace(policyOn("parent", "Mapping/none", p.oidc(""), p.jwt(), "optionalGuards: [jwt]"), targetRefs("Mapping/none"),
			"targetSelectors: [{matchLabels: {parent: login}}]", 1),
		policyOn("second", "Mapping/two-policies Ingress/two-policies HTTPRoute/two-policies", p.jwt())}
	for _, c := range tests {
		documents = append(documents, labelled(routeOfEachKind(c.name, "web")), policyOnEachKind(c.name, c.fields...))
	}
	g := start(t, map[string]string{"all.yaml": join(documents...)}, args...)
	s.await("/login", 302)
	if warning := g.diagnosticMessage("CH-ENVOY-022", "RoutePolicy/login"); (warning != "") != (len(args) > 0) {
		t.Errorf("only the oldest Envoy lacks cookie chunking, but the warning is %q", warning)
	}

	for _, kind := range routeKinds {
		p.signIn("bob", "guests")
		guest := s.session(kind, "/login")
		p.signIn("ann", "admins")
		admin := s.session(kind, "/login") + "; theme=dark"
		accessToken, plainIDToken := *p.accessToken.Load(), ""
		for cookie := range strings.SplitSeq(admin, "; ") {
			if name, _, _ := strings.Cut(cookie, "="); strings.HasPrefix(name, "IdToken") {
				plainIDToken = name + "=" + *p.idToken.Load()
			}
		}
		for _, c := range tests {
			expect := func(what string, status int, headers ...string) answer {
				t.Helper()
				a := s.get(kind, "/"+c.name, append(headers, "x-user", "root")...)
				if a.status != status {
					t.Errorf("%s /%s, %s: status %d, want %d", kind, c.name, what, a.status, status)
				}
				return a
			}
			expect("a browser", 302, "Sec-Fetch-Mode", "navigate", "Accept", "text/html")
			expect("fetch", 401, "Sec-Fetch-Mode", "cors")
			expect("a JSON client", 401, "Accept", "application/json, */*")
			expect("an invalid token", 401, "Authorization", good+"A")
			expect("an ID token without a session", 302, "Cookie", plainIDToken)
			expect("an invalid token with an ID token", 401, "Authorization", "Bearer x", "Cookie", plainIDToken)
			expect("a guest", c.guest, "Cookie", guest)
			if a := expect("a bearer token", c.bearer, "Authorization", good); a.status == 200 {
				expect("a scheme in lower case", 200, "Authorization", strings.Replace(good, "Bearer", "bearer", 1))
				expect("an invalid token in lower case", 401, "Authorization", "bearer x", "Cookie", plainIDToken)
				expect("a token for another audience", 403, "Authorization", p.bearer("shop", "admins"))
				expect("a token of another group", 403, "Authorization", p.bearer("api", "guests"))
				if got := a.echo.Header; strings.Join(got["X-User"], ",") != "robot" || got.Get("Authorization") != good {
					t.Errorf("%s /%s: the backend got %v for a bearer token", kind, c.name, got)
				}
			}
			if a := expect("an admin", c.admin, "Cookie", admin); a.status == 200 {
				got := a.echo.Header
				if strings.Contains(fmt.Sprint(got), accessToken) != c.forwarded || (got.Get("Authorization") == "Bearer "+accessToken) != c.forwarded ||
					!strings.Contains(got.Get("Cookie"), "theme=dark") || c.guest == 403 && strings.Join(got["X-User"], ",") != "ann" {
					t.Errorf("%s /%s: the backend got %v for a session", kind, c.name, got)
				}
			}
		}
	}
}
