package endtoend

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// diagnosticMessage returns the message of the object's first diagnostic with the code, or "".
func (g *gateway) diagnosticMessage(code, object string) string {
	g.t.Helper()
	r, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/ambassador/v0/diag/?json=true", g.health))
	if err != nil {
		g.t.Fatal(err)
	}
	defer r.Body.Close()
	var all struct {
		Diagnostics []struct {
			Code, Message, Path string
			Object              struct{ Kind, Name string }
		}
	}
	if err := json.NewDecoder(r.Body).Decode(&all); err != nil {
		g.t.Fatal(err)
	}
	for _, d := range all.Diagnostics {
		if d.Code == code && d.Object.Kind+"/"+d.Object.Name == object {
			return d.Path + ": " + d.Message
		}
	}
	return ""
}

// rejectedByEnvoy is a header value that passes Chancery's validation, but that Envoy rejects.
const rejectedByEnvoy = `%REQ(a?b?c)%`

// TestQuarantine checks that Envoy's rejection affects only the invalid object, which keeps its last known good version, also
// after a restart. A new object responds with 503 instead of falling through to a wider route. Fixing the object ends the
// fallback.
func TestQuarantine(t *testing.T) {
	t.Parallel()
	port := porttest.Free(t, 1)[0]
	b := newBackend(t, "b", nil)
	mapping := func(name, prefix, header string) string {
		return object("Mapping", name, fmt.Sprintf(`hostname: "*", prefix: %s, service: "127.0.0.1:%d", add_request_headers: {x-told: {value: "%s"}}`, prefix, b.port, header))
	}
	files := map[string]string{
		"base.yaml": join(object("Listener", "l", fmt.Sprintf("port: %d, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}", port)),
			object("Host", "h", `hostname: "*", requestPolicy: {insecure: {action: Route}}`)),
		"wide.yaml":    mapping("wide", "/", "wide"),
		"changed.yaml": mapping("changed", "/changed/", "first"),
		"own.yaml":     mapping("own", "/own/", "first"),
	}
	g := start(t, files)
	statusAndHeader := func(path string) string {
		a, err := sendRequest(t, "GET", fmt.Sprintf("http://127.0.0.1:%d%s", port, path), "any.example.com", nil)
		if err != nil {
			return err.Error()
		}
		return fmt.Sprintf("%d%s", a.status, a.echo.Header["X-Told"])
	}
	is := func(path, want string) {
		t.Helper()
		testenv.Eventually(t, path+" answers "+want, func() bool { return statusAndHeader(path) == want })
	}
	is("/changed/", "200[first]")
	g.write("changed.yaml", mapping("changed", "/changed/", rejectedByEnvoy))
	g.write("new.yaml", mapping("new", "/new/", rejectedByEnvoy))
	g.write("own.yaml", mapping("own", "/own/", "%REQ(")) // Chancery's own validation rejects this
	g.write("other.yaml", mapping("other", "/other/", "other"))
	is("/other/", "200[other]")
	is("/changed/", "200[first]")
	is("/new/", "503[]")
	is("/own/", "200[first]")
	testenv.Eventually(t, "diagnostics from Chancery's validation", func() bool {
		return g.diagnosticMessage("CH-PROOF-013", "Mapping/own") != "" && strings.Contains(g.diagnosticMessage("CH-MAPPING-003", "Mapping/own"), "spec.add_request_headers[x-told].value")
	})
	testenv.Eventually(t, "diagnostics", func() bool {
		return g.diagnosticMessage("CH-PROOF-011", "Mapping/changed") != "" && g.diagnosticMessage("CH-PROOF-010", "Mapping/new") != ""
	})
	if text := g.diagnosticMessage("CH-PROOF-011", "Mapping/changed"); !strings.Contains(text, "spec.add_request_headers") || !strings.Contains(text, "More than 1 alternative header specified in token: a?b?c") {
		t.Errorf("diagnostic %q", text)
	}
	g.write("changed.yaml", mapping("changed", "/changed/", "second"))
	g.write("new.yaml", mapping("new", "/new/", "second"))
	g.write("own.yaml", mapping("own", "/own/", "second"))
	is("/own/", "200[second]")
	is("/changed/", "200[second]")
	is("/new/", "200[second]")
	testenv.Eventually(t, "the diagnostics are gone", func() bool {
		return g.diagnosticMessage("CH-PROOF-011", "Mapping/changed") == "" && g.diagnosticMessage("CH-PROOF-010", "Mapping/new") == ""
	})
	if strings.Contains(g.log.String(), "Envoy rejected a resource") {
		t.Error("a rejected resource reached the serving Envoy")
	}
}

// TestCertificateQuarantine checks that the old certificate keeps serving after a broken renewal, and that a new host without a
// usable certificate is not served.
func TestCertificateQuarantine(t *testing.T) {
	t.Parallel()
	port := porttest.Free(t, 1)[0]
	b, ca := newBackend(t, "b", nil), newTestCA(t)
	cert, key := ca.issue("old.example.com")
	_, otherKey := ca.issue("old.example.com")
	secret := func(name string, cert, key []byte) string {
		return fmt.Sprintf("apiVersion: v1\nkind: Secret\nmetadata: {name: %s, namespace: app}\ntype: kubernetes.io/tls\ndata:\n  tls.crt: %s\n  tls.key: %s\n",
			name, base64.StdEncoding.EncodeToString(cert), base64.StdEncoding.EncodeToString(key))
	}
	g := start(t, map[string]string{
		"base.yaml": join(object("Listener", "l", fmt.Sprintf("port: %d, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: ALL}}", port)),
			object("Host", "old", `hostname: old.example.com, tlsSecret: {name: old}`),
			object("Mapping", "m", fmt.Sprintf(`hostname: "*", prefix: /, service: "127.0.0.1:%d"`, b.port))),
		"old.yaml": secret("old", cert, key),
	})
	requestHost := func(host string) (answer, error) {
		return sendRequest(t, "GET", fmt.Sprintf("https://127.0.0.1:%d/", port), host, &tls.Config{ServerName: host, InsecureSkipVerify: true})
	}
	served := func(host string) bool { a, err := requestHost(host); return err == nil && a.status == 200 }
	testenv.Eventually(t, "the first certificate serves", func() bool { return served("old.example.com") })
	g.write("old.yaml", secret("old", cert, otherKey))
	g.write("new.yaml", join(object("Host", "new", `hostname: new.example.com, tlsSecret: {name: new}`), secret("new", cert, otherKey)))
	testenv.Eventually(t, "the diagnostic", func() bool { return g.diagnosticMessage("CH-PROOF-011", "Secret/old") != "" })
	for range 20 {
		if !served("old.example.com") {
			t.Fatal("the old certificate is not served any more")
		}
		if _, err := requestHost("new.example.com"); err == nil {
			t.Fatal("a host without a usable certificate is served")
		}
	}
	cert2, key2 := ca.issue("old.example.com")
	g.write("old.yaml", secret("old", cert2, key2))
	testenv.Eventually(t, "the next certificate serves", func() bool {
		a, err := requestHost("old.example.com")
		return err == nil && a.status == 200 && a.cert.SerialNumber.Cmp(parse(t, cert2).SerialNumber) == 0
	})
	testenv.Eventually(t, "the diagnostic is gone", func() bool { return g.diagnosticMessage("CH-PROOF-011", "Secret/old") == "" })
}

func parse(t testing.TB, text []byte) *x509.Certificate {
	t.Helper()
	block, _ := pem.Decode(text)
	c, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// TestLastGoodSurvivesRestart breaks an object while Chancery is down. Its last known good version must be served, with a
// diagnostic.
func TestLastGoodSurvivesRestart(t *testing.T) {
	t.Parallel()
	port := porttest.Free(t, 1)[0]
	b := newBackend(t, "b", nil)
	mapping := func(header string) string {
		return object("Mapping", "m", fmt.Sprintf(`hostname: "*", prefix: /m/, service: "127.0.0.1:%d", add_request_headers: {x-told: {value: "%s"}}`, b.port, header))
	}
	m := startGatewayProcess(t, map[string]string{
		"base.yaml": join(object("Listener", "l", fmt.Sprintf("port: %d, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}", port)),
			object("Host", "h", `hostname: "*", requestPolicy: {insecure: {action: Route}}`)),
		"m.yaml": mapping("good"),
	})
	statusAndHeader := func() string {
		a, err := sendRequest(t, "GET", fmt.Sprintf("http://127.0.0.1:%d/m/", port), "any.example.com", nil)
		if err != nil {
			return err.Error()
		}
		return fmt.Sprintf("%d%s", a.status, a.echo.Header["X-Told"])
	}
	testenv.Eventually(t, "it is served", func() bool { return statusAndHeader() == "200[good]" })
	testenv.Eventually(t, "the last known good version is stored", func() bool {
		found, err := filepath.Glob(filepath.Join(m.state, "*", "last-good.objects"))
		return err == nil && len(found) == 1
	})
	m.kill()
	m.write("m.yaml", mapping(rejectedByEnvoy))
	m.launch()
	m.ready()
	testenv.Eventually(t, "the diagnostic", func() bool { return m.diagnosticMessage("CH-PROOF-011", "Mapping/m") != "" })
	if got := statusAndHeader(); got != "200[good]" {
		t.Errorf("answer %s", got)
	}
	m.write("m.yaml", mapping("better"))
	testenv.Eventually(t, "the fixed object is served", func() bool { return statusAndHeader() == "200[better]" })
}

// TestValidatorAbsent checks that, while no validating Envoy can start, changes are served with a warning, or wait if validation
// is required. Existing routes keep serving, and the changes are validated later.
func TestValidatorAbsent(t *testing.T) {
	testenv.Integration(t)
	real := testenv.Envoy(t)
	for _, require := range []bool{false, true} {
		t.Run(fmt.Sprint("required ", require), func(t *testing.T) {
			dir := t.TempDir()
			script, broken := filepath.Join(dir, "envoy"), filepath.Join(dir, "broken")
			text := fmt.Sprintf("#!/bin/sh\ncase \"$*\" in *chancery-validator-*) if [ -e %s ]; then echo out of order >&2; exit 1; fi;; esac\nexec %s \"$@\"\n", broken, real)
			if err := os.WriteFile(script, []byte(text), 0o700); err != nil {
				t.Fatal(err)
			}
			t.Setenv("CHANCERY_ENVOY", script)
			t.Setenv("CHANCERY_REQUIRE_VALIDATOR", fmt.Sprint(require))
			port := porttest.Free(t, 1)[0]
			b := newBackend(t, "b", nil)
			mapping := func(name, header string) string {
				return object("Mapping", name, fmt.Sprintf(`hostname: "*", prefix: /%s/, service: "127.0.0.1:%d", add_request_headers: {x-told: {value: "%s"}}`, name, b.port, header))
			}
			m := startGatewayProcess(t, map[string]string{
				"base.yaml": join(object("Listener", "l", fmt.Sprintf("port: %d, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}", port)),
					object("Host", "h", `hostname: "*", requestPolicy: {insecure: {action: Route}}`)),
				"m.yaml": mapping("m", "good"),
			})
			status := func(path string) int {
				a, err := sendRequest(t, "GET", fmt.Sprintf("http://127.0.0.1:%d%s", port, path), "any.example.com", nil)
				if err != nil {
					return 0
				}
				return a.status
			}
			testenv.Eventually(t, "it is served", func() bool { return status("/m/") == 200 })
			if err := os.WriteFile(broken, nil, 0o600); err != nil {
				t.Fatal(err)
			}
			pid := 0
			testenv.Eventually(t, "the validator's process is reported", func() bool { pid = m.validator(); return pid > 0 })
			syscall.Kill(pid, syscall.SIGKILL) // may be gone
			testenv.Eventually(t, "the validator is gone", func() bool { return m.validator() != pid })
			m.write("new.yaml", mapping("new", "good"))
			testenv.Eventually(t, "the diagnostic", func() bool { return strings.Contains(m.diagnosticMessage("CH-PROOF-012", "/"), "out of order") })
			if require {
				if got := status("/new/"); got != 404 {
					t.Errorf("the unvalidated route returns %d", got)
				}
			} else {
				testenv.Eventually(t, "the change is served", func() bool { return status("/new/") == 200 })
			}
			if got := status("/m/"); got != 200 {
				t.Errorf("the existing route returns %d", got)
			}
			if err := os.Remove(broken); err != nil {
				t.Fatal(err)
			}
			testenv.Eventually(t, "the change is validated and served", func() bool { return status("/new/") == 200 && m.diagnosticMessage("CH-PROOF-012", "/") == "" })
		})
	}
}
