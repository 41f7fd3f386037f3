package translators_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/simulator"
	"github.com/chancery-gateway/chancery/translators/simulator/simtest"
)

// expectWithoutSNI checks lines of the form "host => outcome" on port 8443.
func expectWithoutSNI(t *testing.T, r *translators.Result, lines ...string) {
	t.Helper()
	for _, line := range lines {
		host, want, _ := strings.Cut(line, " => ")
		request := simulator.Request{Method: "GET", Scheme: "https", TLS: true, Port: 8443, Host: host, Path: "/"}
		if got := simtest.Outcomes(simulator.Simulate(r.Program, request), false); got != want {
			t.Errorf("%s: got %s, want %s\n%v", host, got, want, r.Diagnostics)
		}
	}
}

func TestServeWithoutSNI(t *testing.T) {
	t.Parallel()
	host := func(name, hostname, more string) string {
		return certificateFor("app", name, "x.test") + manifestOf("Host", name, fmt.Sprintf("hostname: %q, tlsSecret: {name: %s}, %s", hostname, name, more))
	}
	base := manifestOf("Listener", "https", "port: 8443, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: ALL}}") +
		manifestOf("Mapping", "web", "hostname: '*', prefix: /, service: web.app:80")
	const selective = "mappingSelector: {matchLabels: {a: b}}"
	for name, c := range map[string]struct{ hosts, want string }{
		"own certificate":         {host("a", "a.test", ""), "a.test => web.app:80"},
		"own routes on any port":  {host("a", "a.test", selective), "a.test:1 => 404"},
		"wildcard on any port":    {host("a", "*.a.test", selective) + host("b", "b.test:8443", ""), "x.a.test:1 => 421"},
		"hostname with a port":    {host("a", "a.test:8443", ""), "a.test => 421"},
		"lower TLS version":       {host("a", "a.test", "tls: {min_tls_version: v1.0}"), "a.test => web.app:80"},
		"higher TLS version":      {host("a", "a.test", "tls: {min_tls_version: v1.3}"), "a.test => 421"},
		"fewer ciphers":           {host("a", "a.test", "tls: {cipher_suites: [ECDHE-RSA-AES256-GCM-SHA384]}"), "a.test => 421"},
		"client certificates":     {host("a", "a.test", "tls: {ca_secret: a}") + host("b", "*.test", ""), "a.test => 421"},
		"certificate not present": {manifestOf("Host", "a", "hostname: a.test, tlsSecret: {name: missing}"), "a.test => 421"},
	} {
		t.Run(name, func(t *testing.T) {
			r := compileAdoptedIngresses(t, emissary.Options{ServeWithoutSNI: true}, base+host("all", "*", "")+c.hosts)
			expectWithoutSNI(t, r, c.want, "other.example => web.app:80")
		})
	}
	t.Run("off", func(t *testing.T) {
		expectWithoutSNI(t, compileAdoptedIngresses(t, emissary.Options{}, base+host("all", "*", "")+host("a", "a.test", "")), "a.test => 421")
	})
	t.Run("another tenant's first Host", func(t *testing.T) {
		tenant := func(name string) *tenancy.Tenant {
			return &tenancy.Tenant{Name: name, Namespaces: []string{name}, Hosts: []string{name + ".test"}}
		}
		grants := tenancy.New(tenancy.Enforce, []string{"default"}, []*tenancy.Tenant{tenant("app"), tenant("blog")})
		f := emissary.New(emissary.Options{ServeWithoutSNI: true, DefaultCertificate: "default/tls"})
		c := translators.New(translators.Options{FrontEnds: []translators.FrontEnd{f}, Grants: func() *tenancy.Grants { return grants }})
		platform := certificateFor("default", "tls", "x.test") + manifestOf("Mapping", "default/all", "hostname: '*', prefix: /, service: all:80") +
			manifestOf("Listener", "default/https", "port: 8443, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: ALL}}")
		blog := certificateFor("blog", "tls", "blog.test") + manifestOf("Host", "blog/h", "hostname: blog.test, tlsSecret: {name: tls}, tls: {ca_secret: tls}")
		r := c.Compile(load(t, "in.yaml", platform+blog))
		expectWithoutSNI(t, r, "app.test => all:80", "blog.test => 421", "other.example => 404")
	})
	t.Run("no default certificate", func(t *testing.T) {
		r := compileAdoptedIngresses(t, emissary.Options{ServeWithoutSNI: true}, base+host("a", "a.test", ""))
		expectDiagnostics(t, r, "warning CH-LINK-041 https ")
	})
}

func TestDefaultListener(t *testing.T) {
	t.Parallel()
	listener := func(name, hostname string) string {
		return fmt.Sprintf("{name: %s, hostname: %s, port: 8443, protocol: HTTPS, tls: {certificateRefs: [{name: tls}]}}, ", name, hostname)
	}
	route := func(host string) string {
		return routeOf("HTTPRoute", "r", "hostnames: ["+host+"], rules: [{"+toWeb+"}]")
	}
	const web = "the endpoints of k8s/app/web/80"
	named, unnamed := listener("a", "a.test")+listener("wide", "'*.test'"), listener("any", "null")
	for name, listeners := range map[string]string{"a": named, "any": named + unnamed} {
		t.Run("listener "+name, func(t *testing.T) {
			st := newScenario(t, gatewayBase+gatewayWithClients(listeners, "defaultListener: "+name)+
				gatewayNamed("second", listener("other", "other.test"))+route("a.test, b.test, other.test"))
			expectWithoutSNI(t, st.last, "a.test => "+web, "b.test:443 => "+web, "other.test => 421", "unknown.example => 404")
			_, r := st.edit(route("a.test, c.test, other.test"))
			expectWithoutSNI(t, r, "b.test => 404", "c.test => "+web)
		})
	}
	for hostname, want := range map[string]string{"null": "*=default/tls www.test=default/tls", "b.test": "*=default/tls b.test=app/tls www.test=default/tls"} {
		t.Run("a team's listener with the hostname "+hostname, func(t *testing.T) {
			platform := strings.ReplaceAll(gatewayWithClients(listener("www", "www.test"), "defaultListener: www"), "namespace: app", "namespace: default")
			r := newScenario(t, gatewayBase+platform+tlsSecret+gatewayNamed("team", listener("l", hostname))).last
			if got := chainCertificates(r.Program); got != want || reportsCode(r, "CH-LINK-003") != (hostname == "null") {
				t.Errorf("got the chains %s, and %v", got, r.Diagnostics)
			}
		})
	}
	t.Run("a tenant on the platform's port", func(t *testing.T) {
		grants := tenancy.New(tenancy.Enforce, []string{"default"}, []*tenancy.Tenant{{Name: "app", Namespaces: []string{"app"}, Hosts: []string{"a.test"}}})
		f := emissary.New(emissary.Options{})
		c := translators.New(translators.Options{FrontEnds: []translators.FrontEnd{f, gatewayapi.New(f, gatewayapi.Options{})}, Grants: func() *tenancy.Grants { return grants }})
		platform := certificateFor("default", "tls", "www.test") + gatewayNamed("default/edge", listener("www", "www.test"))
		r := c.Compile(load(t, "in.yaml", gatewayBase+platform+gatewayWithClients(listener("a", "a.test"), "defaultListener: a")))
		if got := chainCertificates(r.Program); got != "a.test=app/tls www.test=default/tls" || !reportsCode(r, "CH-LINK-041") {
			t.Errorf("got the chains %s, and %v", got, r.Diagnostics)
		}
	})
	for name, c := range map[string]struct{ setting, message string }{
		"another listener has no hostname": {"a", "listener any of Gateway/app/public receives"},
		"unknown name":                     {"typo", `defaultListener "typo" is not an HTTPS listener`},
	} {
		t.Run(name, func(t *testing.T) {
			r := compileAsInstalled(t, gatewayWithClients(named+unnamed, "defaultListener: "+c.setting)+route("a.test"))
			expectWithoutSNI(t, r, "a.test => 421")
			if !strings.Contains(fmt.Sprint(r.Diagnostics), c.message) {
				t.Errorf("got %v", r.Diagnostics)
			}
		})
	}
}
