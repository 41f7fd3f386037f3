package endtoend

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// namedClients returns settings with further fields of clientValidation for the listener b. The listener a admits the whole CA.
func namedClients(fields string) string {
	const trust = "clientValidation: {caCertificateRefs: [{kind: ConfigMap, name: ca}]"
	return edgeSettings("listeners: {a: {" + trust + "}}, b: {" + trust + ", " + fields + "}}}")
}

func insecureFor(serverName string, certificates ...tls.Certificate) *tls.Config {
	return &tls.Config{ServerName: serverName, InsecureSkipVerify: true, Certificates: certificates}
}

func TestClientNamesOnEnvoy(t *testing.T) {
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		// With a shared route configuration, only the names keep the routes of both listeners apart.
		s, ca := newBalancedSite(t, "--namespace=app", "--shared-route-configs=1"), newTestCA(t)
		defer s.finish()
		gateway := edgeWithListeners(porttest.Free(t, 1)[0], s.port, "a", "b")
		s.base = join(s.base, ourClass, ca.configMap(), gateway, guardSecret(guardKey),
			v1Object("HTTPRoute", "web", "parentRefs: [{name: edge}], rules: [{backendRefs: [{name: a, port: 80}]}, "+
				"{name: key, matches: [{path: {value: /key}}], backendRefs: [{name: a, port: 80}]}, "+
				"{matches: [{path: {value: /slow}}], backendRefs: [{name: slow, port: 80}]}]"),
			policyOn("key", "HTTPRoute/web/key", withKey))
		s.start(namedClients("subjectAltNames: [anna.clients.test]"), args...)

		names, certificates := []string{"anna.clients.test", "ben.clients.test", "*.clients.test", "eve.test"}, map[string]tls.Certificate{}
		for _, name := range names {
			certificates[name], _ = tls.X509KeyPair(ca.issue(name))
		}
		status := func(name, serverName, host, path string, headers ...string) int {
			a, _ := sendRequest(t, "GET", s.url(path), host, insecureFor(serverName, certificates[name]), headers...)
			return a.status
		}
		awaitAdmitted := func(host string, want ...string) {
			t.Helper()
			isRejected := func(name string) bool { return status(name, host, host, "/") != 200 }
			testenv.Eventually(t, fmt.Sprint(host, " admits ", want), func() bool {
				return slices.Equal(slices.DeleteFunc(slices.Clone(names), isRejected), want)
			})
		}
		anna, ben, wildcard := names[0], names[1], names[2]
		awaitAdmitted("a.test", names...)
		awaitAdmitted("b.test", anna, wildcard)
		testenv.Same(t, "the status on the other listener's connection", fmt.Sprint(status(ben, "a.test", "b.test", "/")), "421")
		testenv.Same(t, "the statuses of a login", fmt.Sprint(status(anna, "b.test", "b.test", "/key"), status(anna, "b.test", "b.test", "/key", "x-api-key", guardKey)), "401 200")

		var tests []routetest.Test
		for _, name := range names {
			request := routetest.Request{URL: fmt.Sprintf("https://b.test:%d/", s.port), As: &routetest.Identity{SubjectAltNames: []string{name}}}
			expect := routetest.Expectation{RejectedBy: "clientCertificate"}
			if status(name, "b.test", "b.test", "/") == 200 {
				expect = routetest.Expectation{Backend: "a.app:80"}
			}
			tests = append(tests, routetest.Test{Name: name, Request: request, Expect: expect})
		}
		s.expectCommand(0, "", "test", s.gateway.dir, "--tests", writeTests(t, tests))

		for _, host := range []string{"a.test", "b.test"} {
			before := s.arrived.Load()
			s.held.Go(func() {
				testenv.Same(t, "the status of a held request", fmt.Sprint(status(anna, host, host, "/slow")), "200")
			})
			testenv.Eventually(t, "the request is held", func() bool { return s.arrived.Load() > before })
		}
		s.gateway.write("edited.yaml", namedClients("subjectAltNames: [ben.clients.test]"))
		awaitAdmitted("b.test", ben, wildcard)
		testenv.Same(t, "the number of draining chains", fmt.Sprint(s.gateway.stat("listener_manager.total_filter_chains_draining")), "1")
		s.expectWiderThan(namedClients("subjectAltNames: [anna.clients.test]"), "subjectAltNames also allows ben.clients.test")

		s.gateway.write("edited.yaml", namedClients(""))
		awaitAdmitted("b.test", names...)
		s.expectWiderThan(namedClients("subjectAltNames: [anna.clients.test]"), "no longer limited by subjectAltNames")

		// The previous version admits every name, so it must not replace the edit.
		s.gateway.write("edited.yaml", namedClients("subjectAltNames: [anna.clients.test], mode: AllowInsecureFallback"))
		awaitAdmitted("b.test")
		awaitAdmitted("a.test", names...)
	})
}

func TestOpenConnectionPassesTheOldGuardOrTheNewNames(t *testing.T) {
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s, ca := newBalancedSite(t, "--namespace=app"), newTestCA(t)
		defer s.finish()
		s.base = join(s.base, ourClass, ca.configMap(), edgeWithListeners(porttest.Free(t, 1)[0], s.port, "a", "b"),
			v1Object("HTTPRoute", "web", "parentRefs: [{name: edge}], rules: [{name: web, backendRefs: [{name: a, port: 80}]}, "+
				"{matches: [{path: {value: /slow}}], backendRefs: [{name: slow, port: 80}]}]"))
		s.start(join(namedClients(""), policyOn("office", "HTTPRoute/web/web", officeOnly)), args...)
		clientOf := func(name string) *tls.Config {
			certificate, err := tls.X509KeyPair(ca.issue(name))
			if err != nil {
				t.Fatal(err)
			}
			return insecureFor("b.test", certificate)
		}
		anna, ben := clientOf("anna.test"), clientOf("ben.test")
		status := func(client *tls.Config, path string) int {
			a, _ := sendRequest(t, "GET", s.url(path), "b.test", client) // A failure has the status 0.
			return a.status
		}
		testenv.Eventually(t, "the allow list rejects the client", func() bool { return status(ben, "/") == 403 })
		open, err := tls.Dial("tcp", fmt.Sprint("127.0.0.1:", s.port), ben)
		if err != nil {
			t.Fatal(err)
		}
		defer open.Close()
		responses := bufio.NewReader(open)
		expectRejection := func() {
			t.Helper()
			fmt.Fprint(open, "HEAD / HTTP/1.1\r\nHost: b.test\r\n\r\n")
			response, err := http.ReadResponse(responses, &http.Request{Method: "HEAD"})
			if err != nil || response.StatusCode != 403 {
				t.Fatalf("the open connection gets %v, %v", response, err)
			}
		}
		expectRejection()
		s.held.Go(func() { testenv.Same(t, "the status of the held request", status(ben, "/slow"), 200) })
		testenv.Eventually(t, "the request is held", func() bool { return s.arrived.Load() > 0 })

		s.gateway.write("edited.yaml", namedClients("subjectAltNames: [anna.test]"))
		testenv.Eventually(t, "the names replace the allow list", func() bool { return status(anna, "/") == 200 && status(ben, "/") == 0 })
		expectRejection()
	})
}

func TestClientNamesAdmitStreams(t *testing.T) {
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s, ca := newBalancedSite(t, "--namespace=app"), newTestCA(t)
		gateway := strings.Replace(edgeWithListeners(porttest.Free(t, 1)[0], s.port, "a", "b"), "hostname: b.test, ", "", 1)
		s.base = join(s.base, ourClass, ca.configMap(), gateway, streamRoutes(t, "{name: edge, sectionName: b}"))
		s.start(namedClients("subjectAltNames: [anna.test, ben.test]"), args...)
		anna, _ := tls.X509KeyPair(ca.issue("anna.test"))
		expectOpen(t, "the handshake", openStreams(t, s.url(""), insecureFor("b.test", anna)))
	})
}

func namedClientsSite(t *testing.T) manifests {
	ca := newTestCA(t)
	return manifests{"site": join(ourClass, ca.secret("a", "a.test"), ca.configMap(), service("web", &backend{port: 1}), edgeWithListeners(8080, 8443, "a", "b"),
		v1Object("HTTPRoute", "web", "parentRefs: [{name: edge, sectionName: b}], rules: [{"+toWeb+"}]"))}
}

func TestBrokenClientSettingsDoNotKeepARemovedName(t *testing.T) {
	t.Parallel()
	site := namedClientsSite(t)
	withError := func(names string) string {
		return strings.Replace(namedClients("subjectAltNames: ["+names+"]"), "listeners:", "idleTimeout: soon, listeners:", 1)
	}
	for name, c := range map[string]struct{ edit, want string }{
		"removed name":     {withError("anna"), "anna"},
		"added name":       {withError("anna, ben, eve"), "anna ben"},
		"invalid name":     {namedClients("subjectAltNames: [anna, b e n]"), ""},
		"invalid addition": {namedClients("subjectAltNames: [anna, ben, e v e]"), "anna ben"},
		"unindented list":  {strings.Replace(namedClients("NAMES"), ", NAMES}", "}, subjectAltNames: [anna]", 1), ""},
		"empty list":       {namedClients("subjectAltNames: []"), ""},
	} {
		t.Run(name, func(t *testing.T) {
			plane := newControlPlane(t, "", nil)
			plane.serve(site.with("settings", namedClients("subjectAltNames: [anna, ben]")).load(t))
			p := plane.serve(site.with("settings", c.edit).load(t))
			got := ""
			for _, l := range p.Listeners {
				for _, chain := range l.Chains {
					if chain.Name == "tls/b.test" && chain.TLS != nil && treatment(t, p, "b.test:8443/") == "" {
						got = strings.Join(chain.TLS.VerifySAN, " ")
					}
				}
			}
			testenv.Same(t, "the list of admitted names", got, c.want)
		})
	}
}

func TestReplayCannotDecideAfterANameIsRemoved(t *testing.T) {
	site, dir := namedClientsSite(t), t.TempDir()
	write := func(fields string) {
		put(t, filepath.Join(dir, "all.yaml"), []byte(site.with("settings", namedClients(fields)).String()))
	}
	write("subjectAltNames: [anna, ben]")
	put(t, filepath.Join(dir, "access.log"), []byte(`{"method":"GET","path":"/","authority":"b.test","requested_server_name":"b.test","response_code":200,"response_flags":"-",`+
		`"upstream_host":"10.0.0.9:80","upstream_cluster":"web_app_80","downstream_local_address":"10.0.0.1:8443"}`+"\n"))
	t.Chdir(dir)
	const commit = "git init -q && git add . && git -c user.name=a -c user.email=a@example.com commit -qm base"
	if out, err := exec.Command("sh", "-c", commit).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for fields, want := range map[string]string{
		"subjectAltNames: [anna]":           "1 undecided: subjectAltNames allows fewer clients",
		"subjectAltNames: [anna, ben, eve]": "1 same",
		"":                                  "1 same",
	} {
		write(fields)
		if _, out, errs := runCommand(t, "replay", "all.yaml", "--log=access.log", "--base=HEAD", "--envoy=none"); !strings.Contains(out, want) {
			t.Errorf("%s: want %q\n%s%s", fields, want, out, errs)
		}
	}
}
