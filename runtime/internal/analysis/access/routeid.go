package access

import (
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// RouteID identifies a route as its author counts it: a Mapping, a path of an Ingress, or a rule of an HTTPRoute or GRPCRoute.
// The program has a copy of it for each listener, host and match.
type RouteID struct {
	Object snapshot.Ref
	rule   uint32
	name   string
}

// IDOf returns the ID of a route. isWritten is false for a route that Chancery adds, such as a probe or a redirect to HTTPS.
func IDOf(r *ir.Route) (id RouteID, isWritten bool) {
	id = RouteID{Object: owner(r.Origins), rule: r.Rule}
	if r.Rule == 0 {
		id.name, _, _ = strings.Cut(r.Name, "+") // A Wasm module's variants of a route have a suffix such as "+1".
	}
	return id, !r.Own && len(r.Origins) > 0 && !r.IsBuiltIn()
}
