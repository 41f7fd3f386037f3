package policies_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const takesFromRule = `package chancery.route.takes
warn contains sprintf("from %s/%s/%s %s%s %q %v", [o.kind, o.namespace, o.name, o.host, o.path, o.tenant, o.annotations]) if some o in input.route.takes_from`

var printTakesFrom = inlinePolicy("platform", "takes", "", takesFromRule)

// routeAt returns a route for a path prefix. The host "*" leaves the field out where the API allows that.
func routeAt(kind, id, host, path string) string {
	switch kind {
	case "Mapping":
		return doc(emissaryV3, kind, id, fmt.Sprintf("hostname: %q, prefix: %s, service: web", host, path))
	case "Ingress":
		return strings.NewReplacer(`host: "*", `, "", "path: /a", "path: "+path).Replace(ingressTo(id, host, "web"))
	}
	fields := fmt.Sprintf("hostnames: [%q], rules: [{matches: [{path: {value: %s}}], backendRefs: [{name: web, port: 80}]}]", host, path)
	return gatewayRoute(kind, id, "http", strings.TrimPrefix(fields, `hostnames: ["*"], `))
}

func randomRoute(rng *rand.Rand, id string) string {
	pick := func(values ...string) string { return values[rng.IntN(len(values))] }
	host := pick("a.shop.test", "a.shop.test", "shop.test", "*.shop.test", "*")
	text := routeAt(pick("Mapping", "Ingress", "Ingress", "HTTPRoute"), id, host, pick("/", "/api", "/api/v1", "/apiary"))
	if host != "*" && rng.IntN(2) == 0 {
		text = strings.Replace(text, "ingressClassName: c", fmt.Sprintf("ingressClassName: c, tls: [{hosts: [%q], secretName: cert}]", host), 1)
	}
	if rng.IntN(4) == 0 {
		text = strings.NewReplacer("pathType: Prefix", "pathType: Exact", "matches: [{", "matches: [{method: POST, ", "prefix: ", "method: POST, prefix: ").Replace(text)
	}
	return text
}

func takenRequests(r *translators.Result) string {
	var out []string
	for _, d := range r.Diagnostics {
		if d.Policy != "" {
			out = append(out, d.Object.String()+" "+d.Message)
		}
	}
	return strings.Join(out, "\n")
}

func TestTakesFrom(t *testing.T) {
	t.Parallel()
	tls := func(id, host string) string {
		return gatewayRoute("TLSRoute", id, "tls", "hostnames: ['"+host+"'], rules: [{backendRefs: [{name: web, port: 80}]}]")
	}
	examples := map[string][2]string{
		"no host":     {routeAt("Ingress", "shop/x", "shop.test", "/") + routeAt("Ingress", "bank/x", "*", "/api"), `Ingress/shop/x from Ingress/bank/x */api "" {}`},
		"server name": {tls("shop/x", "*.shop.test") + tls("bank/x", "a.shop.test"), `TLSRoute/bank/x from TLSRoute/shop/x *.shop.test "" {}`},
	}
	for _, kind := range []string{"HTTPRoute", "Ingress", "Mapping"} {
		nested := routeAt(kind, "shop/x, annotations: {a: b}", "shop.test", "/api") + routeAt(kind, "bank/x", "shop.test", "/api/v1")
		pair := fmt.Sprintf("%s/bank/x from %[1]s/shop/x ", kind)
		tenantRule := inlinePolicy("bank", "p", "", strings.Replace(takesFromRule, "route.takes", "tenants.bank.p", 1))
		examples[kind+" path"] = [2]string{nested + routeAt(kind, "shop/root", "shop.test", "/"), pair + `shop.test/api "" {"a": "b"}`}
		examples[kind+" hidden from a tenant"] = [2]string{nested + twoTenants + tenantRule, pair + `shop.test/api "shop" {"a": "b"}`}
		examples[kind+" one tenant"] = [2]string{nested + doc(ownV1, "Tenant", "/t", "owner: o, namespaces: [shop, bank]"), ""}
		examples[kind+" wildcard"] = [2]string{routeAt(kind, "shop/x", "*.shop.test", "/") + routeAt(kind, "bank/x", "abc.shop.test", "/"), pair + `*.shop.test/ "" {}`}
		examples[kind+" other host"] = [2]string{routeAt(kind, "shop/x", "shop.test", "/") + routeAt(kind, "bank/x", "bank.test", "/api"), ""}
	}
	for name, c := range examples {
		if got := takenRequests(compiler(admitter(nil)).Compile(snapshotOf(t, platform()+printTakesFrom+c[0]))); got != c[1] {
			t.Errorf("%s: got %q, want %q", name, got, c[1])
		}
	}
}

type probeRequest struct {
	port               uint32
	method, host, path string
}

// receiver returns the object of the first route that matches the request, if that route forwards.
func (q probeRequest) receiver(p *ir.Program) (ref snapshot.Ref) {
	chains, hosts := map[string]*ir.FilterChain{}, map[string]*ir.VirtualHost{}
	for _, l := range p.Listeners {
		for _, c := range l.Chains {
			if l.Port == q.port && (c.TLS != nil) == (q.port == 8443) {
				chains[cmp.Or(cmp.Or(c.Match.ServerNames...), "*")] = c
			}
		}
	}
	for _, v := range ir.Find(p.RouteConfigs, hostname.Lookup(chains, q.host).HTTP.RouteConfig).VirtualHosts {
		for _, domain := range v.Domains {
			hosts[domain] = v
		}
	}
	headers := map[string]string{":authority": q.host, ":method": q.method, "x-forwarded-proto": "https"}
	fails := func(c ir.ValueMatch) bool {
		literal := regexp.QuoteMeta(c.Value)
		pattern := map[ir.ValueKind]string{ir.ValueExact: literal, ir.ValuePrefix: literal + ".*", ir.ValueSuffix: ".*" + literal, ir.ValueRegex: c.Value, ir.ValuePresent: ".+"}
		return regexp.MustCompile("^(?:"+pattern[c.Kind]+")$").MatchString(headers[c.Name]) == c.Invert
	}
	for _, r := range cmp.Or(hostname.Lookup(hosts, q.host), &ir.VirtualHost{}).Routes {
		if r.Match.MayOverlap(&ir.Match{PathKind: ir.PathExact, Path: q.path}) && !slices.ContainsFunc(r.Match.Headers, fails) {
			if r.Forward != nil {
				ref = r.Origins[0]
			}
			break
		}
	}
	return ref
}

func TestTakesFromNamesTheReceiverAfterADeletion(t *testing.T) {
	t.Parallel()
	var requests []probeRequest
	for _, port := range []uint32{8080, 8443, 9080} {
		for _, host := range []string{"shop.test", "a.shop.test", "b.shop.test", "other.test"} {
			for _, path := range []string{"/", "/api", "/api/v1", "/api/v1/x", "/apiary"} {
				requests = append(requests, probeRequest{port, "GET", host, path}, probeRequest{port, "POST", host, path})
			}
		}
	}
	rng, moved := rand.New(rand.NewPCG(142, 2)), 0
	c, base := compiler(admitter(nil)), snapshotOf(t, platform()+printTakesFrom)
	for range testenv.Effort(50, 150, 1000) {
		manifest := ""
		for i := range 6 {
			manifest += randomRoute(rng, fmt.Sprint([]string{"shop", "bank"}[i%2], "/r", i))
		}
		routes := parse(t, "routes.yaml", manifest)
		s := base.Derive(routes, nil, nil)
		before := c.Compile(s)
		for _, deleted := range routes {
			after := c.Compile(s.Derive(nil, []snapshot.Ref{deleted.Ref}, nil))
			for _, q := range requests {
				if q.receiver(before.Program) != deleted.Ref {
					continue
				}
				next := q.receiver(after.Program)
				if next.Name == "" || next.Namespace == deleted.Namespace {
					continue
				}
				moved++
				if !strings.Contains(takenRequests(before), fmt.Sprintf("%s from %s ", deleted.Ref, next)) {
					t.Fatalf("%v moves from %s to %s:\n%s%s", q, deleted.Ref, next, manifest, lines(before.Diagnostics))
				}
			}
		}
	}
	if moved < 100 {
		t.Errorf("only %d requests have moved to another owner", moved)
	}
}

func TestEditEvaluatesOnlyChangedTakesFrom(t *testing.T) {
	t.Parallel()
	at := func(id, path string) string { return routeAt("HTTPRoute", id, "shop.test", path) }
	teams := ""
	for i := range 100 {
		teams += at(fmt.Sprintf("team%d/x", i), fmt.Sprintf("/t%d/api", i))
	}
	a := admitter(rules("slow.rego", slowRule))
	c, s := compiler(a), snapshotOf(t, platform()+teams)
	c.Compile(s)
	for _, v := range a.Verdicts() {
		if len(v.Inputs) > 0 && strings.Contains(string(v.Inputs[0]), "takes_from") {
			t.Fatal("takes_from is computed although no rule names it")
		}
	}
	for _, step := range []struct {
		manifest string
		want     int64
	}{
		{printTakesFrom, 100},
		{at("shop/x", "/new"), 1},
		{at("shop/x", "/t7"), 2},
		{at("shop/x, annotations: {a: b}", "/t7"), 2},
		{at("shop/x", "/"), 101},
		{at("team3/x", "/moved"), 1},
	} {
		before := a.Counts().Routes.Load()
		s = s.Derive(parse(t, "step.yaml", step.manifest), nil, nil)
		c.Compile(s)
		if got := a.Counts().Routes.Load() - before; got != step.want {
			t.Errorf("%s%d routes evaluated, want %d", step.manifest, got, step.want)
		}
	}
}
