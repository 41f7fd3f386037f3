package running

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/envoyvalue"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const routeTypes = "type.googleapis.com/envoy.config.route.v3."

// The names of the fields of routes and chains, which most differences are, start without the name of their parent.
var (
	atListener = envoyvalue.Root("listener", ir.TypeListener)
	atChain    = envoyvalue.Root("", "type.googleapis.com/envoy.config.listener.v3.FilterChain")
	atTable    = envoyvalue.Root("routeConfiguration", ir.TypeRouteConfig)
	atHost     = envoyvalue.Root("virtualHost", routeTypes+"VirtualHost")
	atRoute    = envoyvalue.Root("", routeTypes+"Route")
)

// Compare returns the changes from the running side to a compiled result. tenant returns the Tenant of a namespace, or "".
func Compare(old *Config, result *translators.Result, tenant func(namespace string) string) (*Report, error) {
	now, err := readCompiled(result)
	if err != nil {
		return nil, fmt.Errorf("the compiled configuration: %w", err)
	}
	c := &comparer{
		differ:   differ{clusters: map[[2]*cluster][]difference{}},
		findings: newFindings(result, tenant),
		running:  old,
		chains:   map[[2]*chain][]difference{}, settings: map[[2]*setting][]difference{},
		seenTables: map[[2]*table]bool{}, seenHosts: map[[2]*host]bool{},
	}
	sharedPorts := portsWithSeveralListeners(old, now)
	before := listenersByLabel(old, sharedPorts)
	after := listenersByLabel(now, sharedPorts)
	for _, label := range keysOf(before, after) {
		c.compareListeners(label, before[label], after[label])
	}
	return c.report(old, now), nil
}

// comparer walks both trees. Its maps have the pairs that it has compared, because many parents can share a part.
type comparer struct {
	differ
	*findings
	running    *Config
	chains     map[[2]*chain][]difference
	settings   map[[2]*setting][]difference
	seenTables map[[2]*table]bool
	seenHosts  map[[2]*host]bool
}

func portsWithSeveralListeners(sides ...*Config) map[string]bool {
	shared := map[string]bool{}
	for _, side := range sides {
		seen := map[string]bool{}
		for _, l := range side.listeners {
			shared[l.port] = shared[l.port] || seen[l.port]
			seen[l.port] = true
		}
	}
	return shared
}

func listenersByLabel(side *Config, sharedPorts map[string]bool) map[string]*listener {
	byLabel := map[string]*listener{}
	for _, l := range side.listeners {
		label := l.port
		if sharedPorts[l.port] {
			label = l.address + ":" + l.port
		}
		byLabel[label] = l
	}
	return byLabel
}

// presence is the difference of a part that only one side has.
func presence(field string, isAdded bool) difference {
	if isAdded {
		return difference{field, unset, isSet}
	}
	return difference{field, isSet, unset}
}

func (c *comparer) compareListeners(label string, a, b *listener) {
	owner := c.listenerOwner(cmp.Or(b, a).name)
	if a != nil && c.drains(a, b) {
		c.addDrain(a.name, owner)
	}
	isPaired := a != nil && b != nil
	if isPaired {
		c.add(owner, c.ofValues(atListener, a.body, b.body)...)
	} else {
		c.add(owner, presence("listener["+label+"]", a == nil))
	}
	before := cmp.Or(a, &listener{}).chains
	after := cmp.Or(b, &listener{}).chains
	for _, label := range keysOf(before, after) {
		if isPaired {
			c.add(c.chainOwner(b.name, label, owner), c.ofChains(label, before[label], after[label])...)
		}
		c.compareTables(owner, cmp.Or(before[label], &chain{}).table, cmp.Or(after[label], &chain{}).table)
	}
}

// drains reports whether Envoy would drain connections of a listener. It keeps only the chains that stay exactly as they are, and none
// if anything else changes. The content of a cluster or a route configuration is not part of the listener.
func (c *comparer) drains(a, b *listener) bool {
	if b == nil || a.name != b.name || !c.equal(a.body, b.body, true) {
		return true
	}
	byName := map[string][]*chain{}
	for _, next := range b.chains {
		if !slices.Contains(byName[next.name], next) {
			byName[next.name] = append(byName[next.name], next)
		}
	}
	isKept := map[*chain]bool{}
	for _, old := range a.chains {
		isSame := func(next *chain) bool {
			return old.tableName == next.tableName && c.equal(old.match, next.match, true) && c.equal(old.drainingBody, next.drainingBody, true)
		}
		if !isKept[old] && !slices.ContainsFunc(byName[old.name], isSame) {
			return true
		}
		isKept[old] = true
	}
	return false
}

// proxyPrefixes start the names of most fields of a chain.
var proxyPrefixes = strings.NewReplacer(".filters["+httpManager+"].", "", ".filters[envoy.filters.network.tcp_proxy].", "")

func (c *comparer) ofChains(label string, a, b *chain) []difference {
	if a == nil || b == nil {
		return []difference{presence("filterChains["+label+"]", a == nil)}
	}
	pair := [2]*chain{a, b}
	found, isKnown := c.chains[pair]
	if !isKnown {
		found = c.ofValues(atChain, a.body, b.body)
		for i := range found {
			found[i].field = proxyPrefixes.Replace(found[i].field)
		}
		c.chains[pair] = found
	}
	return found
}

func (c *comparer) compareTables(listener *owner, a, b *table) {
	if a != nil && b != nil {
		c.add(listener, c.ofValues(atTable, a.body, b.body)...)
	}
	if c.seenTables[[2]*table{a, b}] {
		return
	}
	c.seenTables[[2]*table{a, b}] = true
	before := cmp.Or(a, &table{})
	after := cmp.Or(b, &table{})
	for _, domain := range keysOf(before.hosts, after.hosts) {
		pair := [2]*host{before.hosts[domain], after.hosts[domain]}
		if !c.seenHosts[pair] {
			c.seenHosts[pair] = true
			c.compareHosts(listener, site{after.name, domain}, before.hostFor(domain), after.hostFor(domain))
		}
	}
}

func (c *comparer) compareHosts(listener *owner, at site, a, b *host) {
	before := cmp.Or(a, &host{}).routes
	after := cmp.Or(b, &host{}).routes
	ofHost := []difference{presence("virtualHosts["+at.domain+"]", a == nil)}
	if a != nil && b != nil {
		ofHost = c.ofValues(atHost, a.body, b.body)
	}
	if len(before)+len(after) == 0 { // No route would show the difference.
		c.add(listener, ofHost...)
	}
	partners := pairRoutes(before, after)
	isPaired := make([]bool, len(before))
	latest := -1
	var byName map[string][]*route // Most hosts have no new route.
	for j, next := range after {
		i, hasPartner := partners[j]
		if !hasPartner {
			if byName == nil {
				byName = routesByName(before)
			}
			c.addNewRoute(c.routeOwner(at, next.name, next.nth), next, byName[next.name])
			continue
		}
		isPaired[i] = true
		found := slices.Concat(c.ofRoutes(before[i], next), ofHost)
		if i < latest { // It now follows a route that it preceded.
			found = append(found, difference{"order", "(earlier)", "(later)"})
		}
		latest = max(latest, i)
		if len(found) > 0 {
			c.add(c.routeOwner(at, next.name, next.nth), labelled(next, found...)...)
		}
	}
	for i, old := range before {
		switch {
		case isPaired[i]:
		case old.name == ir.ClosedCluster:
			c.running.unknown[closedByHistory] = true
		default:
			c.add(c.removedOwner(at, old.name), labelled(old, difference{actionField, actionOf(old), unset})...)
		}
	}
}

func routesByName(routes []*route) map[string][]*route {
	byName := map[string][]*route{}
	for _, r := range routes {
		byName[r.name] = append(byName[r.name], r)
	}
	return byName
}

// addNewRoute records a route without a partner. The compiler can precede a rule with a narrower copy, as it does to give /admin/a.js
// of .*\.js the guard of /admin. Such a copy is compared with the old route of its rule, which is among the namesakes.
func (c *comparer) addNewRoute(o *owner, next *route, namesakes []*route) {
	if i := slices.IndexFunc(namesakes, next.isPartOf); i >= 0 && next.name != ir.AmbiguousRouteName {
		whole := *namesakes[i]
		whole.body = maps.Clone(whole.body)
		whole.body["match"] = next.body["match"]
		if found := c.ofRoutes(&whole, next); len(found) > 0 {
			o.isPart = true
			c.add(o, found...)
			return
		}
	}
	c.add(o, labelled(next, difference{actionField, unset, actionOf(next)})...)
}

// labelled renames the differences of a rejection of other spellings. They would read as changes of the protected route itself.
func labelled(r *route, differences ...difference) []difference {
	if r.name != ir.AmbiguousRouteName {
		return differences
	}
	for i, d := range differences {
		differences[i].field = r.name
		if d.field != actionField {
			differences[i].field += "." + strings.TrimPrefix(d.field, ".")
		}
	}
	return differences
}

// pairRoutes returns the index in before for each index in after that has a partner. It pairs by match and name, then by match, and then by name.
func pairRoutes(before, after []*route) map[int]int {
	keysOfRoutes := func(routes []*route) (keys [][3]string) {
		for _, r := range routes {
			match := encode(r.body["match"])
			keys = append(keys, [3]string{match + r.name, match, r.name})
		}
		return keys
	}
	keysBefore := keysOfRoutes(before)
	keysAfter := keysOfRoutes(after)
	partners := map[int]int{}
	isTaken := make([]bool, len(before))
	for round := range 3 {
		free := map[string][]int{}
		for i, keys := range keysBefore {
			if !isTaken[i] {
				free[keys[round]] = append(free[keys[round]], i)
			}
		}
		for j, keys := range keysAfter {
			candidates := free[keys[round]]
			if _, hasPartner := partners[j]; hasPartner || len(candidates) == 0 {
				continue
			}
			partners[j] = candidates[0]
			isTaken[candidates[0]] = true
			free[keys[round]] = candidates[1:]
		}
	}
	return partners
}

// actionField is unset on the side that lacks the route. Another route may serve its requests there.
const actionField = "action"

func actionOf(r *route) string {
	backend, _ := valueAt(r.body, "route", "cluster").(*cluster)
	switch {
	case r.body["directResponse"] != nil:
		return fmt.Sprint("responds with ", numberAt(r.body, "directResponse", "status"))
	case r.body["redirect"] != nil:
		return "redirects"
	case backend != nil && backend.name == ir.ClosedCluster:
		return "responds with 503"
	}
	return "forwards"
}

// ofRoutes reports only the action if that differs.
func (c *comparer) ofRoutes(a, b *route) []difference {
	if actionOf(a) != actionOf(b) {
		return []difference{{actionField, actionOf(a), actionOf(b)}}
	}
	found := c.ofValues(atRoute, a.body, b.body)
	// These settings follow from the route's guards, so they are worth a line only if nothing else explains them.
	var derived []difference
	for _, name := range keysOf(a.settings, b.settings) {
		differences := c.ofSettings(name, a.settings[name], b.settings[name])
		if name == checkFilter || strings.HasSuffix(name, selectionSuffix) {
			derived = append(derived, differences...)
		} else {
			found = append(found, differences...)
		}
	}
	if len(found) == 0 {
		return derived
	}
	return found
}

func (c *comparer) ofSettings(filter string, a, b *setting) []difference {
	pair := [2]*setting{a, b}
	found, isKnown := c.settings[pair]
	if isKnown {
		return found
	}
	at := atRoute.Member("typedPerFilterConfig").Member(filter)
	if strings.HasPrefix(filter, chanceryPrefix) {
		at.Name = filter
	}
	found = c.ofValues(at, cmp.Or(a, &setting{}).value, cmp.Or(b, &setting{}).value)
	c.settings[pair] = found
	return found
}
