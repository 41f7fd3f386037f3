package serving

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// pathKey normalizes a route's path. If one route covers another, its key is a prefix of the other's.
func pathKey(r *ir.Route) string { return strings.TrimRight(r.Match.CommonPrefix(), "/") }

// scope holds the path keys of the routes that were added to a table or removed from it.
type scope []string

// wholeTable is the scope that affects every route.
var wholeTable = scope{""}

// maxScope is the number of differences above which a whole table is evaluated.
const maxScope = 32

// changedPaths returns the scope of the differences between two lists of routes.
func changedPaths(old, now []*ir.Route) (s scope) {
	for change := range ir.DiffRoutes(old, now) {
		if len(s) == maxScope || isCloser(change.Route) {
			return wholeTable
		}
		s = append(s, pathKey(change.Route))
	}
	return s
}

// affects reports whether a changed route may be, or may cover, a route with the key.
func (s scope) affects(key string) bool {
	return slices.ContainsFunc(s, func(changed string) bool { return strings.HasPrefix(key, changed) })
}

// needs reports whether a route with the key may cover an affected route.
func (s scope) needs(key string) bool {
	return s.affects(key) || slices.ContainsFunc(s, func(changed string) bool { return strings.HasPrefix(changed, key) })
}

// isProbeExclusion reports whether the front end added an inverted condition to keep a probe's path from a user's route. The
// probe then gets those requests, so they do not make the narrow route reachable.
func isProbeExclusion(c ir.ValueMatch, wide, narrow *ir.Route) bool {
	path, endsInQuery := strings.CutSuffix(c.Value, "?")
	withAnyQuery := c.Kind == ir.ValuePrefix && endsInQuery
	isOnePath := c.Kind == ir.ValueExact || withAnyQuery
	return c.Name == ":path" && isOnePath && len(wide.Origins) > 0 && path != narrow.Match.Path
}
