package translators

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func webEndpointSlice(t *testing.T, address string) *snapshot.Object {
	t.Helper()
	return objecttest.Decode(t, "{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, addressType: IPv4, ports: [{port: 8080}], "+
		"metadata: {name: web-1, namespace: app, labels: {kubernetes.io/service-name: web}}, endpoints: [{addresses: ["+address+"]}]}")
}

func webEndpointsObject(t *testing.T, address string) *snapshot.Object {
	t.Helper()
	return objecttest.Decode(t, "{apiVersion: v1, kind: Endpoints, metadata: {name: web, namespace: app}, "+
		"subsets: [{addresses: [{ip: "+address+"}], ports: [{port: 8080}]}]}")
}

// webWith returns a snapshot with the Service app/web, a Mapping of the platform for its endpoints, and further objects.
func webWith(t *testing.T, objects ...*snapshot.Object) *snapshot.Snapshot {
	t.Helper()
	return withListener(t, append(objects,
		objectOf(t, "Service", "web", "ports: [{port: 80}]"),
		objectOf(t, "Mapping", "default/m", "hostname: '*', prefix: /m/, service: web.app, resolver: endpoint"))...)
}

func putInto(s *snapshot.Snapshot, objects ...*snapshot.Object) *snapshot.Snapshot {
	return s.Derive(objects, nil, nil)
}

func endpointsIn(sets ...*ir.EndpointSet) string {
	var all []string
	for _, set := range sets {
		for _, e := range set.Endpoints {
			all = append(all, fmt.Sprintf("%s:%d", e.Address, e.Port))
		}
	}
	return strings.Join(all, " ")
}

// tenantWith returns grants for one tenant, which may use 10.0.0.0/24.
func tenantWith(namespaces ...string) *tenancy.Grants {
	return tenancy.New(tenancy.Enforce, []string{"default"}, []*tenancy.Tenant{{Name: "shop", Namespaces: namespaces, Backends: []string{"10.0.0.0/24"}}})
}

func TestChangesThatTheEndpointFastPathLeavesToACompile(t *testing.T) {
	t.Parallel()
	grants := tenantWith("app")
	tenants := Options{Grants: func() *tenancy.Grants { return grants }}
	reading := func(read func(*snapshot.View)) Options {
		return Options{FrontEnds: []FrontEnd{widgets(func(_ *snapshot.Object, v *snapshot.View) *ir.Fragments {
			read(v)
			return nil
		})}}
	}
	podsError := []snapshot.Diagnostic{{Object: snapshot.Ref{Kind: "Pod"}, Code: &snapshot.Code{Class: snapshot.Unresolved}}}
	next := webEndpointSlice(t, "10.0.0.2")
	for _, c := range []struct {
		name     string
		options  Options
		change   *snapshot.Object
		findings []snapshot.Diagnostic
		isFast   bool
	}{
		{name: "EndpointSlice", change: next, isFast: true},
		{name: "Endpoints", change: webEndpointsObject(t, "10.0.0.2"), isFast: true},
		{name: "changed Wasm module", options: Options{Extender: &fixedOutput{isStale: true}}, change: next},
		{name: "a translation lists slices", options: reading(func(v *snapshot.View) { _ = slices.Collect(v.List(snapshot.KindEndpointSlice)) }), change: next},
		{name: "a translation reads the slice", options: reading(func(v *snapshot.View) { v.Get(snapshot.KindEndpointSlice, "app", "web-1") }), change: next},
		{name: "granted address", options: tenants, change: next, isFast: true},
		{name: "forbidden address", options: tenants, change: webEndpointSlice(t, "192.0.2.1")},
		{name: "Pods cannot be listed", options: tenants, change: next, findings: podsError},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			compiler := mappingCompiler(c.options)
			first := webWith(t, webEndpointSlice(t, "10.0.0.1"), widget("app/w"))
			compiler.Compile(first)
			if _, got := compiler.Endpoints(first.Derive([]*snapshot.Object{c.change}, nil, c.findings)); got != c.isFast {
				t.Errorf("got %t, want %t", got, c.isFast)
			}
		})
	}
	t.Run("Pods can be listed again", func(t *testing.T) {
		t.Parallel()
		compiler := mappingCompiler(tenants)
		first := webWith(t).Derive(nil, nil, podsError)
		compiler.Compile(first)
		if _, isFast := compiler.Endpoints(putInto(first, snapshot.PodList())); isFast {
			t.Error("the warning about Pods would stay")
		}
	})
}

func TestEndpointFastPathKeepsGeneratedObjects(t *testing.T) {
	t.Parallel()
	source := customObject(t, "example.com/v1", "App")
	output := generatedFrom(source, objecttest.Mapping(t, "generated", "/generated/", "web"))
	c := mappingCompiler(Options{Extender: &fixedOutput{Lowered: Lowered{Objects: []*snapshot.Object{output}}}})
	first := webWith(t, source, webEndpointSlice(t, "10.0.0.1"))
	name := c.Compile(first).Program.EndpointSets[0].Name
	next := putInto(first, webEndpointSlice(t, "10.0.0.2"))
	changed, _ := c.Endpoints(next)
	current := c.EndpointResources(slices.Values([]string{"unknown", name}))
	if len(changed) != 1 || len(current) != 1 || current[0].Version != changed[0].Version {
		t.Errorf("got the changes %v and the resources %v, want the same one", changed, current)
	}
	r := c.Compile(next)
	expectMappings(t, "next compile", r, "/generated/ /m/")
	if r.Admitted.Get(output.GroupKind(), output.Namespace, output.Name) == nil {
		t.Error("the generated object is no longer admitted")
	}
	if got := endpointsIn(r.Program.EndpointSets...); got != "10.0.0.2:8080" || r.Counts.Lowered != 0 {
		t.Errorf("got %q after %d translations", got, r.Counts.Lowered)
	}
}

func TestEndpointUpdatesDuringACompile(t *testing.T) {
	t.Parallel()
	slice := webEndpointSlice(t, "10.0.0.1")
	first := webWith(t, slice)
	r := mappingCompiler(Options{}).Compile(first)
	withoutSlice := *r
	withoutSlice.Admitted = r.Admitted.Derive(nil, []snapshot.Ref{slice.Ref}, nil)
	moved := putInto(first, webEndpointSlice(t, "10.0.0.2"))
	for _, c := range []struct {
		name   string
		result *Result
		next   *snapshot.Snapshot
		want   int
	}{
		{"new address", r, moved, 1},
		{"the Service changes too", r, putInto(moved, objectOf(t, "Service", "web", "ports: [{port: 81}]")), 0},
		{"the slice was rejected", &withoutSlice, moved, 0},
	} {
		if got := c.result.EndpointUpdates(c.next, c.next.Changes(first)); len(got) != c.want {
			t.Errorf("%s: got %d updates, want %d", c.name, len(got), c.want)
		}
	}
}

func TestResultWithNewerEndpoints(t *testing.T) {
	t.Parallel()
	first := webWith(t)
	r := mappingCompiler(Options{}).Compile(first)
	fromModule := &ir.EndpointSet{Name: "wasm", Endpoints: []ir.Endpoint{{Address: "192.0.2.1", Port: 80}}}
	r.Program.EndpointSets = append(slices.Clip(r.Program.EndpointSets), fromModule)
	for _, o := range []*snapshot.Object{webEndpointSlice(t, "10.0.0.2"), webEndpointsObject(t, "10.0.0.2")} {
		if got, want := endpointsIn(r.WithEndpoints(putInto(first, o)).Program.EndpointSets...), "10.0.0.2:8080 192.0.2.1:80"; got != want {
			t.Errorf("%s: got %q, want %q", o.Kind, got, want)
		}
	}
	if r.WithEndpoints(putInto(first, widget("app/w"))) != r {
		t.Error("another kind changes the result")
	}
}

func TestEndpointsOfARequest(t *testing.T) {
	t.Parallel()
	s := snapshotWith(
		objecttest.WithSpec(snapshot.KindService, "unreadable", nil),
		objecttest.WithSpec(snapshot.KindService, "web", &snapshot.Service{Ports: []snapshot.ServicePort{{Name: "a", Port: 80}, {Name: "b", Port: 81}, {Name: "dns", Port: 80, Protocol: "UDP"}}}),
		objecttest.WithSpec(snapshot.KindEndpointSlice, "web-1", &snapshot.EndpointSlice{
			Service: "web", Ports: []snapshot.EndpointPort{{Name: "a", Port: 1}, {Name: "b", Port: 2}, {Name: "dns", Port: 3, Protocol: "UDP"}},
			Endpoints: []snapshot.Endpoint{
				{Addresses: []string{"10.0.0.1"}, Ready: true, Hostname: "web-0"},
				{Addresses: []string{"192.0.2.1"}, Ready: true},
				{Addresses: []string{"10.0.0.3"}, Serving: true, Hostname: "starting"},
			},
		}))
	for _, c := range []struct {
		name    string
		request ir.EndpointRequest
		grants  *tenancy.Grants
		want    string
	}{
		{"UDP", ir.EndpointRequest{Service: "web", Port: 80, UDP: true}, nil, "10.0.0.1:3 192.0.2.1:3"},
		{"one Pod", ir.EndpointRequest{Service: "web", Port: 80, Pod: "web-0"}, nil, "10.0.0.1:1"},
		{"neither ready nor terminating", ir.EndpointRequest{Service: "web", Port: 80, Pod: "starting"}, nil, ""},
		{"unreadable Service", ir.EndpointRequest{Service: "unreadable", Port: 80}, nil, ""},
		{"resolver of a tenant", ir.EndpointRequest{Service: "web", Resolver: ir.Origin{Name: "consul"}}, tenantWith("app"), "10.0.0.1:1 10.0.0.1:2 10.0.0.1:3"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			c.request.Namespace = "app"
			table := newEndpointTable(false)
			table.grants = c.grants
			// The request replaces another one with the same name.
			table.update(s, []*ir.EndpointRequest{{Namespace: "app", Service: "web", Port: 80}}, nil)
			if got := endpointsIn(table.update(s, []*ir.EndpointRequest{&c.request}, nil)...); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
			if notes := table.ignoredDistributions(s); len(notes) > 0 {
				t.Errorf("got %v", notes)
			}
		})
	}
}

func TestSwitchToTheStandbyChangesAnEndpointSet(t *testing.T) {
	t.Parallel()
	if sameEndpoints(&ir.EndpointSet{}, &ir.EndpointSet{FromStandby: true}) {
		t.Error("the sets count as equal")
	}
}

func TestOnlyHashingClustersOfServicesIgnoreZones(t *testing.T) {
	t.Parallel()
	p := &ir.Program{Clusters: []*ir.Cluster{
		{LoadBalancer: "maglev", Discovery: ir.DiscoveryEDS, EndpointSet: "a", Service: "web"},
		{LoadBalancer: "maglev", Discovery: ir.DiscoveryEDS, EndpointSet: "consul"},
		{LoadBalancer: "maglev", Discovery: ir.DiscoveryStrictDNS, Service: "web"},
	}}
	out, requests := new(zoneCopies).adapt(p, []*ir.EndpointRequest{{Name: "a"}, {Name: "consul"}})
	if !slices.Equal(out.Clusters[1:], p.Clusters[1:]) {
		t.Errorf("got %+v and %+v", out.Clusters[1], out.Clusters[2])
	}
	if len(requests) != 3 || !requests[1].AllZones || requests[1].Name != out.Clusters[0].EndpointSet {
		t.Errorf("got %d requests, want one more for the first cluster", len(requests))
	}
}
