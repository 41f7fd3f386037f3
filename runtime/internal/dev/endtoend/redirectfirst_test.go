package endtoend

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

func TestRedirectToHTTPSComesBeforeCredentials(t *testing.T) {
	testenv.Integration(t)
	p := porttest.Free(t, 4)
	auth := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) }))
	defer auth.Close()
	redirect := func(path, to string) string {
		return fmt.Sprintf("{matches: [{path: {value: %s}}], filters: [{type: RequestRedirect, requestRedirect: {statusCode: 301, %s}}]}", path, to)
	}
	const login = "basicAuth: {secretRef: {name: credentials}}"
	g := start(t, map[string]string{"site.yaml": join(
		strings.Replace(guardedSite{t, p}.listeners(), "protocol: HTTP}]", fmt.Sprintf("protocol: HTTP}, {name: https, port: %d, protocol: HTTPS, tls: {certificateRefs: [{name: tls}]}}]", p[3]), 1),
		inPlatformNamespace(object("Listener", "tls", fmt.Sprintf("port: %d, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: ALL}}", p[2]))),
		patientModule, newTestCA(t).secret("tls", "*.test"), guardSecret(guardKey), service("web", newBackend(t, "web", nil)),
		object("Host", "host", "hostname: host.test, tlsSecret: {name: tls}"),
		object("Mapping", "host", "hostname: host.test, prefix: /, service: web"),
		object("Mapping", "open", "hostname: open.test, prefix: /, service: web"),
		object("Mapping", "redirect", `hostname: mapping.test, prefix: /, service: "https://mapping.test", host_redirect: true`),
		object("Host", "ingress", "hostname: ingress.test, tlsSecret: {name: tls}"),
		ingress("ingress", "rules: [{host: ingress.test, http: {paths: ["+toService("/", "Prefix", "web", "number: 80")+"]}}]"),
		ingress("plain", "tls: [{hosts: [plain.test], secretName: tls}], rules: [{host: plain.test, http: {paths: ["+toService("/", "Prefix", "web", "number: 80")+"]}}]"),
		v1Object("HTTPRoute", "redirects", "parentRefs: [{name: edge, sectionName: http}, {name: edge, sectionName: https}], rules: ["+redirect("/", "scheme: https")+", "+redirect("/clear", "hostname: other.test")+", "+
			redirect("/moved", "scheme: https, path: {type: ReplacePrefixMatch, replacePrefixMatch: /new}")+", "+
			redirect("/link", "scheme: https, hostname: files.test, path: {type: ReplaceFullPath, replaceFullPath: /secret}")+", {matches: [{path: {value: /app}}], "+toWeb+"}]"),
		v1Object("HTTPRoute", "office", "parentRefs: [{name: edge}], rules: ["+redirect("/office", "scheme: https")+"]"),
		policyOn("office", "HTTPRoute/office", officeOnly),
	), "guard.yaml": policyOn("login", "Host/host Mapping/redirect Ingress/ingress Ingress/plain Gateway/edge", login)})

	check := func() {
		t.Helper()
		for _, c := range []struct {
			scheme     string
			port       int
			host, path string
			want       int
		}{
			{"http", p[0], "host.test", "/", 301}, {"http", p[0], "mapping.test", "/", 301}, {"http", p[0], "ingress.test", "/", 301}, {"http", p[1], "a.test", "/", 301},
			{"https", p[2], "host.test", "/", 401}, {"https", p[2], "ingress.test", "/", 401}, {"https", p[3], "a.test", "/", 401},
			{"http", p[1], "a.test", "/moved", 301}, {"http", p[1], "a.test", "/app", 401}, {"http", p[1], "a.test", "/clear", 401}, {"http", p[1], "a.test", "/link", 401}, {"http", p[1], "a.test", "/office", 403},
		} {
			testenv.Eventually(t, fmt.Sprint(c), func() bool {
				got, _ := sendRequest(t, "GET", fmt.Sprintf("%s://127.0.0.1:%d%s", c.scheme, c.port, c.path), c.host, nil)
				return got.status == c.want
			})
		}
	}
	check()
	if g.diagnosticMessage("CH-ATTACH-040", "HTTPRoute/redirects") == "" || g.diagnosticMessage("CH-ATTACH-040", "Ingress/plain") != "" {
		t.Errorf("only the link must be reported: %+v", overview(t, g).Diagnostics)
	}

	t.Log("The AuthService in place of the policy.")
	g.write("guard.yaml", inPlatformNamespace(object("AuthService", "auth", fmt.Sprintf(`auth_service: "127.0.0.1:%d", timeout_ms: 60000`, auth.Listener.Addr().(*net.TCPAddr).Port))))
	for _, port := range []int{p[0], p[1]} {
		testenv.Eventually(t, "the AuthService rejects a request", func() bool {
			got, _ := sendRequest(t, "GET", fmt.Sprintf("http://127.0.0.1:%d/app", port), "open.test", nil)
			return got.status == 401 && got.header.Get("www-authenticate") == ""
		})
	}
	check()
}
