package endtoend

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	ratelimitv3 "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/chancery-gateway/chancery/runtime/deploy"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// TestTroubleshootingTable produces each cause in the table of docs/guides/troubleshoot.md, and looks for the row's quoted values where the
// row says that they are.
func TestTroubleshootingTable(t *testing.T) {
	cluster := kubetest.Dedicated(t)
	client := kubetest.NewClient(t, cluster.Config())
	definitions, err := deploy.OwnDefinitions()
	if err != nil {
		t.Fatal(err)
	}
	client.Apply(join(string(deploy.CRDs), string(definitions), kubetest.GatewayAPI(t, "gatewayclasses", "gateways", "httproutes")))
	t.Setenv("KUBECONFIG", kubetest.Kubeconfig(t, cluster.Config()))

	ports, web, auth, provider := porttest.Free(t, 3), newBackend(t, "web", nil), newGuard(t), newIdentityProvider(t)
	limiter := grpcServer(t, func(s *grpc.Server) { ratelimitv3.RegisterRateLimitServiceServer(s, &grpcServices{}) })
	toBackend, unreachable := fmt.Sprintf("service: '127.0.0.1:%d', timeout_ms: 60000", web.port), fmt.Sprint("127.0.0.1:", ports[2])
	mapping := func(name, fields string) string {
		return object("Mapping", name, fmt.Sprintf("hostname: %s.test, prefix: /, rewrite: '', %s", name, fields))
	}
	guarded := func(name, field string) string {
		return join(mapping(name, toBackend), policyOn(name, "Mapping/"+name, field))
	}
	ofTenant := func(text string) string { return strings.Replace(text, "namespace: app", "namespace: shop", 1) }
	external := func(address string) string {
		return "externalAuth: {http: {url: 'http://" + address + "', timeout: 1m}}"
	}
	toBroken := fmt.Sprintf("service: '127.0.0.1:%d', timeout_ms: ", backendOf(t, func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body) // The server notices a closed connection only after the body.
		switch r.Host {
		case "slow.test":
			<-r.Context().Done()
		case "garbled.test":
			w.Header()["Content-Length"] = []string{"0", "1"}
		}
	}).port)
	type example struct {
		// The default host is NAME.test. The first object is the route.
		name, host, objects, path string
		headers                   []string
	}
	// The keys are the beginnings of the causes in the table.
	examples := map[string]example{
		"No route matches":         {name: "absent"},
		"No Host accepts":          {name: "stray", host: "stray.example", objects: object("Mapping", "stray", "hostname: stray.example, prefix: /, "+toBackend)},
		"No listener":              {name: "unattached", objects: v1Object("HTTPRoute", "unattached", "parentRefs: [{name: edge}], hostnames: [unattached.test]")},
		"The route is invalid":     {name: "invalid", objects: mapping("invalid", "service: 'a:b'")},
		"A policy denies":          {name: "denied", objects: mapping("denied", toBackend)},
		"The host is not granted":  {name: "foreign", objects: ofTenant(mapping("foreign", "service: web"))},
		"The route has another":    {name: "other", objects: mapping("other", toBackend+", ambassador_id: [other]")},
		"The Host rejects":         {name: "secure", objects: join(mapping("secure", toBackend), object("Host", "secure", "hostname: secure.test, requestPolicy: {insecure: {action: Reject}}"))},
		"The JWT is missing":       {name: "jwt", objects: guarded("jwt", provider.jwt())},
		"The API key":              {name: "key", objects: guarded("key", withKey)},
		"The user name":            {name: "basic", objects: guarded("basic", "basicAuth: {secretRef: {name: credentials}}")},
		"A script has no":          {name: "oidc", objects: guarded("oidc", provider.oidc("")), headers: []string{"accept", "application/json"}},
		"The policy's auth server": {name: "external", objects: guarded("external", external(fmt.Sprint("127.0.0.1:", auth.port)))},
		"The AuthService":          {name: "auth", objects: mapping("auth", toBackend), headers: []string{"x-token", "bad"}},
		"An IP allowlist":          {name: "office", objects: guarded("office", officeOnly)},
		"The path is restricted":   {name: "paths", path: "/metrics", objects: guarded("paths", "restrictedPaths: {prefixes: [/metrics]}")},
		"The token lacks":          {name: "jwt", headers: []string{"Authorization", provider.bearer("api", "guests")}},
		"An auth server is":        {name: "outage", objects: guarded("outage", external(unreachable))},
		"The path is another": {name: "site", path: "//admin", objects: join(mapping("site", toBackend),
			object("Mapping", "admin", "hostname: site.test, prefix: /admin, "+toBackend), policyOn("admin", "Mapping/admin", officeOnly))},
		"The path hides":     {name: "site", path: "/a/..%2Fb"},
		"A local rate limit": {name: "limit", objects: guarded("limit", "localRateLimit: {requests: 1, unit: Hour}")},
		"The rate limit service": {name: "global", headers: []string{"x-id", "greedy"},
			objects: guarded("global", "globalRateLimit: {descriptors: [{entries: [{key: generic_key, value: edge}, {key: tenant, header: x-id}]}]}")},
		"A RoutePolicy": {name: "closed", objects: guarded("closed", "apiKey: {secretRef: {name: absent}}")},
		"A rejected object": {name: "public", path: "/admin", objects: join(mapping("public", toBackend+", bypass_auth: true"),
			object("Mapping", "private", "hostname: public.test, prefix: /admin, service: 'a:b'"))},
		"The backend is not granted": {name: "shop", objects: ofTenant(mapping("shop", "service: web.app"))},
		"The route's Host": {name: "keyless", objects: join(mapping("keyless", toBackend),
			object("Host", "keyless", "hostname: keyless.test, requestPolicy: {insecure: {action: Route}}, tlsSecret: {name: absent}, tls: {cert_required: true, ca_secret: absent}"))},
		"The Service or its port": {name: "missing", objects: mapping("missing", "service: missing, resolver: endpoint")},
		"The Service has no": {name: "empty", objects: join(mapping("empty", "service: empty, resolver: endpoint"),
			"{apiVersion: v1, kind: Service, metadata: {name: empty, namespace: app}, spec: {ports: [{port: 80}]}}\n")},
		"The connection":      {name: "down", objects: mapping("down", "service: '"+unreachable+"'")},
		"A circuit breaker":   {name: "full", objects: mapping("full", toBackend+", circuit_breakers: [{max_pending_requests: 0}]")},
		"The backend sent it": {name: "site", path: "/flaky"},

		"The request is not valid": {name: "edge", path: "/a%2Fb", objects: v1Object("HTTPRoute", "edge", "parentRefs: [{name: edge}]")},
		"The body exceeds":         {name: "small", objects: guarded("small", "bodyLimit: {maxBytes: 1}")},
		"The backend's response":   {name: "garbled", objects: mapping("garbled", toBroken+"60000")},
		"The response exceeds":     {name: "slow", objects: mapping("slow", toBroken+"10")},
		"A try fails": {name: "large", objects: join(mapping("large", "service: '"+unreachable+"', timeout_ms: 60000"),
			policyOn("large", "Mapping/large", "retry: {attempts: 9, backoff: 5s, maxBodyBytes: 1}"))},
	}
	objects := []string{join("{apiVersion: v1, kind: Namespace, metadata: {name: app}}\n", "{apiVersion: v1, kind: Namespace, metadata: {name: shop}}\n",
		strings.Replace(clearTextListener(ports[0]), `"*"`, `"*.test"`, 1),
		guardSecret(guardKey), tenantWith("shop", "namespaces: [shop], hosts: [shop.test]"),
		regoPolicy("admission", `input.object.metadata.name == "denied"`, ""),
		"{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}\n",
		v1Object("Gateway", "edge", fmt.Sprintf("gatewayClassName: chancery, infrastructure: {parametersRef: {group: '', kind: ConfigMap, name: edge}}, "+
			"listeners: [{name: http, port: %d, protocol: HTTP, hostname: edge.test}]", ports[1])),
		"{apiVersion: v1, kind: ConfigMap, metadata: {name: edge, namespace: app}, data: {client.yaml: 'escapedSlashes: Reject'}}\n",
		inPlatformNamespace(object("AuthService", "auth", fmt.Sprintf("auth_service: '127.0.0.1:%d', timeout_ms: 60000, allowed_request_headers: [x-token]", auth.port))),
		inPlatformNamespace(object("RateLimitService", "limits", fmt.Sprintf("service: '127.0.0.1:%d', protocol_version: v3, timeout_ms: 60000", limiter))))}
	for _, x := range examples {
		objects = append(objects, x.objects)
	}
	client.Apply(join(objects...))
	g := &gateway{t: t, source: []string{"entrypoint", "--namespace", "default"}, state: t.TempDir(), log: &buffer{}}
	g.run("--traffic-attribution")

	events := kubernetes.NewForConfigOrDie(cluster.Config()).CoreV1()
	evidence := func(place string, x example, status int) string {
		port := ports[0]
		if strings.Contains(x.objects, "HTTPRoute") {
			port = ports[1]
		}
		agent := g.tagged(fmt.Sprintf("http://127.0.0.1:%d%s", port, x.path), cmp.Or(x.host, x.name+".test"), status, append([]string{"x-token", "good"}, x.headers...)...)
		if place == "Log" {
			return g.logged("user_agent", agent).values("guard", "policy", "reason", "flags")
		}
		route := kubetest.Objects(t, []byte(x.objects))[0]
		if place == "Events" {
			list, err := events.Events(route.GetNamespace()).List(t.Context(), metav1.ListOptions{FieldSelector: "type=Warning,involvedObject.name=" + route.GetName()})
			if err != nil {
				t.Fatal(err)
			}
			text := ""
			for _, e := range list.Items {
				text += e.Reason + ": " + e.Message + "\n"
			}
			return text
		}
		stored, err := client.Of(route).Get(t.Context(), route.GetName(), metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if stored.Object["status"] == nil {
			return "status: {}"
		}
		text, _ := json.Marshal(stored.Object["status"])
		return string(text)
	}

	page, err := os.ReadFile("../../../../docs/guides/troubleshoot.md")
	if err != nil {
		t.Fatal(err)
	}
	rows := regexp.MustCompile(`(?m)^\| (\d{3})[^|]* \| ([^|]+) \| (\w+): ([^|]+) \|$`).FindAllStringSubmatch(string(page), -1)
	if len(rows) != len(examples) || len(rows) != len(regexp.MustCompile(`(?m)^\| \d{3}\b`).FindAll(page, -1)) {
		t.Fatalf("the table has %d rows of the expected form, and there are %d examples", len(rows), len(examples))
	}
	for _, row := range rows {
		status, _ := strconv.Atoi(row[1])
		cause, place, values := row[2], row[3], regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(row[4], -1)
		var x example
		for beginning := range examples {
			if strings.HasPrefix(cause, beginning) {
				x = examples[beginning]
			}
		}
		if x.name == "" || len(values) == 0 {
			t.Fatalf("%q has no example or no value", cause)
		}
		last := ""
		testenv.Eventually(t, row[0], func() bool {
			found := evidence(place, x, status)
			for _, value := range values {
				if !strings.Contains(found, value[1]) {
					if found != last {
						t.Logf("%s: %s is not yet in %s", cause, value[0], found)
					}
					last = found
					time.Sleep(100 * time.Millisecond)
					return false
				}
			}
			return true
		})
	}
}

// lateBody pauses before each read.
type lateBody struct{ io.ReadCloser }

func (b lateBody) Read(p []byte) (int, error) {
	time.Sleep(300 * time.Millisecond)
	return b.ReadCloser.Read(p)
}
