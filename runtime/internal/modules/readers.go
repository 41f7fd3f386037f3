package modules

import (
	"bytes"
	"context"
	"slices"
	"strconv"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/lastgood"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/object"
	"github.com/chancery-gateway/chancery/runtime/internal/modules/wasmroutes"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

// The host does not see which objects of a request or of a listed namespace affect an output. After a failure, this file finds that
// out with probes: further calls that leave some objects out.

// probePurpose separates the cached probes of a unit.
type probePurpose uint8

const (
	crashedAlone probePurpose = iota
	withoutCrashing
	withoutRejected
	previousVersions
)

type cachedProbe struct {
	set     *wasm.Set
	hash    snapshot.Hash
	results sourceResults
	// answers is the version of the objects that the queries found.
	queries []abi.Query
	answers snapshot.Hash
}

// probe translates some objects without affecting the status of the Wasm modules.
func (l *lowering) probe(k *loweredUnit, purpose probePurpose, in unitInput, from lookupSource) sourceResults {
	if from.hidden != nil {
		in = in.without(from.hidden)
	}
	if len(in.members) == 0 {
		return nil
	}
	var queries []abi.Query
	u := in.unit(from, &queries)
	if cached := k.probes[purpose]; cached.set == l.set && cached.hash == u.Hash && cached.answers == from.version(cached.queries) {
		return cached.results
	}
	o := &l.set.Aside().Run(context.Background(), abi.Lower, []wasm.Unit{u})[0]
	results := l.resultsOf(in.id.GroupKind(), o)
	if slices.ContainsFunc(o.Failures, failsClosed) {
		results = sourceResults{} // The outcome is that of an earlier input.
		for _, member := range in.members {
			results.fail(member.Ref, unitFailed)
		}
	}
	if mayPassLater(o) {
		l.failed = true
		return results
	}
	if k.probes == nil {
		k.probes = map[probePurpose]cachedProbe{}
	}
	queries = distinctQueries(queries)
	k.probes[purpose] = cachedProbe{l.set, u.Hash, results, queries, from.version(queries)}
	return results
}

// isolateCrashes calls the Wasm modules with only the objects that they crashed on. That shows the routes of an App whose
// Middleware causes the crash. It returns the objects that crash by themselves.
func (l *lowering) isolateCrashes() (crashing map[snapshot.Ref]bool) {
	crashing = map[snapshot.Ref]bool{}
	for _, k := range l.units {
		affected := k.where(func(s *sourceObject) bool { return s.failure == crashed })
		alone := l.probe(k, crashedAlone, unitInput{id: k.input.id, members: objectsOf(affected)}, lookupSource{})
		for _, s := range affected {
			s.items = alone[s.Ref].items
			if f := alone[s.Ref].failure; f == crashed || f == unitFailed {
				crashing[s.Ref] = true
			}
		}
	}
	return crashing
}

// restoreBystanders lifts the failures of the objects that only shared a call with a crashing one. Passing without it is not
// enough, because a Wasm module may ignore a missing guard. The object and its output must also be unchanged.
func (l *lowering) restoreBystanders(crashing map[snapshot.Ref]bool) {
	for _, k := range l.units {
		failed := k.where(func(s *sourceObject) bool { return s.failure > unitFailed && !crashing[s.Ref] })
		if len(failed) == 0 || len(crashing) == 0 || l.askedByName(k, crashing) {
			continue
		}
		without := l.probe(k, withoutCrashing, k.input, lookupSource{l.snapshot, crashing})
		for _, s := range failed {
			r := without[s.Ref]
			cannotLoseGuard := s.isUnchanged() || len(r.items) == 0
			if r.failure == noFailure && cannotLoseGuard && sameItems(r.items, s.last.Good) {
				s.sourceResult, s.state, s.isBystander = r, lastgood.Kept, true
			}
		}
	}
}

// askedByName reports whether the only object of a unit looked up one of the objects. It is then a reader, and not a bystander.
func (l *lowering) askedByName(k *loweredUnit, objects map[snapshot.Ref]bool) bool {
	isAmong := func(o *snapshot.Object) bool { return objects[o.Ref] }
	return len(k.input.members) == 1 && slices.ContainsFunc(k.queries, func(q abi.Query) bool {
		return q.Name != "" && slices.ContainsFunc(lookupSource{snapshot: l.snapshot}.find(q), isAmong)
	})
}

// inputsAmong returns those of the indexed objects that the unit's calls received, sorted.
func (k *loweredUnit) inputsAmong(objects map[snapshot.Ref]bool, index queryIndex) []snapshot.Ref {
	if len(objects) == 0 {
		return nil
	}
	refs := index.selectedBy(k.queries)
	for _, o := range slices.Concat(k.input.members, k.input.related) {
		if objects[o.Ref] {
			refs = append(refs, o.Ref)
		}
	}
	slices.SortFunc(refs, snapshot.Ref.Compare)
	return refs
}

// rejectedInputs returns the custom objects that must not affect the output of others.
func (l *lowering) rejectedInputs(crashing map[snapshot.Ref]bool) map[snapshot.Ref]bool {
	rejected := map[snapshot.Ref]bool{}
	for _, k := range l.units {
		if k.isSettled {
			continue
		}
		// A failed policy of another gateway still takes precedence there, and the policies that override it keep working.
		competes := api.IsForeignPolicy(k.input.id.GroupKind()) || api.HasOnlyTrafficSettings(k.input.id.GroupKind())
		for _, s := range k.sources {
			hasOwnFailure := s.failure == invalid || s.failure == unresolved || crashing[s.Ref]
			failsReaders := hasOwnFailure && s.isCustom && !competes
			isDenied := s.Withheld && s.isCustom
			if failsReaders || isDenied {
				rejected[s.Ref] = true
			}
		}
	}
	return rejected
}

// failReaders fails the objects whose output differs without the rejected ones. Only hiding those would open the routes of a
// Wasm module that ignores a missing guard. causes are the rejected objects that the unit received.
func (l *lowering) failReaders(k *loweredUnit, causes []snapshot.Ref, rejected map[snapshot.Ref]bool) {
	if len(causes) == 0 {
		return
	}
	candidates := k.where(func(s *sourceObject) bool { return s.failure == noFailure && s.hasCurrentOutput() && !rejected[s.Ref] })
	if len(candidates) == 0 {
		return
	}
	// A Wasm module knows the errors that it reports in the same call, so a crash without those objects shows nothing.
	isUnknownToModule := func(ref snapshot.Ref) bool {
		isMember := slices.ContainsFunc(k.input.members, func(o *snapshot.Object) bool { return o.Ref == ref })
		return !isMember || object.Get(l.snapshot, ref).Withheld
	}
	crashShowsReader := slices.ContainsFunc(causes, isUnknownToModule)
	without := l.probe(k, withoutRejected, k.input, lookupSource{l.snapshot, rejected})
	for _, s := range candidates {
		s.loadHistory(l.modules) // A settled unit has that of an earlier compile.
		r := without[s.Ref]
		hasNoResult := r.failure == crashed || r.failure == unitFailed
		switch {
		case len(r.items)+len(s.items) == 0:
		case r.failure == noFailure && sameItems(r.items, s.items):
		case hasNoResult && !crashShowsReader:
		case r.failure == unitFailed:
			s.failure = unitFailed
			l.keepIfUnchanged(k, s)
		default:
			s.failure = unresolved
			s.diagnostics = append(s.diagnostics, readerError(s.Object, causes))
		}
	}
}

// readerError names a rejected object only if the reader does, because the others may belong to other tenants.
func readerError(reader *snapshot.Object, rejected []snapshot.Ref) snapshot.Diagnostic {
	cause := "a custom object"
	for _, ref := range rejected {
		namesObject := bytes.Contains(reader.Raw, []byte(strconv.Quote(ref.Name)))
		if namesObject && bytes.Contains(reader.Raw, []byte(ref.Namespace)) {
			cause = ref.String()
			break
		}
	}
	message := "the Wasm module's output depends on " + cause + ", which is rejected or denied"
	return reader.About(snapshot.Error, wasmroutes.CodeUnresolved, "", message, "fix the error on that object, or stop referring to it")
}

// recoverLastOutputs translates the previous versions of the failed objects that have no stored output, as after an upgrade from 0.6.0.
func (l *lowering) recoverLastOutputs(k *loweredUnit) {
	unknown := k.where(func(s *sourceObject) bool {
		return s.failure > unitFailed && s.last.Version == "" && s.previous != nil && s.previous.Hash != s.Hash
	})
	in := unitInput{id: k.input.id, related: k.input.related}
	for _, s := range unknown {
		in.members = append(in.members, s.previous)
	}
	results := l.probe(k, previousVersions, in, lookupSource{snapshot: l.snapshot})
	for _, s := range unknown {
		s.last.Good = results[s.Ref].items
	}
}
