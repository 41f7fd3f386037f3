package command

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// reviewedApplications are the versions of one application's file. APP is its name.
func reviewedApplications() []string {
	route := deployedRoute("APP", "APP.example.com")
	guard := officeGuard("APP", "192.0.2.0/24")
	login := func(user string) string {
		return route + strings.Replace(guard, "ipAllow: ['192.0.2.0/24']", "basicAuth: {secretRef: {name: APP}}", 1) +
			yamlObject("v1", "Secret", "name: APP", "stringData: {.htpasswd: '"+user+":{SHA}qvTGHdzF6KLavt4PO0gs2a6pQ00='}")
	}
	var asJSON string
	for _, doc := range manifest.Documents("", []byte(route+guard)) {
		asJSON += "---\n" + string(doc.JSON) + "\n"
	}
	return []string{
		route,
		route + guard,
		guard + route, // Equal documents get other lines.
		asJSON,
		route + officeGuard("APP", "192.0.2.0/23"),
		strings.Replace(route, "rules: [{", "rules: [{matches: [{path: {value: /cart}}], ", 1) + guard,
		strings.Replace(route, "rules: [{", "rules: [{timeouts: {request: 90s}, ", 1),
		strings.Replace(route, "name: APP}", "name: APP, labels: {team: other}}", 1),
		strings.Replace(route, "ports: [", "selector: {app: other}, ports: [", 1),
		strings.Replace(route, "hostnames:", "hostname:", 1),
		login("ann"),
		login("bob"),
		"\n\n" + deployedRoute("APP", "shared.example.com") + officeGuard("APP", "a typo"),
		deployedRoute("APP", "APP.$DOMAIN") + guard,
		route + "---\nkind: [\n",
		"",
	}
}

// With --fast-reconfigure=false, each side is compiled on its own, and all routes are compared.
func TestReviewEqualsThatOfTwoFreshCompiles(t *testing.T) {
	const ownerRule = "# METADATA\n# custom:\n#   match: {kinds: [HTTPRoute]}\npackage chancery.admission.owner\n\n" +
		`deny contains "the team changes" if object.get(input.old.metadata, "labels", {}) != object.get(input.object.metadata, "labels", {})` + "\n"
	rules := fileTexts{"chancery.yaml": "policies: rules\nmodules: modules\n", "rules/timeout.rego": timeoutGuardrail, "rules/owner.rego": ownerRule,
		"modules/app.wasm": appModule(t, "blog.example.com")}
	applications := reviewedApplications()
	customObject := func(size string) string {
		return yamlObject("example.com/v1", "App", "name: blog, namespace: default", "spec: {size: "+size+"}")
	}
	for seed := range uint64(testenv.Effort(4, 16, 400)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			version := func(name string) string {
				return strings.ReplaceAll(applications[random.IntN(len(applications))], "APP", name)
			}
			base, change := fileTexts{"base/custom.yaml": customObject("tiny")}, fileTexts{}
			for i := range 6 {
				name := fmt.Sprint("app", i)
				base["base/"+name+".yaml"] = version(name)
			}
			// With few edits, most hosts are skipped.
			for range 1 + random.IntN(3) {
				name := fmt.Sprint("app", random.IntN(7))
				change["base/"+name+".yaml"] = version(name)
			}
			if random.IntN(4) == 0 {
				change["base/custom.yaml"] = customObject("WIDE")
			}
			enterBranch(t, reviewedShop, rules, base)
			writeTexts(t, change)
			format := []string{"text", "json"}[seed%2]
			review := func(flag string) string {
				code, out, errs := call(t, "", "review", "--envoy", "none", "--base", "main", "--format", format, flag, "base")
				return fmt.Sprint(code, out, errs)
			}
			shared, fresh := review("--fast-reconfigure=true"), review("--fast-reconfigure=false")
			if shared != fresh || !strings.Contains(shared, "compared") {
				t.Errorf("with shared results:\n%s\nwithout:\n%s", shared, fresh)
			}
		})
	}
}
