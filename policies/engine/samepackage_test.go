package engine

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestModulesOfOnePackageShareOnlyHelpers(t *testing.T) {
	t.Parallel()
	const titled = "# METADATA\n# title: a\n"
	const helper, user = admissionHead + "text := \"helper\"\nwarn contains \"first\"", admissionHead + "deny contains text"
	inline := func(name, rego string, mode api.Enforcement) *api.Policy {
		return policyIn("platform", name, api.PolicySpec{Rego: rego, Enforcement: mode})
	}
	for name, c := range map[string]struct {
		files   []Module
		objects []*api.Policy
		// want has the results of each policy.
		want []string
	}{
		"two files": {regoFiles(admissionHead+denyAll, admissionHead+`deny contains "second"`), nil, []string{`p: "no" "second"`}},
		"two files and a Policy": {
			regoFiles(admissionHead+denyAll, admissionHead+`deny contains "second"`), []*api.Policy{inline("a", admissionHead+`deny contains "own"`, "")},
			[]string{`a: "own"`, `p: "no" "second"`},
		},
		"only the user has METADATA": {regoFiles(helper), []*api.Policy{inline("a", titled+user, "")}, []string{`a: "helper" "first"`}},
		"neither Policy is enforced": {
			nil, []*api.Policy{inline("a", helper, api.EnforceWarn), inline("b", user, api.EnforceWarn)}, []string{`a: "first"`, `b: "helper"`},
		},
		"merge policies": {
			nil, []*api.Policy{inline("a", mergeHead+"text := \"helper\"\nresolve := \"first\"", ""), inline("b", mergeHead+"resolve := text", "")},
			[]string{`a: "first"`, `b: "helper"`},
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := loadValid(t, c.files, c.objects...)
			var got []string
			for _, p := range s.Policies {
				phase := Judge
				if p.IsMerge() {
					phase = Resolve
				}
				answer := s.Prepare(phase, []*Policy{p}).Ask(t.Context(), constantInput("{}"), storeWith("{}"))
				got = append(got, p.ID+": "+strings.Join(outcomesOf(answer), " "))
			}
			testenv.EqualLines(t, got, c.want...)
		})
	}
}
