package bypass

import (
	"cmp"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/literalpath"
	"github.com/chancery-gateway/chancery/translators/internal/pass/attach"
	"github.com/chancery-gateway/chancery/translators/internal/re2size"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// The regular expression .*\.js takes /admin/a.js from a guarded /admin, and a rule that strips /shop forwards /shop/admin as
// /admin. Such a heir is preceded by a copy of itself that has the guards, and matches only those requests. If /admin/public is an
// exception to the guard, a copy for that path comes first, without the guards. The copies have the order of their rules.

var codeOverlap = snapshot.Closed.Code("CH-ATTACH-720", "A rule cannot inherit the guards that it overlaps",
	"A regular expression, or a rewrite that strips a prefix, takes requests of a guarded rule to the same Service. It normally inherits the "+
		"guards for those requests. Here, the host would need too many routes for that, or a regular expression above regex_max_size. "+
		"The rule therefore responds with 503.",
	"Give the rule a guard, or narrow its match so that it does not overlap the guarded rule.")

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

// withCopies returns the routes of all rules, each after its copies.
func (t *overlapTable) withCopies() (routes []*ir.Route) {
	index := newOverlapIndex(t.rules)
	room := map[string]int{}
	for _, r := range t.rules {
		room[r.namespace()] = cmp.Or(room[r.namespace()], spareCopies) + copiesPerRoute
	}
	for i, heir := range t.rules {
		var overlaps []overlap
		if heir.inheritsInPart() {
			overlaps = t.overlapsOf(i, index, room[heir.namespace()])
		}
		copies, missed := t.copiesFor(heir, overlaps, room)
		if missed != nil {
			routes = append(routes, t.closeHeir(heir, missed).Route)
			continue
		}
		for _, copied := range copies {
			if len(routes) == 0 || !sameMatch(routes[len(routes)-1], copied) { // An Ingress has two routes for a path.
				routes = append(routes, copied)
			}
		}
		routes = append(routes, heir.Route)
	}
	return routes
}

// copiesFor returns the copies of a heir, or else a guarded rule whose overlap exceeds a limit. It takes them from the namespace's room.
func (t *overlapTable) copiesFor(heir *rule, overlaps []overlap, room map[string]int) (copies []*ir.Route, missed *rule) {
	for _, o := range overlaps {
		var copied *rule
		if room[heir.namespace()] > 0 {
			room[heir.namespace()]--
			copied = t.copyFor(heir, o)
		}
		switch {
		case copied != nil:
			copies = append(copies, copied.Route)
		case o.isGuarded():
			return nil, t.rules[o.position]
		}
	}
	return copies, nil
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
	return t.remember(inheritance{heir: heir, from: from}, func() *heirRoute {
		message := fmt.Sprintf("the rule for %q takes requests of the guarded rule for %q to the same Service, and cannot inherit its guards; "+
			"it responds with 503", heir.Match.Path, from.Match.Path)
		closed := &rule{}
		closed.Route = heir.Closed(http.StatusServiceUnavailable, false).Because(ir.ReasonInvalidRoute)
		return &heirRoute{closed, []snapshot.Diagnostic{
			{Severity: snapshot.Error, Code: codeOverlap, Object: heir.Origins[0], Message: message, Help: codeOverlap.Cure},
		}}
	})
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

// copyFor returns the heir for the requests of one overlap, or nil if that needs too large a regular expression.
func (t *overlapTable) copyFor(heir *rule, o overlap) *rule {
	from := t.rules[o.position]
	return t.remember(inheritance{heir, from, o.paths.Path}, func() *heirRoute {
		within := t.conditionsFor(o)
		if within == nil {
			return &heirRoute{}
		}
		added := from.addedTo(heir)
		if heir.host != "" && heir.host == from.host {
			added = slices.DeleteFunc(added, requiresHost)
		}
		m := heir.Match
		m.Headers = slices.Concat(m.Headers, added, within)
		conditions := ir.Match{Headers: m.Headers, Query: without(from.Match.Query, m.Query)}
		if o.isGuarded() {
			conditions = withQuerySpellings(conditions, t.overlaps.limit)
		}
		m.Headers, m.Query = conditions.Headers, slices.Concat(m.Query, conditions.Query)
		made := t.inherit(heir, m, o.guards)
		made.rule.Role = ir.RoleCopy
		made.rule.Features = withCallbacksOf(from, heir, made.rule.Features)
		return made
	})
}

// pathsKey identifies a result of conditionsFor.
type pathsKey struct {
	kind                  ir.PathKind
	path                  string
	ignoreCase, isGuarded bool
}

// conditionsFor returns the header conditions for the paths of an overlap, or nil if they are too large. A guard covers all
// spellings of its path, and an exception only its own.
func (p *overlapPass) conditionsFor(o overlap) []ir.ValueMatch {
	key := pathsKey{o.paths.PathKind, o.paths.Path, o.paths.IgnoreCase, o.isGuarded()}
	if known, ok := p.overlaps.conditions[key]; ok {
		return known
	}
	plain := plainPattern(o.paths)
	patterns := []string{plain}
	if o.isGuarded() {
		patterns = guardedPatterns(&o.paths, p.overlaps.limit)
	}
	var conditions []ir.ValueMatch
	if patterns != nil && re2size.FitsWithQuery(patterns[0], p.overlaps.limit) {
		conditions = onTarget(patterns...)
		conditions[0].Within = o.paths.Path
	}
	for i := range conditions {
		conditions[i].Plain = plain + ir.AnyQuery
	}
	p.overlaps.conditions[key] = conditions
	return conditions
}

// withCallbacksOf gives inherited logins the paths that they have on their own rule. The defaults for the heir's match would
// reach no route with the login.
func withCallbacksOf(from, heir *rule, features []*ir.Feature) []*ir.Feature {
	return ir.Replace(features, func(f *ir.Feature) *ir.Feature {
		if f.OIDC == nil || ir.ContainsEqual(heir.Features, f) {
			return f
		}
		login := *f
		login.OIDC = new(*f.OIDC)
		login.OIDC.RedirectPath, login.OIDC.LogoutPath = f.OIDC.Paths(&from.Match)
		return &login
	})
}

// plainPattern returns a regular expression for paths in only their own spelling.
func plainPattern(paths ir.Match) string {
	if paths.PathKind == ir.PathRegex {
		return "(?:" + paths.Path + ")"
	}
	pattern := regexp.QuoteMeta(literalpath.Start(&paths))
	if paths.IgnoreCase {
		pattern = "(?i)" + pattern
	}
	switch paths.PathKind {
	case ir.PathPrefix:
		pattern += ".*"
	case ir.PathSegments:
		pattern += "(?:/.*)?"
	}
	return pattern
}
