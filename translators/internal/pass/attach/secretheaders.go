package attach

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/traffic"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file applies requestHeaders.fromSecret. Its entries take precedence like those of set, but never leave the policy's namespace.

const fromSecretPath = "spec.requestHeaders.fromSecret"

// requestChanges returns the layer's changes of request headers, without the Secrets that the route must not get.
func (p *pass) requestChanges(a *attachedRoute, l layer) ir.HeaderChanges {
	r, changes := a.route, *l.Settings.RequestHeaders
	// A cluster would overwrite the value that a wider policy adds. Instead, that value replaces the Secret's.
	for _, h := range secretHeaders(r) {
		if slices.ContainsFunc(changes.Add, func(later ir.HeaderValue) bool { return later.Append && later.Name == h.Name }) {
			changes.Remove = append(slices.Clip(changes.Remove), h.Name)
			p.warnAboutRoute(a, fmt.Sprintf("%s does not get its value from a Secret, because %s adds another", h.Name, l.Origin.Ref), "use another header")
		}
	}
	if !slices.ContainsFunc(changes.Add, ir.HeaderValue.FromSecret) {
		return changes
	}
	isForeign := hasOriginOutside(r.Origins, l.Origin.Namespace)
	isChallenge := r.IsChallenge() || p.isSolverPath(r) // It skips the guards, and needs no credential.
	if isForeign && !isChallenge {
		// The message names no route, so that a Gateway's policy gets one warning for all teams.
		a.diagnostics = append(a.diagnostics, l.Origin.About(snapshot.Warning, traffic.CodeIneffective, fromSecretPath,
			"the routes of other namespaces do not get these headers", "move fromSecret to a RoutePolicy that targets only routes of its own namespace"))
	}
	if isForeign || isChallenge {
		changes.Add = slices.DeleteFunc(slices.Clone(changes.Add), ir.HeaderValue.FromSecret)
	}
	return changes
}

func hasOriginOutside(origins []ir.Origin, namespace string) bool {
	return slices.ContainsFunc(origins, func(o ir.Origin) bool { return o.Namespace != namespace })
}

// secretHeaders returns the request headers that a route sets from Secrets of its own namespace.
func secretHeaders(r *ir.Route) (headers []ir.HeaderValue) {
	for _, h := range r.RequestHeaders.Add {
		// A Wasm module's route can name any Secret.
		if h.FromSecret() && !hasOriginOutside(r.Origins, h.SecretRef.Namespace) {
			headers = append(headers, h)
		}
	}
	return headers
}

// checkSecretHeaders closes the route if a Secret is unusable, which the front end has reported. It warns about formats that reveal one.
func (p *pass) checkSecretHeaders(a *attachedRoute) {
	r := a.route
	if r.Forward == nil || p.lacksSecrets {
		return
	}
	for _, h := range secretHeaders(r) {
		if ir.Find(p.linked.Secrets, h.SecretRef.ID()) == nil {
			source, _ := r.Sources.Of("requestHeaders.fromSecret." + h.Name)
			a.closeFor(source.Object)
			return
		}
		if traffic.PrintsHeader([]any{r.ResponseHeaders, r.Filters, r.Forward.Clusters}, h.Name) {
			p.warnAboutRoute(a, "a response header or error page reveals "+h.Name+", whose value is from a Secret", "remove its variable %REQ("+h.Name+")%")
		}
	}
}

func (p *pass) warnAboutRoute(a *attachedRoute, message, help string) {
	if source := p.get(a.route.Origins[0]); source != nil {
		a.diagnostics = append(a.diagnostics, source.About(snapshot.Warning, traffic.CodeIneffective, "", message, help))
	}
}

// separateMirrors gives the mirrors of the route's namespace copies of their clusters with the headers, and omits the others.
func (p *pass) separateMirrors(a *attachedRoute, headers []ir.HeaderValue) {
	route := a.route.Origins[0]
	var kept []ir.Mirror
	for _, m := range a.route.Forward.Mirrors {
		shared, source := ir.Find(p.linked.Clusters, m.Cluster), p.get(cmp.Or(cmp.Or(m.Origins...), route))
		switch {
		case shared == nil || source == nil: // The back end reports it.
		case hasOriginOutside(m.Origins, route.Namespace), shared.Service != "" && shared.Namespace != route.Namespace:
			message := fmt.Sprintf("the mirror is omitted, because %s has a header from a Secret that must stay in its namespace", route)
			a.diagnostics = append(a.diagnostics, source.About(snapshot.Warning, traffic.CodeIneffective, "", message,
				"move the mirror and its Service to the namespace "+route.Namespace))
			continue
		default:
			c := new(*shared)
			c.SecretHeaders = headers
			m.Cluster = p.useBackend(a, newBackend(c, source, addressing{}, false, false))
		}
		kept = append(kept, m)
	}
	a.route.Forward.Mirrors = kept
}
