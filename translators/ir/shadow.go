package ir

import (
	"cmp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
)

// ShadowSearch finds the earlier route of a virtual host that matches all requests of a later one. It finds none when unsure.
// Unlike Match.Covers, it compares hosts by meaning, so "*.example.com" covers "a.example.com". It is not safe for concurrent use.
type ShadowSearch struct {
	// Assume, if set, reports whether an inverted condition of wide holds for all relevant requests of narrow.
	Assume func(c ValueMatch, wide, narrow *Route) bool
	// RunRegexes lets "/api/.*" cover "/api/v2". That is right for reports, but not for access decisions: in Envoy, "." does not
	// match invalid UTF-8, so a crafted request can still reach the later route.
	RunRegexes bool
	// regexRuns counts the regular expressions that were run for the current route.
	regexRuns int

	routes []*Route
	index  *PathIndex[shadowGroup]
	// byHost means that some group has a host.
	byHost bool
	// domains, which have no ports, and ports describe the requests that reach the virtual host.
	domains []string
	ports   PortSet
}

// maxRegexRuns keeps the search linear for a host with thousands of regular expressions.
const maxRegexRuns = 100

// shadowGroup keeps the search fast where thousands of routes have one path. Its routes cover only routes that are within
// the host pattern and have the same condition. A condition with only a name stands for all that accept several values of it.
type shadowGroup struct {
	host      string
	condition ValueMatch
}

// NewShadowSearch searches among the routes of v that mayShadow selects. ignorePort is that of the RouteConfig, and true if unknown.
func NewShadowSearch(v *VirtualHost, ignorePort bool, mayShadow func(*Route) bool) *ShadowSearch {
	s := &ShadowSearch{routes: v.Routes}
	for _, domain := range v.Domains {
		name := hostname.WithoutPort(domain)
		s.domains = append(s.domains, name)
		wildcardMatchesPort := strings.HasSuffix(name, "*") || isDigits(strings.TrimPrefix(name, "*"))
		switch {
		case ignorePort || wildcardMatchesPort:
			s.ports = AllPorts
		case name == domain:
			s.ports |= WithoutPort
		default:
			s.ports |= WithPort
		}
	}
	if len(s.domains) == 0 {
		s.domains, s.ports = []string{"*"}, AllPorts
	}
	groups := map[shadowGroup][]int{}
	for i, r := range v.Routes {
		if mayShadow(r) {
			g := groupOf(&r.Match)
			groups[g] = append(groups[g], i)
			if acceptsSeveralValues(g.condition) {
				g.condition = ValueMatch{Name: g.condition.Name}
				groups[g] = append(groups[g], i)
			}
			s.byHost = s.byHost || g.host != "*"
		}
	}
	// Without its slash, the prefix "/" is empty, so the index yields it for every path.
	s.index = NewPathIndex(groups, func(i int) string { return strings.TrimSuffix(s.routes[i].Match.CommonPrefix(), "/") })
	return s
}

func groupOf(m *Match) shadowGroup {
	g := shadowGroup{host: "*"}
	for _, c := range slices.Concat(m.Headers, m.Query) {
		var h HostMatch
		if c.Name == HostHeader && !c.Invert {
			h = c.Host()
		}
		switch {
		case c.Invert:
		case !h.isComplete():
			g.condition = c.WithoutCause()
		case h.Exact() || strings.HasPrefix(h.Name, "*."): // the patterns that hostsAround yields
			g.host = h.Name
		}
	}
	return g
}

// Ports returns the requests of the virtual host that the route may match. It is empty for a route that names another host.
func (s *ShadowSearch) Ports(r *Route) PortSet {
	ports := s.ports
	for _, h := range r.Match.RequiredHosts() {
		mayMatch := func(domain string) bool { return h.MayMatch(domain) && !h.hasTooManyLabels(domain) }
		if !slices.ContainsFunc(s.domains, mayMatch) {
			return 0
		}
		ports &= h.Possible
	}
	return ports
}

// Find returns the first route that shadows the route at a position, or nil. If whole is false, a request still reaches the
// route with a port in its Host header: a Mapping for "*.test" does not match "a.test:8080", but an Ingress for "a.test" does.
func (s *ShadowSearch) Find(position int) (by *Route, whole bool) {
	ports := s.Ports(s.routes[position])
	by = s.first(position, usualPorts(ports))
	if by == nil {
		return nil, false
	}
	return by, ports != AllPorts || s.first(position, WithPort) != nil
}

// Covers reports whether wide shadows narrow if it comes first, in the sense of Find.
func (s *ShadowSearch) Covers(wide, narrow *Route) bool {
	s.regexRuns = 0
	return s.covers(wide, narrow, usualPorts(s.Ports(narrow)))
}

// usualPorts returns the requests without a port, unless the route requires one.
func usualPorts(ports PortSet) PortSet {
	if ports == WithPort {
		return WithPort
	}
	return WithoutPort
}

// first returns the first route that covers the route at a position. A route for all hosts is also covered if a.test and b.test are
// the only domains, and each has its own earlier route. first then returns that of the first domain.
func (s *ShadowSearch) first(position int, ports PortSet) (found *Route) {
	found = s.firstForAllDomains(position, ports)
	if found != nil || !s.byHost || len(s.domains) == 1 || namesOneHost(s.routes[position]) {
		return found
	}
	for i := range s.domains {
		one := *s
		one.domains = s.domains[i : i+1]
		if one.Ports(s.routes[position]) == 0 {
			continue
		}
		by := one.firstForAllDomains(position, ports)
		if by == nil {
			return nil
		}
		found = cmp.Or(found, by)
	}
	return found
}

func namesOneHost(r *Route) bool {
	for _, h := range r.Match.RequiredHosts() {
		if h.Exact() {
			return true
		}
	}
	return false
}

func (s *ShadowSearch) firstForAllDomains(position int, ports PortSet) (found *Route) {
	r, end := s.routes[position], position
	path := r.Match.CommonPrefix()
	s.regexRuns = 0
	search := func(g shadowGroup) {
		for candidates := range s.index.Above(g, path) {
			for _, i := range candidates {
				if i >= end {
					break
				}
				if s.covers(s.routes[i], r, ports) {
					found, end = s.routes[i], i
				}
			}
		}
	}
	conditions := slices.Concat([]ValueMatch{{}}, r.Match.Headers, r.Match.Query)
	for _, host := range s.hostsAround(r) {
		for _, c := range conditions {
			search(shadowGroup{host, c.WithoutCause()})
			if requiresOneValue(c) {
				search(shadowGroup{host, ValueMatch{Name: c.Name}})
			}
		}
	}
	return found
}

// hostsAround returns the hosts of the groups that may cover the route.
func (s *ShadowSearch) hostsAround(r *Route) []string {
	if !s.byHost {
		return []string{"*"}
	}
	hosts := slices.Collect(hostname.CoveringByLabel(s.domains[0])) // a pattern that covers all domains covers the first
	for _, h := range r.Match.RequiredHosts() {
		hosts = slices.AppendSeq(hosts, hostname.CoveringByLabel(h.Name))
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// covers reports whether wide matches all requests of narrow that are in ports, which is WithoutPort or WithPort.
func (s *ShadowSearch) covers(wide, narrow *Route, ports PortSet) bool {
	w, n := &wide.Match, &narrow.Match
	if !w.coversShare(n) || !s.coversPath(w, n) {
		return false
	}
	query := newConditionSet(n.Query, len(w.Query))
	for _, c := range w.Query {
		if !s.implies(query, c) {
			return false
		}
	}
	headers := newConditionSet(n.Headers, len(w.Headers))
	for _, c := range w.Headers {
		switch {
		case s.implies(headers, c):
		case c.Name == HostHeader && c.Invert && s.neverMatches(c.Host(), n, ports):
		case c.Name == HostHeader && !c.Invert && s.alwaysMatches(c.Host(), n, ports):
		case c.Invert && s.Assume != nil && s.Assume(c, wide, narrow):
		default:
			return false
		}
	}
	return true
}

func (s *ShadowSearch) coversPath(wide, narrow *Match) bool {
	switch {
	case wide.PathKind == PathRegex:
		return wide.coversPath(narrow) || s.regex(wide.Path).coversPaths(narrow.paths())
	case narrow.PathKind == PathRegex: // the prefix "/api/" covers "/api/v[0-9]+"
		return wide.coversPath(&Match{PathKind: PathPrefix, Path: regexPrefix(narrow.Path)})
	}
	return wide.coversPath(narrow)
}

// implies reports whether c holds for every request that meets the conditions, as the method "GET|POST" does for "GET".
func (s *ShadowSearch) implies(conditions conditionSet, c ValueMatch) bool {
	if conditions.has(c) {
		return true
	}
	if !acceptsSeveralValues(c) {
		return false
	}
	for _, given := range conditions.list {
		if given.Name == c.Name && requiresOneValue(given) {
			return c.Kind == ValuePresent || s.regex(c.Value).matches(given.Value)
		}
	}
	return false
}

func acceptsSeveralValues(c ValueMatch) bool {
	isPattern := c.Kind == ValueRegex || c.Kind == ValuePresent
	return isPattern && !c.Invert
}

func requiresOneValue(c ValueMatch) bool { return c.Kind == ValueExact && !c.Invert && !c.IgnoreCase }

// regex returns a cover that matches nothing if the pattern may not be run.
func (s *ShadowSearch) regex(pattern string) regexCover {
	s.regexRuns++
	if !s.RunRegexes || s.regexRuns > maxRegexRuns {
		return regexCover{}
	}
	return regexCoverOf(pattern)
}

// alwaysMatches reports whether h matches the host of every request of m that is in ports.
func (s *ShadowSearch) alwaysMatches(h HostMatch, m *Match, ports PortSet) bool {
	if !h.isComplete() {
		return false
	}
	// The linker omits a route's condition on the host where the domains imply it.
	coversName := !slices.ContainsFunc(s.domains, func(domain string) bool { return !h.coversName(&HostMatch{Name: domain}) })
	coversPort := h.Certain()&ports != 0
	for _, required := range m.RequiredHosts() {
		samePort := h.hasOnePort() && h.Port == required.Port
		coversPort = coversPort || samePort
		coversName = coversName || h.coversName(&required)
	}
	return coversName && coversPort
}

// neverMatches reports whether h matches the host of no request of m that is in ports.
func (s *ShadowSearch) neverMatches(h HostMatch, m *Match, ports PortSet) bool {
	for _, required := range m.RequiredHosts() {
		withDot := required.Dot && h.MayMatch(required.Name+".")
		if !withDot && !h.MayMatch(required.Name) && !required.MayMatch(h.Name) {
			return true
		}
	}
	return h.Possible&ports == 0 || !slices.ContainsFunc(s.domains, h.MayMatch)
}
