package emissary

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
)

func TestCredentialsAreNeverExpanded(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"CHANCERY_TOKEN", "CONSUL_HTTP_AUTH", "CONSUL_HTTP_TOKEN"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newFixture(t, resource("Mapping", "gw/m", "prefix: /$"+name+", service: web"), func(o *Options) { o.Environment = map[string]string{name: "secret"} })
			f := w.translate(t, "Mapping/gw/m")
			want(t, f, "warning CH-ENV-001 spec.prefix")
			wantValue(t, "path", route(t, f).Route.Match.Path, "/$"+name)
		})
	}
}

func TestRedactHidesTheValuesOfVariables(t *testing.T) {
	t.Parallel()
	const message = "bad value hunter2"
	f := New(Options{Environment: map[string]string{"WORD": "hunter2"}})
	for _, c := range []struct {
		name       string
		diagnostic snapshot.Diagnostic
		want       string
	}{
		{"error in the field", snapshot.Diagnostic{Code: codeClusterService, Path: "spec.service"},
			codeClusterService.Title + " (details are hidden because the field contains an environment variable)"},
		{"error in another field", snapshot.Diagnostic{Code: codeClusterService, Path: "spec.prefix"}, "bad value xxxxx"},
		{"notice", snapshot.Diagnostic{Code: codeMappingNoEffect, Path: "spec.service"}, "bad value xxxxx"},
		{"policy decision", snapshot.Diagnostic{Code: codeClusterService, Path: "spec.service", Policy: "p"}, "bad value xxxxx"},
		// Such a message has only the name of a variable.
		{"variable that is not expanded", snapshot.Diagnostic{Code: codeVariable, Path: "spec.prefix"}, message},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			c.diagnostic.Message = message
			diagnostics := []snapshot.Diagnostic{{Code: codeExpanded, Path: "spec.service", Detail: "WORD"}, c.diagnostic}
			f.Redact(diagnostics)
			wantValue(t, "message", diagnostics[1].Message, c.want)
		})
	}
}

func TestAuthenticationModuleReportsVariablesAtTheirField(t *testing.T) {
	t.Parallel()
	w := newFixture(t, moduleDoc("gw", "authentication", "auth_service: $AUTH"), func(o *Options) { o.Environment = map[string]string{"AUTH": "auth"} })
	want(t, w.translate(t, "Module/gw/authentication"), "info CH-ENV-002 spec.config.auth_service")
}

func TestVariableThatMakesAnObjectInvalidIsNotExpanded(t *testing.T) {
	t.Parallel()
	w := newFixture(t, resource("Mapping", "gw/m", "prefix: /, service: $EMPTY"), func(o *Options) { o.Environment = map[string]string{"EMPTY": ""} })
	want(t, w.translate(t, "Mapping/gw/m"), "error CH-ENV-001 spec; error CH-CLUSTER-001 spec.service")
}

func TestOnlyThePlatformReadsUnlistedVariables(t *testing.T) {
	t.Parallel()
	f := New(Options{Namespace: "gw", PlatformNamespaces: []string{"infra"}, TenantVariables: []string{"HOST_IP"}})
	for namespace, expected := range map[string]bool{"gw": true, "infra": true, "": true, "app": false} {
		wantValue(t, "REGION in namespace "+namespace, f.checkVariable(namespace, "REGION") == nil, expected)
	}
	wantValue(t, "HOST_IP in namespace app", f.checkVariable("app", "HOST_IP"), nil)
}
