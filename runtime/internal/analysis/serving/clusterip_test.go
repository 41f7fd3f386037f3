package serving

import (
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestMissingEndpointsNameRoutingOnlyWhereItCanHelp(t *testing.T) {
	t.Parallel()
	service := func(spec string) string {
		return "---\n{apiVersion: v1, kind: Service, metadata: {name: far, namespace: app}, spec: {ports: [{port: 80}], " + spec + "}}\n---\n"
	}
	slice := func(endpoints string) string {
		return "---\n{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, addressType: IPv4, ports: [{port: 80}], endpoints: [" + endpoints + "], " +
			"metadata: {name: far, namespace: app, labels: {kubernetes.io/service-name: far}}}\n---\n"
	}
	policy := func(name, spec string) string {
		return objecttest.Manifest("RoutePolicy", name, "targetRefs: [{group: "+gatewayGroup+", kind: HTTPRoute, name: r}], "+spec)
	}
	route := strings.Replace(httpRoute("r", "a.test", "/i"), "name: web", "name: far", 1)
	far := service("clusterIP: 10.96.0.9") + slice("")
	tenant := objecttest.Manifest("Tenant", "/shop", "namespaces: [app], hosts: ['*.test']")
	ingress := ingressFor("r", "far", "a.test") + objecttest.Manifest("RoutePolicy", "p",
		"targetRefs: [{group: networking.k8s.io, kind: Ingress, name: r}], backend: {routing: Endpoints}")
	for name, c := range map[string]struct {
		manifests string
		want      bool
		// isIneffective means that the compiler ignores the setting.
		isIneffective bool
	}{
		"an Ingress":           {manifests: ingress + far, want: true},
		"an HTTPRoute":         {manifests: route + far, want: true},
		"no EndpointSlice":     {manifests: route + service("clusterIP: 10.96.0.9"), want: true},
		"an unready pod":       {manifests: route + service("") + slice("{addresses: [10.0.0.1], conditions: {ready: false}}")},
		"the cluster IP":       {manifests: route + far + policy("p", "backend: {routing: Service}")},
		"a headless Service":   {manifests: route + service("clusterIP: None") + slice(""), isIneffective: true},
		"a tenant's Service":   {manifests: route + far + tenant, isIneffective: true},
		"a load balancer":      {manifests: route + far + policy("p", "loadBalancer: {type: LeastRequest}"), isIneffective: true},
		"explicit round robin": {manifests: route + far + policy("p", "loadBalancer: {type: RoundRobin}"), isIneffective: true},
		"a slow start":         {manifests: route + far + policy("p", "backend: {slowStart: 10s}"), isIneffective: true},
		"outlier detection":    {manifests: route + far + policy("p", "outlierDetection: {}"), isIneffective: true},
		"an empty standby":     {manifests: route + far + policy("p", "backend: {standby: {name: web, port: 80}}"), isIneffective: true},
		"session persistence":  {manifests: route + far + policy("p", "sessionPersistence: {cookie: s}"), isIneffective: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := compile(t, c.manifests)
			e := NewExplainer(r)
			incidents := e.t.Incidents(e.t.Routes(), time.Now())
			if len(incidents) != 1 {
				t.Fatalf("the incidents are %v, and the diagnostics %v", incidents, r.Diagnostics)
			}
			o, url := routeObjects(r.Snapshot)[0], "http://a.test:8081/i"
			if o.Kind == "Ingress" {
				url = "http://a.test:8080/i"
			}
			for place, got := range map[string]string{
				"incident": incidents[0].Text(), "object": strings.Join(e.Object(o), "\n"), "request": explain(t, r, url),
			} {
				if !strings.Contains(got, "no ready endpoints") || strings.Contains(got, "backend.routing: Service") != c.want {
					t.Errorf("the %s has %q; it should name the setting: %t", place, got, c.want)
				}
			}
			if o.Kind == "Ingress" {
				return
			}
			backends := NewExplainer(compile(t, c.manifests+policy("q", "backend: {routing: Service}"))).t.Backends()
			if got := backends[0].Cluster.Discovery; (got == ir.DiscoveryEDS) != c.isIneffective {
				t.Errorf("with the setting, the discovery is %s", got)
			}
		})
	}
}
