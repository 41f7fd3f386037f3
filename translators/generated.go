package translators

import (
	"fmt"
	"maps"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/internal/targets"
)

var codePolicyNamespace = snapshot.Closed.Code("CH-EXTEND-048", "A Wasm module generates a RoutePolicy in another namespace",
	"A generated RoutePolicy has the authority of its source object, so it must be in that object's namespace. The object's "+
		"routes and the policy's targets return 503.",
	"Change the Wasm module to add the RoutePolicy in the namespace of its source object.")

// checkGenerated returns the error that keeps a generated object out of the snapshot, or nil. taken means that its name is in use.
func checkGenerated(o *snapshot.Object, taken bool) *snapshot.Diagnostic {
	reject := func(code *snapshot.Code, reason, help string) *snapshot.Diagnostic {
		message := fmt.Sprintf("a Wasm module generates %s from this object, but %s", o.Ref, reason)
		return new(o.Parent.About(snapshot.Error, code, "", message, help))
	}
	switch {
	case o.GroupKind() == v1alpha1.KindRoutePolicy && o.Namespace != targets.SourceNamespace(o):
		return reject(codePolicyNamespace, "the policy is outside the object's namespace", codePolicyNamespace.Cure)
	case taken:
		return reject(codeNameConflict, "an existing object with that name takes precedence", "rename one of the two")
	}
	return nil
}

// standInReaches reports whether a stand-in for the source of a generated object can close that object's routes.
func (c *Compiler) standInReaches(o *snapshot.Object) bool {
	return c.byKind[v1alpha1.KindRoutePolicy] != nil && o.Namespace == targets.SourceNamespace(o)
}

// standInsFor returns a stand-in for each lost policy. An unchanged one keeps its pointer.
func (c *Compiler) standInsFor(lost []*snapshot.Object) map[snapshot.Ref]*snapshot.Object {
	if c.isPreview {
		// Its input has the generated objects, so all their names are taken. The evaluator supplies the stand-ins.
		return nil
	}
	standIns, count := map[snapshot.Ref]*snapshot.Object{}, map[snapshot.Ref]int{}
	for _, policy := range lost {
		source := policy.Parent
		n := 0
		hasOwnTargets := policy.Withheld && policy.Raw != nil
		if api.IsForeignPolicy(source.GroupKind()) && !hasOwnTargets {
			policy = source // Its front end knows its targets, and lets a hand-written guard replace it.
		} else {
			count[source.Ref]++
			n = count[source.Ref]
		}
		o := targets.StandIn(policy, source, n)
		if last := c.extensionState.standIns[o.Ref]; last != nil && last.Hash == o.Hash && last.Parent == source {
			o = last
		}
		standIns[o.Ref] = o
	}
	return standIns
}

// closeUnguarded closes the routes that a Wasm module generated together with a RoutePolicy that could not be added. They would
// otherwise be open, or have the guards of an unrelated policy with the same name.
func (c *Compiler) closeUnguarded(x *compilation) {
	e := &c.extensionState
	closed := maps.Clone(e.unguarded)
	for source := range e.unguarded {
		for _, o := range c.Generated(source) {
			closed[o.Ref] = true
		}
	}
	x.Program = c.unguardedRoutes.CloseObjects(x.Program, closed)
}
