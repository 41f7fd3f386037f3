package routecache

import (
	"slices"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// Chains has the route configurations that only clear-text chains use, and whether there is an AuthService.
type Chains struct {
	listeners   []*ir.Listener
	ClearText   map[string]bool
	AuthService bool
}

// Update does nothing if the listeners are those of the last call.
func (x *Chains) Update(listeners []*ir.Listener) {
	if slices.Equal(listeners, x.listeners) {
		return
	}
	clearText, authService := map[string]bool{}, false
	for _, secure := range []bool{false, true} {
		for _, l := range listeners {
			for _, c := range l.Chains {
				if c.HTTP == nil || secure != c.ServesHTTPS() {
					continue
				}
				if secure {
					delete(clearText, c.HTTP.RouteConfig)
				} else {
					clearText[c.HTTP.RouteConfig] = true
				}
				authService = authService || slices.ContainsFunc(c.HTTP.Filters, func(f *ir.Filter) bool { return f.Name == ir.FilterExtAuthz })
			}
		}
	}
	*x = Chains{listeners, clearText, authService}
}
