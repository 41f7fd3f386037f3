package evaluate

import (
	"reflect"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/access"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// accessCheck is the state of the comparison between the served and the intended configuration.
type accessCheck struct {
	compiler *translators.Compiler
	intent   intent
	comparer access.Comparer
	// unguarded is the comparer of unguardedRequests.
	unguarded access.Comparer
	closer    access.Closer
	outliving outliving
	// idle counts the rounds since the intended configuration was last needed.
	idle int
}

// idleRounds is how long the compiler of the intended configuration stays warm without a rejected object.
const idleRounds = 100

// attach makes a compiler apply the closures of later rounds.
func (f *Fallback) attach(c *translators.Compiler) {
	if c != nil && f.access.compiler != c {
		f.access = accessCheck{compiler: c}
		c.Restrict(func(p *ir.Program) *ir.Program { return f.cascade.apply(f.access.closer.Apply(p)) })
	}
}

// checkAccess withdraws each fallback that is more open than its object asks for, and closes the requests that remain too open.
// It reports whether another round is needed.
func (f *Fallback) checkAccess(in *round) (again bool) {
	if in.compiler == nil {
		return false
	}
	a, stages := &f.access, in.result.Intermediate
	var drafted []*rejection
	for _, x := range f.sorted() {
		if x.closed, x.closedRoutes = "", nil; in.needsDraft(x) {
			drafted = append(drafted, x)
		}
	}
	served, intended, closures := stages.Degraded.Apply(stages.Unrestricted), stages.Unrestricted, slices.Concat(stages.Closures, f.unknownGlobals(in))
	if len(drafted) > 0 {
		r := a.intent.compile(in, drafted)
		intended, a.idle = r.Program, 0
		known := map[ir.Origin][]ir.Closure{}
		for _, c := range stages.Closures {
			known[c.Origin] = append(known[c.Origin], c)
		}
		for _, c := range r.Intermediate.Closures {
			if !slices.ContainsFunc(known[c.Origin], func(other ir.Closure) bool { return reflect.DeepEqual(c, other) }) {
				closures = append(closures, c)
			}
		}
	} else if a.idle++; a.idle == idleRounds {
		a.intent, a.comparer = intent{}, access.Comparer{}
	}
	var closing, defaulted []access.Widening
	if intended != served {
		a.comparer.IgnoreServerName = true
		a.comparer.PolicyChanges = true
		for _, w := range a.comparer.Compare(intended, served) {
			if ingress.IsDefaultBackend(w.Route) {
				defaulted = append(defaulted, w)
			}
			w.Weakenings = slices.DeleteFunc(slices.Clone(w.Weakenings), f.isToleratedChange)
			if !w.Opens() {
				continue
			}
			causes := slices.DeleteFunc(f.causes(in, &w, drafted), func(x *rejection) bool { return !in.mayClose(x, &w) })
			for _, x := range firstToBlame(causes) {
				in.blame(x, &w)
			}
			if len(causes) > 0 {
				w.Cause = firstToBlame(causes)[0].ref
				closing = append(closing, w)
			}
		}
	}
	for _, x := range drafted {
		if before := x.action; x.closed != "" {
			x.action = f.choose(in, x)
			again = again || x.action != before
		}
	}
	if again {
		return true
	}
	closing = slices.Concat(closing, f.unguardedRequests(in, drafted, intended, served), f.lostTargetRequests(in, served),
		f.defaultedRequests(in, drafted, defaulted, intended, served))
	selector := access.Selector{Program: served}
	for _, c := range closures {
		x := f.rejections[c.Origin]
		if x == nil {
			x = &rejection{ref: c.Origin}
		}
		for _, w := range selector.Select(c) {
			if in.mayClose(x, &w) {
				w.Cause = x.ref
				closing = append(closing, w)
				x.noteClosed(&w)
			}
		}
	}
	return a.closer.Set(closing, stages.Degraded.Omitted)
}

// firstToBlame prefers the previous versions of objects that guard routes. If the route is too open as well, the next round shows it.
func firstToBlame(causes []*rejection) []*rejection {
	guards := slices.DeleteFunc(slices.Clone(causes), func(x *rejection) bool { return x.ref.IsRoute() || x.action != usePrevious })
	if len(guards) > 0 {
		return guards
	}
	return causes
}

// causes returns the rejected objects that explain a widening, looking first at those closest to it.
func (f *Fallback) causes(in *round, w *access.Widening, drafted []*rejection) (out []*rejection) {
	add := func(origins []ir.Origin) {
		for _, ref := range origins {
			if x := f.rejectionOf(ref); x != nil && !slices.Contains(out, x) && (x.drafts != nil || w.Route == nil) {
				out = append(out, x)
			}
		}
	}
	for _, x := range w.Weakenings {
		add(x.Origins)
	}
	if w.Baseline != nil && w.Baseline.Forward == nil {
		add(w.Baseline.Policies) // those that close the route
	}
	if len(w.Weakenings) == 0 && len(out) == 0 {
		if byHost := w.Baseline != nil && w.Baseline.Own; !byHost {
			add(w.BaselineOrigins)
		}
		if len(out) == 0 {
			add(w.BaselineHosts)
			add(w.Hosts)
		}
		// A route that the intended configuration lacks is explained by its own object before its host.
		if hosts := out; w.NewRoute || len(out) == 0 {
			if out = nil; w.Baseline == nil || !w.Baseline.Own || len(hosts) == 0 {
				add(w.Origins)
			}
			if out = slices.DeleteFunc(out, func(x *rejection) bool { return !in.mayClose(x, w) }); len(out) == 0 {
				out = hosts
			}
		}
	}
	if len(out) == 0 && !w.NewRoute || len(out) == 0 && !slices.ContainsFunc(w.Origins, func(ref ir.Origin) bool { return f.rejections[ref] != nil }) {
		if add(w.Listeners); len(out) == 0 {
			add(w.Port)
		}
		if len(out) == 0 {
			// Objects that others refer to, such as a TLSContext, are the origin of no IR node.
			out = slices.DeleteFunc(slices.Clone(drafted), func(x *rejection) bool { return isMapping(x.ref) || x.ref.IsRoute() && x.ref.Kind != "Ingress" })
			if absent := slices.DeleteFunc(slices.Clone(out), func(x *rejection) bool { return in.contributes(x.ref) || !in.mayClose(x, w) }); len(absent) > 0 {
				out = absent
			}
		}
	}
	if len(out) == 0 && strings.Contains(w.Request.Host, ":") {
		// Dropping a Mapping can uncover an Ingress with the same match, which makes the listener ignore ports in hosts.
		out = slices.DeleteFunc(slices.Clone(drafted), func(x *rejection) bool { return !isMapping(x.ref) || in.contributes(x.ref) })
	}
	return out
}

// rejectionOf returns the rejection of an object, or of the object from which a Wasm module generated it.
func (f *Fallback) rejectionOf(ref snapshot.Ref) *rejection {
	if x := f.rejections[ref]; x != nil {
		return x
	}
	return f.access.intent.generators[ref]
}

// mayClose reports whether a rejected object has the authority to close the requests of a widening.
func (in *round) mayClose(x *rejection, w *access.Widening) bool {
	if slices.Contains(w.Origins, x.ref) && x.ref.IsRoute() {
		return x.action == usePrevious || in.retained(x) != nil // its valid parts are served exactly as written
	}
	tenant, platform := in.compiler.Owner(x.ref.Namespace)
	foreign := false
	for _, origin := range w.Origins {
		if w.Route == nil && !origin.IsRoute() {
			continue // the listener of a TCP route
		}
		if x.ref.IsRoute() && (origin.Kind == "Module" || in.admitted(origin) == nil) {
			return false // the probe routes
		}
		owner, _ := in.compiler.Owner(origin.Namespace)
		if owner != "" && owner != tenant && !platform {
			return false
		}
		foreign = foreign || origin.Namespace != x.ref.Namespace && (tenant == "" || owner != tenant)
	}
	switch {
	case !foreign:
		return true
	case x.ref.Kind == "TCPMapping" && w.Route != nil && !w.Request.TLS:
		return false // it would take the port from HTTP routes, which is not a guard
	case x.ref.IsRoute() && slices.ContainsFunc(x.drafts, func(d *draft) bool { return d.guessedMatch }):
		return false
	case platform:
		return true
	case x.class != snapshot.Denied:
		return tenant == "" || x.ref.IsRoute()
	case tenant != "" || x.ref.IsRoute() || x.written.Spec == nil:
		return false
	}
	// A denial must not hand an object the power to close what it tried to take over from an admitted one.
	if len(w.Weakenings) > 0 && !slices.ContainsFunc(w.Weakenings, func(x access.Weakening) bool { return !x.Replaced }) && in.admitted(x.ref) == nil {
		return false
	}
	rival := func(ref ir.Origin) bool { return ref.Kind == x.ref.Kind && in.admitted(ref) != nil }
	contested := w.SameDomain || w.Baseline == nil && w.BaselineHosts == nil
	return !contested || in.admitted(x.ref) != nil || !slices.ContainsFunc(w.Hosts, rival)
}

// blame records a widening on its cause, so that choose moves on to the next fallback.
func (in *round) blame(x *rejection, w *access.Widening) {
	x.noteClosed(w)
	switch retained := in.retained(x); {
	case x.cannotServe(w):
	case x.action == usePrevious:
		x.vetoed[x.previous.Hash], x.tooOpen = true, x.closed
	case retained != nil:
		x.vetoed[retained.Hash], x.tooOpen = true, x.closed
	case x.optional:
		x.tooOpen = x.closed
	case x.class == snapshot.Denied && !x.ref.IsRoute():
		x.mayKeep = true // a previous version that passes today's policies is better than closing what it guards
	}
}

// cannotServe reports whether the requests reach another route, and would do so without x's previous version too. An invalid route
// other than a Mapping could serve them with its valid rules.
func (x *rejection) cannotServe(w *access.Widening) bool {
	hasValidRules := x.class == snapshot.Invalid && !isMapping(x.ref)
	return x.ref.IsRoute() && !hasValidRules && w.Route != nil && !slices.Contains(w.Origins, x.ref)
}

func (x *rejection) noteClosed(w *access.Widening) {
	var owner snapshot.Ref
	if len(w.Origins) > 0 {
		owner = w.Origins[max(0, slices.IndexFunc(w.Origins, snapshot.Ref.IsRoute))]
	}
	if x.closed == "" {
		x.closedRoutes = map[snapshot.Ref]bool{}
	}
	// Users' routes make a better example than the probes.
	if x.closed == "" || owner.IsRoute() && len(x.closedRoutes) == 0 {
		if x.closed = "requests"; w.Request.Method != "" {
			x.closed = w.Request.String()
		}
		if x.closed += " would reach " + owner.String(); len(w.Weakenings) > 0 {
			x.closed += " while " + w.Weakenings[0].Detail
		}
	}
	if owner.IsRoute() {
		x.closedRoutes[owner] = true
	}
}
