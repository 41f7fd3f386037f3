package envoy

import (
	"net/http"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// CodeRejected is the code of diagnostics about units that Envoy rejected.
var CodeRejected = checks.CodeRejected

// TooOld reports a feature that the Envoy version does not support.
var TooOld = checks.TooOld

// Degraded lists the nodes of a program that the back end closed or omitted.
type Degraded struct {
	// Closed routes respond with 503. Omitted routes and chains are missing, so their traffic goes to the next match.
	Closed, Omitted []*ir.Route
	OmittedChains   []*ir.FilterChain
	// failedPolicies has the RoutePolicy whose guard cannot be configured, for the routes that are closed for that reason.
	failedPolicies map[*ir.Route]ir.Origin
}

// Degraded describes the last Emit, which must have been of p.
func (e *Emitter) Degraded(p *ir.Program) (d Degraded) {
	if len(e.routes.diagnostics) > 0 {
		seen := map[*routeList]bool{}
		for _, config := range e.routeCache.configs {
			for _, host := range config.hosts {
				if host.list.withDiagnostics == 0 || seen[host.list] {
					continue
				}
				seen[host.list] = true
				for i, part := range host.list.encoded {
					if part.framed == nil {
						d.Omitted = append(d.Omitted, host.list.src[i])
					} else if part.closed {
						d.addClosed(host.list.src[i], part.diagnostics)
					}
				}
			}
		}
	}
	for _, l := range p.Listeners {
		// A UDP proxy serves its chain through a listener filter.
		if emitted := e.chains.listeners[l.Name]; len(emitted) < len(l.Chains) && !l.ProxiesDatagrams() {
			for _, c := range l.Chains {
				if !slices.Contains(emitted, e.chains.chains[c]) {
					d.OmittedChains = append(d.OmittedChains, c)
				}
			}
		}
	}
	return d
}

func (d *Degraded) addClosed(r *ir.Route, diagnostics []snapshot.Diagnostic) {
	d.Closed = append(d.Closed, r)
	i := slices.IndexFunc(diagnostics, func(x snapshot.Diagnostic) bool {
		return x.Severity == snapshot.Error && slices.Contains(r.Policies, x.Object)
	})
	if i < 0 {
		return
	}
	if d.failedPolicies == nil {
		d.failedPolicies = map[*ir.Route]ir.Origin{}
	}
	d.failedPolicies[r] = diagnostics[i].Object
}

// closed returns the replacement of a closed route. A policy that has caused the failure comes first among its policies.
func (d Degraded) closed(r *ir.Route) *ir.Route {
	out := r.Closed(http.StatusServiceUnavailable, false).Because(ir.ReasonInvalidRoute)
	out.Policies = r.Policies
	if failed, found := d.failedPolicies[r]; found {
		others := slices.DeleteFunc(slices.Clone(r.Policies), func(policy ir.Origin) bool { return policy == failed })
		out.Policies, out.Direct.Reason = slices.Insert(others, 0, failed), ir.ReasonInvalidPolicy
	}
	return out
}

// Apply returns the program as Envoy runs it.
func (d Degraded) Apply(p *ir.Program) *ir.Program {
	if len(d.Closed)+len(d.Omitted)+len(d.OmittedChains) == 0 {
		return p
	}
	replacements := map[*ir.Route]*ir.Route{}
	for _, r := range d.Omitted {
		replacements[r] = nil
	}
	for _, r := range d.Closed {
		replacements[r] = d.closed(r)
	}
	route := func(r *ir.Route) *ir.Route {
		if replacement, ok := replacements[r]; ok {
			return replacement
		}
		return r
	}
	omitted := func(c *ir.FilterChain) bool { return slices.Contains(d.OmittedChains, c) }
	var w ir.Rewriter[struct{}]
	p = w.Routes(p, func(t *ir.RouteTable[struct{}]) { t.Routes = ir.Replace(t.Routes, route) })
	return w.Listeners(p, func(l *ir.Listener) *ir.Listener {
		if slices.ContainsFunc(l.Chains, omitted) {
			l = new(*l)
			l.Chains = slices.DeleteFunc(slices.Clone(l.Chains), omitted)
		}
		return l
	})
}
