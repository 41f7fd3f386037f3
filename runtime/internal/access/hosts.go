package access

import (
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
			var selector []condition
			if !uniform && len(tables.candidates) > 0 {
				selector = m.selector(&c.solver, p)
			}
			for _, x := range tables.candidates {
				if uniform && reported[x] {
					continue
				}
				for _, scope := range c.scopes(conn, p, x) {
					r, result := c.confirm(conn, m, p, tables, x, scope)
					if c.solver.exhausted() {
						return out
					}
					if result == impossible {
						continue
					}
					reported[x] = scope == nil
					w := x.Widening
					_, opaque := r[":path"] // a condition on the path with its query string, which the solver does not relate to the path
					w.Request, w.Uncertain = conn.example(r), result == undecided || opaque
					if w.Hosts, w.SameDomain = now.Origins, p.base == p.next; was != nil {
						w.BaselineHosts = was.Origins
					}
					w.closing = closeRoute(conn.next.config, now, w.Route, slices.Concat(tables.base.rules[x.base].conditions, selector, scope))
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

// confirm looks for a request that both sides really send to the candidate's routes.
func (c *Comparer) confirm(conn *connection, m hostMap, p domainPair, t *tablePair, x *candidate, scope []condition) (request, outcome) {
	s := &c.solver
	required := slices.Concat([]condition{m.base.condition(p.base), m.next.condition(p.next)}, t.next.rules[x.next].conditions, t.base.rules[x.base].conditions, scope)
	for _, host := range required[2:] {
		if host.field == hostField && !host.invert && !(mayOverlap(host.literalPrefix(), required[0].literalPrefix()) && mayOverlap(host.literalPrefix(), required[1].literalPrefix())) {
			return nil, impossible
		}
	}
	proto := condition{field: protoField, kind: ir.ValuePresent}
	if conn.next.chain.HTTP.OverwritesForwardedProto() {
		proto.kind, proto.value = ir.ValueExact, conn.scheme() // Envoy overwrites the header
	}
	return s.solve(onPath(append(required, proto)), func(r request) []condition {
		if d := m.next.pick(r[hostField]); rank(d) > rank(p.next) {
			return []condition{m.next.condition(d)}
		}
		if d := m.base.pick(r[hostField]); rank(d) > rank(p.base) {
			return []condition{m.base.condition(d)}
		}
		if earlier := t.next.intercepted(s, r, x.next); earlier != nil {
			return earlier
		}
		return t.base.intercepted(s, r, x.base)
	})
}
