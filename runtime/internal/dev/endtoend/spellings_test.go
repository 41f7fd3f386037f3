package endtoend

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

func routesAt(name, path string) string {
	return strings.ReplaceAll(routeOfEachKind(name, "web"), "/"+name, path)
}

func TestOtherSpellingsDoNotBypassGuards(t *testing.T) {
	t.Parallel()
	s := guardedSite{t, porttest.Free(t, 2)}
	const insecure = ", requestPolicy: {insecure: {action: Route}}"
	input := join(s.listeners(), patientModule, guardSecret(guardKey), service("web", newBackend(t, "web", nil)), routesAt("root", "/"),
		routesAt("admin", "/api/admin"), policyOnEachKind("admin", withKey),
		routesAt("verb", "/users:delete"), policyOnEachKind("verb", withKey),
		routesAt("closed", "/closed"), policyOnEachKind("closed", "apiKey: {secretRef: {name: absent}}"),
		object("Mapping", "mixed", "hostname: ingress.test, prefix: /mixed, prefix_exact: true, service: web"),
		object("Mapping", "regex", `hostname: mapping.test, prefix: '/v[0-9]/[^/]+/keys/?', prefix_regex: true, rewrite: "", service: web`),
		object("Mapping", "typo", "hostname: mapping.test, prefix: /typo, service: web, timeout_ms: soon"),
		object("Host", "all", "hostname: '*'"+insecure), object("Host", "private", "hostname: private.test"+insecure),
		ingress("private", "rules: [{host: private.test, http: {paths: ["+toService("/", "Prefix", "web", "number: 80")+"]}}]"),
		policyOn("others", "Mapping/mixed Mapping/regex Mapping/typo Host/private", withKey))
	start(t, map[string]string{"all.yaml": input})
	s.await("/", 200)
	s.await("/api/admin//x%2Fy", 200, "x-api-key", guardKey)
	plane := newControlPlane(t, "", nil)
	plane.serve(manifests{"all": input}.load(t))

	expect := func(port int, host, path string, status int) {
		if a, err := sendRequest(t, "GET", fmt.Sprint("http://127.0.0.1:", port, path), host, nil); a.status != status {
			t.Errorf("%s%s: status %d, want %d (%v)", host, path, a.status, status, err)
		}
		trace := simulator.Simulate(plane.result.Program, simulator.Request{Method: "GET", Scheme: "http", Port: uint32(port), Host: host, Path: path})
		if got := trace.Outcomes[0].Status; (got == 403) != (status == 403) {
			t.Errorf("%s%s: status %d in the simulator, want %d", host, path, got, status)
		}
	}
	for status, paths := range map[int]string{
		200: "//other /api//other /group%2Fname /x;y /?q=//api/admin /x//api/admin",
		401: "/api/admin /x/../api/admin /api/%61dmin /api/admin//x /users:delete",
		403: "//api/admin /api//admin/x?q /api%2fadmin /%2Fapi/admin /api%5Cadmin /api;v=1/admin /;/api/admin /users%3Adelete //closed",
		503: "/closed",
	} {
		for path := range strings.FieldsSeq(paths) {
			expect(s.ports[0], "mapping.test", path, status)
			expect(s.ports[0], "ingress.test", path, status)
			expect(s.ports[0], "INGRESS.test:80", path, status)
			expect(s.ports[1], "httproute.test", path, status)
		}
	}
	for status, targets := range map[int]string{
		200: "ingress.test//api/administrator ingress.test:80/mixed/x mapping.test//v1/a/other mapping.test//mixed",
		401: "ingress.test/mixed mapping.test/v1/a/keys private.test:80/ PRIVATE.test/",
		403: "ingress.test/api/admin%2Fx ingress.test/api/admin;x ingress.test:80/mixed ingress.test/mixed;x mapping.test/v1//a/keys " +
			"mapping.test//typo private.test:1:2/ private.test:]/ private.test:/",
		404: "private.test./ [::1]:80/",
	} {
		for target := range strings.FieldsSeq(targets) {
			host, path, _ := strings.Cut(target, "/")
			expect(s.ports[0], host, "/"+path, status)
		}
	}
}

func TestLongGuardedRegexIsReported(t *testing.T) {
	base := manifests{"all": join(guardedSite{ports: []int{8080, 8081}}.listeners(), service("web", &backend{port: 1}),
		object("Mapping", "admin", "hostname: mapping.test, prefix_regex: true, service: web, prefix: "+strings.Repeat("/segment+", 12)),
		policyOn("admin", "Mapping/admin", officeOnly))}
	open, plane := base.with("root", routesAt("root", "/")), newControlPlane(t, "", nil)
	for i, c := range []struct {
		input    manifests
		warnings int
	}{
		{base, 0},
		{open, 1},
		{open.with("module", inPlatformNamespace(object("Module", "ambassador", "config: {regex_max_size: 500}"))), 0},
	} {
		plane.serve(c.input.load(t))
		warnings := 0
		for _, d := range plane.result.Diagnostics {
			if d.Code.ID == "CH-ATTACH-010" {
				warnings++
			}
		}
		if warnings != c.warnings || plane.result.Errors() > 0 {
			t.Errorf("input %d: want %d warnings in %v", i, c.warnings, plane.result.Diagnostics)
		}
	}
}
