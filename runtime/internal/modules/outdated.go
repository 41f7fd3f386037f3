package modules

import (
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/fallback"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

// A unit that keeps its last output after a failure misses later edits. As for the previous version of an object, requests that
// those edits delete or guard more strictly fail closed.

// restrictNodes closes such requests in output, which phase ir made from current.
func restrictNodes(output, current *ir.Program, units []cachedUnit[node]) *ir.Program {
	outdated := fallback.Outdated{}
	for _, u := range units {
		switch n := u.cache.members[0]; {
		case !u.cache.outdated:
		case n.listener != nil:
			outdated[n.listener] = ir.Find(u.cache.program.Listeners, n.name())
		case n.host != nil:
			outdated[n.host] = ir.Find(ir.Find(u.cache.program.RouteConfigs, u.config).VirtualHosts, n.name())
		}
	}
	_, closer := outdated.Closer(current, lacksOnlyPolicyGuards)
	return closer.Apply(output)
}

// lacksOnlyPolicyGuards selects the routes that the guard-wasm-routes pass repairs.
func lacksOnlyPolicyGuards(w access.Widening) bool {
	isPolicy := func(o ir.Origin) bool { return o.GroupKind() == v1alpha1.KindRoutePolicy }
	other := func(x strength.Weakening) bool { return !slices.ContainsFunc(x.Origins, isPolicy) }
	return w.Kind == access.Weakened && w.Route != nil && slices.Equal(w.Origins, w.BaselineOrigins) && !slices.ContainsFunc(w.Weakenings, other)
}

// restrictResources closes such requests in output, which phase xds made from the resources of current.
func restrictResources(output ir.ResourceSet, current *ir.Program, units []cachedUnit[*ir.Resource]) ir.ResourceSet {
	outdated := fallback.Outdated{}
	for _, u := range units {
		switch x := u.cache.members[0]; {
		case !u.cache.outdated:
		case x.Type == ir.TypeListener:
			outdated[ir.Find(current.Listeners, x.Name)] = ir.Find(u.cache.program.Listeners, x.Name)
		case x.Type == ir.TypeRouteConfig:
			outdated[ir.Find(current.RouteConfigs, x.Name)] = ir.Find(u.cache.program.RouteConfigs, x.Name)
		}
	}
	served, closer := outdated.Closer(current, func(access.Widening) bool { return false })
	if closer.Empty() {
		return output
	}
	restricted := envoy.NewEmitter(envoy.Options{}).Emit(closer.Apply(served)).Resources
	output = maps.Clone(output)
	for _, url := range []string{ir.TypeListener, ir.TypeRouteConfig} {
		output[url] = ir.Replace(output[url], func(x *ir.Resource) *ir.Resource { return envoy.CloseLike(x, ir.Find(restricted[url], x.Name)) })
	}
	return output
}
