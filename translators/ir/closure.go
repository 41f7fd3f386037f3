package ir

import "slices"

// Closure selects requests that must not reach a backend, whichever object routes them. A front end emits a Closure for a
// guard that it cannot apply. The evaluator makes the selected requests fail closed with status 503.
type Closure struct {
	// Origin is the object that asks for the guard.
	Origin Origin
	// Host is an exact name, "*suffix", "prefix*" or "*", in lower case and without a port.
	Host  string
	Match Match
	// Namespaces, if set, limits the closure to routes with an origin in one of them.
	Namespaces []string
	// ExceptAuthBypass leaves out the routes that turn external authorization off.
	ExceptAuthBypass bool
}

// CloseHost returns a closure for every path of a host.
func CloseHost(origin Origin, host string) Closure {
	return Closure{Origin: origin, Host: host, Match: Match{PathKind: PathPrefix, Path: "/"}}
}

// Covers reports whether the closure applies to the route, regardless of host and match.
func (c *Closure) Covers(r *Route) bool {
	if auth, _ := r.Filters[FilterExtAuthz].(*ExtAuthzRoute); c.ExceptAuthBypass && auth != nil && auth.Disabled {
		return false
	}
	return c.Namespaces == nil || slices.ContainsFunc(r.Origins, func(o Origin) bool { return slices.Contains(c.Namespaces, o.Namespace) })
}
