package losttarget

import (
	"slices"

	policyapi "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// A policy with "tenants: [bank]" reaches its routes through the Tenant bank. After a rename of that Tenant, the routes are served
// as before, but without the policy. They are lost until the Tenant returns or the policy no longer names it.

// tenantChanges compares the Tenants of the baseline with those of the round.
type tenantChanges struct {
	// before is nil if the baseline has no Tenants.
	before *tenancy.Grants
	// exists has the names of the round's Tenants.
	exists map[string]bool
}

func (in *Round) tenants() *tenantChanges {
	if in.tenantChanges != nil {
		return in.tenantChanges
	}
	c := &tenantChanges{before: in.Baseline.Grants, exists: map[string]bool{}}
	stored := in.Baseline.Admitted
	if c.before == nil && stored.Len(policyapi.KindTenant) > 0 { // A restart keeps only the objects.
		c.before = policyapi.NewTenancy(policyapi.Read(stored).Tenants, stored).Grants(tenancy.Enforce, nil)
	}
	if now := in.Result.Intermediate.Grants; now != nil {
		for _, t := range now.Tenants {
			c.exists[t.Name] = true
		}
	}
	in.tenantChanges = c
	return c
}

// removed returns the Tenants that only the baseline has.
func (c *tenantChanges) removed() []*tenancy.Tenant {
	if c.before == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(c.before.Tenants), func(t *tenancy.Tenant) bool { return c.exists[t.Name] })
}

// isMissing is false for "", which stands for no Tenant.
func (c *tenantChanges) isMissing(name string) bool { return name != "" && !c.exists[name] }

// earlierTenant returns the name of the Tenant that a route had in the baseline, or "".
func (in *Round) earlierTenant(route snapshot.Ref) string {
	before := in.tenants().before
	if before == nil {
		return ""
	}
	if t := before.Owner(route.Namespace).Tenant; t != nil {
		return t.Name
	}
	return ""
}

// losesTenant reports whether the round lacks the Tenant that a route had in the baseline.
func (in *Round) losesTenant(route snapshot.Ref) bool {
	return in.tenants().isMissing(in.earlierTenant(route))
}

// awaitsTenant reports whether a target is no longer selected, because the Tenant that its policy names for it is missing.
func (in *Round) awaitsTenant(l *record) bool {
	if !in.tenants().isMissing(l.Tenant) {
		return false
	}
	policy := in.guardingPolicy(l.Policy)
	if policy == nil || !namesTenant(policy, l) {
		return false
	}
	return !in.selectionOf(l.Policy).routes[l.Target.Object]
}

// isOffboarded reports whether a route and its Tenant are both gone, and the platform's own route takes the requests. A team's
// route does not count: after a rename of the Tenant, its route for / must not open the deleted /admin.
func (in *Round) isOffboarded(l *record, w *access.Widening) bool {
	if !in.tenants().isMissing(l.Tenant) || in.existing(l.Target.Object) != nil {
		return false
	}
	return !slices.ContainsFunc(w.Origins, func(o ir.Origin) bool {
		_, isPlatform := in.Result.Intermediate.Compiler.Owner(o.Namespace)
		return !isPlatform
	})
}

// namesTenant reports whether a selector of the policy lists the Tenant of a record, and matches its labels.
func namesTenant(policy *ir.RoutePolicy, l *record) bool {
	return slices.ContainsFunc(specOf(policy).TargetSelectors, func(s v1alpha1.TargetSelector) bool {
		return slices.Contains(s.Tenants, l.Tenant) && matchesLabels(s, l.Labels)
	})
}

// coversTenant reports whether the Tenants of a selector include that of a record, or the one that has its namespace now.
func (in *Round) coversTenant(s v1alpha1.TargetSelector, l *record) bool {
	if s.Tenants == nil || l.Tenant == "" { // Releases before 0.17.0 did not store the Tenant.
		return true
	}
	current, _ := in.Result.Intermediate.Compiler.Owner(l.Target.Object.Namespace)
	return slices.Contains(s.Tenants, l.Tenant) || slices.Contains(s.Tenants, current)
}
