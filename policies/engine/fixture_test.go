package engine

import (
	"fmt"
	"testing"

	"github.com/open-policy-agent/opa/v1/ast"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/index"
	"github.com/chancery-gateway/chancery/snapshot"
)

const (
	admissionHead = "package chancery.admission.p\n"
	mergeHead     = "package chancery.merge.p\n"
	routeHead     = "package chancery.route.p\n"
	shopHead      = "package chancery.tenants.shop.p\n"
	denyAll       = "deny contains \"no\"\n"
)

// regoFiles names the texts p0.rego, p1.rego and so on.
func regoFiles(texts ...string) (modules []Module) {
	for i, text := range texts {
		modules = append(modules, Module{File: fmt.Sprintf("p%d.rego", i), Text: []byte(text)})
	}
	return modules
}

func policyIn(namespace, name string, spec api.PolicySpec) *api.Policy {
	ref := snapshot.Ref{Group: api.Group, Kind: "Policy", Namespace: namespace, Name: name}
	return &api.Policy{Object: &snapshot.Object{Ref: ref}, Spec: spec}
}

// sourcesOf makes each namespace other than platform a tenant. The library has one policy, which is named known.
func sourcesOf(modules []Module, objects ...*api.Policy) Input {
	return Input{
		Modules:     modules,
		Policies:    objects,
		MaxPolicies: func(string) int { return 10 },
		Owner: func(o *snapshot.Object) (string, bool) {
			if o.Namespace == "platform" {
				return "", true
			}
			return o.Namespace, true
		},
		Library: func(name string) ([]Module, bool) {
			return []Module{{File: "known.rego", Text: []byte("package chancery.admission.known\n" + denyAll)}}, name == "known"
		},
	}
}

// loadValid fails the test if a source has an error.
func loadValid(t *testing.T, modules []Module, objects ...*api.Policy) *Set {
	t.Helper()
	s := NewLoader().Load(sourcesOf(modules, objects...))
	for _, d := range s.Findings {
		if d.Severity == snapshot.Error {
			t.Fatal(d)
		}
	}
	return s
}

func parseValid(t *testing.T, m Module) *module {
	t.Helper()
	parsed, diags := parse(&m)
	if parsed == nil {
		t.Fatal(diags)
	}
	return parsed
}

// storeWith returns a store with an empty index, and with data in JSON.
func storeWith(data string) *index.Store {
	return index.NewStore(index.New(api.NewTenancy(nil, snapshot.Empty())), objectOf(data))
}

func objectOf(text string) ast.Object { return ast.MustParseTerm(text).Value.(ast.Object) }

func constantInput(text string) InputFunc {
	return func(*ast.Term) (ast.Value, error) { return ast.MustParseTerm(text).Value, nil }
}

// summaries describes each diagnostic without its help.
func summaries(diags []snapshot.Diagnostic) (out []string) {
	for _, d := range diags {
		d.Help = ""
		out = append(out, d.String())
	}
	return out
}

// outcomesOf lists the results of an answer, and then its failures.
func outcomesOf(a Answer) (out []string) {
	for _, r := range a.Results {
		out = append(out, string(r.Value))
	}
	for _, f := range a.Failures {
		out = append(out, f.Code.ID+": "+f.Message)
	}
	return out
}
