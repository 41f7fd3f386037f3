package deploy_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/client-go/rest"

	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

const (
	mappingsResource      = "mappings.getambassador.io"
	routePoliciesResource = "routepolicies.chancery.dev"
)

// guardedRoutes is a namespace for Mappings, and for RoutePolicies that reject the test's requests to them.
type guardedRoutes struct {
	t         *testing.T
	cluster   *kubetest.Cluster
	client    *kubetest.Client
	namespace string
	port      int
}

func newGuardedRoutes(t *testing.T) *guardedRoutes {
	f := &guardedRoutes{t: t}
	f.cluster, f.client, f.namespace, f.port = newFixture(t)
	f.client.Apply(ownCRDs(t))
	f.client.Apply(fmt.Sprintf(`{apiVersion: v1, kind: Service, metadata: {name: web, namespace: %s},
		spec: {clusterIP: None, ports: [{name: http, port: 80}]}}`, f.namespace))
	f.moveBackend("web")
	return f
}

// moveBackend replaces the endpoint of all routes with a backend that responds with the name.
func (f *guardedRoutes) moveBackend(name string) {
	address, port := backend(f.t, name)
	f.client.Apply(fmt.Sprintf(`{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, addressType: IPv4,
		metadata: {name: web, namespace: %s, labels: {kubernetes.io/service-name: web}},
		ports: [{name: http, port: %d}], endpoints: [{addresses: [%s]}]}`, f.namespace, port, address))
}

func (f *guardedRoutes) route(name string) string {
	return fmt.Sprintf(`{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: %s, namespace: %s},
		spec: {hostname: "*", prefix: /%[1]s/, service: "web:80", resolver: endpoint}}`, name, f.namespace)
}

func (f *guardedRoutes) guard(name string) string {
	return fmt.Sprintf(`{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: %s, namespace: %s},
		spec: {targetRefs: [{group: getambassador.io, kind: Mapping, name: %[1]s}], ipAllow: [198.51.100.0/24]}}`, name, f.namespace)
}

func (f *guardedRoutes) start(config *rest.Config) *gateway {
	g := entrypoint(f.t, config, f.port, "--single-namespace", "--namespace", f.namespace, "--update-status=false", "--shutdown-grace", "0s")
	g.ready()
	return g
}

// expectRejections requests the paths until stop is called. Any status but 403 and 404 fails the test.
func (g *gateway) expectRejections(paths ...string) (stop func()) {
	ctx, cancel := context.WithCancel(g.t.Context())
	var requesting sync.WaitGroup
	requesting.Go(func() {
		for ; ctx.Err() == nil; testenv.PaceTraffic() {
			for _, path := range paths {
				if status, body := g.get(path); status != 403 && status != 404 {
					g.t.Errorf("%s returns %d %q", path, status, body)
					return
				}
			}
		}
	})
	stop = func() { cancel(); requesting.Wait() }
	g.t.Cleanup(stop)
	return stop
}

// During an outage, a guard is stored before its route, and another route is deleted before its guard. Either kind resumes last.
func TestReconnectServesNoRouteWithoutItsGuard(t *testing.T) {
	f := newGuardedRoutes(t)
	proxy, config := kubetest.NewProxy(t, f.cluster), f.cluster.Config()
	network := newLink(t, strings.TrimPrefix(proxy.URL, "https://"))
	config.Host = "https://" + network.address
	g := f.start(config)
	isWatched := func(resource string) func() bool {
		return func() bool { return slices.Contains(proxy.Watches(), resource) }
	}
	for i, order := range [][2]string{{mappingsResource, routePoliciesResource}, {routePoliciesResource, mappingsResource}} {
		early, late := order[0], order[1]
		removed, added := fmt.Sprint("removed", i), fmt.Sprint("added", i)
		f.client.Apply(f.guard(removed) + "\n---\n" + f.route(removed))
		g.awaitResponse("/"+removed+"/", 403, "")
		stop := g.expectRejections("/"+removed+"/", "/"+added+"/")

		network.cut()
		testenv.Eventually(t, "the watches end", func() bool { return len(proxy.Watches()) == 0 })
		f.client.Apply(f.guard(added) + "\n---\n" + f.route(added))
		f.client.Delete(f.route(removed))
		f.client.Delete(f.guard(removed))

		proxy.Inject(only(http.StatusTooManyRequests, late))
		network.reconnect()
		testenv.Eventually(t, early+" resumes", isWatched(early))
		time.Sleep(2 * time.Second) // long enough for a wrong configuration to reach Envoy
		proxy.Inject(nil)
		g.awaitResponse("/"+added+"/", 403, "")
		g.awaitResponse("/"+removed+"/", 404, "")
		stop()
	}
}

func TestForbiddenKindStopsNoOtherUpdate(t *testing.T) {
	f := newGuardedRoutes(t)
	allowEmissaryKinds := func(kinds string) {
		f.client.Apply(fmt.Sprintf(`{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: %[1]s}, rules: [
  {apiGroups: ["", discovery.k8s.io, networking.k8s.io, coordination.k8s.io, apiextensions.k8s.io, chancery.dev, gateway.networking.k8s.io],
   resources: ["*"], verbs: ["*"]},
  {apiGroups: [getambassador.io], resources: [%[2]s], verbs: [get, list, watch]}]}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRoleBinding, metadata: {name: %[1]s},
 roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: %[1]s}, subjects: [{kind: User, name: %[1]s}]}`, f.namespace, kinds))
	}
	allowEmissaryKinds(`"*"`)
	f.client.Allows(f.namespace, f.namespace, "watch", "getambassador.io", "hosts")
	proxy, config := kubetest.NewProxy(t, f.cluster), f.cluster.Config()
	config.Host, config.Impersonate.UserName = proxy.URL, f.namespace
	g := f.start(config)

	allowEmissaryKinds("mappings")
	testenv.Eventually(t, "the API server rejects the next watch", func() bool {
		// A change of RBAC ends no open watch.
		proxy.Inject(only(http.StatusGone, "hosts.getambassador.io"))
		proxy.Inject(nil)
		return strings.Contains(g.log.String(), "CH-KUBE-001")
	})
	for i := range 3 {
		route, pod := fmt.Sprint("route", i), fmt.Sprint("pod", i)
		f.client.Apply(f.route(route))
		g.awaitResponse("/"+route+"/", 200, "")
		f.moveBackend(pod)
		g.awaitResponse("/"+route+"/", 200, pod)
	}
	if g.metric("chancery_api_server_stale_seconds") == 0 {
		t.Error("the kind is no longer forbidden, so the test is inconclusive")
	}
}
