package attach

import (
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/irname"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

// This file decides which routes a guard annotation closes. The front ends attach a closed policy for each such annotation.

var codeAnnotated = snapshot.Closed.Code("CH-ATTACH-750", "A guard annotation is not applied, so its routes are closed",
	"A route, its Service, its Gateway or its ListenerSet has an annotation that can restrict access, and that Chancery does not apply. "+
		"The routes respond with 503, or close their connections, until a guard of their own replaces it. "+
		"An inherited guard or a selector is not enough, except that a Gateway's guard replaces the Gateway's annotation. "+
		"A deny list replaces only a deny list or a firewall. Only authentication replaces a login, plugin, middleware or snippet. "+
		"An Ingress of an adopted AWS class counts as internal unless it has the annotation scheme itself.",
	"Give the routes a RoutePolicy with an equivalent guard. If the annotation restricts no access, remove it, "+
		"or list its key in the annotation chancery.dev/ignore-annotations.")

func (l layer) isAnnotation() bool { return l.Annotation != nil }

// closesRoute reports whether the layer of an annotation covers the route, and no guard replaces it there.
func (l layer) closesRoute(r *ir.Route, layers []layer) bool {
	if parts := l.Annotation.Parts; parts != nil && l.level == levelRoute {
		if part := irname.Part(r); part != "" && !parts[part] {
			return false
		}
	}
	replaces := func(f *ir.Feature) bool { return strength.Declared(f) >= l.Annotation.Strength }
	if slices.ContainsFunc(r.Features, replaces) { // from a filter of the rule, or from a Wasm module
		return false
	}
	return !slices.ContainsFunc(layers, func(other layer) bool {
		return other.level >= l.level && slices.ContainsFunc(other.Guards, func(g ir.PolicyGuard) bool { return replaces(g.Feature) })
	})
}

// reportAnnotations returns an error for each annotation among the layers.
func reportAnnotations(layers []layer, effect string) (found []snapshot.Diagnostic) {
	for _, l := range layers {
		if a := l.Annotation; a != nil {
			help := a.Help
			if a.Strength == ir.Login {
				help += "; only authentication counts as equivalent"
			}
			found = append(found, l.Origin.About(snapshot.Error, codeAnnotated, a.Field, a.Problem+"; the routes "+effect, help))
		}
	}
	return found
}

// parentAnnotations returns the layers for the annotations of a TCP chain's Gateway or ListenerSet.
func (p *pass) parentAnnotations(c *ir.FilterChain) []layer {
	if c.TCP.Listener == "" {
		return nil
	}
	return slices.DeleteFunc(p.serverLayers(nil, c.Origins[0], "", ownLevels), func(l layer) bool { return !l.isAnnotation() })
}
