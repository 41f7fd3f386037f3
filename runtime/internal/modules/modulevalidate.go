package modules

import (
	"context"
	"reflect"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

type validationKey struct {
	phase abi.Phase
	key   string
}

// validation caches the diagnostics of the modules' validate functions for one set and one unit content.
type validation struct {
	set         *wasm.Set
	hash        snapshot.Hash
	diagnostics []wasm.Finding
}

// addValidations calls the modules' validate functions and adds the diagnostics that the outcomes do not have yet. It ignores failed
// calls, because the compile reports a module that also fails to translate. Results are cached per unit.
func (r *run) addValidations(p abi.Phase, units []wasm.Unit, outcomes []wasm.Outcome) {
	m := r.modules
	if m.validations == nil {
		m.validations = map[validationKey]validation{}
	}
	current := map[validationKey]bool{}
	for i := range units {
		u := &units[i]
		k := validationKey{p, u.Key}
		current[k] = true
		a, cached := m.validations[k]
		// The hash does not cover look-ups. Phase lower has its own cache, and runs only the units that may have changed.
		if !cached || p == abi.Lower || a.hash != u.Hash || a.set != r.set {
			found, _ := r.runner.Validate(context.Background(), p, *u)
			a = validation{r.set, u.Hash, found}
			m.validations[k] = a
		}
		o := &outcomes[i]
		for _, f := range a.diagnostics {
			if !slices.ContainsFunc(o.Findings, func(existing wasm.Finding) bool { return reflect.DeepEqual(existing, f) }) {
				o.Findings = append(o.Findings, f)
			}
		}
	}
	for k := range m.validations {
		if k.phase == p && !current[k] {
			delete(m.validations, k)
		}
	}
}
