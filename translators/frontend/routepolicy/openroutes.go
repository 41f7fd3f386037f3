package routepolicy

import (
	"cmp"
	"encoding/json"
	"slices"

	networking "k8s.io/api/networking/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

// policyTarget is an object, or one of its listeners or rules. It has no API group, because policies often omit that.
type policyTarget struct{ kind, namespace, name, section string }

func targetOf(ref snapshot.Ref, section string) policyTarget {
	return policyTarget{ref.Kind, ref.Namespace, ref.Name, section}
}

// hostTargets returns synthetic targets for the hosts that an Ingress shares with others of its class.
func hostTargets(o *snapshot.Object) (targets []policyTarget) {
	for _, rule := range ingress.Spec(o).Rules {
		targets = append(targets, policyTarget{kind: "host", name: ingress.ClassOf(o), section: rule.Host})
	}
	return targets
}

// serviceTargets returns the Services of an Ingress, unless its class is adopted: their guard annotations then close its paths.
func (f *FrontEnd) serviceTargets(o *snapshot.Object) (targets []policyTarget) {
	if slices.Contains(f.options.AdoptIngressClasses, ingress.ClassOf(o)) {
		return nil
	}
	add := func(b *networking.IngressBackend) {
		if b != nil && b.Service != nil {
			targets = append(targets, policyTarget{kind: snapshot.KindService.Kind, namespace: o.Namespace, name: b.Service.Name})
		}
	}
	spec := ingress.Spec(o)
	add(spec.DefaultBackend)
	for _, rule := range spec.Rules {
		if rule.HTTP == nil {
			continue
		}
		for _, path := range rule.HTTP.Paths {
			add(&path.Backend)
		}
	}
	return targets
}

// groupTarget stands for the Ingresses that share an AWS load balancer with this one.
func groupTarget(o *snapshot.Object) policyTarget {
	return policyTarget{kind: "group", name: cmp.Or(o.Annotations["alb.ingress.kubernetes.io/group.name"], o.Ref.String())}
}

// routesByTarget lists the routes of the places under each target that covers them.
func (f *FrontEnd) routesByTarget(places map[routePlace]bool, v *snapshot.View) map[policyTarget][]snapshot.Ref {
	routes := map[policyTarget][]snapshot.Ref{}
	for place := range places {
		for _, target := range f.placeTargets(place, v) {
			routes[target] = append(routes[target], place.route)
		}
	}
	return routes
}

// routePlace is a rule of a route on a listener of its parent. rule counts from 1, and is 0 if it is not known.
type routePlace struct {
	route, parent snapshot.Ref
	listener      string
	rule          int
}

// unguardedPlaces returns the places that forward the traffic of strangers. A deny list on a Gateway must not hide the lost logins
// of all its routes.
func unguardedPlaces(p *ir.Program) map[routePlace]bool {
	return placesWithout(p, replacesForeignGuard)
}

func replacesForeignGuard(f *ir.Feature) bool { return strength.Declared(f) >= ir.AllowList }

// placesWithout returns the places that forward traffic without such a guard.
func placesWithout(p *ir.Program, isGuard func(*ir.Feature) bool) map[routePlace]bool {
	places := map[routePlace]bool{}
	for _, config := range p.RouteConfigs {
		addHTTPPlaces(places, config, func(r *ir.Route) bool {
			return r.Forward != nil && !slices.ContainsFunc(r.Features, isGuard) && !ir.IsChallengePath(r.Match.Path)
		})
	}
	forwards := func(c ir.WeightedCluster) bool { return c.Cluster != ir.ClosedCluster }
	for _, l := range p.Listeners {
		for _, c := range l.Chains {
			if c.TCP != nil && !slices.ContainsFunc(c.TCP.Features, isGuard) && slices.ContainsFunc(c.TCP.Clusters, forwards) {
				places[streamPlace(l, c)] = true
			}
		}
	}
	return places
}

func addHTTPPlaces(places map[routePlace]bool, config *ir.RouteConfig, include func(*ir.Route) bool) {
	for _, host := range config.VirtualHosts {
		var parent snapshot.Ref
		if host.Listener != "" {
			parent = cmp.Or(host.Origins...)
		}
		for _, r := range host.Routes {
			if include(r) {
				places[routePlace{cmp.Or(r.Origins...), parent, host.Listener, int(r.Rule)}] = true
			}
		}
	}
}

func streamPlace(l *ir.Listener, c *ir.FilterChain) routePlace {
	return routePlace{cmp.Or(c.RouteOrigins(l)...), cmp.Or(c.Origins...), c.TCP.Listener, 0}
}

// placeTargets returns everything that a policy can name to cover the place.
func (f *FrontEnd) placeTargets(p routePlace, v *snapshot.View) []policyTarget {
	route := v.Get(p.route.GroupKind(), p.route.Namespace, p.route.Name)
	if route == nil {
		return nil
	}
	targets := []policyTarget{targetOf(p.route, "")}
	if route.GroupKind() == ingress.Kind {
		targets = append(targets, groupTarget(route), policyTarget{kind: ingress.KindClass.Kind, name: ingress.ClassOf(route)})
		return slices.Concat(targets, hostTargets(route), f.serviceTargets(route))
	}
	var doc struct {
		Spec struct {
			Rules []struct {
				Name        string
				BackendRefs foreignTargets
			}
		}
	}
	_ = json.Unmarshal(route.Raw, &doc) // Only Gateway API routes have these fields.
	for i, rule := range doc.Spec.Rules {
		if p.rule != 0 && p.rule != i+1 {
			continue
		}
		targets = append(targets, targetOf(p.route, rule.Name))
		for _, b := range rule.BackendRefs {
			targets = append(targets, policyTarget{kind: cmp.Or(b.Kind, "Service"), namespace: cmp.Or(b.Namespace, route.Namespace), name: b.Name})
		}
	}
	parent := v.Get(p.parent.GroupKind(), p.parent.Namespace, p.parent.Name)
	if parent == nil {
		return targets
	}
	if gateway, ok := api.GatewayOf(parent); ok {
		targets = append(targets, targetOf(gateway, ""))
	}
	class := policyTarget{kind: api.KindGatewayClass.Kind, name: cmp.Or(gatewayapi.Classes(parent, v)...)}
	return append(targets, class, targetOf(p.parent, ""), targetOf(p.parent, p.listener))
}
