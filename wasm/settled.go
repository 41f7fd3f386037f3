package wasm

import (
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

// settledUnit is the outcome of a unit on which no module has failed or looked anything up. It holds while the unit and the modules stay
// the same, so an edit elsewhere costs one cache look-up for the unit instead of one for each module.
//
// It is stored with the result of the first module that receives the unit, and is dropped with that result.
type settledUnit struct {
	// modules has the serial numbers of the phase's modules. Pointers would keep replaced versions in memory.
	modules []uint64
	// receivers are the indexes of the modules that ran on the unit.
	receivers []int
	tenant    string
	origins   snapshot.Hash
	outcome   Outcome
}

// isFinal reports whether only a change of the module's input can change the result.
func (a *unitResult) isFinal() bool {
	return len(a.lookups) == 0 && len(a.excluded) == 0 && a.division == nil
}

// originsHash identifies the origins that the Rego translators among the modules get for a unit.
func originsHash(modules []*module, u *Unit) snapshot.Hash {
	if i := slices.IndexFunc(modules, (*module).isRego); i >= 0 {
		return modules[i].originsOf(u).Hash
	}
	return snapshot.Hash{}
}

// settledOutcome returns the unit's last outcome if it still holds, or nil.
func (s *Set) settledOutcome(p abi.Phase, modules []*module, u *Unit) *Outcome {
	first := slices.IndexFunc(modules, func(m *module) bool { return m.receives(p, u) })
	if first < 0 || len(modules) == 1 {
		return nil
	}
	a := modules[first].results.get(unitKey{phase: p, key: u.Key})
	if a == nil || a.settled == nil || a.in != u.Hash {
		return nil
	}
	last := a.settled
	hasSameModules := slices.EqualFunc(last.modules, modules, func(serial uint64, m *module) bool { return serial == m.serial })
	if !hasSameModules || last.tenant != u.Tenant || last.origins != originsHash(modules, u) {
		return nil
	}
	if !s.dryRun {
		for _, i := range last.receivers {
			modules[i].countCacheHit()
		}
	}
	return &last.outcome
}

// settle stores an outcome for settledOutcome.
func (s *Set) settle(p abi.Phase, modules []*module, receivers []int, u *Unit, out Outcome) {
	if s.dryRun || len(receivers) < 2 {
		return
	}
	k := unitKey{phase: p, key: u.Key}
	results := modules[receivers[0]].results
	a := results.get(k)
	if a == nil || a.in != u.Hash {
		return
	}
	out.Findings = slices.Clip(out.Findings)
	settled := &settledUnit{receivers: receivers, tenant: u.Tenant, origins: originsHash(modules, u), outcome: out}
	for _, m := range modules {
		settled.modules = append(settled.modules, m.serial)
	}
	updated := *a // Concurrent dry runs read the cached result.
	updated.settled = settled
	results.put(k, &updated)
}

func (m *module) countCacheHit() { m.stats.update(func(c *Counts) { c.Remembered++ }) }
