package evaluate

import (
	"maps"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// withheld returns the replacement for a dropped object. A denied object stays visible to admission, where it counts
// towards limits and keeps its explanation; a RoutePolicy keeps its targets guarded; any other is removed.
func (x *rejection) withheld() *snapshot.Object {
	if isRoutePolicy(x.ref) && x.class != snapshot.Denied {
		if x.withheldCopy == nil {
			x.withheldCopy = x.recoveredPolicy(x.policyParts())
		}
		return x.withheldCopy
	}
	if x.class != snapshot.Denied || x.written == nil {
		return nil
	}
	if x.withheldCopy == nil {
		o := *x.written
		o.Withheld, o.Hash[0] = true, ^o.Hash[0]
		x.withheldCopy = &o
	}
	return x.withheldCopy
}

// cascade bounds chains of denials. Dropping a route can uncover a competing one that is denied in turn, which takes one
// round for each. After half of MaxRounds, denied objects stay and their routes are closed instead.
type cascade struct {
	rounds int
	closed map[snapshot.Ref]bool
	closer ir.Rewriter[struct{}]
}

// update counts a round and reports whether the closed objects changed.
func (c *cascade) update(in *round, rejections map[snapshot.Ref]*rejection, first bool) bool {
	if c.rounds++; first {
		c.rounds = 1
	}
	before := c.closed
	if c.closed = nil; c.rounds > MaxRounds/2 && in.compiler != nil {
		c.closed = map[snapshot.Ref]bool{}
		for ref, x := range rejections {
			if x.action == asWritten && in.guardrailsDeny(x) {
				c.closed[ref] = true
				for _, o := range in.compiler.Generated(ref) {
					c.closed[o.Ref] = true
				}
			}
		}
	}
	return !maps.Equal(before, c.closed)
}

func (c *cascade) apply(p *ir.Program) *ir.Program { return c.closer.CloseObjects(p, c.closed) }
