package linker

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// An HTTPRoute and a GRPCRoute cannot share a hostname on one section. If their hostnames overlap, the older object takes precedence
// (Gateway API: GRPCRouteSpec.hostnames). Most sections have only one kind of route, and need only a counter.

// RouteRefusal explains why an object's routes are not served on a section.
type RouteRefusal struct {
	Section *ir.SectionFragment
	Object  *snapshot.Object
	Why     string
	// Shadowed means that the route stays attached, but an older route receives all of its connections.
	Shadowed bool
}

// sectionTable indexes the routes of one section by host name.
type sectionTable struct {
	names map[string]*bucket
	// kinds counts the routes by the kind of their object.
	kinds map[string]int
	// rejected holds the objects whose routes are not served on the section.
	rejected map[snapshot.Ref]kindConflict
	// rejectedKey is a hash of their references.
	rejectedKey string
}

// kindConflict is a pair of objects of different kinds with overlapping hostnames.
type kindConflict struct{ loser, winner *snapshot.Object }

func (s *sectionTable) mixed() bool { return len(s.kinds) > 1 }

// countKind records an added (by = 1) or removed (by = -1) route. In a section with several kinds, any change can change which objects
// are rejected.
func (t *routeTable) countKind(f *ir.RouteFragment, by int) {
	s := t.sections[f.Section]
	if s == nil || f.Origin == nil {
		return
	}
	t.mixed = t.mixed || s.mixed()
	s.kinds[f.Origin.Kind] += by
	if s.kinds[f.Origin.Kind] == 0 {
		delete(s.kinds, f.Origin.Kind)
	}
	t.mixed = t.mixed || s.mixed()
}

// isRejected reports whether the route's object has lost a conflict on its section.
func (t *routeTable) isRejected(f *ir.RouteFragment) bool {
	s := t.sections[f.Section]
	if s == nil || f.Origin == nil {
		return false
	}
	_, lost := s.rejected[f.Origin.Ref]
	return lost
}

// resolveKindConflicts recomputes the rejected objects of the sections that have several kinds of routes.
func (t *routeTable) resolveKindConflicts(tenantOf func(*snapshot.Object) *tenancy.Tenant) {
	for _, s := range t.sections {
		s.rejected, s.rejectedKey = nil, ""
		if s.mixed() {
			s.resolveConflicts(tenantOf)
		}
	}
}

func (s *sectionTable) resolveConflicts(tenantOf func(*snapshot.Object) *tenancy.Tenant) {
	names := map[*snapshot.Object][]string{}
	for name, b := range s.names {
		for f := range b.fragments {
			// A challenge claims no name: the host of a GRPCRoute needs certificates too.
			if f.Origin != nil && !isChallenge(f) && !slices.Contains(names[f.Origin], name) {
				names[f.Origin] = append(names[f.Origin], name)
			}
		}
	}
	for _, all := range names {
		slices.Sort(all)
	}
	byAge := slices.SortedFunc(maps.Keys(names), func(a, b *snapshot.Object) int {
		if b.NewerThan(a) {
			return -1
		}
		return 1
	})
	s.rejected = map[snapshot.Ref]kindConflict{}
	byTenant := map[*tenancy.Tenant]map[string]takenNames{}
	hash := sha256.New()
	for _, o := range byAge {
		byKind := byTenant[tenantOf(o)]
		if byKind == nil {
			byKind = map[string]takenNames{}
			byTenant[tenantOf(o)] = byKind
		}
		for kind, taken := range byKind {
			for _, name := range names[o] {
				if by := taken.owner(name); kind != o.Kind && by != nil {
					s.rejected[o.Ref] = kindConflict{o, by}
					break
				}
			}
		}
		if _, lost := s.rejected[o.Ref]; lost {
			fmt.Fprintln(hash, o.Ref)
			continue
		}
		if _, ok := byKind[o.Kind]; !ok {
			byKind[o.Kind] = takenNames{map[string]*snapshot.Object{}, map[string]*snapshot.Object{}}
		}
		for _, name := range names[o] {
			byKind[o.Kind].add(name, o)
		}
	}
	if len(s.rejected) > 0 {
		s.rejectedKey = string(hash.Sum([]byte{0}))
	}
}

// takenNames holds the first object that has each name, and the first that has any name below each wildcard.
type takenNames struct{ exact, below map[string]*snapshot.Object }

func (t takenNames) add(name string, o *snapshot.Object) {
	t.exact[name] = cmp.Or(t.exact[name], o)
	for wider := range hostname.CoveringByLabel(name) {
		t.below[wider] = cmp.Or(t.below[wider], o)
	}
}

// owner returns an object with a name that overlaps this one, or nil.
func (t takenNames) owner(name string) *snapshot.Object {
	for wider := range hostname.CoveringByLabel(name) {
		if o := t.exact[wider]; o != nil {
			return o
		}
	}
	return t.below[name]
}

// reportKindConflicts reports the objects that resolveKindConflicts has rejected on a section.
func (t *topology) reportKindConflicts(s *ir.SectionFragment, table *sectionTable) {
	if table == nil {
		return
	}
	for _, ref := range slices.SortedFunc(maps.Keys(table.rejected), snapshot.Ref.Compare) {
		c := table.rejected[ref]
		reason := fmt.Sprintf("%s shares a hostname with this route on %s listener %s; an HTTPRoute and a GRPCRoute cannot share a hostname", c.winner.Ref, nameOf(s.Origin), s.Listener)
		t.rejectedRoutes = append(t.rejectedRoutes, RouteRefusal{Section: s, Object: c.loser, Why: reason})
		t.diagnostics = append(t.diagnostics, c.loser.About(snapshot.Error, codeKindConflict, "spec.hostnames", reason, "give them different hostnames"))
	}
}
