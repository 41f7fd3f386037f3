package modules

import (
	"slices"
	"sync"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/object"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

// dropDeleted drops the cached results of the units that have ended because an object was deleted.
//
// A result is also the fallback of a failing module, and a compile omits objects that are only denied or invalid. An object therefore
// counts as deleted only if the snapshot of Take lacks it too.
func (r *run) dropDeleted() {
	m := r.modules
	source := m.lastSnapshot.Load()
	if source == nil || r.inputs.snapshot == nil {
		return
	}
	isDeleted := func(ref snapshot.Ref) bool {
		if object.Get(source, ref) != nil || object.Get(r.inputs.snapshot, ref) != nil {
			return false
		}
		return snapshot.NewView(source).Refusal(ref.GroupKind(), ref.Namespace, ref.Name) == nil
	}
	lowered := sync.OnceValue(func() map[string]bool {
		keys := map[string]bool{}
		for _, k := range m.lowered.units {
			keys[k.input.key()] = true
		}
		return keys
	})
	// A unit can outlive some of its objects, as a virtual host outlives a route.
	m.host.DropResults(func(p abi.Phase, key string, sources []snapshot.Ref) bool {
		switch p {
		case abi.Lower:
			return slices.ContainsFunc(sources, isDeleted) && !lowered()[key]
		case abi.IR:
			return m.nodes.caches[key] == nil && slices.ContainsFunc(sources, isDeleted)
		case abi.XDS:
			return m.resources.caches[key] == nil && slices.ContainsFunc(sources, isDeleted)
		default:
			return slices.ContainsFunc(sources, isDeleted)
		}
	})
}

func (in unitInput) sources() (refs []snapshot.Ref) {
	for _, o := range in.members {
		refs = append(refs, o.Root().Ref)
	}
	return refs
}

// sourcesOf replaces each generated origin with its source object, and leaves out the synthesized ones.
func sourcesOf(admitted *snapshot.Snapshot, origins []snapshot.Ref) (refs []snapshot.Ref) {
	for _, origin := range origins {
		if o := object.Get(admitted, origin); o != nil {
			refs = append(refs, o.Root().Ref)
		}
	}
	return refs
}
