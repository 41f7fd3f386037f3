package plan

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Change is a setting that changes in the same way, and for the same cause, on one or more objects.
type Change struct {
	Field string `json:"field"`
	// Before and After are "" for a field that is unset. They can be equal if Hidden is set.
	Before string `json:"before,omitempty"`
	After  string `json:"after,omitempty"`
	// Added and Removed are the items that a list gains and loses.
	Added   []string `json:"added,omitempty"`
	Removed []string `json:"removed,omitempty"`
	// Hidden means that the values lack a part that can be a credential.
	Hidden bool `json:"hidden,omitempty"`
	// MayReject is set if the change can reject a request that was served before.
	MayReject bool `json:"mayReject"`
	// Source is the cause of the new value. It is that of the old value if IsOldSource is set, because no object sets the new one.
	Source      Source `json:"source,omitzero"`
	IsOldSource bool   `json:"isOldSource,omitempty"`
	// Handoff is set if Field is HandoffField.
	Handoff Handoff `json:"handoff,omitzero"`
	// A change has either Routes or Listeners. Both are sorted.
	Routes    []Subject `json:"routes,omitempty"`
	Listeners []Subject `json:"listeners,omitempty"`
	// Teams are the owners of Routes; see NameTeams.
	Teams []string `json:"teams,omitempty"`

	// compiled has the routes of the new program that have the change.
	compiled []*ir.Route
	// isDefault is set for a default of a new route, or of a route that takes over the requests of another.
	isDefault bool
	// weakensGuard is that of a difference.
	weakensGuard bool
	// showsOnlyAfter omits "(unset) ->" from the text.
	showsOnlyAfter bool
}

// Subject is an object whose settings change, with the hosts and matches that are affected.
type Subject struct {
	Object snapshot.Ref `json:"object"`
	// Change is "added" or "removed" if only one side has the object.
	Change  string   `json:"change,omitempty"`
	Hosts   []string `json:"hosts,omitempty"`
	Matches []string `json:"matches,omitempty"`
}

// Compare returns the changes of the routes and listeners of two results, with the handoffs of added and removed matches. The
// changes that can reject a request come first, and then those with the most objects.
func Compare(old, now *translators.Result) []Change {
	return CompareAdopted(old, now, nil, nil, new(ir.RouteComparer))
}

// CompareAdopted is Compare for results with routes that other controllers serve.
func CompareAdopted(old, now *translators.Result, oldControllers, nowControllers Controllers, routes *ir.RouteComparer) []Change {
	c := newComparer(old, now)
	c.routes = routes
	c.old.controllers = oldControllers
	c.now.controllers = nowControllers
	c.followsRequests = true
	return c.compare()
}

// SameSettings returns a function that reports whether a route of old and a route of now have equal settings, whatever their sources are.
func SameSettings(old, now *translators.Result) func(was, is *ir.Route) bool {
	before, after := New(old), New(now)
	return func(was, is *ir.Route) bool { return len(differences(before.Route(was), after.Route(is))) == 0 }
}

func (c *comparer) compare() []Change {
	c.compareRoutes()
	if !c.onlyRoutes {
		c.compareListeners()
	}
	c.compareOwnerlessPatches()
	changes := make([]Change, 0, len(c.groups))
	for _, g := range c.groups {
		changes = append(changes, c.finish(g))
	}
	slices.SortStableFunc(changes, byImportance)
	NameTeams(changes, func(string) string { return "" })
	return changes
}

// NameTeams sets the teams of each change. tenant returns the Tenant of a namespace, or "". A namespace without one is its own team.
func NameTeams(changes []Change, tenant func(namespace string) string) {
	for i := range changes {
		teams := textSet{}
		for _, route := range changes[i].Routes {
			teams.add(cmp.Or(tenant(route.Object.Namespace), route.Object.Namespace))
		}
		changes[i].Teams = teams.sorted()
	}
}

// Without omits the routes that a side lacks only because it could not be read, and the changes that have no other route.
func Without(changes []Change, isUnread map[snapshot.Ref]bool) []Change {
	for i := range changes {
		changes[i].Routes = slices.DeleteFunc(changes[i].Routes, func(s Subject) bool { return isUnread[s.Object] })
	}
	return slices.DeleteFunc(changes, func(c Change) bool { return len(c.subjects()) == 0 })
}

// ByRoute returns the changes of each route of the new program.
func ByRoute(changes []Change) map[*ir.Route][]*Change {
	all := map[*ir.Route][]*Change{}
	for i := range changes {
		for _, route := range changes[i].compiled {
			all[route] = append(all[route], &changes[i])
		}
	}
	return all
}

func (c *Change) subjects() []Subject {
	if c.Listeners != nil {
		return c.Listeners
	}
	return c.Routes
}

func byImportance(a, b Change) int {
	if a.MayReject != b.MayReject {
		if a.MayReject {
			return -1
		}
		return 1
	}
	return cmp.Or(len(b.subjects())-len(a.subjects()), a.subjects()[0].Object.Compare(b.subjects()[0].Object))
}

// textSet is a set of strings that never has the empty one.
type textSet map[string]bool

func (s textSet) add(texts ...string) {
	for _, text := range texts {
		if text != "" {
			s[text] = true
		}
	}
}

func (s textSet) sorted() []string { return slices.Sorted(maps.Keys(s)) }

// changeKey is equal for the changes of one group. It has the hidden parts of both values, so it must not be printed.
type changeKey struct {
	field                      string
	before, after              [2]string
	source                     Source
	handoff                    Handoff
	mayReject, isAboutListener bool
}

// changeGroup collects the objects of a Change.
type changeGroup struct {
	change          Change
	isAboutListener bool
	hosts, matches  map[snapshot.Ref]textSet
	compiled        map[*ir.Route]bool
}

// groupOf returns the group of a difference, which it creates if necessary.
func (c *comparer) groupOf(d difference, source Source, isAboutListener bool) *changeGroup {
	source.isImplied = false
	source.Asked = "" // Routes that ask for different values still have one ceiling.
	key := changeKey{field: d.field(), source: source, mayReject: d.mayReject, isAboutListener: isAboutListener}
	change := Change{Field: key.field, Source: source, MayReject: d.mayReject}
	if d.old != nil {
		key.before = [2]string{d.old.Value, d.old.original}
		change.Before = d.old.Value
		change.Hidden = d.old.Hidden
	}
	if d.now != nil {
		key.after = [2]string{d.now.Value, d.now.original}
		change.After = d.now.Value
		change.Hidden = change.Hidden || d.now.Hidden
	}
	// Without its patch, a field has the value that the patch replaces.
	if d.old == nil && d.now.replaced != "" {
		change.Before = d.now.replaced
		key.before[0] = change.Before
	}
	if d.now == nil && d.old.replaced != "" {
		change.After = d.old.replaced
		key.after[0] = change.After
	}
	if c.groupsByKey[key] == nil && !change.Hidden {
		change.Added, change.Removed = d.added(), d.removed()
	}
	return c.group(key, change)
}

func (c *comparer) group(key changeKey, change Change) *changeGroup {
	if c.groupsByKey[key] == nil {
		g := &changeGroup{change: change, isAboutListener: key.isAboutListener, compiled: map[*ir.Route]bool{},
			hosts: map[snapshot.Ref]textSet{}, matches: map[snapshot.Ref]textSet{}}
		c.groupsByKey[key] = g
		c.groups = append(c.groups, g)
	}
	return c.groupsByKey[key]
}

// groupsOf returns the groups of the differences between two descriptions.
func (c *comparer) groupsOf(differences []difference, isAboutListener bool) (groups []*changeGroup) {
	for _, d := range differences {
		var source Source
		var isOld bool
		if c.followsRequests { // A Follower joins the equal edits of all rules and objects.
			source, isOld = d.source()
		}
		if source.isImplied && !d.isBetweenObjects && c.isUnedited(source.Object) {
			source = Source{By: source.By}
			isOld = isOld && source.By != ""
		}
		g := c.groupOf(d, source, isAboutListener)
		g.change.IsOldSource = isOld
		g.change.weakensGuard = g.change.weakensGuard || d.weakensGuard
		g.change.isDefault = d.isOfDefaults() && (g.change.isDefault || len(g.hosts) == 0) // It must hold for the whole group.
		groups = append(groups, g)
	}
	return groups
}

// isUnedited compares an object as its author has written it, before any mutation.
func (c *comparer) isUnedited(ref snapshot.Ref) bool {
	was, is := c.old.input(ref), c.now.input(ref)
	return was != nil && is != nil && was.Hash == is.Hash
}

func (g *changeGroup) add(object snapshot.Ref, match string, hosts ...string) {
	if g.hosts[object] == nil {
		g.hosts[object] = textSet{}
		g.matches[object] = textSet{}
	}
	g.hosts[object].add(hosts...)
	g.matches[object].add(match)
}

// changeOf returns Subject.Change.
func (c *comparer) changeOf(ref snapshot.Ref) string {
	switch was, is := c.old.object(ref), c.now.object(ref); {
	case was == nil && is != nil:
		return "added"
	case was != nil && is == nil:
		return "removed"
	}
	return ""
}

func (c *comparer) finish(g *changeGroup) Change {
	var subjects []Subject
	for object, hosts := range g.hosts {
		subjects = append(subjects, Subject{Object: object, Change: c.changeOf(object), Hosts: hosts.sorted(), Matches: g.matches[object].sorted()})
	}
	slices.SortFunc(subjects, func(a, b Subject) int { return a.Object.Compare(b.Object) })
	change := g.change
	change.compiled = slices.Collect(maps.Keys(g.compiled))
	if g.isAboutListener {
		change.Listeners = subjects
	} else {
		change.Routes = subjects
	}
	return change
}

// listSetting returns nil for an empty list.
func listSetting(field string, items textSet) *Setting {
	if len(items) == 0 {
		return nil
	}
	sorted := items.sorted()
	return &Setting{Field: field, Value: strings.Join(sorted, ", "), Items: sorted}
}
