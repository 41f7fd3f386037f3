package evaluate

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/runtime/internal/access"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// outliving keeps the guards of a RoutePolicy effective after the loss of a target. Each round derives its result from the last
// served configuration, so a round that is not final leaves no trace.
type outliving struct {
	lost map[binding]*lostTarget
	// closed has an example of the requests that each lost target closes.
	closed map[binding]string
	// recompiled is the program of a state that has only its objects.
	state      *lastGood
	recompiled *ir.Program
	// tables are those that the last round searched, or nil.
	tables *access.Tables
}

// lostTargetRequests updates the lost targets, and returns their requests that would reach a backend without their guards.
func (f *Fallback) lostTargetRequests(in *round, served *ir.Program) (closing []access.Widening) {
	o, state := &f.access.outliving, cmp.Or(f.gateway.state(), f.state.Load())
	o.lost, o.closed = map[binding]*lostTarget{}, map[binding]string{}
	previous := o.tables
	o.tables = nil
	known := map[binding]*lostTarget{}
	maps.Copy(known, f.shared.lost)
	maps.Copy(known, state.lost)
	before := o.programOf(in, state)
	changed := in.changedBindings(state.admitted, before)
	if len(known)+len(changed) == 0 {
		return nil
	}
	p := in.place(routesOf(known, changed))
	for b, l := range known {
		if policy := in.guardingPolicy(b.Policy); policy != nil && in.isBound(l, policy) {
			o.add(l, p.remaining(l))
		}
	}
	tablesBefore := sync.OnceValue(func() *access.Tables { return access.NewTables(before) })
	for _, c := range changed {
		if in.isBound(c.lostTarget, in.guardingPolicy(c.Policy)) {
			o.add(c.lostTarget, p.newAreas(c, state.admitted, tablesBefore))
		}
	}
	if len(o.lost) > 0 {
		o.tables = access.NewTables(served)
		o.tables.Inherit(previous)
	}
	for b, l := range o.lost {
		for i := range l.Areas {
			for _, w := range o.tables.Unguarded(&l.Areas[i].Area, in.guardingPolicy(b.Policy)) {
				if in.mayClose(&rejection{ref: b.Policy, class: snapshot.Invalid}, &w) {
					w.Cause = b.Policy
					closing = append(closing, w)
					if o.closed[b] == "" && len(w.Origins) > 0 {
						o.closed[b] = w.Request.String() + " would reach " + w.Origins[0].String()
					}
				}
			}
		}
		// Many routes come and go under one policy, so a deleted one is remembered only while it has an effect.
		if l.By == byAnnotation && o.closed[b] == "" && in.existing(b.Target.Object) == nil {
			delete(o.lost, b)
		}
	}
	return closing
}

// add records areas of a lost target.
func (o *outliving) add(l *lostTarget, areas []lostArea) {
	if len(areas) == 0 {
		return
	}
	merged := *l
	if first := o.lost[l.binding]; first != nil {
		areas = slices.Concat(first.Areas, slices.DeleteFunc(areas, func(a lostArea) bool {
			return slices.ContainsFunc(first.Areas, func(other lostArea) bool { return reflect.DeepEqual(a, other) })
		}))
		merged = *first
	}
	merged.Areas = areas
	o.lost[l.binding] = &merged
}

// guardingPolicy returns the RoutePolicy if it exists and controls access, or nil.
func (in *round) guardingPolicy(ref snapshot.Ref) *ir.RoutePolicy {
	p := in.compiler.RoutePolicy(ref)
	if p == nil || !p.Closed && !p.Blocks() && !slices.ContainsFunc(p.Guards, func(g ir.PolicyGuard) bool { return g.Feature.ControlsAccess() }) {
		return nil
	}
	return p
}

// programOf returns the program of a state, or nil if it cannot have a target that is now lost. After a restart, it compiles the
// stored objects.
func (o *outliving) programOf(in *round, state *lastGood) *ir.Program {
	if o.state != state {
		o.state, o.recompiled = state, nil
	}
	if known := cmp.Or(state.program, o.recompiled); known != nil || state.admitted.Len(v1alpha1.KindRoutePolicy) == 0 {
		return known
	}
	var secrets []*snapshot.Object // most of their content is not stored
	edited := false
	for _, c := range in.result.Admitted.Changes(state.admitted) {
		if c.New != nil && c.New.GroupKind() == snapshot.KindSecret {
			secrets = append(secrets, c.New)
		} else if c.Old != nil && c.Old.Hash != hashOf(c.New) {
			edited = true
		}
	}
	if edited {
		objects := state.admitted.Derive(secrets, nil, nil)
		objects.Forget()
		o.recompiled = in.compiler.Preview(nil).Compile(objects).Program
	}
	return o.recompiled
}

// changedBinding holds the guarded routes of one binding that the round does not serve unchanged.
type changedBinding struct {
	*lostTarget
	tables []changedTable
}

type changedTable struct {
	config *ir.RouteConfig
	host   *ir.VirtualHost
	routes map[*ir.Route]ir.Origin
}

// changedBindings compares the round with the earlier program of the objects. It recognizes unchanged nodes by pointer.
func (in *round) changedBindings(objects *snapshot.Snapshot, before *ir.Program) map[binding]*changedBinding {
	if before == nil || in.given.Len(v1alpha1.KindRoutePolicy)+in.result.Admitted.Len(v1alpha1.KindRoutePolicy) == 0 {
		return nil
	}
	changed := map[binding]*changedBinding{}
	for _, config := range before.RouteConfigs {
		now := cmp.Or(ir.Find(in.result.Intermediate.Unrestricted.RouteConfigs, config.Name), &ir.RouteConfig{})
		if now == config {
			continue
		}
		for _, v := range config.VirtualHosts {
			for _, r := range changedRoutes(v, ir.Find(now.VirtualHosts, v.Name)) {
				for _, l := range in.bindingsOf(objects, v, r) {
					c := changed[l.binding]
					if c == nil {
						c = &changedBinding{lostTarget: l}
						changed[l.binding] = c
					}
					if n := len(c.tables); n == 0 || c.tables[n-1].host != v || c.tables[n-1].config != config {
						c.tables = append(c.tables, changedTable{config, v, map[*ir.Route]ir.Origin{}})
					}
					object := l.Target.Object
					if isParent(object) {
						object = r.Origins[0]
					}
					c.tables[len(c.tables)-1].routes[r] = object
				}
			}
		}
	}
	return changed
}

// changedRoutes returns the routes of was that have policies and that now lacks. now may be nil.
func changedRoutes(was, now *ir.VirtualHost) (routes []*ir.Route) {
	if was == now {
		return nil
	}
	kept := map[*ir.Route]bool{}
	if now != nil && parentOf(now) == parentOf(was) {
		for _, r := range now.Routes {
			if r.Policies != nil {
				kept[r] = true
			}
		}
	}
	for _, r := range was.Routes {
		if r.Policies != nil && len(r.Origins) > 0 && !kept[r] {
			routes = append(routes, r)
		}
	}
	return routes
}

// bindingsOf returns the bindings through which policies guarded a route of the earlier objects. They have no areas yet.
func (in *round) bindingsOf(objects *snapshot.Snapshot, v *ir.VirtualHost, r *ir.Route) (out []*lostTarget) {
	for _, ref := range r.Policies {
		policy := in.guardingPolicy(ref)
		guards := func(f *ir.Feature) bool { return f.ControlsAccess() && slices.Contains(f.Origins, ref) }
		if policy == nil || r.Forward != nil && !slices.ContainsFunc(r.Features, guards) {
			continue
		}
		first := len(out)
		add := func(t target, by string) *lostTarget {
			l := &lostTarget{binding: binding{ref, t}, PolicyUID: policy.Origin.Root().UID, By: by, Version: hashOf(get(objects, t.Object)).String()}
			if old := get(objects, ref); old != nil {
				l.PolicyUID = old.Root().UID
			}
			out = append(out, l)
			return l
		}
		for _, t := range append(parentTargets(objects, parentOf(v)), routeTargets(objects, r)...) {
			if refersTo(policy, t) {
				add(t, byReference)
			}
		}
		switch route := get(objects, r.Origins[0]); {
		case route == nil || len(out) > first && !isParent(out[len(out)-1].Target.Object):
		case namesPolicy(route, ref):
			add(target{Object: route.Ref}, byAnnotation)
		case len(out) == first:
			add(target{Object: route.Ref}, bySelector).Labels = route.Labels
		}
	}
	return out
}

// routesOf returns the objects of all routes that are or may be lost.
func routesOf(known map[binding]*lostTarget, changed map[binding]*changedBinding) map[snapshot.Ref]bool {
	routes := map[snapshot.Ref]bool{}
	for _, l := range known {
		for _, a := range l.Areas {
			for _, r := range a.Rules {
				routes[r.Object] = true
			}
		}
	}
	for _, c := range changed {
		for _, t := range c.tables {
			for _, object := range t.routes {
				routes[object] = true
			}
		}
	}
	return routes
}

// remaining returns the parts of the areas that are still lost.
func (p *placement) remaining(l *lostTarget) (areas []lostArea) {
	for _, a := range l.Areas {
		if rest, ok := a.Keep(func(route ir.Origin) bool { return p.isLost(l, a.Parent, route) }); ok {
			areas = append(areas, lostArea{a.Parent, rest})
		}
	}
	return areas
}

// newAreas returns the requests of the changed routes that are lost in this round.
func (p *placement) newAreas(c *changedBinding, objects *snapshot.Snapshot, before func() *access.Tables) (areas []lostArea) {
	for _, t := range c.tables {
		parent := parentOf(t.host)
		maps.DeleteFunc(t.routes, func(_ *ir.Route, route ir.Origin) bool {
			leftParent := p.parents[c.Target] && isParent(c.Target.Object) && hashOf(p.admitted(route)) != hashOf(get(objects, route))
			return leftParent || !p.isLost(c.lostTarget, parent, route)
		})
		if len(t.routes) > 0 {
			areas = append(areas, lostArea{parent, before().Area(t.config, t.host, t.routes)})
		}
	}
	return areas
}

// maxAncestors is the limit of Gateway API's PolicyStatus.
const maxAncestors = 16

// report returns a diagnostic for each lost target that closes requests, and adds it to the status of the policy.
func (o *outliving) report(in *round) (out []snapshot.Diagnostic) {
	if len(o.closed) > 0 {
		in.result.Statuses = slices.Clone(in.result.Statuses)
	}
	for _, b := range sortedBindings(o.closed) {
		problem, help := "is no longer attached to all the routes or hosts that it had", "correct "+b.Target.Object.String()+" or the objects that it refers to"
		if in.existing(b.Target.Object) == nil {
			problem, help = "no longer exists", "restore it"
		}
		switch o.lost[b].By {
		case byReference:
			help += ", or update spec.targetRefs"
		case byAnnotation:
			help += "; to open the requests, delete the policy, or apply " + b.Target.Object.String() + " without the annotation " + v1alpha1.AnnotationRoutePolicies
		default:
			help += ", or delete the route"
		}
		message := fmt.Sprintf("%s %s, so the requests that the policy guarded there get status 503; otherwise %s without the policy's guards", b.Target, problem, o.closed[b])
		out = append(out, in.guardingPolicy(b.Policy).Origin.About(snapshot.Warning, codeLostTarget, "", message, help))
		if i, found := in.findStatus(b.Policy); found {
			in.result.Statuses[i] = withLostTarget(*in.result.Statuses[i], b.Target, message+" ("+help+")")
		}
	}
	return out
}

// withLostTarget returns the status with the target as its first ancestor.
func withLostTarget(s ir.Status, t target, message string) *ir.Status {
	self := ir.ParentRef{Group: t.Object.Group, Kind: t.Object.Kind, Namespace: t.Object.Namespace, Name: t.Object.Name, SectionName: t.Section}
	lost := ir.ParentStatus{Parent: self, Controller: gatewayapi.Controllers[0],
		Conditions: []ir.Condition{{Type: string(gw.PolicyConditionAccepted), Reason: string(gw.PolicyReasonTargetNotFound), Message: message}}}
	parents := []ir.ParentStatus{lost}
	for _, p := range s.Parents {
		if p.Parent == self {
			parents[0].Controller = p.Controller
		} else {
			parents = append(parents, p)
		}
	}
	s.Parents = parents[:min(len(parents), maxAncestors)]
	return &s
}
