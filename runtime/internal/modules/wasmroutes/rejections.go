package wasmroutes

import (
	"net/http"
	"regexp"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// recordRejections gives their role to the routes that a module adds for requests such as //admin, after a guarded /admin. Reports
// leave those out, because they come and go with the guard. A module cannot set the role, so it follows from what the route does.
func recordRejections(routes []placedRoute) {
	for i := 1; i < len(routes); i++ {
		if rejectsSpellingsOf(routes[i-1].Route, routes[i].Route) {
			routes[i].Route.Role = ir.RoleRejection
		}
	}
}

// rejectsSpellingsOf is false for a 400 that hides a path of its own, such as /internal.
func rejectsSpellingsOf(rule, r *ir.Route) bool {
	isBadRequest := r.Own && r.Direct != nil && r.Direct.Status == http.StatusBadRequest
	if !isBadRequest || r.Match.PathKind != ir.PathRegex || r.Match.CommonPrefix() != "/" {
		return false
	}
	if rule.Match.PathKind == ir.PathRegex { // It has no example of a path.
		return true
	}
	matches, err := regexp.MatchString("^(?:"+r.Match.Path+")$", "/"+rule.Match.Path)
	return err == nil && matches
}
