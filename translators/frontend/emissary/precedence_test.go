package emissary

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
)

const (
	createdFirst = "creationTimestamp: '2000-01-01T00:00:00Z'"
	createdLater = "creationTimestamp: '2000-01-02T00:00:00Z'"
	otherID      = "ambassador_id: [other], "
)

func TestOnlyAnOlderModuleOfTheSameNameReplacesThatOfTheChart(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, module string
		embedded     bool
		want         string
	}{
		{"same name", "ambassador", false, "app"},
		{"other name", "tls", false, "gw"},
		{"annotation", "ambassador", true, "gw"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := newFixture(t, documents(withMetadata(moduleDoc("gw", "ambassador", "diagnostics: {enabled: false}"), createdLater),
				withMetadata(moduleDoc("app", c.module, ""), createdFirst)))
			if c.embedded {
				w.object(t, "Module/app/ambassador").Parent = &snapshot.Object{Ref: snapshot.Ref{Kind: "Service", Namespace: "app", Name: "web"}}
			}
			wantValue(t, "namespace", w.namedModule(w.view(), moduleName).Namespace, c.want)
		})
	}
}

func TestActiveAuthService(t *testing.T) {
	t.Parallel()
	auth := func(name, created string) string {
		return withMetadata(resource("AuthService", name, "auth_service: "+name), created)
	}
	module := func(fields string) string {
		return withMetadata(resource("Module", "authentication", fields+"config: {auth_service: auth}"), createdFirst)
	}
	for name, c := range map[string]struct{ docs, want string }{
		"the older one":              {documents(auth("a", createdLater), auth("b", createdFirst)), "b a"},
		"before a Module resource":   {documents(auth("a", createdLater), module("")), "a authentication"},
		"of this installation alone": {module(otherID), ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newFixture(t, c.docs)
			var names []string
			for _, o := range w.byPrecedence(w.view(), api.KindAuthService) {
				names = append(names, o.Name)
			}
			wantValue(t, "order", strings.Join(names, " "), c.want)
		})
	}
}

func TestAuthServicesShareTheLoad(t *testing.T) {
	t.Parallel()
	services := documents(resource("AuthService", "a", "auth_service: first"), resource("AuthService", "b", "auth_service: z:80"),
		resource("AuthService", "c", "auth_service: m:81/check"))
	for name, c := range map[string]struct{ config, want string }{
		"in their namespace":      {"", `[{"host":"m.app","port":81},{"host":"z.app","port":80}]`},
		"in Chancery's namespace": {"use_ambassador_namespace_for_service_resolution: true", `[{"host":"m","port":81},{"host":"z","port":80}]`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newFixture(t, documents(services, moduleDoc("gw", "ambassador", c.config)))
			equal(t, "targets", cluster(t, w.translate(t, "AuthService/a")).More, c.want)
			want(t, w.translate(t, "AuthService/c"), "warning CH-CLUSTER-001 spec.auth_service")
		})
	}
}

func TestConsulResolverOfAMapping(t *testing.T) {
	t.Parallel()
	resolver := func(namespace, fields string) string {
		return resource("ConsulResolver", namespace+"/consul", fields+"address: consul:8500")
	}
	const usual = "service: web, resolver: consul"
	own := resolver("app", "")
	for _, c := range []struct {
		name, spec, docs string
		// embedded puts the resolver of the namespace app in an annotation of another namespace.
		embedded bool
		want     string
	}{
		{name: "own namespace", spec: usual, docs: documents(own, resolver("gw", "")), want: "app"},
		{name: "default resolver", spec: "service: web", docs: documents(own, moduleDoc("gw", "ambassador", "resolver: consul")), want: "app"},
		{name: "resolver of another installation", spec: usual, docs: documents(resolver("app", otherID), resolver("gw", "")), want: "gw"},
		{name: "only resolver is of another installation", spec: usual, docs: resolver("gw", otherID)},
		{name: "annotation yields to the platform", spec: usual, docs: documents(own, resolver("gw", "")), embedded: true, want: "gw"},
		{name: "annotation precedes other teams", spec: usual, docs: documents(own, resolver("abc", "")), embedded: true, want: "app"},
		{name: "Mapping of another installation", spec: otherID + usual, docs: own},
		{name: "redirect", spec: usual + ", host_redirect: true", docs: own},
		{name: "shadow with a redirect", spec: usual + ", host_redirect: true, shadow: true", docs: own, want: "app"},
		{name: "built-in resolver", spec: "service: web, resolver: endpoint", docs: own},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := newFixture(t, documents(resource("Mapping", "m", "prefix: /, "+c.spec), c.docs))
			if c.embedded {
				w.object(t, "ConsulResolver/app/consul").Parent = &snapshot.Object{Ref: snapshot.Ref{Kind: "Service", Namespace: "blog", Name: "web"}}
			}
			got := ""
			if found, service := w.ConsulInView(snapshot.NewView(w.snapshot), w.object(t, "Mapping/app/m")); found != nil {
				got = found.Namespace
				wantValue(t, "service", service, "web")
			}
			wantValue(t, "namespace of the resolver", got, c.want)
		})
	}
}

func TestConsulResolverCannotHaveABuiltInName(t *testing.T) {
	t.Parallel()
	w := newFixture(t, resource("ConsulResolver", "endpoint", "address: consul:8500"))
	want(t, w.translate(t, "ConsulResolver/endpoint"), "error CH-CLUSTER-002 metadata.name")
}

func TestSingleNamespaceOwnsItsNamespace(t *testing.T) {
	t.Parallel()
	w := newFixture(t, documents(resource("Host", "gw/h", ""), resource("Host", "h", "")), func(o *Options) { o.SingleNamespace = true })
	wantValue(t, "owns gw", w.Owns(w.object(t, "Host/gw/h")), true)
	wantValue(t, "owns app", w.Owns(w.object(t, "Host/app/h")), false)
}
