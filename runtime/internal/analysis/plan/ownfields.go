package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file names the settings that no other object supplies, by the fields that the authors of routes and listeners write.

// ownField returns the field of a route's object that sets a setting, or "".
func (d *Describer) ownField(r *ir.Route, field string) string {
	own := first(r.Origins)
	// The redirect to HTTPS has only the match of its object, and does not record whether that is an Ingress's default backend.
	isKnownMatch := ir.IsBelow(field, "matches") && own.Kind != "Ingress"
	if r.Own && r.Redirect != nil && !isKnownMatch {
		return ""
	}
	// A path of an Ingress has one backend. A translator adds those of its canaries.
	hasCanary := own.Kind == "Ingress" && r.Forward != nil && len(r.Forward.Clusters) > 1
	if hasCanary && ir.IsBelow(field, "backendRefs") {
		return ""
	}
	fields := ir.OwnFields{Route: r}
	switch {
	case own.Group == snapshot.EmissaryGroup:
		fields.Dialect = ir.DialectMapping
		fields.At = "spec"
	case own.Kind == "Ingress" && ir.OwnFields{Dialect: ir.DialectIngress}.ToWrite(field) != "":
		return ingressPart(d.document(own), r)
	case own.Kind == "Ingress" && d.translatorOf(own) != "":
		fields.Dialect = ir.DialectNginx
	case r.Rule > 0:
		fields.Dialect = ir.DialectRule
		fields.At = fmt.Sprintf("spec.rules[%d]", r.Rule-1)
	}
	return fields.Written(d.document(own), field)
}

// ingressPart returns the field that encloses a route's match and backend. A route does not record the position of its path.
func ingressPart(document any, r *ir.Route) string {
	paths := []string{"spec.rules"}
	if ingress.IsDefaultBackend(r) {
		paths = []string{"spec.defaultBackend", "spec.backend"}
	}
	for _, path := range paths {
		if _, value := ir.FindField(document, path); value != nil {
			return path
		}
	}
	return ""
}

// followsFromObject reports whether a route's object determines a setting without a field, as it does the default match.
func followsFromObject(r *ir.Route, field string) bool {
	if field == "backend.httpVersion" {
		return first(r.Origins).Kind == "GRPCRoute"
	}
	encloses := func(parent string) bool { return ir.IsBelow(field, parent) }
	return r.Own || slices.ContainsFunc([]string{"matches", "backendRefs", "response"}, encloses)
}

// listenerOwner returns the object that sets a setting of a listener which has no record. It is zero for a default listener.
func listenerOwner(o origin) (owner snapshot.Ref, isKnown bool) {
	port, host := first(o.listener.Origins), first(o.chain.Origins)
	isOfGateway := port.Group == api.KindGateway.Group
	if !isOfGateway {
		host = first(o.chain.RouteOrigins(o.listener))
	}
	switch setting, _, _ := strings.Cut(o.field, "."); setting {
	case "address", "port", "service", "udp", "statPrefix":
		return port, true
	case "proxyProtocol", "trustedHops":
		if !isOfGateway {
			return port, true
		}
	case "serverNames", "transport":
		return host, true
	case "tls":
		if isOfGateway || o.chain.TCP == nil { // A TCPMapping takes the settings of a Host or TLSContext.
			return host, true
		}
	}
	return snapshot.Ref{}, false
}
