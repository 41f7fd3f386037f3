package evaluate

import (
	"slices"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/object"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/salvage"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
)

// action is what the compiler is given for a rejected object.
type action uint8

const (
	// asWritten leaves the snapshot alone. The stage that rejected the object serves its valid parts, if any. The source or the
	// admission stage may also supply an earlier version by itself: see round.retained.
	asWritten action = iota
	// usePrevious substitutes the last known good version.
	usePrevious
	// drop removes the object, or substitutes its placeholder.
	drop
)

// notRejected is the class of an object that needs no fallback. A rejection with this class is deleted when the actions are stable.
const notRejected snapshot.Class = 0

// version identifies the input that was rejected.
type version struct {
	// hash is that of the object in the snapshot; zero if there is none.
	hash snapshot.Hash
	// cause is the source's error, for an unreadable object.
	cause *snapshot.Diagnostic
}

// isCurrent reports whether the snapshot still has this version of the object.
func (v version) isCurrent(s *snapshot.Snapshot, ref snapshot.Ref) bool {
	if object.Hash(object.Get(s, ref)) != v.hash {
		return false
	}
	return v.cause == nil || slices.Contains(s.Findings(), *v.cause)
}

// rejection is one rejected version of an object and the state of its fallback.
type rejection struct {
	ref     snapshot.Ref
	version version
	class   snapshot.Class
	errors  []snapshot.Diagnostic
	since   time.Time
	// written is the rejected version. If that is unreadable, document holds the readable part instead. Both may be nil.
	written  *snapshot.Object
	document *salvage.Document
	// generated are the objects that a Wasm module made of written.
	generated []*snapshot.Object
	// intactParts are the key pairs and CA bundles that written still serves, if it is a damaged Secret.
	intactParts []string
	// claimIsClosed means that a Wasm module cannot translate written, and that no other version may replace it.
	claimIsClosed bool

	action action
	// previous is the last known good version, or nil.
	previous *snapshot.Object
	// mayKeep means that the cause of the rejection allows the previous version.
	mayKeep bool
	// previousFailed means that the previous version was tried, and was rejected too.
	previousFailed bool
	// withdrawn holds earlier versions that must not be served, mostly because they are more open than a later one asked for.
	// It outlives further broken edits.
	withdrawn map[snapshot.Hash]bool
	// unserved means that no version of the object was admitted into the last served configuration.
	unserved bool
	// keptByAdmission means that the admission stage retained an earlier version when written was last compiled.
	keptByAdmission bool
	// breaksShared means that the object is new and makes shared configuration invalid, such as the filters of every listener.
	breaksShared bool
	// droppedElsewhere means that another replica has dropped the object for that reason.
	droppedElsewhere bool
	// isHeld means that the object is a Gateway that waits for its client settings. See holdGateways.
	isHeld bool

	// tooOpen describes a request that an earlier fallback let through, or is empty.
	tooOpen string
	// closed describes the requests that the last access check closed for this object.
	closed closedRequests

	// watches has the dependencies of each version that was compiled, by its hash. They belong to the compiler watchedBy.
	watches   map[snapshot.Hash]func() (policyData, configuration bool)
	watchedBy *translators.Compiler

	// These are derived from the rejected and the previous version when they are first needed.
	cachedPlaceholder *snapshot.Object
	drafts            []*draft
}

// hasUsablePrevious reports whether there is a previous version that has not been ruled out. The rejected version can itself be
// the last accepted one, for example if a new policy denies it.
func (x *rejection) hasUsablePrevious() bool {
	if x.previous == nil || x.previous.Hash == x.version.hash || x.claimIsClosed {
		return false
	}
	return !x.previousIsWithdrawn() && !x.previousFailed
}

func (x *rejection) previousIsWithdrawn() bool {
	return x.previous != nil && x.withdrawn[x.previous.Hash]
}

// isDeniedWithoutEdit reports whether a policy denies the last known good version itself.
func (x *rejection) isDeniedWithoutEdit() bool {
	return x.class == snapshot.Denied && x.previous != nil && x.previous.Hash == x.version.hash
}

// wasTooOpen reports whether the access check has ruled out a fallback of the object.
func (x *rejection) wasTooOpen() bool { return x.tooOpen != "" }

// isCompiled reports whether the compiler gets the rejected version, so that its errors are about that version.
func (x *rejection) isCompiled() bool { return x.action == asWritten && x.class != snapshot.Unreadable }

// requireUID discards a previous version that belongs to a deleted object of the same name. Deleting the route for /old must
// stop GET /old, even if a broken route with its name appears before the next evaluation.
func (x *rejection) requireUID(uid string) {
	if x.previous != nil && object.Recreated(x.previous.UID, uid) {
		x.withdrawn[x.previous.Hash] = true
		x.previous = nil
	}
}

// retry makes the next round evaluate the rejected version again.
func (x *rejection) retry() {
	x.action = asWritten
	x.previousFailed = false
	x.drafts = nil
}

func (x *rejection) forSalvage() salvage.Rejected {
	return salvage.Rejected{
		Ref: x.ref, Written: x.written, Errors: x.errors, Denied: x.class == snapshot.Denied,
		Cause: x.version.cause, Document: x.document, Previous: x.previous,
	}
}

// filter returns the rejections for which keep holds, in a new slice.
func filter(rejections []*rejection, keep func(*rejection) bool) (out []*rejection) {
	for _, x := range rejections {
		if keep(x) {
			out = append(out, x)
		}
	}
	return out
}
