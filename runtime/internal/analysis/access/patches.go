package access

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/xdswrites"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/listutil"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

// This file compares the patches of the phase xds. Package xdswrites defines a patch, its owner, and when it is harmless or
// unlisted. This file adds these terms:
//
//   - The way of a request has the owners that it passes: the connection, the virtual host, the route, the backends and the
//     servers of the guards.
//   - A translator is edited if its code, its configuration or its Translator object differs between the sides.
//   - A change is unlocated if no example request shows it. It is reported once for its translator.
//
// Chancery cannot tell what a patch does, so each one that is not harmless counts as a guard. Access may widen if the way of a
// request has other patches than before, whether it gains or loses one.
//
// Suppose that a translator gives the route shop/web-0-0, the first rule of an HTTPRoute, a response with status 403. The change
// swaps the rules for /admin and /cart.
//
//  1. comparePatches finds that the translator is not edited, so its patch is compared request by request.
//  2. The comparison pairs the old and the new route for /admin, and calls patchWeakening.
//  3. Only the old way has the patch, so GET /admin may widen.
//
// If the change edited the translator instead, step 1 would report an unlocated change, and leave the patch out of the other steps.

// patchPair has the patches of both sides that are compared request by request. The zero value has none.
type patchPair struct {
	base, next *xdswrites.Index
	digests    [2]string
	// unlocated has a message for each translator with an unlocated change.
	unlocated map[string]string
}

func comparePatches(old, now *translators.Result) patchPair {
	was, is := xdswrites.NewIndex(old), xdswrites.NewIndex(now)
	p := patchPair{unlocated: map[string]string{}}
	isEdited := editedTranslators(old, now, was, is)
	// The input can lack the routes that an edited translator opens, so it counts once, and is left out of the comparison.
	for _, patch := range slices.Concat(was.All(), is.All()) {
		if patch.MayWiden() && isEdited[patch.Module] {
			p.addUnlocated(patch)
		}
	}
	isCompared := func(patch *xdswrites.Patch) bool { return patch.MayWiden() && !isEdited[patch.Module] }
	p.base = was.Select(isCompared)
	p.next = is.Select(isCompared)
	p.digests = [2]string{p.base.Digest(), p.next.Digest()}
	p.addUnlocated(xdswrites.Difference(p.base.Ownerless(), p.next.Ownerless()))
	for o := range now.Snapshot.List(xdswrites.KindTranslator) {
		if xdswrites.IsIgnored(o) && !xdswrites.IsIgnored(old.Snapshot.Get(o.GroupKind(), o.Namespace, o.Name)) {
			p.unlocated[o.Ref.String()] = fmt.Sprintf("%s gets the annotation %s, so tests and replays no longer see its patches", o.Ref, xdswrites.IgnoreAnnotation)
		}
	}
	return p
}

// editedTranslators reports for each translator that has patches whether its code, its configuration or its Translator differs.
func editedTranslators(old, now *translators.Result, was, is *xdswrites.Index) map[string]bool {
	// Each translator has its old and its new version. A version is "" on a side where the translator writes nothing.
	versions := map[string][2]string{}
	for side, index := range []*xdswrites.Index{was, is} {
		for _, p := range index.All() {
			both := versions[p.Module]
			both[side] = p.Digest + p.Settings
			versions[p.Module] = both
		}
	}
	edited := map[string]bool{}
	for name, both := range versions {
		// With other objects, the same version can find nothing to patch.
		writesOnBothSides := both[0] != "" && both[1] != ""
		hasOtherVersion := false
		if both[0] != both[1] {
			hasOtherVersion = writesOnBothSides || hasSameObjects(old, now)
		}
		edited[name] = hasOtherVersion || isTranslatorEdited(xdswrites.TranslatorOf(name), old, now)
	}
	return edited
}

func hasSameObjects(old, now *translators.Result) bool {
	return !slices.ContainsFunc(now.Snapshot.Changes(old.Snapshot), func(c snapshot.Change) bool { return differs(c.Old, c.New) })
}

// isTranslatorEdited ignores labels and annotations, which change no patch.
func isTranslatorEdited(ref snapshot.Ref, old, now *translators.Result) bool {
	was := old.Snapshot.Get(ref.GroupKind(), ref.Namespace, ref.Name)
	is := now.Snapshot.Get(ref.GroupKind(), ref.Namespace, ref.Name)
	if was == nil || is == nil {
		return was != is
	}
	isInSpec := func(field string) bool { return !strings.HasPrefix(field, "metadata.") }
	return slices.ContainsFunc(changedFields("", editableFields(was), editableFields(is)), isInSpec)
}

// addUnlocated records an unlocated change of a patch's translator, unless it has one. patch may be nil.
func (p patchPair) addUnlocated(patch *xdswrites.Patch) {
	if patch != nil && p.unlocated[patch.Module] == "" {
		p.unlocated[patch.Module] = fmt.Sprintf("translator %s may edit Envoy resources differently, and its guards cannot be compared", patch.Module)
	}
}

func (p patchPair) unlocatedChanges() []Change {
	changes := []Change{}
	for _, name := range slices.Sorted(maps.Keys(p.unlocated)) {
		changes = append(changes, Change{Kind: Weakened, Responsible: []snapshot.Ref{}, Message: p.unlocated[name]})
	}
	return changes
}

// areEqual reports whether both sides have the same patches on the same owners.
func (p patchPair) areEqual() bool { return p.digests[0] == p.digests[1] }

// keyOn identifies the patches of a connection, whose filter chains can be those of other listeners too.
func (p patchPair) keyOn(c *connection) string {
	if !c.hasPatches() {
		return ""
	}
	return fmt.Sprint(p.digests, c.next.listener.Name)
}

// checkUnrouted compares the patches of a connection without routes. A platform's repository can have only the Gateway.
func (p patchPair) checkUnrouted(c *connection) {
	if !c.hasPatches() || !c.bothHTTP() {
		return
	}
	for r := range ir.AllRoutes([]*ir.RouteConfig{c.next.config}) {
		if servesContent(r) {
			return
		}
	}
	p.addUnlocated(xdswrites.Difference(c.base.connectionPatches(), c.next.connectionPatches()))
}

func (c *connection) hasPatches() bool { return c.base.patches != nil || c.next.patches != nil }

// onHosts returns the connection for the requests of two virtual hosts. was may be nil.
func (c *connection) onHosts(was, now *ir.VirtualHost) *connection {
	if !c.hasPatches() {
		return c
	}
	paired := *c
	paired.base.host = cmp.Or(was, &ir.VirtualHost{}).Name
	paired.next.host = now.Name
	return &paired
}

// connectionPatches returns those of the listener, the filter chain and its route configuration.
func (s side) connectionPatches() []*xdswrites.Patch {
	if s.patches == nil || s.chain == nil {
		return nil
	}
	return s.patches.OnConnection(s.listener.Name, s.chain)
}

// routePatches returns those of the virtual host and of one of its routes. r is nil for a TCP chain.
func (s side) routePatches(r *ir.Route) []*xdswrites.Patch {
	if s.patches == nil || r == nil {
		return nil
	}
	return s.patches.OnRoute(s.config.Name, s.host, r)
}

// guardingPatches returns the routePatches that can reject a request.
func (s side) guardingPatches(r *ir.Route) []*xdswrites.Patch { return onlyUnlisted(s.routePatches(r)) }

func onlyUnlisted(patches []*xdswrites.Patch) []*xdswrites.Patch {
	return slices.DeleteFunc(patches, func(p *xdswrites.Patch) bool { return !p.IsUnlisted() })
}

// mayServeByPatch reports whether a patch can have turned a redirect or an error response into a route to a backend.
func (s side) mayServeByPatch(r *ir.Route) bool { return len(s.guardingPatches(r)) > 0 }

// patchWeakening compares the patches on the ways of two routes. Both are nil for a TCP chain.
func (c *connection) patchWeakening(was, now *ir.Route) *strength.Weakening {
	if !c.hasPatches() {
		return nil
	}
	var patch *xdswrites.Patch
	if c.betweenRoutes {
		patch = c.patchBetweenRoutes(was, now)
	} else {
		patch = cmp.Or(
			xdswrites.Difference(c.base.connectionPatches(), c.next.connectionPatches()),
			xdswrites.Difference(c.base.routePatches(was), c.next.routePatches(now)),
			c.backendPatchDifference(was, now),
			c.serverPatchDifference(was, now),
		)
	}
	if patch == nil {
		return nil
	}
	origins := c.origins()
	if now != nil {
		origins = originsOf(was, now)
	}
	return &strength.Weakening{Guard: strength.Patch, Replaced: true, Origins: origins, Detail: fmt.Sprintf("translator %s patches %s differently", patch.Module, patch.Field())}
}

// patchBetweenRoutes compares a route with a peer that gets other requests, such as a new /search with /admin. Two routes usually
// differ in settings such as timeouts, so it compares only the patches that can guard, or turn off a guard.
func (c *connection) patchBetweenRoutes(peer, route *ir.Route) *xdswrites.Patch {
	if patch := xdswrites.Difference(c.base.guardingPatches(peer), c.next.guardingPatches(route)); patch != nil {
		return patch
	}
	// A backend can trust a header that the peer's patch sets, and a client could send that header through the other route.
	services := c.next.services(route)
	sharesBackend := slices.ContainsFunc(c.base.services(peer), func(s string) bool { return slices.Contains(services, s) })
	for _, patch := range c.base.routePatches(peer) {
		covers := func(p *xdswrites.Patch) bool { return p.CoversHeaderOf(patch) }
		if sharesBackend && patch.ChangesRequestHeader() && !slices.ContainsFunc(c.next.routePatches(route), covers) {
			return patch
		}
	}
	return nil
}

// backendPatchDifference returns a patch of a backend on one side that no backend on the other side is patched like.
func (c *connection) backendPatchDifference(was, now *ir.Route) *xdswrites.Patch {
	// A new rule for /api takes requests from the backend of /. That backend's load balancing or TLS has rejected none of them.
	isOtherRule := now != nil && matchID(&was.Match) != matchID(&now.Match) && !listutil.Subset(c.next.services(now), c.base.services(was))
	patchesOf := func(s side, r *ir.Route) (lists [][]*xdswrites.Patch) {
		for _, cluster := range xdswrites.Backends(s.chain, r) {
			patches := s.patches.OnClusters(cluster)
			if isOtherRule {
				patches = onlyUnlisted(patches)
			}
			lists = append(lists, patches)
		}
		return lists
	}
	old, current := patchesOf(c.base, was), patchesOf(c.next, now)
	return cmp.Or(firstWithoutEqual(old, current), firstWithoutEqual(current, old))
}

// firstWithoutEqual returns a patch by which one of the lists differs from all others, or nil.
func firstWithoutEqual(lists, others [][]*xdswrites.Patch) *xdswrites.Patch {
	for _, list := range lists {
		isEqual := func(other []*xdswrites.Patch) bool { return xdswrites.Difference(list, other) == nil }
		if len(others) > 0 && !slices.ContainsFunc(others, isEqual) {
			return xdswrites.Difference(list, others[0])
		}
	}
	return nil
}

// serverPatchDifference compares the guards' servers that both ways have. A new guard allows no further request, and a
// lost one is reported as a guard.
func (c *connection) serverPatchDifference(was, now *ir.Route) *xdswrites.Patch {
	for _, old := range xdswrites.GuardServers(c.base.chain, was) {
		for _, current := range xdswrites.GuardServers(c.next.chain, now) {
			if c.base.service(old) != c.next.service(current) {
				continue
			}
			if patch := xdswrites.Difference(c.base.patches.OnClusters(old), c.next.patches.OnClusters(current)); patch != nil {
				return patch
			}
		}
	}
	return nil
}

// comparePatchedResponse is compareRoute for the patches of a route that does not forward in the IR.
func (c *connection) comparePatchedResponse(was *rule, now *ir.Route) (Widening, bool) {
	if !c.next.mayServeByPatch(now) {
		return Widening{}, false
	}
	for _, old := range was.routes {
		if weakening := c.patchWeakening(old, now); weakening != nil {
			return Widening{Kind: Weakened, Weakenings: []strength.Weakening{*weakening}, Route: now, Origins: now.Origins, Baseline: old, BaselineOrigins: old.Origins}, true
		}
	}
	return Widening{}, false
}
