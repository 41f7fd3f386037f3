package modules

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/fallback"
	"github.com/chancery-gateway/chancery/snapshot/statefile"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// baseline is the last program that was compiled with every required Wasm module. It is immutable.
//
// It is stored while a required module is missing and at shutdown, so that the next process closes the same routes as this one.
// Storing it after every compile would cost too much.
type baseline struct {
	// Routes replaces program once the baseline is stored.
	program *ir.Program
	Routes  fallback.Exposures `json:"routes"`
	// Required names the required modules of the program, and Used those that were usable in the last compile.
	Required []string `json:"required"`
	Used     []string `json:"used"`
}

var baselineFormat = statefile.Format{Name: "module baseline", Version: 1, Layout: statefile.JSONMember}

func (m *Modules) baselineFile() string { return filepath.Join(m.options.CacheDir, "baseline.json") }

func (m *Modules) isDurable() bool { return m.options.Durable && m.options.CacheDir != "" }

// replaceBaseline also removes the file, which is now outdated.
func (m *Modules) replaceBaseline(next *baseline) {
	previous := m.baseline.Swap(next)
	mayHaveFile := previous == nil || previous.Routes != nil
	if !mayHaveFile || !m.isDurable() {
		return
	}
	if err := os.Remove(m.baselineFile()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		m.options.Log.Warn("cannot remove an outdated state file", "error", err)
	}
}

// storeBaseline writes the baseline with a new value of Used, unless the file is current. The next call repeats a failed write.
func (m *Modules) storeBaseline(used []string) {
	base := m.baseline.Load()
	if base == nil || !m.isDurable() {
		return
	}
	if isCurrent := base.Routes != nil && slices.Equal(base.Used, used); isCurrent {
		return
	}
	next := &baseline{Routes: base.Routes, Required: base.Required, Used: used}
	if base.program != nil {
		next.Routes = fallback.ExposuresOf(base.program)
	}
	if err := baselineFormat.WriteJSON(m.baselineFile(), next); err != nil {
		m.options.Log.Warn("cannot store the routes that may serve without a required Wasm module", "error", err)
		return
	}
	m.baseline.Store(next)
}

// resumeWithout restores the baseline if the previous process served without all of the missing modules, and with none that is gone.
// It reports whether it did.
func (m *Modules) resumeWithout(missing []string) bool {
	if !m.isDurable() {
		return false
	}
	stored, err := statefile.ReadJSON[baseline](baselineFormat, m.baselineFile())
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			m.options.Log.Warn("cannot load the routes that may serve without a required Wasm module", "error", err)
		}
		return false
	}
	accepted := m.host.Accepted()
	set := m.host.Acquire()
	defer set.Release()
	// If a missing module may have replaced one that is gone, all routes of its namespaces would close.
	isGone := func(name string) bool { return !slices.Contains(set.Required(), name) }
	if slices.ContainsFunc(stored.Used, isGone) {
		return false
	}
	for _, name := range missing {
		// The file misses a module that went live just before a crash, or under a release that does not write it.
		_, wasAccepted := accepted[name]
		isNotRestored := wasAccepted && set.Missing()[name] != nil
		if isNotRestored || slices.Contains(stored.Used, name) {
			return false
		}
	}
	m.baseline.Store(&stored)
	return true
}
