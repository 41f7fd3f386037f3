package access

import (
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Status 421 is no guard for a host whose own connection serves HTTP, because a client only has to reconnect. Suppose that shop.test
// has its own certificate in the baseline, and that the next program also serves it on the connections for *.test. Diff then compares
// that new copy with what shop.test got on its own connection. A public host passes, and one that needed a client certificate does not.

// ownConnections makes those comparisons for one actual connection.
type ownConnections struct {
	comparer  *Comparer
	actual    *connection
	hosts     *hostMap
	widenings []Widening

	// remaining caches the result of scopes, and byChain that of from.
	remaining map[domainPair][][]condition
	byChain   map[*ir.FilterChain]*ownConnection
}

// ownConnection has the next side of the actual connection, and the baseline of another server name.
type ownConnection struct {
	*connection
	hosts hostMap
}

// scopes compares the hosts of p that have their own connection, and returns the scopes in which status 421 was their only response.
func (o *ownConnections) scopes(p domainPair) (remaining [][]condition) {
	if known, isCached := o.remaining[p]; isCached {
		return known
	}
	pattern := hostname.WithoutPort(p.next)
	if base := hostname.WithoutPort(p.base); hostname.Covers(pattern, base) {
		pattern = base
	}
	if !o.compare(p, pattern, nil) {
		remaining = unscoped
	}
	for _, name := range o.narrowerNames(p, pattern) {
		scope := []condition{hostCondition(name, false)}
		if !o.compare(p, name, scope) {
			remaining = append(remaining, scope)
		}
	}
	if o.remaining == nil {
		o.remaining = map[domainPair][][]condition{}
	}
	o.remaining[p] = remaining
	return remaining
}

// narrowerNames returns the server names below a wildcard whose requests belong to p, sorted.
func (o *ownConnections) narrowerNames(p domainPair, pattern string) []string {
	if !hostname.IsWildcard(pattern) {
		return nil
	}
	names := slices.Collect(maps.Keys(o.actual.baseChains.byName))
	names = slices.AppendSeq(names, maps.Keys(o.actual.nextChains.byName))
	names = slices.DeleteFunc(names, func(name string) bool {
		// With a port, a name can miss its own virtual host.
		isOfPair := !o.hosts.ignoresPort() || o.hosts.next.pick(exampleOf(name)) == p.next
		return name == "" || name == pattern || !hostname.Covers(pattern, name) || !isOfPair
	})
	slices.Sort(names)
	return slices.Compact(names)
}

func exampleOf(pattern string) string { return strings.Replace(pattern, "*", wildcardLabel, 1) }

// compare adds the widenings of p within a scope, against the baseline of a server name. It returns false if that name had no
// better connection.
func (o *ownConnections) compare(p domainPair, name string, scope []condition) bool {
	actual, serverName := o.actual, exampleOf(name)
	if !actual.baseChains.hasOtherRoutes(serverName, actual.base.config) {
		return false
	}
	next := actual.next.with(actual.nextChains.pick(true, serverName))
	if next.config == actual.next.config && next.isLike(actual.next) {
		return true // The connection for that name makes the same comparison.
	}
	own := o.from(actual.baseChains.pick(true, serverName))
	scopes := [][]condition{append([]condition{o.hosts.base.condition(p.base)}, scope...)}
	scopesOf := func(other domainPair, _ *candidate) [][]condition {
		if other.next != p.next {
			return nil
		}
		return scopes
	}
	o.widenings = o.comparer.compareHost(o.widenings, own.connection, &own.hosts, o.hosts.next.hosts[p.next], scopesOf)
	return true
}

func (o *ownConnections) from(baseline *ir.FilterChain) *ownConnection {
	if o.byChain[baseline] != nil {
		return o.byChain[baseline]
	}
	conn := *o.actual
	conn.base = conn.base.with(baseline)
	conn.chainOrigins = nil
	o.comparer.compareChains(&conn)
	if o.byChain == nil {
		o.byChain = map[*ir.FilterChain]*ownConnection{}
	}
	o.byChain[baseline] = &ownConnection{&conn, mapHosts(&conn)}
	return o.byChain[baseline]
}
