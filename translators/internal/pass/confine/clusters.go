package confine

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// pin is the replacement for a linked cluster, and its endpoint request if it needs one.
type pin struct {
	cluster *ir.Cluster
	request *ir.EndpointRequest
	// missing is set if the request is for a Service that the snapshot lacks.
	missing bool
	// reads are the dependencies that the view recorded.
	reads []snapshot.Ref
}

// pins caches the last call of Clusters.
type pins struct {
	byCluster map[*ir.Cluster]pin
	// requested and listed are the results of PodsRequested and PodsListed.
	requested, listed bool
	// missing are the diagnostics about Services that the snapshot lacks.
	missing []snapshot.Diagnostic
	// The arguments and results of the call.
	linked, clusters         []*ir.Cluster
	linkedRequests, requests []*ir.EndpointRequest
}

// Clusters makes tenants' clusters independent of what tenants can write to kube-proxy and to the cluster's DNS, which would
// follow an EndpointSlice or an externalName before Chancery has checked it:
//
//   - A tenant's Service is reached through its endpoints, which EndpointFilter checks.
//   - A tenant's ExternalName Service is replaced with its target.
//   - The short name of another Service is qualified, so that public DNS cannot answer for it.
//
// It changes nothing for a snapshot of files. Call it after Objects, with the changes since the last call.
func (s *Stage) Clusters(p *ir.Program, requests []*ir.EndpointRequest, changes []snapshot.Change) (*ir.Program, []*ir.EndpointRequest) {
	last, requested, listed := &s.pins, s.in.PodsRequested(), s.in.PodsListed()
	changed := map[snapshot.Ref]bool{}
	for _, c := range changes {
		if k := c.Ref().GroupKind(); len(last.byCluster) > 0 && (k == snapshot.KindService || k == snapshot.KindNamespace) {
			for _, ref := range append(c.Lookups(), c.Ref()) {
				changed[ref] = true
			}
		}
	}
	repinned := s.refreshPins(changed)
	relinked := !ir.SameNodes(p.Clusters, last.linked) || !ir.SameNodes(requests, last.linkedRequests)
	if requested != last.requested || listed != last.listed || repinned || relinked {
		next := pins{requested: requested, listed: listed, linked: p.Clusters, clusters: p.Clusters, linkedRequests: requests, requests: requests}
		if requested {
			s.pinAll(&next)
		}
		if listed != last.listed || !ir.SameNodes(next.requests, last.requests) {
			s.audit.watch(s, next.requests, listed != last.listed)
		}
		s.pins = next
	}
	if !s.grants.Enforced() {
		return p, requests
	}
	out := *p
	out.Clusters = s.pins.clusters
	return &out, s.pins.requests
}

// refreshPins updates the pins that have read a changed object, and reports whether any result differs.
func (s *Stage) refreshPins(changed map[snapshot.Ref]bool) (differs bool) {
	if len(changed) == 0 {
		return false
	}
	for c, p := range s.pins.byCluster {
		if !slices.ContainsFunc(p.reads, func(ref snapshot.Ref) bool { return changed[ref] }) {
			continue
		}
		if now := s.newPin(c); !reflect.DeepEqual(now, p) {
			s.pins.byCluster[c], differs = now, true
		}
	}
	return differs
}

func (s *Stage) newPin(c *ir.Cluster) pin {
	view := snapshot.NewView(s.visible())
	p := s.pin(c, resolver{s.grants, view})
	p.reads, _ = view.Reads()
	return p
}

// pinAll fills in the results of next. It reuses the pins of unchanged clusters.
func (s *Stage) pinAll(next *pins) {
	next.byCluster = make(map[*ir.Cluster]pin, len(s.pins.byCluster))
	next.clusters, next.requests = slices.Clone(next.linked), slices.Clone(next.linkedRequests)
	for i, c := range next.linked {
		p, cached := s.pins.byCluster[c]
		if !cached {
			p = s.newPin(c)
		}
		next.byCluster[c] = p
		next.clusters[i] = cmp.Or(p.cluster, c)
		if p.request != nil {
			next.requests = append(next.requests, p.request)
		}
		if p.missing {
			next.missing = s.warnUsers(next.missing, c, violation{code: codeUnchecked,
				message: fmt.Sprintf("Service %s/%s was not found, so requests get status 503", p.request.Namespace, p.request.Service),
				help:    "create the Service, and give it the labels that --label-selector requires"})
		}
	}
	slices.SortStableFunc(next.requests, func(a, b *ir.EndpointRequest) int { return strings.Compare(a.Name, b.Name) })
	next.requests = slices.CompactFunc(next.requests, func(a, b *ir.EndpointRequest) bool { return a.Name == b.Name })
}

// pin returns the zero value for a cluster that needs no change.
func (s *Stage) pin(c *ir.Cluster, r resolver) pin {
	ofTenant := func(o ir.Origin) bool { return readOwner(s.grants, r.view, o.Namespace).Tenant != nil }
	if c.Discovery == ir.DiscoveryEDS || !slices.ContainsFunc(c.Origins, ofTenant) {
		return pin{}
	}
	chain := r.follow(hostOf(c), false)
	to, out := chain[len(chain)-1], *c
	out.ClusterIP = ""
	switch {
	case to.local() && ofTenant(to.service):
		request := &ir.EndpointRequest{Namespace: to.service.Namespace, Service: to.service.Name, Port: c.Port, Pod: to.Pod, Hostname: c.Host}
		request.Name = ir.ServiceSet(request.Namespace, request.Service, fmt.Sprint(c.Port)) + "/as/" + c.Host
		spec := r.service(to)
		headless := spec != nil && spec.ClusterIP == "None"
		request.PodPort = to.Pod != "" || headless
		out.Discovery, out.EndpointSet, out.Namespace, out.Service = ir.DiscoveryEDS, request.Name, request.Namespace, request.Service
		out.DNSFamily, out.RespectDNSTTL = "", false
		return pin{cluster: &out, request: request, missing: spec == nil}
	case len(chain) > 1 && to.IP.IsValid():
		out.ClusterIP = to.IP.String()
	case len(chain) == 1 && (!to.short() || c.ClusterIP != ""):
		return pin{}
	case to.short():
		out.DNSName = to.Name + ".svc"
	default:
		out.DNSName = to.Name + "." // as in a CNAME record, the search path does not apply
	}
	return pin{cluster: &out}
}
