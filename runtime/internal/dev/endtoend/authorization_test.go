package endtoend

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	authv3 "github.com/envoyproxy/go-control-plane/envoy/service/auth/v3"
	jwt "github.com/golang-jwt/jwt/v5"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

const (
	allowAdmins = "authorization: {allow: [{claims: [{name: groups, values: [admins]}]}]}"
	allowAnn    = "authorization: {allow: [{headers: [{name: x-user, values: [ann]}]}]}"
	denyBob     = "authorization: {deny: [{headers: [{name: X-User, values: [bob]}]}]}"
)

// nameUsers is an auth server that sets x-user to each word of x-token.
func nameUsers(w http.ResponseWriter, r *http.Request) {
	w.Header()["X-User"] = strings.Fields(r.Header.Get("x-token"))
}

// userNamer is nameUsers for gRPC.
type userNamer struct {
	authv3.UnimplementedAuthorizationServer
}

func (userNamer) Check(_ context.Context, r *authv3.CheckRequest) (*authv3.CheckResponse, error) {
	ok := &authv3.OkHttpResponse{}
	for i, name := range strings.Fields(r.GetAttributes().GetRequest().GetHttp().GetHeaders()["x-token"]) {
		//lint:ignore SA1019 the auth filter reads only this field
		ok.Headers = append(ok.Headers, &corev3.HeaderValueOption{Header: &corev3.HeaderValue{Key: "x-user", Value: name}, Append: wrapperspb.Bool(i > 0)})
	}
	return &authv3.CheckResponse{HttpResponse: &authv3.CheckResponse_OkResponse{OkResponse: ok}}, nil
}

func authServerAt(port int) string {
	return fmt.Sprintf("externalAuth: {http: {url: 'http://127.0.0.1:%d', timeout: 1m}, requestHeaders: [x-token], responseHeaders: [x-user]}", port)
}

// platformPolicy returns a policy for the routes of all namespaces that have the label route=ROUTE.
func platformPolicy(id, route string, fields ...string) string {
	selector := "targetSelectors: [{namespaceSelector: {}, matchLabels: {route: " + route + "}}]"
	return routePolicy(id, append(fields, selector)...)
}

func TestAuthorizationOnEnvoy(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		provider := newIdentityProvider(t)
		jwks, err := provider.Keypair.JWKS()
		if err != nil {
			t.Fatal(err)
		}
		sign := func(issuer, user string, claims jwt.MapClaims) string {
			claims["iss"], claims["sub"] = issuer, user
			text, err := provider.Keypair.SignJWT(claims)
			if err != nil {
				t.Fatal(err)
			}
			return text
		}
		member := func(issuer, user string, groups ...string) string {
			return sign(issuer, user, jwt.MapClaims{"groups": groups})
		}
		bearer := func(token string) []string { return []string{"authorization", "Bearer " + token} }
		ann, bob := member("a", "ann", "admins"), member("a", "bob", "guests")
		tokens := fmt.Sprintf("jwt: {providers: [{issuer: a, jwks: %q, from: [{header: authorization, prefix: 'Bearer '}, {cookie: token}], "+
			"claimsToHeaders: [{claim: sub, header: x-user}]}]}", jwks)
		second := fmt.Sprintf("jwt: {providers: [{issuer: b, jwks: %q, from: [{header: x-second}]}]}", jwks)
		login := provider.oidc(fmt.Sprintf("idToken: {issuer: %q, jwks: %q, claimsToHeaders: [{claim: sub, header: x-user}]}", provider.Issuer(), jwks))
		server := authServerAt(backendOf(t, nameUsers).port)
		rpc := fmt.Sprintf("externalAuth: {grpc: {url: 'http://127.0.0.1:%d', timeout: 1m}, responseHeaders: [x-user]}",
			grpcServer(t, func(s *grpc.Server) { authv3.RegisterAuthorizationServer(s, userNamer{}) }))
		names := func(users string) []string { return []string{"x-token", users} }
		const (
			and    = "\n  "
			office = "192.0.2.1"
			mixed  = `authorization: {deny: [{claims: [{name: groups, values: [suspended]}]}], allow: [{claims: [{name: groups, values: [admins]}]},
    {claims: [{name: email, suffixes: ['@example.com']}, {name: verified, values: ['true']}], addresses: [192.0.2.0/24]},
    {claims: [{name: 'kubernetes\.io.namespace', values: [shop]}]}]}`
			bothClaims = "authorization: {allow: [{claims: [{name: groups, values: [admins]}, {name: sub, values: [bob]}]}]}"
		)
		mail := func(address string) []string {
			return bearer(sign("a", "cat", jwt.MapClaims{"email": address, "verified": true}))
		}
		// A list of this length runs in a slot.
		manyAnd := func(user string) string {
			for i := range 40 {
				user += fmt.Sprint(", user", i)
			}
			return "[{name: sub, values: [" + user + "]}]"
		}
		blockBob := "authorization: {deny: [{claims: " + manyAnd("bob") + "}]}"
		onlyAnn := strings.Replace(tokens, "issuer: a,", "issuer: a, requiredClaims: "+manyAnd("ann")+",", 1)
		adminBob, guestAnn := bearer(member("a", "bob", "admins")), bearer(member("a", "ann", "guests"))
		const key, otherKey = "apiKey: {secretRef: {name: keys}}", "apiKey: {secretRef: {name: keys}, from: [{header: x-other-key}]}"
		withKeys := func(headers []string) []string { return append(headers, "x-api-key", "first", "x-other-key", "first") }
		inOffice := func(headers []string) []string { return append(headers, "x-forwarded-for", office) }

		// Every request also claims to be ann. want is the status, and the values of x-user that the backend receives.
		type exchange struct {
			headers []string
			want    string
		}
		// The list rejects bob with 403 before a later guard can respond with 401.
		listBeforeKeys := []exchange{{adminBob, "403"}, {withKeys(adminBob), "403"}, {bearer(ann), "401"}, {withKeys(bearer(ann)), "200 ann"}}
		routes := []struct {
			name           string
			platform, team []string
			exchanges      []exchange
		}{
			{"claims", []string{tokens}, []string{mixed}, []exchange{
				{nil, "401"}, {bearer(ann), "200 ann"}, {bearer(bob), "403"}, {bearer(member("a", "ann", "admins", "suspended")), "403"},
				{inOffice(mail("cat@example.com")), "200 cat"}, {mail("cat@example.com"), "403"}, {inOffice(mail("cat@example.com.test")), "403"},
				{bearer(sign("a", "pod", jwt.MapClaims{"kubernetes.io": map[string]string{"namespace": "shop"}})), "200 pod"},
				{append(bearer(ann), "cookie", "token="+ann), "200 ann"},
				{append(bearer(ann), "cookie", "token="+bob), "403"}, {append(bearer(bob), "cookie", "token="+ann), "403"}}},
			{"no-rules", []string{tokens}, nil, []exchange{{append(bearer(bob), "cookie", "token="+bob), "200 bob"}}},
			{"claim-header", []string{tokens}, []string{denyBob}, []exchange{
				{bearer(ann), "200 ann"}, {bearer(bob), "403"}, {append(bearer(bob), "cookie", "token="+bob), "403"}, {append(bearer(ann), "cookie", "token="+ann), "200 ann"}}},
			{"one-token", nil, []string{tokens, second, bothClaims}, []exchange{
				{append(bearer(ann), "x-second", member("b", "bob")), "403"}, {append(bearer(ann), "x-second", member("b", "bob", "admins")), "200 ann"}}},
			{"optional", []string{strings.Replace(tokens, "{", "{optional: true, ", 1)}, []string{allowAdmins}, []exchange{{nil, "403"}, {bearer(ann), "200 ann"}}},
			{"skipped", []string{tokens + and + skipOffice}, []string{allowAdmins}, []exchange{{inOffice(bearer(ann)), "403"}, {bearer(ann), "200 ann"}}},
			{"server", []string{server}, []string{allowAnn}, []exchange{{names("ann"), "200 ann"}, {names("bob"), "403"}, {nil, "403"}, {names("ann bob"), "403"}}},
			{"server-deny", []string{server}, []string{denyBob}, []exchange{{names("cat"), "200 cat"}, {names("bob"), "403"}, {names("cat bob"), "403"},
				{names("bob cat"), "403"}, {names("dan|bob cat"), "403"}, {names("dan cat"), "200 cat"}}},
			// The deny rule changes neither the line that an allow rule reads, nor the value that replaces the token's.
			{"server-both", []string{server, denyBob}, []string{allowAnn}, []exchange{
				{names("ann"), "200 ann"}, {names("cat ann"), "200 ann"}, {names("ann cat"), "403"}, {names("bob ann"), "403"}, {nil, "403"}}},
			{"two-sources", []string{tokens, server}, []string{allowAdmins, denyBob}, []exchange{
				{append(bearer(ann), names("cat")...), "200 cat"}, {bearer(ann), "200 ann"}, {append(bearer(ann), names("bob cat")...), "403"}}},
			{"domain", []string{tokens}, []string{"authorization: {allow: [{claims: [{name: email, suffixes: [example.com]}]}]}"}, []exchange{
				{mail("cat@example.com"), "200 cat"}, {mail("cat@eu.example.com"), "200 cat"}, {mail("example.com"), "200 cat"}, {mail("cat@notexample.com"), "403"}}},
			{"grpc", []string{rpc}, []string{allowAnn}, []exchange{{names("ann"), "200 ann"}, {nil, "403"}, {names("bob ann"), "403"}}},
			{"password", nil, []string{"basicAuth: {secretRef: {name: users}, userHeader: x-user}", allowAnn}, []exchange{
				{nil, "401"}, {basicLogin("ann", "password"), "200 ann"}, {basicLogin("bob", "password"), "403"}}},
			{"key", nil, []string{"apiKey: {secretRef: {name: keys}, clientHeader: x-user}" + and + allowAnn}, []exchange{
				{nil, "401"}, {[]string{"x-api-key", "first"}, "200 ann"}, {[]string{"x-api-key", "second"}, "403"}}},
			{"many", []string{tokens, server, denyBob}, []string{allowAnn, allowAdmins, strings.Replace(denyBob, "bob", "cat", 1)}, []exchange{
				{append(bearer(ann), names("ann")...), "200 ann"}, {append(bearer(ann), names("bob")...), "403"}, {append(bearer(ann), names("dan")...), "403"}}},
			{"own-issuer", []string{tokens, allowAdmins}, []string{second}, []exchange{
				{append(bearer(bob), "x-second", member("b", "bob", "admins")), "403"}, {append(bearer(ann), "x-second", member("b", "bob")), "200 ann"}}},
			{"own-server", []string{tokens, allowAnn}, []string{server}, []exchange{{append(bearer(bob), names("ann")...), "503"}}},
			{"list", []string{tokens, blockBob}, []string{allowAdmins}, []exchange{{nil, "401"}, {bearer(ann), "200 ann"}, {adminBob, "403"}, {guestAnn, "403"}}},
			{"first-step", []string{tokens, blockBob}, []string{key}, listBeforeKeys},
			{"full-steps", []string{tokens, blockBob}, []string{key, otherKey}, listBeforeKeys},
			{"required", []string{onlyAnn}, []string{allowAdmins}, []exchange{{bearer(ann), "200 ann"}, {adminBob, "403"}, {guestAnn, "403"}}},
			{"exempt", []string{onlyAnn + and + skipOffice}, nil, []exchange{{inOffice(nil), "200"}, {bearer(ann), "200 ann"}, {adminBob, "403"}}},
			{"login", nil, []string{login, allowAdmins}, []exchange{{nil, "302"}}},
		}

		s := guardedSite{t, porttest.Free(t, 2)}
		documents := []string{s.listeners(), guardSecret(guardKey), service("web", newBackend(t, "web", nil)),
			strings.Replace(patientModule, "config: {", "config: {trusted_proxies: [127.0.0.1/32], ", 1),
			htpasswdSecret("users", "ann:{SHA}"+guardHash, "bob:{SHA}"+guardHash),
			`{apiVersion: v1, kind: Secret, metadata: {name: keys, namespace: app}, stringData: {api-keys: "ann:first\nbob:second"}}` + "\n"}
		for _, r := range routes {
			documents = append(documents, strings.ReplaceAll(routeOfEachKind(r.name, "web"), "namespace: app", "namespace: app, labels: {route: "+r.name+"}"))
			for i, fields := range r.platform {
				documents = append(documents, platformPolicy(fmt.Sprint("default/", r.name, i), r.name, fields))
			}
			for i, fields := range r.team {
				documents = append(documents, policyOn(fmt.Sprint(r.name, i), fmt.Sprintf("Mapping/%[1]s Ingress/%[1]s HTTPRoute/%[1]s", r.name), fields))
			}
		}
		start(t, map[string]string{"all.yaml": join(documents...)}, args...)
		s.await("/login", 302)
		outcome := func(a answer) string {
			return strings.TrimSpace(fmt.Sprint(a.status, " ", strings.Join(a.echo.Header["X-User"], ",")))
		}
		for _, kind := range routeKinds {
			for _, r := range routes {
				for i, x := range r.exchanges {
					if got := outcome(s.get(kind, "/"+r.name, append([]string{"x-user", "ann"}, x.headers...)...)); got != x.want {
						t.Errorf("%s /%s, request %d: got %s, want %s", kind, r.name, i, got, x.want)
					}
				}
			}
			for group, want := range map[string]string{"admins": "200 eve", "guests": "403"} {
				provider.signIn("eve", group)
				if got := outcome(s.get(kind, "/login", "Cookie", s.session(kind, "/login"))); got != want {
					t.Errorf("%s: a session of the group %s gets %s, want %s", kind, group, got, want)
				}
			}
			checkRepeatedHeaderIsRemoved(t, s, kind)
		}
	})
}

func checkRepeatedHeaderIsRemoved(t *testing.T, s guardedSite, kind string) {
	url, host := s.address(kind, "/server")
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	request.Host, request.Close, request.Header["X-User"] = host, true, []string{"ann", "ann"}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusForbidden {
		t.Errorf("%s: a client that sends its own x-user twice gets %d", kind, response.StatusCode)
	}
}

// A request that waits in the auth server during the edits passes the rules under which it started.
func TestHeldRequestsSurviveEditsOfRules(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		arrived, release := make(chan bool), make(chan bool)
		server := backendOf(t, func(w http.ResponseWriter, r *http.Request) {
			if strings.HasSuffix(r.URL.Path, "/held") {
				arrived <- true
				<-release
			}
			nameUsers(w, r)
		})
		rules := func(version int) string {
			return policyOnEachKind("app", fmt.Sprintf("authorization: {allow: [{headers: [{name: x-user, values: [ann, user%d]}]}]}", version))
		}
		s := guardedSite{t, porttest.Free(t, 2)}
		g := start(t, map[string]string{"rules.yaml": rules(0), "all.yaml": join(s.listeners(), patientModule, service("web", newBackend(t, "web", nil)),
			routeOfEachKind("app", "web"), policyOn("login", "Mapping/app Ingress/app HTTPRoute/app", authServerAt(server.port)))}, args...)
		s.await("/app", 200, "x-token", "user0")
		listeners := g.listenerChanges()

		results := make(chan string)
		var want []string
		for _, kind := range routeKinds {
			for user, status := range map[string]int{"ann": 200, "bob": 403} {
				want = append(want, fmt.Sprint(kind, user, status))
				go func() { results <- fmt.Sprint(kind, user, s.get(kind, "/app/held", "x-token", user).status) }()
				<-arrived
			}
		}
		for version := 1; version <= 3; version++ {
			g.write("rules.yaml", rules(version))
			s.await("/app", 200, "x-token", fmt.Sprint("user", version))
		}
		s.await("/app", 403, "x-token", "user0")
		close(release)
		for range want {
			if got := <-results; !slices.Contains(want, got) {
				t.Errorf("got %s, want one of %v", got, want)
			}
		}
		if changes := g.listenerChanges() - listeners; changes != 0 {
			t.Errorf("the edits changed %d listeners", changes)
		}
	})
}

// trustSite has the Gateway infra/edge, the ListenerSet sets/more and the HTTPRoute shop/web. The platform's namespace is app.
func trustSite(rule string) string {
	const gatewayAPI, fromAll = "gateway.networking.k8s.io/v1", "{namespaces: {from: All}}"
	return join("{apiVersion: "+gatewayAPI+", kind: GatewayClass, metadata: {name: c}, spec: {controllerName: chancery.dev/gateway-controller}}\n",
		inNamespace("shop", service("web", &backend{port: 1})),
		document(gatewayAPI, "Gateway", "infra/edge", "", "gatewayClassName: c", "allowedListeners: "+fromAll, "listeners: [{name: a, port: 8081, protocol: HTTP}]"),
		document(gatewayAPI, "ListenerSet", "sets/more", "", "parentRef: {name: edge, namespace: infra}",
			"listeners: [{name: b, port: 8082, protocol: HTTP, allowedRoutes: "+fromAll+"}]"),
		document(gatewayAPI, "HTTPRoute", "shop/web", "labels: {route: web}", "parentRefs: [{kind: ListenerSet, name: more, namespace: sets}]", "rules: [{"+rule+"}]"))
}

func TestAuthorizationReadsOnlyTrustedGuards(t *testing.T) {
	t.Parallel()
	const (
		tokens   = "jwt: {providers: [{issuer: a, remoteJwks: {url: 'https://id.test'}, claimsToHeaders: [{claim: sub, header: x-user}]}]}"
		server   = "externalAuth: {http: {url: 'https://auth.test'}, responseHeaders: [x-other]}"
		filter   = toWeb + ", filters: [{type: ExternalAuth, externalAuth: {protocol: HTTP, backendRef: {name: web, port: 80}, http: {allowedResponseHeaders: [x-other]}}}]"
		redirect = "filters: [{type: RequestRedirect, requestRedirect: {scheme: https}}]"
		closed   = "CH-ATTACH-501 "
	)
	platform := func(fields ...string) string { return platformPolicy("app/p", "web", fields...) }
	on := func(namespace, target string) func(...string) string {
		return func(fields ...string) string {
			return routePolicy(namespace+"/p", append(fields, targetRefs(target))...)
		}
	}
	gateway, set, team := on("infra", "Gateway/edge"), on("sets", "ListenerSet/more"), on("shop", "HTTPRoute/web")
	optional := strings.Replace(tokens, "{", "{optional: true, ", 1)
	// want is a code, and the objects that its message names.
	for name, c := range map[string]struct{ rule, policies, want string }{
		"own namespace":                {toWeb, team(tokens, allowAdmins), ""},
		"platform's login":             {toWeb, join(platform(tokens), team(allowAnn)), ""},
		"Gateway's login":              {toWeb, join(gateway(tokens), team(allowAdmins)), ""},
		"ListenerSet's login":          {toWeb, join(set(tokens), team(allowAnn)), ""},
		"team's server, claims":        {toWeb, join(platform(tokens, allowAdmins), team(server)), ""},
		"own filter":                   {filter, team(tokens, allowAnn), ""},
		"redirect without a login":     {redirect, gateway(allowAdmins), ""},
		"no login":                     {toWeb, team(allowAdmins), closed + "shop/p"},
		"team's login, platform":       {toWeb, join(platform(allowAdmins), team(tokens)), closed + "app/p shop/p"},
		"Gateway's login, platform":    {toWeb, join(platform(allowAdmins), gateway(tokens)), closed + "app/p infra/p"},
		"team's login, Gateway":        {toWeb, join(gateway(allowAdmins), team(tokens)), closed + "infra/p shop/p"},
		"ListenerSet's login, Gateway": {toWeb, join(gateway(allowAdmins), set(tokens)), closed + "infra/p sets/p"},
		"team sets the header":         {toWeb, join(platform(tokens, denyBob), team(tokens)), closed + "app/p shop/p"},
		"team's server":                {toWeb, join(platform(tokens, allowAnn), team(server)), closed + "app/p shop/p"},
		"team's key hides the header": {toWeb, join(platform(tokens, denyBob), team("apiKey: {secretRef: {name: credentials}, from: [{query: key}, {header: x-user}]}"),
			inNamespace("shop", guardSecret(guardKey))), closed + "app/p shop/p"},
		"team's filter":           {filter, platform(tokens, allowAnn), closed + "app/p HTTPRoute/shop/web"},
		"skipped login":           {toWeb, join(platform(tokens, allowAnn, "optionalGuards: [jwt]"), team("skipGuards: [jwt]")), closed + "app/p"},
		"skipped login and rules": {toWeb, join(platform(tokens, allowAnn, "optionalGuards: [jwt, authorization]"), team("skipGuards: [jwt, authorization]")), ""},
		"ordinary header":         {toWeb, team(server, allowAnn), closed + "x-user"},
		"cookie":                  {toWeb, team(replacing("x-other", "cookie")(server), replacing("x-user", "cookie")(allowAnn)), closed + "cookie"},

		"optional token passes deny": {toWeb, team(optional, denyBob), "CH-ATTACH-502 optional"},
		"office passes deny":         {toWeb, team(tokens, skipOffice, denyBob), "CH-ATTACH-502 skipAuthenticationFrom"},
		"outage passes deny":         {toWeb, team(replacing("x-other]", "x-user], failOpen: true")(server), denyBob), "CH-ATTACH-502 failOpen"},
		"allow needs the identity":   {toWeb, join(platform(optional, denyBob), team(allowAdmins)), ""},
		"domain in a claim's name":   {toWeb, team(tokens, replacing("groups", "example.com/role")(allowAdmins)), "CH-ATTACH-503 example.com/role"},
		"match on identity header":   {toWeb + ", matches: [{}, {headers: [{name: X-User, value: ann}]}]", team(tokens), "CH-ENVOY-501 shop/p authorization"},
	} {
		t.Run(name, func(t *testing.T) {
			plane := newControlPlane(t, "", nil)
			p := plane.serve(manifests{"all": join(trustSite(c.rule), c.policies)}.load(t))
			if got := treatment(t, p, "a.test:8082/"); (got == "503") != strings.HasPrefix(c.want, closed) {
				t.Errorf("the route is treated as %q", got)
			}
			code, parts, _ := strings.Cut(c.want, " ")
			found := slices.DeleteFunc(slices.Clone(plane.result.Diagnostics), func(d snapshot.Diagnostic) bool {
				return d.Severity != snapshot.Error && !strings.Contains(d.Code.ID, "-50")
			})
			if (len(found) == 0) != (c.want == "") {
				t.Fatalf("want %q, got %v", c.want, plane.result.Diagnostics)
			}
			for _, d := range found {
				lacks := func(part string) bool { return !strings.Contains(d.Message, part) }
				if d.Code.ID != code || slices.ContainsFunc(strings.Fields(parts), lacks) {
					t.Errorf("want %q, got %v", c.want, d)
				}
			}
		})
	}
}

func TestTeamsRuleLeavesABrokenLoginItsPreviousVersion(t *testing.T) {
	t.Parallel()
	base, plane := threeAPIs(t).with("rules", join(guardSecret(guardKey), policyOn("rules", "HTTPRoute/web/admin", allowAnn))), newControlPlane(t, "", nil)
	plane.serve(base.with("login", policyOn("login", "Gateway/edge", withKey)).load(t))
	p := plane.serve(base.with("login", policyOn("login", "Gateway/edge", replacing("clientHeader", "clientHeadr")(withKey))).load(t))
	plane.expectTreatment(p, "a.test:8081/", "login.apiKey", "a.test:8081/admin", "login.apiKey rules.authorization")
}

func TestInvalidAuthorizationRule(t *testing.T) {
	t.Parallel()
	const previous, guard, valid = "p.authorization 5000ms", "p.authorization", "{addresses: [192.0.2.1]}"
	with := func(rules string) string { return policyOn("p", allAdmins, "authorization: {"+rules+"}") }
	checkBrokenEdits(t, with("allow: ["+valid+"]")+"  timeouts: {request: 5s}\n", previous, []brokenEdit{
		{with("allow: [" + valid + ", {}]"), "CH-ATTACH-001 spec.authorization.allow[1]", previous, guard},
		{with("allow: [" + valid + ", {addresses: []}]"), "CH-ATTACH-001 spec.authorization.allow[1].addresses", previous, guard},
		{with("allow: [" + valid + "], deny: [{claims: [{name: realm., values: [a]}]}]"), "CH-ATTACH-001 spec.authorization.deny[0].claims[0].name", "503", "503"},
		{with("allow: [{addresses: [192.0.2.1, office]}]"), "CH-ATTACH-001 spec.authorization.allow[0].addresses[1]", guard, guard},
		{with("allow: [{addresses: [192.0.2.1], claims: []}]"), "CH-ATTACH-001 spec.authorization.allow[0].claims", "503", "503"},
		{with("allow: [" + valid + "], deny: [{}]"), "CH-ATTACH-001 spec.authorization.deny[0]", "503", "503"},
		{with("allow: [" + valid + "], deny: [{claims: [{name: email, values: ['*@example.com']}]}]"), "CH-ATTACH-001 spec.authorization.deny[0].claims[0].values[0]", "503", "503"},
		// The previous version admits a client that the edit rejects.
		{with("allow: [{addresses: [192.0.2.2]}, {}]"), "CH-ATTACH-001 spec.authorization.allow[1]", guard, guard},
	})
}

func TestRegoSeesRulesButNotAsALogin(t *testing.T) {
	const rule = `{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: show, namespace: default}, spec: {rego: 'package chancery.route.show

  warn contains sprintf("%s %v %s %s", [input.origin.kind, input.route.auth.required, input.route.guards[0].type, input.route.guards[0].deny[0].addresses[0]])'}}
`
	file := manifests{"all": join(guardedSite{ports: []int{8080, 8081}}.listeners(), rule, service("web", &backend{port: 1}), routeOfEachKind("admin", "web"),
		policyOnEachKind("admin", "authorization: {deny: [{addresses: [192.0.2.0/24]}]}"))}.file(t)
	_, stdout, stderr := runCommand(t, "check", file, "--envoy", "none", "--format", "json")
	for _, kind := range routeKinds {
		if want := kind + " false authorization 192.0.2.0/24"; !strings.Contains(stdout, want) {
			t.Errorf("no warning %q in:\n%s%s", want, stdout, stderr)
		}
	}
}
