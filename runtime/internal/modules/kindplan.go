package modules

import (
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

// wholeKind is the unit of a kind that a Wasm module without look-ups needs.
const wholeKind = ""

// unitOf returns the smallest unit of a kind that suits all Wasm modules, which are in the order in which they run.
func unitOf(kind string, handles []wasm.Handle) string {
	unit := abi.UnitObject
	// A Wasm module without look-ups also receives the output of earlier ones, and may need its read-only objects to guard it.
	inUnit := map[string]bool{kind: true}
	for _, h := range handles {
		m := h.Manifest
		if !m.UsesLookups() && slices.ContainsFunc(m.Reads, func(read string) bool { return inUnit[read] }) {
			return wholeKind
		}
		if m.Lower[kind].Unit == "" {
			continue
		}
		if m.Lower[kind].Unit == abi.UnitNamespace {
			unit = abi.UnitNamespace
		}
		for _, w := range m.Writes {
			inUnit[w.Kind] = true
		}
	}
	return unit
}

// unitInputs returns the input of each unit of phase lower.
func unitInputs(s *snapshot.Snapshot, known func(snapshot.GroupKind) bool, handles []wasm.Handle) (inputs []unitInput) {
	var all, withoutLookups []string
	for _, h := range handles {
		all = append(all, h.Manifest.Reads...)
		if !h.Manifest.UsesLookups() {
			withoutLookups = append(withoutLookups, h.Manifest.Reads...)
		}
	}
	slices.Sort(withoutLookups)
	read := readsOf(all)
	read.objects = readsOf(slices.Compact(withoutLookups)).objects
	for _, in := range kindInputs(s, known, read) {
		inputs = in.appendUnits(inputs, unitOf(in.id.GroupKind().String(), handles))
	}
	return inputs
}

// appendUnits divides the input of a whole kind.
func (in unitInput) appendUnits(inputs []unitInput, unit string) []unitInput {
	if unit == wholeKind {
		return append(inputs, in)
	}
	if unit == abi.UnitObject {
		inputs = slices.Grow(inputs, len(in.members))
	}
	for rest := in.members; len(rest) > 0; {
		id, n := rest[0].Ref, 1
		if unit == abi.UnitNamespace {
			id.Name = "*"
			for n < len(rest) && rest[n].Namespace == id.Namespace {
				n++
			}
		}
		inputs = append(inputs, unitInput{id: id, members: rest[:n]})
		rest = rest[n:]
	}
	return inputs
}
