package endtoend

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
)

func annotatedService(port, mapping string) string {
	if mapping != "" {
		mapping = "{apiVersion: getambassador.io/v2, kind: Mapping, name: m, prefix: /admin/, " + mapping + "}"
	}
	return fmt.Sprintf("{apiVersion: v1, kind: Service, metadata: {name: s, namespace: app, annotations: {getambassador.io/config: %q}}, spec: {ports: [{port: %s}]}}\n", mapping, port)
}

// TestCommonMistakes checks /admin/ after a broken edit, in the running process and in a new one.
func TestCommonMistakes(t *testing.T) {
	const block = "apiVersion: getambassador.io/v3alpha1\nkind: Mapping\nmetadata: {name: m, namespace: app}\nspec:\n  hostname: a.test\n  prefix: /admin/\n  service: admin\n"
	const open = "  bypass_auth: true\n"
	ingress := func(annotations string) string {
		return "{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: i, namespace: app, annotations: {kubernetes.io/ingress.class: ambassador, " + annotations +
			"}}, spec: {rules: [{host: a.test, http: {paths: [" + toService("/admin", "Prefix", "web", "number: 80") + "]}}]}}\n"
	}
	auth := shop(t)["auth"]
	base := shop(t).with("auth", "")
	for name, c := range map[string]struct{ rest, from, to, running, fresh string }{
		"misspelled kind":            {block, auth, strings.Replace(auth, "AuthService", "Authservice", 1), "admin", "503"},
		"misspelled group":           {auth, block, strings.Replace(block, ".io", ".com", 1), "admin", "503"},
		"another product's kind":     {auth, block, strings.Replace(block, "getambassador.io", "example.io", 1), "site", "site"},
		"conflict about the switch":  {auth, block + open, block + "<<<<<<< HEAD\n" + open + "=======\n  bypass_auth: false\n>>>>>>> b\n", "503", "503"},
		"conflict elsewhere":         {auth, block + open, block + "<<<<<<< HEAD\n  weight: 1\n=======\n  weight: 2\n>>>>>>> b\n" + open, "admin", "503"},
		"switch in a comment":        {auth, block + open, block + "\ta: [\n\tb: [\n#" + open, "503", "503"},
		"unreadable Service":         {auth, annotatedService("80", "service: admin"), annotatedService("http", "service: admin"), "admin", "503"},
		"unreadable Service revokes": {auth, annotatedService("80", "service: admin, bypass_auth: true"), annotatedService("http", "service: admin"), "503", "503"},
		"unquoted annotation":        {"", ingress(""), ingress("nginx.ingress.kubernetes.io/auth-type: basic, example.com/on: false"), "503", "503"},
		"unquoted guard":             {"", ingress(""), ingress("nginx.ingress.kubernetes.io/enable-global-auth: true"), "503", "503"},
		"unquoted label":             {auth, block + open, strings.Replace(block, "{name", "{labels: {app.kubernetes.io/version: 1.2}, name", 1), "503", "503"},
		"TCP route on the HTTP port": {block, "", inNamespace("red", object("TCPMapping", "t", `port: "8080", service: db:1`)), "admin", "admin"},
	} {
		t.Run(name, func(t *testing.T) {
			input, running, fresh := base.with("rest", c.rest), newControlPlane(t, "", nil), newControlPlane(t, "", nil)
			running.serve(input.with("edited", c.from).load(t))
			running.expect(running.serve(input.with("edited", c.to).load(t)), "http://a.test/admin/", c.running, "http://a.test/", "site")
			fresh.expect(fresh.serve(input.with("edited", c.to).load(t)), "http://a.test/admin/", c.fresh, "http://a.test/", "site")
		})
	}
}

func TestObjectRemovedFromAnUnreadableServiceIsNotServed(t *testing.T) {
	base, p := shop(t), newControlPlane(t, "", nil)
	before := base.with("s", annotatedService("80", "service: admin")).load(t)
	p.expect(p.serve(before), "http://a.test/admin/", "admin")
	// A watching source retains the Service together with its embedded objects.
	broken := base.with("s", annotatedService("http", "")).load(t)
	findings := broken.Findings()
	for _, c := range broken.Changes(before) {
		if c.New == nil {
			findings = append(findings, snapshot.Diagnostic{Severity: snapshot.Info, Code: &snapshot.Code{Class: snapshot.Retained}, Object: c.Ref()})
		}
	}
	p.expect(p.serve(before.Derive(nil, nil, findings)), "http://a.test/admin/", "site")
}

func tenantDocument(name string) string {
	return fmt.Sprintf("apiVersion: chancery.dev/v1alpha1\nkind: Tenant\nmetadata: {name: %[1]s}\nspec:\n  owner: o\n  namespaces: [%[1]s]\n  hosts: [%[1]s.test]\n", name)
}

func TestUnreadableGuardOfATenantAffectsNoOtherOwner(t *testing.T) {
	base := shop(t).with("auth", "").with("tenants", join(tenantDocument("red"), tenantDocument("blue"),
		inNamespace("blue", object("Mapping", "blue", "hostname: blue.test, prefix: /, service: blue"))))
	for _, c := range [][3]string{{"AuthService", "a", "auth_service"}, {"Module", "authentication", "config"}, {"Module", "ambassador", "config"}, {"FilterPolicy", "f", "rules"}} {
		for fault, document := range map[string]string{
			"type": object(c[0], c[1], c[2]+": 7"), "syntax": object(c[0], c[1], c[2]+": [7"),
			"no name": object(c[0], `""`, c[2]+": 7"), "syntax and no name": object(c[0], `""`, c[2]+": [7"),
		} {
			t.Run(c[0]+" "+c[1]+" "+fault, func(t *testing.T) {
				p := newControlPlane(t, "", nil)
				p.expect(p.serve(base.with("bad", inNamespace("red", document)).load(t)), "http://blue.test/", "blue", "http://a.test/", "site")
				if p.reports("CH-AUTH-001") {
					t.Errorf("the authentication filter is closed: %v", p.result.Diagnostics)
				}
			})
		}
	}
}

func TestTenantWithASyntaxErrorStillConfinesItsNamespaces(t *testing.T) {
	base := shop(t).with("takeover", inNamespace("red", object("Mapping", "m", "hostname: a.test, prefix: /a, service: red")))
	for _, list := range []string{` [other, "red"]`, " [red", "\n  - other # first\n  - red"} {
		p := newControlPlane(t, "", nil)
		tenant := strings.NewReplacer("owner: o", "owner: @o", " [red]", list).Replace(tenantDocument("red"))
		p.expect(p.serve(base.with("tenant", tenant).load(t)), "http://a.test/a", "site")
	}
}

func TestStoredObjectsHoldNoCredentials(t *testing.T) {
	state := t.TempDir()
	p := newControlPlane(t, state, nil)
	p.serve(shop(t).with("secret", "{apiVersion: v1, kind: Secret, metadata: {name: pull}, stringData: {.dockerconfigjson: a, bearer-token: b, password: c, ca.crt: d}}\n").load(t))
	if err := p.Fallback.Save(); err != nil {
		t.Fatal(err)
	}
	stored, err := os.ReadFile(filepath.Join(state, "last-good.objects"))
	if err != nil {
		t.Fatal(err)
	}
	z, err := gzip.NewReader(bytes.NewReader(stored[bytes.Index(stored, []byte("\x1f\x8b\x08\x00\x00")):]))
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(z)
	if err != nil {
		t.Fatal(err)
	}
	for key, want := range map[string]bool{".dockerconfigjson": false, "bearer-token": false, "password": false, "tls.key": true} {
		if bytes.Contains(text, []byte(key)) != want {
			t.Errorf("%s is stored: %v", key, !want)
		}
	}
}
