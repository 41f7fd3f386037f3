package wasm

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/fault"
	"github.com/chancery-gateway/chancery/wasm/internal/jsonpatch"
)

const (
	// partsPerInput is the ratio of a module's input limit to the size of a part. It leaves room for the output.
	partsPerInput = 16
	// searchBudget bounds the search for one tenant's failing members in one unit. A member costs 1, or exhaustionCost if
	// the call ran into a limit. Beyond the budget, all of the tenant's members in a failing part are excluded.
	searchBudget, exhaustionCost = 100, 20
	// deadlineRetry is how long a missed deadline is cached. Other failures depend only on the input.
	deadlineRetry = time.Minute
)

// translation runs one module on one unit, in parts if necessary.
type translation struct {
	host     *Host
	module   *module
	phase    abi.Phase
	unit     *Unit
	earlier  []Write   // by the modules that ran before
	previous *division // from the unit's last translation, or nil
	skip     bool      // overrides the failure policy for members
	spent    usage
	// shared is set if the module is granted only some members. Parts are then the normal case, and pooled lets them reuse instances.
	shared, pooled bool
	// reversed makes a module with look-ups translate the objects backwards in a new instance, which shows state that it keeps.
	reversed bool
	// taken marks the items that earlier modules added, which a module with look-ups does not receive.
	taken map[itemKey]bool

	batch    *Batch
	current  *division
	failed   map[int]error    // by member
	cost     map[string]int   // by tenant
	withheld map[string]error // namespaces whose read-only items make the module fail
}

// division caches the calls for a divided unit, so that an edit repeats neither the search nor the unchanged parts.
type division struct {
	calls map[snapshot.Hash]callResult
	// suspects are the objects of the members that failed.
	suspects map[snapshot.Ref]bool
	// tooLarge is the input size at which the whole unit exhausted a limit, or 0.
	tooLarge int
	retryAt  time.Time
}

type callResult struct {
	result  *unitResult
	err     error
	lookups []recordedLookup
}

// translatedPart is the result for some members.
type translatedPart struct {
	members []int
	result  *unitResult
}

func (d *division) expired(now time.Time) bool {
	return d != nil && !d.retryAt.IsZero() && now.After(d.retryAt)
}

// exhausted reports whether a call ran into a limit that a smaller input may stay within.
func exhausted(err error) bool {
	switch fault.CodeOf(err) {
	case fault.InputSize, fault.OutputSize, fault.Fuel, fault.Deadline, fault.Memory:
		return true
	}
	return false
}

// run translates the unit. It returns an error only for a failure that cannot be confined to members.
func (t *translation) run(ctx context.Context, in snapshot.Hash, items []abi.Item, use instanceUse) (*unitResult, error) {
	if t.phase == abi.Attach {
		return t.runObject(ctx, in, items, use)
	}
	if t.module.looksUp(t.phase) {
		return t.runWithLookups(ctx, in, items, use)
	}
	shared := t.module.covers(t.unit) == coversSome
	if (shared || t.phase == abi.Lower) && !slices.ContainsFunc(items, func(i abi.Item) bool { return !i.ReadOnly && t.module.visible(&i) }) {
		return &unitResult{in: in, out: in, before: items}, nil // the unit is for another module's kind
	}
	if shared {
		return t.runShared(ctx, in, items, use)
	}
	a, err := t.wholeOrDivided(ctx, in, items, use)
	if err != nil {
		return nil, err
	}
	return a, conflicts(t.earlier, a.writes)
}

func (t *translation) wholeOrDivided(ctx context.Context, in snapshot.Hash, items []abi.Item, use instanceUse) (*unitResult, error) {
	size := inputSize(items)
	if p := t.previous; p != nil && t.divide(items) {
		t.checkSuspects(ctx)
		if p.tooLarge > 0 && size >= p.tooLarge {
			t.current.tooLarge = p.tooLarge
		}
		if len(t.failed) > 0 || t.current.tooLarge > 0 {
			if a, err := t.inParts(ctx, in); err == nil {
				return a, nil
			}
		}
	}
	a, err := t.call(ctx, in, items, use)
	if err == nil || ctx.Err() != nil || !t.divide(items) {
		return a, err
	}
	if !exhausted(err) {
		if _, again := t.call(ctx, in, items, throwawayInstance); again == nil {
			return nil, err // caused by the instance's state, not by the input
		}
	}
	a, partsErr := t.inParts(ctx, in)
	if partsErr != nil {
		return nil, err
	}
	if exhausted(err) && len(t.failed) == 0 && len(t.withheld) == 0 {
		t.current.tooLarge = size
	}
	return a, nil
}

func inputSize(items []abi.Item) (size int) {
	for i := range items {
		size += len(items[i].Value)
	}
	return size
}

// divide prepares a translation in parts and reports whether the unit allows one.
func (t *translation) divide(items []abi.Item) bool {
	if t.batch == nil && t.unit.Divide != nil {
		t.batch = t.unit.Divide(items)
		t.current = &division{calls: map[snapshot.Hash]callResult{}, suspects: map[snapshot.Ref]bool{}}
		t.failed, t.cost, t.withheld = map[int]error{}, map[string]int{}, map[string]error{}
	}
	return t.batch != nil
}

// call runs the module once and validates the result.
func (t *translation) call(ctx context.Context, in snapshot.Hash, items []abi.Item, use instanceUse) (*unitResult, error) {
	a, spent, err := t.module.translate(ctx, t.phase, t.unit, in, items, use)
	t.spent.lookups = append(t.spent.lookups, spent.lookups...)
	t.spent.fuel += spent.fuel
	t.spent.cpuTime += spent.cpuTime
	t.spent.pages = max(t.spent.pages, spent.pages)
	if err != nil || a.after == nil || t.host.config.Validate == nil {
		return a, err
	}
	input := *t.unit
	input.Items = func() []abi.Item { return items }
	err = t.host.config.Validate(ctx, t.phase, &input, a.after)
	if invalid, ok := errors.AsType[InvalidItems](err); err == nil || ok && t.phase == abi.Lower && t.module.excludeOrigins(a, invalid) {
		return a, nil
	}
	return nil, fault.New(fault.Result, "%w", err)
}

// cachedCall is call for a part of the unit.
func (t *translation) cachedCall(ctx context.Context, items []abi.Item) (*unitResult, error) {
	hash := hashItems(items)
	r, found := t.current.calls[hash]
	if !found {
		r, found = t.previousCall(hash)
	}
	if !found {
		if t.pooled {
			r.result, r.err = t.call(ctx, hash, items, pooledInstance)
		}
		if !t.pooled || r.err != nil { // a cached failure must not depend on the state of an instance
			r.result, r.err = t.call(ctx, hash, items, throwawayInstance)
		}
	}
	t.recordCall(hash, r)
	return r.result, r.err
}

// previousCall returns a call of the unit's last translation that is still valid.
func (t *translation) previousCall(hash snapshot.Hash) (callResult, bool) {
	if t.previous == nil {
		return callResult{}, false
	}
	r, found := t.previous.calls[hash]
	if !found || !t.module.sameAnswers(t.unit, r.lookups) {
		return callResult{}, false
	}
	if fault.Is(r.err, fault.Deadline) {
		t.current.retryAt = t.previous.retryAt
	}
	return r, true
}

func (t *translation) recordCall(hash snapshot.Hash, r callResult) {
	if fault.Is(r.err, fault.Deadline) && t.current.retryAt.IsZero() {
		t.current.retryAt = t.host.config.Now().Add(deadlineRetry)
	}
	t.current.calls[hash] = r
}

func (t *translation) callMembers(ctx context.Context, members []int) (*unitResult, error) {
	return t.cachedCall(ctx, slices.DeleteFunc(t.batch.Select(members), func(i abi.Item) bool { return i.ReadOnly && t.withheld[i.Namespace] != nil }))
}

// checkSuspects tests the members that failed last time on their own, which is cheaper than finding them again.
func (t *translation) checkSuspects(ctx context.Context) {
	if _, err := t.frame(ctx); err != nil {
		return
	}
	for i, m := range t.batch.Members {
		if t.previous.suspects[m.Object] && t.failed[i] == nil && t.cost[m.Object.Namespace] < searchBudget {
			t.bisect(ctx, []int{i})
		}
	}
}

// frame translates the unit without members. In phase lower that leaves the read-only objects. If the module fails on those
// of a namespace, they are withheld, and the namespace's members fail because a withheld object may guard them.
func (t *translation) frame(ctx context.Context) (*unitResult, error) {
	a, err := t.callMembers(ctx, nil)
	if err == nil || t.phase != abi.Lower {
		return a, err
	}
	items, sizes := t.batch.Select(nil), map[string]int{}
	for _, i := range items {
		sizes[i.Namespace] += len(i.Value)
		t.withheld[i.Namespace] = err
	}
	t.admitNamespaces(ctx, slices.SortedFunc(maps.Keys(sizes), func(a, b string) int { return cmp.Or(sizes[a]-sizes[b], strings.Compare(a, b)) }))
	for i, m := range t.batch.Members {
		if err := cmp.Or(t.withheld[m.Object.Namespace], t.withheld[""]); err != nil && namespaceGranted(t.module.spec.Grant.Namespaces, m.Object.Namespace) {
			t.failed[i] = err
		}
	}
	return t.callMembers(ctx, nil)
}

// admitNamespaces stops withholding as many of the namespaces as the module accepts, in order.
func (t *translation) admitNamespaces(ctx context.Context, namespaces []string) {
	for _, n := range namespaces {
		delete(t.withheld, n)
	}
	_, err := t.callMembers(ctx, nil)
	if err == nil {
		return
	}
	for _, n := range namespaces {
		t.withheld[n] = err
	}
	if half := len(namespaces) / 2; half > 0 {
		t.admitNamespaces(ctx, namespaces[:half])
		t.admitNamespaces(ctx, namespaces[half:])
	}
}

// inParts translates the members that the module can translate and excludes the others.
func (t *translation) inParts(ctx context.Context, in snapshot.Hash) (*unitResult, error) {
	frame, frameErr := t.frame(ctx)
	all := make([]int, len(t.batch.Members))
	for i := range all {
		all[i] = i
	}
	if frameErr != nil && !t.anyMemberPasses(ctx) {
		return nil, frameErr
	}
	// Repeat after each search, so that the parts depend on the failing members and not on how they were found.
	var parts []translatedPart
	for known := -1; known != len(t.failed); {
		known, parts = len(t.failed), t.translateAll(ctx, all)
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	return t.assemble(in, frame, parts)
}

// anyMemberPasses distinguishes a module that needs at least one member from a module that fails on everything.
func (t *translation) anyMemberPasses(ctx context.Context) bool {
	n := len(t.batch.Members)
	return n > 0 && slices.ContainsFunc([]int{0, n / 2, n - 1}, func(i int) bool {
		_, err := t.callMembers(ctx, []int{i})
		return err == nil
	})
}

// translateAll cuts the members that have not failed into parts by size, and translates each part.
func (t *translation) translateAll(ctx context.Context, members []int) (parts []translatedPart) {
	var pending []int
	size := 0
	flush := func() {
		if len(pending) > 0 {
			parts = append(parts, t.bisect(ctx, pending)...)
		}
		pending, size = nil, 0
	}
	for n, i := range members {
		if t.failed[i] != nil {
			if t.batch.Ordered {
				flush()
			}
			continue
		}
		pending = append(pending, i)
		size += t.batch.Members[i].Size
		needsNext := n+1 < len(members) && t.belongTogether(i, members[n+1])
		if size >= t.module.limits.InputBytes/partsPerInput && !needsNext {
			flush()
		}
	}
	flush()
	return parts
}

// belongTogether reports whether two members share a part unless its call fails. The custom objects of a namespace can compete,
// as two policies for one route do.
func (t *translation) belongTogether(a, b int) bool {
	return t.phase == abi.Lower && t.batch.Members[a].Object.Namespace == t.batch.Members[b].Object.Namespace
}

// bisect translates the members, halving them after a failure. It records single members that fail in t.failed.
func (t *translation) bisect(ctx context.Context, members []int) []translatedPart {
	a, err := t.callMembers(ctx, members)
	if err == nil && t.shared {
		err = t.checkShared(members, a)
	}
	if err == nil {
		return []translatedPart{{members, a}}
	}
	if len(members) == 1 {
		t.failed[members[0]] = err
		t.cost[t.batch.Members[members[0]].Object.Namespace] += searchCost(err)
		return nil
	}
	for _, i := range members {
		if tenant := t.batch.Members[i].Object.Namespace; t.cost[tenant] >= searchBudget {
			t.failed[i] = tooManyFailures(tenant)
		}
	}
	half := len(members) / 2
	return append(t.translateAll(ctx, members[:half]), t.translateAll(ctx, members[half:])...)
}

func searchCost(err error) int {
	if exhausted(err) {
		return exhaustionCost
	}
	return 1
}

func tooManyFailures(tenant string) error {
	return fault.New(fault.Open, "the translator failed on too many objects in namespace %q; fix those first", tenant)
}

func (a *unitResult) items() []abi.Item {
	switch {
	case a == nil:
		return nil
	case a.after != nil:
		return a.after
	}
	return a.before
}

// writesInUnit returns the writes of a part, with paths within the whole unit.
func (t *translation) writesInUnit(p translatedPart) (writes []Write) {
	for _, w := range p.result.writes {
		if t.batch.Path != nil && w.Path != "" {
			w.Path = t.batch.Path(p.members, w.Path)
			w.path, _ = jsonpatch.ParsePointer(w.Path) // only an index changed
		}
		writes = append(writes, w)
	}
	return writes
}

// assemble combines the translated parts and the failed members into the result for the unit.
func (t *translation) assemble(in snapshot.Hash, frame *unitResult, translated []translatedPart) (*unitResult, error) {
	a := &unitResult{in: in, division: t.current}
	var parts []Part
	for _, p := range translated {
		parts = append(parts, Part{Members: p.members, Items: p.result.items()})
		a.diagnostics = append(a.diagnostics, p.result.diagnostics...)
		a.excluded = append(a.excluded, p.result.excluded...)
		a.writes = append(a.writes, t.writesInUnit(p)...)
	}
	for _, i := range slices.Sorted(maps.Keys(t.failed)) {
		e := t.module.exclusion(t.batch.Members[i].Object, t.failed[i])
		if t.skip {
			e.Action = OnFailureSkip
		}
		part := Part{Members: []int{i}, Closed: e.Action != OnFailureSkip}
		if !part.Closed {
			part.Items = t.batch.Select(part.Members)
		}
		parts, a.excluded = append(parts, part), append(a.excluded, e)
		t.current.suspects[e.Object] = true
	}
	slices.SortFunc(parts, func(a, b Part) int { return a.Members[0] - b.Members[0] })
	items, err := t.batch.Join(frame.items(), parts)
	if err != nil {
		return nil, err
	}
	a.after = append([]abi.Item{}, items...)
	sortItems(a.after)
	a.out = chainHashes(in, hashItems(a.after))
	return a, nil
}
