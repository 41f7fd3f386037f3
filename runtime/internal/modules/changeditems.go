package modules

import (
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

// compileWrites holds the writes of a compile, and the revisions of the modules that it ran.
type compileWrites struct {
	revisions map[string]string
	writes    [][]translators.Written
	// failed is true for the name of each module that failed on some input.
	failed map[string]bool
}

func (r *run) summarizeWrites() compileWrites {
	summary := compileWrites{revisions: r.set.Revisions(), writes: r.writes, failed: map[string]bool{}}
	for name := range summary.revisions {
		summary.failed[name] = r.hasFailed(name)
	}
	return summary
}

// CompiledRevisions identifies the code and configuration of each module in the last compile, by its name. The live version can be newer.
func (m *Modules) CompiledRevisions() map[string]string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.lastWrites.revisions
}

// changedItems returns the number of items that a module's live version added, changed or removed in the last compile. It returns nil
// if that compile did not have the version.
func (m *Modules) changedItems(s *wasm.Status) *int {
	m.mu.Lock()
	last := m.lastWrites
	m.mu.Unlock()
	if s.Live == nil || last.revisions[s.Name] != s.Revision {
		return nil
	}
	type item struct {
		abi.Origin
		// unit tells apart the virtual hosts that have the same name in several route configurations.
		unit string
	}
	items := map[item]bool{}
	for _, list := range last.writes {
		for _, w := range list {
			key := item{Origin: abi.Origin{Kind: w.Kind, Namespace: w.Namespace, Name: w.Name}}
			if w.Kind == kindVirtualHost {
				key.unit = w.Unit
			}
			if w.Module == s.Name {
				items[key] = true
			}
		}
	}
	return new(len(items))
}
