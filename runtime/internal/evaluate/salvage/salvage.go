// Package salvage reads what the author of a broken object meant. It has no state and does not decide what is served.
//
// An object that is ignored guards nothing. If a RoutePolicy for /admin has "ipAlow" in place of "ipAllow", ignoring it lets any
// client GET /admin. The evaluator therefore needs three things from a broken object:
//
//   - [Read] returns a [Document], the part of the text that can be parsed. It identifies the object.
//   - [Rejected.Draft] returns a [Draft], an approximation that compiles. It is only compared with the served configuration.
//   - [Rejected.ReplacementPolicy] returns the RoutePolicy to compile in place of a broken one. It is the only result that is served.
//
// A guess can be wrong in two ways. Missing a guard or a target opens requests, and inventing one closes requests that worked.
// Therefore a field that could be a guard counts as one, but a broken host or selector is never widened to match everything.
// Add a guess only together with a test that shows a realistic mistake.
package salvage

import (
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/object"
	"github.com/chancery-gateway/chancery/snapshot"
)

// Rejected is a rejected version of an object. At most one of Written and Document is set.
type Rejected struct {
	Ref snapshot.Ref
	// Written is the object if it could be decoded, and Errors are the reasons for its rejection.
	Written *snapshot.Object
	Errors  []snapshot.Diagnostic
	// Denied means that a policy rejected Written, which may have no mistake at all.
	Denied bool
	// Cause is the source's error if the object could not be decoded, and Document is the readable part.
	Cause    *snapshot.Diagnostic
	Document *Document
	// Previous is the last known good version, or nil.
	Previous *snapshot.Object
}

// Draft returns the draft of the object, which needs Written or Document. earlier supplies the values of broken fields. It is
// any earlier version of the object, or nil.
func (r Rejected) Draft(earlier *snapshot.Object) *Draft {
	d := newDraft(r.Written, r.Document, earlier)
	if !object.IsRoutePolicy(r.Ref) {
		return d
	}
	r.draftSelectors(d, earlier)
	parts := r.policyParts()
	// A draft loses an unknown field such as "jtw". It would then equal the earlier version, and GET /admin would pass without
	// a token. The replacement closes the targets instead.
	losesGuard := !r.Denied && parts.asksForNewGuard(earlier)
	if d.Object == nil || losesGuard {
		return DraftOf(r.replacement(parts))
	}
	return d
}
