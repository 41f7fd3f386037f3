package engine

import (
	"testing"

	"github.com/open-policy-agent/opa/v1/ast"
	"github.com/open-policy-agent/opa/v1/topdown"
)

func TestComprehensionIsChargedOnlyWhenItProducesAnElement(t *testing.T) {
	t.Parallel()
	comprehension := ast.MustParseTerm(`{"element" | input.ok}`)
	body := comprehension.Value.(*ast.SetComprehension).Body
	for op, producesElement := range map[topdown.Op]bool{topdown.EnterOp: false, topdown.ExitOp: true, topdown.RedoOp: false} {
		t.Run(string(op), func(t *testing.T) {
			m := &meter{maxCost: 1000 * bytesPerStep}
			m.chargeOperand(&topdown.Event{}, comprehension)
			m.TraceEvent(topdown.Event{Op: op, Node: body})
			if isCharged := m.cost > eventCost; isCharged != producesElement {
				t.Errorf("the event costs %d, want more than the base cost of %d: %t", m.cost, eventCost, producesElement)
			}
		})
	}
}
