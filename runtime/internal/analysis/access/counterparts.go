package access

import (
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Counterpart says what answers some requests of a route in another program.
type Counterpart struct {
	Route *ir.Route
	// Host is that of an example request, without a port.
	Host string
	// Other is nil if no route matches. Of a split, it is the last branch.
	Other *ir.Route
	// IsRefused means that the other program does not accept the connection.
	IsRefused bool
	// IsUncertain means that the two routes may share no request.
	IsUncertain bool
}

// Counterparts returns what other does with the requests of some HTTP routes of a program. Unlike Removed, it also follows the
// routes that reject requests. stop is Comparer.Stop.
func Counterparts(program, other *ir.Program, routes map[*ir.Route]bool, stop Stopper) (all []Counterpart) {
	if len(routes) == 0 {
		return nil
	}
	c := Comparer{IgnoreServerName: true, Stop: stop, removal: &removalSearch{only: routes, examined: map[routeKey]bool{}}}
	for _, w := range c.Compare(other, program) {
		if w.Route != nil {
			all = append(all, Counterpart{Route: w.Route, Host: hostname.WithoutPort(w.Request.Host), Other: w.Baseline,
				IsRefused: w.refused, IsUncertain: w.Uncertain})
		}
	}
	return all
}
