package linker

import (
	"net/http"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file links the hosts with IngressRulesOnly, which keep Ingresses served beside Hosts for other names.
//
// They omit the routes for a Host's names, instead of relying on the precedence of virtual hosts. Otherwise a request could avoid
// the Host's guards by naming a port, or on a listener that does not select the Host.

func isHostResource(h *ir.HostFragment) bool { return !h.Shared && !h.Synthesized }

func isLimitedDefault(h *ir.HostFragment) bool { return h.IngressRulesOnly && h.Domain == "*" }

// limitToIngressRules completes the hosts with IngressRulesOnly. It drops the one for "*" while the full default host is active.
func limitToIngressRules(hosts []*ir.HostFragment) []*ir.HostFragment {
	if !slices.ContainsFunc(hosts, func(h *ir.HostFragment) bool { return h.IngressRulesOnly }) {
		return hosts
	}
	hasFullDefault := slices.ContainsFunc(hosts, func(h *ir.HostFragment) bool { return h.Domain == "*" && !h.IngressRulesOnly })
	resources := indexHosts(filter(hosts, isHostResource))
	return ir.Replace(hosts, func(h *ir.HostFragment) *ir.HostFragment {
		if !h.IngressRulesOnly {
			return h
		}
		if isLimitedDefault(h) && hasFullDefault {
			return nil
		}
		out := *h
		out.Select, out.SelectAny = map[string]string{}, false // Only the route set of a host with a selector calls hostSelects.
		for _, other := range resources.Overlapping(h.SNI) {
			out.ExceptNames = append(out.ExceptNames, other.SNI)
		}
		slices.Sort(out.ExceptNames)
		return &out
	})
}

// selectsIngressRule is hostSelects for a host with IngressRulesOnly. yieldedHosts handles a wildcard that Hosts cover in part.
func selectsIngressRule(h *ir.HostFragment, f *ir.RouteFragment) bool {
	if h.Shared && bypassesSelector(h, f) {
		return true
	}
	if f.HostSource != ir.HostFromRule && f.HostSource != ir.HostFromAnnotation {
		return false
	}
	return !f.NeedsHost && servesName(h, f.Hosts.Value)
}

func servesName(h *ir.HostFragment, name string) bool {
	for pattern := range hostname.Covering(name) {
		if _, isCovered := slices.BinarySearch(h.ExceptNames, pattern); isCovered {
			return false
		}
	}
	return hostname.Overlaps(h.SNI, name)
}

// hides reports whether the fragment is a Mapping or an Ingress rule that the full default host would serve, and this set's host does not.
func (s *routeSet) hides(f *ir.RouteFragment) bool {
	if !s.host.IngressRulesOnly || f.Shadow || isChallenge(f) {
		return false
	}
	isMapping := f.Origin != nil && f.Origin.Kind == "Mapping"
	if !isMapping && !f.NeedsHost {
		return false
	}
	matchesByName := f.Hosts.Kind == ir.HostGlob && servesName(s.host, f.Hosts.Value)
	return matchesByName || f.Hosts.Kind == ir.HostRegex
}

// link returns the routes of a group. A hidden Mapping keeps its place and responds with 404. Otherwise its requests, such as those
// for a guarded /admin, would reach an Ingress rule for /.
func (s *routeSet) link(fragments []*ir.RouteFragment, v *variants) ([]*ir.Route, []snapshot.Diagnostic) {
	if !slices.ContainsFunc(fragments, s.hides) {
		return linkGroup(fragments, s.host, v)
	}
	winners, _ := withoutNewerClaims(fragments)
	i := slices.IndexFunc(winners, s.hides)
	if i < 0 {
		return linkGroup(fragments, s.host, v)
	}
	hidden := v.plain(winners[i], needsAuthority(s.host, winners[i]))
	notFound := &ir.DirectResponse{Status: http.StatusNotFound, Reason: ir.ReasonNoHost}
	return []*ir.Route{{Name: hidden.Name, Origins: hidden.Origins, Match: hidden.Match, Direct: notFound}}, nil
}
