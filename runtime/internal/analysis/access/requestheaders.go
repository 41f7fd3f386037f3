package access

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/listutil"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

// This file finds the request headers whose value a client can newly choose. That widens access if the backend trusts one of them.

// nginxProxyHeaders are those that the ingress-nginx module replaces on every Ingress, whether or not its backend reads them.
var nginxProxyHeaders = []string{
	"proxy", "x-forwarded-for", "x-forwarded-host", "x-forwarded-port", "x-forwarded-scheme", "x-real-ip", "x-scheme",
}

// requestHeaderWeakening reports the request headers that was removes or overwrites, and that now passes on from the client.
func (c *connection) requestHeaderWeakening(was, now *ir.Route) *strength.Weakening {
	if !c.detailed || was.Forward == nil || now.Forward == nil {
		return nil
	}
	var lost []string
	for _, backend := range now.Forward.Clusters {
		for _, name := range c.droppedBefore(was, now, backend) {
			if !c.next.dropsClientValue(now, backend, name) && !isImplicitHeader(was, name) && !selectsRepresentation(name) {
				lost = append(lost, name)
			}
		}
	}
	if len(lost) == 0 {
		return nil
	}
	slices.Sort(lost)
	origins := slices.Concat(was.Policies, originsOf(was, now))
	for _, f := range was.Features {
		if f.ReservedHeaders != nil {
			origins = append(origins, f.Origins...)
		}
	}
	return &strength.Weakening{Guard: strength.RequestHeaders, Replaced: true, Origins: origins,
		Detail: "the route no longer removes or overwrites the client's request header " + strings.Join(slices.Compact(lost), ", ")}
}

// droppedBefore returns the headers whose client value never reached a backend of now through was.
func (c *connection) droppedBefore(was, now *ir.Route, backend ir.WeightedCluster) []string {
	service := c.next.service(backend.Cluster)
	isOther := func(old ir.WeightedCluster) bool { return c.base.service(old.Cluster) != service }
	predecessors := slices.DeleteFunc(slices.Clone(was.Forward.Clusters), isOther)
	if len(predecessors) == 0 && sameObject(was, now) {
		predecessors = was.Forward.Clusters // The new backend may trust the same headers.
	}
	if len(predecessors) == 0 {
		return nil
	}
	names := slices.Concat(droppedBy(was.RequestHeaders), droppedBy(predecessors[0].RequestHeaders))
	// Another host's identity header is removed only for strangers, and a new guard that keeps those out widens nothing.
	gainsGuard := strength.MayAdmitStrangers(ir.GuardsOf(c.base.chain, was)) && !strength.MayAdmitStrangers(ir.GuardsOf(c.next.chain, now))
	for _, f := range was.Features {
		if f.ReservedHeaders != nil && !gainsGuard { // The identity headers of a guard are compared with that guard.
			names = append(names, droppedBy(ir.HeaderChanges{Remove: f.ReservedHeaders.Names})...)
		}
	}
	return slices.DeleteFunc(names, func(name string) bool {
		return !listutil.Every(predecessors, func(old ir.WeightedCluster) bool { return c.base.dropsClientValue(was, old, name) })
	})
}

// droppedBy returns the headers that the changes remove or overwrite, in lower case.
func droppedBy(changes ir.HeaderChanges) (names []string) {
	for _, name := range changes.Remove {
		names = append(names, strings.ToLower(name))
	}
	for _, h := range changes.Add {
		if !h.Append {
			names = append(names, strings.ToLower(h.Name))
		}
	}
	return names
}

// dropsClientValue reports whether the client's value of a header does not reach one backend of a route.
func (s side) dropsClientValue(r *ir.Route, backend ir.WeightedCluster, name string) bool {
	isName := func(other string) bool { return strings.EqualFold(other, name) }
	overwrites := func(h ir.HeaderValue) bool { return isName(h.Name) && !h.Append }
	for _, changes := range []ir.HeaderChanges{r.RequestHeaders, backend.RequestHeaders} {
		if slices.ContainsFunc(changes.Remove, isName) || slices.ContainsFunc(changes.Add, overwrites) {
			return true
		}
	}
	for _, f := range r.Features {
		keepsValue := f.ExternalAuth != nil && (f.ExternalAuth.KeepsHeader(name) || isName("authorization") || isName("cookie"))
		if !keepsValue && slices.ContainsFunc(f.Traits().IdentityHeaders, isName) {
			return true
		}
	}
	if isName(protoField) && (s.chain.HTTP.OverwritesForwardedProto() || isTLSTerminated(s.chain)) {
		return true
	}
	return slices.Contains(s.chain.HTTP.HeadersRemovedEarly(), name) || slices.Contains(s.chain.HTTP.HeadersOnlyFromProxies(), name)
}

// isImplicitHeader reports whether a route changes a header for a proxy, and not because its author distrusts the client's value.
// Otherwise every move from ingress-nginx to an HTTPRoute would need an approval.
func isImplicitHeader(r *ir.Route, name string) bool {
	_, isRemovedByPolicy := r.Sources.Of("requestHeaders.remove." + name)
	_, isSetByPolicy := r.Sources.Of("requestHeaders.set." + name)
	if isRemovedByPolicy || isSetByPolicy {
		return false
	}
	isFromNginx := owner(r.Origins).Kind == "Ingress" && slices.Contains(nginxProxyHeaders, name)
	return isFromNginx || name == "l5d-dst-override"
}

// selectsRepresentation reports whether a header only chooses the form or part of a response that the client may get anyway.
func selectsRepresentation(name string) bool {
	return name == "range" || name == "cache-control" || strings.HasPrefix(name, "accept-") || strings.HasPrefix(name, "if-")
}
