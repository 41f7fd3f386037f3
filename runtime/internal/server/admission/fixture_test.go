package admission

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

// listeners serve Mappings and Ingresses on port 8080, and Gateway API routes on port 8081.
var listeners = []string{
	`{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: clear, namespace: edge}, spec: {port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}}`,
	`{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: all, namespace: edge}, spec: {hostname: "*", requestPolicy: {insecure: {action: Route}}}}`,
	`{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: c}, spec: {controller: chancery.dev/ingress-controller}}`,
	`{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: c}, spec: {controllerName: chancery.dev/gateway-controller}}`,
	`{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: g, namespace: edge}, spec: {gatewayClassName: c, listeners: [
		{name: http, port: 8081, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}, {name: tcp, port: 8082, protocol: TCP, allowedRoutes: {namespaces: {from: All}}}]}}`,
	`{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}`,
	`{apiVersion: v1, kind: Service, metadata: {name: web, namespace: other}, spec: {ports: [{port: 80}]}}`,
	`{apiVersion: v1, kind: Secret, metadata: {name: users, namespace: shop}, stringData: {htpasswd: "user:{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g="}}`,
}

// routeAPI writes routes of one kind for the host shop.test.
type routeAPI struct {
	group, kind string
	port        uint32
	// format takes the metadata and the path.
	format string
}

var (
	mappings   = routeAPI{"getambassador.io", "Mapping", 8080, `{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {%s}, spec: {hostname: shop.test, prefix: %s, service: web}}`}
	httpRoutes = routeAPI{"gateway.networking.k8s.io", "HTTPRoute", 8081, `{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {%s}, spec: {parentRefs: [{name: g, namespace: edge}],
		hostnames: [shop.test], rules: [{matches: [{path: {type: PathPrefix, value: %s}}], backendRefs: [{name: web, port: 80}]}]}}`}
	ingresses = routeAPI{"networking.k8s.io", "Ingress", 8080, `{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {%s}, spec: {ingressClassName: c,
		rules: [{host: shop.test, http: {paths: [{path: %s, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}`}
	grpcRoutes = routeAPI{"gateway.networking.k8s.io", "GRPCRoute", 8081, `{apiVersion: gateway.networking.k8s.io/v1, kind: GRPCRoute, metadata: {%s}, spec: {parentRefs: [{name: g, namespace: edge}],
		hostnames: [shop.test], rules: [{matches: [{method: {service: %s}}], backendRefs: [{name: web, port: 80}]}]}}`}
	routeAPIs = []routeAPI{mappings, ingresses, httpRoutes, grpcRoutes}
)

func (api routeAPI) route(metadata, path string) string {
	switch {
	case api != grpcRoutes:
	case path == "/":
		return fmt.Sprintf(strings.Replace(api.format, "matches: [{method: {service: %s}}], ", "", 1), metadata)
	default:
		path = strings.Trim(path, "/")
	}
	return fmt.Sprintf(api.format, metadata, path)
}

// guard returns a RoutePolicy with basic authentication for a route in the namespace shop.
func (api routeAPI) guard(name string) string {
	return fmt.Sprintf(`{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: %s, namespace: shop},
		spec: {targetRefs: [{group: %s, kind: %s, name: %[1]s}], basicAuth: {secretRef: {name: users}}}}`, name, api.group, api.kind)
}

func policyWith(spec string) string {
	return `{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: rule, namespace: edge}, spec: {` + spec + `}}`
}

func routeRule(rego string) string {
	return policyWith(fmt.Sprintf("rego: %q", "package chancery.route.rule\n"+rego))
}

// cluster is a set of objects with a webhook and a gateway's evaluator.
type cluster struct {
	t        *testing.T
	objects  *snapshot.Snapshot
	reviewer *Reviewer
	gateway  *evaluate.Evaluator
}

func newCluster(t *testing.T, documents ...string) *cluster {
	c := newExtendedCluster(t, nil)
	c.store(documents...)
	return c
}

// newExtendedCluster returns a cluster with the Wasm modules of x, which may be nil.
func newExtendedCluster(t *testing.T, x translators.Extender) *cluster {
	config := evaluate.Config{Settings: &settings.Settings{AmbassadorID: "default", Namespace: "edge", Tenancy: "enforce", HealthPort: 8877}, Point: "compile", Shared: &evaluate.Shared{}}
	config.Extender = x
	fallback, _ := evaluate.NewFallback(evaluate.FallbackOptions{Shared: config.Shared})
	c := &cluster{t, snapshot.Empty(), New(func() evaluate.Config { return config }), &evaluate.Evaluator{Compiler: config.NewCompiler(), Fallback: fallback}}
	c.store(listeners...)
	return c
}

func (c *cluster) json(document string) []byte {
	c.t.Helper()
	text, err := yaml.YAMLToJSON([]byte(strings.ReplaceAll(document, "\n\t\t", " ")))
	if err != nil {
		c.t.Fatal(err, document)
	}
	return text
}

// store adds objects without a review.
func (c *cluster) store(documents ...string) {
	c.t.Helper()
	var put []*snapshot.Object
	for _, document := range documents {
		o, found := decodeRequest(c.json(document))
		if o == nil {
			c.t.Fatal(found)
		}
		put = append(put, o)
	}
	c.objects = c.objects.Derive(put, nil, nil)
	c.reviewer.Trial.Observe(c.objects)
}

// review returns whether the webhook allows a creation, or an update if old is set, and its message or warnings.
func (c *cluster) review(document, old string) (allowed bool, text string) {
	c.t.Helper()
	q := &admissionRequest{UID: "u", Operation: "CREATE", Object: c.json(document)}
	if old != "" {
		q.Operation, q.OldObject = "UPDATE", c.json(old)
	}
	return c.send(q)
}

func (c *cluster) send(q *admissionRequest) (allowed bool, text string) {
	c.t.Helper()
	request, _ := json.Marshal(admissionReview{Kind: "AdmissionReview", Request: q})
	response, _, err := c.reviewer.Review(c.t.Context(), false, request)
	var got admissionReview
	if err != nil || json.Unmarshal(response, &got) != nil {
		c.t.Fatal(err, string(response))
	}
	if r := got.Response; !r.Allowed {
		return false, r.Status.Message
	}
	return true, strings.Join(got.Response.Warnings, "\n")
}

func (c *cluster) expect(document, old string, allowed bool, part string) {
	c.t.Helper()
	if got, text := c.review(document, old); got != allowed || !strings.Contains(text, part) {
		c.t.Errorf("allowed is %t with %q; want %t with %q", got, text, allowed, part)
	}
}

// serves checks the gateway's response to a request: a status code, or the name of the object whose route forwards it.
func (c *cluster) serves(port uint32, path, want string) {
	c.t.Helper()
	r, err := c.gateway.Evaluate(c.t.Context(), c.objects)
	if err != nil {
		c.t.Fatal(err)
	}
	o := simulator.Simulate(r.Effective(), simulator.Request{Method: "POST", Scheme: "http", Host: "shop.test", Path: path, Port: port}).Outcomes[0]
	got := fmt.Sprint(o.Status)
	if o.Matched != nil && o.Matched.Forward != nil {
		got = o.Matched.Origins[0].Name
	}
	if got != want {
		c.t.Errorf("%s is answered by %s, want %s; diagnostics: %v", path, got, want, r.Diagnostics)
	}
}
