package attach

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/literalpath"
	"github.com/chancery-gateway/chancery/translators/internal/re2size"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// CodeRestrictedRewrite warns about a rewrite that bypasses restrictedPaths.
var CodeRestrictedRewrite = snapshot.Notice.Code("CH-ATTACH-120", "A rewrite reaches a restricted path",
	"restrictedPaths compares the client's path, and follows only a rewrite that strips a literal prefix. This route has another rewrite, "+
		"which turns a path that is not restricted into a restricted one, so any of its clients reaches that.",
	"Add the prefix that the warning's help names to restrictedPaths.prefixes in any RoutePolicy of the route, or change the rewrite.")

// restrictRewrittenPaths adds /shop/metrics to a restriction of /metrics, if the route strips /shop. The caller must own r.
func (p *pass) restrictRewrittenPaths(r *ir.Route) {
	if !slices.ContainsFunc(r.Features, (*ir.Feature).RestrictsPaths) {
		return
	}
	moves := literalpath.RewriteOf(r).Moves()
	r.Features = ir.Replace(r.Features, func(f *ir.Feature) *ir.Feature {
		if !f.RestrictsPaths() {
			return f
		}
		added := strippedTo(f.RestrictedPaths, moves, p.linked.Bootstrap.RegexLimit())
		if len(added) == 0 {
			return f
		}
		out := *f
		out.RestrictedPaths = &ir.RestrictedPaths{Prefixes: slices.Concat(f.RestrictedPaths.Prefixes, added), Allow: f.RestrictedPaths.Allow}
		return &out
	})
}

// strippedTo returns the unrestricted prefixes that become restricted ones when a move strips their start.
func strippedTo(restricted *ir.RestrictedPaths, moves []literalpath.Move, limit uint32) (prefixes []string) {
	for _, move := range moves {
		for _, prefix := range restricted.Prefixes {
			path, isBelow := move.ClientPath(prefix)
			m, isValid := ir.RestrictedMatch(path)
			isNew := isBelow && move.StripsPrefix() && !restricted.Covers(path)
			if isNew && isValid && re2size.FitsWithQuery(m.PathSpellings(), limit) { // Otherwise checkRestrictedRewrite warns.
				prefixes = append(prefixes, path)
			}
		}
	}
	return prefixes
}

func (p *pass) checkRestrictedRewrite(a *attachedRoute) {
	path, forwarded := a.route.RewrittenToRestricted()
	if path == "" {
		return
	}
	if o := p.get(a.route.Origins[0]); o != nil {
		message := fmt.Sprintf("%s is not restricted, but the backend receives it as the restricted path %s", path, forwarded)
		help := "add " + prefixToList(a.route, path, forwarded) + " to restrictedPaths.prefixes in a RoutePolicy for this route, or change the rewrite"
		// The pattern of an HTTPRoute's ReplacePrefixMatch has none of these characters.
		if regex := a.route.Forward.RegexRewrite; regex != nil && strings.ContainsAny(regex.Pattern, "([+") {
			help += "; a pattern with a variable part, such as /v[0-9]+/, has more paths than a list can cover"
		}
		a.diagnostics = append(a.diagnostics, o.About(snapshot.Warning, CodeRestrictedRewrite, "", message, help))
	}
}

// prefixToList removes the segments that the client chooses below the restricted prefix. Listing the example /shop/metrics/x.css
// would end the warning, and leave the rest of /shop/metrics open.
func prefixToList(r *ir.Route, path, forwarded string) string {
	matched := strings.TrimSuffix(r.Match.CommonPrefix(), "/")
	for {
		end := strings.LastIndex(path, "/")
		if end <= 0 || end < len(matched) {
			return path
		}
		parent, keepsSegment := strings.CutSuffix(forwarded, path[end:])
		restrictsParent := func(f *ir.Feature) bool { return f.RestrictedPaths.Covers(parent) }
		if !keepsSegment || !slices.ContainsFunc(r.Features, restrictsParent) {
			return path
		}
		path, forwarded = path[:end], parent
	}
}
