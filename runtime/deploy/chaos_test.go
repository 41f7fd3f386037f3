package deploy_test

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/chancery-gateway/chancery/runtime/deploy"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/source/kube"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// chaosObjects have a route in each API. Most kinds are empty, including AuthService, Module, FilterPolicy and RoutePolicy.
// The Tenant makes Chancery watch Pods.
const chaosObjects = `
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: l, namespace: edge}, spec: {port: $port, protocol: HTTP, securityModel: INSECURE, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: h, namespace: edge}, spec: {hostname: "*", requestPolicy: {insecure: {action: Route}}}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: edge}, spec: {clusterIP: None, ports: [{name: http, port: $web}]}}
---
{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: web, namespace: edge, labels: {kubernetes.io/service-name: web}}, addressType: IPv4, ports: [{name: http, port: $web}], endpoints: [{addresses: [$address]}]}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: m, namespace: edge}, spec: {hostname: "*", prefix: /mapping/, service: "web:$web", resolver: endpoint}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: i, namespace: edge, annotations: {kubernetes.io/ingress.class: ambassador}},
 spec: {rules: [{http: {paths: [{path: /ingress/, pathType: Prefix, backend: {service: {name: web, port: {number: $web}}}}]}}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: edge}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: g, namespace: edge}, spec: {gatewayClassName: edge, listeners: [{name: http, port: $gateway, protocol: HTTP}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: r, namespace: edge}, spec: {parentRefs: [{name: g}], rules: [{backendRefs: [{name: web, port: $web}]}]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: shop}, spec: {owner: a, namespaces: [shop], hosts: [shop.test]}}
`

// chaosPod is a replica that reaches the API server through a proxy of its own.
type chaosPod struct {
	*gateway
	proxy       *kubetest.Proxy
	gatewayPort int
	hash        string
}

// configHash returns the hash of the served configuration, or "" if the process is down or has none.
func (p *chaosPod) configHash() string {
	_, text := (&gateway{host: "127.0.0.1", port: p.health}).get("/metrics?envoy=false")
	if m := regexp.MustCompile(`config_info\{hash="(\w+)"`).FindStringSubmatch(text); m != nil {
		return m[1]
	}
	return ""
}

// followHash fails the test if the pod or a replacement ever serves another configuration.
func (p *chaosPod) followHash() (stop func()) {
	p.hash = p.configHash()
	ctx, cancel := context.WithCancel(p.t.Context())
	var following sync.WaitGroup
	following.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
			if hash := p.configHash(); hash != "" && hash != p.hash {
				p.t.Errorf("the configuration of %s changed from %s to %s", p.host, p.hash, hash)
				return
			}
		}
	})
	return func() { cancel(); following.Wait() }
}

// sendTraffic requests the route of each API until stop is called, which fails the test if a request has failed.
func (p *chaosPod) sendTraffic() (stop func()) {
	var failures []func() int64
	for path, port := range map[string]int{"/mapping/": p.port, "/ingress/": p.port, "/route/": p.gatewayPort} {
		g := &gateway{t: p.t, host: p.host, port: port}
		g.awaitResponse(path, 200, "web")
		failures = append(failures, g.traffic(path))
	}
	stop = sync.OnceFunc(func() {
		for _, failed := range failures {
			if failed() > 0 {
				p.t.Errorf("requests to %s failed", p.host)
			}
		}
	})
	p.t.Cleanup(stop)
	return stop
}

// await waits until count returns at least n for every resource.
func (p *chaosPod) await(what string, resources []string, n int, count func() map[string]int) {
	p.t.Helper()
	var missing []string
	defer func() {
		if len(missing) > 0 {
			p.t.Logf("%s: missing for %v", what, missing)
		}
	}()
	kubetest.Eventually(p.t, waitTimeout, what, func(context.Context) bool {
		counts := count()
		missing = slices.DeleteFunc(slices.Clone(resources), func(r string) bool { return counts[r] >= n })
		return len(missing) == 0
	})
}

func (p *chaosPod) awaitWatches(resources []string) {
	p.t.Helper()
	p.await("open watches", resources, 1, func() map[string]int {
		counts := map[string]int{}
		for _, r := range p.proxy.Watches() {
			counts[r]++
		}
		return counts
	})
}

// startDespite starts the process while a fault lasts for longer than the wait for a permanent error.
func (p *chaosPod) startDespite(fault kubetest.Fault, meanwhile func()) {
	p.t.Helper()
	p.proxy.Inject(fault)
	p.start()
	kubetest.Eventually(p.t, waitTimeout, "the new process reports the errors", func(context.Context) bool {
		_, text := (&gateway{host: "127.0.0.1", port: p.health}).get("/metrics?envoy=false")
		return regexp.MustCompile(`(?m)^chancery_api_server_stale_seconds [1-9]`).MatchString(text)
	})
	meanwhile()
	p.proxy.Inject(nil)
	kubetest.Eventually(p.t, waitTimeout, "the first compile", func(context.Context) bool {
		time.Sleep(50 * time.Millisecond)
		return p.metric("chancery_compiles_total") > 0
	})
	if p.ready(); p.configHash() != p.hash {
		p.t.Errorf("the new process on %s serves another configuration", p.host)
	}
}

// watchedResources returns every resource that the source must watch, given the Gateway API kinds that are installed.
func watchedResources(gatewayAPI []string) []string {
	all := []string{"customresourcedefinitions.apiextensions.k8s.io"}
	for _, r := range kube.Resources() {
		if r.Name != "*" && r.Name != "filterpolicies" && !api.IsForeignPolicy(r.GroupKind()) && (r.Group != "gateway.networking.k8s.io" || slices.Contains(gatewayAPI, r.Name)) {
			all = append(all, schema.GroupResource{Group: r.Group, Resource: r.Name}.String())
		}
	}
	for _, name := range []string{"policies", "policyexceptions", "routepolicies", "tenants", "translators"} {
		all = append(all, name+".chancery.dev")
	}
	return all
}

// allCRDs returns the CRDs of Emissary's kinds and of Chancery's own.
func allCRDs(t *testing.T) string {
	t.Helper()
	own, err := deploy.OwnDefinitions()
	if err != nil {
		t.Fatal(err)
	}
	return string(deploy.CRDs) + "\n---\n" + string(own)
}

func always(status int) kubetest.Fault { return func(string, *http.Request) int { return status } }

func only(status int, resources ...string) kubetest.Fault {
	return func(resource string, _ *http.Request) int {
		if slices.Contains(resources, resource) {
			return status
		}
		return 0
	}
}

// Two replicas run under the chart's roles. Nothing is edited, so no request may fail and no configuration may change.
func TestChaosChangesNothing(t *testing.T) {
	t.Parallel()
	c := kubetest.Dedicated(t, "--feature-gates=WatchList=true")
	client := kubetest.NewClient(t, c.Config())
	gatewayAPI := []string{"gatewayclasses", "gateways", "httproutes", "referencegrants"}
	client.Apply(allCRDs(t) + "\n" + kubetest.GatewayAPI(t, gatewayAPI...))
	client.Apply("{apiVersion: v1, kind: Namespace, metadata: {name: edge}}")
	for _, o := range rendered(t, "edge", "edge", "{fullnameOverride: edge}") {
		if strings.Contains(o.GetKind(), "Role") {
			client.Apply(asJSON(t, o.Object))
		}
	}
	ports := porttest.Free(t, 2)
	address, web := backend(t, "web")
	values := map[string]any{"port": ports[0], "gateway": ports[1], "address": address, "web": web}
	client.Apply(os.Expand(chaosObjects, func(name string) string { return fmt.Sprint(values[name]) }))
	const user = "system:serviceaccount:edge:edge"
	client.Allows(user, "", "watch", "getambassador.io", "mappings")
	client.Allows(user, "edge", "update", "coordination.k8s.io", "leases")

	resources := watchedResources(gatewayAPI)
	var pods []*chaosPod
	var stopTraffic []func()
	for _, host := range []string{"127.0.0.1", "127.0.0.2"} {
		p, config := &chaosPod{proxy: kubetest.NewProxy(t, c), gatewayPort: ports[1]}, c.Config()
		config.Host, config.Impersonate.UserName = p.proxy.URL, user
		p.gateway = entrypoint(t, config, ports[0], "--namespace", "edge", "--bind-address", host, "--publish-addresses", "192.0.2.1", "--shutdown-grace", "0s", "--envoy-outlives")
		p.ready()
		p.awaitWatches(resources)
		defer p.followHash()()
		pods, stopTraffic = append(pods, p), append(stopTraffic, p.sendTraffic())
	}
	recovered := func() {
		for _, p := range pods {
			p.proxy.Inject(nil)
		}
		for _, p := range pods {
			p.awaitWatches(resources)
		}
		time.Sleep(time.Second) // a watch that has lasted resets the backoff, which shortens the test
	}
	// inject waits for n errors for each resource. The first three hit a resumed watch, a WatchList request and a list.
	inject := func(name string, fault kubetest.Fault, n int, resources ...string) {
		for _, p := range pods {
			p.proxy.Inject(fault)
		}
		for _, p := range pods {
			p.await(name, resources, n, p.proxy.Injected)
		}
	}
	injectEachError := func() {
		// 410 expires every watch. These faults also hit discovery, Leases and status updates.
		for _, status := range []int{401, 403, 404, 410, 422, 429, 500, 503} {
			inject(fmt.Sprint("status ", status), always(status), 3, resources...)
			recovered()
		}
		inject("status 504", always(504), 1, resources...)
		inject("no response", always(kubetest.Hang), 1, resources...)
		recovered()
		// The 404 for a kind starts discovery, which then fails or omits a version or a group.
		const modules, group = "modules.getambassador.io", "/apis/getambassador.io/"
		for _, paths := range [][]string{{"/apis"}, {group + "v3alpha1"}, {group + "v3alpha1", group + "v2", group + "v1"}} {
			inject("discovery", only(404, append(paths, modules)...), 2, paths...)
		}
		recovered()
	}
	restartServer := func(flags ...string) {
		if err := c.RestartAPIServer(flags...); err != nil {
			t.Fatal(err)
		}
		recovered()
	}
	injectEachError()
	restartServer("--feature-gates=WatchList=false")
	injectEachError()

	var first int
	kubetest.Eventually(t, waitTimeout, "a leader", func(context.Context) bool {
		pid := leader(t, client, "edge")
		first = slices.IndexFunc(pods, func(p *chaosPod) bool { return p.process.PID() == pid })
		return first >= 0
	})
	replaced, restarted := pods[first], pods[1-first]
	guards := []string{"authservices.getambassador.io", "modules.getambassador.io", "httproutes.gateway.networking.k8s.io"}

	t.Log("The leader's pod is replaced. The new one has no state and stays unready during errors.")
	stopTraffic[first]()
	replaced.stop()
	if err := os.RemoveAll(replaced.state); err != nil {
		t.Fatal(err)
	}
	replaced.startDespite(only(403, guards...), func() {
		if replaced.metric("chancery_ready") != 0 {
			t.Error("the new pod is ready without all kinds")
		}
	})
	stopTraffic[first] = replaced.sendTraffic()
	kubetest.Eventually(t, waitTimeout, "another leader", func(context.Context) bool {
		pid := leader(t, client, "edge")
		return pid == restarted.process.PID() || pid == replaced.process.PID()
	})

	t.Log("The other process crashes. Its successor serves the stored configuration during errors.")
	restarted.kill()
	restarted.startDespite(only(403, guards...), func() {
		if restarted.configHash() != restarted.hash {
			t.Error("the stored configuration is not served")
		}
	})
	restartServer("--feature-gates=WatchList=true")
	for i, p := range pods {
		kubetest.Eventually(t, waitTimeout, "no error remains", func(context.Context) bool {
			time.Sleep(50 * time.Millisecond)
			return p.metric("chancery_api_server_stale_seconds")+p.metric(`chancery_diagnostics{severity="error"}`) == 0
		})
		stopTraffic[i]()
	}
}
