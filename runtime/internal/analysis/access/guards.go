package access

import (
	"slices"

	"github.com/chancery-gateway/chancery/snapshot/listutil"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

// This file adds what the package strength does not compare: patches, header changes, upgrades and CORS.

// comparison returns the comparison of the guards on the two chains.
func (c *connection) comparison() *strength.Comparison {
	return &strength.Comparison{Base: c.base.place(), Next: c.next.place(), NewCredentials: c.newCredentials, Detailed: c.detailed}
}

func (s side) place() strength.Place {
	return strength.Place{Program: s.program, Listener: s.listener, Chain: s.chain}
}

// chainWeakenings compares the guards that apply to every request on the two chains.
func (c *connection) chainWeakenings() []strength.Weakening {
	out := c.comparison().OfChains()
	if c.base.chain == nil || c.base.chain.HTTP == nil {
		return out
	}
	return listutil.AppendFound(out, c.schemeWeakening())
}

// guardWeakenings compares the guards that decide which clients pass, including those of the filter chain and of patches.
func (c *connection) guardWeakenings(was, now *ir.Route) []strength.Weakening {
	out := c.comparison().OfRoutes(c.weakenings, was, now)
	if c.detailed && !slices.ContainsFunc(out, isAuthentication) {
		out = listutil.AppendFound(out, c.serverTrustWeakening(was, now))
	}
	return listutil.AppendFound(out, c.patchWeakening(was, now))
}

func isAuthentication(w strength.Weakening) bool { return w.Guard == strength.Authentication }

func originsOf(was, now *ir.Route) []ir.Origin { return slices.Concat(was.Origins, now.Origins) }

// routeWeakenings returns all guards that are weaker for a request that the forwarding route now takes in place of was.
func (c *connection) routeWeakenings(was, now *ir.Route) []strength.Weakening {
	out := c.guardWeakenings(was, now)
	// If GET /chat falls through to another object's route, that route's WebSocket or CORS settings concern its own backend.
	if sameObject(was, now) {
		out = append(out, c.forwardingWeakenings(was, now)...)
	}
	out = listutil.AppendFound(out, secretHeaderWeakening(was, now))
	return listutil.AppendFound(out, c.requestHeaderWeakening(was, now))
}

// isWeaker reports whether now has any weaker guard than was.
func (c *connection) isWeaker(was, now *ir.Route) bool { return len(c.routeWeakenings(was, now)) > 0 }

func sameObject(a, b *ir.Route) bool { return slices.Equal(a.Origins, b.Origins) }

// forwardingWeakenings compares the settings with which two versions of a route protect their backend.
func (c *connection) forwardingWeakenings(was, now *ir.Route) (out []strength.Weakening) {
	if c.policyChanges {
		out = policyChanges(was, now)
	}
	// After a request with "Upgrade: spdy/3.1", the client has a tunnel to the backend that no guard inspects.
	if !listutil.Subset(now.Forward.Upgrades, was.Forward.Upgrades) {
		origins := slices.Concat(now.Origins, was.Policies, now.Policies)
		out = append(out, strength.Weakening{Guard: strength.Upgrade, Detail: "more protocol upgrades are allowed", Origins: origins})
	}
	if allowsMoreOrigins(was.CORS, now.CORS) {
		out = append(out, strength.Weakening{Guard: strength.CORS, Detail: "more CORS origins are allowed", Origins: originsOf(was, now)})
	}
	return append(out, c.upstreamWeakenings(was.Forward.Clusters, now.Forward.Clusters, now.Origins)...)
}

func hasCluster(clusters []ir.WeightedCluster, name string) bool {
	return slices.ContainsFunc(clusters, func(w ir.WeightedCluster) bool { return w.Cluster == name })
}

// exampleClient returns an address that only the weaker IP rules allow, or "".
func exampleClient(weakenings []strength.Weakening) (address string) {
	for _, x := range weakenings {
		if x.Client.Exists() {
			address = x.Client.Remote.String()
		}
	}
	return address
}
