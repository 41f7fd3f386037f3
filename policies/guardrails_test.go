package policies_test

import (
	"encoding/json"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/policies/decision"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const slowRule = "package chancery.route.slow\n\ndeny contains {\"msg\": \"too slow\"} if input.route.timeout_ms > 30000\n"

func TestEffectiveValues(t *testing.T) {
	to := func(address string) string { return shopMapping("x", "service: '"+address+"'") }
	const where = `[[b.namespace, b.service, b.external, b.loopback] | some b in input.route.backends]`
	const shares = `[[b.service, b.share, b.mirror] | some b in input.route.backends]`
	const served = `[input.route.hosts, input.route.ports, input.route.cleartext]`
	const bank, outside, loopback = `[["bank","web",false,false]]`, `[["","",true,false]]`, `[["","",true,true]]`
	secure := doc(emissaryV3, "Host", "shop/x", "hostname: shop.test, tlsSecret: {name: cert}, tls: {ca_secret: cert, cert_required: true}")
	behindProxy := doc(emissaryV3, "Listener", "platform/proxied", "port: 8081, protocol: HTTP, l7Depth: 1, securityModel: XFP, hostBinding: {namespace: {from: ALL}}")
	for _, c := range []struct{ manifest, query, want string }{
		{to("web.bank"), where, bank},
		{to("HTTP://Web.Bank.svc.cluster.local.:80"), where, bank},
		{to("pod-0.web.bank"), where, bank},
		{to("10.0.0.7"), where, bank},
		{shopMapping("x", "service: web.bank, resolver: endpoint"), where, bank},
		{to("example.com"), where, outside},
		{to("web.shop.svc.example.com"), where, `[["shop","web",true,false]]`},
		{to("web.shop.svc.corp.local"), where, `[["shop","web",true,false]]`},
		{to("web.shop.svc."), where, `[["shop","web",true,false]]`},
		{to("localhost:9"), where, loopback},
		{to("[::ffff:127.0.0.2]:9"), where, loopback},
		{to("loop") + service("shop/loop", ", type: ExternalName, externalName: loop.shop.svc.cluster.local"), where, `[["shop","loop",true,false]]`},
		{to("web") + shopMapping("canary", "service: next, weight: 10") + shopMapping("copy", "service: other, shadow: true"), shares, `[["web",90,false]]`},
		{shopMapping("live", "service: web") + shopMapping("x", "service: next, shadow: true, weight: 5"), shares, `[["next",5,true]]`},
		{gatewayRoute("HTTPRoute", "shop/x", "http", "rules: [{backendRefs: [{name: web, port: 80}], filters: [{type: RequestMirror, requestMirror: {backendRef: {name: next, port: 80}}}]}]"),
			shares, `[["web",100,false],["next",100,true]]`},
		{doc(emissaryV3, "TCPMapping", "shop/x", "port: 7000, service: web, weight: 30") + doc(emissaryV3, "TCPMapping", "shop/z", "port: 7000, service: next"), shares, `[["web",30,false]]`},
		{to("web") + doc("chancery.dev/v1alpha1", "RoutePolicy", "shop/p", "targetRefs: [{group: getambassador.io, kind: Mapping, name: x}], backend: {standby: {name: next, port: 80}}"),
			`[[b.service, b.share, object.get(b, "standby", false)] | some b in input.route.backends]`, `[["web",100,false],["next",0,true]]`},
		{to("web"), served, `[["shop.test"],[8080,8443],true]`},
		{to("web") + secure, served, `[["shop.test"],[8443],false]`},
		{to("web") + secure, "input.route.auth.client_certificate", "true"},
		{to("web") + behindProxy + doc(emissaryV3, "Host", "shop/h", "hostname: shop.test, tlsSecret: {name: cert}"), served, `[["shop.test"],[8081,8443],false]`},
		{ingressTo("shop/x", "*.shop.test", "web"), served, `[["*.shop.test"],[8080,8443],true]`},
		{gatewayRoute("TLSRoute", "shop/x", "tls", "hostnames: [shop.test], rules: [{backendRefs: [{name: web, port: 80}]}]"), served, `[["shop.test"],[9444],false]`},
		{to("web") + doc(emissaryV3, "Module", "platform/ambassador", "config: {ip_allow: [{peer: 10.0.0.0/8}]}"), "input.route.ip_rules.allow", `["10.0.0.0/8"]`},
		{secure, "[input.host.ports, input.host.cleartext, input.host.tls.min_version]", `[[8080,8443],"redirect","1.2"]`},
	} {
		rego := "# METADATA\n# custom: {inputs: [host]}\npackage chancery.route.p\nwarn contains json.marshal(" + c.query + ") if input.origin.name == \"x\""
		var got []string
		r := policyCompiler(rules("p.rego", rego)).Compile(snapshotOf(t, platform()+c.manifest))
		for _, d := range r.Diagnostics {
			if d.Policy != "" {
				got = append(got, d.Message)
			}
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%sgot %s, want %s", c.manifest, got, c.want)
		}
	}
}

func TestRoutePolicyModes(t *testing.T) {
	objects := twoTenants + mapping("x", "one", ", timeout_ms: 40000") // no listener serves it
	policy := func(fields string) string { return inlinePolicy("platform", "slow", fields, slowRule) }
	for name, c := range map[string]struct {
		manifest, want string
		keep           bool
	}{
		"deny":         {policy(""), "one spec.timeout_ms error", false},
		"keepLastGood": {policy("  onDeny: keepLastGood\n"), "one spec.timeout_ms error", true},
		"warn":         {policy("  enforcement: warn\n"), "one spec.timeout_ms warning", false},
		"dryrun":       {policy("  enforcement: dryrun\n"), "one spec.timeout_ms info", false},
		"other point":  {policy("  points: [webhook]\n"), "", false},
		"other kind":   {policy("  match: {kinds: [Ingress]}\n"), "", false},
		"exception":    {policy("") + exception("platform", "slow", "one", "2027-01-01T00:00:00Z"), "one spec.timeout_ms info", false},
		"over budget":  {policy("  deadline: 1ns\n"), "one spec error", true},
		"fails open":   {policy("  deadline: 1ns\n  onFailure: open\n"), "one spec warning", false},
		"typo":         {strings.Replace(policy(""), "timeout_ms", "timeout", 1) + service("x/web", ""), "one spec error; slow spec.rego error", true},
		"tenant": {inlinePolicy("shop", "p", "", strings.Replace(slowRule, "route.slow", "tenants.shop.slow", 1)) + shopMapping("own", "service: web, timeout_ms: 40000"),
			"own spec.timeout_ms error", false},
	} {
		r := compiler(admitter(nil)).Compile(snapshotOf(t, objects+c.manifest))
		if keep := slices.ContainsFunc(r.Diagnostics, func(d snapshot.Diagnostic) bool { return d.KeepPrevious }); decisions(r) != c.want || keep != c.keep {
			t.Errorf("%s: %q, keep %t\n%s", name, decisions(r), keep, lines(r.Diagnostics))
		}
	}
}

func TestRouteExceptionExpiresAndIsLoggedOnce(t *testing.T) {
	now, supply, log := time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC), rules("slow.rego", slowRule), ""
	a := policies.New(policies.Options{Point: "compile", Namespaces: []string{"platform"}, Supply: func() *policies.Supply { return supply },
		Now: func() time.Time { return now }, Decided: func(d decision.Transition) { log += d.From + ">" + d.To + " " }})
	c, s := compiler(a), snapshotOf(t, exception("platform", "slow", "one", "2026-07-01T00:00:00Z")+mapping("x", "one", ", timeout_ms: 40000"))
	withheld := parse(t, "m.yaml", mapping("x", "one", ""))
	withheld[0].Withheld = true
	dropped := s.Derive(withheld, nil, nil)
	c.Compile(s)
	now = now.AddDate(0, 2, 0)
	for range 3 { // the evaluator drops a denied object and retries it
		if got := decisions(c.Compile(s)); !strings.Contains(got, "one spec.timeout_ms error") {
			t.Errorf("after the exception expired: %s", got)
		}
		c.Compile(dropped)
	}
	if n := a.Counts().Routes.Load(); log != ">info info>error " || n != 1 {
		t.Errorf("%d evaluations, log %q", n, log)
	}
}

const youngestWins = "package chancery.merge.p\nresolve := {\"winner\": c.id} if { some c in input.claims; c.age == count(input.claims) - 1 }"
const shortestTimeout = "package chancery.merge.p\nresolve := {\"fields\": {\"spec.timeout_ms\": \"min\"}}"

func TestMergeAcrossRouteKinds(t *testing.T) {
	const old, young = "shop/old, creationTimestamp: '2020-01-01T00:00:00Z'", "bank/young, creationTimestamp: '2021-01-01T00:00:00Z'"
	route := func(kind, id, listener, fields string) string {
		return gatewayRoute(kind, id, listener, "rules: [{backendRefs: [{name: web, port: 80}]"+fields+"}]")
	}
	mixed := ingressTo(old, "shop.test", "web") + doc(emissaryV3, "Mapping", young, "hostname: shop.test, prefix: /a/, service: web, timeout_ms: 700")
	http := route("HTTPRoute", old, "http", "") + route("HTTPRoute", young, "http", ", timeouts: {request: 2s}")
	for name, c := range map[string]struct{ manifest, rego, want string }{
		"Ingress and Mapping": {mixed, youngestWins, "old spec.rules[0].http.paths[0].path error; young 700"},
		"their fields":        {mixed, shortestTimeout, "young spec.prefix info; old 700"},
		"kind not matched":    {mixed, "# METADATA\n# custom: {match: {kinds: [Mapping]}}\n" + youngestWins, "; old 30000; young 700"},
		"HTTPRoutes":          {http, youngestWins, "old spec.rules[0].matches error; young 2000"},
		"unlimited timeout":   {http, shortestTimeout, "young spec.rules[0].matches info; old 2000"},
		"failing policy":      {http, "package chancery.merge.p\nresolve := {\"winner\": \"x\"}", "young spec.rules[0].matches error; old 0"},
		"other listeners":     {route("HTTPRoute", old, "http", "") + route("HTTPRoute", young, "https", ""), youngestWins, "; old 0; young 0"},
		"TCPRoutes":           {route("TCPRoute", old, "tcp", "") + route("TCPRoute", young, "tcp", ""), youngestWins, "old  error; young tcp"},
	} {
		r := compiler(admitter(rules("p.rego", c.rego))).Compile(snapshotOf(t, platform()+c.manifest))
		var served []string
		for _, config := range r.Program.RouteConfigs {
			for _, host := range config.VirtualHosts {
				for _, one := range host.Routes {
					if one.Forward != nil && one.Origins[0].Kind != "Module" {
						served = append(served, fmt.Sprint("; ", one.Origins[0].Name, " ", one.Forward.TimeoutMillis))
					}
				}
			}
		}
		for _, l := range r.Program.Listeners {
			if chain := l.Chains[0]; chain.TCP != nil {
				served = append(served, "; "+chain.Origins[len(chain.Origins)-1].Name+" tcp")
			}
		}
		slices.Sort(served)
		if got := decisions(r) + strings.Join(slices.Compact(served), ""); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestGuardrailsWarmEqualsCold(t *testing.T) {
	rng := rand.New(rand.NewPCG(12, 1))
	pick := func(values ...string) string { return values[rng.IntN(len(values))] }
	const echo = "# METADATA\n# custom: {inputs: [host]}\npackage chancery.route.echo\nwarn contains crypto.md5(json.marshal(input))\n" +
		"warn contains \"alias\" if data.chancery.index.services[\"shop/alias\"]"
	supplies := []*policies.Supply{rules("e.rego", echo, "s.rego", slowRule), rules("e.rego", echo, "m.rego", youngestWins), rules("s.rego", slowRule, "m.rego", shortestTimeout), nil}
	supply := supplies[0]
	build := func(withoutCache bool) *translators.Compiler {
		return compiler(policies.New(policies.Options{Point: "compile", Forgetful: withoutCache, Supply: func() *policies.Supply { return supply }}))
	}
	render := func(r *translators.Result) string {
		program, err := json.Marshal(r.Program)
		if err != nil {
			t.Fatal(err)
		}
		return lines(r.Diagnostics) + string(program)
	}
	warm, s := build(false), snapshotOf(t, platform())
	for step := range testenv.Effort(60, 240, 240) {
		supply = supplies[step/15%len(supplies)]
		id, host, backend := pick("shop/a", "shop/b", "bank/a"), pick("shop.test", "shop.test", "*.test"), pick("web", "alias")
		mapping := doc(emissaryV3, "Mapping", id, "prefix: /a/, hostname: '"+host+"', service: "+backend+pick("", ", weight: 20", ", shadow: true", ", timeout_ms: 40000"))
		put := parse(t, "step.yaml", pick(mapping, mapping, mapping, ingressTo(id, host, backend),
			gatewayRoute("HTTPRoute", id, pick("http", "https"), pick("", "hostnames: ['"+host+"'], ")+"rules: [{backendRefs: [{name: web, port: 80}]}]"),
			doc(emissaryV3, "TCPMapping", id, "port: 8443, host: tcp.test, service: "+backend),
			doc(emissaryV3, "Host", "shop/h", "hostname: '"+host+"'"+pick("", ", tlsSecret: {name: cert}", ", requestPolicy: {insecure: {action: Route}}")),
			doc(emissaryV3, "Listener", "platform/l", "port: 81, protocol: HTTP, l7Depth: 1, hostBinding: {namespace: {from: ALL}}, securityModel: "+pick("XFP", "SECURE")),
			doc(emissaryV3, "AuthService", "platform/auth", "auth_service: auth"), doc("v1", "Namespace", "/shop, labels: {a: "+backend+"}", ""),
			service("shop/alias", pick("", ", type: ExternalName, externalName: example.com"))))
		if rng.IntN(4) == 0 {
			s = s.Derive(nil, []snapshot.Ref{put[0].Ref}, nil)
		} else {
			s = s.Derive(put, nil, nil)
		}
		if got, want := render(warm.Compile(s)), render(build(true).Compile(s)); got != want {
			t.Fatalf("step %d, %s: incremental\n%.4000s\nfrom scratch\n%.4000s", step, put[0].Raw, got, want)
		}
	}
}

func TestOneChangeEvaluatesOnlyItsRoutes(t *testing.T) {
	a := admitter(rules("slow.rego", slowRule))
	c, s := compiler(a), snapshotOf(t, platform())
	const rule = "{backendRefs: [{name: web, port: 80}], matches: [{path: {value: /a}}, {path: {value: /b}}]}"
	for _, step := range []struct {
		what, manifest string
		want           int64
	}{
		{"the first compile", manyMappings(1000), 1000},
		{"no change", "", 0},
		{"one Mapping", mapping("x", "m7", ", timeout_ms: 5"), 1},
		{"a Mapping on a new host that shares a cluster", shopMapping("new", "service: m7.x"), 1},
		{"its canary", shopMapping("canary", "service: web, weight: 5"), 2},
		{"an HTTPRoute with two matches", gatewayRoute("HTTPRoute", "shop/r", "http", "rules: ["+rule+"]"), 2},
		{"one backend's Service", service("x/m9", ", type: ExternalName, externalName: example.com"), 1},
		{"an unrelated Host", doc(emissaryV3, "Host", "bank/h", "hostname: bank.test"), 0},
		{"a PolicyException", exception("platform", "slow", "m1", "2027-01-01T00:00:00Z"), 0},
	} {
		before := a.Counts().Routes.Load()
		s = s.Derive(parse(t, "step.yaml", step.manifest), nil, nil)
		c.Compile(s)
		if got := a.Counts().Routes.Load() - before; got != step.want {
			t.Errorf("%s: %d routes evaluated, want %d", step.what, got, step.want)
		}
	}
}

// timedGuardrails adds up the time that a compile spends in the stage.
type timedGuardrails struct {
	*policies.Admitter
	spent time.Duration
}

func (g *timedGuardrails) add(start time.Time) { g.spent += time.Since(start) }

func (g *timedGuardrails) Merge(changes []ir.Change, all iter.Seq2[snapshot.Ref, *ir.Fragments]) []ir.Change {
	defer g.add(time.Now())
	return g.Admitter.Merge(changes, all)
}

func (g *timedGuardrails) Check(s *snapshot.Snapshot, p *ir.Program) (*ir.Program, []snapshot.Diagnostic) {
	defer g.add(time.Now())
	return g.Admitter.Check(s, p)
}

// compliant returns 10,000 served routes that the whole library admits, and a compiler that enforces it.
func compliant(b *testing.B) (*snapshot.Snapshot, func() (*translators.Compiler, *timedGuardrails)) {
	manifest := certificates() + doc(emissaryV3, "AuthService", "platform/auth", "auth_service: auth") +
		doc(emissaryV3, "Listener", "platform/https", "port: 8443, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: ALL}}")
	for i := range 500 {
		manifest += doc(emissaryV3, "Host", fmt.Sprintf("platform/h%d, labels: {owner: a}", i), fmt.Sprintf("hostname: h%d.example.com, tlsSecret: {name: cert}", i))
	}
	return large(b, 10000).Derive(parse(b, "platform.yaml", manifest), nil, nil), func() (*translators.Compiler, *timedGuardrails) {
		g := &timedGuardrails{Admitter: admitter(fullLibrary())}
		front := emissary.New(emissary.Options{Namespace: "platform"})
		return translators.New(translators.Options{FrontEnds: []translators.FrontEnd{front}, Admitter: g, Guardrails: g}), g
	}
}

func BenchmarkColdTenThousand(b *testing.B) {
	s, build := compliant(b)
	defer measured(b)()
	for b.Loop() {
		c, _ := build()
		if got := decisions(c.Compile(s)); got != "" {
			b.Fatalf("%.500s", got)
		}
	}
}

// BenchmarkOneObjectChanged reports the median time of admission, merging and guardrails. Every edit has new values, so
// the policies that read them cannot use cached results.
func BenchmarkOneObjectChanged(b *testing.B) {
	s, build := compliant(b)
	c, g := build()
	c.Compile(s)
	edits := 0
	for _, field := range []string{"timeout", "backend"} {
		b.Run(field, func(b *testing.B) {
			var times []time.Duration
			for b.Loop() {
				edits++
				backend, timeout := "web", 1+edits%60000
				if field == "backend" {
					backend, timeout = fmt.Sprint("s", edits), 1000
				}
				edited := doc(emissaryV3, "Mapping", "shop/x, labels: {owner: a}", fmt.Sprintf("hostname: h1.example.com, prefix: /a/, service: 'https://%s:80', "+
					"timeout_ms: %d, labels: {ambassador: [{g: [{remote_address: {key: remote_address}}]}]}", backend, timeout))
				s, g.spent = s.Derive(parse(b, "x.yaml", edited), nil, nil), 0
				admit := c.Compile(s).Timings.Admit
				times = append(times, admit+g.spent)
				s.Forget()
			}
			slices.Sort(times)
			b.ReportMetric(times[len(times)/2].Seconds()*1e3, "policy-ms/op")
		})
	}
}
