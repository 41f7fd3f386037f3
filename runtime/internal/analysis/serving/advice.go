package serving

import (
	"slices"
	"strings"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/matchtext"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file has the fixes that the notes on unreachable routes suggest.

func notForwardedHelp(o *snapshot.Object) string {
	if o.Group == gw.GroupName {
		return "check that parentRefs selects the listener with the most specific hostname for the route's hosts"
	}
	if o.GroupKind() == ingress.Kind {
		return "with the client setting httpsRedirect, list the host in spec.tls; " +
			"otherwise check that a listener serves the host, and does not only redirect or reject its requests"
	}
	return "check that a Listener selects its Host, and that the Host does not only redirect or reject them"
}

// unreachableHelp returns the fix for one route of an object. It never suggests removing an object that serves other requests.
func unreachableHelp(o *snapshot.Object, u *usage, c cause, r *ir.Route) string {
	mapping, isMapping := o.Spec.(*v3alpha1.MappingSpec)
	isLoneCanary := isMapping && mapping.Weight != nil && len(r.Split) < 2
	switch {
	case c.reason == NotAttached && c.by.GroupKind() == ingress.Kind && isMapping:
		return `add the label "chancery.dev/ingress: rule", which a Mapping needs on the tls hosts of an Ingress`
	case c.reason == NotAttached && o.Group != snapshot.EmissaryGroup && c.by.Group != snapshot.EmissaryGroup:
		return "change the route's host, or make sure that the object that serves the host accepts the route and forwards requests"
	case c.reason == NotAttached && c.domain != "":
		return "make sure that a Host for " + c.domain + " selects the route, and that it does not only redirect or reject requests"
	case c.reason == NotAttached:
		return "change the route's host, or create a Host for it"
	case o.Group == gw.GroupName && c.by.GroupKind() == ingress.Kind && c.by.Namespace == o.Namespace:
		return "to move the path, remove it from the Ingress once this route is accepted"
	case isLoneCanary: // With a higher precedence, it would get all requests.
		return "to split requests by weight, give this Mapping the same hostname, match and precedence as its main Mapping"
	case isMapping && c.by.GroupKind() == v3alpha1.KindMapping:
		return "give this Mapping a higher precedence than the other, narrow the other's match, or remove this Mapping"
	}
	narrow := "narrow the other route's match"
	if c.by.Group == gw.GroupName {
		narrow += " or limit it to one listener with sectionName"
	}
	if !u.served {
		return narrow + ", or remove this route"
	}
	return narrow + ", or remove only this match: " + describeMatch(r.Match, u.hostnames, c.domain)
}

// describeMatch returns a match with its host as the user wrote it, but without values. domain is that of its virtual host.
func describeMatch(m ir.Match, hostnames []string, domain string) string {
	for _, h := range m.RequiredHosts() {
		domain = h.Name
	}
	m = matchtext.ReplaceValues(m, matchtext.Mask)
	m.Headers = slices.DeleteFunc(m.Headers, func(c ir.ValueMatch) bool { return c.Name == ir.HostHeader })
	if m.PathKind == ir.PathSegments {
		m.PathKind = ir.PathPrefix // its name in Ingress and Gateway API
	}
	if slices.Contains(hostnames, domain) {
		return matchtext.Describe(&m) + " on " + domain
	}
	return matchtext.Describe(&m)
}

// impossiblePathHelp returns the fix for a path that no request has, or "". The front ends report literal paths without a slash.
func impossiblePathHelp(m *ir.Match) string {
	start := m.CommonPrefix()
	switch {
	case m.PathKind == ir.PathRegex && !strings.HasPrefix(start, "/"):
		return "start the regular expression with /, because it must match the whole path"
	case strings.Contains(start, "?"):
		return "match the query parameters separately, because the path does not include them"
	}
	return ""
}
