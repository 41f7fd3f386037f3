package deploy_test

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/chancery-gateway/chancery/runtime/deploy"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/tenantreport"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// company is an installation with a login on the Gateway staff, none on the Gateway public, and guardrails.
type company struct {
	cluster *kubetest.Cluster
	admin   *kubetest.Client
	pod     *release
	// policies is the gateway's --policies.
	policies  string
	staffPort int
}

func ownObject(kind, metadata, spec string) string {
	return fmt.Sprintf("---\n{apiVersion: chancery.dev/v1alpha1, kind: %s, metadata: {%s}, spec: {%s}}\n", kind, metadata, spec)
}

func teamRoute(team, name, gateway string) string {
	return fmt.Sprintf(`---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: %[2]s, namespace: %[1]s}, spec: {parentRefs: [{name: %[3]s, namespace: edge}],
 hostnames: [%[1]s.test], rules: [{matches: [{path: {value: /%[2]s}}], backendRefs: [{name: web, port: 80}]}]}}
`, team, name, gateway)
}

func shopPolicy(route, fields string) string {
	return ownObject("RoutePolicy", "name: app, namespace: shop", "targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: "+route+"}], "+fields)
}

// newTeam returns a Namespace, its Tenant, and an exception for the route waived.
func newTeam(name string) string {
	return fmt.Sprintf("---\n{apiVersion: v1, kind: Namespace, metadata: {name: %s, labels: {team: %[1]s}}}\n", name) +
		ownObject("Tenant", "name: "+name, fmt.Sprintf("owner: anna, namespaceSelector: {team: %s}, hosts: [%[1]s.test]", name)) +
		ownObject("PolicyException", "namespace: edge, name: "+name, fmt.Sprintf(
			`policy: names, target: {kind: HTTPRoute, namespace: %s, name: waived}, owner: anna, reason: test, expires: "2099-01-01T00:00:00Z"`, name))
}

const memberLogin = "basicAuth: {secretRef: {name: users}}"

func startCompany(t *testing.T) *company {
	c := &company{cluster: kubetest.Dedicated(t), policies: t.TempDir(), staffPort: porttest.Free(t, 1)[0]}
	c.admin = kubetest.NewClient(t, c.as(""))
	c.admin.Apply(kubetest.GatewayAPI(t))
	c.admin.Apply(string(deploy.CRDs))
	writeTree(t, c.policies, map[string]string{"names.rego": `package chancery.route.names
deny contains "reserved name" if input.origin.name in {"waived", "reserved"}`})
	values := "{env: {CHANCERY_TENANCY: strict}, module: {enabled: false}, rbac: {platformReaders: [developers]}}"
	if _, err := helm(t, "install", "edge", "chart", "--namespace", "edge", "--create-namespace",
		"--kubeconfig", kubetest.Kubeconfig(t, c.as("")), "--values", valuesFile(t, values)); err != nil {
		t.Fatal(err)
	}
	c.pod = startRelease(t, c.cluster, c.admin, "edge", "edge-chancery", "--policies", c.policies, "--gateway-service-template=", "--default-listeners=false")
	c.admin.Apply("{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: company}, spec: {controllerName: chancery.dev/gateway-controller}}")
	for name, port := range map[string]int{"public": c.pod.port, "staff": c.staffPort} {
		c.admin.Apply(fmt.Sprintf(`{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: %s, namespace: edge},
			spec: {gatewayClassName: company, listeners: [{name: http, port: %d, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]}}`, name, port))
	}
	c.admin.Apply(newTeam("shop") + `---
{apiVersion: v1, kind: Secret, metadata: {name: keys, namespace: edge}, stringData: {jwks: '{"keys":[{"kty":"oct","alg":"HS256","k":"` + strings.Repeat("a", 44) + `"}]}'}}
---
{apiVersion: v1, kind: Secret, metadata: {name: users, namespace: shop}, stringData: {htpasswd: "user:{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g="}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
` + ownObject("RoutePolicy", "name: login, namespace: edge", `targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: staff}],
 optionalGuards: [jwt], jwt: {providers: [{issuer: "https://id.test", audiences: [company], jwksSecretRef: {name: keys}}]}`) +
		ownObject("Policy", "name: names, namespace: edge", "package: chancery.route.names") +
		ownObject("Policy", "name: auth, namespace: edge", "library: require_auth") +
		ownObject("Policy", "name: retries, namespace: edge", "library: retries_bounded"))
	// The first two are the parts of the role edit. No controller aggregates them here.
	for i, role := range []string{"system:aggregate-to-view", "system:aggregate-to-edit", "edge-chancery-tenant-edit"} {
		c.admin.Apply(fmt.Sprintf(`{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: edit-%d, namespace: shop},
			subjects: [{kind: User, name: anna}], roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: %q}}`, i, role))
	}
	c.admin.Allows("anna", "shop", "create", "chancery.dev", "routepolicies")
	c.pod.ready()
	c.admin.Apply(teamRoute("shop", "web", "staff"))
	testenv.Eventually(t, "the report has the last object", func() bool {
		r, _ := tenantreport.Read(t.Context(), c.admin, "shop", "default")
		return r != nil && r.Usage["HTTPRoute"] == 1 && r.Installation.Policies && slices.Equal(r.Platform["edge"],
			[]string{"Gateway.gateway.networking.k8s.io", "Policy.chancery.dev", "PolicyException.chancery.dev", "RoutePolicy.chancery.dev"})
	})
	c.awaitRejection(t, shopPolicy("web", "retry: {attempts: 9}"), "HTTPRoute/shop/web")
	return c
}

// as returns the configuration of a user, or with "" of the administrator.
func (c *company) as(user string, groups ...string) *rest.Config {
	config := c.cluster.Config()
	config.Impersonate.UserName, config.Impersonate.Groups, config.WarningHandler = user, groups, rest.NoWarnings{}
	return config
}

func (c *company) awaitRejection(t *testing.T, manifest, reason string) {
	t.Helper()
	o := kubetest.Objects(t, []byte(manifest))[0]
	testenv.Eventually(t, "the webhook rejects with "+reason, func() bool {
		_, err := c.admin.Of(o).Create(t.Context(), o, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		return err != nil && strings.Contains(err.Error(), reason)
	})
}

func writeTree(t *testing.T, dir string, files map[string]string) {
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
}

func TestTeamMemberUnderGuardrails(t *testing.T) {
	c := startCompany(t)
	t.Run("commands", c.testCommands)
	t.Run("Helm", c.testHelm)
	t.Run("one apply onboards a team", func(t *testing.T) {
		const skipped = "chancery_admission_skipped_reviews_total"
		before := c.pod.metric(skipped)
		for i := range 10 {
			team := fmt.Sprint("team", i)
			for _, o := range kubetest.Objects(t, []byte(newTeam(team)+teamRoute(team, "waived", "staff"))) {
				if _, err := c.admin.TryApply(o); err != nil {
					t.Error(err)
				}
			}
		}
		c.awaitRejection(t, teamRoute("team0", "reserved", "staff"), "reserved name")
		if n := c.pod.metric(skipped) - before; n != 0 {
			t.Errorf("%v reviews were skipped", n)
		}
	})
	t.Run("client settings", c.testClientSettings)
}

func (c *company) testClientSettings(t *testing.T) {
	c.admin.Apply(fmt.Sprintf(`{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: offloaded, namespace: edge},
		spec: {gatewayClassName: company, infrastructure: {parametersRef: {group: "", kind: ConfigMap, name: clients}},
		listeners: [{name: http, port: %d, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]}}`, porttest.Free(t, 1)[0]))
	writeTree(t, c.policies, map[string]string{"tls.rego": `package chancery.route.tls
deny contains "clear text" if { input.origin.name == "new"; input.route.cleartext }`})
	// The namespace is mistyped, so the platform's must come from the report.
	check := fmt.Sprintf("check - --cluster --namespace shpo --default-listeners --envoy none --policies %s --kubeconfig %s --state-dir %s",
		c.policies, kubetest.Kubeconfig(t, c.as("anna", "developers")), t.TempDir())
	route := teamRoute("shop", "new", "offloaded") + shopPolicy("new", memberLogin)
	ingress := `---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: new, namespace: shop}, spec: {ingressClassName: chancery,
 rules: [{host: shop.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
` + ownObject("RoutePolicy", "name: app, namespace: shop", "targetRefs: [{group: networking.k8s.io, kind: Ingress, name: new}], "+memberLogin)
	for _, step := range []struct {
		reported, others string
		exit             int
	}{
		{`{"httpsRedirect":false}`, "", 1},
		{`{"httpsRedirect":true}`, "trustedProxies: [198.51.100.0/24]", 0},
	} {
		for _, name := range []string{"clients", "chancery-defaults"} {
			c.admin.Apply(fmt.Sprintf("{apiVersion: v1, kind: ConfigMap, metadata: {name: %s, namespace: edge}, data: {client.yaml: %q}}",
				name, step.reported+"\n---\n"+step.others))
			testenv.Eventually(t, "the report has the settings", func() bool {
				r, _ := tenantreport.Read(t.Context(), c.admin, "shop", "default")
				return r != nil && string(r.ClientSettings()["edge/"+name].Values) == step.reported
			})
		}
		for _, change := range []string{route, ingress} {
			out := runCommand(t, change, check, step.exit)
			isDenied, hasGap := strings.Contains(out, "error: clear text"), strings.Contains(out, "CH-KUBE-014")
			if isDenied != (step.exit == 1) || hasGap != (step.others != "") {
				t.Errorf("%+v: denied: %t, gap: %t\n%s", step, isDenied, hasGap, out)
			}
		}
	}
}

func (c *company) testCommands(t *testing.T) {
	flags := func(config *rest.Config, namespace string) string {
		return fmt.Sprintf(" --cluster --namespace %s --envoy none --kubeconfig %s --state-dir %s ", namespace, kubetest.Kubeconfig(t, config), t.TempDir())
	}
	admin, member, withoutRole := flags(c.as(""), "edge"), flags(c.as("anna", "developers"), "shop"), flags(c.as("anna"), "shop")
	policies := "--policies " + c.policies
	const staffOnly = "authorization: {allow: [{claims: [{name: groups, values: [staff]}]}]}"
	for name, x := range map[string]struct {
		change string
		exit   int
	}{
		"inherited login":             {teamRoute("shop", "new", "staff"), 0},
		"own login":                   {teamRoute("shop", "new", "public") + shopPolicy("new", memberLogin), 0},
		"waived route":                {teamRoute("shop", "waived", "staff"), 0},
		"authorization":               {shopPolicy("web", staffOnly), 0},
		"authorization without a JWT": {teamRoute("shop", "new", "public") + shopPolicy("new", memberLogin+", "+staffOnly), 1},
		"no login":                    {teamRoute("shop", "new", "public"), 1},
		"skipped login":               {shopPolicy("web", "skipGuards: [jwt]"), 1},
		"too many retries":            {shopPolicy("web", "retry: {attempts: 9}"), 1},
		"denied by a policy source":   {teamRoute("shop", "reserved", "staff"), 1},
		"unknown listener":            {teamRoute("shop", "new", "staff, sectionName: htp"), 1},
		"another host":                {strings.Replace(teamRoute("shop", "new", "staff"), "shop.test", "bank.test", 1), 1},
	} {
		t.Run(name, func(t *testing.T) {
			runCommand(t, x.change, "check -"+admin+policies, x.exit)
			if out := runCommand(t, x.change, "check - --format json"+member+policies, x.exit); strings.Contains(out, "CH-KUBE-014") || strings.Contains(out, "CH-KUBE-015") {
				t.Errorf("the member lacks input: %s", out)
			}
			if x.exit == 0 {
				runCommand(t, x.change, "check -"+member, 0, "CH-KUBE-015")
				runCommand(t, x.change, "check -"+withoutRole+policies, 0, "get and list in namespace edge", "PolicyException.chancery.dev")
			}
		})
	}
	// The member cannot read the Tenant that this policy selects. That must not fail its tests or its audit.
	c.admin.Apply(ownObject("RoutePolicy", "name: bank, namespace: edge", "targetSelectors: [{tenants: [bank]}], ipAllow: [192.0.2.0/24]"))
	url := fmt.Sprintf("http://shop.test:%d/web", c.staffPort)
	tests := " --tests " + write(t, fmt.Appendf(nil, "tests: [{name: login, request: {url: %q}, expect: {status: 401}}]", url))
	for _, user := range []string{admin, member} {
		runCommand(t, "", "test"+user+policies+tests, 0, "1 of 1")
		runCommand(t, "", "explain"+user+policies+" -- "+url, 0, "RoutePolicy/edge/login")
		runCommand(t, teamRoute("shop", "waived", "staff"), "policy audit --from -"+user+policies, 0, "0 fail", "1 waived")
	}
	if out := runCommand(t, "", "explain"+member+policies+" -- "+url, 0, "note: other teams' routes were not checked"); !strings.HasPrefix(out, "verdict: ") {
		t.Errorf("a member's trace does not start with the verdict:\n%s", out)
	}
	c.admin.Apply(newTeam("bank"))
	if out := runCommand(t, "", "policy audit"+member+policies, 0, "PolicyException/edge/shop"); strings.Contains(out, "PolicyException/edge/bank") {
		t.Errorf("the audit has another team's exception:\n%s", out)
	}
	runCommand(t, "", "test"+withoutRole+policies+tests, 2, "get and list in namespace edge")
	elsewhere := write(t, fmt.Appendf(nil, "tests: [{name: other, request: {url: %q}, expect: {status: 404}}]", strings.Replace(url, "shop", "bank", 1)))
	runCommand(t, "", "test"+member+policies+" --tests "+elsewhere, 2, "RBAC hides")
}

func (c *company) testHelm(t *testing.T) {
	chart := t.TempDir()
	writeTree(t, chart, map[string]string{
		"Chart.yaml": "{apiVersion: v2, name: app, version: 1.0.0}",
		"templates/app.yaml": strings.ReplaceAll("{{ range .Values.names }}\n"+teamRoute("shop", "{{ . }} ", "public")+shopPolicy("{{ . }} ", memberLogin)+"{{ end }}",
			"---\n", "---\n# YAML\n"), // Helm reads a document that starts with a brace as JSON.
	})
	run := func(names string) {
		t.Helper()
		if _, err := helm(t, "upgrade", "--install", "app", chart, "--set-json", "names="+names,
			"--namespace", "shop", "--kubeconfig", kubetest.Kubeconfig(t, c.as("anna"))); err != nil {
			t.Fatal(err)
		}
	}
	await := func(path string, status int) {
		t.Helper()
		request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, fmt.Sprint("http://127.0.0.1:", c.pod.port, path), nil)
		request.Host = "shop.test"
		testenv.Eventually(t, fmt.Sprint(path, " returns ", status), func() bool {
			response, err := http.DefaultClient.Do(request)
			return err == nil && response.Body.Close() == nil && response.StatusCode == status
		})
	}
	run(`["first"]`)
	await("/first", http.StatusUnauthorized)
	run(`["second"]`)
	await("/second", http.StatusUnauthorized)
	await("/first", http.StatusNotFound)
	run(`[]`)
	await("/second", http.StatusNotFound)
}
