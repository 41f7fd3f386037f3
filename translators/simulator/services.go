package simulator

import (
	"fmt"
	"slices"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// pickService chooses among the Services that offer the request's port, or returns nil if no Gateway has its own Service there.
// DNS makes this choice for a real client, so the best guess is the listener that has a route for the request.
func pickService(p *ir.Program, r Request, t *Trace) *ir.Listener {
	var candidates []*ir.Listener
	shared := *p
	shared.Listeners = nil
	for _, l := range p.Listeners {
		if l.Service == "" {
			shared.Listeners = append(shared.Listeners, l)
		} else if l.Port == r.Port && !l.UDP {
			candidates = append(candidates, l)
		}
	}
	if len(candidates) == 0 || r.Listener != "" {
		return nil
	}
	if l := pickListener(&shared, r, &Trace{}); l != nil {
		candidates = append(candidates, l)
	}
	routing := slices.DeleteFunc(slices.Clone(candidates), func(l *ir.Listener) bool {
		r.Listener = l.Name
		kind := Simulate(p, r).Outcomes[0].Kind
		return kind == Refused || kind == NotFound
	})
	if len(routing) > 0 {
		candidates = routing
	}
	describe := func(l *ir.Listener) string {
		if l.Service == "" {
			return fmt.Sprintf("port %d, behind the main Service", l.Port)
		}
		return fmt.Sprintf("port %d of Service %s", l.Port, l.Service)
	}
	for _, l := range candidates[1:] {
		t.addCandidate(Candidate{Kind: "listener", Name: l.Name, Match: describe(l), Reason: "also fits, at the address of another Service", Origins: l.Origins})
	}
	l := candidates[0]
	t.Listener = &Step{Name: l.Name, Why: describe(l), Origins: l.Origins}
	return l
}
