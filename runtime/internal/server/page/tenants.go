package page

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/grid"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// tenantFilter selects the objects of one tenant, or all objects if name is empty.
type tenantFilter struct {
	grants *tenancy.Grants // nil without tenants
	name   string
}

// owner returns the name of the object's tenant, or "".
func (f tenantFilter) owner(r snapshot.Ref) string {
	if r.Kind == "Tenant" && r.Group == "chancery.dev" {
		return r.Name
	}
	if f.grants != nil {
		if t := f.grants.Owner(r.Namespace).Tenant; t != nil {
			return t.Name
		}
	}
	return ""
}

func (f tenantFilter) team(r snapshot.Ref) grid.Team { return grid.TeamOf(f.owner(r), r.Namespace) }

func (f tenantFilter) selects(origins ...snapshot.Ref) bool {
	return f.name == "" || slices.ContainsFunc(origins, func(r snapshot.Ref) bool { return f.owner(r) == f.name })
}

// tenantRow is a tenant with the numbers of its route objects and diagnostics.
type tenantRow struct {
	*tenancy.Tenant
	Objects, Errors, Warnings int
}

// addTenants lists the selected tenants. Those with the most errors come first.
func (v *view) addTenants() {
	v.AllTenants = v.tenant.rows(v.Result.Program, v.Findings)
	v.Isolated = v.tenant.grants.Enforced()
	selected := slices.DeleteFunc(slices.Clone(v.AllTenants), func(t *tenantRow) bool { return v.Tenant != "" && t.Name != v.Tenant })
	slices.SortStableFunc(selected, func(a, b *tenantRow) int { return cmp.Or(b.Errors-a.Errors, b.Warnings-a.Warnings) })
	v.Tenants = cut(v, "tenants", selected)
}

// UnknownTenant returns the message about a selected tenant that does not exist, or "". Its empty page would look healthy.
func (v *view) UnknownTenant() string {
	var known []string
	for _, t := range v.AllTenants {
		known = append(known, t.Name)
	}
	if v.Tenant == "" || v.Result == nil || slices.Contains(known, v.Tenant) {
		return ""
	}
	return strings.TrimSuffix(fmt.Sprintf("There is no tenant %q; %s", v.Tenant, api.DidYouMean(v.Tenant, known)), "; ")
}

// Grants returns the tenant's hosts, paths, exceptions and ports.
func (t *tenantRow) Grants() []string {
	all := slices.Clone(t.Hosts)
	for _, p := range t.Paths {
		all = append(all, p.Host+p.Prefix)
	}
	for _, e := range t.Except {
		all = append(all, "except "+e.String())
	}
	for _, port := range t.Ports {
		all = append(all, fmt.Sprint("port ", port))
	}
	return all
}

func (f tenantFilter) rows(p *ir.Program, diagnostics []snapshot.Diagnostic) (out []*tenantRow) {
	if f.grants == nil {
		return nil
	}
	byName := map[string]*tenantRow{}
	for _, t := range f.grants.Tenants {
		byName[t.Name] = &tenantRow{Tenant: t}
		out = append(out, byName[t.Name])
	}
	counted := map[snapshot.Ref]bool{}
	for _, config := range p.RouteConfigs {
		for _, h := range config.VirtualHosts {
			for _, r := range h.Routes {
				for _, o := range r.Origins {
					if row := byName[f.owner(o)]; row != nil && !r.Own && !counted[o] {
						counted[o] = true
						row.Objects++
					}
				}
			}
		}
	}
	for _, d := range diagnostics {
		switch row := byName[f.owner(d.Object)]; {
		case row == nil:
		case d.Severity == snapshot.Error:
			row.Errors++
		case d.Severity == snapshot.Warning:
			row.Warnings++
		}
	}
	return out
}
