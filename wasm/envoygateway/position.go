package main

import (
	"cmp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/wasm/sdk"
)

// position is what a translation needs to know about a target's place among Gateways, listeners and routes.
type position struct {
	// parents has the closest policy of each listener of a route, with nil for a listener without one. For a listener or
	// ListenerSet, it has the closest policy above.
	parents []*policy
	// ofRoute is the policy on the whole route, if the target is a rule.
	ofRoute *policy
	// isGateway marks a whole Gateway, which overrides nothing.
	isGateway bool
	// isStream marks a target without HTTP, and isImplied such a listener that the policy covers through its Gateway.
	isStream, isImplied bool
}

func (p position) equal(q position) bool {
	sameType := p.isGateway == q.isGateway && p.isStream == q.isStream && p.isImplied == q.isImplied
	return sameType && p.ofRoute == q.ofRoute && slices.Equal(p.parents, q.parents)
}

// inherits reports whether a policy above the target sets the field.
func (p position) inherits(path ...string) bool {
	sets := func(above *policy) bool { return above.sets(path...) }
	return sets(p.ofRoute) || slices.ContainsFunc(p.parents, sets)
}

// sets accepts a nil policy.
func (p *policy) sets(path ...string) bool { return p != nil && p.spec.At(path...).IsSet() }

func (x *index) positionOf(t target) position {
	if !t.isRoute() {
		return position{
			parents:   []*policy{x.closestAbove(t)},
			isGateway: t.Kind == "Gateway" && t.Section == "",
			isStream:  slices.Contains(x.streamListeners(t), t),
		}
	}
	at := position{isStream: t.Kind == "TCPRoute" || t.Kind == "UDPRoute"}
	if t.Section != "" {
		at.ofRoute = x.winner(t.whole())
	}
	for _, listener := range x.listenersOf(t) {
		parent := cmp.Or(x.winner(listener), x.closestAbove(listener))
		if !slices.Contains(at.parents, parent) {
			at.parents = append(at.parents, parent)
		}
	}
	return at
}

// closestAbove returns the policy that a listener or ListenerSet inherits, or nil.
func (x *index) closestAbove(t target) *policy {
	switch {
	case t.Section != "":
		return cmp.Or(x.winner(t.whole()), x.closestAbove(t.whole()))
	case t.Kind == "ListenerSet":
		return x.winner(parentOf(t, x.specOf(t).At("parentRef")))
	}
	return nil
}

func parentOf(child target, ref *sdk.Field) target {
	return target{
		Group:     groupGatewayAPI,
		Kind:      cmp.Or(ref.At("kind").Text(), "Gateway"),
		Namespace: cmp.Or(ref.At("namespace").Text(), child.Namespace),
		Name:      ref.At("name").Text(),
		Section:   ref.At("sectionName").Text(),
	}
}

// listenersOf returns the listeners that a route may attach to. It ignores allowedRoutes, so it can return too many.
func (x *index) listenersOf(route target) (found []target) {
	spec := x.specOf(route)
	hostnames := texts(spec.At("hostnames"))
	for _, ref := range spec.At("parentRefs").List() {
		parent := parentOf(route, ref)
		listeners := x.specOf(parent).At("listeners").List()
		if parent.Section != "" || len(listeners) == 0 {
			found = append(found, parent)
			continue
		}
		port := ref.At("port")
		for _, l := range listeners {
			fitsPort := !port.IsSet() || port.JSON() == l.At("port").JSON()
			fitsProtocol := takesKind(l, route.Kind)
			if fitsPort && fitsProtocol && servesAny(l.At("hostname").Text(), hostnames) {
				found = append(found, parent.section(l.At("name").Text()))
			}
		}
	}
	return found
}

func servesAny(listenerHost string, routeHosts []string) bool {
	if listenerHost == "" || len(routeHosts) == 0 {
		return true
	}
	covers := func(wildcard, host string) bool {
		return strings.HasPrefix(wildcard, "*") && strings.HasSuffix(host, wildcard[1:])
	}
	return slices.ContainsFunc(routeHosts, func(host string) bool {
		return host == listenerHost || covers(listenerHost, host) || covers(host, listenerHost)
	})
}

// takesKind reports whether a route of the kind can attach to the listener.
func takesKind(listener *sdk.Field, kind string) bool {
	switch listener.At("protocol").Text() {
	case "TCP", "TLS":
		return kind == "TCPRoute"
	case "UDP":
		return kind == "UDPRoute"
	}
	return kind == "HTTPRoute" || kind == "GRPCRoute"
}

func (x *index) streamListeners(parent target) (found []target) {
	for _, l := range x.specOf(parent).At("listeners").List() {
		if !takesKind(l, "HTTPRoute") {
			found = append(found, parent.section(l.At("name").Text()))
		}
	}
	return found
}

// impliedListeners returns the TCP, TLS and UDP listeners of the targeted Gateways and ListenerSets. Envoy Gateway applies authorization
// to them, and a RoutePolicy covers them only by name. On the overruled ones, another policy's rules apply.
func (p *policy) impliedListeners(x *index) (guarded, overruled []target) {
	for _, t := range p.targets {
		if t.Section != "" || !p.sets("authorization") {
			continue
		}
		for _, listener := range x.streamListeners(t) {
			switch {
			case x.winner(t) == p && !x.winner(listener).sets("authorization"):
				guarded = append(guarded, listener)
			case !slices.Contains(p.targets, listener):
				overruled = append(overruled, listener)
			}
		}
	}
	return guarded, overruled
}

// commonHostname returns the host name of the targets, if all are routes with the same single, exact name.
func (t *translation) commonHostname() (common string) {
	for _, route := range t.targets {
		hosts := texts(t.index.specOf(route).At("hostnames"))
		if len(hosts) != 1 || strings.HasPrefix(hosts[0], "*") || cmp.Or(common, hosts[0]) != hosts[0] {
			return ""
		}
		common = hosts[0]
	}
	return common
}
