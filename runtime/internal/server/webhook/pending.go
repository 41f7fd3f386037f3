package webhook

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
)

var awaited = map[snapshot.Missing]string{
	snapshot.MissingGuard:   "a RoutePolicy or another object supplies the guard",
	snapshot.MissingSetting: "a RoutePolicy or another object supplies the setting",
	snapshot.MissingModule:  "the translator is live",
}

// deferErrors turns the errors that the arrival of another object can fix into warnings, because objects arrive in any order.
// They stay errors if the edit stops a route that is served.
func deferErrors(diagnostics []snapshot.Diagnostic, stopsRoute func() bool) {
	pending := func(d snapshot.Diagnostic) bool { return d.Severity == snapshot.Error && d.Missing != 0 }
	if !slices.ContainsFunc(diagnostics, pending) {
		return
	}
	stops := stopsRoute()
	for i := range diagnostics {
		switch d := &diagnostics[i]; {
		case !pending(*d):
		case stops:
			d.Help = strings.TrimSuffix("this update would stop a served route; apply it after "+awaited[d.Missing]+"; "+d.Help, "; ")
		default:
			d.Severity, d.Help = snapshot.Warning, strings.TrimSuffix("not served until "+awaited[d.Missing]+"; "+d.Help, "; ")
		}
	}
}
