package evaluate

import (
	"reflect"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/losttarget"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/object"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

// accessCheck holds the closures that the compiler applies, and the caches that comparisons keep between rounds.
type accessCheck struct {
	compiler *translators.Compiler
	intent   intent
	comparer access.Comparer
	// unguarded is the comparer of closeUnguarded.
	unguarded   access.Comparer
	closer      access.Closer
	copies      unintendedCopies
	lostTargets losttarget.Tracker
	// overLimit are the rejections of the objects over a Tenant's limit, in a stable order.
	overLimit []*rejection
	// idle counts the rounds since the intended configuration was last needed.
	idle int
}

// idleRounds is how long the compiler of the intended configuration stays warm without a rejected object.
const idleRounds = 100

// attach makes a compiler use the closures and the history in later rounds. It reports whether the compiler is new.
func (f *Fallback) attach(c *translators.Compiler) (isNew bool) {
	if c == nil || f.access.compiler == c {
		return false
	}
	f.access = accessCheck{compiler: c}
	c.Restrict(func(p *ir.Program) *ir.Program {
		return f.cascade.apply(f.access.closer.Apply(f.access.copies.remove(p)))
	})
	if t := customTranslatorOf(c); t != nil {
		t.UseHistory(f.outputHistory)
	}
	return true
}

// comparison is the access check of one round.
type comparison struct {
	*round
	check      *accessCheck
	rejections map[snapshot.Ref]*rejection
	// drafted are the rejections that have drafts in the intended configuration, in a stable order.
	drafted []*rejection
	// Neither program has the closures of earlier rounds, so each comparison finds all of them again.
	intended, served *ir.Program
	// intendedDiagnostics are those of the intended configuration, if it has drafts.
	intendedDiagnostics []snapshot.Diagnostic
	// requested are the closures that stages ask for, because they cannot apply a guard.
	requested []ir.Closure
	// closing collects the requests to close.
	closing []access.Widening
	// copiesChanged is set if the compiler must remove other unintendedCopies than in the last round.
	copiesChanged bool
}

// checkAccess withdraws each fallback that is more open than its object asks for, and closes the requests that remain too open.
// It reports whether another round is needed.
func (f *Fallback) checkAccess(in *round) (again bool) {
	if in.compiler == nil {
		return false
	}
	c := f.newComparison(in)
	widenings := c.widenings()
	for _, w := range widenings {
		c.closeIfTooOpen(w)
	}
	// Another fallback may serve these requests safely, so closing them is the last resort.
	for _, x := range c.drafted {
		if !x.closed.isEmpty() {
			before := x.action
			x.action = f.choose(in, x)
			again = again || x.action != before
		}
	}
	if again {
		return true
	}
	c.closeUnguarded()
	c.closeLostTargets(f.baseline(), f.imported.Lost)
	c.closeDefaulted(widenings)
	c.closeRequested()
	closuresChanged := f.access.closer.Set(c.closing, in.result.Intermediate.Degraded.Omitted)
	return closuresChanged || c.copiesChanged
}

func (f *Fallback) newComparison(in *round) *comparison {
	stages := &in.result.Intermediate
	c := &comparison{
		round: in, check: &f.access, rejections: f.rejections,
		drafted: filter(f.sorted(), in.needsDraft),
		// Even without drafts, the two differ if the back end left out something that Envoy rejects.
		intended:  stages.Unrestricted,
		served:    stages.Degraded.Apply(stages.Unrestricted),
		requested: slices.Concat(stages.Closures, f.unknownGlobals(in)),
	}
	for _, x := range f.rejections {
		x.closed = closedRequests{}
	}
	c.updateOverLimit()
	c.drafted = append(c.drafted, f.access.overLimit...)
	if len(c.drafted) == 0 {
		f.access.countIdleRound()
		c.copiesChanged, f.access.copies.routes = len(f.access.copies.routes) > 0, nil
		return c
	}
	f.access.idle = 0
	intended := f.access.intent.compile(in, c.drafted)
	c.intended, c.intendedDiagnostics = f.access.intent.aligner.align(intended.Program, c.served), intended.Diagnostics
	c.copiesChanged = f.access.copies.update(c.intended, c.served)
	c.served = f.access.copies.remove(c.served)
	c.requested = append(c.requested, closuresNotIn(stages.Closures, intended.Intermediate.Closures)...)
	return c
}

func (a *accessCheck) countIdleRound() {
	a.idle++
	if a.idle == idleRounds {
		a.intent, a.comparer = intent{}, access.Comparer{}
	}
}

func closuresNotIn(known, closures []ir.Closure) (out []ir.Closure) {
	byOrigin := map[ir.Origin][]ir.Closure{}
	for _, c := range known {
		byOrigin[c.Origin] = append(byOrigin[c.Origin], c)
	}
	for _, c := range closures {
		if !slices.ContainsFunc(byOrigin[c.Origin], func(other ir.Closure) bool { return reflect.DeepEqual(c, other) }) {
			out = append(out, c)
		}
	}
	return out
}

// widenings compares the two programs. In each result, the baseline is the intended configuration.
func (c *comparison) widenings() []access.Widening {
	if c.intended == c.served {
		return nil
	}
	c.check.comparer.IgnoreServerName = true
	c.check.comparer.PolicyChanges = true
	return c.check.comparer.Compare(c.intended, c.served)
}

// closeIfTooOpen closes the requests of a widening, and rules out the fallbacks that let them through. The requests stay open if
// they only fall through to a route with equal guards, or if no cause has authority over them.
func (c *comparison) closeIfTooOpen(w access.Widening) {
	w.Weakenings = slices.DeleteFunc(slices.Clone(w.Weakenings), c.isToleratedChange)
	if !w.Opens() {
		return
	}
	causes := withoutHarmlessExcess(c.causes(&w), &w)
	causes = preferGuards(c.withAuthority(causes, &w))
	if len(causes) == 0 {
		return
	}
	for _, x := range causes {
		x.closed.add(&w)
		c.ruleOutFallback(x, &w)
	}
	w.Cause = causes[0].ref
	c.closing = append(c.closing, w)
}

// isToleratedChange reports whether a weakening is a difference in the forwarded request that no rejected RoutePolicy asks for.
// The previous version of a route keeps its own rewrite and headers. But if a broken edit of a policy also sets "x-role: guest",
// its previous version would forward GET / with the client's "x-role: admin".
func (c *comparison) isToleratedChange(w strength.Weakening) bool {
	if w.Guard != access.MissingChange && w.Guard != access.RemovedChange {
		return false
	}
	asksForChange := func(policy snapshot.Ref) bool {
		x := c.rejections[policy]
		if x == nil || x.drafts == nil {
			return false
		}
		return w.Guard == access.MissingChange || x.meansRemovals()
	}
	return !slices.ContainsFunc(w.Origins, asksForChange)
}

// meansRemovals reports whether a rewrite or header change that the policy's draft lacks is to be removed. A typo such as "rewrit"
// only hides the setting, and a denied removal must not take effect. In both cases GET /secret is still rewritten.
func (x *rejection) meansRemovals() bool {
	return x.class != snapshot.Denied && x.forSalvage().OnlyTrafficSettingsAreBroken()
}

// ruleOutFallback records that the current fallback of x causes a widening, so that choose moves on to the next one.
func (in *round) ruleOutFallback(x *rejection, w *access.Widening) {
	if x.noFallbackServes(w) {
		return
	}
	switch earlier := in.earlierVersion(x); {
	case earlier != nil && x.isDeniedWithoutEdit():
		// It has no stricter version. If GET /admin skips a RoutePolicy because its route is broken, withdrawing the policy would
		// only stop its other targets too.
	case earlier != nil:
		x.withdrawn[earlier.Hash] = true
		x.tooOpen = x.closed.example
	case x.breaksShared:
		x.tooOpen = x.closed.example
	case x.class == snapshot.Denied && !x.definesRoutes():
		// The object turns out to be a guard. If an edit of the AuthService is denied, a previous version that passes today's
		// policies is better than status 503 for GET / on every host.
		x.mayKeep = true
	}
}

// noFallbackServes reports whether the requests reach another route under every fallback of the route x. If a broken edit moves a
// Mapping from /old to /new, GET /new is closed, and withdrawing the previous version would only stop GET /old too. An invalid
// route with several rules is different, because its valid rules could serve /new.
func (x *rejection) noFallbackServes(w *access.Widening) bool {
	reachesOtherRoute := w.Route != nil && !slices.Contains(w.Origins, x.ref)
	mayHaveValidRules := x.class == snapshot.Invalid && !object.IsMapping(x.ref) && !slices.ContainsFunc(x.errors, isTooLarge)
	return x.ref.IsRoute() && reachesOtherRoute && !mayHaveValidRules
}

// closeLostTargets closes the requests that a RoutePolicy guarded through a target that is now missing.
func (c *comparison) closeLostTargets(baseline *losttarget.Baseline, shared losttarget.Set) {
	unguarded := c.check.lostTargets.Update(&losttarget.Round{
		Given: c.given, Result: c.result, Served: c.served, Baseline: baseline, Shared: shared,
		MayClose: func(policy snapshot.Ref, w *access.Widening) bool { return c.mayClose(claimant{ref: policy}, w) },
	})
	c.closing = append(c.closing, unguarded...)
}

// closeRequested applies the closures that stages ask for. Their origins need not be rejected.
func (c *comparison) closeRequested() {
	selector := access.Selector{Program: c.served}
	for _, closure := range c.requested {
		by := claimant{ref: closure.Origin}
		if x := c.rejections[closure.Origin]; x != nil {
			by = c.claimantOf(x)
		}
		for _, w := range selector.Select(closure) {
			c.closeFor(by, w)
		}
	}
}

// closeFor closes the requests on behalf of an object, if it has the authority.
func (c *comparison) closeFor(by claimant, w access.Widening) {
	if !c.mayClose(by, &w) {
		return
	}
	w.Cause = by.ref
	c.closing = append(c.closing, w)
	if x := c.rejections[by.ref]; x != nil {
		x.closed.add(&w)
	}
}
