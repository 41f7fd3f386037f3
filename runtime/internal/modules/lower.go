package modules

import (
	"cmp"
	"maps"
	"reflect"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/lastgood"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/object"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/fault"
)

// lowering is phase lower of one compile.
type lowering struct {
	*run
	snapshot *snapshot.Snapshot
	handles  []wasm.Handle
	units    []*loweredUnit
	isCustom map[snapshot.GroupKind]bool
	out      translators.Lowered
	// generated has the names that the output uses.
	generated map[snapshot.Ref]bool
}

// lowerCache has the units of the last compile, and the snapshot and Wasm modules that they are valid for.
type lowerCache struct {
	snapshot *snapshot.Snapshot
	set      *wasm.Set
	units    map[snapshot.Ref]*loweredUnit
}

// loweredUnit is the state of one unit. It is also a cache for the next compile.
type loweredUnit struct {
	input   unitInput
	sources []*sourceObject
	// latest is the outcome for input, and queries are its look-ups.
	latest  *wasm.Outcome
	queries []abi.Query
	// isSettled means that nothing failed, so that sources do not depend on the history and stay valid with latest.
	isSettled bool
	// otherDiagnostics are about none of the sources.
	otherDiagnostics []snapshot.Diagnostic
	// outcome is the last one that was not blocked, or nil. results are derived from it.
	outcome *wasm.Outcome
	results sourceResults
	// inputVersions belongs to input.
	inputVersions map[string]string
	probes        map[probePurpose]cachedProbe
}

func (k *loweredUnit) where(selects func(*sourceObject) bool) (selected []*sourceObject) {
	for _, s := range k.sources {
		if selects(s) {
			selected = append(selected, s)
		}
	}
	return selected
}

// Lower implements translators.Extension.
func (r *run) Lower(s *snapshot.Snapshot, known func(snapshot.GroupKind) bool) translators.Lowered {
	r.inputs.snapshot, r.inputs.known = s, known
	read, attached := phaseReads(r.set, abi.Lower), phaseReads(r.set, abi.Attach)
	if read.none() && attached.none() {
		r.modules.lowered, r.modules.outputs, r.modules.fragments = lowerCache{}, nil, nil
		return translators.Lowered{}
	}
	l := &lowering{run: r, snapshot: s, handles: r.set.Handles(abi.Lower), isCustom: map[snapshot.GroupKind]bool{}}
	r.fragments, r.discarded = map[snapshot.Ref]*ir.Fragments{}, map[snapshot.Ref]bool{}
	l.out = translators.Lowered{Fragments: r.fragments, Untranslated: map[snapshot.Ref]bool{}}
	l.out.Answered = func(d snapshot.Diagnostic) bool {
		kind := d.Object.GroupKind()
		if problem.IsDuplicateCustom(d.Code) {
			return !read.has(kind.String()) && !attached.has(kind.String())
		}
		isAboutKind := problem.IsUnknownKind(d.Code) || problem.IsSkippedKind(d.Code)
		isRead := l.isCustom[kind] || attached.has(kind.String())
		return isAboutKind && isRead
	}
	l.translate(unitInputs(s, known, l.handles))
	l.generated = make(map[snapshot.Ref]bool, len(l.modules.outputs))
	crashing := l.isolateCrashes()
	l.restoreBystanders(crashing)
	rejected := l.rejectedInputs(crashing)
	index, unreadable := queryIndex{}, l.unreadableObjects()
	for ref := range rejected {
		index.add(ref)
	}
	for _, k := range l.units {
		l.failReaders(k, k.inputsAmong(rejected, index), rejected)
		l.failSeekers(k, unreadable)
		l.recoverLastOutputs(k)
		l.addOutput(k)
	}
	l.finish()
	l.reportCauses()
	return l.out
}

// isContext reports whether an object is only context in the unit of a kind. Its own unit determines its result.
func (l *lowering) isContext(unit snapshot.GroupKind, ref snapshot.Ref) bool {
	return ref.GroupKind() != unit && l.isCustom[ref.GroupKind()]
}

// translate calls the Wasm modules for each unit whose inputs have changed, and sets the sources of all units.
func (l *lowering) translate(inputs []unitInput) {
	outdated := l.updateUnits(inputs)
	units := make([]wasm.Unit, len(outdated))
	for i, k := range outdated {
		k.queries, k.isSettled, k.inputVersions = nil, false, l.inputVersions(k)
		units[i] = k.input.unit(lookupSource{snapshot: l.snapshot}, &k.queries)
		units[i].Sources = k.input.sources
	}
	for i, o := range l.runUnits(abi.Lower, units) {
		k := outdated[i]
		k.latest, k.queries = &o, distinctQueries(k.queries)
		if !o.Blocked && !sameOutcome(k.outcome, &o) {
			k.outcome, k.results = &o, l.resultsOf(k.input.id.GroupKind(), &o)
		}
	}
	l.modules.lowered.snapshot, l.modules.lowered.set = l.snapshot, l.set
	for _, k := range l.units {
		if !k.isSettled {
			l.recordFailedModules([]wasm.Outcome{*k.latest})
			l.setSources(k, l.reportOutcome(k, k.latest), slices.ContainsFunc(k.latest.Failures, failsClosed))
		}
	}
}

// updateUnits sets l.units, and returns those whose last outcome may no longer be valid.
func (l *lowering) updateUnits(inputs []unitInput) (outdated []*loweredUnit) {
	cache, changed := l.modules.lowered, l.changedObjects()
	l.units = make([]*loweredUnit, len(inputs))
	hasSameUnits := len(inputs) == len(cache.units)
	for i, in := range inputs {
		l.isCustom[in.id.GroupKind()] = true
		k := cache.units[in.id]
		if k == nil {
			k, hasSameUnits = &loweredUnit{}, false
		}
		if cache.set != l.set || !k.isValidFor(in, changed) {
			outdated = append(outdated, k)
		}
		k.input, l.units[i] = in, k
	}
	if !hasSameUnits {
		cache.units = make(map[snapshot.Ref]*loweredUnit, len(inputs))
		for _, k := range l.units {
			cache.units[k.input.id] = k
		}
	}
	l.modules.lowered = lowerCache{units: cache.units} // They are not valid until the calls have returned.
	return outdated
}

func (k *loweredUnit) isValidFor(in unitInput, changed queryIndex) bool {
	if k.latest == nil || mayPassLater(k.latest) {
		return false
	}
	hasSameObjects := slices.Equal(in.members, k.input.members) && slices.Equal(in.related, k.input.related)
	return hasSameObjects && len(changed.selectedBy(k.queries)) == 0
}

func hasFailure(o *wasm.Outcome) bool { return len(o.Failures)+len(o.Excluded) > 0 }

func sameOutcome(last, o *wasm.Outcome) bool {
	return last != nil && !hasFailure(last) && !hasFailure(o) && last.Hash == o.Hash && reflect.DeepEqual(last.Findings, o.Findings)
}

// mayPassLater reports whether the outcome has a failure that does not depend only on the input.
func mayPassLater(o *wasm.Outcome) bool {
	return len(o.Failures) > 0 || slices.ContainsFunc(o.Excluded, func(e wasm.Exclusion) bool { return fault.Is(e.Err, fault.Deadline) })
}

// reportOutcome closes what a failed global guard could guard, and returns the diagnostics of a unit by object.
func (l *lowering) reportOutcome(k *loweredUnit, o *wasm.Outcome) map[snapshot.Ref][]snapshot.Diagnostic {
	action := codeFailed.Class.Fallback(k.outcome != nil)
	l.closeGlobalGuards(o, action)
	firstMember := func() []snapshot.Ref {
		if len(k.input.members) == 0 {
			return nil
		}
		return []snapshot.Ref{k.input.members[0].Ref}
	}
	byObject := map[snapshot.Ref][]snapshot.Diagnostic{}
	l.reported = nil // Another unit may have dropped the diagnostic about an object.
	for _, d := range l.diagnostics(o, k.input.key(), blockedEffect(abi.Lower, action), firstMember) {
		if !l.isContext(k.input.id.GroupKind(), d.Object) {
			byObject[d.Object] = append(byObject[d.Object], d)
		}
	}
	return byObject
}

// setSources starts the state of each object of a unit. isOutdated means that the results are those of an earlier input.
func (l *lowering) setSources(k *loweredUnit, diagnostics map[snapshot.Ref][]snapshot.Diagnostic, isOutdated bool) {
	kind := k.input.id.GroupKind().String()
	readers := slices.DeleteFunc(slices.Clone(l.handles), func(h wasm.Handle) bool { return !slices.Contains(h.Manifest.Reads, kind) })
	lookups := ""
	if slices.ContainsFunc(readers, func(h wasm.Handle) bool { return h.Manifest.Lower[kind].Unit != "" }) {
		lookups = l.lookupVersion(l.guardQueries(k))
	}
	decoded := map[snapshot.Ref]*decodedOutput{}
	for _, s := range k.sources {
		decoded[s.Ref] = s.decoded
	}
	k.sources, k.otherDiagnostics = nil, nil
	for _, o := range slices.Concat(k.input.members, l.builtInOrigins(k)) {
		s := &sourceObject{Object: o, sourceResult: k.results[o.Ref], diagnostics: diagnostics[o.Ref],
			isCustom: l.isCustom[o.GroupKind()], inputs: k.inputVersions[o.Namespace] + lookups, decoded: decoded[o.Ref]}
		delete(diagnostics, o.Ref)
		s.classify(readers)
		s.loadHistory(l.modules)
		switch mayServeOutdated := !s.mayGuard && k.outcome != nil; {
		case !isOutdated, s.failure != noFailure:
		case mayServeOutdated:
			s.state = lastgood.Kept
		default:
			s.failure = unitFailed
		}
		l.keepIfUnchanged(k, s)
		k.sources = append(k.sources, s)
	}
	for _, ref := range slices.SortedFunc(maps.Keys(diagnostics), snapshot.Ref.Compare) {
		k.otherDiagnostics = append(k.otherDiagnostics, diagnostics[ref]...)
	}
}

// builtInOrigins returns the objects of built-in kinds that have output in a unit.
func (l *lowering) builtInOrigins(k *loweredUnit) (origins []*snapshot.Object) {
	for ref, r := range k.results {
		if l.isCustom[ref.GroupKind()] || len(r.items)+len(r.conflicts) == 0 {
			continue
		}
		if o := object.Get(l.snapshot, ref); o != nil {
			origins = append(origins, o)
		}
	}
	slices.SortFunc(origins, func(a, b *snapshot.Object) int { return a.Compare(b.Ref) })
	return origins
}

// addOutput adds the output of the objects that have not failed.
func (l *lowering) addOutput(k *loweredUnit) {
	l.out.Diagnostics = append(l.out.Diagnostics, k.otherDiagnostics...)
	for _, s := range k.sources {
		if s.failure != noFailure || len(s.items) == 0 {
			continue
		}
		d := s.decoded
		if d == nil || d.source != s.Object || !sameItems(d.items, s.items) {
			d = decodeOutput(s.Object, s.items)
		}
		s.decoded = d
		if conflict := l.takenRoute(s); conflict != nil {
			l.fail(s, invalid, *conflict)
			continue
		}
		for _, o := range d.objects {
			l.generated[o.Ref] = true
		}
		l.out.Objects = append(l.out.Objects, d.objects...)
		l.out.Diagnostics = append(l.out.Diagnostics, d.diagnostics...)
		for _, f := range d.fragments {
			l.addFragment(f)
		}
		l.recordWrites(s.writes)
	}
}

// finish adds the claims and diagnostics. The claims come last, so that they take no name from a translated object.
func (l *lowering) finish() {
	outputs := make(lastgood.Outputs, len(l.modules.outputs))
	for _, k := range l.units {
		wasSettled := k.isSettled
		k.isSettled = !hasFailure(k.latest) && !slices.ContainsFunc(k.sources, (*sourceObject).needsHistory)
		for _, s := range k.sources {
			if s.failure != noFailure {
				l.closeClaim(s)
			}
			if !wasSettled || !k.isSettled {
				s.record = s.output()
			}
			if s.isCustom {
				outputs[s.Ref] = s.record
			}
			l.out.Diagnostics = append(l.out.Diagnostics, s.finalDiagnostics()...)
		}
	}
	slices.SortStableFunc(l.out.Objects, func(a, b *snapshot.Object) int { return a.Compare(b.Ref) })
	for ref, f := range l.fragments {
		if last := l.modules.fragments[ref]; last != nil && sameFragments(last, f) {
			l.fragments[ref] = last // The linker detects a change by pointer.
		}
	}
	l.modules.outputs, l.modules.fragments = outputs, maps.Clone(l.fragments)
}

// unattached warns about the objects whose route fragments are in no virtual host of the program.
func (r *run) unattached(s *snapshot.Snapshot, p *ir.Program) (found []snapshot.Diagnostic) {
	if len(r.fragments) == 0 {
		return nil
	}
	pending := maps.Clone(r.fragments)
	for _, c := range p.RouteConfigs {
		for _, v := range c.VirtualHosts {
			for _, route := range v.Routes {
				delete(pending, cmp.Or(route.Origins...))
			}
		}
	}
	for ref := range pending {
		if o := s.Get(ref.GroupKind(), ref.Namespace, ref.Name); o != nil {
			found = append(found, o.About(snapshot.Warning, codeUnattached, "", "no listener serves the routes that a Wasm module makes from this object", codeUnattached.Cure))
		}
	}
	return found
}
