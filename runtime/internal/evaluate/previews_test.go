package evaluate

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
)

func (c *sharedCluster) removeLine(text string) {
	c.objects = c.objects.Derive(nil, []snapshot.Ref{objecttest.Decode(c.t, "---\n"+text).Ref}, nil)
}

func TestSelectedNamespaceCostsOnlyItsTenant(t *testing.T) {
	t.Parallel()
	for _, kind := range routeKinds {
		t.Run(kind, func(t *testing.T) {
			c := newSharedCluster(t, false)
			c.put(policyLine("all", "admission", "match: {kinds: ["+kind+"]}", `warn contains "old" if input.namespace.labels.old`))
			c.addTeams(kind, 3, "remove")
			c.put(teamRoute(kind, "team0/r19", "r19.team0.test", "/api", "r19")) // A denied route would be retried.
			c.evaluate()
			evaluations := func() int64 { return c.counts.Evaluated.Load() + c.counts.Routes.Load() }
			for _, change := range []func(string){c.put, c.removeLine} {
				before := evaluations()
				change(line("Namespace", "/preview, labels: {team: team1}", ""))
				r := c.evaluate()
				// The Tenant has 20 routes and 2 RoutePolicies. Each front end also has its global configuration.
				const translated, evaluated = 20 + 2 + 4, 2 * 20
				if got := evaluations() - before; got != evaluated || r.Counts.Lowered != translated || r.Counts.EndpointSets > 20 {
					t.Errorf("%d evaluations, %+v", got, r.Counts)
				}
			}
		})
	}
}

// previewTenants select namespaces by the label "team". Namespace c has no Tenant.
var previewTenants = line("Tenant", "/a", "owner: o, hosts: ['*.a.test'], ports: [9000], namespaces: [a], namespaceSelector: {team: a}") +
	line("Tenant", "/b", "owner: o, hosts: ['*.b.test'], namespaces: [b], namespaceSelector: {team: b}, backends: [dns.p, 'p/alias'], limits: {Host: 1, HTTPRoute: 1}")

// ownerDependencies are sets of objects whose result depends on the owner of namespace p, each in another way.
func ownerDependencies() map[string]string {
	mapping := func(id, host, fields string) string {
		return line("Mapping", id, fmt.Sprintf("hostname: %s, prefix: /%s, %s", host, id, fields))
	}
	host := func(id, name string) string {
		return line("Host", id, "hostname: "+name+", requestPolicy: {insecure: {action: Route}}")
	}
	// The slice lists a Pod of namespace p.
	service := func(namespace string) string {
		return line("Service", namespace+"/web", onePort) + "{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: web, namespace: " + namespace +
			", labels: {kubernetes.io/service-name: web}}, addressType: IPv4, ports: [{port: 80}], endpoints: [{addresses: [10.0.0.1]}]}\n"
	}
	all := map[string]string{
		"a backend":    service("p") + mapping("a/near", "w.a.test", "service: web.p") + mapping("b/far", "w.b.test", "service: web.p"),
		"a short name": mapping("b/short", "w.b.test", "service: dns.p"),
		"an ExternalName": line("Service", "p/alias", "type: ExternalName, externalName: example.com, "+onePort) +
			mapping("b/alias", "w.b.test", "service: alias.p.svc"),
		"a granted Service": line("Service", "p/alias", onePort) + mapping("b/alias", "w.b.test", "service: alias.p.svc"),
		"a Pod":             service("a") + teamRoute("HTTPRoute", "a/pod", "pod.a.test", "/", "web"),
		"a resolver":        line("KubernetesEndpointResolver", "p/own", "") + service("c") + mapping("c/resolved", "c.test", "service: web, resolver: own"),
		"a TLSContext":      line("TLSContext", "p/own", "sni: own.test") + mapping("c/secure", "c.test", "service: web, tls: own"),
		"a wildcard":        teamRoute("Ingress", "c/wide", "'*.c.test'", "/", "web") + teamRoute("Ingress", "p/narrow", "n.c.test", "/n", "web"),
		"limits": host("p/second", "p.b.test") + host("b/first", "h.b.test") +
			teamRoute("HTTPRoute", "b/first", "w.b.test", "/", "web") + teamRoute("HTTPRoute", "p/second", "p.b.test", "/", "web"),
		"a Module": line("Module", "p/ambassador", "config: {ip_allow: [{peer: 192.0.2.0/24}]}") + mapping("a/open", "w.a.test", "service: web"),
		"a Listener": line("Listener", "a/own", "port: 9000, protocol: HTTP, securityModel: INSECURE, hostBinding: {namespace: {from: ALL}}") +
			host("p/bound", "bound.a.test"),
		"a Gateway": line("Gateway", "p/own", "gatewayClassName: c, listeners: [{name: a, port: 8081, protocol: HTTP, hostname: g.a.test}, "+
			"{name: b, port: 8081, protocol: HTTP, hostname: g.b.test}]"),
		"a platform guard": line("RoutePolicy", "default/all", "targetSelectors: [{tenants: [a]}], ipAllow: [192.0.2.0/24]") +
			mapping("p/selected", "w.a.test", "service: web"),
		"a host's settings": host("a/shared", "s.a.test") + mapping("p/guest", "s.a.test", "service: web") +
			line("RoutePolicy", "a/host", "targetRefs: [{group: getambassador.io, kind: Host, name: shared}], timeouts: {request: 7s}"),
		"a tenant's policy": mapping("p/checked", "w.a.test", "service: web") + mapping("a/checked", "w.a.test", "service: web") +
			line("Policy", "a/own", fmt.Sprintf("rego: %q", "package chancery.tenants.a.own\nwarn contains json.marshal(data.chancery.index.counts) if input.route.hosts")),
		"input.tenant": mapping("a/echo", "w.a.test", "service: web") +
			policyLine("tenant", "route", "", `deny contains "large" if { input.origin.name == "echo"; count(input.tenant.namespaces) > 1 }`) +
			policyLine("echo", "admission", "match: {kinds: [Mapping]}", `warn contains json.marshal(input.tenant) if true`),
	}
	for _, kind := range routeKinds {
		name := strings.ToLower(kind)
		all["its "+kind] = service("p") + teamRoute(kind, "p/own", name+".a.test", "/", "web") +
			teamPolicy(kind, "p/"+name, "own", "localRateLimit: {requests: 5, unit: Minute}")
	}
	for _, entry := range []string{"tenants.a", "namespaces.p", "counts.a", `services["p/web"]`, `ranks["Host/z/last"]`, `hosts["i.test"]`, `host_claims["i.test"]`} {
		name := strings.ReplaceAll(entry[:5], "_", "")
		rule := "warn contains json.marshal(data.chancery.index." + entry + ") if true"
		all["index."+entry] = service("p") + host("p/indexed", "i.test") + host("z/last", "z.test") + mapping("c/reader", "c.test", "service: web") +
			policyLine(name, "admission", "match: {namespaces: [c]}", rule) + policyLine(name+"2", "route", "match: {namespaces: [c]}", rule)
	}
	return all
}

func newPreviewCluster(t *testing.T, mode string) *sharedCluster {
	c := newSharedCluster(t, true)
	c.config.Settings.Tenancy, c.config.Settings.TrafficAttribution = mode, mode == "strict"
	c.Compiler = c.config.NewCompiler()
	c.put(previewTenants)
	c.objects = c.objects.Derive([]*snapshot.Object{snapshot.PodAddress("p", netip.MustParseAddr("10.0.0.1"))}, nil, nil)
	return c
}

// assign labels the namespace for a team, or deletes it if team is "".
func (c *sharedCluster) assign(namespace, team string) {
	if team == "" {
		c.removeLine(line("Namespace", "/"+namespace, ""))
	} else {
		c.put(line("Namespace", "/"+namespace+", labels: {team: "+team+"}", ""))
	}
}

func (c *sharedCluster) expectFreshOutcome(t *testing.T, event string) []string {
	t.Helper()
	fresh := newPreviewCluster(t, c.config.Settings.Tenancy)
	fresh.objects = c.objects
	got, want := outcomeOf(c.evaluate()), outcomeOf(fresh.evaluate())
	if !slices.Equal(got, want) {
		t.Fatalf("%s\nonly incremental: %q\nonly fresh: %q", event, linesNotIn(want, got), linesNotIn(got, want))
	}
	return got
}

//test:norace
func TestMovedNamespaceUpdatesItsReaders(t *testing.T) {
	t.Parallel()
	for name, objects := range ownerDependencies() {
		t.Run(name, func(t *testing.T) {
			c := newPreviewCluster(t, "enforce")
			c.put(objects)
			first, differs := outcomeOf(c.evaluate()), false
			for _, team := range []string{"a", "", "none", "a", "b", "none"} {
				c.assign("p", team)
				now := c.expectFreshOutcome(t, "p gets team "+team)
				differs = differs || !slices.Equal(first, now)
			}
			if !differs {
				t.Errorf("the owner has no effect on %q", first)
			}
		})
	}
}

// Namespaces and their objects change in any order, and also in one batch.
//
//test:norace
func TestPreviewsEqualAFreshCompile(t *testing.T) {
	t.Parallel()
	var objects []string
	for _, lines := range ownerDependencies() {
		objects = slices.AppendSeq(objects, strings.Lines(lines))
	}
	slices.Sort(objects)
	objects = slices.Compact(objects)
	for seed := range uint64(testenv.Effort(3, 3, 24)) {
		mode := []string{"enforce", "strict", "warn"}[seed%3]
		t.Run(fmt.Sprint(mode, " ", seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 2))
			pick := func(values ...string) string { return values[rng.IntN(len(values))] }
			c := newPreviewCluster(t, mode)
			for range objects {
				c.put(pick(objects...))
			}
			for step := range testenv.Effort(15, 30, 100) {
				event := fmt.Sprintln("step", step)
				for range rng.IntN(3) {
					namespace, team := pick("p", "p", "p", "c", "default"), pick("a", "b", "none", "")
					c.assign(namespace, team)
					event += fmt.Sprintln(namespace, "gets team", team)
				}
				for range rng.IntN(3) {
					removed, added := pick(objects...), pick(objects...)
					c.removeLine(removed)
					c.put(added)
					event += "delete " + removed + "put " + added
				}
				c.expectFreshOutcome(t, event)
			}
		})
	}
}
