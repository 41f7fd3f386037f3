package modules

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/object"
	"github.com/chancery-gateway/chancery/runtime/internal/modules/wasmroutes"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

// failure is the reason why an object has no usable output. Of several reasons, the greatest counts.
type failure uint8

const (
	noFailure failure = iota
	// unitFailed means that a call failed, and that no single object caused it.
	unitFailed
	// unresolved means that an object that this one needs is missing or rejected.
	unresolved
	// invalid means that a Wasm module reported an error, or generated an invalid item.
	invalid
	// crashed means that a call with the object trapped or exceeded a limit.
	crashed
)

// sourceResult is what one run of the Wasm modules made of one object.
type sourceResult struct {
	items   []abi.Item
	failure failure
	writes  []translators.Written
	// conflicts are about names that another object's output has.
	conflicts []snapshot.Diagnostic
}

// sourceResults has no entry for an object that passed without any output.
type sourceResults map[snapshot.Ref]sourceResult

func (all sourceResults) fail(source snapshot.Ref, f failure) {
	r := all[source]
	r.failure = max(r.failure, f)
	all[source] = r
}

func (all sourceResults) add(source snapshot.Ref, items ...abi.Item) {
	r := all[source]
	r.items = append(r.items, items...)
	all[source] = r
}

// resultsOf divides the outcome of a unit by source object.
func (l *lowering) resultsOf(kind snapshot.GroupKind, o *wasm.Outcome) sourceResults {
	all := sourceResults{}
	sources := l.attributeWrites(kind, o.Writes, all)
	for _, i := range o.Items {
		if source := sources[keyOf(i)]; source != nil {
			all.add(source.Ref, i)
		}
	}
	for _, f := range o.Findings {
		switch {
		case f.Item == nil, wasmroutes.Severities[f.Severity] != snapshot.Error:
		case f.Unresolved:
			all.fail(refOf(*f.Item), unresolved)
		default:
			all.fail(refOf(*f.Item), invalid)
		}
	}
	for _, e := range o.Excluded {
		switch {
		case !failsClosed(e.Failure):
		case len(e.Discarded) == 0:
			all.fail(e.Object, crashed)
		default:
			all.fail(e.Object, invalid)
			all.add(e.Object, e.Discarded...)
		}
	}
	return all
}

// attributeWrites adds the writes to the results of their source objects, and returns the source of each generated item.
func (l *lowering) attributeWrites(kind snapshot.GroupKind, writes []wasm.Write, all sourceResults) map[abi.Origin]*snapshot.Object {
	sources := map[abi.Origin]*snapshot.Object{}
	for _, w := range writes {
		if w.Origin == nil {
			continue
		}
		source := object.Get(l.snapshot, refOf(*w.Origin))
		isPolicy := wasmroutes.Kind(w.Kind) == v1alpha1.KindRoutePolicy
		if source == nil && isPolicy { // it may guard a route that an earlier Wasm module added
			source = sources[*w.Origin]
		}
		if source == nil {
			continue // the origin is an item that another module added, and is reported with that module's write
		}
		if l.isContext(kind, source.Ref) {
			continue
		}
		item, r := abi.Origin{Kind: w.Kind, Namespace: w.Namespace, Name: w.Name}, all[source.Ref]
		if first := sources[item]; first != nil && first != source { // the parts of a divided unit made the same name
			message := fmt.Sprintf("module %s already makes %s %s from %s", w.Module, w.Kind, w.Name, first.Ref)
			r.conflicts = append(r.conflicts, source.About(snapshot.Error, codeInvalid, "", message, "rename one of the two objects"))
			if isPolicy { // the source's routes must not be served without it
				r.failure = invalid
			}
		} else {
			sources[item] = source
			r.writes = append(r.writes, wasmroutes.Written(w, abi.Lower, kind.String(), []snapshot.Ref{source.Ref}))
		}
		all[source.Ref] = r
	}
	return sources
}

func sameItems(a, b []abi.Item) bool {
	return slices.EqualFunc(a, b, func(x, y abi.Item) bool { return keyOf(x) == keyOf(y) && sameJSON(x.Value, y.Value) })
}

// sameJSON ignores the spaces and escapes in which a stored value can differ from a Wasm module's response.
func sameJSON(a, b json.RawMessage) bool {
	if bytes.Equal(a, b) {
		return true
	}
	x, _ := json.Marshal(a) // Both are valid JSON.
	y, _ := json.Marshal(b)
	return bytes.Equal(x, y)
}
