package engine

import (
	"fmt"
	"strings"
	"testing"

	"github.com/open-policy-agent/opa/v1/ast"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestErrorsOfATenantsModuleAreLimited(t *testing.T) {
	t.Parallel()
	text := shopHead
	for i := range maxTenantErrors + 5 {
		text += fmt.Sprintf("a%d := missing%[1]d(1)\n", i)
	}
	s := NewLoader().Load(sourcesOf(nil, policyIn("shop", "a", api.PolicySpec{Rego: text + denyAll})))
	testenv.Same(t, "errors", len(s.Findings), maxTenantErrors)
}

func TestUsedUpCompileLimitBreaksThePackagesThatNeedSteps(t *testing.T) {
	t.Parallel()
	const message = ": error CH-POLICY-024: not compiled, because the errors in other policies of tenant shop used up its limit for compiling"
	const caller, function = "package chancery.lib.a\nx := data.chancery.lib.b.f(1)", "package chancery.lib.b\nf(x) := x"
	for name, c := range map[string]struct {
		// charged is the index of the only file that counts for the limit.
		charged int
		want    []string
	}{
		"a policy is the cause":  {0, []string{"p0.rego" + message}},
		"no policy is the cause": {2, []string{"p1.rego" + message, "p2.rego" + message, "p0.rego" + message}},
	} {
		t.Run(name, func(t *testing.T) {
			modules := regoFiles(shopHead+denyAll, caller, function, "package chancery.lib.broken")
			modules[c.charged].Tenant = "shop"
			u := &compileUnit{tenant: "shop", spentSteps: tenantAttemptSteps, packages: map[string]*regoPackage{}}
			for _, m := range modules {
				parsed := parseValid(t, m)
				u.packages[parsed.pkg] = &regoPackage{name: parsed.pkg, modules: []*module{parsed}}
			}
			u.packages["chancery.lib.broken"].broken = &snapshot.Diagnostic{}
			testenv.EqualLines(t, summaries(u.compile()), c.want...)
		})
	}
}

func TestMetadataCanDefineASchemaInline(t *testing.T) {
	t.Parallel()
	text := "# METADATA\n# schemas: [{data.company: {type: object}}]\n" + admissionHead + denyAll
	testenv.EqualLines(t, states(loadValid(t, regoFiles(text))), "p")
}

func TestOnlyAnUndefinedSchemaListsTheSchemas(t *testing.T) {
	t.Parallel()
	for message, want := range map[string]bool{"undefined schema: schema.rout": true, "conflicting rules data.p.a found": false} {
		_, _, help := explainError(ast.NewError(ast.TypeErr, nil, "%s", message))
		testenv.Same(t, message, strings.HasPrefix(help, "name one of schema."), want)
	}
}

func TestInputsOfAPolicy(t *testing.T) {
	t.Parallel()
	const helper = "package chancery.lib.l\nslow if input.route.timeout_ms > 1"
	for name, c := range map[string]struct {
		rego                   string
		routes, takesHTTPRoute bool
	}{
		"route through a helper":     {shopHead + `deny contains "no" if data.chancery.lib.l.slow`, true, false},
		"old object and that helper": {shopHead + "deny contains \"no\" if data.chancery.lib.l.slow\nwarn contains \"edit\" if input.old", false, true},
		"route and a listed kind":    {"# METADATA\n# custom: {inputs: [HTTPRoute]}\n" + shopHead + `deny contains "no" if input.route.cleartext`, true, true},
	} {
		t.Run(name, func(t *testing.T) {
			p := NewLoader().Load(sourcesOf(regoFiles(helper), policyIn("shop", "a", api.PolicySpec{Rego: c.rego}))).Policies[0]
			testenv.Same(t, "takes routes", p.Inputs.Routes, c.routes)
			testenv.Same(t, "takes the object", p.Inputs.TakesObject("HTTPRoute"), c.takesHTTPRoute)
			testenv.Same(t, "runs in admission", p.runsInStage(false), c.takesHTTPRoute)
		})
	}
}
