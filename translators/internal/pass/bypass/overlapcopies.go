package bypass

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/literalpath"
	"github.com/chancery-gateway/chancery/translators/internal/pass/attach"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// The regular expression .*\.js takes /admin/a.js from a guarded /admin, and a rule that strips /shop forwards /shop/admin as
// /admin. Such a heir is preceded by a copy of itself that has the guards, and matches only those requests. If /admin/public is an
// exception to the guard, a copy for that path comes first, without the guards. The copies have the order of their rules.
// This file finds the overlaps, and overlapgroups.go lists many of them in one copy.

var codeOverlap = snapshot.Closed.Code("CH-ATTACH-720", "A rule cannot inherit the guards that it overlaps",
	"A regular expression, or a rewrite that strips a prefix, takes requests of a guarded rule to the same Service. It normally inherits the "+
		"guards for those requests. Here, the host would need too many routes for that, or a regular expression above regex_max_size. "+
		"The rule therefore responds with 503.",
	"Give the rule a guard that rejects anonymous clients, or narrow its match so that it does not overlap the guarded rule.")

// A namespace gets copiesPerRoute copies for each of its routes on a virtual host, and spareCopies. It cannot use up those of another.
const (
	copiesPerRoute = 4
	spareCopies    = 2000
)

// overlap is the part of a heir's requests that the rule at a position would take. It has no guards if that is an exception.
type overlap struct {
	position int
	paths    ir.Match
	guards   []attach.RuleGuard
}

func (o overlap) isGuarded() bool { return len(o.guards) > 0 }

// copySet has the copies for a list of rules. The virtual hosts that differ only in unrelated rules share it, as those below a
// wildcard host often do.
type copySet struct {
	key string
	// routes replace each heir that has copies or is closed.
	routes map[*rule][]*ir.Route
	made   []*heirRoutes
}

// copyInputs returns the rules of a virtual host on which its copies depend, the room of each namespace, and a key for both.
func copyInputs(all []*rule) (rules []*rule, room map[string]int, _ string) {
	room = map[string]int{}
	for _, r := range all {
		room[r.namespace()] = cmp.Or(room[r.namespace()], spareCopies) + copiesPerRoute
	}
	rules = relevantRules(all)
	var key []byte
	for _, r := range rules {
		key = binary.AppendUvarint(key, uint64(r.id))
		key = binary.AppendUvarint(key, uint64(room[r.namespace()]))
	}
	return rules, room, string(key)
}

// copiesOf returns the copies for the rules of a virtual host.
func (p *overlapPass) copiesOf(all []*rule) *copySet {
	rules, room, key := copyInputs(all)
	if set := cmp.Or(p.sets[key], p.overlaps.sets[key]); set != nil {
		return set
	}
	set := &copySet{key: key, routes: map[*rule][]*ir.Route{}}
	t := &overlapTable{overlapPass: p, rules: rules}
	index := newOverlapIndex(rules)
	for i, heir := range rules {
		if heir.inheritsInPart() && !p.overlaps.unbuilt[heir.Origins[0]] {
			set.routes[heir] = t.withCopies(i, index, room)
		}
	}
	set.made = t.made
	p.sets[set.key] = set
	return set
}

// relevantRules returns the heirs, the guarded rules, and the rules below those, which can be exceptions. It is empty without a heir.
func relevantRules(all []*rule) []*rule {
	if !slices.ContainsFunc(all, (*rule).inheritsInPart) {
		return nil
	}
	var guarded []int
	for i, r := range all {
		if len(r.Guards) > 0 {
			guarded = append(guarded, i)
		}
	}
	index := ir.NewPathIndex(map[string][]int{allHosts: guarded}, func(i int) string { return strings.ToLower(all[i].start) })
	return slices.DeleteFunc(slices.Clone(all), func(r *rule) bool {
		for range index.Above(allHosts, strings.ToLower(r.start)) {
			return false
		}
		return !r.inheritsInPart()
	})
}

// withCopies returns the heir at a position after its copies, or closed if they exceed a limit. It takes them from the room of the
// heir's namespace.
func (t *overlapTable) withCopies(at int, index overlapIndex, room map[string]int) (routes []*ir.Route) {
	heir, earlier := t.rules[at], len(t.made)
	namespace := heir.namespace()
	// No copy lists more paths than the size limit, so further overlaps cannot fit.
	overlaps := t.overlapsOf(at, index, room[namespace]*int(t.overlaps.limit))
	for _, g := range t.groupsOf(heir, overlaps) {
		var made *heirRoutes
		if room[namespace] > 0 {
			made = t.copiesFor(heir, g)
		}
		fits := made != nil && len(made.rules) <= room[namespace]
		if g.isGuarded() && (!fits || made.isIncomplete) {
			t.made = t.made[:earlier]
			return []*ir.Route{t.closeHeir(heir, t.rules[g.position]).Route}
		}
		if !fits {
			continue // Without an exception, its path has the guard.
		}
		room[namespace] -= len(made.rules)
		for _, copied := range made.rules {
			routes = append(routes, copied.Route)
		}
	}
	return append(routes, heir.Route)
}

func (r *rule) inheritsInPart() bool {
	takesGuardedPaths := r.Match.PathKind == ir.PathRegex || slices.ContainsFunc(r.moves, literalpath.Move.StripsPrefix)
	return takesGuardedPaths && mayInherit(r.Route) && !r.takesOnlyPreflights()
}

// takesOnlyPreflights reports whether the rule is for OPTIONS, with which a browser sends no credentials.
func (r *rule) takesOnlyPreflights() bool {
	return slices.Contains(r.Match.Headers, ir.ValueMatch{Name: ":method", Kind: ir.ValueExact, Value: http.MethodOptions})
}

// closeHeir replaces a heir that would serve requests of a rule without its guards.
func (t *overlapTable) closeHeir(heir, from *rule) *rule {
	return t.remember(inheritance{heir: heir, from: from}, func(made *heirRoutes) {
		message := fmt.Sprintf("the rule for %q takes requests of the guarded rule for %q to the same Service, and cannot inherit its guards; "+
			"it responds with 503", heir.Match.Path, from.Match.Path)
		closed := &rule{}
		closed.Route = heir.Closed(http.StatusServiceUnavailable, false).Because(ir.ReasonInvalidRoute)
		made.rules = []*rule{closed}
		made.diagnostics = []snapshot.Diagnostic{{Severity: snapshot.Error, Code: codeOverlap, Object: heir.Origins[0], Message: message, Help: codeOverlap.Cure}}
	}).rules[0]
}

// overlapsOf returns the overlaps of the heir at a position, in the order in which their rules would take a request. It may stop
// once it has more than limit.
func (t *overlapTable) overlapsOf(at int, index overlapIndex, limit int) (all []overlap) {
	heir := t.rules[at]
	for _, move := range slices.Backward(heir.moves) {
		if move.StripsPrefix() {
			all = append(all, t.overlapsAfter(&move, at, index, limit)...)
		}
	}
	if heir.Match.PathKind == ir.PathRegex {
		all = append(all, t.overlapsAfter(nil, at, index, limit)...)
	}
	return all
}

// overlapsAfter compares the paths that a move produces. With nil, it compares those that the client sends.
func (t *overlapTable) overlapsAfter(move *literalpath.Move, at int, index overlapIndex, limit int) (found []overlap) {
	heir := t.rules[at]
	for _, i := range index.guardedFor(heir, move) {
		from := t.rules[i]
		if move == nil && i < at { // The guarded rule takes its requests first.
			continue
		}
		guards := t.inheritable(heir, from)
		for _, paths := range guardedPaths(from, guards, move) {
			if taken, ok := heir.takes(paths, move); ok {
				found = append(found, overlap{i, taken, guards})
				found = append(found, t.exceptions(heir, i, paths, move, index)...)
			}
		}
		if len(found) > limit {
			found = inOrder(found)
		}
		if len(found) > limit {
			break
		}
	}
	return inOrder(found)
}

// inOrder sorts overlaps by their rules, and removes an exception that several guarded rules have.
func inOrder(overlaps []overlap) []overlap {
	slices.SortStableFunc(overlaps, func(a, b overlap) int { return a.position - b.position })
	return slices.CompactFunc(overlaps, func(a, b overlap) bool { return a.position == b.position && a.paths.Path == b.paths.Path })
}

// guardedPaths returns the paths of a rule that the guards protect. After a move, those are the paths that its backend receives.
func guardedPaths(from *rule, guards []attach.RuleGuard, move *literalpath.Move) (paths []ir.Match) {
	own := from.paths
	if move != nil && !from.keepsPaths() {
		if len(from.moves) == 0 {
			return nil
		}
		own = ir.Match{PathKind: ir.PathSegments, Path: from.moves[0].To}
	}
	if slices.ContainsFunc(guards, func(g attach.RuleGuard) bool { return g.OfWholeRule }) {
		paths = append(paths, own)
	}
	for _, g := range guards {
		for _, prefix := range g.RestrictedPaths() {
			if m, _ := ir.RestrictedMatch(prefix); m.MayOverlap(&own) {
				paths = append(paths, *m)
			}
		}
	}
	return paths
}

// takes returns the client's paths with which the heir reaches the given ones from outside, after a move that may be nil.
func (r *rule) takes(paths ir.Match, move *literalpath.Move) (_ ir.Match, ok bool) {
	start := literalpath.Start(&paths)
	switch {
	case move != nil && paths.PathKind == ir.PathRegex:
		paths.Path = regexp.QuoteMeta(strings.TrimSuffix(move.From, move.To)) + "(?:" + beforeQuery(paths.Path) + ")"
		return paths, strings.HasSuffix(move.From, "/") && literalpath.HasPrefixFold(start, move.To)
	case move != nil:
		paths.Path, ok = move.ClientPath(paths.Path)
		return paths, ok
	case paths.PathKind == ir.PathRegex || matchesAllPaths(&paths):
		return paths, false
	}
	startsOutside := len(r.start) < len(start) && literalpath.HasPrefixFold(start, r.start)
	return paths, startsOutside
}

// exceptions returns the overlaps with the earlier, open rules that take some of the guarded paths of the rule at a position.
func (t *overlapTable) exceptions(heir *rule, at int, guarded ir.Match, move *literalpath.Move, index overlapIndex) (found []overlap) {
	from := t.rules[at]
	for _, i := range index.related(heir, literalpath.Start(&guarded)) {
		r := t.rules[i]
		// A regular expression on :path could match the query instead of the path, which would open the guarded path.
		isLiteral := r.paths.PathKind != ir.PathRegex && r.Match.Fraction == nil
		if i >= at || !isLiteral || r.Own || isBlocked(r.Route) || !literalpath.HasPrefixFold(r.start, from.start) {
			continue
		}
		isOpen := !slices.ContainsFunc(r.Guards, func(g attach.RuleGuard) bool { return !heir.Has(g.ID) })
		// A redirect, or a rule for another Service, does not publish the path of this one.
		isComparable := shareService(r.services, heir.services) && (move == nil || r.keepsPaths())
		taken, ok := heir.takes(r.paths, move)
		if ok && isOpen && isComparable && t.policies.MayAffect(r.namespace(), from.namespace()) {
			found = append(found, overlap{position: i, paths: taken})
		}
	}
	return found
}

func (r *rule) keepsPaths() bool {
	return !r.rewrites || (len(r.moves) > 0 && r.moves[0].From == r.moves[0].To)
}
