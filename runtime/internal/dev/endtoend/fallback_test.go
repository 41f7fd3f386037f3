package endtoend

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

// shop is an open site under an AuthService.
func shop(t testing.TB) manifests {
	return manifests{"fixed": newSite(t).generate(0)["fixed"],
		"clear": object("Listener", "clear", "port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}"),
		"Host":  object("Host", "any", `hostname: "*", tlsSecret: {name: cert}, requestPolicy: {insecure: {action: Route}}`),
		"auth":  object("AuthService", "auth", "auth_service: auth"),
		"site":  object("Mapping", "site", `hostname: "*", prefix: /, service: site, bypass_auth: true`)}
}

func inNamespace(namespace, document string) string {
	return strings.Replace(document, "namespace: app", "namespace: "+namespace, 1)
}

func (c *controlPlane) reports(code string) bool {
	return slices.ContainsFunc(c.result.Diagnostics, func(d snapshot.Diagnostic) bool { return d.Code.ID == code })
}

// expect checks pairs of URL and outcome: a status, or the start of a cluster name.
func (c *controlPlane) expect(p *ir.Program, pairs ...string) {
	c.t.Helper()
	for pair := range slices.Chunk(pairs, 2) {
		r, err := simulator.ParseRequest("GET", pair[0], nil)
		if err != nil {
			c.t.Fatal(err)
		}
		o := simulator.Simulate(p, r).Outcomes[0]
		got := fmt.Sprint(o.Status)
		if len(o.Clusters) > 0 {
			got = fmt.Sprint(o.Clusters[0])
		}
		if !strings.Contains(got, pair[1]) {
			c.t.Errorf("%s: got %s, want %s\n%v", pair[0], got, pair[1], c.result.Diagnostics)
		}
	}
}

func TestCompilerWithoutEvaluatorEnforcesRoutePolicies(t *testing.T) {
	c := translators.New(translators.Options{FrontEnds: []translators.FrontEnd{emissary.New(emissary.Options{})}, Admitter: policies.New(policies.Options{Point: "compile"})})
	p := &controlPlane{t: t, result: c.Compile(shop(t).with("policy", regoPolicy("route", "input.route.timeout_ms > 30000", "")).
		with("slow", object("Mapping", "slow", "hostname: a.test, prefix: /slow/, service: s, timeout_ms: 60000")).load(t))}
	p.expect(p.result.Program, "http://a.test/slow/", "503", "http://a.test/", "site")
}

func TestEveryCodeHasAClass(t *testing.T) {
	for _, c := range snapshot.Codes() {
		if c.Class == 0 {
			t.Errorf("%s has no class", c.ID)
		}
	}
}

// TestPreviousVersionIsKeptUnlessMoreOpen applies each edit in both directions, together with a type error.
func TestPreviousVersionIsKeptUnlessMoreOpen(t *testing.T) {
	const route, host = `hostname: "*", prefix: /a/, service: a, `, "hostname: a.test, tlsSecret: {name: cert}, "
	base := shop(t).with("limited", object("Mapping", "limited", `hostname: "*", prefix: /l/, service: a, labels: {ambassador: [{g: [{remote_address: {key: remote_address}}]}]}`))
	for _, c := range []struct{ kind, name, open, strict string }{
		{"Mapping", "a", route + "bypass_auth: true", route},
		{"Mapping", "a", route + "bypass_auth: true", `hostname: "*", prefix: /moved/, service: a`},
		{"Mapping", "a", route + "allow_upgrade: [websocket, spdy/3.1]", route + "allow_upgrade: [websocket]"},
		{"Mapping", "a", route + `cors: {origins: ["https://a", "https://b"]}`, route + `cors: {origins: ["https://b"]}`},
		{"Mapping", "a", route + "bypass_auth: true", route + "bypass_auth: true, method: GET"},
		{"Mapping", "a", route + "bypass_auth: true", "hostname: a.test, prefix: /a/, service: a, bypass_auth: true"},
		{"Host", "a", host + "requestPolicy: {insecure: {action: Route}}", host},
		{"Host", "a", host, host + "tls: {ca_secret: ca}"},
		{"Host", "a", host, host + "tls: {min_tls_version: v1.3}"},
		{"TLSContext", "any-context", "secret: cert, ca_secret: ca", "secret: cert, ca_secret: ca, cert_required: true"},
		{"Module", "ambassador", "config: {}", "config: {ip_allow: [{peer: 192.0.2.1}]}"},
		{"Module", "ambassador", "config: {ip_allow: [{peer: 192.0.2.0/24}]}", "config: {ip_allow: [{peer: 192.0.2.1}]}"},
		{"Module", "ambassador", "config: {ip_deny: [{remote: 192.0.2.1}]}", "config: {ip_deny: [{remote: 192.0.2.0/24}]}"},
		{"Module", "ambassador", "config: {}", "config: {merge_slashes: true}"},
		{"AuthService", "auth", "auth_service: a, failure_mode_allow: true", "auth_service: a"},
		{"RateLimitService", "limit", "service: a, protocol_version: v3", "service: a, protocol_version: v3, failure_mode_deny: true"},
	} {
		for _, keep := range []bool{false, true} {
			from, to := c.open, c.strict
			if keep {
				from, to = to, from
			}
			p := newControlPlane(t, "", nil)
			p.serve(base.with(c.name, object(c.kind, c.name, from)).load(t))
			p.serve(base.with(c.name, strings.Replace(object(c.kind, c.name, to), "{name:", "{labels: 7, name:", 1)).load(t))
			if p.reports("CH-PROOF-013") != keep || p.reports("CH-PROOF-016") == keep {
				t.Errorf("%s from {%s} to {%s}: want kept = %v: %v", c.kind, from, to, keep, p.result.Diagnostics)
			}
		}
	}
}

func TestInvalidRuleDoesNotHideARevocation(t *testing.T) {
	rule := func(host, path string) string {
		return "{" + host + "http: {paths: [" + toService(path, "Prefix", "web", "number: 80") + "]}}"
	}
	base, p := shop(t).with("site", ""), newControlPlane(t, "", nil)
	serve := func(rules string) *ir.Program {
		return p.serve(base.with("ingress", strings.Replace(ingress("i", "rules: ["+rules+"]"), "ambassador", "ours", 1)).load(t))
	}
	p.expect(serve(rule("", "/a")), "http://b.test/a", "web")
	p.expect(serve(rule("host: a.test, ", "/a")+", "+rule("host: not a host, ", "/z")), "http://b.test/a", "404", "http://a.test/a", "web")
}

func TestOnlyGuardedRequestsAreClosed(t *testing.T) {
	const admin = "hostname: a.test, prefix: /admin/, service: admin"
	deny := regoPolicy("admission", `input.object.metadata.name == "bad"`, "")
	tenants := join(`{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: red}, spec: {owner: r, namespaces: [red], hosts: [red.test]}}`+"\n",
		`{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: blue}, spec: {owner: b, namespaces: [blue], hosts: [blue.test]}}`+"\n",
		inNamespace("blue", object("Mapping", "blue", "hostname: blue.test, prefix: /, service: blue, bypass_auth: true")))
	gateway := `{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: g, namespace: app}, spec: {gatewayClassName: ours, listeners: [{name: h, port: 8081, protocol: HTTP}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: r, namespace: app}, spec: {parentRefs: [{name: g}], rules: [{backendRefs: [{name: web, port: 80}]}]}}
`
	base := shop(t).with("policy", deny)
	for name, c := range map[string]struct{ objects, expect string }{
		"guarded route":            {object("Mapping", "m", admin+", timeout_ms: soon"), "http://a.test/admin/x 503 http://a.test/x site http://b.test/admin/x site"},
		"unguarded route":          {object("Mapping", "m", admin+", bypass_auth: true, timeout_ms: soon"), "http://a.test/admin/x site"},
		"quoted switch":            {object("Mapping", "m", admin+`, bypass_auth: "false"`), "http://a.test/admin/x 503"},
		"missing service":          {object("Mapping", "m", "hostname: a.test, prefix: /admin/"), "http://a.test/admin/x 503"},
		"misspelled kind":          {object("Maping", "m", admin), "http://a.test/admin/x 503"},
		"Chancery's admin Service": {inNamespace("red", object("Mapping", "m", "hostname: a.test, prefix: /d/, bypass_auth: true, service: chancery-admin.app:8877")), "http://a.test/d/ site"},
		"quoted port in an Ingress": {strings.Replace(ingress("i", "rules: [{host: a.test, http: {paths: ["+toService("/admin", "Prefix", "web", "number: 80")+", "+
			toService("/b", "Prefix", "web", `number: "80"`)+"]}}]"), "ambassador", "ours", 1), "http://a.test/admin/x 503 http://a.test/b 503 http://a.test/x site"},
		"unknown version":   {strings.Replace(object("Mapping", "m", admin), "v3alpha1", "v3", 1), "http://a.test/admin/x 503"},
		"oversized pattern": {object("Mapping", "m", `hostname: a.test, prefix: "/admin/.{1,900}", prefix_regex: true, service: admin`), "http://a.test/admin/x 503 http://a.test/x site"},
		"annotation": {"apiVersion: v1\nkind: Service\nmetadata:\n  name: s\n  namespace: app\n  annotations:\n    getambassador.io/config: |\n      " +
			strings.ReplaceAll("apiVersion: getambassador.io/v3alpha1, kind: Mapping, name: m, "+admin+`, rewrite: "`, ", ", "\n      ") + "\n", "http://a.test/admin/x 503 http://a.test/x site"},
		"unreadable Host":   {object("Host", "h", "hostname: a.test, tlsSecret: cert"), "https://a.test/ 503 https://a.test:8443/ 503 http://a.test/ 503 https://b.test/ site"},
		"unreadable Module": {object("Module", "ambassador", `config: {ip_allow: [{peer: "10.0.0.1}]}`), "http://a.test/ 503"},
		"nameless Module":   {"apiVersion: getambassador.io/v3alpha1\nkind: Module\n\"\n", "http://a.test/ 503"},
		"denied BackendTLSPolicy": {gateway + "---\n" + `{apiVersion: gateway.networking.k8s.io/v1, kind: BackendTLSPolicy, metadata: {name: bad, namespace: app},
  spec: {targetRefs: [{group: "", kind: Service, name: web}], validation: {hostname: web, wellKnownCACertificates: System}}}` + "\n", "http://a.test:8081/ 503 http://a.test/ site"},
		"denied TCP route with client certificates": {join(object("TLSContext", "db", "hosts: [db.test], secret: cert, ca_secret: ca, cert_required: true"),
			object("TCPMapping", "bad", "port: 5432, host: db.test, service: db:1"), object("TCPMapping", "rest", "port: 5432, service: rest:1")),
			"https://db.test:5432/ fail-closed https://x.test:5432/ rest"},
		"denied takeover of a route":       {inNamespace("red", object("Mapping", "bad", admin)), "http://a.test/admin/x site"},
		"denied takeover of a Host":        {inNamespace("aaa", object("Host", "bad", `hostname: "*", requestPolicy: {insecure: {action: Reject}}`)), "http://a.test/ site https://a.test/ site"},
		"guessed match, another namespace": {inNamespace("red", object("Mapping", "m", `hostname: a.test, prefix: "(", prefix_regex: true, precedence: 9, service: x`)), "http://a.test/ site"},
		"tenant's route":                   {join(tenants, inNamespace("red", object("Mapping", "m", "hostname: blue.test, prefix: /a, service: x, timeout_ms: soon"))), "http://blue.test/a blue"},
		"tenant's Host":                    {join(tenants, inNamespace("red", object("Host", "h", "hostname: blue.test, tls: 7"))), "http://blue.test/ blue"},
		"tenant's Module":                  {join(tenants, inNamespace("red", object("Module", "ambassador", "config: 7"))), "http://blue.test/ blue http://a.test/ site"},
	} {
		t.Run(name, func(t *testing.T) {
			p := newControlPlane(t, "", nil)
			p.expect(p.serve(base.with("objects", c.objects).load(t)), strings.Fields(c.expect)...)
			p.expect(p.serve(base.load(t)), "http://a.test/admin/x", "site")
		})
	}
}

func TestDeniedGuardKeepsItsPreviousVersion(t *testing.T) {
	module := func(name string) string {
		return object("Module", "ambassador", "config: {ip_allow: [{peer: 192.0.2.1}], server_name: "+name+"}")
	}
	deny := func(condition string) string {
		return regoPolicy("admission", "input.object.spec.config.server_name "+condition, "")
	}
	base, p := shop(t).with("policy", deny(`== "bad"`)), newControlPlane(t, "", nil)
	p.serve(base.with("module", module("good")).load(t))
	base = base.with("module", module("bad"))
	if p.expect(p.serve(base.load(t)), "http://a.test/", "site"); !p.reports("CH-PROOF-013") || !p.reports("CH-POLICY-040") {
		t.Errorf("the previous version is not reported: %v", p.result.Diagnostics)
	}
	// The previous version must pass today's policies too.
	p.expect(p.serve(base.with("policy", deny(`!= ""`)).load(t)), "http://a.test/", "503")
	if p.expect(p.serve(base.with("policy", "").load(t)), "http://a.test/", "site"); p.result.Errors() > 0 {
		t.Errorf("errors remain without the policy: %v", p.result.Diagnostics)
	}
}

func TestGuardsOfAnUnparsableFileSurviveARestart(t *testing.T) {
	base, state := shop(t).with("admin", object("Mapping", "admin", `hostname: "*", prefix: /admin/, service: admin`)), t.TempDir()
	for _, step := range [][2]string{{base["auth"], "admin"}, {"{{{{ \"\n", "503"}, {"\"\n", "503"}, {"", "admin"}} {
		p := newControlPlane(t, state, nil)
		p.expect(p.serve(base.with("auth", step[0]).load(t)), "http://a.test/admin/", step[1], "http://a.test/", "site")
		if err := p.Fallback.Save(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestFallbacksKeepEditsIncremental counts the work for an unrelated edit while one object is kept and one is closed.
func TestFallbacksKeepEditsIncremental(t *testing.T) {
	mapping := func(name, more string) string {
		return object("Mapping", name, "hostname: a.test, service: s, prefix: /"+name+"/"+more)
	}
	base, p := shop(t).with("kept", mapping("kept", "")), newControlPlane(t, "", nil)
	p.serve(base.load(t))
	s := base.with("kept", mapping("kept", ", priority: urgent")).with("closed", mapping("closed", ", priority: urgent")).load(t)
	p.serve(s)
	added, rounds := manifests{"new": mapping("new", "")}.load(t), p.Rounds
	p.expect(p.serve(s.Derive(slices.Collect(added.List(added.Kinds()[0])), nil, s.Findings())), "http://a.test/closed/", "503")
	if p.Rounds != rounds+1 || p.result.Counts.Lowered != 1 || p.Fallback.Held() != 1 {
		t.Errorf("%d rounds, %+v, %d held", p.Rounds-rounds, p.result.Counts, p.Fallback.Held())
	}
}

func TestDryRunWarnsAboutAccess(t *testing.T) {
	const admin = `{"apiVersion":"getambassador.io/v3alpha1","kind":"Mapping","metadata":{"name":"admin","namespace":"app"},"spec":{"hostname":"a.test","prefix":"/admin/","service":"s"}}`
	review := writeTo(t, t.TempDir(), "review.json", `{"kind":"AdmissionReview","request":{"operation":"DELETE","dryRun":true,"oldObject":`+admin+`}}`)
	code, out, errs := runCommand(t, "check", "--envoy", "none", "--admission-review", review, shop(t).with("zz", admin).file(t))
	if code != 0 || !strings.Contains(out, "access weakened: GET http://a.test/admin/ (port 8080) reaches site.app:80 through Mapping/app/site; authentication is bypassed") {
		t.Errorf("exit code %d\n%s%s", code, out, errs)
	}
}

func TestGuardedRouteKeepsItsOldPathAfterABrokenMove(t *testing.T) {
	base, p := shop(t), newControlPlane(t, "", nil)
	p.serve(base.with("admin", object("Mapping", "admin", "hostname: a.test, prefix: /old/, service: admin")).load(t))
	moved := base.with("admin", object("Mapping", "admin", "hostname: a.test, prefix: /new/, service: admin, timeout_ms: soon"))
	p.expect(p.serve(moved.load(t)), "http://a.test/old/", "admin", "http://a.test/new/", "503", "http://a.test/", "site")
}
