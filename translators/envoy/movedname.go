package envoy

import (
	"maps"
	"strconv"
	"strings"

	xdsmatcherv3 "github.com/cncf/xds/go/xds/type/matcher/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// A connection stays on its filter chain when its server name moves to another chain, and its requests then get 421. Few clients
// other than browsers reconnect after that status, so Envoy must close the connection.

// maxRemovedNames bounds the removed server names that a chainHistory keeps, in case they return on another chain.
const maxRemovedNames = 1024

// chainHistory replaces guards.ReconnectFilter for an older Envoy, which can close connections only by draining their whole chain.
// It follows the versions of one listener that one Envoy receives.
type chainHistory struct {
	// chainOf has the last chain of each server name. A wildcard is a suffix that starts with a dot.
	chainOf map[string]string
	// moves counts, for each chain, the versions in which it lost a server name to another chain.
	moves map[string]int
}

// drainAfterMoves renames each chain that has lost a server name to another chain, so that Envoy drains it. It reports whether it
// changed the listener.
func (h *chainHistory) drainAfterMoves(l *listenerv3.Listener) (changed bool) {
	moves, current := map[string]int{}, map[string]string{}
	for _, c := range l.FilterChains {
		moves[c.Name] = h.moves[c.Name]
	}
	visitSelections(l.FilterChainMatcher, func(name, chain string, _ *xdsmatcherv3.Matcher_OnMatch) {
		if name != "" && chain != noChain {
			current[name] = chain
		}
	})
	removed := map[string]string{}
	for name, before := range h.chainOf {
		if _, exists := moves[before]; !exists {
			continue
		}
		if now := selectedChain(current, name); now != "" && now != before {
			moves[before] = h.moves[before] + 1
		} else if current[name] == "" && len(removed) < maxRemovedNames {
			removed[name] = before
		}
	}
	maps.Copy(current, removed)
	h.chainOf, h.moves = current, moves
	renamed := func(chain string) string { return chain + "~" + strconv.Itoa(moves[chain]) }
	for _, c := range l.FilterChains {
		if moves[c.Name] > 0 {
			c.Name, changed = renamed(c.Name), true
		}
	}
	visitSelections(l.FilterChainMatcher, func(_, chain string, action *xdsmatcherv3.Matcher_OnMatch) {
		if moves[chain] > 0 {
			action.OnMatch = selectChain(renamed(chain)).OnMatch
		}
	})
	return changed
}

// selectedChain returns the chain of a server name or of its longest wildcard, or "". It ignores the chain for all names, because
// the removal of any host would otherwise count as a move.
func selectedChain(chainOf map[string]string, name string) string {
	for i := range name {
		if chain := chainOf[name[i:]]; chain != "" && (i == 0 || name[i] == '.') {
			return chain
		}
	}
	return ""
}

// visitSelections calls visit for each action of a chainMatcher, with the value or suffix that selects it, or "" for a default.
func visitSelections(m *xdsmatcherv3.Matcher, visit func(name, chain string, action *xdsmatcherv3.Matcher_OnMatch)) {
	if m == nil {
		return
	}
	follow := func(name string, action *xdsmatcherv3.Matcher_OnMatch) {
		var chain wrapperspb.StringValue
		if config := action.GetAction().GetTypedConfig(); config != nil && config.UnmarshalTo(&chain) == nil {
			visit(strings.ToLower(name), chain.Value, action)
		}
		visitSelections(action.GetMatcher(), visit)
	}
	for name, action := range m.GetMatcherTree().GetExactMatchMap().GetMap() {
		follow(name, action)
	}
	for _, c := range m.GetMatcherList().GetMatchers() {
		follow(c.GetPredicate().GetSinglePredicate().GetValueMatch().GetSuffix(), c.OnMatch)
	}
	follow("", m.OnNoMatch)
}
