package policies

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/policies/index"
	"github.com/chancery-gateway/chancery/policies/internal/claimkey"
	"github.com/chancery-gateway/chancery/policies/internal/effective"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// kindRoute is input.kind for competing routes of different kinds.
const kindRoute = "Route"

// routeClaims applies merge policies to competing route fragments. Conflicts among Mappings alone are resolved during
// admission instead, where every field of the spec can be merged. It exists only while there are merge policies.
type routeClaims struct {
	revision  mergeRevision
	fragments map[snapshot.Ref]*ir.Fragments
	// rewritten are the fragments that the linker received in place of the originals.
	rewritten map[snapshot.Ref]*ir.Fragments
	// claimants are the objects that make each claim. resolved holds the contested claims, and dirty those to resolve again.
	claimants dependents[string]
	resolved  map[string]*claimState
	dirty     map[string]bool
	// bounded holds the warnings about values that ceilings replaced, and defaults the DefaultsRevision of those ceilings.
	bounded  map[snapshot.Ref][]snapshot.Diagnostic
	defaults any
}

func newRouteClaims() *routeClaims {
	return &routeClaims{
		fragments: map[snapshot.Ref]*ir.Fragments{},
		rewritten: map[snapshot.Ref]*ir.Fragments{},
		claimants: dependents[string]{},
		resolved:  map[string]*claimState{},
		dirty:     map[string]bool{},
		bounded:   map[snapshot.Ref][]snapshot.Diagnostic{},
	}
}

// httpClaim describes the requests that a route claims; "" if it does not compete. A string prefix and a segment prefix
// of the same path compete, with or without a trailing slash.
func httpClaim(f *ir.RouteFragment) string {
	isUserRoute := f.Origin != nil && !f.Shadow && !f.Route.Own
	selectsHosts := f.Hosts.Kind != ir.HostEvery && f.Hosts.Kind != ir.HostNone
	if !isUserRoute || !selectsHosts {
		return ""
	}
	m := f.Route.Match
	if m.PathKind == ir.PathPrefix || m.PathKind == ir.PathSegments {
		m.PathKind = ir.PathPrefix
		m.Path = cmp.Or(strings.TrimSuffix(m.Path, "/"), "/")
	}
	var conditions []string
	for part, list := range map[string][]ir.ValueMatch{"header": m.Headers, "query": m.Query} {
		for _, c := range list {
			operator := string(c.Kind)
			if c.Invert {
				operator = "not " + operator
			}
			if c.Name != ":authority" { // the host is already part of the claim
				conditions = append(conditions, fmt.Sprintf(" %s %q %s %q", part, c.Name, operator, c.Value))
			}
		}
	}
	slices.Sort(conditions)
	return fmt.Sprintf("host %q %s %q", f.Hosts.Value+f.Hosts.Port, m.PathKind, m.Path) + strings.Join(conditions, "") + onListener(f.Section)
}

// streamClaim describes the connections that a TCP or TLS route claims.
func streamClaim(f *ir.TCPRouteFragment) string {
	if f.Section == "" {
		return fmt.Sprintf("server name %q on %s:%d", cmp.Or(f.SNI, "*"), f.Address, f.Port)
	}
	return fmt.Sprintf("server name %q", cmp.Or(f.SNI, "*")) + onListener(f.Section)
}

func onListener(section string) string {
	if section == "" {
		return ""
	}
	return fmt.Sprintf(" on listener %q", section)
}

// claimsOf returns the distinct claims of an object's fragments, sorted.
func claimsOf(f *ir.Fragments) (claims []string) {
	if f == nil {
		return nil
	}
	for _, r := range f.Routes {
		if claim := httpClaim(r); claim != "" {
			claims = append(claims, claim)
		}
	}
	for _, r := range f.TCPRoutes {
		claims = append(claims, streamClaim(r))
	}
	slices.Sort(claims)
	return slices.Compact(claims)
}

// mergeRoutes resolves the claims that the changes affect and returns the changes for the linker.
func (a *Admitter) mergeRoutes(changes []ir.Change, all iter.Seq2[snapshot.Ref, *ir.Fragments]) []ir.Change {
	c := a.routeClaims
	active := a.state != nil && len(a.state.mergePolicies) > 0
	if c == nil {
		if !active {
			return changes
		}
		c = newRouteClaims()
		for ref, f := range all {
			c.set(ref, f)
		}
	}

	before := map[snapshot.Ref]*ir.Fragments{} // the fragments that the linker holds for each affected object
	for _, change := range changes {
		before[change.Ref] = c.linked(change.Ref, change.Old)
		c.set(change.Ref, change.New)
	}
	if c.revision != a.mergeRevision() { // other policies may resolve any claim differently
		c.revision = a.mergeRevision()
		for claim := range c.claimants {
			c.dirty[claim] = true
		}
	}
	if revision := a.DefaultsRevision(); revision != c.defaults {
		c.defaults = revision
		for ref, f := range c.fragments {
			mayChange := c.bounded[ref] != nil || a.hasCeilings(ref)
			if _, known := before[ref]; !known && mayChange {
				before[ref] = c.linked(ref, f)
			}
		}
	}
	for claim := range c.dirty {
		previous := c.resolved[claim]
		delete(c.resolved, claim)
		if active && len(c.claimants[claim]) > 1 {
			a.resolveRouteClaim(c, claim)
		}
		for ref := range c.claimants[claim] {
			if _, known := before[ref]; !known && previous != c.resolved[claim] {
				before[ref] = c.linked(ref, c.fragments[ref])
			}
		}
	}
	c.dirty = map[string]bool{}

	var out []ir.Change
	for _, ref := range slices.SortedFunc(maps.Keys(before), snapshot.Ref.Compare) {
		asked := c.rewrite(ref)
		now := a.applyCeilings(c, ref, asked)
		if now != asked {
			a.recordCeilings(asked, now, c.bounded[ref])
		}
		if now != before[ref] {
			out = append(out, ir.Change{Ref: ref, Old: before[ref], New: now})
		}
	}
	a.routeClaims = c
	if !active { // the last merge policy is gone, and out has restored the original fragments
		a.routeClaims = nil
	}
	return out
}

// set replaces an object's fragments, which may be nil, and marks its old and new claims as dirty.
func (c *routeClaims) set(ref snapshot.Ref, f *ir.Fragments) {
	if c.fragments[ref] == f {
		return
	}
	before, after := claimsOf(c.fragments[ref]), claimsOf(f)
	c.claimants.replace(ref, before, after)
	for _, claim := range slices.Concat(before, after) {
		c.dirty[claim] = true
	}
	c.fragments[ref] = f
	if f == nil {
		delete(c.fragments, ref)
	}
}

// linked returns the fragments that the linker holds in place of the original.
func (c *routeClaims) linked(ref snapshot.Ref, original *ir.Fragments) *ir.Fragments {
	if c == nil {
		return original
	}
	return cmp.Or(c.rewritten[ref], original)
}

// observe marks the claims whose policies read a changed index entry.
func (c *routeClaims) observe(keys map[index.Key]struct{}) {
	if c == nil {
		return
	}
	for claim, m := range c.resolved {
		if hasAny(keys, m.reads) {
			c.dirty[claim] = true
		}
	}
}

// resolveRouteClaim evaluates the merge policies on one claim. If none has a result, the linker's rules apply.
func (a *Admitter) resolveRouteClaim(c *routeClaims, claim string) {
	m := &claimState{
		key:       claimkey.Key{Kind: kindRoute, Target: claim},
		overrides: map[snapshot.Ref]*snapshot.Object{},
		routes:    &routeMerge{fragments: map[snapshot.Ref][]*ir.RouteFragment{}},
	}
	hasOtherClaim := func(f *ir.RouteFragment) bool { return httpClaim(f) != claim }
	var entries, claims []*objectState
	kinds := map[snapshot.GroupKind]bool{}
	for ref := range c.claimants[claim] {
		o := a.out.Get(ref.GroupKind(), ref.Namespace, ref.Name)
		if o == nil {
			continue
		}
		kinds[ref.GroupKind()] = true
		owner := a.state.tenancy.Name(o.Namespace)
		entries = append(entries, &objectState{object: o, candidate: o, selection: &policySelection{owner: owner}})
		m.routes.fragments[ref] = slices.DeleteFunc(slices.Clone(c.fragments[ref].Routes), hasOtherClaim)
	}
	slices.SortFunc(entries, func(x, y *objectState) int {
		return snapshot.OldestFirst(x.object, y.object)
	})
	// The oldest object of each traffic split represents the others.
	for _, e := range entries {
		if !slices.ContainsFunc(claims, func(first *objectState) bool { return m.sameSplit(first, e) }) {
			claims = append(claims, e)
		}
	}
	resolvedInAdmission := len(kinds) == 1 && kinds[v3alpha1.KindMapping]
	if len(claims) < 2 || resolvedInAdmission {
		return
	}
	if len(kinds) == 1 {
		m.key.Kind = claims[0].object.Kind
	}
	a.applyMergePolicies(m, entries, claims, slices.Collect(maps.Keys(kinds))...)
	for i := range m.diags {
		m.diags[i].Compiled = m.diags[i].Policy != ""
		if own := m.routes.fragments[m.diags[i].Object]; len(own) > 0 {
			m.diags[i].Path = effective.SourceField(own[0], "match")
		}
	}
	c.resolved[claim] = m
}

// sameSplit reports whether two objects share the traffic of a claim instead of competing for it.
func (m *claimState) sameSplit(x, y *objectState) bool {
	if x == y {
		return true
	}
	if ownerKey(x) != ownerKey(y) {
		return false
	}
	if m.routes != nil { // only Emissary's routes split traffic across objects
		return x.object.GroupKind() == y.object.GroupKind() && x.object.Group == snapshot.EmissaryGroup
	}
	return claimkey.IsShared(m.key.Kind)
}

// rewrite returns an object's fragments without the routes that lost, and with merged fields in those that won.
func (c *routeClaims) rewrite(ref snapshot.Ref) *ir.Fragments {
	delete(c.rewritten, ref)
	f := c.fragments[ref]
	if f == nil || len(c.resolved) == 0 {
		return f
	}
	lost := func(m *claimState) bool {
		return m != nil && m.outcome != nil && slices.Contains(m.outcome.Losers, ref)
	}
	out := *f
	out.Routes = nil
	for _, r := range f.Routes {
		if m := c.resolved[httpClaim(r)]; m == nil {
			out.Routes = append(out.Routes, r)
		} else if !lost(m) {
			out.Routes = append(out.Routes, cmp.Or(m.routes.joined[r], r))
		}
	}
	out.TCPRoutes = slices.DeleteFunc(slices.Clone(f.TCPRoutes), func(r *ir.TCPRouteFragment) bool {
		return lost(c.resolved[streamClaim(r)])
	})
	if slices.Equal(out.Routes, f.Routes) && slices.Equal(out.TCPRoutes, f.TCPRoutes) {
		return f // the same pointer means that the linker has nothing to update
	}
	if len(out.Routes)+len(out.TCPRoutes) == 0 {
		out.Clusters, out.EndpointSets = nil, nil
	}
	c.rewritten[ref] = &out
	return &out
}

// all returns the contested claims, in no order.
func (c *routeClaims) all() []*claimState {
	if c == nil {
		return nil
	}
	return slices.Collect(maps.Values(c.resolved))
}

// of returns the contested claims that an object takes part in.
func (c *routeClaims) of(ref snapshot.Ref) (out []*claimState) {
	if c == nil {
		return nil
	}
	for _, claim := range claimsOf(c.fragments[ref]) {
		if m := c.resolved[claim]; m != nil {
			out = append(out, m)
		}
	}
	return out
}

func (c *routeClaims) diagnostics() (out []snapshot.Diagnostic) {
	for _, m := range c.all() {
		out = append(out, m.diags...)
	}
	if c != nil {
		for _, diags := range c.bounded {
			out = append(out, diags...)
		}
	}
	return snapshot.SortDiagnostics(out)
}
