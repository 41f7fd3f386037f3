package engine

import (
	"fmt"
	"strings"
	"testing"

	"github.com/open-policy-agent/opa/v1/ast"
	"github.com/open-policy-agent/opa/v1/topdown"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestCostEstimatesGrowWithTheWorkOfABuiltin(t *testing.T) {
	t.Parallel()
	newGenerousMeter := func() *meter { return &meter{maxCost: 1 << 20} }
	glob := func(pattern string) int64 {
		return newGenerousMeter().globCost(ast.StringTerm(pattern), ast.StringTerm("abcdefghi"))
	}
	cycle := newGenerousMeter().reachableCost(ast.MustParseTerm(`{"a": ["b"], "b": ["a"]}`), ast.MustParseTerm(`["a"]`))
	for name, c := range map[string]struct{ got, want int64 }{
		"pattern without a repetition":   {programSize("abc"), 3},
		"repetition of a literal":        {programSize("(?:abc){100}"), 12 + 100*(1+3)},
		"pattern too long to parse":      {programSize(strings.Repeat("a", 20_000)), 20_000 * 1000},
		"wildcard before a letter":       {glob("*b"), 22 + 2*instructionCost},
		"wildcard before a wildcard":     {glob("*?"), 22*10 + 2*instructionCost},
		"intersection of many wildcards": {intersectionCost(strings.Repeat("a*", 100)), unbounded + 200*instructionCost},
		"format with an index and width": {formatCost("%[1]50d", 1000), 7 + 2*1000 + 1 + 50},
		"each vertex of a cycle once":    {cycle, 2 * (2*(callCost+1) + 2*(elementCost+1))},
		"object stops after a key":       {sizeOf(objectOf(`{"aaaa": "bb", "cccc": "dd"}`), 0, 3), 4},
		"object stops after a value":     {sizeOf(objectOf(`{"aaaa": "bb", "cccc": "dd"}`), 0, 5), 6},
	} {
		t.Run(name, func(t *testing.T) { testenv.Same(t, "cost", c.got, c.want) })
	}
}

func TestCacheOfPatternSizesIsBounded(t *testing.T) {
	t.Parallel()
	for i := range 300 {
		programSize(fmt.Sprintf("a{%d}", i))
	}
	programSizes.Lock()
	defer programSizes.Unlock()
	if n := len(programSizes.byPattern); n > 256 {
		t.Errorf("%d patterns are cached", n)
	}
}

func TestBuiltinYieldsOnlyAResultThatTheMeterAllows(t *testing.T) {
	t.Parallel()
	list := ast.MustParseTerm("[1, 2, 3, 4]")
	for name, c := range map[string]struct {
		cancel topdown.Cancel
		yields bool
	}{
		"query without a meter": {nil, true},
		"within the limit":      {&meter{deadline: 100, maxCost: 1000}, true},
		"result too large":      {&meter{deadline: 100, maxCost: callCost + 1}, false},
	} {
		t.Run(name, func(t *testing.T) {
			hasYielded := false
			err := topdown.GetBuiltin("array.reverse")(topdown.BuiltinContext{Cancel: c.cancel}, []*ast.Term{list}, func(*ast.Term) error {
				hasYielded = true
				return nil
			})
			testenv.Same(t, "yielded", hasYielded, c.yields)
			testenv.Same(t, "succeeded", err == nil, c.yields)
		})
	}
}

func TestRepeatedKeyCostsMoreOnlyInAnObject(t *testing.T) {
	t.Parallel()
	const insertion = 2 * (elementCost + 1)
	for comprehension, want := range map[string]int64{`{"k" | input.ok}`: insertion, `{"k": 1 | input.ok}`: insertion + elementCost} {
		t.Run(comprehension, func(t *testing.T) {
			m, term := &meter{maxCost: 1 << 20}, ast.MustParseTerm(comprehension)
			m.chargeOperand(&topdown.Event{}, term)
			ast.WalkBodies(term, func(body ast.Body) bool {
				m.chargeComprehensionElement(&topdown.Event{}, body)
				m.cost = 0
				m.chargeComprehensionElement(&topdown.Event{}, body)
				return true
			})
			testenv.Same(t, "cost of the second element", m.cost, want)
		})
	}
}

func TestExhaustedMeterMeasuresNoFurtherValues(t *testing.T) {
	t.Parallel()
	m, value := &meter{cost: 2, maxCost: 1}, ast.MustParseTerm(`["text", x]`)
	m.chargeVariables(&topdown.Event{}, value)
	m.chargeInsertion(&topdown.Event{}, value, value)
	testenv.Same(t, "cost", m.cost, 2)
}
