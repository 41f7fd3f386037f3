package serving

import (
	"fmt"
	"net/http"
	"slices"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/destination"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// service returns the Service behind a cluster, or nil if it is missing or only assumed.
func (t *Tracker) service(c *ir.Cluster) *snapshot.Service {
	o := t.get(snapshot.Ref{Kind: snapshot.KindService.Kind, Namespace: c.Namespace, Name: c.Service})
	if o == nil || o.Assumed {
		return nil
	}
	spec, _ := o.Spec.(*snapshot.Service)
	return spec
}

// missingBackend returns a message if the Service or the port behind a cluster of the route object does not exist, or else "".
func (t *Tracker) missingBackend(route snapshot.Ref, c *ir.Cluster) string {
	if c.Service == "" {
		return ""
	}
	s := t.service(c)
	switch {
	case s != nil && lacksPort(s, c):
		return fmt.Sprintf("Service %s/%s has no port %d", c.Namespace, c.Service, c.Port)
	case s != nil && c.Discovery == ir.DiscoveryEDS:
		return t.missingEndpointPort(route, c)
	case s != nil || t.mayResolve(route, c):
		return ""
	}
	if o := t.get(route); o != nil && o.Source.Position.File != "" {
		return fmt.Sprintf("Service %s/%s is not in the input; without it, requests get status 503", c.Namespace, c.Service)
	}
	return fmt.Sprintf("Service %s/%s does not exist, so its requests fail", c.Namespace, c.Service)
}

// missingEndpointPort returns the front end's warning if the cluster takes the endpoints of a port that its Service lacks, or else "".
// Such a cluster has no port number.
func (t *Tracker) missingEndpointPort(route snapshot.Ref, c *ir.Cluster) string {
	service := snapshot.Ref{Kind: snapshot.KindService.Kind, Namespace: c.Namespace, Name: c.Service}
	for _, d := range t.explanations(route) {
		if namesPort := problem.IsMissingService(d.Code) && d.Detail != ""; namesPort && d.Related == service {
			return d.Message
		}
	}
	return ""
}

// hasMissingBackendRef reports whether a Gateway API route refers to a Service or port that does not exist. The program has no
// cluster for such a reference.
func (t *Tracker) hasMissingBackendRef(route snapshot.Ref) bool {
	return slices.ContainsFunc(t.parents(route), func(p ir.ParentStatus) bool {
		return slices.ContainsFunc(p.Conditions, func(c ir.Condition) bool { return c.Reason == string(gw.RouteReasonBackendNotFound) })
	})
}

// parents returns the status of a Gateway API route for each of its parents.
func (t *Tracker) parents(route snapshot.Ref) []ir.ParentStatus {
	if s := FindStatus(t.result.Statuses, route); s != nil {
		return s.Parents
	}
	return nil
}

// FindStatus returns the status of an object from a sorted list, or nil.
func FindStatus(statuses []*ir.Status, ref snapshot.Ref) *ir.Status {
	i, found := slices.BinarySearchFunc(statuses, ref, func(s *ir.Status, ref snapshot.Ref) int { return s.Object.Compare(ref) })
	if !found {
		return nil
	}
	return statuses[i]
}

// parentError returns a message if a parent that accepts a route has an error, such as a missing certificate, or else "".
func (t *Tracker) parentError(route snapshot.Ref) string {
	for _, p := range t.parents(route) {
		parent := p.Parent.Ref()
		if errors := t.explanations(parent); isAccepted(p) && len(errors) > 0 {
			return notForwardedMessage + ", and " + t.name(route, parent) + " has an error: " + t.quote(route, errors[0])
		}
	}
	return ""
}

// lacksBackend reports whether the cause is how a Gateway API rule without a usable backend fails: status 500, or a closed connection.
func (c cause) lacksBackend() bool {
	return c == cause{reason: Closed, status: http.StatusInternalServerError} || c == cause{reason: Closed}
}

// lacksPort reports whether the cluster names a port that its Service must have, and lacks. A tenant's cluster keeps its port number
// when endpoints replace the cluster IP.
func lacksPort(s *snapshot.Service, c *ir.Cluster) bool {
	usesClusterIP := c.Port != 0 && s.Type != "ExternalName" && s.ClusterIP != "None"
	return usesClusterIP && !slices.ContainsFunc(s.Ports, func(p snapshot.ServicePort) bool { return uint32(p.Port) == c.Port })
}

// mayResolve reports whether a cluster can work although the snapshot lacks its Service: DNS also knows the Services that are not
// watched, and a name such as "example.com" refers to a Service only if that namespace exists.
func (t *Tracker) mayResolve(route snapshot.Ref, c *ir.Cluster) bool {
	switch {
	case c.Discovery == ir.DiscoveryEDS:
		return false
	case t.Watched != nil && !t.Watched(c.Namespace):
		return true
	}
	return c.Namespace != route.Namespace && destination.Parse(c.Host, "").Form == destination.Short &&
		t.get(snapshot.Ref{Kind: snapshot.KindNamespace.Kind, Name: c.Namespace}) == nil
}

// backendProblem is like missingBackend, and also reports a Service without endpoints, followed by the hint.
func (t *Tracker) backendProblem(route snapshot.Ref, c *ir.Cluster, hint string) string {
	hidden := func(k snapshot.GroupKind) bool {
		return t.hides != nil && t.hides(snapshot.Ref{Group: k.Group, Kind: k.Kind, Namespace: c.Namespace})
	}
	if t.service(c) == nil && hidden(snapshot.KindService) {
		return ""
	}
	if missing := t.missingBackend(route, c); missing != "" {
		return missing
	}
	if s := t.service(c); s == nil || s.Type == "ExternalName" || readyEndpoints(t.result, c) > 0 || hidden(snapshot.KindEndpointSlice) {
		return ""
	}
	where := ""
	if t.result.Admitted.Get(snapshot.KindService, c.Namespace, c.Service).Source.Position.File != "" {
		where = " in the input"
	}
	return fmt.Sprintf("Service %s/%s has no ready endpoints%s; without them, requests get status 503", c.Namespace, c.Service, where) + hint
}
