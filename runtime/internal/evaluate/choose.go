package evaluate

import (
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/object"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/salvage"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
)

// chooseActions sets the action of each rejection for the next round. It reports whether any action changed.
func (f *Fallback) chooseActions(in *round, changes inputChanges) (changed bool) {
	restoredNonRoute, withdrewHosts := false, false
	retriesClientSettings := changes.mayFixClientSettings(f.rejections)
	held := f.holdGateways(in)
	for _, x := range f.routesLast() {
		// A route's guards also come from other objects. If a RoutePolicy returns to its previous version, the route for /admin
		// may regain the login for whose lack it is denied. The next round shows that.
		if restoredNonRoute && x.ref.IsRoute() && in.guardrailsDeny(x) {
			continue
		}
		before := x.action
		newPrevious := f.adoptRecord(in, x)
		mayBeOutdated := newPrevious || changes.mayFix(in, x)
		isOutdated := x.action != asWritten && mayBeOutdated
		joinsRetry := retriesClientSettings && x.hasInvalidClientSettings()
		isReleased := x.isHeld && !held[x] && x.action != asWritten
		x.isHeld = held[x]
		// A denied Ingress for admin.test must not take the Ingress for all hosts with it. The next round lacks that name.
		mayLoseCause := withdrewHosts && x.isDeniedOnOtherHosts()
		if isOutdated || joinsRetry || isReleased || mayLoseCause {
			x.retry()
		} else {
			x.action = f.choose(in, x)
			if x.action == asWritten && x.isHeld {
				x.action = drop
			}
		}
		if x.action == before {
			continue
		}
		changed = true
		if x.action == usePrevious && !x.ref.IsRoute() {
			restoredNonRoute = true
		}
		if x.action != asWritten && !x.isDeniedOnOtherHosts() {
			withdrewHosts = true
		}
	}
	return changed
}

// routesLast returns the rejections, with those of routes at the end, and those of wildcard routes after them.
func (f *Fallback) routesLast() []*rejection {
	var wildcards, routes, others []*rejection
	for _, x := range f.rejections {
		switch {
		case x.isDeniedOnOtherHosts():
			wildcards = append(wildcards, x)
		case x.ref.IsRoute():
			routes = append(routes, x)
		default:
			others = append(others, x)
		}
	}
	return slices.Concat(others, routes, wildcards)
}

// choose returns the next action for one object, whatever its kind and the cause of its rejection. Each step back to asWritten
// rules out the fallback that was tried, so the loop ends.
func (f *Fallback) choose(in *round, x *rejection) action {
	switch {
	case x.action == usePrevious:
		return in.reviewPrevious(x)
	case x.action == drop:
		return x.reviewDrop()
	case f.cascade.closed[x.ref]:
		return asWritten
	}
	return in.chooseFallback(x)
}

// chooseFallback returns the action for an object that the round left as written.
func (in *round) chooseFallback(x *rejection) action {
	retained := in.retained(x)
	retainedIsWithdrawn := retained != nil && x.withdrawn[retained.Hash]
	mustRemove := retainedIsWithdrawn || in.guardrailsDeny(x) || in.modulesReadDenied(x) // the version that this round compiled

	// The class selects the fallback if there is no previous version. Both Denied and Notice select DropPart.
	class := x.class
	switch {
	case mustRemove:
		class = snapshot.Denied
	case x.isDispensable():
		class = snapshot.Notice
	}
	switch class.Fallback(in.shouldUsePrevious(x)) {
	case snapshot.UsePrevious:
		return usePrevious
	case snapshot.DropPart:
		handledByAdmission := class == snapshot.Denied && !mustRemove
		if !handledByAdmission {
			return drop
		}
	case snapshot.FailClosed:
		if retained == nil && x.hidesTargets() {
			return drop
		}
	}
	return asWritten // The stages and the access check close what is necessary.
}

// shouldUsePrevious reports whether to substitute the previous version. A version that admission retains is better, because it
// has the mutations with which it was served. A version that the source retains is worse: it was readable, but may be invalid.
func (in *round) shouldUsePrevious(x *rejection) bool {
	retainedByAdmission := x.class == snapshot.Denied && in.retained(x) != nil && !in.modulesReadDenied(x)
	return x.mayKeep && x.hasUsablePrevious() && !retainedByAdmission
}

// isDispensable reports whether to drop a new object so that shared configuration works. A broken TracingService must not stop
// GET / on every listener. A broken AuthService must, because the access check finds that dropping it is too open.
func (x *rejection) isDispensable() bool { return x.breaksShared && !x.wasTooOpen() }

// hidesTargets reports whether a rejected RoutePolicy may have targets that its front end does not see, and so cannot close.
// After "targetRef" in place of "targetRefs", GET /admin would pass unguarded. The policy's placeholder names those targets.
func (x *rejection) hidesTargets() bool {
	if x.class == snapshot.Unreadable {
		return object.IsRoutePolicy(x.ref)
	}
	return x.class == snapshot.Invalid && salvage.ClosesIfInvalid(x.previous) && slices.ContainsFunc(x.errors, salvage.HidesTarget)
}

// reviewPrevious returns the action for an object whose previous version the round compiled.
func (in *round) reviewPrevious(x *rejection) action {
	if in.previousIsDenied(x) || in.previousIsNoBetter(x) || in.previousRestoresNoPart(x) {
		x.previousFailed = true
	}
	if x.hasUsablePrevious() {
		return usePrevious
	}
	return asWritten // The next round decides between this and drop.
}

// previousIsDenied reports whether today's policies reject the previous version. Otherwise an author could evade a new ban on
// bypass_auth, and keep GET /admin public, by leaving the Mapping broken.
func (in *round) previousIsDenied(x *rejection) bool {
	return in.admitted(x.ref) == nil || in.guardrailsDeny(x)
}

// previousIsNoBetter reports whether both versions are invalid, so that the valid parts of the new one should be served. For an
// object that many routes depend on, such as a Gateway, the previous version is still better if the edit added an error.
func (in *round) previousIsNoBetter(x *rejection) bool {
	previousErrors := in.errors[x.ref]
	if x.class != snapshot.Invalid || !hasClass(previousErrors, snapshot.Invalid) {
		return false
	}
	isNew := func(d snapshot.Diagnostic) bool { return !problem.HasMessage(previousErrors, d.Message) }
	return x.ref.IsRoute() || !slices.ContainsFunc(x.errors, isNew)
}

// reviewDrop returns the action for an object that the round dropped. Both changes follow from ruleOutFallback.
func (x *rejection) reviewDrop() action {
	if x.breaksShared && x.wasTooOpen() {
		x.breaksShared = false
		return asWritten
	}
	if x.class == snapshot.Denied && x.mayKeep && x.hasUsablePrevious() {
		return usePrevious
	}
	return drop
}

// guardrailsDeny reports whether a route or host policy requires removing the version that the round compiled. A policy that
// fails or has `onDeny: keepLastGood` tolerates the version that is already served. It does not bring back a removed one: if
// GET /debug got 404 because of a denial, an error in the policy must not publish it.
func (in *round) guardrailsDeny(x *rejection) bool {
	errors := in.guardrails[x.ref]
	if !hasClass(errors, snapshot.Denied) {
		return false
	}
	compiled := object.Get(in.result.Snapshot, x.ref)
	alreadyServed := !x.unserved && object.Hash(compiled) == object.Hash(x.previous)
	return forbidsPrevious(errors) || !alreadyServed
}
