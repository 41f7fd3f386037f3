package access

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/snapshot/listutil"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file pairs the virtual hosts of a connection, and confirms each of their candidates with an example request.

// domainPair holds the domain that each side chooses for some host. The baseline's is "" if it has none.
type domainPair struct{ base, next string }

// hostMap relates the virtual hosts of both sides of a connection.
type hostMap struct {
	base, next hostIndex
	// pairs are grouped by the virtual host of the next side.
	pairs map[*ir.VirtualHost][]domainPair
}

// mapHosts tries one host from each class that the domains of both sides distinguish.
func mapHosts(c *connection) hostMap {
	m := hostMap{base: indexHosts(c.base), next: indexHosts(c.next), pairs: map[*ir.VirtualHost][]domainPair{}}
	seen := map[domainPair]bool{}
	// "Host: a.test:1" can miss the guarded virtual host of a.test and reach that of "*". Port 1 stands for any other port.
	ports := []string{"", ":" + strconv.Itoa(int(c.next.listener.Port)), ":1"}
	if m.ignoresPort() {
		ports = ports[:1]
	}
	try := func(name string) {
		for _, port := range ports {
			host := name + port
			p := domainPair{m.base.pick(host), m.next.pick(host)}
			if p.next != "" && !seen[p] {
				seen[p] = true
				m.pairs[m.next.hosts[p.next]] = append(m.pairs[m.next.hosts[p.next]], p)
			}
			if hostname.WithoutPort(name) != name {
				return
			}
		}
	}
	tryDomain := func(d string) { try(strings.Replace(strings.Replace(d, ":*", ":1", 1), "*", wildcardLabel, 1)) }
	for _, v := range c.next.config.VirtualHosts {
		if m.keepsNames(c, v) {
			continue
		}
		for _, d := range v.Domains {
			tryDomain(d)
		}
	}
	for v := range ir.Changes(c.base.config.VirtualHosts, c.next.config.VirtualHosts) {
		if v == nil {
			continue // An added virtual host has lost no domain.
		}
		for _, d := range v.Domains {
			if m.next.hosts[d] == nil {
				tryDomain(d)
			}
		}
	}
	// A host can match both "api.*" and "*.test", which the names above do not cover.
	wildcards := slices.Concat(m.base.wildcards, m.next.wildcards)
	for _, a := range wildcards {
		if prefix, ok := strings.CutSuffix(a, "*"); ok && prefix != "" && !strings.HasSuffix(prefix, ":") {
			for _, b := range wildcards {
				if suffix, ok := strings.CutPrefix(b, "*"); ok {
					try(prefix + wildcardLabel + suffix)
				}
			}
		}
	}
	return m
}

func (m hostMap) ignoresPort() bool { return m.base.port == anyPort && m.next.port == anyPort }

// selector returns the conditions that single out the hosts of p among all hosts of the next side's virtual host.
func (m hostMap) selector(s *solver, p domainPair) []condition {
	var out []condition
	own := m.base.condition(p.base)
	if own.value != "*" {
		out = append(out, own)
	}
	if !strings.Contains(own.value, "*") {
		return out // no domain takes precedence over an exact one
	}
	for _, other := range m.pairs[m.next.hosts[p.next]] {
		// Closing requests for *.test must leave out a.test, if that has its own virtual host in the baseline.
		takesPrecedence := hostname.Rank(other.base) > hostname.Rank(p.base) && m.base.hosts[other.base] != m.base.hosts[p.base]
		if !takesPrecedence {
			continue
		}
		exclude := m.base.condition(other.base)
		exclude.invert = true
		mayShareHosts := hostname.IsWildcard(other.base) || s.accepts(own, other.base)
		if mayShareHosts && !slices.Contains(out, exclude) {
			out = append(out, exclude)
		}
	}
	return out
}

// compareHosts appends the widenings of an HTTP connection.
func (c *Comparer) compareHosts(out []Widening, conn *connection) []Widening {
	m := mapHosts(conn)
	own := ownConnections{comparer: c, actual: conn, hosts: &m}
	scopesOf := func(p domainPair, x *candidate) [][]condition {
		if c.detailed && isMisdirected(x.Baseline) {
			return own.scopes(p)
		}
		return c.scopes(conn, p, x)
	}
	for _, now := range conn.next.config.VirtualHosts {
		out = c.compareHost(out, conn, &m, now, scopesOf)
	}
	return append(out, own.widenings...)
}

// compareHost appends the widenings of one virtual host of the next side. scopesOf has the meaning of Comparer.scopes.
func (c *Comparer) compareHost(out []Widening, conn *connection, m *hostMap, now *ir.VirtualHost,
	scopesOf func(domainPair, *candidate) [][]condition) []Widening {
	pairs := m.pairs[now]
	if len(pairs) == 0 || c.solver.stopped || c.solver.exhausted() {
		return out
	}
	// If all its hosts share one virtual host in the baseline too, one widening stands for all of them.
	uniform := listutil.Every(pairs, func(p domainPair) bool { return m.base.hosts[p.base] == m.base.hosts[pairs[0].base] })
	reported := map[*candidate]bool{}
	for _, p := range pairs {
		conn := conn.onHosts(m.base.hosts[p.base], now)
		tables := c.tables(conn, m.base.hosts[p.base], now)
		selector := &exclusionIndex{}
		if !uniform && len(tables.candidates) > 0 {
			selector = indexExclusions(m.selector(&c.solver, p))
		}
		for _, x := range tables.candidates {
			if uniform && reported[x] {
				continue
			}
			at := site{conn, m, p, tables, x}
			for _, scope := range scopesOf(p, x) {
				r, result := at.confirm(&c.solver, scope, nil)
				if c.solver.exhausted() {
					return out
				}
				if result == impossible {
					continue
				}
				w := at.widening(r, result)
				w.closing = at.closing(selector, scope)
				out = append(out, w)
				needsEachDomain := c.detailed && at.dependsOnHost()
				reported[x] = scope == nil && !needsEachDomain
			}
		}
	}
	return out
}

var unscoped = [][]condition{nil}

// scopes returns alternative conditions on the host, within which the candidate counts. Without any, it does not count.
func (c *Comparer) scopes(conn *connection, p domainPair, x *candidate) (out [][]condition) {
	if !c.IgnoreServerName || !isMisdirected(x.Baseline) {
		return unscoped
	}
	// Status 421 protects a host only if the client cannot repeat the request on a better connection.
	var names []string
	switch name := hostname.WithoutPort(p.base); {
	case conn.nextChains.hasOtherRoutes(hostname.WithoutPort(p.next), conn.next.config):
		// The host is also served without a server name. Closing it on its own connection would leave this copy open.
		return unscoped
	case p.base == "*":
		names = conn.serverNames // with a port that their virtual host does not accept, as in "Host: a.test:1"
	case conn.baseChains.hasOtherRoutes(name, conn.base.config):
		return nil
	default:
		names = []string{name} // a closed host, for which there is no right connection
	}
	for _, name := range names {
		if name != "" {
			out = append(out, []condition{hostCondition(name, false)})
		}
	}
	return out
}

// isMisdirected reports whether a route, which may be nil, is Chancery's 421 for "Host: b.test" on a TLS connection to a.test.
func isMisdirected(r *ir.Route) bool {
	return r != nil && r.Own && r.Direct != nil && r.Direct.Status == http.StatusMisdirectedRequest
}

// hasOtherRoutes reports whether a TLS server name is served with another route configuration.
func (index chainIndex) hasOtherRoutes(serverName string, than *ir.RouteConfig) bool {
	chain := index.pick(true, serverName)
	return chain != nil && chain.HTTP != nil && chain.HTTP.RouteConfig != than.Name
}

// site is a candidate on one class of hosts. For a TCP route, it has only the connection.
type site struct {
	conn      *connection
	hosts     *hostMap
	domains   domainPair
	tables    *tablePair
	candidate *candidate
}

// rule returns the candidate's rule in the next program.
func (at *site) rule() *rule { return at.tables.next.rules[at.candidate.next] }

// dependsOnHost reports whether the routes around the candidate can differ between the domains of its virtual host.
func (at *site) dependsOnHost() bool {
	// Weaker guards count on any domain. For other changes, Diff asks what the same host served before.
	tablesMatchHosts := at.tables.base.matchesHosts || at.tables.next.matchesHosts
	return at.candidate.Kind != Weakened && at.rule().host == "" && tablesMatchHosts
}

// widening completes the candidate with the result of confirm.
func (at *site) widening(r request, result outcome) Widening {
	w := at.candidate.Widening
	w.Request = at.conn.example(r)
	w.Uncertain = isUncertain(r, result)
	w.SameDomain = at.domains.base == at.domains.next
	w.Hosts = at.hosts.next.hosts[at.domains.next].Origins
	if was := at.hosts.base.hosts[at.domains.base]; was != nil {
		w.BaselineHosts = was.Origins
	}
	if at.conn.detailed {
		w.site = new(*at)
	}
	return w
}

// closing selects the requests of the candidate's route that also match its baseline rule, on the selected hosts. If /admin falls
// through to /, it closes GET /admin and leaves GET /shop alone.
func (at *site) closing(selector *exclusionIndex, scope []condition) *closing {
	base, next := at.tables.base.rules[at.candidate.base], at.rule()
	host := cmp.Or(base.host, next.host)
	further := slices.Concat(base.on(host), selector.on(host), scope)
	limitToPrefix(further, at.candidate.prefix)
	requests := closeRoute(at.conn.next.config, at.hosts.next.hosts[at.domains.next], next.idOf(at.candidate.Route), further)
	if at.tables.base.takesGRPCBefore(at.candidate.base, next) {
		return requests.exceptGRPC()
	}
	return requests
}

// confirm looks for a request that both sides really send to the candidate's routes. If exclude is set, it returns the
// conditions of further requests that do not count.
func (at *site) confirm(s *solver, scope []condition, exclude func(request) []condition) (request, outcome) {
	base, next := at.tables.base.rules[at.candidate.base], at.rule()
	domains := []condition{at.hosts.base.condition(at.domains.base), at.hosts.next.condition(at.domains.next)}
	name := cmp.Or(base.host, next.host, requiredHost(domains...))
	ofBase := base.on(name)
	if at.candidate.isRespelled {
		ofBase = inAnySpelling(ofBase)
	}
	required := slices.Concat(domains, next.on(name), ofBase, scope, belowPrefix(at.candidate.prefix))
	for _, c := range required[len(domains):] {
		if requiresOtherHost(c, domains) {
			return nil, impossible
		}
	}
	required = append(required, at.conn.forwardedProto())
	return s.solve(onPath(required), func(r request) []condition {
		if earlier := at.intercepted(s, r); earlier != nil {
			return earlier
		}
		if exclude != nil {
			return exclude(r)
		}
		return nil
	})
}

// requiresOtherHost saves a search in the common case that a route for b.test is paired on the domain a.test.
func requiresOtherHost(c condition, domains []condition) bool {
	if c.field != hostField || c.invert {
		return false
	}
	return !listutil.Every(domains, func(d condition) bool { return mayOverlap(c.literalPrefix(), d.literalPrefix()) })
}

// intercepted returns the conditions of a domain or route that takes the request before the candidate on either side, or nil.
func (at *site) intercepted(s *solver, r request) []condition {
	if d := at.hosts.next.pick(r[hostField]); hostname.Rank(d) > hostname.Rank(at.domains.next) {
		return []condition{at.hosts.next.condition(d)}
	}
	if d := at.hosts.base.pick(r[hostField]); hostname.Rank(d) > hostname.Rank(at.domains.base) {
		return []condition{at.hosts.base.condition(d)}
	}
	if earlier := at.tables.next.intercepted(s, r, at.candidate.next); earlier != nil {
		return earlier
	}
	if earlier := at.interceptedInBaseline(s, r); earlier != nil {
		return earlier
	}
	return at.tables.next.rejected(s, r, at.candidate.next, at.conn.next.strippedPort())
}

func (at *site) interceptedInBaseline(s *solver, r request) []condition {
	if at.candidate.isRespelled {
		return at.tables.base.unlessRejected(s, r, at.conn.base.strippedPort())
	}
	return at.tables.base.intercepted(s, r, at.candidate.base)
}

// forwardedProto returns the condition that x-forwarded-proto meets in every request of the connection.
func (c *connection) forwardedProto() condition {
	if c.next.chain.HTTP.OverwritesForwardedProto() || isTLSTerminated(c.next.chain) {
		return condition{field: protoField, kind: ir.ValueExact, value: c.scheme()}
	}
	// Envoy trusts the header, so a clear-text request with "X-Forwarded-Proto: https" passes a redirect to HTTPS.
	return condition{field: protoField, kind: ir.ValuePresent}
}
