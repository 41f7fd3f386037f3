package evaluate

import (
	"slices"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/lastgood"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/object"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/salvage"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// expire removes and returns the rejections whose object changed or was deleted.
func (f *Fallback) expire(given *snapshot.Snapshot) map[snapshot.Ref]*rejection {
	expired := map[snapshot.Ref]*rejection{}
	for ref, x := range f.rejections {
		if x.version.isCurrent(given, ref) {
			continue
		}
		expired[ref] = x
		delete(f.rejections, ref)
		if x.written != nil {
			f.imported.Retire(x.written)
		}
	}
	return expired
}

// reject returns the rejection of the object's current version, creating it if necessary. The caller sets its class.
func (f *Fallback) reject(in *round, ref snapshot.Ref) *rejection {
	if x := f.rejections[ref]; x != nil {
		return x
	}
	o := object.Get(in.given, ref)
	history := f.historyOf(ref, object.Hash(o))
	x := &rejection{
		ref: ref, version: version{hash: object.Hash(o)}, written: o, since: time.Now(),
		previous: object.Get(history.Accepted, ref), unserved: !history.Serves(ref), withdrawn: map[snapshot.Hash]bool{},
	}
	if o != nil {
		x.requireUID(o.UID)
	}
	if x.previous != nil && history.Withdrawn[ref] {
		x.withdrawn[x.previous.Hash] = true
	}
	in.recordOutput(x)
	f.adoptRecord(in, x)
	f.rejections[ref] = x
	return x
}

// collect brings the rejections up to date with the errors of the source and the compiler.
func (f *Fallback) collect(in *round, expired map[snapshot.Ref]*rejection) {
	f.collectUnreadable(in, expired)
	for ref, x := range f.rejections {
		// The rejection is not deleted yet, because Envoy may still reject the object in this round.
		if x.isCompiled() && in.classify(ref) == notRejected {
			x.class, x.errors = notRejected, nil
			x.mayKeep, x.breaksShared, x.claimIsClosed = false, false, false
		}
	}
	unresolved := false
	for ref, errors := range in.errors {
		f.collectErrors(in, ref)
		unresolved = unresolved || hasClass(errors, snapshot.Unresolved)
	}
	if unresolved {
		f.collectSecrets(in)
	}
	// A second broken edit may hide that the first one asked for a login on GET /admin, so the withdrawals carry over.
	for ref, old := range expired {
		if x := f.rejections[ref]; x != nil && len(old.withdrawn) > 0 {
			x.withdrawn, x.tooOpen = old.withdrawn, old.tooOpen
		}
	}
}

// collectErrors rejects an object if the compiler's errors call for a fallback.
func (f *Fallback) collectErrors(in *round, ref snapshot.Ref) {
	class := in.classify(ref)
	if class == notRejected {
		return
	}
	x := f.reject(in, ref)
	if !x.isCompiled() {
		return // The errors are about its fallback.
	}
	in.recordOutput(x)
	x.class, x.errors = class, in.errors[ref]
	x.keptByAdmission = in.admission().Kept[object.Get(in.given, ref)] != nil
	x.mayKeep = x.causeAllowsPrevious() && !x.fitsPreviousClientSettings()
	x.breaksShared = class == snapshot.Invalid && f.isNew(x) && in.breaksChains(x)
}

// classify returns the class of an object's rejection, or notRejected.
func (in *round) classify(ref snapshot.Ref) snapshot.Class {
	errors, o := in.errors[ref], object.Get(in.given, ref)
	switch {
	case o == nil:
		return notRejected
	case hasClass(errors, snapshot.Denied):
		return snapshot.Denied
	case object.ConfiguresEvaluation(ref):
		return notRejected
	case hasClass(errors, snapshot.Invalid):
		return snapshot.Invalid
	case isCustomKind(o) && hasClass(errors, snapshot.Unreadable):
		return snapshot.Invalid // The Wasm module's output is unreadable, not the object.
	case hasClass(errors, snapshot.Unresolved) && in.outputs.State(ref) == lastgood.Closed:
		return snapshot.Unresolved // Its claim may have parts that only the access check closes.
	case hasClass(errors, snapshot.Unresolved) && object.IsMapping(ref) && !in.contributes(ref):
		// A Mapping with a missing resolver has no route, so GET /admin/ would fall through to /. Other kinds keep their match
		// and respond with an error status.
		return snapshot.Unresolved
	}
	return notRejected
}

// causeAllowsPrevious reports whether the previous version may replace an object with these errors. An unresolved version is
// correct, and only waits for another object. For a denied version, the policy decides.
func (x *rejection) causeAllowsPrevious() bool {
	if x.class != snapshot.Unresolved && !forbidsPrevious(x.errors) {
		return true
	}
	// Without a denied RoutePolicy, GET /admin is either closed or unguarded. A previous version that passes today's policies
	// avoids both.
	return salvage.ClosesIfInvalid(x.previous) || salvage.ClosesIfInvalid(x.written)
}

// isNew reports whether a configuration was served without the object. A process without history cannot know that.
func (f *Fallback) isNew(x *rejection) bool {
	return x.previous == nil && len(f.accepted().Kinds()) > 0
}

// breaksChains reports whether the back end rejected something that the object adds to every filter chain.
func (in *round) breaksChains(x *rejection) bool {
	fromBackEnd := func(d snapshot.Diagnostic) bool { return d.Path == "" } // Front ends name a field.
	if x.ref.IsRoute() || !slices.ContainsFunc(x.errors, fromBackEnd) {
		return false
	}
	for _, l := range in.result.Program.Listeners {
		for _, c := range l.Chains {
			if slices.Contains(sharedOrigins(c.HTTP), x.ref) {
				return true
			}
		}
	}
	return false
}

func sharedOrigins(h *ir.HTTPChain) (origins []ir.Origin) {
	if h == nil {
		return nil
	}
	if h.Settings != nil {
		origins = append(origins, h.Settings.Origins...)
	}
	if h.Tracing != nil {
		origins = append(origins, h.Tracing.Origins...)
	}
	for _, x := range h.Filters {
		origins = append(origins, x.Origins...)
	}
	for _, x := range h.AccessLogs {
		origins = append(origins, x.Origins...)
	}
	return origins
}
