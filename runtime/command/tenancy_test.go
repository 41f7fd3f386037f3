package command

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

// expectDestinations checks "request = destination; ...". A destination is the backend's namespace or address, or a status code.
func expectDestinations(t *testing.T, r *translators.Result, expected string) {
	t.Helper()
	for pair := range strings.SplitSeq(expected, "; ") {
		request, want, _ := strings.Cut(pair, " = ")
		var got []string
		for _, o := range simulator.Simulate(r.Program, tenantRequest(request)).Outcomes {
			for _, c := range r.Program.Clusters {
				if len(o.Clusters) > 0 && o.Clusters[0].Name == c.Name || len(o.Mirrors) > 0 && o.Mirrors[0].Name == c.Name {
					got = append(got, cmp.Or(c.Namespace, c.Host))
				}
			}
			if len(o.Clusters) == 0 {
				got = append(got, fmt.Sprint(o.Status))
			}
		}
		if strings.Join(got, "+") != want {
			t.Errorf("%s goes to %v, want %s\n%v", request, got, want, r.Diagnostics)
		}
	}
}

// tenancyCodes returns the codes and fields of the tenancy diagnostics about objects named x.
func tenancyCodes(r *translators.Result) string {
	var out []string
	for _, d := range r.Diagnostics {
		if code, ok := strings.CutPrefix(d.Code.ID, "CH-TENANT-"); ok && d.Object.Name == "x" {
			out = append(out, strings.TrimSpace(code+" "+d.Path))
		}
	}
	slices.Sort(out)
	return strings.Join(slices.Compact(out), ", ")
}

func TestTenantGrants(t *testing.T) {
	base := decodeTenantInput(t, tenantManifests(tenantPlatform+tenantWildcardHost)+tenantSecrets(t)).addTo(snapshot.Empty())
	const (
		own      = "Mapping b/x hostname: b.test, prefix: /, "
		tenantB  = "Tenant /b owner: b, namespaces: [b], hosts: [b.test], "
		embedded = "Annotated b/holder apiVersion: getambassador.io/v3alpha1, name: x, "
		listener = "protocol: HTTP, securityModel: SECURE, hostBinding: {namespace: {from: ALL}}\n"
	)
	warm := newTenantCompiler(tenancy.Enforce, nil)
	for _, c := range []struct{ name, objects, codes, destinations string }{
		{"own host", own + "service: web", "", "7080 b.test/ = b"},
		{"ownership beats age", "Mapping b/x@2001 hostname: a.test, prefix: /cart/, service: web", "001 spec.hostname", "7080 a.test/cart/ = a"},
		{"v2 Mapping", "Annotated b/holder apiVersion: getambassador.io/v2, kind: Mapping, name: x, host: a.test, prefix: /, service: web", "001 spec.host", "7080 a.test/ = 404"},
		{"host of no tenant", "Mapping b/x hostname: other.test, prefix: /, service: web", "001 spec.hostname", "7080 other.test/ = 404"},
		{"wildcard", "Mapping b/x@2001 hostname: '*', prefix: /any/, service: web", "002 spec.hostname",
			"7080 b.test/any/ = b; 7080 x.b.test:7080/any/ = b; 7080 a.test/any/ = a; 7080 other.test/any/ = 404"},
		{"host regex", "Mapping b/x host: '[ab].test', host_regex: true, prefix: /, service: web", "002 spec.host", "7080 b.test/ = b; 7080 x.b.test/ = 404; 7080 a.test/ = 404"},
		{"default backend", "Ingress b/x ingressClassName: ours, defaultBackend: $BACKEND", "002 spec.defaultBackend", "7080 b.test/ = b; 7080 a.test/ = 404"},
		{"HTTPRoute without hosts", "HTTPRoute b/x $PARENT, rules: [{$REFS}]", "002 spec.hostnames", "7081 b.test/ = b; 7081 api.test/b = b; 7081 api.test/c = 404; 7081 a.test/ = 404"},
		{"HTTPRoute with two hosts", "HTTPRoute b/x $PARENT, hostnames: [a.test, b.test], rules: [{$REFS}]", "001 spec.hostnames", "7081 b.test/ = b; 7081 a.test/ = 404"},
		{"delegated path", "Mapping b/x hostname: api.test, prefix: /b/, service: web", "", "7080 api.test/b/1 = b; 7080 api.test/a/1 = a; 7080 api.test/b/../a/1 = a"},
		{"other path", "Mapping b/x hostname: api.test, prefix: /a/1, service: web", "001 spec.prefix", "7080 api.test/a/1 = a"},
		{"partial segment", "Mapping b/x hostname: api.test, prefix: /b, service: web", "002 spec.prefix", "7080 api.test/b?q = b; 7080 api.test/bank = 404"},
		{"path regex", "Mapping b/x hostname: api.test, prefix: '/b/1|/a/.*', prefix_regex: true, precedence: 9, service: web", "002 spec.prefix", "7080 api.test/b/1 = b; 7080 api.test/a/1 = a"},
		{"Host for a shared host", "Host b/x hostname: api.test", "001 spec.hostname", "7080 api.test/a/ = a"},
		{"unassigned exact", "Mapping free/x@2001 hostname: a.test, prefix: /cart/, service: web", "001 spec.hostname", "7080 a.test/cart/ = a"},
		{"unassigned wildcard", "Mapping free/x hostname: '*', prefix: /, precedence: 9, service: web", "002 spec.hostname",
			"7080 other.test/ = free; 7080 a.test/cart/ = a; 7080 A.test.:1/ = 404; 7080 x.a.test/ = 404; 7080 api.test/a/ = a"},
		{"unassigned HTTPRoute", "HTTPRoute free/x $PARENT, rules: [{$REFS}]", "002 spec.hostnames", "7081 other.test/ = free; 7081 a.test/ = 404; 7081 b.test/ = 404"},
		{"unassigned mirror", "Mapping default/p hostname: '*', prefix: /p, service: web\nMapping free/x hostname: '*', prefix: /p, shadow: true, service: web", "002 spec.hostname", "7080 a.test/p = default"},
		{"unassigned Host", "Host free/x hostname: a.test", "001 spec.hostname", "7080 a.test/cart/ = a"},
		{"unassigned wildcard Host", "Host free/x hostname: '*.test', requestPolicy: {insecure: {action: Redirect}}\nMapping free/m hostname: '*', prefix: /, service: web",
			"002 spec.hostname", "7080 a.test/cart/ = a; 7080 other.test/ = 301"},
		{"TLS on the platform's clear-text port", "Gateway b/x gatewayClassName: ours, listeners: [{name: l, port: 7081, protocol: TLS, tls: {mode: Passthrough}, hostname: b.test}]",
			"003 spec.listeners[0].port", "7081 a.test/cart/ = a"},
		{"unassigned TCPMapping", "TCPMapping free/x port: 7080, service: web", "003 spec.port", "7080 a.test/cart/ = a"},
		{"backend", own + "service: web.a", "006 spec.service", "7080 b.test/ = 503"},
		{"backend by FQDN", own + "service: 'http://pod.WEB.a.svc.cluster.local.', resolver: kubernetes-service", "006 spec.service", "7080 b.test/ = 503"},
		{"backend by cluster IP", own + "service: 10.96.0.1", "006 spec.service", "7080 b.test/ = 503"},
		{"pod IP", own + "service: '10.244.0.7:8080'", "006 spec.service", "7080 b.test/ = 503"},
		{"mapped pod IP", own + "service: '[::ffff:100.64.0.7]'", "006 spec.service", "7080 b.test/ = 503"},
		{"pod IP as a DNS name", own + "service: 10-244-0-7.b.pod.cluster.local, resolver: kubernetes-service", "006 spec.service", "7080 b.test/ = 503"},
		{"IPv6 pod IP as a DNS name", own + "service: fd00--7.b.pod, resolver: kubernetes-service", "006 spec.service", "7080 b.test/ = 503"},
		{"pod IP with leading zeros", own + "service: 010.244.00.7, resolver: kubernetes-service", "006 spec.service", "7080 b.test/ = 503"},
		{"backend by SRV name", own + "service: _http._tcp.web.a.svc, resolver: kubernetes-service", "006 spec.service", "7080 b.test/ = 503"},
		{"ConsulResolver", own + "service: db, resolver: dc\nConsulResolver b/dc address: consul.test", "006 spec.service", "7080 b.test/ = 503"},
		{"granted ConsulResolver", own + "service: db, resolver: dc\nConsulResolver b/dc address: consul.test\n" + tenantB + "backends: [db.service.consul]", "", "7080 b.test/ = "},
		{"granted Consul name", own + "service: db.service.consul\n" + tenantB + "backends: ['*.consul']", "", "7080 b.test/ = db.service.consul"},
		{"Consul name as a JWKS server", own + "service: web\nRoutePolicy b/x targetRefs: [{group: getambassador.io, kind: Mapping, name: x}], " +
			"jwt: {providers: [{audiences: [a], remoteJwks: {url: 'https://db.service.consul'}}]}", "006 spec.jwt", "7080 b.test/ = 503"},
		{"trailing dot", "Host b/h hostname: b.test\nMapping b/x hostname: '*', prefix: /, service: web", "002 spec.hostname", "7080 b.test/ = 301; 7080 b.test./ = 404"},
		{"granted address", own + "service: 10.20.0.7", "", "7080 b.test/ = 10.20.0.7"},
		{"backend by alias", own + "service: alias\nService b/alias type: ExternalName, externalName: web.a.svc", "006 spec.service", "7080 b.test/ = 503"},
		{"granted backend", own + "service: web.default", "", "7080 b.test/ = default"},
		{"ReferenceGrant", own + "service: web.a\nReferenceGrant a/g from: [{group: getambassador.io, kind: Mapping, namespace: b}], to: [{group: '', kind: Service}]", "", "7080 b.test/ = a"},
		{"external name", own + "service: www.example.com", "006 spec.service", "7080 b.test/ = 503"},
		{"granted name", own + "service: www.example.com\n" + tenantB + "backends: [www.example.com]", "", "7080 b.test/ = www.example.com"},
		{"granted domain", own + "service: WWW.example.com.\n" + tenantB + "backends: ['*.example.com']", "", "7080 b.test/ = www.example.com."},
		{"name beside a granted domain", own + "service: www.notexample.com\n" + tenantB + "backends: ['*.example.com']", "006 spec.service", "7080 b.test/ = 503"},
		{"external name by alias", own + "service: alias\nService b/alias type: ExternalName, externalName: www.example.com", "006 spec.service", "7080 b.test/ = 503"},
		{"external name like an own Service", own + "service: web.b.svc.example.com, resolver: kubernetes-service", "006 spec.service", "7080 b.test/ = 503"},
		{"external name like a granted address", own + "service: 10-20-0-7.b.pod.example.com", "006 spec.service", "7080 b.test/ = 503"},
		{"absolute name like an own Service", own + "service: web.b.", "006 spec.service", "7080 b.test/ = 503"},
		{"external name as a mirror", "Mapping b/z hostname: b.test, prefix: /, service: web\n" + own + "shadow: true, service: www.example.com", "006 spec.service", "7080 b.test/ = b"},
		{"external name of a TCPMapping", "TCPMapping b/x port: 7002, service: www.example.com", "006 spec.service", "7002 any/ = 404"},
		{"external name as an auth server", own + "service: web\nRoutePolicy b/x targetRefs: [{group: getambassador.io, kind: Mapping, name: x}], " +
			"externalAuth: {http: {url: 'http://www.example.com'}}", "006 spec.externalAuth", "7080 b.test/ = 503"},
		{"another tenant's alias", own + "service: alias.a\nService a/alias type: ExternalName, externalName: web.free.svc\n" + tenantB + "backends: [a/alias]", "006 spec.service", "7080 b.test/ = 503"},
		{"public address", own + "service: 192.0.2.7", "006 spec.service", "7080 b.test/ = 503"},
		{"loopback outside a cluster", own + "service: 127.0.0.1", "", "7080 b.test/ = 127.0.0.1"},
		{"Secret", own + "service: web\nHost b/x hostname: b.test, tlsSecret: {name: cert, namespace: a}", "006 spec.tlsSecret", "7080 b.test/ = 503; 7443 b.test/ = 421"},
		{"granted Secret", own + "service: web\nHost b/x hostname: b.test, tlsSecret: {name: cert, namespace: a}\n" + tenantB + "secrets: [a/cert]", "", "7443 b.test/ = b"},
		{"client certificate", own + "service: web, tls: c\nTLSContext b/c secret: cert.a", "006 spec.tls", "7080 b.test/ = 503"},
		{"key file", own + "service: web, tls: c\nTLSContext b/c cert_chain_file: /c.pem, private_key_file: /k.pem", "006 spec.tls", "7080 b.test/ = 503"},
		{"platform's port", "Listener b/x@2001 port: 7080, " + listener, "003 spec.port", "7080 a.test/cart/ = a"},
		{"own Listener", "Listener b/x port: 7002, " + listener + "Host b/x hostname: b.test\n" + own + "service: web", "", "7002 b.test/ = b; 7002 a.test/cart/ = 404"},
		{"own TCP port", "TCPMapping b/x port: 7002, service: web", "", "7002 any/ = b"},
		{"free TCP port", "TCPMapping b/x port: 7003, service: web", "003 spec.port", "7003 any/ = 404"},
		{"own server name", "TCPMapping b/x port: 7443, host: b.test, service: web", "", "7443 b.test/ = b; 7443 a.test/cart/ = a"},
		{"TCPRoute", "TCPRoute b/x@2001 $PARENT, rules: [{$REFS}]", "003 spec.parentRefs", "7001 any/ = a"},
		{"TLSRoute", "TLSRoute b/x $PARENT, hostnames: ['*.test'], rules: [{$REFS}]", "002 spec.hostnames", "7444 b.test/ = b; 7444 x.a.test/ = 0"},
		{"Gateway", "Gateway b/x@2001 gatewayClassName: ours, listeners: [{name: l, port: 7081, protocol: HTTP}]", "003 spec.listeners[0].port", "7081 a.test/cart/ = a"},
		{"Gateway for own host", "Gateway b/x gatewayClassName: ours, listeners: [{name: l, port: 7081, protocol: HTTP, hostname: b.test}]\nHTTPRoute b/x parentRefs: [{name: x}], rules: [{$REFS}]", "", "7081 b.test/ = b"},
		{"other installations", "Gateway b/x gatewayClassName: theirs, listeners: [{name: l, port: 7081, protocol: HTTP}]\nAuthService b/x ambassador_id: [other], auth_service: web", "", "7081 a.test/cart/ = a"},
		{"gateway-wide", "AuthService b/x auth_service: web", "004 metadata.namespace, 009", "7080 a.test/cart/ = a"},
		{"annotation", embedded + "kind: Mapping, namespace: a, hostname: a.test, prefix: /cart/1, service: 127.0.0.1", "005 metadata.namespace", "7080 a.test/cart/1 = a"},
		{"denied Service", embedded + "kind: Mapping, hostname: b.test, prefix: /, service: web\n" +
			`Policy default/p match: {kinds: [Service]}, rego: "package chancery.admission.p\ndeny contains \"no\" if input.object.metadata.name == \"holder\""`, "008", "7080 b.test/ = 404"},
		{"limit", tenantB + "limits: {Mapping: 1}\n" + own + "service: web\nMapping b/z@2001 hostname: b.test, prefix: /z, service: web", "007 metadata", "7080 b.test/ = 404; 7080 b.test/z = b"},
		{"below the limit", tenantB + "limits: {Mapping: 1}\n" + own + "service: web", "", "7080 b.test/ = b"},
		{"Host limit", tenantB + "limits: {Host: 0}\nHost b/x hostname: b.test\n" + own + "service: web", "007 metadata", "7080 b.test/ = 503"},
		{"overlapping grant", "Tenant /b@2021 owner: b, namespaces: [b], paths: [{host: api.test, prefix: /a/1}]\nMapping b/x hostname: api.test, prefix: /a/1/, service: web", "001 spec.hostname", "7080 api.test/a/1/ = a"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := decodeTenantInput(t, tenantManifests(c.objects)).addTo(base)
			r := warm.Compile(s)
			if got := tenancyCodes(r); got != c.codes {
				t.Errorf("diagnostics %q, want %q\n%v", got, c.codes, r.Diagnostics)
			}
			expectDestinations(t, r, c.destinations)
			expectColdResult(t, r)
			warned := newTenantCompiler(tenancy.Warn, nil).Compile(s)
			if programJSON(t, warned) != programJSON(t, newTenantCompiler("", nil).Compile(s)) {
				t.Error("the warn-only mode changes the program")
			}
			if got := tenancyCodes(warned); got != c.codes {
				t.Errorf("warnings %q, want %q", got, c.codes)
			}
		})
	}
}

func TestUnassignedHostDoesNotServeUncoveredTenantNames(t *testing.T) {
	for settings, want := range map[string]string{
		"$CLEAR":                          "7080 x.a.test/cart/ = a; 7080 api.test/a/ = a",
		"tlsSecret: {name: cert}, $CLEAR": "7080 x.a.test/cart/ = 503; 7443 api.test/a/ = 421; 7443 a.test/cart/ = 421",
		"$CLEAR\nRoutePolicy free/p targetRefs: [{group: getambassador.io, kind: Host, name: x}], externalAuth: {http: {url: 'http://web'}}": "7080 x.a.test/cart/ = 503",
	} {
		objects := tenantManifests(tenantPlatform+"Host a/h hostname: a.test, $CLEAR\nHost free/x hostname: '*', "+settings) + tenantSecrets(t)
		r := newTenantCompiler(tenancy.Enforce, nil).Compile(decodeTenantInput(t, objects).addTo(snapshot.Empty()))
		expectDestinations(t, r, "7080 a.test/cart/ = a; "+want)
	}
}

func TestUnassignedHostLeavesTenantsTheirDefaultHost(t *testing.T) {
	objects := tenantPlatform + "Host free/x hostname: other.test, $CLEAR\nMapping default/p hostname: '*', prefix: /p, service: web"
	r := newTenantCompiler(tenancy.Enforce, nil).Compile(decodeTenantInput(t, tenantManifests(objects)).addTo(snapshot.Empty()))
	expectDestinations(t, r, "7080 a.test/cart/ = a; 7080 api.test/a/ = a; 7080 other.test/p = default; 7080 third.test/p = 404")
}

func TestUnreadableAnnotationHasNoAuthority(t *testing.T) {
	for _, rest := range []string{"config: 1", "config: {ip_allow: [{peer: 10.0.0.0/8}]}, x: ["} {
		objects := "Annotated b/holder apiVersion: getambassador.io/v3alpha1, kind: Module, name: ambassador, namespace: default, " + rest
		platform := strings.Replace(tenantPlatform, "default/ambassador", "default/unused", 1)
		expectDestinations(t, withFallback(t)(decodeTenantInput(t, tenantManifests(platform+objects)).addTo(snapshot.Empty())), "7080 a.test/cart/ = a")
	}
}

// The Consul source picks its watches before tenancy applies.
func TestTenantCannotRedirectConsulWatches(t *testing.T) {
	in := decodeTenantInput(t, tenantManifests(`Mapping a/m hostname: a.test, prefix: /, service: web, resolver: dc1
ConsulResolver default/dc1 address: consul.test
KubernetesServiceResolver b/dc1
Annotated b/holder apiVersion: getambassador.io/v3alpha1, kind: KubernetesServiceResolver, name: dc1, namespace: a`))
	if resolver, _ := emissary.New(emissary.Options{}).ConsulInView(snapshot.NewView(in.addTo(snapshot.Empty())), in.objects[0]); resolver != in.objects[1] {
		t.Errorf("the Mapping is resolved by %v", resolver)
	}
}

func TestTenantRouteStatus(t *testing.T) {
	s := decodeTenantInput(t, tenantManifests(tenantPlatform+"HTTPRoute b/x $PARENT, hostnames: [a.test], rules: [{$REFS}]")).addTo(snapshot.Empty())
	statuses := newTenantCompiler(tenancy.Enforce, nil).Compile(s).Statuses
	status := statuses[slices.IndexFunc(statuses, func(s *ir.Status) bool { return s.Object.Name == "x" })]
	if p := status.Parents[0]; p.Conditions[0].Type != "Accepted" || p.Conditions[0].True || len(p.Attached) > 0 {
		t.Errorf("%+v", p)
	}
}

func TestTenantChangeTranslatesOneObject(t *testing.T) {
	s := decodeTenantInput(t, tenantManifests(tenantPlatform+tenantWildcardHost+"Mapping free/x hostname: '*', prefix: /, service: web")+tenantSecrets(t)).addTo(snapshot.Empty())
	c := newTenantCompiler(tenancy.Enforce, nil)
	c.Compile(s)
	if r := c.Compile(s); r.Counts.Lowered+r.Counts.Emitted != 0 {
		t.Errorf("without a change: %+v", r.Counts)
	}
	s = decodeTenantInput(t, tenantManifests("Mapping a/new hostname: a.test, prefix: /new, service: web")).addTo(s)
	if r := c.Compile(s); r.Counts.Lowered != 1 {
		t.Errorf("after one change: %+v", r.Counts)
	}
	s = decodeTenantInput(t, "---\n{apiVersion: v1, kind: Endpoints, metadata: {name: web, namespace: a}, subsets: [{addresses: [{ip: 10.1.0.1}], ports: [{port: 80}]}]}").addTo(s)
	if changed, fast := c.Endpoints(s); !fast || len(changed) != 1 {
		t.Errorf("endpoints: fast path %t, %d resources", fast, len(changed))
	}
	expectColdResult(t, c.Compile(s))
	expectColdResult(t, c.Compile(s.Derive(nil, []snapshot.Ref{{Group: "chancery.dev", Kind: "Tenant", Name: "a"}, {Group: "chancery.dev", Kind: "Tenant", Name: "b"}}, nil)))
}

// routeExtension supplies the output of a Wasm module: a fragment for Greeting b/x, or an edit of Mapping b/x after linking.
type routeExtension struct {
	translators.Extension
	host  string
	route *ir.Route
	edit  func(*ir.Route)
}

func (x *routeExtension) Begin() translators.Extension { return x }
func (x *routeExtension) Fresh() bool                  { return true }
func (x *routeExtension) End() [][]translators.Written { return nil }

func (x *routeExtension) Emit(_ *snapshot.Snapshot, set ir.ResourceSet) (ir.ResourceSet, []snapshot.Diagnostic) {
	return set, nil
}

func (x *routeExtension) Lower(s *snapshot.Snapshot, _ func(snapshot.GroupKind) bool) (out translators.Lowered) {
	if x.route != nil {
		o := s.Get(snapshot.GroupKind{Group: "example.com", Kind: "Greeting"}, "b", "x")
		x.route.Origins, x.route.Match = []ir.Origin{o.Ref}, ir.Match{PathKind: ir.PathPrefix, Path: "/hello"}
		f, _ := emissary.Fragment(o, x.host, x.route)
		out.Fragments = map[snapshot.Ref]*ir.Fragments{o.Ref: {Routes: []*ir.RouteFragment{f}}}
	}
	return out
}

func (x *routeExtension) Link(_ *snapshot.Snapshot, p *ir.Program) (*ir.Program, []snapshot.Diagnostic) {
	if x.edit == nil {
		return p, nil
	}
	out := &ir.Program{}
	if text, err := json.Marshal(p); err != nil || json.Unmarshal(text, out) != nil {
		panic("the program does not survive JSON")
	}
	out.Secrets = p.Secrets
	for _, config := range out.RouteConfigs {
		for _, host := range config.VirtualHosts {
			for _, r := range host.Routes {
				if r.Name == "b/x" {
					x.edit(r)
				}
			}
		}
	}
	return out, nil
}

func TestTenantModuleOutput(t *testing.T) {
	objects := tenantPlatform + tenantWildcardHost + "Greeting b/x\nMapping b/x hostname: api.test, prefix: /b/, precedence: 9, service: web"
	s := decodeTenantInput(t, tenantManifests(objects)+tenantSecrets(t)).addTo(snapshot.Empty())
	ofA := simulator.Simulate(newTenantCompiler(tenancy.Enforce, nil).Compile(s).Program, tenantRequest("7080 a.test/cart/")).Outcomes[0].Clusters[0].Name
	toA, hello := &ir.Forward{Clusters: []ir.WeightedCluster{{Cluster: ofA}}}, &ir.DirectResponse{Status: 200}
	for name, c := range map[string]struct {
		extension           routeExtension
		codes, destinations string
	}{
		"fragment on another host": {routeExtension{host: "a.test", route: &ir.Route{Direct: hello}}, "001", "7080 a.test/hello = 404"},
		"wildcard fragment":        {routeExtension{host: "*", route: &ir.Route{Direct: hello}}, "002", "7080 a.test/hello = 404; 7080 b.test/hello = 200"},
		"fragment's backend":       {routeExtension{host: "b.test", route: &ir.Route{Forward: toA}}, "006", "7080 b.test/hello = 503"},
		"timeout":                  {routeExtension{edit: func(r *ir.Route) { r.Forward.TimeoutMillis = 1 }}, "", "7080 api.test/b/ = b"},
		"moved path":               {routeExtension{edit: func(r *ir.Route) { r.Match.Path = "/a/" }}, "001", "7080 api.test/a/ = a"},
		"widened match":            {routeExtension{edit: func(r *ir.Route) { r.Match.Path, r.Match.Headers = "/", nil }}, "002", "7080 api.test/a/ = a; 7080 a.test/ = 404; 7080 api.test/b/ = b"},
		"changed backend":          {routeExtension{edit: func(r *ir.Route) { r.Forward = toA }}, "006", "7080 api.test/b/ = 503"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newTenantCompiler(tenancy.Enforce, &c.extension).Compile(s)
			if got := tenancyCodes(r); got != c.codes {
				t.Errorf("diagnostics %q, want %q", got, c.codes)
			}
			expectDestinations(t, r, c.destinations)
		})
	}
}

func TestTenancyFlag(t *testing.T) {
	quiet(t)
	input := tenantManifests(tenantPlatform + "Mapping b/x hostname: a.test, prefix: /, service: web")
	for flag, want := range map[string]int{"--format=text": exitErrors, "--tenancy=warn": exitOK} {
		if code, out, errs := call(t, input, "check", "--envoy", "none", flag, "-"); code != want || !strings.Contains(out+errs, "CH-TENANT-001") {
			t.Errorf("%s: exit code %d, want %d\n%s%s", flag, code, want, out, errs)
		}
	}
}

func TestTenantAdmissionReview(t *testing.T) {
	quiet(t)
	file := t.TempDir() + "/platform.yaml"
	if err := os.WriteFile(file, []byte(tenantManifests(tenantPlatform)), 0o600); err != nil {
		t.Fatal(err)
	}
	for host, allowed := range map[string]bool{"a.test": false, "b.test": true, "'*'": true} {
		o := decodeTenantInput(t, tenantManifests("Mapping b/x prefix: /, service: web, hostname: "+host)).objects[0]
		review := fmt.Sprintf(`{"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": {"uid": "1", "operation": "CREATE", "object": %s}}`, o.Raw)
		_, out, errs := call(t, review, "check", "--envoy", "none", "--admission-review", "-", file)
		var response struct{ Response struct{ Allowed bool } }
		if err := json.Unmarshal([]byte(out), &response); err != nil || response.Response.Allowed != allowed {
			t.Errorf("%s: want allowed %t\n%s%s", host, allowed, out, errs)
		}
	}
}
