package engine

import (
	"testing"

	"github.com/open-policy-agent/opa/v1/ast"
)

func TestTraceShowsAVariableUnderItsWrittenName(t *testing.T) {
	t.Parallel()
	traced := newTracer(&ast.Compiler{RewrittenVars: map[ast.Var]ast.Var{"__local0__": "host"}})
	for variable, want := range map[string]string{"__local0__": "host", "port": "port"} {
		if got := traced.writtenName(ast.VarTerm(variable)); got != want {
			t.Errorf("%s: got %q, want %q", variable, got, want)
		}
	}
}
