package admission

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/policies/library"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/tenantreport"
	"github.com/chancery-gateway/chancery/runtime/internal/dev/guidetest"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/server/demo"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

// These tests replay the writes of other controllers against the webhook and a gateway, with the manifests of the guides.

const (
	guardedByLogin = "shop/my-app, labels: {owner: shop}, annotations: {chancery.dev/route-policies: login}"
	// Gateway API routes use the ports 80 and 443, and Ingresses and Mappings 8080 and 8443.
	onGateway, onListener = "https://www.example.com:443", "https://www.example.com:8443"
)

// strictCluster has strict tenancy.
type strictCluster struct {
	*cluster
	// written has the last version of each admitted object.
	written map[snapshot.Ref]string
}

func newStrictCluster(t *testing.T) *strictCluster {
	config := evaluate.Config{Point: "compile", Shared: &evaluate.Shared{},
		Settings: &settings.Settings{AmbassadorID: "default", Namespace: "chancery", Tenancy: "strict", HealthPort: 8877}}
	c := &strictCluster{&cluster{t: t, objects: snapshot.Empty(), reviewer: New(func() evaluate.Config { return config })}, map[snapshot.Ref]string{}}
	fallback, _ := evaluate.NewFallback(evaluate.FallbackOptions{Shared: config.Shared})
	c.gateway = &evaluate.Evaluator{Compiler: config.NewCompiler(), Fallback: fallback}
	c.store()
	return c
}

// newGuardedCluster adds the HTTPS guide's Gateway, all policies of the library, and a Tenant with low limits.
func newGuardedCluster(t *testing.T) *strictCluster {
	c := newStrictCluster(t)
	const binding = ", securityModel: XFP, hostBinding: {namespace: {from: ALL}}"
	c.apply("{apiVersion: v1, kind: Namespace, metadata: {name: shop}}", c.certificate(),
		`{apiVersion: v1, kind: Secret, metadata: {name: users, namespace: shop}, stringData: {htpasswd: "user:{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g="}}`,
		teamObject("Tenant", "/shop", "owner: shop, namespaces: [shop], hosts: [www.example.com], limits: {HTTPRoute: 1, Ingress: 2}"),
		teamObject("GatewayClass", "/chancery", "controllerName: chancery.dev/gateway-controller"),
		teamObject("IngressClass", "/chancery", "controller: chancery.dev/ingress-controller"),
		c.fromGuide("https", "https.yaml")[0],
		teamObject("Listener", "chancery/http", "port: 8080, protocol: HTTP"+binding),
		teamObject("Listener", "chancery/https", "port: 8443, protocol: HTTPS"+binding),
		teamObject("Host", "chancery/www", "hostname: www.example.com, tlsSecret: {name: www-tls}"),
		teamObject("RoutePolicy", "chancery/defaults", "targetSelectors: [{namespaceSelector: {}}], localRateLimit: {requests: 100, unit: Second}, "+
			"backend: {tls: {insecureSkipVerify: true}}"))
	for _, name := range library.Names() {
		spec := "match: {namespaces: [shop]}, library: " + name
		if name == "rate_limit_labels" {
			spec += ", parameters: {local: true}"
		}
		policy := teamObject("Policy", "chancery/"+strings.ReplaceAll(name, "_", "-"), spec)
		c.store(policy) // A review of each Policy would compile all earlier ones again.
		c.written[c.decode(policy).Ref] = policy
	}
	c.apply(c.fromGuide("canary", "login.yaml")...)
	return c
}

// teamObject returns a manifest. id is "NAMESPACE/NAME", and can end in further metadata.
func teamObject(kind, id, spec string) string {
	version := "chancery.dev/v1alpha1"
	switch kind {
	case "Service":
		version = "v1"
	case "GatewayClass", "HTTPRoute":
		version = "gateway.networking.k8s.io/v1"
	case "IngressClass", "Ingress":
		version = "networking.k8s.io/v1"
	case "Listener", "Host", "Mapping":
		version = "getambassador.io/v3alpha1"
	}
	namespace, name, _ := strings.Cut(id, "/")
	return fmt.Sprintf("{apiVersion: %s, kind: %s, metadata: {namespace: %q, name: %s}, spec: {%s}}", version, kind, namespace, name, spec)
}

func teamService(name string) string {
	return teamObject("Service", "shop/"+name, "selector: {app: my-app}, ports: [{port: 80}]")
}

func teamIngress(id string, pathsAndServices ...string) string {
	var paths string
	for pair := range slices.Chunk(pathsAndServices, 2) {
		paths += fmt.Sprintf("{path: %s, pathType: Exact, backend: {service: {name: %s, port: {number: 80}}}},", pair[0], pair[1])
	}
	return teamObject("Ingress", id, "ingressClassName: chancery, rules: [{host: www.example.com, http: {paths: ["+paths+"]}}]")
}

func (c *strictCluster) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *strictCluster) certificate() string {
	dir := c.t.TempDir()
	c.check(demo.WriteCertificate(dir, "chancery", "www-tls", []string{"www.example.com"}))
	paths, err := filepath.Glob(filepath.Join(dir, "*.yaml"))
	c.check(err)
	text, err := os.ReadFile(paths[0])
	c.check(err)
	return string(text)
}

// fromGuide returns the documents of a file in the last part of a guide.
func (c *strictCluster) fromGuide(page, file string) []string {
	guides := guidetest.ReadAll(c.t, "../../../..")
	slices.Reverse(guides)
	return strings.Split(guidetest.Find(c.t, guides, page).File(c.t, file), "---\n")
}

func (c *strictCluster) decode(document string) *snapshot.Object {
	c.t.Helper()
	o, diagnostics := decodeRequest(c.json(document))
	if o == nil {
		c.t.Fatal(document, diagnostics)
	}
	return o
}

// write creates or updates an object, and returns the webhook's message if that rejects it.
func (c *strictCluster) write(document string) (rejection string) {
	ref := c.decode(document).Ref
	if allowed, message := c.review(document, c.written[ref]); !allowed {
		return message
	}
	c.store(document)
	c.written[ref] = document
	return ""
}

func (c *strictCluster) apply(documents ...string) {
	c.t.Helper()
	for _, document := range documents {
		if rejection := c.write(document); rejection != "" {
			c.t.Fatal(rejection)
		}
	}
}

func (c *strictCluster) evaluate() *translators.Result {
	r, err := c.gateway.Evaluate(c.t.Context(), c.objects)
	c.check(err)
	return r
}

// access lists each Service that a request can reach, with the policies of its access guards.
func (c *strictCluster) access(url string, headers ...string) string {
	request, err := simulator.ParseRequest("GET", url, headers)
	c.check(err)
	request.Host = "www.example.com"
	program := c.evaluate().Effective()
	var found []string
	for _, o := range simulator.Simulate(program, request).Outcomes {
		if o.Matched == nil || o.Matched.Forward == nil {
			continue
		}
		var guards string
		for _, f := range o.Matched.Features {
			if f.ControlsAccess() {
				guards += "+" + f.Origins[0].Name
			}
		}
		for _, to := range o.Matched.Forward.Clusters {
			found = append(found, ir.Find(program.Clusters, to.Cluster).Service+guards)
		}
	}
	slices.Sort(found)
	return strings.Join(slices.Compact(found), " ")
}

func (c *strictCluster) expectAccess(url, want string, headers ...string) {
	c.t.Helper()
	if got := c.access(url, headers...); got != want {
		c.t.Errorf("%s reaches %q, want %q: %v", url, got, want, c.evaluate().Diagnostics)
	}
}

func TestCertManagerRenewsAtTheLimit(t *testing.T) {
	t.Parallel()
	const solver, path = "cm-acme-http-solver-x", "/.well-known/acme-challenge/"
	c := newGuardedCluster(t)
	c.apply(c.fromGuide("canary", "rollout.yaml")...)
	ordinary := func(name string) string {
		return teamIngress(strings.Replace(guardedByLogin, "my-app", name, 1), "/"+name, "my-app")
	}
	c.apply(ordinary("my-app"), ordinary("second"))
	c.expect(ordinary("third"), "", false, "may have 2 objects")

	c.apply(teamService(solver), teamIngress("shop/"+solver, path+"separate", solver),
		teamIngress(guardedByLogin, path+"in-place", solver, "/my-app", "my-app"),
		teamObject("HTTPRoute", "shop/"+solver, "parentRefs: [{kind: Gateway, name: public, namespace: chancery, sectionName: http}], hostnames: [www.example.com], "+
			"rules: [{matches: [{path: {type: Exact, value: "+path+"route}}], backendRefs: [{name: "+solver+", port: 80}]}]"))
	c.expectAccess("http://www.example.com:80"+path+"route", solver)
	c.expectAccess("http://www.example.com:8080"+path+"separate", solver)
	c.expectAccess("http://www.example.com:8080"+path+"in-place", solver)
	c.expectAccess(onListener+"/my-app", "my-app+login")
	c.expectAccess(onListener+"/second", "my-app+login")
	c.expectAccess(onGateway+"/app", "my-app+login")
	usage := tenantreport.Build(c.objects, c.evaluate().Intermediate.Grants, tenantreport.Installation{})["shop"].Usage
	if usage["HTTPRoute"] != 1 || usage["Ingress"] != 2 {
		t.Errorf("the TenantReport has the usage %v", usage)
	}
}

func TestFlaggerReleaseStaysGuarded(t *testing.T) {
	t.Parallel()
	c := newGuardedCluster(t)
	var canary struct {
		Spec struct {
			Service struct {
				GatewayRefs, Hosts json.RawMessage
				Match              []struct{ URI struct{ Prefix string } }
				Apex               struct{ Labels, Annotations json.RawMessage }
			}
		}
	}
	c.check(json.Unmarshal(c.json(c.fromGuide("canary", "flagger.yaml")[0]), &canary))
	s := canary.Spec.Service
	c.apply(teamService("my-app-canary"), teamService("my-app-primary"), teamService("my-app"))
	for _, weight := range []int{0, 10, 50, 0} {
		c.apply(teamObject("HTTPRoute", fmt.Sprintf("shop/my-app, labels: %s, annotations: %s", s.Apex.Labels, s.Apex.Annotations),
			fmt.Sprintf("parentRefs: %s, hostnames: %s, rules: [{matches: [{path: {value: %s}}], ", s.GatewayRefs, s.Hosts, s.Match[0].URI.Prefix)+
				fmt.Sprintf("backendRefs: [{name: my-app-primary, port: 80, weight: %d}, {name: my-app-canary, port: 80, weight: %d}]}]", 100-weight, weight)))
		want := "my-app-primary+login"
		if weight > 0 {
			want = "my-app-canary+login " + want
		}
		c.expectAccess(onGateway+"/app", want)
	}
}

func TestArgoRolloutStaysGuarded(t *testing.T) {
	t.Parallel()
	const tester = "x-canary: always"
	c := newGuardedCluster(t)
	setup := c.fromGuide("canary", "rollout.yaml")
	c.apply(setup...)
	var route gw.HTTPRoute
	c.check(json.Unmarshal(c.json(setup[3]), &route))
	update := func() {
		text, err := json.Marshal(route)
		c.check(err)
		c.apply(string(text))
	}
	for _, rule := range route.Spec.Rules {
		*rule.BackendRefs[0].Weight, *rule.BackendRefs[1].Weight = 90, 10
	}
	update()
	c.expectAccess(onGateway+"/app/admin", "my-app+login+office my-app-canary+login+office")

	for i, name := range []gw.SectionName{"testers", "testers-1"} {
		rule := route.Spec.Rules[i].DeepCopy()
		rule.Name, rule.BackendRefs = &name, rule.BackendRefs[1:]
		rule.Matches[0].Headers = []gw.HTTPHeaderMatch{{Name: "x-canary", Value: "always"}}
		route.Spec.Rules = append(route.Spec.Rules, *rule)
	}
	update()
	c.expectAccess(onGateway+"/app/admin", "my-app-canary+login+office", tester)
	c.expectAccess(onGateway+"/app", "my-app-canary+login", tester)

	c.apply(setup[3])
	c.expectAccess(onGateway+"/app/admin", "my-app+login+office", tester)
}

func TestArgoCanariesWithoutLabelsNeedTheException(t *testing.T) {
	t.Parallel()
	c := newGuardedCluster(t)
	const mapping = "hostname: www.example.com, prefix: /mapping, service: my-app"
	c.apply(teamService("my-app"), teamService("my-app-canary"), teamIngress(guardedByLogin, "/app", "my-app"), teamObject("Mapping", guardedByLogin, mapping))
	exception := c.fromGuide("canary", "exception.yaml")[0]

	canary := teamIngress("shop/my-app-my-app-canary, annotations: {nginx.ingress.kubernetes.io/canary: 'true'}", "/app", "my-app-canary")
	c.expect(canary, "", false, "label owner is missing")
	c.apply(exception, canary)
	c.expectAccess(onListener+"/app", "my-app+login")

	canary = teamObject("Mapping", "shop/my-app-canary", mapping+"-canary, weight: 10")
	c.expect(canary, "", false, "label owner is missing")
	c.apply(strings.NewReplacer("Ingress", "Mapping", "my-app-my-app", "my-app", "my-app-canary", "mapping").Replace(exception), canary)
	c.expectAccess(onListener+"/mapping", "my-app+login my-app-canary+login")
}

// restore writes the missing objects that a Velero command selects, in Velero's order. It returns the rejections.
func (c *strictCluster) restore(backup map[snapshot.Ref]string, command string, afterRoute func()) (rejections string) {
	flags := pflag.NewFlagSet("velero", pflag.ContinueOnError)
	flags.String("from-backup", "", "")
	flags.Bool("wait", false, "")
	include, exclude := flags.StringSlice("include-resources", nil, ""), flags.StringSlice("exclude-resources", nil, "")
	selectorText := flags.String("selector", "", "")
	c.check(flags.Parse(strings.Fields(strings.ReplaceAll(command, "'", ""))))
	selector, err := labels.Parse(*selectorText)
	c.check(err)

	byPosition := map[string]*snapshot.Object{}
	for ref, document := range backup {
		o := c.decode(document)
		plural, _ := meta.UnsafeGuessKindToResource(schema.GroupVersionKind{Group: ref.Group, Kind: ref.Kind})
		namesKind := func(name string) bool { return name == plural.Resource || name == plural.GroupResource().String() }
		isIncluded := len(*include) == 0 || slices.ContainsFunc(*include, namesKind)
		if isIncluded && !slices.ContainsFunc(*exclude, namesKind) && selector.Matches(labels.Set(o.Labels)) && c.written[ref] == "" {
			priority := map[string]string{"Namespace": "1", "Secret": "2"}[ref.Kind]
			byPosition[cmp.Or(priority, plural.Resource)+" "+ref.String()] = o
		}
	}
	for _, position := range slices.Sorted(maps.Keys(byPosition)) {
		o := byPosition[position]
		rejections += c.write(backup[o.Ref])
		if o.IsRoute() {
			afterRoute()
		}
	}
	return rejections
}

func TestVeleroRestoresInTheOrderOfTheGuide(t *testing.T) {
	testenv.Integration(t)
	t.Parallel()
	old := newGuardedCluster(t)
	old.apply(old.fromGuide("canary", "rollout.yaml")...)
	old.apply(old.fromGuide("canary", "exception.yaml")[0],
		teamIngress("shop/my-app-my-app-canary, annotations: {chancery.dev/route-policies: login}", "/app", "my-app"),
		// Both routes violate this Policy.
		teamObject("Policy", "chancery/reported, labels: {restore: last}", "library: timeouts_bounded, parameters: {max: 5000}, onDeny: report"))

	c := newStrictCluster(t)
	script := strings.ReplaceAll(c.fromGuide("backup-and-restore", "restore.sh")[0], "\\\n", "")
	expectGuards := func() { c.expectAccess(onGateway+"/app/admin", "my-app+login+office") }
	for line := range strings.Lines(script) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		if rejections := c.restore(old.written, line, expectGuards); rejections != "" {
			t.Fatal(line, rejections)
		}
	}
	if !maps.Equal(c.written, old.written) {
		t.Errorf("restored %d of %d objects", len(c.written), len(old.written))
	}
	expectGuards()
	c.expectAccess(onListener+"/app", "my-app+login")

	// Policies follow these routes in the default order, so they would only slow the test down.
	c = newStrictCluster(t)
	if rejections := c.restore(old.written, "--exclude-resources policies", func() {}); !strings.Contains(rejections, "CH-TENANT-") {
		t.Errorf("the default order gives the rejections %q", rejections)
	}
	c.expectAccess(onGateway+"/app", "")
}
