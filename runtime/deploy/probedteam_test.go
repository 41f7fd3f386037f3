package deploy_test

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/chancery-gateway/chancery/runtime/deploy"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// This file exposes each state that a tool's writes pass through.

// probeRequest goes to the listener for a kind of route.
type probeRequest struct{ kind, path string }

var probeRequests = []probeRequest{{"HTTPRoute", "/"}, {"HTTPRoute", "/admin"}, {"HTTPRoute", "/reports"}, {"Ingress", "/"}, {"Ingress", "/admin"}}

const rejectedByGuard = "rejected"

type probeResult struct {
	write   string
	request probeRequest
	// response is the name of a backend, rejectedByGuard, or another status code.
	response string
}

type teamCluster struct {
	*kubetest.Cluster
	// address is Envoy's. The ports for Ingresses are fixed.
	address  string
	backends map[string]int
	teams    atomic.Int32
}

const teamPlatform = `{apiVersion: v1, kind: Namespace, metadata: {name: chancery}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: chancery}, spec: {controller: chancery.dev/ingress-controller}}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: chancery}
webhooks:
- name: admission.chancery.dev
  admissionReviewVersions: [v1]
  sideEffects: None
  timeoutSeconds: 30
  clientConfig: {url: "https://127.0.0.1:%d"}
  matchConditions: [{name: skip-markers, expression: "request.name != 'marker'"}]
  rules:
  - {apiGroups: ["*"], apiVersions: ["*"], operations: [CREATE, UPDATE, DELETE], resources: [httproutes, ingresses, routepolicies]}
`

func startTeamCluster(t *testing.T) *teamCluster {
	c := &teamCluster{Cluster: kubetest.Dedicated(t), backends: map[string]int{}}
	webhookPort := porttest.Free(t, 1)[0]
	c.address = fmt.Sprintf("127.89.%d.%d", webhookPort/256, webhookPort%256)
	for _, name := range []string{"site", "private"} {
		_, c.backends[name] = backend(t, name)
	}
	a := newApplier(t, c.Config())
	definitions, err := deploy.OwnDefinitions()
	a.check(err)
	a.client.Apply(string(definitions) + kubetest.GatewayAPI(t, "gatewayclasses", "gateways", "httproutes", "referencegrants"))
	a.client.Apply(fmt.Sprintf(teamPlatform, webhookPort))
	entrypoint(t, c.Config(), 0, "--namespace=chancery", "--bind-address", c.address, "--publish-addresses", "192.0.2.1",
		"--default-listeners", "--drain-time=1s", "--webhook-address", fmt.Sprint("127.0.0.1:", webhookPort)).ready()
	testenv.Eventually(t, "the webhook rejects a guard without a value", func() bool {
		o := own(t, "RoutePolicy", "empty", "{ipAllow: null}")
		_, err := a.client.Of(o).Create(t.Context(), o, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		return err != nil && strings.Contains(err.Error(), "the field has no value")
	})
	return c
}

// probedTeam has a namespace and a Gateway. Its applier reaches the API server through a proxy that holds the response to each
// write until Envoy serves that write and the probes are sent.
type probedTeam struct {
	*applier
	name string
	// direct bypasses the proxy.
	direct    *kubetest.Client
	addresses map[string]string

	mu sync.Mutex
	// markers has the version of the marker object of each resource.
	markers map[string]int
	probes  []probeResult
}

func (c *teamCluster) addTeam(t *testing.T) *probedTeam {
	number := c.teams.Add(1)
	port := 9000 + number // No other test uses Envoy's address.
	team := &probedTeam{name: fmt.Sprint("team", number), direct: newApplier(t, c.Config()).client, markers: map[string]int{},
		addresses: map[string]string{"HTTPRoute": fmt.Sprint(c.address, ":", port), "Ingress": c.address + ":8080"}}
	upstream, err := url.Parse(c.Config().Host)
	if err != nil {
		t.Fatal(err)
	}
	proxy := httputil.NewSingleHostReverseProxy(upstream)
	server := httptest.NewServer(team.holdWrites(proxy))
	t.Cleanup(server.Close)
	team.applier = newApplier(t, &rest.Config{Host: server.URL})
	proxy.Transport, err = rest.TransportFor(c.Config())
	team.check(err)

	team.direct.Apply("{apiVersion: v1, kind: Namespace, metadata: {name: " + team.name + "}}")
	for name, backendPort := range c.backends {
		team.direct.Apply(fmt.Sprintf(gatewayService, team.name, name, podIP, backendPort))
	}
	team.direct.Apply(fmt.Sprintf(`{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: edge, namespace: %s},
  spec: {gatewayClassName: chancery, listeners: [{name: http, port: %d, protocol: HTTP}]}}`, team.name, port))
	for _, resource := range []string{"httproutes", "ingresses", "routepolicies"} {
		team.awaitWritesOf(resource)
	}
	return team
}

func (team *probedTeam) objectsOf(commit teamCommit) (objects objectList) {
	for _, part := range commit {
		o := kubetest.Objects(team.t, []byte(strings.ReplaceAll(part.manifest, "HOST", team.name+".test")))[0]
		o.SetNamespace(team.name)
		objects = append(objects, o)
	}
	return objects
}

var probedResource = regexp.MustCompile(`httproutes|ingresses|routepolicies`)

func (team *probedTeam) holdWrites(apiServer http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		resource := probedResource.FindString(r.URL.Path)
		if resource == "" || r.Method == http.MethodGet || r.URL.Query().Has("dryRun") {
			apiServer.ServeHTTP(w, r)
			return
		}
		team.mu.Lock()
		defer team.mu.Unlock()
		held := httptest.NewRecorder()
		apiServer.ServeHTTP(held, r)
		team.awaitWritesOf(resource)
		for _, request := range probeRequests {
			team.probes = append(team.probes, probeResult{r.Method + " " + r.URL.Path, request, team.sendProbe("", request)})
		}
		maps.Copy(w.Header(), held.Header())
		w.WriteHeader(held.Code)
		_, err := held.Body.WriteTo(w)
		team.check(err)
	}
}

// awaitWritesOf edits a marker, and waits until Envoy serves the edit. A watch keeps the order of one resource, so Envoy then has
// all its earlier writes.
func (team *probedTeam) awaitWritesOf(resource string) {
	team.markers[resource]++
	version := fmt.Sprint("v", team.markers[resource])
	request, want := probeRequest{"HTTPRoute", "/" + version}, "site"
	var marker commitPart
	switch resource {
	case "ingresses":
		request.kind = "Ingress"
		marker = routePart("Ingress", "marker", "", "site", request.path)
	case "httproutes":
		marker = routePart("HTTPRoute", "marker", "", "site", "/policy", request.path)
		marker.manifest = strings.Replace(marker.manifest, "{matches:", "{name: policy, matches:", 1)
	default:
		request.path, want = "/policy", version
		marker = policyPart("marker", `response: {status: 200, body: `+version+`},
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: marker, sectionName: policy}]`)
	}
	marker.manifest = strings.ReplaceAll(marker.manifest, "HOST", "marker.HOST")
	_, err := team.direct.TryApply(team.objectsOf(teamCommit{marker})[0])
	team.check(err)
	testenv.Eventually(team.t, "Envoy serves the marker of "+resource, func() bool { return team.sendProbe("marker.", request) == want })
}

// sendProbe uses a new connection, because an open one can keep a replaced listener.
func (team *probedTeam) sendProbe(subdomain string, probe probeRequest) string {
	request, err := http.NewRequestWithContext(team.t.Context(), http.MethodGet, "http://"+team.addresses[probe.kind]+probe.path, nil)
	team.check(err)
	request.Host, request.Close = subdomain+team.name+".test", true
	var status int
	var body []byte
	testenv.Eventually(team.t, "Envoy responds", func() bool {
		response, err := http.DefaultTransport.RoundTrip(request)
		if err != nil {
			return false
		}
		defer response.Body.Close()
		status = response.StatusCode
		body, err = io.ReadAll(response.Body)
		return err == nil && status != http.StatusGatewayTimeout // A busy machine can exceed the timeout of an Ingress.
	})
	switch status {
	case http.StatusOK:
		name, _, _ := strings.Cut(string(body), " ")
		return name
	case http.StatusFound, http.StatusUnauthorized, http.StatusForbidden:
		return rejectedByGuard
	}
	return strconv.Itoa(status)
}

func (team *probedTeam) takeProbes() (probes []probeResult) {
	team.mu.Lock()
	defer team.mu.Unlock()
	probes, team.probes = team.probes, nil
	return probes
}

func (team *probedTeam) awaitResponses(commit teamCommit) {
	for _, request := range probeRequests {
		want := commit.response(request)
		testenv.Eventually(team.t, fmt.Sprintf("%v gets %s", request, want), func() bool { return team.sendProbe("", request) == want })
	}
}
