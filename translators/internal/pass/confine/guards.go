package confine

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// IgnoredGuards closes the routes of each tenant that asks for a gateway-wide guard, unless p has a guard of that kind from outside
// the tenants. given is the snapshot before admission, so denied and unreadable objects count too.
func (s *Stage) IgnoredGuards(given *snapshot.Snapshot, p *ir.Program) (closures []ir.Closure, found []snapshot.Diagnostic) {
	type request struct {
		tenant string
		guard  emissary.Guard
	}
	closed, applied, reported := map[request]bool{}, map[emissary.Guard]bool{}, map[snapshot.Diagnostic]bool{}
	check := func(o *snapshot.Object, parentNamespace string) {
		origin := o.Ref
		if s.grants.Impersonates(parentNamespace, o.Namespace) {
			origin.Namespace = parentNamespace
		}
		t := s.grants.Owner(origin.Namespace).Tenant
		if t == nil || len(t.Namespaces) == 0 {
			return
		}
		if o.Spec != nil && !s.serves(given, o) {
			return
		}
		for _, guard := range emissary.RequestedGuards(o) {
			if _, known := applied[guard]; !known {
				applied[guard] = applies(guard, p, func(o ir.Origin) bool { return s.grants.Owner(o.Namespace).Tenant != nil })
			}
			if applied[guard] {
				continue
			}
			d := s.inMode(o.About(snapshot.Warning, codeIgnoredGuard, "",
				fmt.Sprintf("the %s of this object cannot be applied, so the routes of tenant %s that it would guard return 503", guard, t.Name), codeIgnoredGuard.Cure))
			if !reported[d] {
				found, reported[d] = append(found, d), true
			}
			if key := (request{t.Name, guard}); s.grants.Enforced() && !closed[key] {
				c := ir.CloseHost(origin, "*")
				c.Namespaces, c.ExceptAuthBypass = t.Namespaces, guard == emissary.GuardAuthorization
				closures, closed[key] = append(closures, c), true
			}
		}
	}
	kinds := []snapshot.GroupKind{v3alpha1.KindAuthService, v3alpha1.KindModule}
	for _, k := range kinds {
		for o := range given.List(k) {
			check(o, o.Root().Namespace)
		}
	}
	for _, d := range given.Findings() {
		if d.Severity == snapshot.Error && d.Code.Class == snapshot.Unreadable && slices.Contains(kinds, d.Object.GroupKind()) {
			d.Object.Namespace = cmp.Or(d.Object.Namespace, d.OwnerNamespace())
			check(&snapshot.Object{Ref: d.Object, APIVersion: d.APIVersion, Source: snapshot.Source{Position: d.Position}}, d.ParentNamespace)
		}
	}
	return closures, found
}

// applies reports whether an object outside the tenants' namespaces sets a gateway-wide guard of this kind.
func applies(guard emissary.Guard, p *ir.Program, ofTenant func(ir.Origin) bool) bool {
	provides := func(f *ir.Filter) bool {
		// In the warn-only mode, the filter can be a tenant's.
		if slices.ContainsFunc(f.Origins, ofTenant) {
			return false
		}
		if rules, ok := f.Config.(*ir.AddressRules); ok {
			return listsProvide(rules, guard)
		}
		auth, ok := f.Config.(*ir.ExtAuthz)
		return guard == emissary.GuardAuthorization && ok && auth.Closed == ""
	}
	for _, l := range p.Listeners {
		for _, c := range l.Chains {
			if c.HTTP != nil && slices.ContainsFunc(c.HTTP.Filters, provides) {
				return true
			}
		}
	}
	return false
}

// listsProvide reports whether address lists are a guard of this kind.
func listsProvide(rules *ir.AddressRules, guard emissary.Guard) bool {
	providesAllowList := guard == emissary.GuardAllowList && len(rules.Allow) > 0
	return guard == emissary.GuardDenyList || providesAllowList
}
