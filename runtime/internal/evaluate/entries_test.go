package evaluate

import (
	"encoding/pem"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
)

// In each document, EDIT marks an edited value and BAD the end of a list. With a bad entry, an edit must be served as without it.
func TestInvalidEntryAffectsOnlyItself(t *testing.T) {
	server := httptest.NewTLSServer(nil)
	server.Close()
	certificate := func(der []byte) string {
		return strings.Trim(fmt.Sprintf("%q", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})), `"`)
	}
	mapping := func(fields string) string {
		return emissaryLine("Mapping", "a", "hostname: a.test, prefix: /, service: a, "+fields)
	}
	gateway := func(old, new string) string {
		return strings.Replace(everyRouteAPI, old, new, 1) + serviceLine("shop", "", "")
	}
	backendTLS := gateway("", "") + `{apiVersion: v1, kind: ConfigMap, metadata: {name: ca, namespace: shop}, data: {ca.crt: "` + certificate(server.Certificate().Raw) + `"}}
{apiVersion: gateway.networking.k8s.io/v1, kind: BackendTLSPolicy, metadata: {name: p, namespace: shop}, spec: {targetRefs: [{group: '', kind: Service, name: web}], ` +
		"validation: {hostname: EDIT.test, caCertificateRefs: [{group: '', kind: ConfigMap, name: ca}BAD]}}}\n"
	// instead is the valid text that the bad entry means, if any.
	for name, c := range map[string]struct{ document, bad, instead string }{
		"CORS":        {mapping("cors: {origins: ['*'], headers: [EDITBAD]}"), `, "a\nb"`, ""},
		"AuthService": {mapping("") + emissaryLine("AuthService", "a", "auth_service: auth, allowed_authorization_headers: [EDITBAD]"), ", 'X-User '", ", x-user"},
		"RoutePolicy": {mapping("") + "{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: p, namespace: default}, spec: {targetRefs: " +
			"[{group: getambassador.io, kind: Mapping, name: a}], externalAuth: {http: {url: 'http://auth'}, responseHeaders: [EDITBAD]}}}\n", ", 'X-User '", ", x-user"},
		"ExternalAuth filter": {gateway("rules: [{", "rules: [{filters: [{type: ExternalAuth, externalAuth: {protocol: HTTP, backendRef: {name: web, port: 80}, "+
			"http: {allowedResponseHeaders: [EDITBAD]}}}], "), ", 'X-User '", ", x-user"},
		"route kinds":      {gateway("name: http, port: 8081, protocol: HTTP, allowedRoutes: {", "name: more, port: 8082, protocol: HTTP, hostname: EDIT.test}, {name: http, port: 8081, protocol: HTTP, allowedRoutes: {kinds: [{kind: HTTPRoute}BAD], "), ", {kind: Route}", ""},
		"BackendTLSPolicy": {backendTLS, ", {group: '', kind: ConfigMap, name: missing}", ""},
		"CA bundle":        {strings.NewReplacer("BAD", "", `"}}`, `BAD"}}`).Replace(backendTLS), certificate([]byte("x")), `\n`},
	} {
		t.Run(name, func(t *testing.T) {
			state := func(edit, entry string) *snapshot.Snapshot {
				return clusterState(t, strings.NewReplacer("EDIT", edit, "BAD", entry).Replace(c.document))
			}
			running, correct := newTestReplica(t, nil), newTestReplica(t, nil)
			want := correct.serve(state("new", c.instead))
			if running.serve(state("old", "")) == want || len(correct.reported()) > 0 {
				t.Fatalf("the edit has no effect, or is invalid: %v", correct.diagnostics)
			}
			for _, r := range []*testReplica{running, newTestReplica(t, nil)} {
				if got := r.serve(state("new", c.bad)); got != want || len(r.diagnostics) <= len(correct.diagnostics) {
					t.Errorf("served\n%swant\n%s%v", got, want, r.diagnostics)
				}
			}
		})
	}
}

func TestInvalidEntryOfATenant(t *testing.T) {
	route := func(namespace, name, host, prefix, service string) string {
		return strings.Replace(emissaryLine("Mapping", name, fmt.Sprintf("hostname: %s, prefix: %s, service: '%s'", host, prefix, service)), "default", namespace, 1)
	}
	routes := route("shop", "a", "a.test", "/", "web") + route("shop", "b", "b.test", "/", "web") + route("other", "squatter", "b.test", "/x/", "web") +
		route("shop", "path", "api.test", "/shop/", "web") + route("shop", "root", "api.test", "/bank/", "web") + route("shop", "external", "a.test", "/e/", "api.example.net")
	state := func(grants string) *snapshot.Snapshot {
		return clusterState(t, routes+"{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: shop, uid: first}, spec: {owner: o, namespaces: [shop], "+grants+"}}\n")
	}
	const a, both, path = "hosts: [a.test]", "hosts: [a.test, b.test]", ", paths: [{host: api.test, prefix: /shop}]"
	for name, c := range map[string]struct {
		states []string
		// forbidden lists the routes that lack a grant in the last state.
		forbidden string
	}{
		"a host is added":             {[]string{a, "hosts: [a.test, 'c test', b.test]"}, "external path root squatter"},
		"a backend is revoked":        {[]string{both + ", backends: [api.example.net]", both + ", backends: ['*']"}, "external path root squatter"},
		"a backend is added":          {[]string{both, both + ", backends: ['a b', api.example.net], secrets: [x], ports: [70000]"}, "path root squatter"},
		"no previous version":         {[]string{"hosts: ['*', a.test], backends: ['*'], paths: [{host: api.test, prefix: /}]"}, "b external path root"},
		"a host is misspelled":        {[]string{both, "hosts: [a.test, 'https://b.test/']"}, "external path root squatter"},
		"a new host is misspelled":    {[]string{a, "hosts: [a.test, '', b.test]", "hosts: [a.test, '', 'b.test ']"}, "external path root squatter"},
		"a host is replaced":          {[]string{both, "hosts: [a.test, '']"}, "b external path root squatter"},
		"the list is fixed":           {[]string{both, "hosts: [a.test, '']", a}, "b external path root"},
		"another list is invalid":     {[]string{both, a + ", secrets: [x]"}, "b external path root"},
		"a prefix is misspelled":      {[]string{both + path, both + ", paths: [{host: api.test, prefix: shop}]"}, "external root squatter"},
		"a prefix becomes everything": {[]string{both + path, both + ", paths: [{host: api.test, prefix: /}]"}, "external path root squatter"},
		"a limit is invalid":          {[]string{a, both + ", limits: {Mapping: -1}"}, "b external path root"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			running, want := newTestProcess(t, nil, dir), ""
			for _, grants := range c.states {
				want = running.serve(state(grants))
			}
			stored, _ := running.Exchange(nil)
			last, newPod := state(c.states[len(c.states)-1]), newTestReplica(t, nil)
			newPod.Exchange(stored)
			for i, r := range []*testReplica{running, newTestProcess(t, nil, dir), newPod} {
				got := r.serve(last)
				var forbidden []string
				for _, d := range r.diagnostics {
					if d.Severity == snapshot.Error && strings.HasPrefix(d.Code.ID, "CH-TENANT") {
						forbidden = append(forbidden, d.Object.Name)
					}
				}
				slices.Sort(forbidden)
				if got != want || strings.Join(forbidden, " ") != c.forbidden {
					t.Errorf("process %d forbids %v, want %s; same configuration: %t\n%v", i, forbidden, c.forbidden, got == want, r.diagnostics)
				}
				if reported := slices.Contains(r.reported(), "error CH-POLICY-002 Tenant"); reported == (name == "the list is fixed") {
					t.Errorf("process %d reports %v", i, r.reported())
				}
			}
		})
	}
}
