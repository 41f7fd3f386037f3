package wasm

import (
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/fault"
	"github.com/chancery-gateway/chancery/wasm/internal/safetext"
)

// checkKindOptions validates the members optional and lower of a manifest with the given ABI version.
func checkKindOptions(m *abi.Manifest, v abiVersion) error {
	isUsed := m.Lower != nil || m.Optional.Reads != nil || m.Optional.Writes != nil
	if isUsed && v == (abiVersion{1, 0}) {
		return fault.New(fault.Manifest, `abi: must be "1.1" for the members optional and lower`)
	}
	for _, kind := range slices.Concat(m.Optional.Reads, slices.Sorted(maps.Keys(m.Lower))) {
		if !slices.Contains(m.Reads, kind) {
			return fault.New(fault.Manifest, "reads: must include %q, which optional.reads or lower names", safetext.Escape(kind, 100))
		}
	}
	for _, kind := range m.Optional.Writes {
		if !slices.ContainsFunc(m.Writes, func(w abi.Scope) bool { return w.Kind == kind }) {
			return fault.New(fault.Manifest, "writes: must include %q, which optional.writes names", safetext.Escape(kind, 100))
		}
	}
	// A route would be served without the objects that are attached to it.
	required := withoutKinds(m, m.Optional)
	required.Fields = nil
	if checkInputs(required) != nil {
		return fault.New(fault.Manifest, "optional.reads: must not include a kind that attach needs")
	}
	return checkLookups(m)
}

func (g Grant) allowsRead(kind string) bool {
	return slices.Contains(g.Reads, kind) || slices.Contains(g.Reads, "*")
}

func (g Grant) allowsWrite(kind string) bool {
	return slices.ContainsFunc(g.Writes, func(w abi.Scope) bool { return w.Kind == kind || w.Kind == "*" })
}

// denied returns the optional kinds of a manifest that the grant lacks.
func (g Grant) denied(m *abi.Manifest) (kinds abi.Kinds) {
	for _, kind := range m.Optional.Reads {
		if !g.allowsRead(kind) {
			kinds.Reads = append(kinds.Reads, kind)
		}
	}
	for _, kind := range m.Optional.Writes {
		if !g.allowsWrite(kind) {
			kinds.Writes = append(kinds.Writes, kind)
		}
	}
	return kinds
}

// withoutKinds returns a copy of the manifest that neither reads nor writes the given kinds.
func withoutKinds(m *abi.Manifest, kinds abi.Kinds) *abi.Manifest {
	out := *m
	out.Reads = slices.DeleteFunc(slices.Clone(m.Reads), func(kind string) bool { return slices.Contains(kinds.Reads, kind) })
	out.Writes = slices.DeleteFunc(slices.Clone(m.Writes), func(w abi.Scope) bool { return slices.Contains(kinds.Writes, w.Kind) })
	return &out
}

// grantWarnings name the optional kinds that the module runs without.
func (m *module) grantWarnings() (warnings []abi.Diagnostic) {
	warn := func(verb string, kinds []string) {
		if len(kinds) > 0 {
			message := "the grant does not allow it to " + verb + " " + strings.Join(kinds, ", ") + ", so it runs without the features that need them"
			warnings = append(warnings, abi.Diagnostic{Severity: "warning", Message: message, Help: "add these kinds to grant." + verb + "s"})
		}
	}
	denied := m.spec.Grant.denied(m.manifest)
	warn("read", denied.Reads)
	warn("write", denied.Writes)
	return warnings
}
