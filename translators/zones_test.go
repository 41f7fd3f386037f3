package translators_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func zoneCompiler() *translators.Compiler {
	return translators.New(translators.Options{FrontEnds: frontEnds(), ZoneRouting: true})
}

// hintedSlice returns a slice with the endpoints 10.0.0.1 and so on. Each is "zone:hint,hint", and may have more fields after a space.
func hintedSlice(endpoints ...string) string {
	var entries []string
	for i, e := range endpoints {
		e, fields, _ := strings.Cut(e, " ")
		zone, hints, _ := strings.Cut(e, ":")
		if hints != "" {
			hints = "{name: " + strings.ReplaceAll(hints, ",", "}, {name: ") + "}"
		}
		entries = append(entries, fmt.Sprintf("{addresses: [10.0.0.%d], zone: %s, hints: {forZones: [%s]}, %s}", i+1, zone, hints, fields))
	}
	return sliceOf("web", "IPv4", "{name: web, port: 1}", strings.Join(entries, ", "))
}

// priorities describes an endpoint set for a proxy in zone a, as "last byte of the address:priority".
func priorities(t *testing.T, set *ir.Resource) string {
	var m endpointv3.ClusterLoadAssignment
	if err := proto.Unmarshal(envoy.PreferZone(set, "a").Value, &m); err != nil {
		t.Fatal(err)
	}
	var words []string
	for _, group := range m.Endpoints {
		for _, e := range group.LbEndpoints {
			words = append(words, fmt.Sprint(strings.TrimPrefix(e.GetEndpoint().GetAddress().GetSocketAddress().Address, "10.0.0."), ":", group.Priority))
		}
	}
	slices.Sort(words)
	return strings.Join(words, " ")
}

func TestZoneHintsBecomePrioritiesOnTheFastPath(t *testing.T) {
	t.Parallel()
	const notReady, terminating = " conditions: {ready: false}", " conditions: {ready: false, serving: true, terminating: true}"
	for _, c := range []struct {
		endpoints []string
		want      string
	}{
		{[]string{"a:a", "b:b", "c:c"}, "1:0 2:1 3:1"},
		{[]string{"a:b", "b:a", "b:b"}, "1:1 2:0 3:1"},
		{[]string{"a:a", "b:b,a", "c:c"}, "1:0 2:0 3:1"},
		{[]string{"a:a", "b:b", "c:"}, "1:0 2:0 3:0"},
		{[]string{"a:a", "b:b", "c:" + notReady}, "1:0 2:1"},
		{[]string{"a:a" + notReady, "b:b", "c:c"}, "2:0 3:0"},
		{[]string{"a:a" + terminating, "b:b" + terminating}, "1:0 2:0"},
	} {
		for api, input := range routesToWeb {
			compiler, s := zoneCompiler(), load(t, "in.yaml", input+servicesNamed("web")+hintedSlice("a:c", "b:c", "c:c"))
			first := compiler.Compile(s)
			objects, _ := parse(t, "in.yaml", hintedSlice(c.endpoints...))
			next := s.Derive(objects, nil, nil)
			early := first.EndpointUpdates(next, next.Changes(s))
			changed, fast := compiler.Endpoints(next)
			if !fast || len(changed) != 1 || len(early) != 1 || early[0].Version != changed[0].Version {
				t.Fatalf("%s %v: fast path %v with %d and %d sets", api, c.endpoints, fast, len(changed), len(early))
			}
			if got := priorities(t, changed[0]); got != c.want {
				t.Errorf("%s %v: got %s, want %s", api, c.endpoints, got, c.want)
			}
		}
	}
}

func TestOnlyZoneRoutingChangesTheConfiguration(t *testing.T) {
	t.Parallel()
	input := routesToWeb["HTTPRoute"] + manifestOf("Service", "web", "ports: [{name: web, port: 80}], trafficDistribution: PreferClose") +
		policyManifest("p", "HTTPRoute/r", "retry: {}, outlierDetection: {}")
	hinted, plain := load(t, "in.yaml", input+hintedSlice("a:a", "b:b")), load(t, "in.yaml", input+hintedSlice("a:", "b:"))
	off, on := newCompiler().Compile(hinted), zoneCompiler().Compile(hinted)
	if d := differences(bytesOf(t, off), bytesOf(t, newCompiler().Compile(plain))); d != "" {
		t.Errorf("hints change the configuration:\n%s", d)
	}
	describe := func(r *translators.Result) string {
		c := ir.Find(r.Program.Clusters, routeNamed(t, r, "r").Forward.Clusters[0].Cluster)
		leavesZone := bytes.Contains(r.Resources[ir.TypeRouteConfig][0].Value, []byte("previous_priorities"))
		return fmt.Sprint(c.OutlierDetection.MaxEjectionPercent, leavesZone, reportsCode(r, "CH-CLUSTER-018"))
	}
	if got := describe(off) + ", " + describe(on); got != "0 false true, 50 true false" {
		t.Errorf("got %s", got)
	}
}

func TestHashLoadBalancersIgnoreZones(t *testing.T) {
	t.Parallel()
	input := routesToWeb["HTTPRoute"] + hintedSlice("a:a", "b:b") + routeOf("HTTPRoute", "hashed", "hostnames: [h.test], rules: [{"+toWeb+"}]") +
		policyManifest("p", "HTTPRoute/hashed", "loadBalancer: {type: Maglev, header: x-user}, outlierDetection: {maxEjectionPercent: 20}")
	compiler, s := zoneCompiler(), load(t, "in.yaml", input)
	r := compiler.Compile(s)
	for name, want := range map[string]string{"r": "1:0 2:1", "hashed": "1:0 2:0"} {
		c := ir.Find(r.Program.Clusters, routeNamed(t, r, name).Forward.Clusters[0].Cluster)
		if got := priorities(t, ir.Find(r.Resources[ir.TypeEndpoint], c.EndpointSet)); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
		if d := c.OutlierDetection; d != nil && d.MaxEjectionPercent != 20 {
			t.Errorf("maxEjectionPercent is %d", d.MaxEjectionPercent)
		}
	}
	if again := compiler.Compile(s).Counts; again.Emitted != 0 || again.EndpointSets != 0 {
		t.Errorf("a compile without changes has the counts %+v", again)
	}
}
