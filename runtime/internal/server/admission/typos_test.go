package admission

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/simulator"
	"github.com/chancery-gateway/chancery/translators/strength"
)

// apply sends a document through both webhooks, and stores it if they admit it. The gateway gets the errors of decoding too.
func (c *cluster) apply(document, old string) {
	c.t.Helper()
	q := &admissionRequest{UID: "u", Operation: "CREATE", Object: c.json(document)}
	if old != "" {
		q.Operation, q.OldObject = "UPDATE", c.json(old)
	}
	request, _ := json.Marshal(admissionReview{Kind: "AdmissionReview", Request: q})
	for _, mutate := range []bool{true, false} {
		response, _, err := c.reviewer.Review(c.t.Context(), mutate, request)
		if err != nil {
			c.t.Fatal(err)
		}
		if !strings.Contains(string(response), `"allowed":true`) {
			return
		}
	}
	o, found := decodeRequest(q.Object)
	var put []*snapshot.Object
	if o != nil {
		put = append(put, o)
	}
	c.objects = c.objects.Derive(put, nil, slices.Concat(c.objects.Findings(), found))
	c.reviewer.Trial.Observe(c.objects)
}

// isPublic reports whether a request for /admin/x reaches a backend without a guard.
func (c *cluster) isPublic(port uint32) bool {
	c.t.Helper()
	r, err := c.gateway.Evaluate(c.t.Context(), c.objects)
	if err != nil {
		c.t.Fatal(err)
	}
	route := simulator.Simulate(r.Effective(), simulator.Request{Method: "POST", Scheme: "http", Host: "shop.test", Path: "/admin/x", Port: port}).Outcomes[0].Matched
	return route != nil && route.Forward != nil && !slices.ContainsFunc(route.Features, strength.CertainlyRejectsStrangers)
}

// yamlWord matches each field name and each value of a YAML flow mapping without quotes.
var yamlWord = regexp.MustCompile(`[\w./-]+`)

// typo is a text in which one character of the word is missing, doubled or wrong.
type typo struct{ word, text string }

// typosOf returns one typo for each word of the text.
func typosOf(text string, random *rand.Rand) (all []typo) {
	for _, span := range yamlWord.FindAllStringIndex(text, -1) {
		i := span[0] + random.IntN(span[1]-span[0])
		replacement := []string{"", text[i:i+1] + text[i:i+1], "q"}[random.IntN(3)]
		all = append(all, typo{text[span[0]:span[1]], text[:i] + replacement + text[i+1:]})
	}
	return all
}

func TestTypoInAGuardOpensNoRoute(t *testing.T) {
	t.Parallel()
	guards := []string{
		"ipAllow: [192.0.2.0/24, 198.51.100.7]",
		"basicAuth: {secretRef: {name: users}}, timeouts: {request: 5s}",
		"ipAllow: [192.0.2.0/24], ipDeny: [192.0.2.9], optionalGuards: [ipDeny]",
		"externalAuth: {http: {url: 'http://web.shop'}}",
	}
	// A new policy with a typo in one of these words names no route, which the gateway cannot know.
	names := []string{"admin", "main", "zone", "internal"}
	for seed := range testenv.Effort[uint64](4, 12, 200) {
		random := rand.New(rand.NewPCG(seed, 0))
		api := routeAPIs[seed%4]
		route := api.route("name: admin, namespace: shop, labels: {zone: internal}", "/admin/")
		reference := fmt.Sprintf("targetRefs: [{group: %s, kind: %s, name: admin}]", api.group, api.kind)
		if api == httpRoutes {
			route = strings.Replace(route, "rules: [{", "rules: [{name: main, ", 1)
			reference = strings.Replace(reference, "}]", ", sectionName: main}]", 1)
		}
		selector := []string{"targetSelectors: [{matchLabels: {zone: internal}}]",
			"targetSelectors: [{kinds: [" + api.kind + "], matchExpressions: [{key: zone, operator: In, values: [internal]}]}]"}[random.IntN(2)]
		for _, targets := range []string{reference, selector} {
			spec := targets + ", " + guards[(seed+seed/4)%4]
			correct := shopPolicy(spec)
			for _, x := range typosOf(spec, random) {
				word, typo := x.word, x.text
				t.Run(fmt.Sprint(seed, "/", word), func(t *testing.T) {
					t.Parallel()
					for tool, release := range map[string][]string{"kubectl": {shopPolicy(typo), route}, "Helm": {route, shopPolicy(typo)}} {
						c := newCluster(t, api.route("name: public, namespace: shop", "/"))
						for _, document := range release {
							c.apply(document, "")
						}
						if c.isPublic(api.port) && !slices.Contains(names, word) {
							t.Errorf("in %s's order, the new policy leaves its route public: %s", tool, typo)
						}
					}
					c := newCluster(t, api.route("name: public, namespace: shop", "/"), route, correct)
					if c.isPublic(api.port) {
						t.Fatalf("the correct policy does not guard its route: %s", spec)
					}
					c.apply(shopPolicy(typo), correct)
					if c.isPublic(api.port) {
						t.Errorf("the edit opens the route: %s", typo)
					}
				})
			}
		}
	}
}

func shopPolicy(spec string) string {
	return "{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: p, namespace: shop}, spec: {" + spec + "}}"
}

func TestNewGuardWithErrorsIsStored(t *testing.T) {
	t.Parallel()
	const (
		forRoute   = "targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: admin}], "
		forGateway = "targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: g}], "
		office     = "ipAllow: [192.0.2.0/24]"
		slow       = office + ", timeouts: {request: 900s}"
	)
	ofPlatform := func(spec string) string {
		return strings.Replace(shopPolicy(spec), "namespace: shop", "namespace: edge", 1)
	}
	rule := func(options, kind, condition string) string {
		return policyWith(fmt.Sprintf("%s, rego: %q", options, "package chancery."+kind+".rule\ndeny contains \"no\" if "+condition))
	}
	const isPolicy, isSlow = `input.object.kind == "RoutePolicy"`, "input.route.timeout_ms > 60000"
	for name, x := range map[string]struct {
		stored, object string
		isStored       bool
	}{
		"an invalid range":                     {"", shopPolicy(forRoute + "ipAllow: [192.0.2.0/33]"), true},
		"an unknown field":                     {"", shopPolicy(forRoute + "allowedClients: [192.0.2.1]"), true},
		"a response that blocks":               {"", shopPolicy(forRoute + "response: {status: 403, bdy: x}"), true},
		"only a traffic setting":               {"", shopPolicy(forRoute + "timeots: {request: 5s}"), false},
		"a guessed traffic setting":            {"", shopPolicy(forRoute + "timeouts: {request: 5s}, gzip: true"), false},
		"a guessed setting beside a guard":     {"", shopPolicy(forRoute + office + ", gzip: true"), true},
		"an invalid deny list":                 {"", shopPolicy(forRoute + "ipDeny: [x]"), false},
		"an invalid rate limit":                {"", shopPolicy(forRoute + "localRateLimit: {requests: 5, unit: Week}"), false},
		"a null that the API server keeps":     {"", shopPolicy(forRoute + "ipAllow: null"), true},
		"it would close another namespace":     {"", ofPlatform(forGateway + "ipAlow: [192.0.2.1]"), false},
		"its valid part guards that namespace": {"", ofPlatform(forGateway + "ipAllow: [192.0.2.1, 192.0.2.0/33]"), true},
		"it skips a guard":                     {ofPlatform(forGateway + office + ", optionalGuards: [ipAllow]"), shopPolicy(forRoute + "skipGuards: [ipAllow], basicAuth: {secretRf: {name: x}}"), false},
		"it has no guard to skip":              {"", shopPolicy(forRoute + "skipGuards: [jwt], ipAlow: [192.0.2.1]"), true},
		"an enforced denial":                   {rule("onDeny: remove", "admission", isPolicy), shopPolicy(forRoute + office), true},
		"a reported denial":                    {rule("onDeny: report", "admission", isPolicy), shopPolicy(forRoute + office), false},
		"a denial only in the webhook":         {rule("points: [webhook]", "admission", isPolicy), shopPolicy(forRoute + office), false},
		"an enforced denial of its route":      {rule("onDeny: remove", "route", isSlow), shopPolicy(forRoute + slow), true},
		"that only in the webhook":             {rule("points: [webhook]", "route", isSlow), shopPolicy(forRoute + slow), false},
		"a typo next to a reported denial":     {rule("onDeny: report", "route", isSlow), shopPolicy(forRoute + slow + ", retri: {}"), false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, httpRoutes.route("name: admin, namespace: shop", "/admin/"))
			if x.stored != "" {
				c.store(x.stored)
			}
			allowed, text := c.review(x.object, "")
			if allowed != x.isStored || strings.Contains(text, storedAdvice) != x.isStored {
				t.Errorf("allowed is %t with %q, want %t", allowed, text, x.isStored)
			}
		})
	}
}

func TestRouteIsAdmittedBeforeTheGuardThatReplacesItsAnnotation(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	route := httpRoutes.route("name: admin, namespace: shop, annotations: {konghq.com/plugins: login}", "/admin/")
	c.expect(route, "", true, "503")
	c.store(route)
	c.serves(8081, "/admin/", "503")
	c.store(httpRoutes.guard("admin"))
	c.serves(8081, "/admin/", "admin")
}

func TestGuardCanBeCorrectedDespiteAReportedViolationOfItsRoute(t *testing.T) {
	t.Parallel()
	const office = "ipAllow: [192.0.2.0/24]"
	rule := "package chancery.route.rule\n" + `deny contains "old" if input.route.action == "forward"
deny contains "too slow" if input.route.timeout_ms > 60000`
	for _, api := range routeAPIs {
		for name, mistake := range map[string]string{"field": "ipAlow: [192.0.2.0/24]", "value": "ipAllow: [192.0.2.0/33]"} {
			t.Run(api.kind+"/"+name, func(t *testing.T) {
				t.Parallel()
				c := newCluster(t, policyWith(fmt.Sprintf("onDeny: report, rego: %q", rule)), api.route("name: admin, namespace: shop", "/admin/"))
				invalid := api.routePolicy("p", mistake, "admin")
				c.apply(invalid, "")
				c.serves(api.port, "/admin/x", "503")
				c.expect(api.routePolicy("p", office, "admin"), invalid, true, "old")
				c.expect(api.routePolicy("p", office+", timeouts: {request: 90s}", "admin"), invalid, false, "too slow")
			})
		}
	}
}
