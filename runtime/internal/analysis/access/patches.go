package access

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/xdswrites"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file compares the patches of the phase xds. A patch that is not harmless is an opaque guard: access may widen if one
// request passes other patches than before, whether it gains or loses one.

// patchPair has the patches of both sides that are compared request by request. The zero value has none.
type patchPair struct {
	base, next *xdswrites.Index
	digests    [2]string
	// unknown has a message for each translator whose change concerns no particular request.
	unknown map[string]string
}

func comparePatches(old, now *translators.Result) patchPair {
	was, is := xdswrites.NewIndex(old), xdswrites.NewIndex(now)
	p := patchPair{unknown: map[string]string{}}
	isEdited := editedTranslators(old, now, was, is)
	// The input can lack the routes that an edited translator opens, so it counts once, and is left out of the comparison.
	for _, patch := range slices.Concat(was.All(), is.All()) {
		if patch.MayWiden() && isEdited[patch.Module] {
			p.addUnknown(patch)
		}
	}
	isCompared := func(patch *xdswrites.Patch) bool { return patch.MayWiden() && !isEdited[patch.Module] }
	p.base = was.Select(isCompared)
	p.next = is.Select(isCompared)
	p.digests = [2]string{p.base.Digest(), p.next.Digest()}
	p.addUnknown(xdswrites.Difference(p.base.Ownerless(), p.next.Ownerless()))
	for o := range now.Snapshot.List(xdswrites.KindTranslator) {
		if xdswrites.IsIgnored(o) && !xdswrites.IsIgnored(old.Snapshot.Get(o.GroupKind(), o.Namespace, o.Name)) {
			p.unknown[o.Ref.String()] = fmt.Sprintf("%s gets the annotation %s, so tests and replays no longer see its patches", o.Ref, xdswrites.IgnoreAnnotation)
		}
	}
	return p
}

// editedTranslators reports for each translator that has patches whether its code, its configuration or its Translator differs.
func editedTranslators(old, now *translators.Result, was, is *xdswrites.Index) map[string]bool {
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
		hasOtherVersion := both[0] != both[1] && (writesOnBothSides || hasSameObjects(old, now))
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

// addUnknown keeps the first field of each translator. patch may be nil.
func (p patchPair) addUnknown(patch *xdswrites.Patch) {
	if patch != nil && p.unknown[patch.Module] == "" {
		p.unknown[patch.Module] = fmt.Sprintf("translator %s may edit Envoy resources differently, and its guards cannot be compared", patch.Module)
	}
}

func (p patchPair) unknownChanges() []Change {
	changes := []Change{}
	for _, name := range slices.Sorted(maps.Keys(p.unknown)) {
		changes = append(changes, Change{Kind: Weakened, Responsible: []snapshot.Ref{}, Message: p.unknown[name]})
	}
	return changes
}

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
	p.addUnknown(xdswrites.Difference(c.base.connectionPatches(), c.next.connectionPatches()))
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
func (c *connection) patchWeakening(was, now *ir.Route) *Weakening {
	if !c.hasPatches() {
		return nil
	}
	var patch *xdswrites.Patch
	if c.betweenRoutes {
		patch = c.patchBetweenRoutes(was, now)
	} else {
		patch = cmp.Or(xdswrites.Difference(c.base.connectionPatches(), c.next.connectionPatches()),
			xdswrites.Difference(c.base.routePatches(was), c.next.routePatches(now)), c.backendPatchDifference(was, now), c.serverPatchDifference(was, now))
	}
	if patch == nil {
		return nil
	}
	origins := c.origins()
	if now != nil {
		origins = originsOf(was, now)
	}
	return &Weakening{Guard: Patch, Replaced: true, Origins: origins, Detail: fmt.Sprintf("translator %s patches %s differently", patch.Module, patch.Field())}
}

// patchBetweenRoutes compares only the patches that can guard, or turn off a guard. Other routes have other settings as a rule.
func (c *connection) patchBetweenRoutes(other, own *ir.Route) *xdswrites.Patch {
	if patch := xdswrites.Difference(c.base.guardingPatches(other), c.next.guardingPatches(own)); patch != nil {
		return patch
	}
	services := c.next.services(own)
	sharesBackend := slices.ContainsFunc(c.base.services(other), func(s string) bool { return slices.Contains(services, s) })
	for _, patch := range c.base.routePatches(other) {
		covers := func(p *xdswrites.Patch) bool { return p.CoversHeaderOf(patch) }
		if sharesBackend && patch.ChangesRequestHeader() && !slices.ContainsFunc(c.next.routePatches(own), covers) {
			return patch
		}
	}
	return nil
}

// backendPatchDifference returns a patch of a backend on one side that no backend on the other side is patched like.
func (c *connection) backendPatchDifference(was, now *ir.Route) *xdswrites.Patch {
	// A new rule for /api takes requests from the backend of /. That backend's load balancing or TLS has rejected none of them.
	isOtherRule := now != nil && matchID(&was.Match) != matchID(&now.Match) && !subset(c.next.services(now), c.base.services(was))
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

// serverPatchDifference compares the guards' servers that both ways have. A new guard admits nothing, and a lost one counts itself.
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
			return Widening{Kind: Weakened, Weakenings: []Weakening{*weakening}, Route: now, Origins: now.Origins, Baseline: old, BaselineOrigins: old.Origins}, true
		}
	}
	return Widening{}, false
}
