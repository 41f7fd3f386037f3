package attach

import (
	"cmp"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// level orders the targets that cover a route from the widest to the narrowest.
type level uint8

const (
	levelPortGateway level = iota // the first three are those of the owner of a tenant's port
	levelPortHost
	levelPortListener
	levelNamespace // the platform selects the route's namespace or tenant
	levelGateway   // of a ListenerSet
	levelHost      // a Host, Gateway or ListenerSet
	levelListener
	levelSelector  // a selector in the route's namespace
	levelChallenge // the timeouts of one of the wider levels, for an ACME challenge
	levelSplit     // another member of the route's canary group; only its guards apply
	levelSolver    // the Ingress of a path of cert-manager's solver; only its traffic settings apply
	levelRoute
	levelOriginalRule // the rule that the route's rule copies; only its guards apply
	levelRule
)

// The levels of a server's Gateway, host and listener.
var (
	portLevels = [3]level{levelPortGateway, levelPortHost, levelPortListener}
	ownLevels  = [3]level{levelGateway, levelHost, levelListener}
)

// layer is a policy that applies to a route. In a list of layers, later settings override earlier ones.
type layer struct {
	*ir.RoutePolicy
	level level
	// target is the object that the policy names or selects, and section its listener or rule. Only a rate limit per target needs
	// them. Without them, hosts with the same policies have equal layers, and share their routes.
	target  ir.Origin
	section string
}

// guardsOnly reports whether the policy's traffic settings do not apply.
func (l layer) guardsOnly() bool { return l.level <= levelPortListener || l.isBorrowed() }

// isBorrowed reports whether the policy belongs to another route or rule, whose requests this route can take.
func (l layer) isBorrowed() bool { return l.level == levelSplit || l.level == levelOriginalRule }

// hasSettingsFor reports whether the policy has traffic settings that apply to the route.
func (l layer) hasSettingsFor(r *ir.Route) bool {
	if l.Settings == (ir.TrafficSettings{}) || l.guardsOnly() || len(r.Origins) == 0 {
		return false
	}
	return l.Namespaces == nil || slices.Contains(l.Namespaces, r.Origins[0].Namespace)
}

// inheritedLayers returns the policies that apply to a whole virtual host.
func (p *pass) inheritedLayers(h *ir.VirtualHost) (layers []layer) {
	if p.lastHost != nil && haveSameParents(p.lastHost, h) {
		return p.lastLayers
	}
	if h.PortOwner != (ir.PortOwner{}) {
		layers = p.serverLayers(layers, h.PortOwner.Object, h.PortOwner.Listener, portLevels)
	}
	for _, parent := range h.Parents {
		layers = p.serverLayers(layers, parent.Object, parent.Listener, ownLevels)
	}
	if h.Parents == nil && p.hasParent(h) {
		layers = p.serverLayers(layers, h.Origins[0], h.Listener, ownLevels)
	}
	p.lastHost, p.lastLayers = h, slices.Clip(layers)
	return p.lastLayers
}

func haveSameParents(a, b *ir.VirtualHost) bool {
	sameFirstOrigin := len(a.Origins) > 0 && len(b.Origins) > 0 && a.Origins[0] == b.Origins[0]
	return sameFirstOrigin && a.Listener == b.Listener && a.PortOwner == b.PortOwner && slices.Equal(a.Parents, b.Parents)
}

// hasParent reports whether the first origin of the virtual host is a parent whose policies it inherits.
func (p *pass) hasParent(h *ir.VirtualHost) bool {
	if len(h.Origins) == 0 {
		return false
	}
	if h.Listener != "" {
		return true
	}
	// The linker gives a targeted Host its own virtual host. An Ingress also defines hosts, but is not a parent.
	return h.Origins[0].GroupKind() == v3alpha1.KindHost && p.byTarget[h.Origins[0]] != nil
}

// layersKey is equal for equal lists of layers.
type layersKey struct {
	last layer
	// rest is the layersKey of the earlier layers, or nil.
	rest any
}

func keyOf(layers []layer) (key layersKey) {
	for i, l := range layers {
		if i > 0 {
			key.rest = key
		}
		key.last = l
	}
	return key
}

// serverLayers appends the policies of a Host, or those of a Gateway, its ListenerSet and their listener.
func (p *pass) serverLayers(layers []layer, server snapshot.Ref, listener string, levels [3]level) []layer {
	o := p.get(server)
	if o == nil {
		return layers
	}
	if gateway, ok := api.GatewayOf(o); ok && p.get(gateway) != nil {
		layers = p.appendLayers(layers, gateway, "", levels[0])
	}
	layers = p.appendLayers(layers, o.Ref, "", levels[1])
	if listener != "" {
		layers = p.appendLayers(layers, o.Ref, listener, levels[2])
	}
	return layers
}

func (p *pass) appendLayers(layers []layer, target ir.Origin, section string, at level) []layer {
	for _, a := range p.byTarget[target] {
		if a.Section != section || a.Binding != ir.ByName {
			continue
		}
		l := layer{RoutePolicy: a.Policy, level: at}
		if slices.ContainsFunc(a.Policy.Guards, func(g ir.PolicyGuard) bool { return limitsPerTarget(g.Feature) }) {
			l.target, l.section = cmp.Or(a.Source, target), section
		}
		layers = append(layers, l)
	}
	return layers
}

// layers returns the policies that apply to a route.
func (p *pass) layers(r *ir.Route, inherited []layer) []layer {
	return withoutReplaced(r, p.allLayers(r, inherited))
}

// allLayers also returns the policies of other gateways that a RoutePolicy replaces.
func (p *pass) allLayers(r *ir.Route, inherited []layer) (layers []layer) {
	if r.Own || p.isSolverPath(r) {
		return nil
	}
	layers = p.withSelected(inherited, r)
	if len(layers) > 0 && (r.IsChallenge() || r.Role == ir.RoleProbe) {
		layers = nil
	}
	// A client can repeat a request until it reaches any member of a canary group.
	for _, member := range r.Split {
		if !slices.Contains(r.Origins, member) {
			layers = p.appendLayers(layers, member, "", levelSplit)
		}
	}
	for _, origin := range r.Origins {
		layers = p.appendLayers(layers, origin, "", levelRoute)
		var ofRule []layer
		for _, a := range p.byTarget[origin] {
			switch {
			case a.Section == "":
			case r.Rule == 0: // a Wasm module made the route, so it could belong to any rule
				layers = append(layers, layer{a.Policy, levelSplit, origin, a.Section})
			case a.Section == ruleOf(p.rules(origin), r).Name:
				ofRule = append(ofRule, layer{a.Policy, levelRule, origin, a.Section})
			}
		}
		layers = append(layers, p.originalLayers(r, origin, ofRule)...)
		layers = append(layers, ofRule...)
	}
	return layers
}

// withSelected adds the policies that select the route by its labels or namespace to those of its parent.
func (p *pass) withSelected(inherited []layer, r *ir.Route) []layer {
	var wide, narrow, split []layer
	for _, origin := range r.Origins {
		for _, a := range p.byTarget[origin] {
			switch a.Binding {
			case ir.ByNamespace:
				wide = append(wide, layer{a.Policy, levelNamespace, origin, a.Section})
			case ir.BySelector:
				narrow = append(narrow, layer{a.Policy, levelSelector, origin, a.Section})
			}
		}
	}
	for _, member := range r.Split {
		for _, a := range p.byTarget[member] {
			selectsRoute := func(l layer) bool { return l.RoutePolicy == a.Policy }
			if a.Binding != ir.ByName && !slices.ContainsFunc(wide, selectsRoute) && !slices.ContainsFunc(narrow, selectsRoute) {
				split = append(split, layer{a.Policy, levelSplit, member, ""})
			}
		}
	}
	if len(wide)+len(narrow)+len(split) == 0 {
		return inherited
	}
	return slices.Concat(wide, inherited, narrow, split)
}

// ruleOf returns the rule that the route came from, or the zero value.
func ruleOf[Rule any](rules []Rule, r *ir.Route) (rule Rule) {
	if r.Rule > 0 && int(r.Rule) <= len(rules) {
		rule = rules[r.Rule-1]
	}
	return rule
}

func (p *pass) rules(route snapshot.Ref) []gatewayapi.Rule {
	if o := p.get(route); o != nil {
		return gatewayapi.Rules(o)
	}
	return nil
}
