package engine

import (
	"fmt"
	"testing"

	"github.com/open-policy-agent/opa/v1/ast"
	"github.com/open-policy-agent/opa/v1/rego"
)

func TestFunctionBodiesAreNotCheckedForEachCall(t *testing.T) {
	// A check for each call would visit the last function with 2^40 types.
	text := "package p\nnamed(x) if x.name\nnamed_ones contains 1 if named({\"other\": 1})\nnamed_ones contains 2 if named({\"name\": 1})\nf40(_) := 1\n"
	for i := range 40 {
		text += fmt.Sprintf("f%d(x) := f%d([x]) + f%[2]d({x})\n", i, i+1)
	}
	c := NewCompiler(Capabilities())
	if c.Compile(map[string]*ast.Module{"p.rego": ast.MustParseModule(text)}); c.Failed() {
		t.Fatal(c.Errors)
	}
	results, err := rego.New(rego.Compiler(c), rego.Query("data.p.named_ones == {2}")).Eval(t.Context())
	if err != nil || !results.Allowed() {
		t.Errorf("got %v, %v", results, err)
	}
}
