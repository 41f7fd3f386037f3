package command

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

// The Pods of the fixtures.
const podOfA, podOfB, podOfPlatform = "10.244.0.1", "10.244.0.2", "10.244.0.3"

func pod(namespace, address string) *snapshot.Object {
	return snapshot.PodAddress(namespace, netip.MustParseAddr(address))
}

// tenantCluster returns the platform of the fixtures as the API server shows it, with Pods.
func tenantCluster(t testing.TB) *snapshot.Snapshot {
	platform := strings.Replace(tenantPlatform, "{resolver: endpoint}", "{}", 1) + "Service b/web clusterIP: 10.96.0.2, selector: {app: web}, ports: [{port: 80}]\n"
	s := asStored(t, tenantManifests(platform+tenantWildcardHost)+tenantSecrets(t)+endpointSlice("a/web", podOfA)).addTo(snapshot.Empty())
	return s.Derive([]*snapshot.Object{snapshot.PodList(), pod("a", podOfA), pod("b", podOfB), pod("default", podOfPlatform)}, nil, nil)
}

// asStored decodes objects and gives them a UID, as the API server does.
func asStored(t testing.TB, manifests string) tenantInput {
	return decodeTenantInput(t, strings.ReplaceAll(manifests, "\nmetadata: {", "\nmetadata: {uid: u, "))
}

// endpointSlice returns the slice of the Service "namespace/name". The nth address has the hostname pod-n.
func endpointSlice(service string, addresses ...string) string {
	namespace, name, _ := strings.Cut(service, "/")
	var endpoints []string
	for i, address := range addresses {
		endpoints = append(endpoints, fmt.Sprintf("{addresses: [%q], hostname: pod-%d}", address, i))
	}
	return fmt.Sprintf("---\n{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {namespace: %s, name: %s, labels: {kubernetes.io/service-name: %[2]q}}, "+
		"addressType: IPv4, ports: [{port: 8080}], endpoints: [%s]}\n", namespace, name, strings.Join(endpoints, ", "))
}

// connections returns the addresses or names that Envoy connects to for a cluster.
func connections(p *ir.Program, c *ir.Cluster) (out []string) {
	if c.Discovery != ir.DiscoveryEDS {
		return []string{cmp.Or(c.ClusterIP, c.DNSName, c.Host)}
	}
	i := slices.IndexFunc(p.EndpointSets, func(s *ir.EndpointSet) bool { return s.Name == c.EndpointSet })
	for _, e := range p.EndpointSets[i].Endpoints {
		out = append(out, fmt.Sprint(e.Address, ":", e.Port))
	}
	return out
}

// reached returns the connections for a request, or its status if it is not forwarded.
func reached(r *translators.Result, request string) string {
	o := simulator.Simulate(r.Program, tenantRequest(request)).Outcomes[0]
	if len(o.Clusters) == 0 {
		return fmt.Sprint(o.Status)
	}
	i := slices.IndexFunc(r.Program.Clusters, func(c *ir.Cluster) bool { return c.Name == o.Clusters[0].Name })
	return strings.Join(connections(r.Program, r.Program.Clusters[i]), " ")
}

func TestTenantEndpointsOfEveryRouteAPI(t *testing.T) {
	base := tenantCluster(t)
	const mapping = "Mapping b/x hostname: b.test, prefix: /, service: "
	warm := newTenantCompiler(tenancy.Enforce, nil)
	for _, c := range []struct{ name, objects, request string }{
		{"Mapping", mapping + "web", "7080 b.test/"},
		{"endpoint resolver", mapping + "web, resolver: pods", "7080 b.test/"},
		{"DNS settings", mapping + "web.b.svc.cluster.local, dns_type: logical_dns, respect_dns_ttl: true", "7080 b.test/"},
		{"cluster IP", mapping + "10.96.0.2", "7080 b.test/"},
		{"alias", mapping + "alias\nService b/alias type: ExternalName, externalName: web.b.svc.cluster.local", "7080 b.test/"},
		{"RoutePolicy", mapping + "web\nRoutePolicy b/p targetRefs: [{group: getambassador.io, kind: Mapping, name: x}], circuitBreaker: {maxRequests: 1}", "7080 b.test/"},
		{"annotation", "Annotated b/holder apiVersion: getambassador.io/v3alpha1, kind: Mapping, name: x, hostname: b.test, prefix: /, service: web", "7080 b.test/"},
		{"TCPMapping", "TCPMapping b/x port: 7002, service: web", "7002 any/"},
		{"Ingress", "Ingress b/x ingressClassName: ours, rules: [{host: b.test, http: {paths: [{path: /, pathType: Prefix, backend: $BACKEND}]}}]", "7080 b.test/"},
		{"Knative", "Knative b/x rules: [{hosts: [b.test], http: {paths: [{splits: [{serviceName: web, serviceNamespace: b, servicePort: 80, percent: 100}]}]}}]", "7080 b.test/"},
		{"HTTPRoute", "HTTPRoute b/x $PARENT, hostnames: [b.test], rules: [{$REFS}]", "7081 b.test/"},
		{"TLSRoute", "TLSRoute b/x $PARENT, hostnames: [b.test], rules: [{$REFS}]", "7444 b.test/"},
	} {
		t.Run(c.name, func(t *testing.T) {
			for _, foreign := range [][]string{nil, {podOfA, "10.96.0.1", "169.254.0.1", "192.0.2.7"}} {
				s := asStored(t, tenantManifests(c.objects)+endpointSlice("b/web", append(foreign, podOfB)...)).addTo(base)
				r, codes := warm.Compile(s), map[bool]string{true: "010"}[foreign != nil]
				if got := reached(r, c.request); got != podOfB+":8080" || tenancyCodes(r) != codes {
					t.Errorf("with %v: connects to %q with diagnostics %v", foreign, got, r.Diagnostics)
				}
				expectColdResult(t, r)
				warned := newTenantCompiler(tenancy.Warn, nil).Compile(s)
				if tenancyCodes(warned) != codes || programJSON(t, warned) != programJSON(t, newTenantCompiler("", nil).Compile(s)) {
					t.Errorf("with %v: the warn-only mode changes the program, or reports %q", foreign, tenancyCodes(warned))
				}
			}
		})
	}
}

//test:race
func TestTenantBackendsInACluster(t *testing.T) {
	base := tenantCluster(t)
	const (
		mapping = "Mapping b/x hostname: b.test, prefix: /, service: "
		grant   = "\nTenant /b owner: b, namespaces: [b, b2], hosts: [b.test], backends: "
		consul  = mapping + "db, resolver: dc\nConsulResolver b/dc address: consul.test" + grant
	)
	fromConsul := endpointSlice("b/consul:dc:db", podOfA, podOfB, "10.20.0.7")
	embedded := func(document string) string {
		return fmt.Sprintf("---\n{apiVersion: v1, kind: Service, metadata: {namespace: b, name: holder, annotations: {getambassador.io/config: %q}}}\n", document)
	}
	warm := newTenantCompiler(tenancy.Enforce, nil)
	for _, c := range []struct{ name, objects, manifests, codes, want string }{
		{"granted range", mapping + "web", endpointSlice("b/web", "10.20.0.7"), "", "10.20.0.7:8080"},
		{"Pod behind a granted Service", mapping + "web", endpointSlice("b/web", podOfPlatform), "010", ""},
		{"Pod of a granted namespace", mapping + "web" + grant + "[default/*]", endpointSlice("b/web", podOfPlatform), "", podOfPlatform + ":8080"},
		{"Pod of another own namespace", mapping + "web.b2\nService b2/web ports: [{port: 80}]" + grant + "[]", endpointSlice("b2/web", podOfB), "", podOfB + ":8080"},
		{"another tenant's granted Service", mapping + "web.a" + grant + "[a/web]", endpointSlice("a/web", podOfA, podOfPlatform), "010", podOfA + ":8080"},
		{"headless Service", mapping + "'set:81'\nService b/set clusterIP: None", endpointSlice("b/set", podOfA, podOfB), "010", podOfB + ":81"},
		{"own Pod by name", mapping + "'pod-1.set.b:81'\nService b/set clusterIP: None", endpointSlice("b/set", "10.20.0.7", podOfB), "", podOfB + ":81"},
		{"other Pod by name", mapping + "pod-0.set.b.svc\nService b/set clusterIP: None", endpointSlice("b/set", podOfA, podOfB), "010", ""},
		{"missing Service", mapping + "public.b", "", "011", ""},
		{"missing granted Service", mapping + "public.tools" + grant + "[tools/*]", "", "", "public.tools.svc"},
		{"granted Service", mapping + "web.default\nService default/web clusterIP: 10.96.0.3, ports: [{port: 80}]", "", "", "10.96.0.3"},
		{"alias of a granted name", mapping + "alias\nService b/alias type: ExternalName, externalName: www.example.com" + grant + "[www.example.com]", "", "", "www.example.com."},
		{"externalName without effect", mapping + "web\nService b/web clusterIP: 10.96.0.2, externalName: www.example.com, ports: [{port: 80}]" + grant + "[www.example.com]",
			endpointSlice("b/web", podOfA), "010", ""},
		{"cycle of aliases", mapping + "alias\nService b/alias type: ExternalName, externalName: alias.b.svc", "", "", ""},
		{"loopback", mapping + "127.0.0.1", "", "006 spec.service", "503"},
		{"localhost", mapping + "x.localhost", "", "006 spec.service", "503"},
		{"granted loopback", mapping + "localhost" + grant + "[127.0.0.1/32]", "", "", "localhost"},
		{"own ConsulResolver", consul + "[db.service.consul]", fromConsul, "010", podOfB + ":8080"},
		{"own ConsulResolver with a range", consul + "[db.service.consul, 10.20.0.0/24]", fromConsul, "010", "10.20.0.7:8080 " + podOfB + ":8080"},
		{"terminating endpoint without a Pod", mapping + "web", strings.Replace(endpointSlice("b/web", podOfA), "hostname:", "conditions: {ready: false, serving: true, terminating: true}, hostname:", 1), "", ""},
		{"embedded EndpointSlice", mapping + "web", embedded(endpointSlice("b/web", podOfA)), "", ""},
		{"embedded cluster IP", mapping + "made", embedded("{apiVersion: v1, kind: Service, metadata: {name: made, uid: u}, spec: {clusterIP: " + podOfA + ", ports: [{port: 80}]}}"), "011", ""},
		{"forged record of a Pod", mapping + "web", endpointSlice("b/web", podOfA) + endpointSlice("b/pod:"+podOfA, podOfA), "010", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := warm.Compile(asStored(t, tenantManifests(c.objects)+c.manifests).addTo(base))
			if got := reached(r, "7080 b.test/"); got != c.want || tenancyCodes(r) != c.codes {
				t.Errorf("connects to %q, want %q and %q\n%v", got, c.want, c.codes, r.Diagnostics)
			}
			expectColdResult(t, r)
		})
	}
}

func TestTenantEndpointsInFiles(t *testing.T) {
	const route = "Mapping b/x hostname: b.test, prefix: /, service: web\n"
	for service, want := range map[string]string{
		"Service b/web ports: [{port: 80}]":                       "10.20.0.7:8080 127.0.0.1:8080",
		"Service b/web ports: [{port: 80}], selector: {app: web}": "10.20.0.7:8080 " + podOfA + ":8080 127.0.0.1:8080",
	} {
		in := decodeTenantInput(t, tenantManifests(tenantPlatform+route+service)+endpointSlice("b/web", podOfA, "10.20.0.7", "127.0.0.1"))
		r := newTenantCompiler(tenancy.Enforce, nil).Compile(in.addTo(snapshot.Empty()))
		if got := reached(r, "7080 b.test/"); got != want || (tenancyCodes(r) == "010") == strings.Contains(want, podOfA) {
			t.Errorf("%s: connects to %q, want %q\n%v", service, got, want, r.Diagnostics)
		}
	}
}

func TestTenantBackendsWhilePodsCannotBeListed(t *testing.T) {
	objects := "Mapping b/x hostname: b.test, prefix: /, service: manual\nService b/manual clusterIP: 10.96.0.9, ports: [{port: 80}]\n" +
		"Mapping b/y hostname: b.test, prefix: /local/, service: 127.0.0.1"
	in := asStored(t, tenantManifests(objects)+endpointSlice("b/manual", podOfA))
	starting := in.addTo(tenantCluster(t)).Derive(nil, []snapshot.Ref{snapshot.PodList().Ref}, nil)
	forbidden := snapshot.Diagnostic{Severity: snapshot.Warning, Code: &snapshot.Code{ID: "CH-KUBE-001", Class: snapshot.Unresolved}, Object: snapshot.Ref{Kind: "Pod"}}
	c := newTenantCompiler(tenancy.Enforce, nil)
	c.Compile(starting)
	r := c.Compile(starting.Derive(nil, nil, []snapshot.Diagnostic{forbidden}))
	for request, want := range map[string]string{"7080 b.test/": "", "7080 b.test/local/": "503", "7080 a.test/any/": podOfA + ":8080"} {
		if got := reached(r, request); got != want {
			t.Errorf("%s connects to %q, want %q", request, got, want)
		}
	}
	if !slices.ContainsFunc(r.Diagnostics, func(d snapshot.Diagnostic) bool {
		return d.Object.String() == "Tenant/b" && d.Code.ID == "CH-TENANT-011"
	}) {
		t.Errorf("the Tenant has no warning: %v", r.Diagnostics)
	}
	expectColdResult(t, r)
}

func TestTenantGrantOfAServiceByDNSName(t *testing.T) {
	in := decodeTenantInput(t, tenantManifests("Tenant /b owner: b, namespaces: [b], backends: [www.example.com, '*.svc.cluster.local']"))
	if found := newTenantCompiler(tenancy.Enforce, nil).Compile(in.addTo(snapshot.Empty())).Diagnostics; len(found) != 1 || found[0].Path != "spec.backends[1]" {
		t.Errorf("got %v, want one warning about the second entry", found)
	}
}

//test:race
func TestTenantEndpointFastPath(t *testing.T) {
	const second = "10.244.0.9"
	s := asStored(t, tenantManifests("Mapping b/x hostname: b.test, prefix: /, service: web")+endpointSlice("b/web", podOfB)).addTo(tenantCluster(t))
	c := newTenantCompiler(tenancy.Enforce, nil)
	published := c.Compile(s)
	step := func(name string, next *snapshot.Snapshot, wantFast bool, wantChanged int, want string) {
		t.Helper()
		for _, r := range published.EndpointUpdates(next, next.Changes(s)) {
			if strings.Contains(string(r.Value), podOfA) {
				t.Errorf("%s: the update that overtakes a compile has another tenant's Pod", name)
			}
		}
		if changed, fast := c.Endpoints(next); fast != wantFast || len(changed) != wantChanged {
			t.Errorf("%s: fast path %t with %d resources", name, fast, len(changed))
		}
		s, published = next, c.Compile(next)
		if got := reached(published, "7080 b.test/"); got != want {
			t.Errorf("%s: connects to %q, want %q", name, got, want)
		}
		expectColdResult(t, published)
	}
	listing := func(addresses ...string) *snapshot.Snapshot {
		return asStored(t, endpointSlice("b/web", addresses...)).addTo(s)
	}
	one, both := podOfB+":8080", podOfB+":8080 "+second+":8080"
	step("new Pod", s.Derive([]*snapshot.Object{pod("b", second)}, nil, nil), true, 0, one)
	step("new endpoint", listing(podOfB, second), true, 1, both)
	step("the address moves to another tenant", s.Derive([]*snapshot.Object{pod("a", second)}, []snapshot.Ref{pod("b", second).Ref}, nil), false, 0, one)
	step("the Pod arrives after its endpoint", s.Derive([]*snapshot.Object{pod("b", second)}, nil, nil), false, 0, both)
	step("foreign endpoint", listing(podOfB, podOfA), false, 0, one)
	step("new endpoint next to a foreign one", listing(podOfB, podOfA, second), true, 1, both)

	// The next compile must not keep anything of a snapshot that the fast path declined and that was then superseded.
	if _, fast := c.Endpoints(listing(podOfB)); fast {
		t.Error("the fast path resolves a diagnostic")
	}
	expectColdResult(t, c.Compile(s))
}

// TestTenantReachesOnlyGrantedBackends checks every cluster of tenant b after random changes to its routes, Services, slices and Pods.
func TestTenantReachesOnlyGrantedBackends(t *testing.T) {
	templates := strings.Split(strings.NewReplacer(
		"$TO", "<web|web|other|other|web.a|other.b.svc|pod-0.other.b|10.96.0.1|10.96.0.2|"+podOfA+"|10.20.0.7|localhost|x.example.com|web.b.svc.example.com|10-244-0-1.b.pod>",
		"$TARGET", "targetRefs: [{group: getambassador.io, kind: Mapping, name: m}]",
	).Replace(`Mapping b/<m|k> hostname: b.test, prefix: /, service: $TO<||, resolver: pods|, dns_type: strict_dns|, shadow: true|, auto_host_rewrite: true>
TCPMapping b/m port: 7002, service: $TO
Ingress b/m ingressClassName: ours, defaultBackend: {service: {name: <web|other>, port: {number: 80}}}
<HTTPRoute|GRPCRoute|TLSRoute> b/m $PARENT, hostnames: [b.test], rules: [{backendRefs: [{name: <web|other>, port: 80}]}]
RoutePolicy b/m $TARGET, <externalAuth: {http: {url: 'http://$TO'}}|circuitBreaker: {maxRequests: 1}|loadBalancer: {type: LeastRequest}>
Service b/other <type: ExternalName, externalName: $TO|clusterIP: None, ipFamilies: [IPv4]|clusterIP: 10.96.0.4>, ports: [{port: 80}]`), "\n")
	const movable = "10.244.0.9"
	addresses := []string{podOfA, podOfB, podOfPlatform, movable, "10.20.0.7", "10.96.0.1", "127.0.0.1"}
	rng := rand.New(rand.NewPCG(12, 0))
	address := func() string { return addresses[rng.IntN(len(addresses))] }
	s, c, connected := tenantCluster(t), newTenantCompiler(tenancy.Enforce, nil), 0
	for step := range 1500 {
		switch rng.IntN(4) {
		case 0:
			s = asStored(t, endpointSlice([]string{"b/web", "b/other"}[rng.IntN(2)], address(), address())).addTo(s)
		case 1:
			s = s.Derive([]*snapshot.Object{pod([]string{"a", "b"}[rng.IntN(2)], movable)}, []snapshot.Ref{pod("a", movable).Ref, pod("b", movable).Ref}, nil)
		default:
			s = asStored(t, tenantManifests(randomLine(rng, templates))).addTo(s)
		}
		if c.Endpoints(s); rng.IntN(4) == 0 {
			continue // the next snapshot supersedes this one
		}
		r := c.Compile(s)
		for _, cluster := range r.Program.Clusters {
			if !slices.ContainsFunc(cluster.Origins, func(o ir.Origin) bool { return o.Namespace == "b" }) {
				continue
			}
			for _, to := range connections(r.Program, cluster) {
				host, _, _ := strings.Cut(to, ":")
				if connected++; host != podOfB && host != "10.20.0.7" && (host != movable || !s.HasPod("b", netip.MustParseAddr(movable))) {
					t.Fatalf("step %d: %v connects to %s", step, cluster.Origins, to)
				}
			}
		}
		if got := reached(r, "7080 a.test/any/"); got != podOfA+":8080" {
			t.Fatalf("step %d: tenant a's route connects to %q", step, got)
		}
		if step%10 == 0 {
			expectColdResult(t, r)
		}
	}
	if connected < 500 {
		t.Errorf("only %d connections were checked", connected)
	}
}

// BenchmarkTenantCluster measures single changes among 5,000 Services of a tenant, each with a route and two Pods.
func BenchmarkTenantCluster(b *testing.B) {
	const services = 5000
	address := func(i, n int) string { return fmt.Sprintf("10.%d.%d.%d", 100+n, i/256, i%256) }
	route := func(i, timeout int) string {
		return fmt.Sprintf("Mapping b/m%d hostname: b.test, prefix: /%[1]d/, service: s%[1]d, timeout_ms: %d\n", i, timeout)
	}
	service := func(i, port int) string {
		return fmt.Sprintf("Service b/s%d clusterIP: %s, ports: [{port: 80}, {name: other, port: %d}]\n", i, address(i, 9), port)
	}
	var manifests strings.Builder
	var pods []*snapshot.Object
	for i := range services {
		manifests.WriteString(tenantManifests(route(i, 1)+service(i, 81)) + endpointSlice(fmt.Sprint("b/s", i), address(i, 0), address(i, 1)))
		pods = append(pods, pod("b", address(i, 0)), pod("b", address(i, 1)))
	}
	base := asStored(b, manifests.String()).addTo(tenantCluster(b)).Derive(pods, nil, nil)
	for name, version := range map[string]func(int) string{
		"endpoints": func(n int) string { return endpointSlice("b/s7", address(7, n)) },
		"route":     func(n int) string { return tenantManifests(route(7, 2+n)) },
		"Service":   func(n int) string { return tenantManifests(service(7, 82+n)) },
	} {
		b.Run(name, func(b *testing.B) {
			s, c, versions := base, newTenantCompiler(tenancy.Enforce, nil), []tenantInput{asStored(b, version(0)), asStored(b, version(1))}
			c.Compile(s)
			for i := 0; b.Loop(); i++ {
				s = versions[i%2].addTo(s)
				if _, fast := c.Endpoints(s); !fast {
					c.Compile(s)
				}
				s.Forget()
			}
		})
	}
}
