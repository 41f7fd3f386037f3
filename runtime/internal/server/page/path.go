package page

import (
	"fmt"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetable"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

const hostTitle, guardsTitle, backendsTitle = "Host", "Guards", "Backends"

// hop is one box in the drawing of a request's path.
type hop struct {
	Title   string
	Lines   []string
	Note    string
	Sources []source
	// Failed marks the hop at which the request is rejected.
	Failed bool
}

// requestPath returns the hops of one outcome: listener, host, guards, route and backends. It ends where the request does.
func requestPath(p *ir.Program, t *simulator.Trace, o *simulator.Outcome) (path []hop) {
	failAt := func(title string) []hop {
		result := "connection rejected"
		if o.Status != 0 {
			result = fmt.Sprint("status ", o.Status)
		}
		return append(path, hop{Title: title, Lines: []string{result}, Note: o.Reason, Failed: true})
	}
	if t.Listener == nil {
		return failAt("Listener")
	}
	listener := first(p.Listeners, func(l *ir.Listener) bool { return l.Name == t.Listener.Name })
	path = append(path, hop{Title: "Listener", Lines: []string{fmt.Sprint("port ", listener.Port)}, Sources: sources(t.WrittenOrigins(listener.Origins))})
	host := t.VirtualHost
	if o.Kind == simulator.Proxied {
		host = t.Chain
	}
	if host == nil {
		return failAt(hostTitle)
	}
	path = append(path, hop{Title: hostTitle, Lines: []string{hostname.WithoutPort(t.Request.Host)}, Note: host.Why, Sources: sources(t.WrittenOrigins(host.Origins))})
	if o.Kind == simulator.NotFound {
		return failAt("Route")
	}
	chain := first(listener.Chains, func(c *ir.FilterChain) bool { return c.Name == t.Chain.Name })
	checks := guardsHop(guardNames(ir.GuardsOf(chain, o.Matched)))
	path = append(path, checks, hop{Title: "Route", Lines: []string{o.Match}, Sources: sources(o.Origins)})
	switch o.Kind {
	case simulator.Redirected, simulator.Answered:
		return append(path, hop{Title: "Response", Lines: []string{fmt.Sprint("status ", o.Status)}, Note: o.Location, Failed: o.Status >= 400})
	case simulator.Forwarded, simulator.Proxied:
		backends := hop{Title: backendsTitle, Note: o.Path}
		for _, share := range o.Clusters {
			name := routetable.BackendName(first(p.Clusters, func(c *ir.Cluster) bool { return c.Name == share.Name }))
			if share.Share < 100 {
				name += fmt.Sprintf(" (%.4g%%)", share.Share)
			}
			backends.Lines = append(backends.Lines, name)
		}
		return append(path, backends)
	}
	return failAt("Response")
}

func guardsHop(names []string) hop {
	if len(names) == 0 {
		return hop{Title: guardsTitle, Note: "none"}
	}
	return hop{Title: guardsTitle, Lines: names}
}

// markFailures marks the hops whose failure the trace alone does not show.
func markFailures(path []hop, rejectedBy, certificateProblem string, problems []string) {
	for i := range path {
		switch h := &path[i]; h.Title {
		case hostTitle:
			h.Failed = h.Failed || certificateProblem != ""
		case guardsTitle:
			h.Failed = rejectedBy != "" && len(h.Lines) > 0
		case backendsTitle:
			h.Failed = slices.ContainsFunc(problems, func(p string) bool { return p != certificateProblem })
		}
	}
}

// first returns the first element that matches, or nil.
func first[T any](all []*T, matches func(*T) bool) *T {
	if i := slices.IndexFunc(all, matches); i >= 0 {
		return all[i]
	}
	return nil
}
