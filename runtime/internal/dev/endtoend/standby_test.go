package endtoend

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

func TestStandbyTakesOverUnderTraffic(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s, web, spare := guardedSite{t, porttest.Free(t, 2)}, newBackend(t, "web", nil), newBackend(t, "spare", nil)
		webService, slice, _ := strings.Cut(service("web", web), "---\n")
		virtual := fmt.Sprintf("{apiVersion: v1, kind: Service, metadata: {name: virtual, namespace: app}, spec: {clusterIP: 127.0.0.1, ports: [{port: %d}]}}\n", spare.port)
		toVirtual := strings.NewReplacer(": 80", fmt.Sprint(": ", spare.port), "service: virtual", fmt.Sprintf("service: 'virtual:%d'", spare.port))
		g := start(t, map[string]string{"slice.yaml": slice, "all.yaml": join(s.listeners(), patientModule, webService, service("spare", spare), virtual,
			routeOfEachKind("shop", "web"), policyOnEachKind("shop", "backend: {standby: {name: spare, port: 80}}"),
			routeOfEachKind("wrong", "web"), policyOnEachKind("wrong", "ipAllow: [127.0.0.0/8]", "backend: {standby: {name: spare, port: 81}}"),
			toVirtual.Replace(routeOfEachKind("mesh", "virtual")), policyOnEachKind("mesh", "backend: {routing: Service}"))}, args...)
		s.await("/shop", 200)
		s.await("/mesh", 200) // The Service has no endpoints.
		lastUpdates := func() []string {
			dump := slices.Concat(dumpedResources(t, g, "dynamic_route_configs"), dumpedResources(t, g, "dynamic_active_clusters"))
			return regexp.MustCompile(`"last_updated": ".*"`).FindAllString(string(dump), -1)
		}
		before, fast := lastUpdates(), g.metric("chancery_endpoint_updates_total")
		defer s.traffic("/shop", func(status int) bool { return status == 200 })()
		const pod = "{addresses: [127.0.0.1]}"
		for _, step := range []struct {
			endpoints string
			want      *backend
			// withoutStandby is the status of the route whose standby has an error.
			withoutStandby int
		}{
			{"{addresses: [127.0.0.1], conditions: {ready: false, serving: true, terminating: true}}", spare, 200},
			{"", spare, 503},
			{pod, web, 200},
		} {
			g.write("slice.yaml", strings.Replace(slice, pod, step.endpoints, 1))
			s.await("/wrong", step.withoutStandby)
			for _, kind := range routeKinds {
				testenv.Eventually(t, kind+" reaches "+step.want.name, func() bool { return s.get(kind, "/shop").echo.Backend == step.want.name })
			}
		}
		testenv.Eventually(t, "the fast path", func() bool { return g.metric("chancery_endpoint_updates_total") > fast })
		if after := lastUpdates(); len(before) == 0 || !slices.Equal(before, after) {
			t.Errorf("routes or clusters were updated:\n%v\n%v", before, after)
		}
	})
}
