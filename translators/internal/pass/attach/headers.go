package attach

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/traffic"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var codeIdentityHeader = snapshot.Notice.Code("CH-ATTACH-063", "Header change conflicts with a guard",
	"requestHeaders of a RoutePolicy names a header in which a guard of the route passes on the client's identity. The change is ignored. "+
		"The exception is a change from a platform namespace that conflicts with a guard from outside the platform namespaces. "+
		"Then remove applies, and set or add makes the route respond with 503, so that a tenant cannot replace the platform's value by adding a guard.",
	"Use different headers for the change and the guard.")

// applyHeaders adds the header changes of all policies to the route's own.
func (p *pass) applyHeaders(a *attachedRoute) {
	r := a.route
	for _, l := range a.headerLayers() {
		if changes := l.Settings.ResponseHeaders; changes != nil {
			r.ResponseHeaders = followedBy(r.ResponseHeaders, *changes)
			a.recordHeaders(l, "responseHeaders", *changes)
		}
		if l.Settings.RequestHeaders == nil || r.Forward == nil {
			continue
		}
		changes, ok := a.withoutIdentityHeaders(l, p.requestChanges(a, l))
		if !ok {
			a.closeFor(l.Origin.Ref)
			return
		}
		r.RequestHeaders = followedBy(r.RequestHeaders, changes)
		a.recordHeaders(l, "requestHeaders", changes)
	}
	p.checkSecretHeaders(a)
}

// closeFor makes the route respond with 503, because a setting of the policy cannot be applied to it.
func (a *attachedRoute) closeFor(policy ir.Origin) {
	a.route = a.route.Closed(http.StatusServiceUnavailable, false).Because(ir.ReasonInvalidPolicy)
	a.route.Policies = []ir.Origin{policy}
}

// recordHeaders makes the layer's policy the source of each entry of the changes.
func (a *attachedRoute) recordHeaders(l layer, setting string, changes ir.HeaderChanges) {
	fields := changes.Fields(setting)
	records := make([]ir.Source, len(fields))
	at := "spec." + setting
	for i, field := range fields {
		records[i] = ir.Source{Field: field, Object: l.Origin.Ref, At: at}
	}
	a.route.Sources = a.route.Sources.With(records...)
}

// headerLayers returns each policy with header changes once. The widest comes last, and within a level the oldest.
func (a *attachedRoute) headerLayers() (out []layer) {
	for _, l := range a.settings {
		changesHeaders := l.Settings.RequestHeaders != nil || l.Settings.ResponseHeaders != nil
		isListed := slices.ContainsFunc(out, func(wider layer) bool { return wider.RoutePolicy == l.RoutePolicy })
		if changesHeaders && !isListed && l.hasSettingsFor(a.route) {
			out = append(out, l)
		}
	}
	slices.SortStableFunc(out, func(x, y layer) int { return cmp.Compare(y.level, x.level) })
	return out
}

// followedBy returns the changes that have the effect of first and then second. Envoy removes headers before it writes any.
func followedBy(first, second ir.HeaderChanges) ir.HeaderChanges {
	isOverridden := func(h ir.HeaderValue) bool {
		name := strings.ToLower(h.Name)
		replaces := func(later ir.HeaderValue) bool { return later.Name == name && !later.Append }
		return slices.Contains(second.Remove, name) || slices.ContainsFunc(second.Add, replaces)
	}
	kept := slices.DeleteFunc(slices.Clone(first.Add), isOverridden)
	return ir.HeaderChanges{Add: slices.Concat(kept, second.Add), Remove: slices.Concat(first.Remove, second.Remove)}
}

// withoutIdentityHeaders returns the layer's changes of request headers, except those that would alter the result of a guard.
// It returns false if the route must close: a tenant must not be able to replace the platform's value by adding a guard.
func (a *attachedRoute) withoutIdentityHeaders(l layer, changes ir.HeaderChanges) (ir.HeaderChanges, bool) {
	add, remove := slices.Clone(changes.Add), slices.Clone(changes.Remove)
	for _, guard := range a.route.Features {
		outranksGuard := l.Platform && !a.isFromPlatform(guard)
		for _, identity := range guard.Traits().IdentityHeaders {
			names := func(name string) bool { return traffic.ContainsHeader([]string{identity}, name) }
			writes := func(h ir.HeaderValue) bool { return names(h.Name) }
			isWritten := slices.ContainsFunc(add, writes)
			isRemoved := slices.ContainsFunc(remove, names) && !KeepsClientValue(identity)
			if !isWritten && !isRemoved {
				continue
			}
			warn := func(effect string) {
				a.diagnostics = append(a.diagnostics, l.Origin.About(snapshot.Warning, codeIdentityHeader, "spec.requestHeaders",
					fmt.Sprintf("%s is an identity header of a guard of %s, %s", identity, a.route.Origins[0], effect), codeIdentityHeader.Cure))
			}
			switch {
			case outranksGuard && isWritten:
				warn("so that route responds with 503")
				return ir.HeaderChanges{}, false
			case outranksGuard:
				warn("but is removed after that guard has set it")
			default:
				warn("so the change is ignored there")
				add = slices.DeleteFunc(add, writes)
				if isRemoved {
					remove = slices.DeleteFunc(remove, names)
				}
			}
		}
	}
	return ir.HeaderChanges{Add: add, Remove: remove}, true
}

// KeepsClientValue reports whether a guard leaves the client's value of an identity header in the request.
func KeepsClientValue(name string) bool {
	return traffic.ContainsHeader([]string{"authorization", "cookie"}, name)
}

func (a *attachedRoute) isFromPlatform(guard *ir.Feature) bool {
	return slices.ContainsFunc(a.layers, func(l layer) bool { return l.Platform && slices.Contains(guard.Origins, l.Origin.Ref) })
}
