package access

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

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
	ports := []string{"", ":" + strconv.Itoa(int(c.next.listener.Port)), ":1"}
	try := func(name string) {
		for _, port := range ports {
			host := name + port
			if p := (domainPair{m.base.pick(host), m.next.pick(host)}); p.next != "" && !seen[p] {
				seen[p] = true
				m.pairs[m.next.hosts[p.next]] = append(m.pairs[m.next.hosts[p.next]], p)
			}
			if hostname.WithoutPort(name) != name {
				return
			}
		}
	}
	for _, v := range slices.Concat(c.next.config.VirtualHosts, c.base.config.VirtualHosts) {
		for _, d := range v.Domains {
			try(strings.Replace(strings.Replace(d, ":*", ":1", 1), "*", wildcardLabel, 1))
		}
	}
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
		exclude := m.base.condition(other.base)
		exclude.invert = true
		if rank(other.base) > rank(p.base) && m.base.hosts[other.base] != m.base.hosts[p.base] &&
			(strings.Contains(other.base, "*") || s.accepts(own, other.base)) && !slices.Contains(out, exclude) {
			out = append(out, exclude)
		}
	}
	return out
}

// compareHosts appends the widenings of an HTTP connection.
func (c *Comparer) compareHosts(out []Widening, conn *connection) []Widening {
	m := mapHosts(conn)
	for _, now := range conn.next.config.VirtualHosts {
		pairs := m.pairs[now]
		uniform := !slices.ContainsFunc(pairs, func(p domainPair) bool { return m.base.hosts[p.base] != m.base.hosts[pairs[0].base] })
		reported := map[*candidate]bool{}
		for _, p := range pairs {
			was := m.base.hosts[p.base]
			tables := c.tables(conn, was, now)
			selector := &exclusionIndex{}
			if !uniform && len(tables.candidates) > 0 {
				selector = indexExclusions(m.selector(&c.solver, p))
			}
			for _, x := range tables.candidates {
				if uniform && reported[x] {
					continue
				}
				at := site{conn, &m, p, tables, x}
				for _, scope := range c.scopes(conn, p, x) {
					r, result := at.confirm(&c.solver, scope, nil)
					if c.solver.exhausted() {
						return out
					}
					if result == impossible {
						continue
					}
					w := x.Widening
					if reported[x] = scope == nil; c.detailed {
						w.site, reported[x] = new(at), reported[x] && !at.dependsOnHost()
					}
					_, opaque := r[":path"] // a condition on the path with its query string, which the solver does not relate to the path
					w.Request, w.Uncertain = conn.example(r), result == undecided || opaque
					if w.Hosts, w.SameDomain = now.Origins, p.base == p.next; was != nil {
						w.BaselineHosts = was.Origins
					}
					base := tables.base.rules[x.base]
					host := cmp.Or(base.host, at.rule().host)
					w.closing = closeRoute(conn.next.config, now, at.rule().idOf(w.Route), slices.Concat(base.on(host), selector.on(host), scope))
					out = append(out, w)
				}
			}
		}
	}
	return out
}

var unscoped = [][]condition{nil}

// scopes returns alternative conditions on the host, within which the candidate counts.
func (c *Comparer) scopes(conn *connection, p domainPair, x *candidate) (out [][]condition) {
	if r := x.Baseline; !c.IgnoreServerName || r == nil || !r.Own || r.Direct == nil || r.Direct.Status != http.StatusMisdirectedRequest {
		return unscoped
	}
	names := conn.serverNames // with a port that their virtual host does not accept
	if p.base != "*" {
		name := hostname.WithoutPort(p.base)
		if own := conn.baseChains.pick(true, name); own != nil && own.HTTP != nil && own.HTTP.RouteConfig != conn.base.config.Name {
			return nil
		}
		names = []string{name} // a closed host, for which there is no right connection
	}
	for _, name := range names {
		if name != "" {
			out = append(out, []condition{hostCondition(name, false)})
		}
	}
	return out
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
	return at.candidate.Kind != Weakened && at.rule().host == "" && (at.tables.base.matchesHosts || at.tables.next.matchesHosts)
}

// confirm looks for a request that both sides really send to the candidate's routes. If exclude is set, it returns the
// conditions of further requests that do not count.
func (at *site) confirm(s *solver, scope []condition, exclude func(request) []condition) (request, outcome) {
	conn, m, p, t, x := at.conn, at.hosts, at.domains, at.tables, at.candidate
	domains, base, next := []condition{m.base.condition(p.base), m.next.condition(p.next)}, t.base.rules[x.base], t.next.rules[x.next]
	name := cmp.Or(base.host, next.host, requiredHost(domains...))
	required := slices.Concat(domains, next.on(name), base.on(name), scope)
	for _, host := range required[2:] {
		if host.field == hostField && !host.invert && !(mayOverlap(host.literalPrefix(), required[0].literalPrefix()) && mayOverlap(host.literalPrefix(), required[1].literalPrefix())) {
			return nil, impossible
		}
	}
	return s.solve(onPath(append(required, conn.forwardedProto())), func(r request) []condition {
		if d := m.next.pick(r[hostField]); rank(d) > rank(p.next) {
			return []condition{m.next.condition(d)}
		}
		if d := m.base.pick(r[hostField]); rank(d) > rank(p.base) {
			return []condition{m.base.condition(d)}
		}
		if earlier := t.next.intercepted(s, r, x.next); earlier != nil {
			return earlier
		}
		if earlier := t.base.intercepted(s, r, x.base); earlier != nil || exclude == nil {
			return earlier
		}
		return exclude(r)
	})
}

// forwardedProto returns the condition that x-forwarded-proto meets in every request of the connection.
func (c *connection) forwardedProto() condition {
	if c.next.chain.HTTP.OverwritesForwardedProto() {
		return condition{field: protoField, kind: ir.ValueExact, value: c.scheme()}
	}
	return condition{field: protoField, kind: ir.ValuePresent}
}
