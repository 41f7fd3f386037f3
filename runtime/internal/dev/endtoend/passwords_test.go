package endtoend

import (
	"encoding/base64"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// Hashes from htpasswd.
const (
	apr1First    = "$apr1$0FIVflWn$rCVdyaCBuNRtx4oJS4m821"
	apr1Second   = "$apr1$HDRK0wc6$biWnP44zT3.qkFvv1urqU."
	bcryptSecond = "$2y$04$YxdTEej.fFQYn0pyIcpjQul07OqWXT/5EtYPMWO8iBo0cIiVkOxiC"
)

func basicLogin(user, password string) []string {
	return []string{"authorization", "Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+password))}
}

func htpasswdSecret(name string, lines ...string) string {
	return fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: %s, namespace: app}, stringData: {htpasswd: %q}}\n", name, strings.Join(lines, "\n"))
}

// passwordFiles has a site on which /salted has no {SHA} user, and /mixed has one.
func passwordFiles(t *testing.T, s guardedSite) map[string]string {
	guard := func(name string) string {
		return join(routeOfEachKind(name, "web"), policyOnEachKind(name, "basicAuth: {secretRef: {name: "+name+"}, realm: 100% staff, userHeader: x-user}"))
	}
	return map[string]string{
		"site.yaml":   join(s.listeners(), patientModule, service("web", newBackend(t, "web", nil)), guard("salted"), guard("mixed")),
		"salted.yaml": htpasswdSecret("salted", "ann:"+apr1First, "bob:"+bcryptSecond),
		"mixed.yaml":  htpasswdSecret("mixed", "ann:"+apr1First, "bob:"+bcryptSecond, "sam:{SHA}"+guardHash),
	}
}

func hasSaltedHash(text string) bool {
	return strings.Contains(text, apr1First) || strings.Contains(text, base64.StdEncoding.EncodeToString([]byte("ann:" + apr1First))[:40])
}

func TestSaltedPasswords(t *testing.T) {
	s := guardedSite{t, porttest.Free(t, 2)}
	g := start(t, passwordFiles(t, s))
	s.await("/mixed", 200, basicLogin("sam", "password")...)
	for _, kind := range routeKinds {
		for _, path := range []string{"/salted", "/mixed"} {
			for user, password := range map[string]string{"ann": "first", "bob": "second"} {
				got := s.get(kind, path, append(basicLogin(user, password), "x-user", "root")...)
				if h := got.echo.Header; got.status != 200 || strings.Join(h.Values("x-user"), ",") != user || h.Get("authorization") != "" {
					t.Errorf("%s %s as %s: %+v", kind, path, user, got)
				}
			}
			for _, headers := range [][]string{nil, basicLogin("ann", "second"), basicLogin("ann", apr1First), basicLogin("sam", "first"), basicLogin("eve", "first"),
				{"authorization", "Basic !"}, {"authorization", "Bearer first"}} {
				if got := s.get(kind, path, headers...); got.status != 401 || !strings.HasPrefix(got.header.Get("www-authenticate"), `Basic realm="`) {
					t.Errorf("%s %s with %v: %+v", kind, path, headers, got)
				}
			}
		}
	}
	if got := s.get("Mapping", "/salted").header.Get("www-authenticate"); got != `Basic realm="100% staff"` {
		t.Errorf("the challenge is %q", got)
	}
	_, dump := getLocal(t, g.admin, "/config_dump")
	_, overview := getLocal(t, g.health, "/ambassador/v0/diag/?json=true")
	if all := dump + overview + g.log.String(); hasSaltedHash(all) || strings.Contains(all, guardHash) || strings.Contains(all, "CH-RUN-040") {
		t.Error("a hash is visible, or the verifier is reported as missing")
	}

	g.write("salted.yaml", htpasswdSecret("salted", "ann:"+apr1Second))
	s.await("/salted", 200, basicLogin("ann", "second")...)
	for user, password := range map[string]string{"ann": "first", "bob": "second"} {
		if got := s.get("Mapping", "/salted", basicLogin(user, password)...); got.status != 401 {
			t.Errorf("the former password of %s gets %d", user, got.status)
		}
	}
	g.remove("salted.yaml")
	s.await("/salted", 503, basicLogin("ann", "second")...)
}

func TestTwoMixedFilesOnOneRoute(t *testing.T) {
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s := guardedSite{t, porttest.Free(t, 2)}
		files := passwordFiles(t, s)
		files["more.yaml"] = join(htpasswdSecret("more", "ann:"+apr1First, "sam:{SHA}"+guardHash, "eve:"+apr1First),
			policyOn("more", "Mapping/mixed Ingress/mixed HTTPRoute/mixed", "basicAuth: {secretRef: {name: more}}"))
		start(t, files, args...)
		s.await("/mixed", 200, basicLogin("ann", "first")...)
		s.await("/mixed", 200, basicLogin("sam", "password")...)
		s.await("/salted", 200, basicLogin("bob", "second")...)
		for user, password := range map[string]string{"bob": "second", "eve": "first", "sam": "first", "ann": "second"} {
			s.await("/mixed", 401, basicLogin(user, password)...)
		}
	})
}

// Each edit changes the filters of the guard.
func TestChangingTheKindOfHashKeepsTheRouteGuarded(t *testing.T) {
	testenv.Integration(t)
	s := guardedSite{t, porttest.Free(t, 2)}
	g := start(t, passwordFiles(t, s))
	s.await("/mixed", 200, basicLogin("ann", "first")...)
	const sha = "{SHA}" + guardHash
	for i, c := range []struct{ password, hash, other string }{
		{"password", sha, sha}, {"password", sha, apr1First}, {"first", apr1First, apr1First}, {"first", apr1First, sha}, {"first", apr1First, apr1First}, {"password", sha, sha},
	} {
		user := fmt.Sprint("user", i)
		g.write("mixed.yaml", htpasswdSecret("mixed", user+":"+c.hash, "other:"+c.other))
		testenv.Eventually(t, user+" can log in", func() bool {
			for range 20 {
				if got := s.get("HTTPRoute", "/mixed", basicLogin("other", "wrong")...); got.status != 401 {
					t.Fatalf("edit %d: a wrong password gets %d", i, got.status)
				}
			}
			return s.get("HTTPRoute", "/mixed", basicLogin(user, c.password)...).status == 200
		})
	}
}

// awaitWithoutVerifier checks that only {SHA} users pass.
func (s guardedSite) awaitWithoutVerifier() {
	s.t.Helper()
	s.await("/mixed", 200, basicLogin("sam", "password")...)
	s.await("/mixed", 401, basicLogin("ann", "first")...)
	s.await("/mixed", 401)
	s.await("/salted", 503, basicLogin("ann", "first")...)
}

func TestPasswordsWhileChanceryRestarts(t *testing.T) {
	testenv.Integration(t)
	s := guardedSite{t, porttest.Free(t, 2)}
	m := startGatewayProcess(t, passwordFiles(t, s))
	s.await("/salted", 200, basicLogin("ann", "first")...)
	m.kill()
	s.awaitWithoutVerifier()
	m.launch()
	testenv.Eventually(t, "Envoy is adopted", func() bool { return strings.Contains(m.logText(), "adopted the Envoy") })
	s.await("/salted", 200, basicLogin("ann", "first")...)
}

func TestEnvoyWithoutVerifier(t *testing.T) {
	testenv.Integration(t)
	binary, p := testenv.Envoy(t), porttest.Free(t, 5)
	s, out, ads := guardedSite{t, p[:2]}, t.TempDir(), fmt.Sprint("127.0.0.1:", p[2])
	g := start(t, passwordFiles(t, s), "--envoy", "none", "--ads-address", ads)
	code, _, stderr := runCommand(t, "compile", g.dir, "-o", out, "--envoy", binary, "--bind-address", "127.0.0.1", "--ads-address", ads,
		"--admin-port", fmt.Sprint(p[3]), "--ready-port", fmt.Sprint(p[4]))
	if code != 0 || strings.Count(stderr, "the static configuration has no password verifier") != 2 {
		t.Errorf("compile exits with %d:\n%s", code, stderr)
	}
	for _, name := range []string{"static", "ads", "ir", "diagnostics"} {
		if text, err := os.ReadFile(filepath.Join(out, name+".json")); err != nil || hasSaltedHash(string(text)) {
			t.Errorf("%s.json is missing or has a hash: %v", name, err)
		}
	}
	for _, config := range []string{"static.json", "bootstrap.json"} {
		envoy := exec.CommandContext(t.Context(), binary, "-c", filepath.Join(out, config), "--concurrency", "1", "--disable-hot-restart")
		if err := envoy.Start(); err != nil {
			t.Fatal(err)
		}
		s.awaitWithoutVerifier()
		if config == "bootstrap.json" {
			testenv.Eventually(t, "the policy names the Envoy", func() bool {
				return strings.Contains(g.diagnosticMessage("CH-RUN-040", "RoutePolicy/salted"), "Envoy chancery has no password verifier")
			})
		}
		envoy.Process.Kill()
		envoy.Wait()
	}
}
