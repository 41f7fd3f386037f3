package serving

import (
	"fmt"
	"maps"
	"slices"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var codeUnreachable = snapshot.Notice.Code("CH-LINK-036", "Route is never reached",
	"An earlier route matches all requests of a route or of one of its rules, no host or listener forwards them, or its path cannot match. "+
		"Only `chancery check` prints this diagnostic. In a cluster, the route's status has the reason `Shadowed`, `Duplicate` or `NotAttached`. "+
		"Its severity is info, so use review to fail a change in which another route takes guarded requests. Examples are the "+
		"regular expression api/.*, the exact path /search?q=1, a more specific listener that lacks the route, and Hosts that "+
		"only redirect because a Listener behind a load balancer lacks l7Depth. The check omits mirrors, routes with a share "+
		"of 0, paths or ports that Envoy removes before routing, and routes that are covered only by several routes together, "+
		"by a host_regex, or by another regular expression that does not end in .* or .+.",
	"Remove the unused rule or route, or narrow the match of the earlier route. If no other route is named, check the route's host or listener. "+
		"`chancery explain` shows which route a request reaches, and why.")

const notForwardedMessage = "no listener forwards its requests"

// Unreachable returns a note for each valid route or rule that receives no requests. The stage that rejects or closes a route reports
// that itself. owns reports whether an object belongs to this installation.
func (e *Explainer) Unreachable(owns func(*snapshot.Object) bool) (notes []snapshot.Diagnostic) {
	t := &e.t
	for ref := range t.tables.objects {
		o := t.get(ref)
		if o == nil || !ref.IsRoute() {
			continue
		}
		notes = append(notes, t.hiddenRules(o)...)
		notes = append(notes, t.uselessRules(o)...)
	}
	return snapshot.SortDiagnostics(append(notes, t.notForwarded(owns)...))
}

// ruleNote returns a note on the rule with an ir.Route.Rule, or on the whole object for 0.
func ruleNote(o *snapshot.Object, rule uint32, message, help string) snapshot.Diagnostic {
	path := ""
	if rule > 0 {
		path = fmt.Sprintf("spec.rules[%d]", rule-1)
	}
	return o.About(snapshot.Info, codeUnreachable, path, message, help)
}

// hiddenRules returns the notes on the matches whose requests go to other objects, or to no Host.
func (t *Tracker) hiddenRules(o *snapshot.Object) (notes []snapshot.Diagnostic) {
	u := t.tables.usage(o)
	for _, rule := range u.unreachable {
		hasPlainHost := slices.ContainsFunc(rule.routes, func(r *ir.Route) bool { return !isPortTwin(r) })
		for _, r := range rule.routes {
			repeatsAnother := hasPlainHost && isPortTwin(r)
			if !repeatsAnother && impossiblePathHelp(&r.Match) == "" {
				notes = append(notes, ruleNote(o, r.Rule, t.describe(o.Ref, rule.failure), unreachableHelp(o, &u, rule.cause, r)))
			}
		}
	}
	return notes
}

// uselessRules returns the notes on the rules that get no requests whatever other objects do. They do not affect the status.
func (t *Tracker) uselessRules(o *snapshot.Object) (notes []snapshot.Diagnostic) {
	routes := t.tables.objects[o.Ref]
	if routes == nil {
		return nil
	}
	for _, rule := range redundantRules(o.Ref, routes) {
		notes = append(notes, ruleNote(o, rule, "other rules of this route take all requests of this rule", "remove the rule, or change its matches"))
	}
	for r := range routes.routes {
		if help := impossiblePathHelp(&r.Match); help != "" && slices.Contains(r.Origins, o.Ref) {
			notes = append(notes, ruleNote(o, r.Rule, "no request has a path that matches "+r.Match.Path, help))
		}
	}
	return snapshot.SortDiagnostics(notes)
}

// notForwarded returns the notes on valid routes that are not in the program. Their Hosts have no Listener or only redirect or reject
// requests, or another listener of their Gateway has a more specific hostname.
func (t *Tracker) notForwarded(owns func(*snapshot.Object) bool) (notes []snapshot.Diagnostic) {
	s := t.result.Admitted
	var candidates []*snapshot.Object
	// An application's repository leaves the Listeners to the platform.
	if s.Len(v3alpha1.KindListener) > 0 && !t.hasBrokenObject(v3alpha1.KindHost) {
		candidates = slices.AppendSeq(candidates, s.List(v3alpha1.KindMapping))
		candidates = slices.AppendSeq(candidates, s.List(ingress.Kind))
	}
	if !t.hasBrokenObject(api.KindGateway, api.KindListenerSet) {
		for _, status := range t.result.Statuses {
			if o := t.get(status.Object); o != nil && o.IsRoute() && slices.ContainsFunc(status.Parents, isAccepted) {
				candidates = append(candidates, o)
			}
		}
	}
	for _, o := range candidates {
		u := t.usage(o)
		isExplained := t.explanations(o.Ref) != nil || t.mergeNote(o.Ref) != nil
		if !u.absent() || isExplained || !owns(o) {
			continue
		}
		if t.Problem(o).Reason == NotAttached {
			notes = append(notes, o.About(snapshot.Info, codeUnreachable, "", notForwardedMessage, notForwardedHelp(o)))
		}
	}
	return notes
}

func isAccepted(p ir.ParentStatus) bool {
	return slices.ContainsFunc(p.Conditions, func(c ir.Condition) bool { return c.Reason == string(gw.RouteReasonAccepted) })
}

// hasBrokenObject reports whether an object of the kinds has a problem, such as a missing Secret. A note on each of its routes would
// bury its diagnostic.
func (t *Tracker) hasBrokenObject(kinds ...snapshot.GroupKind) bool {
	return slices.ContainsFunc(t.result.Diagnostics, func(d snapshot.Diagnostic) bool {
		return slices.Contains(kinds, d.Object.GroupKind()) && d.Code.Class != snapshot.Notice
	})
}

// redundantRules returns the numbers of the rules that their own object shadows in every table. They do not affect its status,
// because the object still serves the requests.
func redundantRules(ref ir.Origin, o *objectRoutes) []uint32 {
	needed := map[uint32]bool{}
	for r, n := range o.routes {
		if r.Rule == 0 || !slices.Contains(r.Origins, ref) {
			continue
		}
		reached := n.hasTableWithout(func(c cause) bool { return c.reason == Shadowed && c.by == ref })
		needed[r.Rule] = needed[r.Rule] || reached
	}
	rules := len(needed)
	maps.DeleteFunc(needed, func(_ uint32, isNeeded bool) bool { return isNeeded })
	if len(needed) == rules { // No rule takes the requests, but the redirects to an HTTPS listener that is closed.
		return nil
	}
	return slices.Collect(maps.Keys(needed))
}
