package confine

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file keeps the routes from opening when Annotations ignores a guard. Old examples of Emissary put the AuthService on the auth
// server's own Service, so a gateway can depend on one.

// Guards closes the routes outside the tenants that lack an ignored guard, and warns about the tenants' routes that lack it. Any
// namespace can write such an annotation, so it must not stop those. grants may be nil. Call it after Objects.
func (a *Annotations) Guards(grants *tenancy.Grants, p *ir.Program) (*ir.Program, []snapshot.Diagnostic) {
	ofTenant := func(o ir.Origin) bool { return grants.Enforced() && grants.Owner(o.Namespace).Tenant != nil }
	lost := a.lostGuards(ofTenant)
	maps.DeleteFunc(lost, func(guard emissary.Guard, _ snapshot.Ref) bool { return applies(guard, p, ofTenant) })
	if len(lost) == 0 {
		a.closer = nil
		return p, nil
	}
	if a.closer == nil {
		a.closer = &ir.Rewriter[struct{}]{Reason: ir.ReasonFailClosed}
	}
	guards := slices.Sorted(maps.Keys(lost))
	found := map[snapshot.Diagnostic]bool{}
	mustClose := func(_ *ir.RouteConfig, _ *ir.VirtualHost, r *ir.Route) bool {
		i := slices.IndexFunc(guards, func(guard emissary.Guard) bool { return needsGuard(r, guard) })
		if i < 0 {
			return false
		}
		// A cluster without the CRDs has never run Emissary, so the annotation is no reason to stop its routes.
		staysOpen := a.lacksCRDs || slices.ContainsFunc(r.Origins, ofTenant)
		effect := "responds with 503"
		if staysOpen {
			effect = "is served without it"
		}
		message := fmt.Sprintf("the %s of %s is ignored, so this route %s", guards[i], lost[guards[i]], effect)
		for _, o := range without(r.Origins, isModule) { // The route of the diagnostics page has no object to report on.
			found[snapshot.Diagnostic{Severity: snapshot.Warning, Code: codeLostGuard, Object: o, Message: message, Help: codeLostGuard.Cure}] = true
		}
		return !staysOpen
	}
	p = a.closer.Close(p, mustClose, func(*ir.Listener, *ir.FilterChain) bool { return false })
	return p, snapshot.SortDiagnostics(slices.Collect(maps.Keys(found)))
}

// guardKind finds a kind that can be a guard in text that cannot be parsed.
var guardKind = regexp.MustCompile(`\bkind\W+(AuthService|Module)\b`)

// lostGuards returns an ignored object for each kind of guard. Stage.IgnoredGuards handles the annotations of tenants.
func (a *Annotations) lostGuards(ofTenant func(ir.Origin) bool) map[emissary.Guard]snapshot.Ref {
	lost := map[emissary.Guard]snapshot.Ref{}
	add := func(o *snapshot.Object, author string, shown snapshot.Ref) {
		if ofTenant(ir.Origin{Namespace: author}) || !a.Forbids(author, o.Ref) {
			return
		}
		for _, guard := range a.guardsOf(o) {
			if _, known := lost[guard]; !known {
				lost[guard] = shown
			}
		}
	}
	for _, o := range a.ownIgnored() {
		add(o, o.Root().Namespace, o.Ref)
	}
	for _, d := range a.in.Findings() {
		isBrokenText := strings.HasSuffix(d.Path, manifest.Annotation) || strings.Contains(d.Document, manifest.Annotation)
		switch {
		case d.Severity != snapshot.Error || d.Code.Class != snapshot.Unreadable:
		case d.ParentNamespace != "":
			add(&snapshot.Object{Ref: d.Object}, d.ParentNamespace, d.Object)
		case isBrokenText:
			for _, m := range guardKind.FindAllStringSubmatch(d.Document, -1) {
				ref := snapshot.Ref{Group: snapshot.EmissaryGroup, Kind: m[1], Namespace: d.OwnerNamespace()}
				add(&snapshot.Object{Ref: ref}, ref.Namespace, cmp.Or(d.Object, ref))
			}
		}
	}
	return lost
}

func isFilterPolicy(ref snapshot.Ref) bool {
	return ref.GroupKind() == snapshot.KindFilterPolicy || ref.GroupKind() == snapshot.KindGatewayFilterPolicy
}

// guardsOf returns the guards that an ignored object asks for. Its Spec is nil if it is unreadable.
func (a *Annotations) guardsOf(o *snapshot.Object) []emissary.Guard {
	switch k := o.GroupKind(); {
	case k == v3alpha1.KindAuthService, k == v3alpha1.KindModule:
		return emissary.RequestedGuards(o)
	case isFilterPolicy(o.Ref):
		return []emissary.Guard{emissary.GuardAuthorization}
	case a.requiresCertificate(o):
		return []emissary.Guard{emissary.GuardClientCertificate}
	}
	return nil
}

// requiresCertificate reports whether o is a Host that requires client certificates. Without it, a wildcard Host serves its name.
func (a *Annotations) requiresCertificate(o *snapshot.Object) bool {
	host, ok := o.Spec.(*v3alpha1.HostSpec)
	if !ok {
		return false
	}
	if host.TLS != nil && isTrue(host.TLS.CertRequired) {
		return true
	}
	if host.TLSContext == nil {
		return false
	}
	context := a.in.Get(v3alpha1.KindTLSContext, o.Namespace, host.TLSContext.Name)
	return context != nil && isTrue(context.Spec.(*v3alpha1.TLSContextSpec).CertRequired)
}

func isModule(o ir.Origin) bool { return o.GroupKind() == v3alpha1.KindModule }

func isTrue(b *bool) bool { return b != nil && *b }

// needsGuard reports whether the gateway-wide guard would protect the route, and the route has no guard of that kind itself.
func needsGuard(r *ir.Route, guard emissary.Guard) bool {
	// The gateway's own routes are redirects to HTTPS and rejections.
	if r.Own || r.Rejects() || len(r.Origins) == 0 {
		return false
	}
	exceptBypass := ir.Closure{ExceptAuthBypass: true}
	bypassesAuth := !exceptBypass.Covers(r)
	// If a load balancer's probe failed, the tenants' routes would stop too.
	isProbe := r.Role == ir.RoleProbe
	isExempt := bypassesAuth && guard == emissary.GuardAuthorization
	if isProbe || isExempt {
		return false
	}
	return !slices.ContainsFunc(r.Features, func(f *ir.Feature) bool {
		if f.Addresses != nil {
			return listsProvide(f.Addresses, guard)
		}
		return guard == emissary.GuardAuthorization && f.ExternalAuth != nil
	})
}
