package evaluate

import (
	"maps"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// cascade bounds chains of denials. Dropping a route can uncover a competing one that is denied in turn, which takes one
// round for each. After half of MaxRounds, denied objects stay and their routes are closed instead.
type cascade struct {
	rounds int
	closed map[snapshot.Ref]bool
	closer ir.Rewriter[struct{}]
}

// update counts a round and reports whether the closed objects changed. first means that the round starts an evaluation.
func (c *cascade) update(in *round, rejections map[snapshot.Ref]*rejection, first bool) bool {
	if first {
		c.rounds = 0
	}
	c.rounds++
	before := c.closed
	c.closed = nil
	if c.rounds > MaxRounds/2 && in.compiler != nil {
		c.closed = in.deniedButCompiled(rejections)
	}
	return !maps.Equal(before, c.closed)
}

// deniedButCompiled returns the denied objects that are not dropped yet, and the objects that Wasm modules generate from them.
func (in *round) deniedButCompiled(rejections map[snapshot.Ref]*rejection) map[snapshot.Ref]bool {
	denied := map[snapshot.Ref]bool{}
	for ref, x := range rejections {
		if x.action == asWritten && in.guardrailsDeny(x) {
			denied[ref] = true
			for _, o := range in.compiler.Generated(ref) {
				denied[o.Ref] = true
			}
		}
	}
	return denied
}

func (c *cascade) apply(p *ir.Program) *ir.Program { return c.closer.CloseObjects(p, c.closed) }
