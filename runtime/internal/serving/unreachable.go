package serving

import (
	"fmt"
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var codeUnreachable = snapshot.Notice.Code("CH-LINK-036", "Route is never reached",
	"An earlier route matches all requests of this route, or none of its Hosts forwards them. Only `chancery check` prints this note. In a cluster, see the route's status.",
	"Remove the route, or change the match or precedence of one of the routes. If no other route is named, check the route's Host and Listener.")

const (
	notForwardedMessage = "no listener forwards its requests"
	notForwardedHelp    = "check that a Listener selects its Host, and that the Host does not only redirect or reject them"
)

// Unreachable returns a note for each valid HTTP route that receives no requests. The stage that rejects or closes a route reports
// that itself. owns reports whether an object belongs to this installation.
func (e *Explainer) Unreachable(owns func(*snapshot.Object) bool) (notes []snapshot.Diagnostic) {
	t := &e.t
	for ref, routes := range t.tables.objects {
		o := t.get(ref)
		if o == nil || !ref.IsRoute() {
			continue
		}
		note := func(path, message, help string) {
			notes = append(notes, o.About(snapshot.Info, codeUnreachable, path, message, help))
		}
		for _, f := range t.tables.usage(o, t.program).unreachable {
			help := "remove this route, or change the match or precedence of one of the two"
			if f.reason == NotAttached {
				help = "change the route's host, or create a Host for it"
			}
			note("", t.describe(ref, f), help)
		}
		for _, rule := range redundantRules(ref, routes) {
			note(fmt.Sprintf("spec.rules[%d]", rule-1), "other rules of this route take all requests of this rule", "remove the rule, or change its matches")
		}
	}
	return snapshot.SortDiagnostics(append(notes, t.notForwarded(owns)...))
}

// notForwarded returns the notes on valid Mappings and Ingresses whose Hosts have no Listener, or only redirect or reject requests.
func (t *Tracker) notForwarded(owns func(*snapshot.Object) bool) (notes []snapshot.Diagnostic) {
	s := t.result.Admitted
	if s.Len(v3alpha1.KindListener) == 0 { // an application's repository leaves those to the platform
		return nil
	}
	// A Host that lacks its Secret, for example, has its own diagnostic. A note on each of its routes would bury that.
	for _, d := range t.result.Diagnostics {
		if d.Object.GroupKind() == v3alpha1.KindHost && d.Code.Class != snapshot.Notice {
			return nil
		}
	}
	for _, kind := range []snapshot.GroupKind{v3alpha1.KindMapping, ingress.Kind} {
		for o := range s.List(kind) {
			u := t.usage(o)
			if !u.absent() || t.diagnostics[o.Ref] != nil || !owns(o) {
				continue
			}
			if t.Problem(o).Reason == NotAttached {
				notes = append(notes, o.About(snapshot.Info, codeUnreachable, "", notForwardedMessage, notForwardedHelp))
			}
		}
	}
	return notes
}

// redundantRules returns the numbers of the rules that their own object shadows in every table. They do not affect its status,
// because the object still serves the requests.
func redundantRules(ref ir.Origin, o *objectRoutes) []uint32 {
	needed := map[uint32]bool{}
	for r, n := range o.routes {
		if r.Rule == 0 || !slices.Contains(r.Origins, ref) {
			continue
		}
		reached := n.hasTableWithout(func(c cause) bool { return c.reason == Shadowed && c.by == ref })
		needed[r.Rule] = needed[r.Rule] || reached
	}
	maps.DeleteFunc(needed, func(_ uint32, isNeeded bool) bool { return isNeeded })
	return slices.Collect(maps.Keys(needed))
}
