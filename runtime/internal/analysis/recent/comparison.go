package recent

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/certnames"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/grid"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/plan"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/xdswrites"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// The marks of an edit.
const added, changed, removed = "+", "~", "-"

// edit is an object, policy or translator that differs. author is zero for the platform.
type edit struct {
	mark, name string
	author     grid.Team
	// about is the team that the name reveals. It differs from the author for a Tenant.
	about grid.Team
	// object is zero for a policy or translator that has none.
	object snapshot.Ref
	// isExpiry is set for an exception, or the guards of a deleted policy, that have ended without an edit of the object.
	isExpiry bool
}

func (e edit) isByPlatform() bool { return e.author == grid.Team{} }

// comparison describes the step from one publication to the next.
type comparison struct {
	old, now           *publication
	platformNamespaces []string
	stopped, started   []snapshot.Ref
	// losses include those of earlier steps.
	losses []certnames.Loss
	// unreadable is that of Options.
	unreadable func([]snapshot.Diagnostic) []snapshot.Diagnostic

	edits []edit
	// isEdited has the objects of the edits.
	isEdited map[snapshot.Ref]bool
	// changesRules is set if a policy or translator has another revision.
	changesRules bool
	// resources and step are the results of compareRoutes.
	resources []string
	step      plan.Step
}

// findEdits also compares revisions, because a policy or translator can go live long after its object has arrived.
func (c *comparison) findEdits() {
	for _, change := range c.addBindings(c.now.input.Changes(c.old.input)) {
		if isEdit(change) {
			c.addObject(c.markOf(change), change.Ref())
		}
	}
	if c.old.policies != c.now.policies {
		c.addPolicies()
	}
	for name, mark := range differences(c.old.modules, c.now.modules) {
		c.changesRules = true
		if translator := xdswrites.TranslatorOf(name); translator.Name != "" {
			c.addObject(mark, translator)
		} else {
			c.edits = append(c.edits, edit{mark: mark, name: "translator " + name})
		}
	}
	if len(c.edits) == 0 && c.old.policies.Digest != c.now.policies.Digest { // as after an edit of a bundle's data
		c.edits = append(c.edits, edit{mark: changed, name: "the content of --policies"})
	}
	c.addExpiredExceptions()
	c.addEndedGuards()
	c.addUnreadable()
	// The platform's edits come first. The stable sort keeps an object's own mark ahead of that of its revision.
	slices.SortStableFunc(c.edits, func(a, b edit) int {
		return cmp.Or(strings.Compare(label(a.author), label(b.author)), strings.Compare(a.name, b.name))
	})
	c.edits = slices.CompactFunc(c.edits, func(a, b edit) bool { return a.name == b.name })
	c.isEdited = map[snapshot.Ref]bool{}
	for _, e := range c.edits {
		c.isEdited[e.object] = true
	}
}

// addUnreadable adds the unreadable documents that differ. Their objects do not, because a source keeps the previous version or
// has none. These edits have no object, so that the audit record does not get that previous version again.
func (c *comparison) addUnreadable() {
	if c.unreadable == nil || slices.Equal(c.old.input.Findings(), c.now.input.Findings()) {
		return
	}
	hasEdit := map[string]bool{}
	for _, e := range c.edits {
		hasEdit[e.name] = true
	}
	now := c.unreadableDocuments(c.now.input)
	for ref, mark := range differences(c.unreadableDocuments(c.old.input), now) {
		name := cmp.Or(ref.String(), "a manifest")
		if hasEdit[name] {
			continue
		}
		if c.hasObject(ref) {
			mark = changed
		}
		if doc, isBroken := now[ref]; isBroken {
			name += " (" + doc.problem + ")"
		}
		team := c.teamOf(ref.Namespace)
		c.edits = append(c.edits, edit{mark: mark, name: name, author: team, about: team})
	}
}

// unreadableDocument has a file name and an error in problem. It has no line, which the edit of an earlier document would change.
type unreadableDocument struct{ text, problem string }

func (c *comparison) unreadableDocuments(s *snapshot.Snapshot) map[snapshot.Ref]unreadableDocument {
	documents := map[snapshot.Ref]unreadableDocument{}
	for _, d := range c.unreadable(s.Findings()) {
		if d.ParentNamespace == "" { // For an annotation, the edit is that of the annotated object.
			documents[d.Object] = unreadableDocument{d.Document, strings.TrimPrefix(d.Position.File+": "+d.Message, ": ")}
		}
	}
	return documents
}

// hasExpired reports whether the old result depended on a time that has passed.
func (c *comparison) hasExpired() bool {
	expiry := c.old.result.Intermediate.Expiry
	return !expiry.IsZero() && !c.now.at.Before(expiry)
}

// addExpiredExceptions counts an expiry as an edit of the platform.
func (c *comparison) addExpiredExceptions() {
	if !c.hasExpired() {
		return
	}
	next := c.now.result.Intermediate.Expiry
	for _, x := range c.now.exceptions {
		wasActive := !x.Expiry.Before(c.old.result.Intermediate.Expiry)
		// A compile can start before an expiry, and be published after it.
		isActive := x.Expiry.After(c.now.at) || x.Expiry.Equal(next)
		if ref := x.Object.Ref; wasActive && !isActive {
			name := ref.String() + " (expired)"
			c.edits = append(c.edits, edit{mark: changed, name: name, object: ref, about: c.teamOf(ref.Namespace), isExpiry: true})
		}
	}
}

// addEndedGuards counts the end of a deleted policy's guards as an edit of that policy.
func (c *comparison) addEndedGuards() {
	for ref := range c.old.result.Intermediate.Deleted {
		if c.guardsHaveEnded(ref) {
			team := c.teamOf(ref.Namespace)
			c.edits = append(c.edits, edit{mark: removed, name: ref.String(), object: ref, author: team, about: team, isExpiry: true})
		}
	}
}

func (c *comparison) guardsHaveEnded(policy snapshot.Ref) bool {
	wasKept := c.old.result.Intermediate.Deleted[policy] != nil
	return wasKept && c.now.result.Intermediate.Deleted[policy] == nil && !c.existsNow(policy)
}

func isEdit(change snapshot.Change) bool {
	isUpdate := change.Old != nil && change.New != nil
	switch change.Ref().GroupKind() {
	case snapshot.KindEndpointSlice, snapshot.KindEndpoints:
		return false
	case snapshot.KindNamespace:
		// A new or deleted Namespace has no effect of its own, and would make a team's first apply the platform's.
		if !isUpdate {
			return false
		}
	}
	return !isUpdate || change.Old.Hash != change.New.Hash
}

func (c *comparison) markOf(change snapshot.Change) string {
	switch {
	case change.Old == nil && !isUnreadable(c.old.input, change.Ref()):
		return added
	case change.New == nil && !isUnreadable(c.now.input, change.Ref()):
		return removed
	}
	return changed
}

// isUnreadable reports whether an object that a snapshot lacks exists with an error.
func isUnreadable(s *snapshot.Snapshot, ref snapshot.Ref) bool {
	return slices.ContainsFunc(s.Findings(), func(d snapshot.Diagnostic) bool { return d.Object == ref })
}

func (c *comparison) addObject(mark string, ref snapshot.Ref) {
	e := edit{mark: mark, name: ref.String(), object: ref, author: c.teamOf(ref.Namespace)}
	e.about = e.author
	if ref.GroupKind() == tenancy.Kind {
		e.about = grid.Team{Tenant: ref.Name}
	}
	c.edits = append(c.edits, e)
}

// policyName identifies a policy. object is zero for a package that no Policy names.
type policyName struct {
	id     string
	object snapshot.Ref
}

func (c *comparison) addPolicies() {
	for name, mark := range differences(policyRevisions(c.old.policies), policyRevisions(c.now.policies)) {
		c.changesRules = true
		if c.hasObject(name.object) {
			c.addObject(mark, name.object)
		} else {
			c.edits = append(c.edits, edit{mark: mark, name: "policy " + name.id + " of --policies"})
		}
	}
}

// hasObject reports whether a Policy comes from the gateway's source, and not from --policies.
func (c *comparison) hasObject(ref snapshot.Ref) bool {
	kind := ref.GroupKind()
	return c.old.input.Get(kind, ref.Namespace, ref.Name) != nil || c.now.input.Get(kind, ref.Namespace, ref.Name) != nil
}

func policyRevisions(s *engine.Set) map[policyName]string {
	revisions := map[policyName]string{}
	for _, p := range s.Policies {
		name, revision := policyName{id: p.ID}, p.Revision
		if p.Object != nil {
			revision += p.Object.Hash.String()
			name.object = p.Object.Ref
		}
		revisions[name] = revision
	}
	return revisions
}

// differences returns the mark of each key whose value differs.
func differences[K, V comparable](old, now map[K]V) map[K]string {
	marks := map[K]string{}
	for key := range old {
		if _, stays := now[key]; !stays {
			marks[key] = removed
		}
	}
	for key, value := range now {
		switch before, existed := old[key]; {
		case !existed:
			marks[key] = added
		case before != value:
			marks[key] = changed
		}
	}
	return marks
}

// tenantOf returns the name of a namespace's Tenant, or "".
func (c *comparison) tenantOf(namespace string) string {
	grants := c.now.result.Intermediate.Grants
	if grants == nil || grants.Owner(namespace).Tenant == nil {
		return ""
	}
	return grants.Owner(namespace).Tenant.Name
}

// teamOf returns the zero team for the platform's namespaces and for cluster-scoped objects.
func (c *comparison) teamOf(namespace string) grid.Team {
	if namespace == "" || slices.Contains(c.platformNamespaces, namespace) {
		return grid.Team{}
	}
	return grid.TeamOf(c.tenantOf(namespace), namespace)
}

// label returns "" for the platform.
func label(team grid.Team) string {
	if team == (grid.Team{}) {
		return ""
	}
	return team.String()
}

// onlyTenant returns the Tenant that has made all edits, or "" if anything else can have caused the step.
func (c *comparison) onlyTenant() string {
	before := c.old.result.Intermediate
	if len(c.edits) == 0 || c.hasExpired() || !before.Grants.Equal(c.now.result.Intermediate.Grants) {
		return ""
	}
	author := c.edits[0].author
	if slices.ContainsFunc(c.edits, func(e edit) bool { return e.author != author }) {
		return ""
	}
	return author.Tenant
}

// cause is Platform also without an edit, as when a certificate expires.
func (c *comparison) cause() string {
	if len(c.edits) == 0 || c.edits[0].isByPlatform() {
		return Platform
	}
	return Team
}

func (c *comparison) compareRoutes(f *plan.Follower) {
	c.resources = changedResources(c.old.result.Resources, c.now.result.Resources)
	withShared := c.cause() == Platform && len(c.resources) > 0
	c.step = f.Next(c.now.result, withShared, c.existsNow)
}

func (c *comparison) existsNow(ref snapshot.Ref) bool {
	return c.now.input.Get(ref.GroupKind(), ref.Namespace, ref.Name) != nil || isUnreadable(c.now.input, ref)
}

// describe returns false for a step without an effect, such as a new Service that no route uses, or the rotation of JWT keys.
func (c *comparison) describe() (change Change, hasEffect bool) {
	old, now := c.old.result, c.now.result
	change = Change{Time: c.now.at, Cause: c.cause(), Stopped: c.routes(c.stopped), Started: c.routes(c.started)}
	change.LostHosts = c.newlyLostHosts()
	drains := plan.Drains(old.Program, now.Program)
	if c.changesRules { // Comparing patches visits them all, which a team's edit must not.
		drains = plan.DrainsWithPatches(old, now)
	}
	for _, drain := range drains {
		change.Drains.add(Item{Text: drain.Place()})
	}
	change.Guards = c.guards()
	change.Guards.First = append(c.lostInternalBalancers(), change.Guards.First...)
	change.PublicHosts = c.publicHosts()
	affectsAccess := len(change.Guards.First)+len(change.PublicHosts.First) > 0
	affectsTraffic := len(c.stopped)+len(c.started)+len(change.Drains.First)+len(change.LostHosts.First) > 0
	isEffectiveEdit := len(c.edits) > 0 && len(c.resources) > 0
	isEffectiveEdit = isEffectiveEdit || c.retargetsUsedService()
	if !affectsTraffic && !affectsAccess && !isEffectiveEdit && !c.changesRules {
		return change, false
	}
	teams := map[string]bool{}
	for _, e := range c.edits {
		change.Objects.add(Item{Text: e.mark + " " + e.name, Team: label(e.about)})
		if !e.isByPlatform() {
			teams[label(e.author)] = true
		}
	}
	change.Teams = slices.Sorted(maps.Keys(teams))
	change.Settings = c.settings()
	if change.Cause == Platform {
		change.Resources = c.resources
	}
	return change, true
}

func (c *comparison) routes(refs []snapshot.Ref) (routes Excerpt) {
	for _, ref := range refs {
		routes.add(Item{Text: ref.String(), Team: label(c.teamOf(ref.Namespace))})
	}
	return routes
}

// settings formats the changed settings at once, because keeping them would keep both results in memory.
func (c *comparison) settings() (lines Excerpt) {
	changes := c.step.Settings
	if c.cause() == Team { // The status 500 of a route that has lost its Service would only repeat "stops".
		isListed := map[snapshot.Ref]bool{}
		for _, route := range slices.Concat(c.stopped, c.started) {
			isListed[route] = true
		}
		changes = plan.Without(changes, isListed)
	}
	plan.NameTeams(changes, c.tenantOf)
	var previous []snapshot.Ref
	for _, setting := range changes {
		var routes []snapshot.Ref
		for _, route := range setting.Routes {
			routes = append(routes, route.Object)
		}
		item := Item{Text: setting.Summary(), WithoutCounts: shorten(setting.Edit())}
		item.SameRoutes = len(routes) > maxItems && slices.Equal(routes, previous)
		if !item.SameRoutes {
			item.Routes = c.routes(routes).First
		}
		lines.add(item)
		previous = routes
	}
	return lines
}

var resourceNouns = map[string]string{
	ir.TypeListener: "listener", ir.TypeRouteConfig: "route configuration", ir.TypeCluster: "cluster", ir.TypeSecret: "secret",
}

// changedResources returns texts such as "57 clusters".
func changedResources(old, now ir.ResourceSet) (texts []string) {
	counts := map[string]int{}
	types := ir.ResourceSet{}
	maps.Copy(types, old)
	maps.Copy(types, now)
	delete(types, ir.TypeEndpoint) // Endpoints change without an edit.
	for typeURL := range types {
		for before, after := range ir.Changes(old[typeURL], now[typeURL]) {
			if before == nil || after == nil || before.Version != after.Version {
				counts[cmp.Or(resourceNouns[typeURL], "other Envoy resource")]++
			}
		}
	}
	for _, noun := range slices.Sorted(maps.Keys(counts)) {
		texts = append(texts, report.Count(counts[noun], noun))
	}
	return texts
}
