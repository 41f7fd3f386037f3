package linker

import (
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file prepares the linked program for the attachment of RoutePolicies.

func targetsHost(a ir.Attachment) bool { return a.Target.Kind == "Host" }

func targetsParent(a ir.Attachment) bool {
	return targetsHost(a) || a.Target.Kind == "Gateway" || a.Target.Kind == "ListenerSet"
}

func (l *Linker) trackHostPolicy(ref snapshot.Ref, old, now []ir.Attachment) {
	if slices.ContainsFunc(now, targetsParent) {
		l.hostPolicies[ref], l.topologyDirty = now, true
	} else if slices.ContainsFunc(old, targetsParent) {
		delete(l.hostPolicies, ref)
		l.topologyDirty = true
	}
}

// targetedHosts has an entry for each Host with a RoutePolicy. It is true if a policy restricts requests.
type targetedHosts map[snapshot.Ref]bool

func (l *Linker) targetedHosts() targetedHosts {
	hosts := targetedHosts{}
	for _, attachments := range l.hostPolicies {
		for _, a := range attachments {
			if targetsHost(a) {
				hosts[a.Target] = hosts[a.Target] || a.Policy.Restricts()
			}
		}
	}
	return hosts
}

// separate returns the Host if it cannot share a virtual host, and nil otherwise.
func (t targetedHosts) separate(h *ir.HostFragment) *snapshot.Object {
	if h.Origin != nil {
		if _, ok := t[h.Origin.Ref]; ok {
			return h.Origin
		}
	}
	return nil
}

func (t targetedHosts) guarded(h *ir.HostFragment) bool { return h.Origin != nil && t[h.Origin.Ref] }

// protectGuarded keeps a request for a guarded host from reaching a wider host by naming a port.
func (p *httpPlan) protectGuarded(plan *configPlan, hosts []*ir.HostFragment) {
	covered := filter(hosts, p.topology.targeted.guarded)
	if len(covered) == 0 {
		return
	}
	index := indexHosts(hosts)
	covered = filter(covered, func(h *ir.HostFragment) bool { return len(index.Covering(h.SNI)) > 1 }) // each covers itself
	plan.isolateHosts = plan.isolateHosts || len(covered) > 0
	plan.excludeWildcards(covered, func(h *hostPlan) bool { return h.fixed == nil }, p.linker, p.topology)
}

// markSplit records the members of a canary group on its routes, including members without a share.
func markSplit(routes []*ir.Route, members []*ir.RouteFragment) {
	if len(members) < 2 {
		return
	}
	var origins []ir.Origin
	for _, f := range members {
		origins = append(origins, f.Route.Origins...)
	}
	for i, r := range routes {
		marked := *r
		marked.Split, routes[i] = origins, &marked
	}
}
