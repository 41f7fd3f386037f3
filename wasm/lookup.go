package wasm

import (
	"cmp"
	"encoding/json/v2"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/jsonerror"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/fault"
	"github.com/chancery-gateway/chancery/wasm/fuel"
	"github.com/chancery-gateway/chancery/wasm/internal/safetext"
)

// A look-up costs fuelPerLookup, and as much as a bulk operation on its query and answer.
const fuelPerLookup, bytesPerFuel = 100, 256

// checkLookups validates the members of a manifest that select look-ups.
func checkLookups(m *abi.Manifest) error {
	hasUnit := false
	for _, kind := range slices.Sorted(maps.Keys(m.Lower)) {
		switch unit := m.Lower[kind].Unit; unit {
		case "":
		case abi.UnitObject, abi.UnitNamespace:
			if !isCustomKind(kind) {
				return fault.New(fault.Manifest, "lower: %s cannot have a unit; name a custom kind with its API group, such as App.example.com", kind)
			}
			hasUnit = true
		default:
			return fault.New(fault.Manifest, "lower: the unit %q of %s must be object or namespace", safetext.Escape(unit, 100), kind)
		}
	}
	switch {
	case hasUnit && !m.UsesLookups():
		return fault.New(fault.Manifest, `features: must include "lookup", because a kind in lower has a unit`)
	case m.UsesLookups() && !hasUnit:
		return fault.New(fault.Manifest, `lower: the feature "lookup" needs a kind to translate, as in {"App.example.com": {"unit": "object"}}`)
	}
	return nil
}

// isCustomKind is false for the kinds that a front end translates. A module would get no call for them.
func isCustomKind(kind string) bool {
	_, group, _ := strings.Cut(kind, ".")
	return !slices.Contains([]string{"", "networking.k8s.io", "gateway.networking.k8s.io", "chancery.dev"}, group) && kind != "Mapping.getambassador.io"
}

// checkLookupImport rejects a module that would search its request for objects that are no longer in it.
func checkLookupImport(info *Info) error {
	isLookup := func(i fuel.Import) bool { return i.Module == abi.HostModule && i.Name == "lookup" }
	if info.Manifest.UsesLookups() && !slices.ContainsFunc(info.Interface.Imports, isLookup) {
		return fault.New(fault.Manifest, `features: has "lookup", but the module does not import chancery.lookup; in Go, call sdk.UseLookups in init; `+
			`in Rust, the linker drops an unused import, so call it, or put std::hint::black_box(lookup as *const ()) into an exported function`)
	}
	return nil
}

func (m *module) looksUp(p abi.Phase) bool { return p == abi.Lower && m.manifest.UsesLookups() }

// recordedLookup is a query with the hash of its answer, which may be empty.
type recordedLookup struct {
	query  abi.Query
	answer snapshot.Hash
}

// callLookups answers and records the queries of one call.
type callLookups struct {
	module *module
	unit   *Unit
	// inputBytes counts the request, and each distinct query with its answer.
	inputBytes int
	answers    map[string][]byte
	recorded   []recordedLookup
}

// lookupsFor returns nil if the module has no look-ups in the phase.
func (m *module) lookupsFor(p abi.Phase, u *Unit, request []byte) *callLookups {
	if !m.looksUp(p) {
		return nil
	}
	return &callLookups{module: m, unit: u, inputBytes: len(request), answers: map[string][]byte{}}
}

func (l *callLookups) answer(query []byte, meter *fuel.Meter) ([]byte, error) {
	if l.answers[string(query)] == nil {
		if err := l.resolve(query); err != nil {
			return nil, err
		}
	}
	answer := l.answers[string(query)]
	return answer, meter.Charge(int64(fuelPerLookup + (len(query)+len(answer))/bytesPerFuel))
}

func (l *callLookups) resolve(query []byte) error {
	var q abi.Query
	if err := json.Unmarshal(query, &q, json.RejectUnknownMembers(true)); err != nil {
		return fault.New(fault.Output, "lookup: %s", safetext.Escape(jsonerror.Explain(err).Error(), 500))
	}
	// This manifest also has the optional kinds that the grant lacks. Their answers are empty.
	if !slices.Contains(l.module.code.info.Manifest.Reads, q.Kind) {
		return fault.New(fault.Scope, "lookup of %q: the manifest does not list it in reads", safetext.Escape(q.Kind, 100))
	}
	items := l.module.find(l.unit, q)
	l.recorded = append(l.recorded, recordedLookup{q, hashItems(items)})
	answer, err := encodeRequest(items)
	l.answers[string(query)] = answer
	l.inputBytes += len(query) + len(answer)
	if limit := l.module.limits.InputBytes; l.inputBytes > limit {
		return fault.New(fault.InputSize, "with a look-up of %s, the input has %d bytes; %d are allowed", q.Kind, l.inputBytes, limit)
	}
	return err
}

// find returns what the module may see of the objects that a query selects.
func (m *module) find(u *Unit, q abi.Query) []abi.Item {
	if u.Lookup == nil {
		return []abi.Item{}
	}
	return m.visibleParts(u.Lookup(q))
}

// lookupAmong returns a Unit.Lookup for sorted items.
func lookupAmong(items []abi.Item) func(abi.Query) []abi.Item {
	return func(q abi.Query) (found []abi.Item) {
		for _, i := range items {
			hasName := q.Name == "" || i.Name == q.Name
			if hasName && i.Kind == q.Kind && cmp.Or(i.Namespace, "default") == cmp.Or(q.Namespace, "default") {
				i.ReadOnly = true
				found = append(found, i)
			}
		}
		return found
	}
}

// sameAnswers reports whether the look-ups of a cached call would have the same answers now.
func (m *module) sameAnswers(u *Unit, recorded []recordedLookup) bool {
	return !slices.ContainsFunc(recorded, func(r recordedLookup) bool { return hashItems(m.find(u, r.query)) != r.answer })
}
