package command

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

var sharingTeams = []string{"a", "b", "c", "d"}

// sharedPlatform serves HTTPRoutes on the ports 9000 and 9443, and Mappings and Ingresses on 8080 and 8443.
func sharedPlatform() string {
	const forAll = "allowedRoutes: {namespaces: {from: All}}"
	cert, key := testenv.Certificate{Names: []string{"*.x.test"}}.Issue()
	text := allHosts + objecttest.Manifest("IngressClass", "/c", "controller: chancery.dev/ingress-controller") +
		objecttest.Manifest("Listener", "default/tls", "port: 8443, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: ALL}}") +
		objecttest.Manifest("Host", "default/secure", "hostname: api.x.test, tlsSecret: {name: tls}") +
		objecttest.Manifest("GatewayClass", "/c", "controllerName: chancery.dev/gateway-controller") +
		objecttest.Manifest("Gateway", "default/g", "gatewayClassName: c, listeners: [{name: http, port: 9000, protocol: HTTP, "+forAll+"}, "+
			"{name: https, port: 9443, protocol: HTTPS, tls: {certificateRefs: [{name: tls}]}, "+forAll+"}]")
	for _, namespace := range append([]string{"default"}, sharingTeams...) {
		text += objecttest.Manifest("Service", namespace+"/web", "ports: [{port: 80}]")
		text += yamlObject("v1", "Secret", "name: tls, namespace: "+namespace,
			fmt.Sprintf("type: kubernetes.io/tls\nstringData: {tls.crt: %q, tls.key: %q}", cert, key))
	}
	return text
}

// teamRoute returns a route for a description such as "a www.x.test /shop get". The last words select its kind and conditions.
func teamRoute(name, description string) string {
	words := strings.Fields(description)
	namespace, host, path := words[0], words[1], words[2]
	id := namespace + "/" + name
	with := func(word, text string) string {
		if slices.Contains(words[3:], word) {
			return text
		}
		return ""
	}
	guard := func(group, kind string) string {
		target := fmt.Sprintf("targetRefs: [{group: %s, kind: %s, name: %s}]", group, kind, name)
		return with("guarded", objecttest.Manifest("RoutePolicy", id, target+", ipAllow: [192.0.2.0/24]"))
	}
	switch {
	case slices.Contains(words, "mapping"):
		options := with("get", ", method: GET") + with("exact", ", prefix_exact: true") + with("anycase", ", case_sensitive: false")
		return objecttest.Manifest("Mapping", id, fmt.Sprintf("hostname: %q, prefix: %s, service: web%s", host, path, options)) +
			guard("getambassador.io", "Mapping")
	case slices.Contains(words, "ingress"):
		const spec = "ingressClassName: c, %srules: [{host: %q, http: {paths: [{path: %s, pathType: %s, " +
			"backend: {service: {name: web, port: {number: 80}}}}]}}]"
		tls := with("tls", fmt.Sprintf("tls: [{hosts: [%q], secretName: tls}], ", host))
		return objecttest.Manifest("Ingress", id, fmt.Sprintf(spec, tls, host, path, cmp.Or(with("exact", "Exact"), "Prefix"))) +
			guard("networking.k8s.io", "Ingress")
	}
	const spec = "parentRefs: [{name: g, namespace: default%s}], %s" +
		"rules: [{matches: [{path: {type: %s, value: %q}%s}], backendRefs: [{name: web, port: 80}]}]"
	hostnames := fmt.Sprintf("hostnames: [%q], ", host)
	if host == "*" {
		hostnames = ""
	}
	pathType := cmp.Or(with("exact", "Exact"), with("regex", "RegularExpression"), "PathPrefix")
	conditions := with("get", ", method: GET")
	section := with("tls", ", sectionName: https")
	return objecttest.Manifest("HTTPRoute", id, fmt.Sprintf(spec, section, hostnames, pathType, path+with("regex", ".*"), conditions)) +
		guard("gateway.networking.k8s.io", "HTTPRoute")
}

func teamRoutes(descriptions []string) (text string) {
	for i, description := range descriptions {
		text += teamRoute(fmt.Sprint("r", i), description)
	}
	return text
}

func printedSpecs(t *testing.T, printed string) (specs []policy.TenantSpec) {
	t.Helper()
	for _, document := range strings.Split(printed, "---\n")[1:] {
		var tenant struct{ Spec policy.TenantSpec }
		if err := yaml.Unmarshal([]byte(document), &tenant); err != nil {
			t.Fatal(err)
		}
		specs = append(specs, tenant.Spec)
	}
	return specs
}

func TestTenantsByPathSeparatesWhatAPrefixCan(t *testing.T) {
	t.Parallel()
	const site = "a www.x.test /"
	together := []string{"[a b] [www.x.test] except []"}
	apart := []string{"[a] [www.x.test] except [www.x.test/shop]", "[b] [www.x.test/shop] except []"}
	platform := sharedPlatform()
	for name, c := range map[string]struct{ routes, want []string }{
		"a prefix":                      {[]string{site, "b www.x.test /shop"}, apart},
		"guards":                        {[]string{site + " guarded", "b www.x.test /shop guarded", "b www.x.test /shop/x exact"}, apart},
		"a guard below an open route":   {[]string{site, "b www.x.test /shop guarded"}, apart},
		"Ingresses":                     {[]string{site + " ingress", "b www.x.test /shop ingress"}, apart},
		"a wider route on one listener": {[]string{site + " tls", "b www.x.test /shop"}, apart},
		"a regular expression":          {[]string{site, "b www.x.test /shop", "b www.x.test /shop/x regex"}, apart},
		"a method":                      {[]string{site, "b www.x.test /shop get"}, together},
		"an exact path":                 {[]string{site, "b www.x.test /shop exact"}, together},
		"a prefix on one listener":      {[]string{site, "b www.x.test /shop tls"}, together},
		"a Mapping without a slash":     {[]string{"a www.x.test /wiki mapping", "b www.x.test /shop mapping"}, together},
		"another letter case":           {[]string{"a www.x.test /SHOP/cart", "b www.x.test /shop"}, together},
		"a certificate":                 {[]string{"a www.x.test /wiki ingress tls", "b www.x.test /shop ingress"}, together},
		"a team alone on its host":      {[]string{"a www.x.test /wiki"}, []string{"[a] [www.x.test] except []"}},
		"a shared wildcard":             {[]string{"a *.x.test /wiki", "b *.x.test /shop"}, []string{"[a b] [*.x.test] except []"}},
		"Ingresses behind a redirect to HTTPS": {[]string{"a api.x.test / ingress", "b api.x.test /shop ingress"},
			[]string{"[a] [api.x.test] except [api.x.test/shop]", "[b] [api.x.test/shop] except []"}},
		"no owner of the root": {[]string{"a www.x.test /wiki/ mapping", "b www.x.test /shop get"},
			[]string{"[a] [www.x.test/wiki] except []", "[b] [www.x.test/shop] except []"}},
		"a path within another team's": {[]string{site, "b www.x.test /Shop", "a www.x.test /Shop/ads"},
			[]string{"[a] [www.x.test www.x.test/Shop/ads] except [www.x.test/Shop]", "[b] [www.x.test/Shop] except [www.x.test/Shop/ads]"}},
		"names below a wildcard": {[]string{"a *.x.test /", "b www.x.test /shop", "c api.x.test /"},
			[]string{"[a] [*.x.test] except [api.x.test www.x.test/shop]", "[b] [www.x.test/shop] except []", "[c] [api.x.test] except []"}},
		"a wildcard Ingress that yields": {[]string{"a *.x.test / ingress", "b www.x.test /shop ingress"},
			[]string{"[a] [*.x.test] except [www.x.test]", "[b] [www.x.test] except []"}},
		"a wildcard Mapping with a longer prefix": {[]string{"a *.x.test /shop/ mapping", "b www.x.test / mapping"},
			[]string{"[a b] [*.x.test] except []"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			code, printed, errs := call(t, platform+teamRoutes(c.routes), "--envoy", "none", "tenants", "--by-path", "-")
			if code != 0 {
				t.Errorf("exit code %d: %s", code, errs)
			}
			var got []string
			for _, s := range printedSpecs(t, printed) {
				grants := tenancy.Tenant{Hosts: s.Hosts, Paths: s.Paths}
				got = append(got, fmt.Sprint(s.Namespaces, grants.HostsAndPaths(), " except ", s.Except))
			}
			testenv.EqualLines(t, got, c.want...)
		})
	}
}

func TestTenantsByPathNamesARouteThatWouldTakeOtherRequests(t *testing.T) {
	t.Parallel()
	// The platform's wildcard Ingress stops yielding to the exact name once that belongs to a tenant.
	input := sharedPlatform() + teamRoutes([]string{"default *.x.test / ingress", "a www.x.test /shop ingress"})
	expectCommand(t, input, "tenants --by-path -", 1, "Ingress/default/r0: gains requests for www.x.test")
}

func TestTenantsNamesTheRoutesThatAnExistingTenantRejects(t *testing.T) {
	t.Parallel()
	existing := objecttest.Manifest("Tenant", "/a", "owner: o, namespaces: [a], hosts: [www.x.test]")
	input := sharedPlatform() + existing + teamRoutes([]string{"a www.x.test /", "b www.x.test /blog"})
	expectCommand(t, input, "tenants --by-path -", 0, "0 Tenants", "no printed Tenant covers HTTPRoute/b/")
}

func TestTenantsByPathSuggestsWarnOnlyWithoutIsolation(t *testing.T) {
	t.Parallel()
	input := sharedPlatform() + teamRoutes([]string{"a www.x.test /", "b www.x.test /shop"})
	existing := objecttest.Manifest("Tenant", "/old", "owner: o, namespaces: [old], hosts: [old.test]")
	expectCommand(t, input, "tenants -", 0, "1 Tenant;", "--by-path")
	expectCommand(t, input, "tenants --by-path -", 0, "must take effect together",
		"spellings of www.x.test/shop will get 404", "tenancy: warn")
	for _, out := range []string{
		expectCommand(t, input+existing, "tenants --by-path -", 0, "must take effect together"),
		expectCommand(t, input, "tenants --by-path --tenancy=strict -", 1, "must take effect together"), // The routes start to serve.
	} {
		if strings.Contains(out, "tenancy: warn") {
			t.Errorf("warn would lift grants, but is suggested:\n%s", out)
		}
	}
}

func TestTenantsByPathChangeNoResponse(t *testing.T) {
	t.Parallel()
	platform := sharedPlatform()
	divided := 0
	seeds := testenv.Effort(12, 60, 1500)
	for seed := range seeds {
		descriptions := randomTeamRoutes(rand.New(rand.NewPCG(uint64(seed), 0)))
		input := platform + teamRoutes(descriptions)
		code, printed, _ := call(t, input, "--envoy", "none", "tenants", "--by-path", "-")
		if code != 0 {
			continue
		}
		var excepted []tenancy.Path
		for _, s := range printedSpecs(t, printed) {
			excepted = append(excepted, s.Exceptions()...)
		}
		if strings.Contains(printed, "paths:") {
			divided++
		}
		before, after := programOf(t, input), programOf(t, input+printed)
		for _, r := range sharedHostRequests() {
			was, is := responseTo(before, r), responseTo(after, r)
			isOtherSpelling := func(e tenancy.Path) bool {
				requested := tenancy.Path{Host: r.SNI, Prefix: strings.ReplaceAll(r.Path, "//", "/")}
				return e.Contains(requested) && !strings.HasPrefix(r.Path+"/", e.Prefix+"/")
			}
			isOfNoTeam := is == string(simulator.NotFound) || strings.Contains(is, "/default/") // No grant restricts the platform.
			isAllowed := isOfNoTeam && slices.ContainsFunc(excepted, isOtherSpelling)
			if was != is && !isAllowed {
				t.Errorf("seed %d, %q: %s on port %d gets %q instead of %q with\n%s", seed, descriptions, r, r.Port, is, was, printed)
				break
			}
		}
	}
	if divided < seeds/10 {
		t.Errorf("only %d of %d inputs were divided by path", divided, seeds)
	}
}

func randomTeamRoutes(random *rand.Rand) (descriptions []string) {
	pick := func(words string) string {
		all := strings.Fields(words)
		return all[random.IntN(len(all))]
	}
	usualKind := pick("httproute httproute ingress mapping")
	usualHost := pick("www.x.test api.x.test")
	for range 2 + random.IntN(4) {
		descriptions = append(descriptions, strings.Join([]string{
			pick("a a a b b b c c c d d d default"),
			pick(strings.Repeat(usualHost+" ", 20) + "www.x.test api.x.test *.x.test *.x.test *.x.test *"),
			pick("/ / / /shop /shop /shop/ /Shop /shop/cart /shop/cart/ /shopping /wiki /wiki/"),
			pick(strings.Repeat(usualKind+" ", 6) + "httproute ingress mapping"),
			pick("- - - - - - - - get exact regex anycase tls guarded guarded"),
		}, " "))
	}
	return descriptions
}

func sharedHostRequests() (all []simulator.Request) {
	paths := strings.Fields("/ /other /shop /shop/ /shop/x /Shop /Shop/x /SHOP/x //shop /shopping " +
		"/shop/cart /shop/cart/x /shop/carts /wiki /wiki/x")
	for port, scheme := range map[uint32]string{8080: "http", 8443: "https", 9000: "http", 9443: "https"} {
		for _, host := range []string{"www.x.test", "api.x.test", "new.x.test", "other.test"} {
			for _, path := range paths {
				for _, method := range []string{"GET", "POST"} {
					r := simulator.Request{Method: method, Scheme: scheme, Host: host, Path: path, SNI: host, Port: port, Brief: true}
					r.TLS = scheme == "https"
					all = append(all, r)
				}
			}
		}
	}
	return all
}

func programOf(t *testing.T, manifests string) *ir.Program {
	t.Helper()
	s, err := settings.FromValues(nil, "test")
	if err != nil {
		t.Fatal(err)
	}
	objects, err := files.Load([]string{"-"}, strings.NewReader(manifests))
	if err != nil {
		t.Fatal(err)
	}
	r, err := evaluate.NewOffline(t.Context(), evaluate.Config{Settings: s, Point: "cli"}, "").Evaluate(t.Context(), objects, false)
	if err != nil {
		t.Fatal(err)
	}
	return r.Effective()
}

// responseTo names the kind of each outcome, with its status or the route that forwards it.
func responseTo(p *ir.Program, r simulator.Request) string {
	var parts []string
	for _, o := range simulator.Simulate(p, r).Outcomes {
		switch o.Kind {
		case simulator.NotFound:
			parts = append(parts, string(o.Kind))
		case simulator.Forwarded:
			parts = append(parts, fmt.Sprint(o.Share, o.Matched.Origins[0], o.Path, len(o.Matched.Features)))
		default:
			parts = append(parts, fmt.Sprint(o.Kind, " ", o.Status, o.Location))
		}
	}
	return strings.Join(parts, ", ")
}
