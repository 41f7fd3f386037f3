package translators_test

import (
	"fmt"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
)

func serviceWithAnnotation(id, embedded string) string {
	return manifestOf("Service", fmt.Sprintf("%s, annotations: {getambassador.io/config: %q}", id, embedded), "ports: [{port: 80}]")
}

func TestIgnoredGuardAppliesOnceItHasMoved(t *testing.T) {
	t.Parallel()
	const guard = "{apiVersion: getambassador.io/v3alpha1, kind: AuthService, metadata: {name: login, namespace: auth}, spec: {auth_service: server}}"
	for name, moved := range map[string]string{"to an object": guard, "to the platform's annotation": serviceWithAnnotation("default/edge", guard)} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			st := newScenario(t, clearListener+manifestOf("Mapping", "m", "hostname: a.test, prefix: /, service: web"))
			_, r := st.edit(serviceWithAnnotation("auth/server", guard))
			expectRoutes(t, r, "a.test/ => 503")
			_, r = st.edit(moved)
			expectRoutes(t, r, "a.test/ => asked web.app:80")
			expectDiagnostics(t, r)
		})
	}
}

func TestIgnoredGuardClosesNothingWithoutEmissarysCRDs(t *testing.T) {
	t.Parallel()
	guard := manifestOf("Module", "sandbox/ambassador", "config: {ip_allow: [{peer: 10.0.0.0/8}]}")
	s := load(t, "in.yaml", clearListener+manifestOf("Mapping", "m", "hostname: a.test, prefix: /, service: web")+serviceWithAnnotation("sandbox/tool", guard))
	c := newCompiler()
	expectRoutes(t, c.Compile(s), "a.test/ => 503", "a.test/ambassador/v0/diag/ => 503", "a.test/ambassador/v0/check_ready => 127.0.0.1:8877")
	r := c.Compile(s.Derive(nil, nil, []snapshot.Diagnostic{{Severity: snapshot.Info, Code: tenancy.CodeNoEmissaryCRDs}}))
	expectRoutes(t, r, "a.test/ => web.app:80")
	expectDiagnostics(t, r, "error CH-TENANT-004 ambassador ", "warning CH-TENANT-017 m ")
}

func TestAnnotationDefinesRoutesOnlyForThePlatformWithoutEmissarysCRDs(t *testing.T) {
	t.Parallel()
	mapping := func(id, host string) string {
		return manifestOf("Mapping", id, "hostname: "+host+", prefix: /, service: web.app")
	}
	s := load(t, "in.yaml", clearListener+serviceWithAnnotation("sandbox/tool", mapping("sandbox/m", "a.test"))+
		serviceWithAnnotation("default/edge", mapping("default/own", "b.test")))
	c := newCompiler()
	expectRoutes(t, c.Compile(s), "a.test/ => web.app:80", "b.test/ => web.app:80")

	r := c.Compile(s.Derive(nil, nil, []snapshot.Diagnostic{{Severity: snapshot.Info, Code: tenancy.CodeNoEmissaryCRDs}}))
	expectRoutes(t, r, "a.test/ => 404", "b.test/ => web.app:80")
	expectDiagnostics(t, r, "error CH-TENANT-019 m ")

	// The CRDs are installed, and no object changes.
	expectRoutes(t, c.Compile(s.Derive(nil, nil, nil)), "a.test/ => web.app:80")
}
