package endtoend

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/policies/library"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

const adminApp, officeGuardField = "{group: example.com, kind: App, name: admin}", "ipAllow: [" + narrowRange + "]"

func policyTargeting(id, targets, fields string) string {
	return customDocument("chancery.dev/v1alpha1", "RoutePolicy", id, "", "targetRefs: ["+targets+"], "+fields)
}

func TestRoutePolicyTargetsCustomObject(t *testing.T) {
	t.Parallel()
	loaded := startCustomPlane(t, customModuleFolder(t, withLookups), "")
	loaded.load("-generated")
	guard := policyTargeting("shop/p", adminApp, officeGuardField)
	edited := func(from, to string) string { return strings.Replace(guard, from, to, 1) }
	for _, api := range customRouteAPIs {
		s := customSite{api, "unresolved", 8080, 9000}
		app, namesake := s.app("shop/admin", "shop.test/admin", "", ""), s.route("shop/admin", "shop.test/other", "")
		for name, steps := range map[string][]customStep{
			"policy first":    {adminGets(200, guard), adminGets(403, guard, app), adminGets(200, app)},
			"object first":    {adminGets(200, app), adminGets(403, guard, app, namesake).and("shop.test/other", 200)},
			"another object":  {adminGets(200, edited("name: admin", "name: other"), app), adminGets(200, edited("App", "AllowList"), app)},
			"another tenant":  {adminGets(200, policyTargeting("blog/p", adminApp, officeGuardField), app, customTenants())},
			"invalid guard":   {adminGets(503, edited(narrowRange, "office"), app, namesake).and("shop.test/other", 200)},
			"unreadable":      {adminGets(503, edited("ipAllow", "ipAlow"), app, namesake).and("shop.test/other", 200)},
			"misspelled kind": {adminGets(403, edited("App", "Apps"), app)},
			"wrong group":     {adminGets(403, edited("example.com", "example.com/v1"), app)},
			"section":         {adminGets(403, edited("name: admin", "name: admin, sectionName: a"), app)},
			"deleted target":  {adminGets(403, guard, app), adminGets(503, guard), adminGets(403, guard, app), adminGets(503, guard), adminGets(200)},
			"moved path":      {adminGets(403, guard, app), adminGets(200, guard, s.app("shop/admin", "shop.test/new", "", "")).and("shop.test/new", 403)},
			"denied target":   {adminGets(503, guard, s.app("shop/admin", "shop.test/admin", "", "denied"))},
		} {
			t.Run(api+"/"+name, func(t *testing.T) { runCustomSteps(t, loaded, s, steps) })
		}
	}
	s := customSite{"HTTPRoute", "unresolved", 8080, 9000}
	app := s.app("shop/admin", "shop.test/admin", "", "")
	t.Run("deleted during a restart", func(t *testing.T) {
		state := t.TempDir()
		c := newControlPlane(t, state, loaded.modules.Aside())
		c.serve(manifests{"all": s.base() + guard + app}.load(t))
		c.save()
		c = newControlPlane(t, state, loaded.modules.Aside())
		c.serve(manifests{"all": s.base() + guard}.load(t))
		if got := c.predict(s.port, "shop.test/admin"); got != 503 {
			t.Errorf("got status %d, want 503", got)
		}
	})
	t.Run("only a target without routes is reported", func(t *testing.T) {
		c := newControlPlane(t, "", loaded.modules.Aside())
		policy := policyTargeting("shop/p", adminApp+", {group: example.com, kind: AllowList, name: office}", officeGuardField)
		c.serve(manifests{"all": s.base() + policy + app + customAllowList("shop/office", wideRange, "")}.load(t))
		if got := fmt.Sprint(c.result.Diagnostics); strings.Contains(got, "targetRefs[0]") || !strings.Contains(got, "CH-ATTACH-003 RoutePolicy/shop/p spec.targetRefs[1]") {
			t.Errorf("got %s", got)
		}
	})
	t.Run("a rate limit counts for the custom object", func(t *testing.T) {
		c := newControlPlane(t, "", loaded.modules.Aside())
		c.serve(manifests{"all": s.base() + app + policyTargeting("shop/p", adminApp, "localRateLimit: {requests: 1, unit: Second, perTarget: true}")}.load(t))
		if program, err := json.Marshal(c.result.Program); err != nil || !strings.Contains(string(program), `"target":"App/shop/admin"`) {
			t.Errorf("no bucket has the name of the App: %v, %v", err, c.result.Diagnostics)
		}
	})
}

func TestLibraryPoliciesTreatGeneratedRoutesLikeWrittenOnes(t *testing.T) {
	t.Parallel()
	loaded := startCustomPlane(t, customModuleFolder(t, withLookups), "")
	loaded.load("-0")
	policies := ""
	for i, name := range library.Names() {
		spec := "onDeny: report, library: " + name
		if name == "ownership_labels" {
			spec += `, parameters: {labels: [state], name: "^[a-z]+$"}`
		}
		policies += customDocument("chancery.dev/v1alpha1", "Policy", fmt.Sprint("app/p", i), "", spec)
	}
	for _, api := range customRouteAPIs[:testenv.Effort(1, 3, 3)] {
		t.Run(api, func(t *testing.T) {
			s, c := customSite{api, "unresolved", 8080, 9000}, newControlPlane(t, "", loaded.modules.Aside())
			for _, label := range []string{"owned", ""} {
				routes := s.app("shop/generated", "shop.test/a", "", label) + s.route("shop/written", "shop.test/b", stateLabel(label))
				c.serve(manifests{"all": s.base() + customTenants() + policies + routes}.load(t))
				denials := map[string]map[string]bool{"generated": {}, "written": {}}
				for _, d := range c.result.Diagnostics {
					if byPolicy := denials[d.Object.Name]; byPolicy != nil && d.Code.Class == snapshot.Denied {
						byPolicy[d.Policy] = true
					}
				}
				if len(denials["written"]) == 0 || !maps.Equal(denials["generated"], denials["written"]) {
					t.Errorf("with the label %q, the denials are %v", label, denials)
				}
			}
		})
	}
}

func TestAdmissionPolicySeesEditsOfTheSource(t *testing.T) {
	t.Parallel()
	loaded := startCustomPlane(t, customModuleFolder(t, withLookups), "")
	s := customSite{"HTTPRoute", "unresolved", 8080, 9000}
	const rule = `deny contains "no" if [input.source.kind, input.source.labels.state] == ["App", "draft"]`
	for namespace, root := range map[string]string{"app": "admission", "blog": "tenants.blog"} {
		policy := customDocument("chancery.dev/v1alpha1", "Policy", namespace+"/p", "",
			fmt.Sprintf("match: {kinds: [HTTPRoute]}, rego: %q", "package chancery."+root+".p\n"+rule))
		step := func(state string, status int) customStep {
			return adminGets(200, customTenants(), policy, s.app("blog/a", "blog.test/a", "", state)).and("blog.test/a", status)
		}
		t.Run(namespace, func(t *testing.T) {
			runCustomSteps(t, loaded, s, []customStep{step("live", 200), step("draft", 404), step("live", 200)})
		})
	}
}
