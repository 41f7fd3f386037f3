package evaluate

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
)

// action is what the compiler is given for a rejected object.
type action uint8

const (
	// asWritten leaves the snapshot alone. The stage that rejected the object serves its valid parts, if any.
	asWritten action = iota
	usePrevious
	drop
)

// version identifies the input that was rejected.
type version struct {
	// hash is that of the object in the snapshot; zero if there is none.
	hash snapshot.Hash
	// cause is the source's error, for an unreadable object.
	cause *snapshot.Diagnostic
}

func (v version) current(s *snapshot.Snapshot, ref snapshot.Ref) bool {
	return hashOf(get(s, ref)) == v.hash && (v.cause == nil || slices.Contains(s.Findings(), *v.cause))
}

// rejection is one rejected version of an object and the state of its fallback.
type rejection struct {
	ref     snapshot.Ref
	version version
	class   snapshot.Class
	since   time.Time
	// written is the rejected version; it is nil if it is unreadable, and document then holds the readable part.
	written   *snapshot.Object
	document  *document
	generated []*snapshot.Object
	errors    []snapshot.Diagnostic

	action   action
	previous *snapshot.Object
	// mayKeep allows the previous version. optional allows dropping a new object that breaks shared configuration.
	mayKeep, optional bool
	previousFailed    bool
	// unserved means that no version of the object was admitted into the last served configuration.
	unserved bool
	// droppedElsewhere means that another replica has seen the object break shared configuration.
	droppedElsewhere bool
	// vetoed holds earlier versions that are more open than a later one asked for. It outlives further broken edits.
	vetoed map[snapshot.Hash]bool

	withheldCopy *snapshot.Object
	drafts       []*draft
	// tooOpen and closed describe what the access check found; closedRoutes counts the objects whose routes it closed.
	tooOpen, closed string
	closedRoutes    map[snapshot.Ref]bool
}

// usable reports whether the previous version is still a candidate.
func (x *rejection) usable(previous *snapshot.Object) bool {
	return previous != nil && previous.Hash != x.version.hash && !x.vetoed[previous.Hash] && !x.previousFailed
}

// reset makes the next round evaluate the rejected version again.
func (x *rejection) reset() { x.action, x.previousFailed, x.drafts = asWritten, false, nil }

// report returns the diagnostics that the compiler cannot give, because it does not see the rejected version.
func (x *rejection) report(in *round) (out []snapshot.Diagnostic) {
	keptByPolicy := x.class == snapshot.Denied && x.usable(x.previous) && in.retained(x) != nil
	if x.action == asWritten && !keptByPolicy && x.tooOpen == "" && x.closed == "" {
		return nil
	}
	note := func(severity snapshot.Severity, code *snapshot.Code, message, help string) {
		d := snapshot.Diagnostic{Severity: severity, Code: code, Object: x.ref, Message: message, Help: help}
		if x.version.cause != nil {
			d.APIVersion, d.Position = x.version.cause.APIVersion, x.version.cause.Position
		} else {
			d = x.written.About(severity, code, "", message, help)
		}
		out = append(out, d)
	}
	since := x.since.UTC().Format(time.RFC3339)
	if x.action != asWritten && x.class != snapshot.Unreadable {
		out = slices.Clone(x.errors)
	}
	byEnvoy := len(out) > 0 && out[0].Code == CodeEnvoyRejected
	switch {
	case x.action == usePrevious && byEnvoy:
		out[0].Help = "the previous version is served since " + since
	case x.action == usePrevious, keptByPolicy:
		note(snapshot.Info, CodePreviousServed, "the new version is "+x.class.String(), "the previous version is served since "+since)
	case x.action == drop && x.optional && byEnvoy:
		out[0].Code, out[0].Help = CodeOmitted, "the object is dropped since "+since
	case x.action == drop && x.optional:
		note(snapshot.Info, CodeOmitted, "the object makes shared configuration invalid", "the object is dropped since "+since)
	case x.tooOpen != "" && len(x.vetoed) > 0:
		note(snapshot.Warning, CodePreviousTooOpen, "the previous version is not served because it is more open than the new one: "+x.tooOpen, "")
	}
	if x.closed != "" {
		others := ""
		if n := len(x.closedRoutes) - 1; n > 0 {
			others = fmt.Sprintf(" (and %d more)", n)
		}
		note(snapshot.Warning, CodeClosed, "requests that this object would guard are closed; without it, "+x.closed+others,
			"fix the object, or delete it if its protection is not wanted")
	}
	return out
}

func isMapping(ref snapshot.Ref) bool { return strings.HasSuffix(ref.Kind, "Mapping") }

func get(s *snapshot.Snapshot, ref snapshot.Ref) *snapshot.Object {
	return s.Get(ref.GroupKind(), ref.Namespace, ref.Name)
}

func hashOf(o *snapshot.Object) snapshot.Hash {
	if o == nil {
		return snapshot.Hash{}
	}
	return o.Hash
}
