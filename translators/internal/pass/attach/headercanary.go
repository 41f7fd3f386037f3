package attach

import (
	"slices"
	"strings"

	"k8s.io/utils/ptr"
	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

// Argo Rollouts sends testers to a canary by copying a rule under a new name, with a header match and only the canary's backend.
// No sectionName refers to the copy, and any client can send the header.

// originalLayers returns the policies of the rules of which the route's rule is such a copy. own are the layers of its own rule.
func (p *pass) originalLayers(r *ir.Route, origin ir.Origin, own []layer) (layers []layer) {
	hasOwnGuard := slices.ContainsFunc(own, layer.rejectsStrangers)
	hasRulePolicies := slices.ContainsFunc(p.byTarget[origin], func(a ir.Attachment) bool { return a.Section != "" })
	if hasOwnGuard || !hasRulePolicies {
		return nil
	}
	rules := outlinesOf(p.get(origin))
	rule := ruleOf(rules, r)
	for _, a := range p.byTarget[origin] {
		isOwn := slices.ContainsFunc(own, func(l layer) bool { return l.RoutePolicy == a.Policy })
		isOriginal := func(other ruleOutline) bool { return other.name == a.Section && rule.isHeaderCanaryOf(other) }
		if a.Section != "" && !isOwn && slices.ContainsFunc(rules, isOriginal) {
			layers = append(layers, layer{a.Policy, levelOriginalRule, origin, a.Section})
		}
	}
	return layers
}

func (l layer) rejectsStrangers() bool {
	return l.Closed || slices.ContainsFunc(l.Guards, func(g ir.PolicyGuard) bool { return strength.CertainlyRejectsStrangers(g.Feature) })
}

// guardsFrom returns the guards that the route gets from a layer. A copy's own rate limit replaces those of its original.
func (a *attachedRoute) guardsFrom(l layer) []ir.PolicyGuard {
	if l.level != levelOriginalRule {
		return l.Guards
	}
	isOwnLimit := func(other layer) bool {
		return other.level == levelRule && slices.ContainsFunc(other.Guards, isRateLimit)
	}
	// The policy can also target the whole route or its Gateway, and addGuards applies only its narrowest layer.
	appliesAnyway := func(other layer) bool { return other.RoutePolicy == l.RoutePolicy && other.level != levelOriginalRule }
	if !slices.ContainsFunc(a.layers, isOwnLimit) || slices.ContainsFunc(a.layers, appliesAnyway) {
		return l.Guards
	}
	return slices.DeleteFunc(slices.Clone(l.Guards), isRateLimit)
}

func isRateLimit(g ir.PolicyGuard) bool {
	isLocal := g.Feature != nil && g.Feature.LocalRateLimit != nil
	return isLocal || len(g.Descriptors) > 0
}

// ruleOutline is a rule of an HTTPRoute or GRPCRoute with the API's defaults, which a file can omit.
type ruleOutline struct {
	name     string
	matches  []matchOutline
	backends []backendID
	auth     []*gw.HTTPExternalAuthFilter
}

type matchOutline struct{ headers, others []condition }

type condition struct{ name, kind, value string }

type backendID struct {
	snapshot.Ref
	port gw.PortNumber
}

func (r ruleOutline) isHeaderCanaryOf(original ruleOutline) bool {
	picksOneBackend := len(original.backends) > 1 && len(r.backends) == 1 && slices.Contains(original.backends, r.backends[0])
	// Argo Rollouts copies the filters too, so an equal filter is not the rule's own guard.
	hasOwnGuard := slices.ContainsFunc(r.auth, func(f *gw.HTTPExternalAuthFilter) bool { return !ir.ContainsEqual(original.auth, f) })
	isUnrelated := func(m matchOutline) bool { return !slices.ContainsFunc(original.matches, m.onlyAddsHeadersTo) }
	return picksOneBackend && !hasOwnGuard && !slices.ContainsFunc(r.matches, isUnrelated)
}

func (m matchOutline) onlyAddsHeadersTo(original matchOutline) bool {
	addsHeaders := len(m.headers) > len(original.headers) && containsAll(m.headers, original.headers)
	return addsHeaders && len(m.others) == len(original.others) && containsAll(m.others, original.others)
}

func containsAll(list, wanted []condition) bool {
	return !slices.ContainsFunc(wanted, func(c condition) bool { return !slices.Contains(list, c) })
}

// outlinesOf returns the rules of an HTTPRoute or GRPCRoute. Other objects and nil have none.
func outlinesOf(o *snapshot.Object) (rules []ruleOutline) {
	if o == nil {
		return nil
	}
	switch spec := o.Spec.(type) {
	case *gw.HTTPRouteSpec:
		for _, from := range spec.Rules {
			rule := ruleOutline{name: string(ptr.Deref(from.Name, "")), matches: outlineMatches(from.Matches, outlineHTTPMatch)}
			for _, b := range from.BackendRefs {
				rule.backends = append(rule.backends, identifyBackend(b.BackendRef, o.Namespace))
			}
			for _, f := range from.Filters {
				if f.Type == gw.HTTPRouteFilterExternalAuth {
					rule.auth = append(rule.auth, f.ExternalAuth)
				}
			}
			rules = append(rules, rule)
		}
	case *gw.GRPCRouteSpec:
		for _, from := range spec.Rules {
			rule := ruleOutline{name: string(ptr.Deref(from.Name, "")), matches: outlineMatches(from.Matches, outlineGRPCMatch)}
			for _, b := range from.BackendRefs {
				rule.backends = append(rule.backends, identifyBackend(b.BackendRef, o.Namespace))
			}
			rules = append(rules, rule)
		}
	}
	return rules
}

func outlineMatches[Match any](matches []Match, outline func(Match) matchOutline) (out []matchOutline) {
	if len(matches) == 0 { // The rule takes all requests, as an empty match does.
		matches = make([]Match, 1)
	}
	for _, m := range matches {
		out = append(out, outline(m))
	}
	return out
}

func outlineHTTPMatch(m gw.HTTPRouteMatch) (out matchOutline) {
	if m.Path == nil {
		m.Path = &gw.HTTPPathMatch{}
	}
	path := condition{":path", string(ptr.Deref(m.Path.Type, "PathPrefix")), string(ptr.Deref(m.Path.Value, "/"))}
	if path.kind == "PathPrefix" {
		path.value = strings.TrimRight(path.value, "/")
	}
	out.others = []condition{path, {":method", "Exact", string(ptr.Deref(m.Method, ""))}}
	for _, q := range m.QueryParams {
		out.others = append(out.others, condition{string(q.Name), string(ptr.Deref(q.Type, "Exact")), q.Value})
	}
	for _, h := range m.Headers {
		out.headers = append(out.headers, condition{strings.ToLower(string(h.Name)), string(ptr.Deref(h.Type, "Exact")), h.Value})
	}
	return out
}

func outlineGRPCMatch(m gw.GRPCRouteMatch) (out matchOutline) {
	if to := m.Method; to != nil {
		out.others = []condition{{string(ptr.Deref(to.Service, "")), string(ptr.Deref(to.Type, "Exact")), string(ptr.Deref(to.Method, ""))}}
	}
	for _, h := range m.Headers {
		out.headers = append(out.headers, condition{strings.ToLower(string(h.Name)), string(ptr.Deref(h.Type, "Exact")), h.Value})
	}
	return out
}

func identifyBackend(b gw.BackendRef, namespace string) (id backendID) {
	id.Group, id.Kind = string(ptr.Deref(b.Group, "")), string(ptr.Deref(b.Kind, "Service"))
	id.Namespace, id.Name = string(ptr.Deref(b.Namespace, gw.Namespace(namespace))), string(b.Name)
	if b.Port != nil {
		id.port = *b.Port
	}
	return id
}
