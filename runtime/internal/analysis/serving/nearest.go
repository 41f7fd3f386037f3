package serving

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/agnivade/levenshtein"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/hostnames"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/matchtext"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

// maxNearest is the number of paths or hosts that a 404 suggests.
const maxNearest = 3

// Nearest returns, for a request that matches no route, the most similar paths of its host. If no route names that host, it
// returns the most similar hosts first.
func (e *Explainer) Nearest(trace *simulator.Trace) (sentences []string) {
	if len(trace.Outcomes) != 1 || trace.Outcomes[0].Kind != simulator.NotFound {
		return nil
	}
	host := hostname.WithoutPort(strings.ToLower(trace.Request.Host))
	path, _, _ := strings.Cut(cmp.Or(trace.Path, trace.Request.Path), "?")
	hosts, paths := suggestions{}, suggestions{}
	isHostNamed := false
	for _, config := range e.t.program.RouteConfigs {
		isOnListener := config.Name == trace.RouteConfig
		for _, v := range config.VirtualHosts {
			isSelected := isOnListener && trace.VirtualHost != nil && v.Name == trace.VirtualHost.Name
			for _, r := range v.Routes {
				if !isWrittenByUser(r) {
					continue
				}
				for _, name := range hostnames.Served(&r.Match, v.Domains) {
					switch {
					case isSelected && hostname.Covers(name, host):
						isHostNamed = isHostNamed || name != "*"
						paths.addPath(r, path)
					case name != "*":
						hosts.addHost(r, name, host, isOnListener)
					}
				}
			}
		}
	}
	if !isHostNamed && len(hosts) > 0 {
		sentences = append(sentences, fmt.Sprintf("no route of this listener names the host %s; nearest hosts: %s", host, hosts))
	}
	if len(paths) > 0 {
		sentences = append(sentences, fmt.Sprintf("no route for %s matches %s; nearest paths: %s", host, path, paths))
	}
	return sentences
}

// Exceptions returns, for a request without a route, the entries of spec.except that keep it from the routes of a Tenant.
func (e *Explainer) Exceptions(trace *simulator.Trace) (sentences []string) {
	grants := e.t.result.Intermediate.Grants
	lacksRoute := func(o simulator.Outcome) bool { return o.Kind == simulator.NotFound || lacksHost(o.Matched) }
	if !grants.Enforced() || !slices.ContainsFunc(trace.Outcomes, lacksRoute) {
		return nil
	}
	host := strings.TrimSuffix(hostname.WithoutPort(strings.ToLower(trace.Request.Host)), ".")
	path, _, _ := strings.Cut(cmp.Or(trace.Path, trace.Request.Path), "?")
	requested := tenancy.Path{Host: host, Prefix: path}
	for _, t := range grants.Tenants {
		i := slices.IndexFunc(t.Except, func(exception tenancy.Path) bool { return exception.Contains(requested) })
		if i >= 0 && t.Excepts(requested) {
			sentences = append(sentences, fmt.Sprintf("Tenant %s lists %s in spec.except, so its routes do not get this request", t.Name, t.Except[i]))
		}
	}
	return sentences
}

// isWrittenByUser is false for the gateway's own responses and probes.
func isWrittenByUser(r *ir.Route) bool {
	return !r.Own && len(r.Origins) > 0 && !r.IsBuiltIn()
}

// suggestions are keyed by the host or path.
type suggestions map[string]suggestion

type suggestion struct {
	text     string
	distance int
}

// addPath compares a prefix only with the start of the path, so that /order/7 is near to /orders.
func (s suggestions) addPath(r *ir.Route, path string) {
	m := &r.Match
	written := m.Path
	if m.PathKind == ir.PathRegex {
		written = m.CommonPrefix()
	}
	if m.PathKind != ir.PathExact {
		path = path[:min(len(path), len(written))]
	}
	name := matchtext.ForReading(ir.Match{PathKind: m.PathKind, Path: m.Path})
	text := name
	if len(m.Query) > 0 || slices.ContainsFunc(m.Headers, func(h ir.ValueMatch) bool { return h.Name != ir.HostHeader }) {
		text += " with further conditions"
	}
	if _, isKnown := s[name]; !isKnown {
		s[name] = suggestion{fmt.Sprintf("%s (%s)", text, r.Origins[0]), dissimilarity(written, path)}
	}
}

func (s suggestions) addHost(r *ir.Route, name, host string, isOnListener bool) {
	if _, isKnown := s[name]; isKnown && !isOnListener {
		return
	}
	text := name
	if !isOnListener {
		text += " on another listener"
	}
	s[name] = suggestion{fmt.Sprintf("%s (%s)", text, r.Origins[0]), dissimilarity(name, host)}
}

// dissimilarity is the edit distance in percent of the longer text. An absolute distance would favor short names such as /a.
func dissimilarity(a, b string) int {
	const limit = 200 // The cost is the product of the lengths.
	a = strings.ToLower(a[:min(len(a), limit)])
	b = strings.ToLower(b[:min(len(b), limit)])
	return 100 * levenshtein.ComputeDistance(a, b) / max(len(a), len(b), 1)
}

// String lists the nearest entries.
func (s suggestions) String() string {
	sorted := slices.SortedFunc(maps.Values(s), func(a, b suggestion) int {
		return cmp.Or(cmp.Compare(a.distance, b.distance), strings.Compare(a.text, b.text))
	})
	var texts []string
	for _, one := range sorted[:min(len(sorted), maxNearest)] {
		texts = append(texts, one.text)
	}
	return strings.Join(texts, ", ")
}
