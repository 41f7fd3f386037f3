package confine

import (
	"net/http"
	"reflect"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// foreignFragments are a Wasm module's fragments for one object, before and after confinement.
type foreignFragments struct{ in, out *ir.Fragments }

// ModuleFragments confines the routes that Wasm modules made, by source object. Call it after Objects.
func (s *Stage) ModuleFragments(all map[snapshot.Ref]*ir.Fragments) (map[snapshot.Ref]*ir.Fragments, []snapshot.Diagnostic) {
	out, cache := make(map[snapshot.Ref]*ir.Fragments, len(all)), make(map[snapshot.Ref]foreignFragments, len(all))
	var diagnostics []snapshot.Diagnostic
	for ref, f := range all {
		o := get(s.in, ref)
		if o == nil {
			continue
		}
		if _, rejected := s.rejected[ref.GroupKind()][ref]; rejected && s.grants.Enforced() {
			continue
		}
		c := s.foreign[ref]
		if c.in != f {
			c = foreignFragments{f, s.Fragments(o, f, snapshot.NewView(s.in))} // routes alone need no reads
		}
		cache[ref], out[ref] = c, c.out
		diagnostics = append(diagnostics, c.out.Diagnostics[len(f.Diagnostics):]...)
	}
	s.foreign = cache
	return out, snapshot.SortDiagnostics(diagnostics)
}

// originals returns the routes, by name, that the virtual host had for the same domains before Wasm modules changed it.
func (in hostInput) originals() map[string][]*ir.Route {
	if in.linked == nil || in.linked == in.host || !slices.Equal(in.linked.Domains, in.host.Domains) {
		return nil
	}
	out := map[string][]*ir.Route{}
	for _, r := range in.linked.Routes {
		out[r.Name] = append(out[r.Name], r)
	}
	return out
}

func sameMatch(originals []*ir.Route, r *ir.Route) bool {
	return slices.ContainsFunc(originals, func(o *ir.Route) bool {
		if o == r {
			return true
		}
		return slices.Equal(o.Origins, r.Origins) && reflect.DeepEqual(o.Match, r.Match)
	})
}

// confineModuleRoute returns the parts of a route within the tenant's grant. matchChecked is set if Fragments confined its match.
func (p *programPass) confineModuleRoute(h *confinedHost, r *ir.Route, owner tenancy.Owner, matchChecked bool) []*ir.Route {
	origin := r.Origins[0]
	for _, cluster := range r.Clusters() {
		use := backendUse{origin, cluster}
		v := p.checkBackend(use)
		h.backends[use] = v
		if v.code != nil {
			h.diagnostics, r = append(h.diagnostics, p.moduleDiagnostic(origin, &v)), r.Closed(http.StatusServiceUnavailable, false).Because(ir.ReasonNotGranted)
		}
	}
	if matchChecked {
		return []*ir.Route{r}
	}
	var parts []*ir.Route
	outside := ""
	for _, name := range servedHosts(h.host, r) {
		if excludesHost(&r.Match, name) { // The linker copies a wildcard route to the virtual host of an exception.
			continue
		}
		regions := p.regions(owner.Tenant, name, &r.Match)
		if !unchanged(regions, name) {
			outside = name
		}
		for _, region := range regions {
			parts = append(parts, withConditions(r, append(region.conditions, anyPortCondition(region.host))...))
		}
	}
	if outside == "" {
		return []*ir.Route{r}
	}
	d := p.moduleDiagnostic(origin, p.routeViolation(owner, "", outside, &r.Match))
	if len(parts) > 0 {
		d.Severity, d.Code = snapshot.Warning, codeNarrowed
	}
	h.diagnostics = append(h.diagnostics, d)
	return parts
}

func (p *programPass) moduleDiagnostic(origin ir.Origin, v *violation) snapshot.Diagnostic {
	return p.inMode(snapshot.Diagnostic{Severity: snapshot.Error, Code: v.code, Object: origin, Message: "in the output of a translator: " + v.message, Help: v.help})
}

// backendUse is a reference from a tenant's object to a cluster.
type backendUse struct {
	origin  ir.Origin
	cluster string
}

// checkBackend returns the zero value if the reference is allowed.
func (p *programPass) checkBackend(use backendUse) violation {
	c := ir.Find(p.program.Clusters, use.cluster)
	if c == nil {
		return violation{}
	}
	// Fragments and confineCluster have checked the tenant's own clusters.
	owner := p.grants.Owner(use.origin.Namespace)
	if linked := ir.Find(p.linked.Clusters, c.Name); linked != nil &&
		slices.ContainsFunc(linked.Origins, func(o ir.Origin) bool { return p.grants.Owner(o.Namespace) == owner }) {
		return violation{}
	}
	return p.checkCluster(use.origin, c)
}

// checkCluster rejects another tenant's Service. The platform installs Wasm modules, so they may use its Services.
func (p *programPass) checkCluster(origin ir.Origin, c *ir.Cluster) violation {
	r := referrer{p.grants, snapshot.NewView(p.visible()), origin, p.grants.Owner(origin.Namespace).Tenant}
	if to, v := r.checkBackend(c); v != nil && p.grants.Owner(to.service.Namespace).Tenant != nil {
		return *v
	}
	return violation{}
}

// visible returns the snapshot that front ends read.
func (s *Stage) visible() *snapshot.Snapshot {
	if s.grants.Enforced() {
		return s.out
	}
	return s.in
}

func (p *programPass) sameDecisions(backends map[backendUse]violation) bool {
	for use, v := range backends {
		if p.checkBackend(use) != v {
			return false
		}
	}
	return true
}

// confineCluster undoes a change that points a tenant's cluster at another tenant's Service.
func (p *programPass) confineCluster(c *ir.Cluster) *ir.Cluster {
	linked := ir.Find(p.linked.Clusters, c.Name)
	if linked == nil || linked == c || p.ownerOf(linked.Origins).Tenant == nil {
		return c
	}
	if v := p.checkCluster(linked.Origins[0], c); v.code != nil {
		p.diagnostics = append(p.diagnostics, p.moduleDiagnostic(linked.Origins[0], &v))
		return linked
	}
	return c
}
