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

// Routes of two kinds (HTTPRoute, GRPCRoute) do not share a host name of a section: of two objects whose names meet there the
// older one stands (Gateway API: GRPCRouteSpec.hostnames). Sections that have one kind alone, nearly all, cost a number.

// RouteRefusal says why the routes of an object are not served at a section.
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
	// refused are the objects whose routes are not served here.
	refused map[snapshot.Ref]contest
	// refusedKey is a hash of their references.
	refusedKey string
}

// contest is what two objects have that want one name.
type contest struct{ loser, winner *snapshot.Object }

func (s *sectionTable) mixed() bool { return len(s.kinds) > 1 }

// count notes that a route came (by = 1) or goes (by = -1). Where there are several kinds, any change may change who stands.
func (t *routeTable) count(f *ir.RouteFragment, by int) {
	s := t.sections[f.Section]
	if s == nil || f.Origin == nil {
		return
	}
	t.mixed = t.mixed || s.mixed()
	if s.kinds[f.Origin.Kind] += by; s.kinds[f.Origin.Kind] == 0 {
		delete(s.kinds, f.Origin.Kind)
	}
	t.mixed = t.mixed || s.mixed()
}

// refuses reports whether the route is one that is not served at its section.
func (t *routeTable) refuses(f *ir.RouteFragment) bool {
	s := t.sections[f.Section]
	if s == nil || f.Origin == nil {
		return false
	}
	_, lost := s.refused[f.Origin.Ref]
	return lost
}

// settleKinds finds who stands in the sections that have routes of several kinds.
func (t *routeTable) settleKinds(tenantOf func(*snapshot.Object) *tenancy.Tenant) {
	for _, s := range t.sections {
		s.refused, s.refusedKey = nil, ""
		if s.mixed() {
			s.settle(tenantOf)
		}
	}
}

func (s *sectionTable) settle(tenantOf func(*snapshot.Object) *tenancy.Tenant) {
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
	s.refused = map[snapshot.Ref]contest{}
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
					s.refused[o.Ref] = contest{o, by}
					break
				}
			}
		}
		if _, lost := s.refused[o.Ref]; lost {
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
	if len(s.refused) > 0 {
		s.refusedKey = string(hash.Sum([]byte{0}))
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

// refuseRoutes notes what settleKinds has found, and tells the objects.
func (t *topology) refuseRoutes(s *ir.SectionFragment, table *sectionTable) {
	if table == nil {
		return
	}
	for _, ref := range slices.SortedFunc(maps.Keys(table.refused), snapshot.Ref.Compare) {
		c := table.refused[ref]
		why := fmt.Sprintf("%s shares a hostname with this route on %s listener %s; an HTTPRoute and a GRPCRoute cannot share a hostname", c.winner.Ref, nameOf(s.Origin), s.Listener)
		t.refusedRoutes = append(t.refusedRoutes, RouteRefusal{Section: s, Object: c.loser, Why: why})
		t.findings = append(t.findings, c.loser.About(snapshot.Error, codeKindsMeet, "spec.hostnames", why, "give them different hostnames"))
	}
}
