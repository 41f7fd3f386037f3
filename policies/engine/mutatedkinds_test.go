package engine

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestMutatedKindsFollowsOnlyPlainTestsOfTheKind(t *testing.T) {
	t.Parallel()
	const isHost = `input.object.kind == "Host"`
	for name, c := range map[string]struct{ body, others, want string }{
		"comparison":             {isHost, "", "Host"},
		"with a deny rule":       {isHost, denyAll, "Host"},
		"condition":              {"is_host", "is_host if " + isHost, "Host"},
		"negated condition":      {"not is_host", "is_host if " + isHost, ""},
		"condition with else":    {"is_host", "is_host if { " + isHost + " } else := true", ""},
		"replaced input":         {isHost + ` with input.object.kind as "Host"`, "", ""},
		"call with one operand":  {"is_string(input.object.kind); " + isHost, "", "Host"},
		"list of another field":  {`input.object.metadata.name in {"a"}`, "", ""},
		"list with a variable":   {`input.object.kind in {"Host", input.object.metadata.name}`, "", ""},
		"comparison as a result": {`equal(input.object.kind, "Host", false)`, "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			m := parseValid(t, regoFiles(admissionHead + "mutate contains {} if { " + c.body + " }\n" + c.others)[0])
			p := &Policy{modules: []*module{m}}
			p.Rules, _, _, _ = instrument(p.modules)
			testenv.EqualLines(t, p.MutatedKinds(), strings.Fields(c.want)...)
		})
	}
}

func TestMutatedKindsIgnoresTheRulesOfAnotherPolicy(t *testing.T) {
	t.Parallel()
	s := loadValid(t, nil,
		policyIn("platform", "a", api.PolicySpec{Rego: admissionHead + "change := {}\nmutate contains change"}),
		policyIn("platform", "b", api.PolicySpec{Rego: admissionHead + `mutate contains change if input.object.kind == "Host"`}))
	testenv.EqualLines(t, s.Policies[1].MutatedKinds(), "Host")
}
