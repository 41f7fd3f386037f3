// Package fallback applies the evaluator's rules to failures that have no source object to replace, such as that of a Wasm module on a
// whole unit. It is separate from package evaluate because a compiler without an evaluator must follow them too.
package fallback

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Rejection reports a failure that affects linked routes and TCP filter chains.
type Rejection struct {
	Class snapshot.Class
	// Affects receives the origins of a route or chain, followed by those of its host and its listeners.
	Affects func([]ir.Origin) bool
	// Previous is the last program without the failure, or nil. A route with the same guards there counts as a previous version.
	Previous *ir.Program
	// Stored stands for Previous if that is nil, as after a restart.
	Stored Exposures
}

// Exposures identifies the routes and TCP filter chains of a program, each with its guards.
type Exposures map[string]bool

// ExposuresOf returns the exposures of a program.
func ExposuresOf(p *ir.Program) Exposures {
	served := Exposures{}
	closeWhere(new(ir.Rewriter[struct{}]), p, func(e exposure) bool {
		served[e.key()] = true
		return false
	})
	return served
}

// Apply returns p with the fallback for each affected route and chain, and the origins of those that it closed.
// Unchanged nodes keep their pointers between calls with the same w.
func (r Rejection) Apply(w *ir.Rewriter[struct{}], p *ir.Program) (_ *ir.Program, closed [][]ir.Origin) {
	served := r.Stored
	if r.Previous != nil {
		served = ExposuresOf(r.Previous)
	}
	p = closeWhere(w, p, func(e exposure) bool {
		closes := r.Affects(e.origins) && r.Class.Fallback(served[e.key()]) == snapshot.FailClosed
		if closes {
			closed = append(closed, e.origins)
		}
		return closes
	})
	return p, closed
}

// exposure is one way for traffic to reach a backend: an HTTP route or a TCP filter chain.
type exposure struct {
	// id covers where the route is served and what guards it, but not its destination.
	id      [sha256.Size]byte
	origins []ir.Origin
}

func (e exposure) key() string { return hex.EncodeToString(e.id[:]) }

// asStored undoes the defaults of 0.16.0 in the JSON of a chain or route. The digests in baseline.json must stay the same across
// releases, or an upgrade or a rollback would close every route. A translator guards no route differently because of these defaults.
var asStored = strings.NewReplacer(
	"%PATH(NQ:ORIG_OR_PATH)%", "%REQ(X-ENVOY-ORIGINAL-PATH?:PATH)%",
	`,"protectForwardingHeaders":true`, "",
	`,"dropUnderscores":true`, "",
	`,"exclusive":true`, "",
)

func newExposure(origins []ir.Origin, identity ...any) exposure {
	text, _ := json.Marshal(identity) // The IR is plain data.
	return exposure{sha256.Sum256([]byte(asStored.Replace(string(text)))), origins}
}

// closeWhere returns p with the selected routes responding with 503, and without the selected TCP filter chains.
func closeWhere(w *ir.Rewriter[struct{}], p *ir.Program, selected func(exposure) bool) *ir.Program {
	w.Reason = ir.ReasonModuleFailed
	entries := map[string]exposure{} // by route configuration
	return w.Close(p, func(c *ir.RouteConfig, v *ir.VirtualHost, route *ir.Route) bool {
		entry, guards := entries[c.Name], *route
		guards.Match.Fraction, guards.RequestHeaders, guards.ResponseHeaders = nil, ir.HeaderChanges{}, ir.HeaderChanges{}
		guards.Forward = nil
		return !route.Own && selected(newExposure(slices.Concat(route.Origins, v.Origins, entry.origins), entry.id[:], v.Domains, guards))
	}, func(l *ir.Listener, c *ir.FilterChain) bool {
		address := cmp.Or(l.Service, l.Address)
		if c.HTTP == nil {
			return selected(newExposure(slices.Concat(c.Origins, l.Origins), address, l.Port, c))
		}
		entry := entries[c.HTTP.RouteConfig]
		entries[c.HTTP.RouteConfig] = newExposure(slices.Concat(entry.origins, l.Origins), entry.id[:], address, l.Port, c.TLS, c.HTTP)
		return false
	})
}
